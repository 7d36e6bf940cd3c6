//! Formats the outcomes as a Markdown table.

use std::time::Duration;

use super::libraries::{Column, Library};

/// What a library did in one run of a situation.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) text: String,
    /// Replaces `{}` in the text.
    time: Option<Duration>,
}

impl Outcome {
    pub(super) fn timed(text: impl Into<String>, time: Duration) -> Outcome {
        Outcome { text: text.into(), time: Some(time) }
    }
}

impl From<&str> for Outcome {
    fn from(text: &str) -> Outcome {
        Outcome { text: text.to_owned(), time: None }
    }
}

pub(super) struct Observation {
    pub(super) library: &'static str,
    pub(super) outcome: Outcome,
}

pub(super) fn head(columns: &[Column]) -> String {
    let title = |column: &Column| column.iter().map(Library::name).collect::<Vec<_>>().join(", ");
    let titles: Vec<_> = columns.iter().map(title).collect();
    format!("| situation | {} |\n|---|{}\n", titles.join(" | "), "---|".repeat(titles.len()))
}

pub(super) fn row(columns: &[Column], title: &str, observations: &[Observation]) -> String {
    let cells = columns.iter().map(|column| {
        let is_in_column = |seen: &&Observation| column.iter().any(|library| library.name() == seen.library);
        cell(&observations.iter().filter(is_in_column).collect::<Vec<_>>())
    });
    format!("| {title} | {} |\n", cells.collect::<Vec<_>>().join(" | "))
}

/// Tells each outcome once, with the range of its times. If the outcomes differ, it tells whose they are, and in how many
/// runs.
fn cell(all: &[&Observation]) -> String {
    let libraries = distinct(all.iter().map(|seen| seen.library));
    let texts = distinct(all.iter().map(|seen| seen.outcome.text.as_str()));
    let describe = |text: &&str| {
        let alike: Vec<_> = all.iter().copied().filter(|seen| seen.outcome.text == *text).collect();
        let outcome = text.replace("{}", &range(alike.iter().filter_map(|seen| seen.outcome.time).collect()));
        if texts.len() == 1 {
            return outcome;
        }
        if libraries.len() == 1 {
            return format!("in {} of {} runs: {outcome}", alike.len(), all.len());
        }
        let whose = distinct(alike.iter().map(|seen| seen.library)).into_iter().map(|library| {
            let runs = |among: &[&Observation]| among.iter().filter(|seen| seen.library == library).count();
            match runs(&alike) == runs(all) {
                true => library.to_owned(),
                false => format!("{library} in {} of {} runs", runs(&alike), runs(all)),
            }
        });
        format!("{}: {outcome}", whose.collect::<Vec<_>>().join(", "))
    };
    texts.iter().map(describe).collect::<Vec<_>>().join("; ")
}

/// Each text once, in the order of first appearance.
fn distinct<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut distinct = Vec::new();
    for text in texts {
        if !distinct.contains(&text) {
            distinct.push(text);
        }
    }
    distinct
}

/// From the shortest to the longest time. Those below a second have two decimals, the others one.
fn range(times: Vec<Duration>) -> String {
    let seconds = |time: Option<&Duration>| {
        let seconds = time.map_or(0.0, Duration::as_secs_f64);
        format!("{seconds:.*}", if seconds < 1.0 { 2 } else { 1 })
    };
    let (shortest, longest) = (seconds(times.iter().min()), seconds(times.iter().max()));
    if shortest == longest { format!("{shortest} s") } else { format!("{shortest}–{longest} s") }
}
