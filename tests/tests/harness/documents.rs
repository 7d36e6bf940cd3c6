//! The links in the documents and the citations in the references are valid, and nothing is missing in the lists of
//! pages, the doctests or the list of errors.

use std::fs;
use std::path::{Path, PathBuf};

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::documents;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are in the workspace")
}

/// The text of a document without its code blocks.
fn prose(document: &Path) -> String {
    let text = fs::read_to_string(root().join(document));
    let text = text.unwrap_or_else(|error| panic!("{}: {error}", document.display()));
    text.split("\n```").step_by(2).collect()
}

/// All documents, including those for developers.
fn documents() -> Vec<PathBuf> {
    let top =
        fs::read_dir(root()).expect("the workspace").map(|entry| PathBuf::from(entry.expect("entry").file_name()));
    let top = top
        .filter(|name| name.extension().is_some_and(|extension| extension == "md") && name != Path::new("README.md"));
    let beside_code = ["core", "examples", "tests", "tests/simulation", "xtask/bench", "xtask/release"]
        .map(|dir| Path::new(dir).join("README.md"));
    documents::all().into_iter().chain(top).chain(beside_code).chain(["xtask/bench/results.md".into()]).collect()
}

/// The anchors that GitHub gives to a document's headings. If an anchor exists already, it adds a number: `c`, `c-1`.
fn anchors(text: &str) -> Vec<String> {
    let headings = text.lines().filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#').trim());
    let kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
    let mut anchors = Vec::<String>::new();
    for heading in headings {
        let plain = heading.to_lowercase().chars().filter(kept).collect::<String>().replace(' ', "-");
        let (mut anchor, mut number) = (plain.clone(), 0);
        while anchors.contains(&anchor) {
            number += 1;
            anchor = format!("{plain}-{number}");
        }
        anchors.push(anchor);
    }
    anchors
}

#[test]
fn repeated_headings_have_the_anchors_that_github_gives_them() {
    assert_eq!(anchors("## C and C++\n### C\n### C++\n### C\n"), ["c-and-c", "c", "c-1", "c-2"]);
}

#[test]
fn the_anchor_c_leads_to_the_section_about_c() {
    for document in documents() {
        // The anchor of "C++" is also `c`, unless a section about C comes before it.
        let page = prose(&document);
        let first = page.lines().find(|line| matches!(*line, "### C" | "### C++"));
        assert_ne!(first, Some("### C++"), "{}", document.display());
    }
}

#[test]
fn every_link_in_the_documents_leads_somewhere() {
    let mut links = 0;
    for document in documents() {
        let page_text = prose(&document);
        for link in page_text.split("](").skip(1).filter_map(|rest| rest.split([')', '\n']).next()) {
            if link.starts_with("http") {
                continue;
            }
            let (path, anchor) = link.split_once('#').map_or((link, None), |(path, anchor)| (path, Some(anchor)));
            let target = if path.is_empty() { document.clone() } else { document.with_file_name(path) };
            assert!(root().join(&target).exists(), "{}: {link}", document.display());
            if let Some(anchor) = anchor {
                assert!(anchors(&prose(&target)).iter().any(|known| known == anchor), "{}: {link}", document.display());
            }
            links += 1;
        }
    }
    assert!(links > 20, "{links}");
}

/// The files with this extension in a folder of the workspace, at any depth.
fn sources(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root().join(folder)).expect("the folder") {
        let path = folder.join(entry.expect("an entry").file_name());
        if root().join(&path).is_dir() {
            found.extend(sources(&path, extension));
        } else if path.extension().is_some_and(|actual| actual == extension) {
            found.push(path);
        }
    }
    found
}

/// The heading and the page of each `"Heading" in docs/page.md` in the comments of a source file.
fn citations(source: &str) -> Vec<(String, String)> {
    let words = source.lines().flat_map(|line| line.trim_start_matches([' ', '/', '!', '*']).split_whitespace());
    let text = words.collect::<Vec<_>>().join(" ").replace('`', "");
    let citation = |(at, separator): (usize, &str)| {
        let (_, heading) = text[..at].rsplit_once('"').expect("an opening quote");
        let (page, _) = text[at + separator.len()..].split_once(".md").expect("a page");
        (heading.to_owned(), format!("docs/{page}.md"))
    };
    text.match_indices("\" in docs/").map(citation).collect()
}

