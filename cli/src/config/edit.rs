//! `gocore-etcd config edit`

use std::env;
use std::fs;
use std::io::{self, BufRead, IsTerminal, Write};
use std::path::{Path, PathBuf};

use common::blocking;
use gocore_etcd_core::config::engine::{Editor, Saved, may_be_nested_key};
use gocore_etcd_core::{Document, EtcdSource};
use tempfile::TempPath;
use tokio::process::Command;

use super::set::check_that_no_instance_keeps_values;
use super::suggestion::Suggestions;
use super::{file, load, warn_of_deleted_key};
use crate::failure::{self, CliResult, Failure, print_message};
use crate::signals::{Signals, set_command_running, terminated_by};

pub(super) async fn run(source: &EtcdSource, suggest: &Suggestions, name: &str) -> CliResult<Saved> {
    let stored = match load(source, None).await {
        Err(failure) if failure.code == failure::NOT_FOUND => {
            check_that_no_instance_keeps_values(source, suggest, name).await?;
            // With revision 0, `save_if` saves only if nothing is stored.
            Document::default()
        }
        loaded => loaded?,
    };
    let before = if stored.nested().is_empty() { String::new() } else { stored.to_yaml() };
    let file =
        write_temp_file(&before).map_err(|error| Failure::new(failure::OTHER, format!("a temporary file: {error}")))?;
    let mut signals = Signals::listen()?;
    match edit_until_valid(&file, &before, &mut signals).await {
        Ok(None) => Ok(Editor(source).current().await?),
        Ok(Some(document)) => match Editor(source).save_if(&document, stored.revision()).await {
            Ok(saved) => {
                warn_of_deleted_nested_keys(&suggest.undo(name, &saved), &stored, &document);
                Ok(saved)
            }
            Err(error) => Err(keep_edited_file(file, &before, error.into())),
        },
        Err(failure) => Err(keep_edited_file(file, &before, failure)),
    }
}

fn warn_of_deleted_nested_keys(undo: &str, before: &Document, after: &Document) {
    let after = after.flat();
    if let Some(key) = before.flat().keys().find(|key| may_be_nested_key(key.as_bytes()) && !after.contains_key(*key)) {
        warn_of_deleted_key(key, undo);
    }
}

/// Writes a temporary file. Only its owner can read it, because the document may contain secrets.
fn write_temp_file(yaml: &str) -> io::Result<TempPath> {
    let mut file = tempfile::Builder::new().prefix("gocore-etcd-").suffix(".yaml").tempfile()?;
    file.write_all(yaml.as_bytes())?;
    Ok(file.into_temp_path())
}

/// Runs the editor until the file is a valid document. None if nothing was changed.
async fn edit_until_valid(path: &Path, before: &str, signals: &mut Signals) -> CliResult<Option<Document>> {
    loop {
        set_command_running(true);
        let edited = open_editor(path, signals).await;
        set_command_running(false);
        edited?;
        let text = fs::read(path).map_err(|error| Failure::new(failure::OTHER, format!("the edited file: {error}")))?;
        if text == before.as_bytes() {
            return Ok(None);
        }
        let error = match file::parse(&text) {
            Ok(document) => {
                document.warnings().iter().for_each(|warning| print_message(&format!("warning: {warning}")));
                return Ok(Some(document));
            }
            Err(failure) => failure,
        };
        if !io::stdin().is_terminal() {
            return Err(error);
        }
        print_message(&format!("{}. Edit again? [Y/n]", error.why));
        if signals.interruptible(read_answer()).await?.trim().to_lowercase().starts_with('n') {
            return Err(error);
        }
    }
}

/// Runs the editor as a shell does, because `$VISUAL` and `$EDITOR` may contain arguments.
async fn open_editor(file: &Path, signals: &mut Signals) -> CliResult<()> {
    let variable = |name| env::var(name).ok().filter(|value| !value.trim().is_empty());
    let editor = variable("VISUAL").or_else(|| variable("EDITOR")).unwrap_or_else(|| "vi".to_owned());
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(format!("{editor} \"$@\"")).arg(&editor).arg(file);
    let failed = |why: String| Failure::new(failure::OTHER, format!("the editor {editor}: {why}"));
    let mut running = shell.spawn().map_err(|error| failed(error.to_string()))?;
    loop {
        tokio::select! {
            status = running.wait() => return match status {
                Ok(status) if status.success() => Ok(()),
                Ok(status) if i32::from(failure::exit_code_of(status)) == 128 + libc::SIGINT => {
                    Err(terminated_by(libc::SIGINT))
                }
                Ok(status) => Err(failed(status.to_string())),
                Err(error) => Err(failed(error.to_string())),
            },
            signal = signals.next() => match signal {
                // Ctrl-C and Ctrl-\ are for the editor, which gets them from the terminal.
                libc::SIGINT | libc::SIGQUIT => {}
                signal => return Err(terminated_by(signal)),
            },
        }
    }
}

/// One line from standard input. Read on a thread of its own, which does not keep this program from ending.
async fn read_answer() -> CliResult<String> {
    let answer = blocking::run(|| {
        let mut line = String::new();
        let read = io::stdin().lock().read_line(&mut line);
        // No answer, such as after Ctrl-D, counts as "no".
        if matches!(read, Ok(1..)) { line } else { "n".to_owned() }
    });
    answer.await.map_err(|why| Failure::new(failure::OTHER, format!("the answer cannot be read: {why}")))
}

/// Keeps the temporary file if it has edited text, and adds its path to the failure message.
fn keep_edited_file(file: TempPath, before: &str, failure: Failure) -> Failure {
    let has_text = match fs::read(&file) {
        Ok(text) => text != before.as_bytes() && !text.trim_ascii().is_empty(),
        Err(error) => error.kind() != io::ErrorKind::NotFound,
    };
    if !has_text {
        return failure;
    }
    let kept_path = match file.keep() {
        Ok(path) => path,
        Err(error) => PathBuf::from(&error.path as &Path),
    };
    let why = if failure.why.is_empty() { "not saved" } else { &failure.why };
    Failure::new(failure.code, format!("{why}; your text is in {}", kept_path.display()))
}
