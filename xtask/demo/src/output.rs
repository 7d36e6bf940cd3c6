//! Formats the output: one line per event, in columns, with a title for each demo part and a heading for each step.

use std::env;
use std::fmt::{Display, Write as _};
use std::io::{self, IsTerminal, Write as _};
use std::time::Duration;

use gocore_etcd_tests::clock::boottime;

const BOLD: &str = "1";
const DIM: &str = "2";
const GREEN: &str = "32";
const RED: &str = "31";

/// The colours of the workers, by their number.
const COLOURS: [&str; 5] = ["36", "33", "35", "32", "96"];

/// Who causes the event in a line.
#[derive(Clone, Copy)]
pub(crate) enum Actor {
    /// The worker with this number, from 0.
    Worker(usize),
    Etcd,
    Network,
    Person,
}

/// Writes to stdout. Errors are ignored, because the reader may have closed the pipe.
pub(crate) struct Output {
    workers: Vec<String>,
    started: Duration,
    colourful: bool,
}

impl Output {
    /// Starts the clock of the output.
    pub(crate) fn start(workers: Vec<String>) -> Output {
        let colourful = io::stdout().is_terminal() && env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
        Output { workers, started: boottime(), colourful }
    }

    /// The name of a worker.
    pub(crate) fn name(&self, worker: usize) -> &str {
        &self.workers[worker]
    }

    /// Prints the title of a demo part, its parameters, and the names of the columns.
    pub(crate) fn title(&self, title: &str, parameters: &[(&str, &str)]) {
        self.plain_title(title);
        let mut text = "\n".to_owned();
        for (name, value) in parameters {
            let _ = writeln!(text, "  {name:<12}{value}");
        }
        let _ = write!(text, "\n  {}", self.paint(DIM, "seconds  who       token  revision  what happens"));
        print(&text);
    }

    /// Prints the title of a part without a table.
    pub(crate) fn plain_title(&self, title: &str) {
        print(&format!("\n{}", self.paint(BOLD, title)));
    }

    pub(crate) fn heading(&self, heading: &str) {
        print(&format!("\n  {}", self.paint(BOLD, heading)));
    }

    /// Starts a line about an event at this time; [`Line::print`] prints it.
    pub(crate) fn at(&self, at: Duration, who: Actor) -> Line<'_> {
        Line { output: self, at, who, token: None, revision: None }
    }

    /// Starts a line about an event that happens now.
    pub(crate) fn now(&self, who: Actor) -> Line<'_> {
        self.at(boottime(), who)
    }

    /// Prints whether a guarantee of the library (`promise`) held, and what was observed (`seen`).
    pub(crate) fn verdict(&self, promise: &str, held: bool, seen: &str) {
        let mark = if held { self.paint(GREEN, "yes") } else { self.paint(RED, "NO ") };
        print(&format!("  {mark}  {promise:<47}  {seen}"));
    }

    pub(crate) fn end(&self, text: &str) {
        print(&format!("\n{}", self.paint(BOLD, text)));
    }

    pub(crate) fn interrupted(&self) {
        print(&format!("\n  {}", self.paint(DIM, "interrupted: cleaning up")));
    }

    fn label(&self, who: Actor) -> String {
        let (name, colour) = match who {
            Actor::Worker(index) => (self.name(index), COLOURS[index % COLOURS.len()]),
            Actor::Etcd => ("etcd", "34"),
            Actor::Network => ("network", RED),
            Actor::Person => ("a person", BOLD),
        };
        self.paint(colour, &format!("{name:<8}"))
    }

    fn paint(&self, colour: &str, text: &str) -> String {
        if self.colourful { format!("\x1b[{colour}m{text}\x1b[0m") } else { text.to_owned() }
    }
}

/// A line without its text.
#[must_use]
pub(crate) struct Line<'a> {
    output: &'a Output,
    at: Duration,
    who: Actor,
    token: Option<i64>,
    revision: Option<i64>,
}

impl Line<'_> {
    /// Adds a fencing token.
    pub(crate) fn token(mut self, token: i64) -> Self {
        self.token = Some(token);
        self
    }

    /// Adds a revision of etcd's store.
    pub(crate) fn revision(mut self, revision: i64) -> Self {
        self.revision = Some(revision);
        self
    }

    pub(crate) fn print(self, what: impl Display) {
        self.message(what).print();
    }

    /// Completes the line without printing it.
    pub(crate) fn message(self, what: impl Display) -> PendingLine {
        let seconds = self.at.saturating_sub(self.output.started).as_secs_f64();
        let who = self.output.label(self.who);
        let number = |number: Option<i64>| number.map(|number| number.to_string()).unwrap_or_default();
        let (token, revision) = (number(self.token), number(self.revision));
        PendingLine { at: self.at, text: format!("  {seconds:>7.3}  {who}  {token:>5}  {revision:>8}  {what}") }
    }
}

/// A complete line that was not printed yet.
#[must_use]
pub(crate) struct PendingLine {
    at: Duration,
    text: String,
}

impl PendingLine {
    pub(crate) fn print(self) {
        print(&self.text);
    }
}

/// Prints what several processes reported about one event, sorted by time.
pub(crate) fn print_in_order(lines: impl IntoIterator<Item = PendingLine>) {
    let mut lines: Vec<_> = lines.into_iter().collect();
    lines.sort_by_key(|line| line.at);
    lines.into_iter().for_each(PendingLine::print);
}

pub(crate) fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}

fn print(text: &str) {
    let _ = writeln!(io::stdout(), "{text}");
}