#[test]
fn each_heading_that_a_reference_cites_exists() {
    let references =
        [("core", "rs"), ("cli/src", "rs"), ("include", "h"), ("include", "hpp"), ("python/gocore_etcd", "py")];
    for (folder, extension) in references {
        let mut cited = 0;
        for source in sources(Path::new(folder), extension) {
            for (heading, page) in citations(&fs::read_to_string(root().join(&source)).expect("the source")) {
                let is_cited = |line: &str| line.starts_with('#') && line.trim_start_matches('#').trim() == heading;
                let exists = prose(Path::new(&page)).replace('`', "").lines().any(is_cited);
                assert!(exists, "{}: {page} has no heading \"{heading}\"", source.display());
                cited += 1;
            }
        }
        assert!(cited > 0, "{folder}/*.{extension} cites nothing");
    }
}

#[test]
fn each_c_name_in_the_comments_of_cplusplus_exists() {
    let words = |text: &str| -> Vec<String> {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        words.filter(|word| word.starts_with("gocore_etcd_")).map(str::to_owned).collect()
    };
    let known = words(&fs::read_to_string(root().join("include/gocore_etcd.h")).expect("the header"));
    for header in sources(Path::new("include"), "hpp") {
        let text = fs::read_to_string(root().join(&header)).expect("the header");
        for name in text.lines().filter_map(|line| line.split_once("//")).flat_map(|(_, comment)| words(comment)) {
            assert!(known.contains(&name), "{}: {name}", header.display());
        }
    }
}

#[test]
fn the_readme_names_every_page_of_the_guide() {
    let readme = prose(Path::new("README.md"));
    for page in documents::pages_in("docs") {
        let name = page.to_str().expect("text");
        assert!(readme.contains(name), "README.md does not name {name}");
    }
}

#[test]
fn the_overview_links_to_every_page_of_the_reference() {
    let overview = prose(Path::new("docs/index.md"));
    for page in documents::pages_in("docs/reference") {
        let link = format!("]({})", page.strip_prefix("docs").expect("a page of the manual").display());
        assert!(overview.contains(&link), "docs/index.md does not link to {}", page.display());
    }
}

#[test]
fn the_doctests_include_all_pages_that_have_rust() {
    let doctests = prose(Path::new("core/src/lib.rs"));
    for page in documents::all() {
        let name = page.to_str().expect("text");
        // `--all` runs ignored tests, so a block with `ignore` must not be a doctest. It has a test of its own.
        let blocks = documents::blocks_of(name, "rust").len();
        let ignored = fs::read_to_string(root().join(name)).expect("the page").matches("```rust,ignore").count();
        assert!(ignored == 0 || !doctests.contains(&format!("\"../../{name}\"")), "{name} has an ignored doctest");
        if blocks > ignored {
            assert!(doctests.contains(&format!("\"../../{name}\"")), "core/src/lib.rs does not include {name}");
        }
    }
}

#[test]
fn the_doctests_include_all_examples_of_the_lower_crates() {
    let doctests = prose(Path::new("core/src/lib.rs"));
    for example in ["core/common/src/examples", "core/settings/src/examples"].into_iter().flat_map(documents::pages_in)
    {
        let path = example.strip_prefix("core").expect("below the core").display();
        assert!(doctests.contains(&format!("\"../{path}\"")), "core/src/lib.rs does not include {path}");
    }
}

#[test]
fn the_readme_of_the_crate_names_the_oldest_rust() {
    let oldest = format!("Rust {} or newer", env!("CARGO_PKG_RUST_VERSION"));
    assert!(prose(Path::new("core/README.md")).contains(&oldest), "{oldest}");
}

/// Without `--locked`, this command ignores `Cargo.lock`, and takes versions that were never tested.
#[test]
fn cargo_install_is_always_shown_with_locked() {
    for document in documents() {
        let text = fs::read_to_string(root().join(&document)).expect("the document");
        for arguments in text.split("cargo install ").skip(1) {
            assert!(arguments.starts_with("--locked"), "{}", document.display());
        }
    }
}

#[test]
fn the_page_on_errors_has_every_kind_once() {
    let page = prose(Path::new("docs/reference/errors.md"));
    for kind in ErrorKind::ALL {
        assert_eq!(page.matches(&format!("\n| {kind:?} | ")).count(), 1, "{kind:?}");
    }
}
