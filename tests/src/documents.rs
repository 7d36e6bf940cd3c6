//! Extracts the programs in the documentation, so that tests can compile and run them unchanged.
//!
//! A code block with only its language (three backticks and `python`) is a whole program and is run. A block with
//! `no_run` after the language is only compiled, for example because it never exits. In C and C++, a block without
//! `main` is only compiled, and so is one without `#include`, which continues the blocks before it.
//! Rust blocks are doctests; `core/src/lib.rs` lists their documents. `examples/rust` tests those that need other crates.
//!
//! A block with `excerpt` after the language is not compiled. It repeats consecutive lines of a program in `examples/`:
//! the one that the page has linked last.

use std::fs;
use std::path::PathBuf;

use crate::binary::workspace;

/// A block of code in a document.
#[derive(Debug, Clone)]
pub struct Block {
    /// The document's path below the workspace, and the line where the code begins.
    pub path_and_line: String,
    /// The code. It ends with a newline.
    pub code: String,
    /// Whether the test should run it.
    pub runs: bool,
}

/// A block of code that repeats a part of an example.
#[derive(Debug, Clone)]
pub struct Excerpt {
    /// The block in the document.
    pub block: Block,
    /// The example's path below the workspace. None if the document links to no example before the block.
    pub example: Option<String>,
}

/// The user documentation, as paths below the workspace.
///
/// # Panics
/// If the documents cannot be listed.
pub fn all() -> Vec<PathBuf> {
    let readmes = [PathBuf::from("README.md"), PathBuf::from("python/README.md")];
    readmes.into_iter().chain(pages_in("docs")).chain(pages_in("docs/reference")).collect()
}

/// The pages directly in a folder of the manual, as sorted paths below the workspace.
///
/// # Panics
/// If the folder cannot be listed.
pub fn pages_in(folder: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(workspace().join(folder)).unwrap_or_else(|error| panic!("{folder}: {error}"));
    let paths = entries.map(|entry| PathBuf::from(folder).join(entry.expect("an entry").file_name()));
    let mut pages: Vec<_> = paths.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect();
    pages.sort();
    pages
}

/// All code blocks in this language, without excerpts.
///
/// # Panics
/// If a document cannot be read, or if a block has no end.
pub fn blocks(language: &str) -> Vec<Block> {
    all().iter().flat_map(|document| blocks_of(document.to_str().expect("text"), language)).collect()
}

/// The code blocks of one document in this language, without excerpts.
///
/// # Panics
/// If the document cannot be read, or if a block has no end.
pub fn blocks_of(document: &str, language: &str) -> Vec<Block> {
    let is_wanted = |fenced: &Fenced| fenced.language == language && !fenced.is_excerpt;
    parse(document).into_iter().filter(is_wanted).map(|fenced| fenced.block).collect()
}

/// The excerpts in all documents.
///
/// # Panics
/// If a document cannot be read, or if a block has no end.
pub fn excerpts() -> Vec<Excerpt> {
    all()
        .iter()
        .flat_map(|document| parse(document.to_str().expect("text")))
        .filter(|fenced| fenced.is_excerpt)
        .map(|fenced| Excerpt { block: fenced.block, example: fenced.last_example })
        .collect()
}

/// A block of any kind, with what its first line and the text before it say.
struct Fenced {
    block: Block,
    language: String,
    is_excerpt: bool,
    last_example: Option<String>,
}

fn parse(document: &str) -> Vec<Fenced> {
    let text = fs::read_to_string(workspace().join(document)).unwrap_or_else(|error| panic!("{document}: {error}"));
    let mut lines = text.lines().enumerate();
    let mut blocks = Vec::new();
    let mut last_example = None;
    while let Some((number, line)) = lines.next() {
        let Some(info) = line.trim_start().strip_prefix("```") else {
            last_example = last_linked_example(line).or(last_example);
            continue;
        };
        let indent = line.len() - line.trim_start().len();
        let place = format!("{document}:{}", number + 2);
        let mut code = String::new();
        loop {
            let (_, line) = lines.next().unwrap_or_else(|| panic!("{place}: the block has no end"));
            if line.trim() == "```" {
                break;
            }
            code.push_str(line.get(indent..).unwrap_or_default());
            code.push('\n');
        }
        let mut words = info.split([' ', ',']);
        let language = words.next().unwrap_or_default();
        let marker = words.next();
        let is_c_or_cpp = matches!(language, "c" | "cpp");
        let runs = !matches!(marker, Some("no_run" | "excerpt"))
            && (!is_c_or_cpp || (code.contains("int main(") && code.contains("#include")));
        blocks.push(Fenced {
            block: Block { path_and_line: place, code, runs },
            language: language.to_owned(),
            is_excerpt: marker == Some("excerpt"),
            last_example: last_example.clone(),
        });
    }
    blocks
}

/// The target of the line's last link into `examples/`, as a path below the workspace.
fn last_linked_example(line: &str) -> Option<String> {
    let targets = line.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let paths = targets.map(|target| target.trim_start_matches("../"));
    paths.filter(|path| path.starts_with("examples/")).last().map(str::to_owned)
}
