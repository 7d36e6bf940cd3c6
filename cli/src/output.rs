//! What this program prints: tables for people, JSON for programs. Control characters are escaped.

use std::io::{self, IsTerminal, Write};

use comfy_table::{Table, presets};
use common::escape::{escape, escape_json};
use serde::Serialize;

use crate::failure::{self, CliResult, Failure};

/// comfy-table wraps a cell after 65,535 columns. No character is wider than it has bytes.
const MAX_CELL_BYTES: usize = 65_000;

/// The chosen form of the output.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Output {
    pub(crate) json: bool,
}

impl Output {
    /// Prints a list as a JSON array, or as a table with one row for each entry.
    pub(crate) fn print_list<T: Serialize, const N: usize>(
        self,
        entries: &[T],
        header: [&str; N],
        row: impl Fn(&T) -> [String; N],
    ) -> CliResult<()> {
        if self.json {
            return print_json(entries);
        }
        let mut table = Table::new();
        table.load_preset(presets::NOTHING).set_header(header);
        for column in table.column_iter_mut() {
            column.set_padding((0, 2));
        }
        for entry in entries {
            table.add_row(row(entry).map(format_cell));
        }
        print(&format!("{}\n", table.trim_fmt()))
    }

    /// Prints one event as a JSON value, or as a line of text.
    pub(crate) fn print_event<T: Serialize>(self, event: &T, line: impl FnOnce(&T) -> String) -> CliResult<()> {
        if self.json { print_json(event) } else { print(&format!("{}\n", escape(line(event)))) }
    }
}

/// The text of a cell, which fits on one line of a table.
fn format_cell(text: String) -> String {
    if text.is_empty() {
        return "-".to_owned();
    }
    let text = escape(text);
    match text.char_indices().find(|(start, _)| *start >= MAX_CELL_BYTES) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// Prints a value as JSON on one line.
pub(crate) fn print_json<T: Serialize + ?Sized>(value: &T) -> CliResult<()> {
    let text = serde_json::to_string(value).map_err(|error| Failure::new(failure::OTHER, error.to_string()))?;
    print_json_text(&text)
}

/// Prints text that is already JSON, on one line.
pub(crate) fn print_json_text(text: &str) -> CliResult<()> {
    print(&(escape_json(text) + "\n"))
}

/// Prints text that the user has asked for, over several lines. A terminal gets no control characters; a file or
/// another program gets exactly the text.
pub(crate) fn print_text(text: &str) -> CliResult<()> {
    if !io::stdout().is_terminal() {
        return print(text);
    }
    print(&text.split_inclusive('\n').map(|line| escape(line.trim_end_matches('\n')) + "\n").collect::<String>())
}

/// Writes text to standard output. If its reader has exited, as in `gocore-etcd locks | head -1`, this program exits
/// silently, with the exit code of a program that SIGPIPE terminated.
pub(crate) fn print(text: &str) -> CliResult<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes()).and_then(|()| out.flush()).map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => Failure::new(128 + 13, ""),
        _ => Failure::new(failure::OTHER, format!("standard output: {error}")),
    })
}
