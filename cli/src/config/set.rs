//! `set` and `unset`: changes of single values.

use gocore_etcd_core::config::Source;
use gocore_etcd_core::config::engine::{Editor, PreviousValue, RawValue, Reports, Saved, SourceProblem, ValueKind};
use gocore_etcd_core::{Document, ErrorKind, EtcdSource, Result};

use super::suggestion::Suggestions;
use super::value;
use crate::failure::{self, CliResult, Failure, print_message};

/// One run of `set`.
pub(super) struct Set<'a> {
    pub(super) name: &'a str,
    /// The paths, each with its value as it was typed.
    pub(super) given: Vec<(String, String)>,
    /// Whether the values are strings, whatever they look like.
    pub(super) is_string: bool,
    pub(super) suggest: &'a Suggestions,
}

/// The flags that are the value if nothing else follows a path, as in `set backup rsync_flags --dry-run`.
const FLAGS_AS_VALUES: [&str; 3] = ["--dry-run", "--show-values", "--show-secrets"];

/// The value of a `path` that has none, if the parser has taken it for a flag.
pub(super) fn flag_as_value(path: &str) -> Option<String> {
    let typed = typed_arguments();
    let mut flags = typed.iter().enumerate().filter(|(_, argument)| FLAGS_AS_VALUES.contains(&argument.as_str()));
    let (at, flag) = flags.next()?;
    let follows_path = !typed[at..].iter().any(|argument| argument == path);
    (follows_path && flags.next().is_none() && split_pair(path).is_none()).then(|| flag.clone())
}

/// The whole command line. The parser does not tell where a flag or `--` stands.
fn typed_arguments() -> Vec<String> {
    std::env::args_os().map(|argument| argument.to_string_lossy().into_owned()).collect()
}

/// The paths and values in the arguments of `set`: `PATH VALUE`, or any number of `PATH=VALUE`.
pub(super) async fn assignments(arguments: Vec<String>, source: &EtcdSource) -> CliResult<Vec<(String, String)>> {
    // The arguments may be secrets, so no message quotes them.
    let usage = |why: &str| Err(Failure::new(failure::USAGE, format!("{why}; see --help")));
    let pairs: Option<Vec<_>> = arguments.iter().map(|argument| split_pair(argument)).collect();
    let typed = typed_arguments();
    // How many arguments follow `--`.
    let after_separator = typed.iter().position(|argument| argument == "--").map(|at| typed.len() - at - 1);
    // The second argument may begin with `-`, so the parser has not refused it.
    let is_option = |text: &str| {
        text.strip_prefix('-').is_some_and(|rest| rest.starts_with(|c: char| c == '-' || c.is_alphabetic()))
    };
    match (arguments.as_slice(), pairs) {
        ([first, second, ..], _) if split_pair(first).is_some() && is_option(second) && after_separator.is_none() => {
            usage(
                "an unknown option follows PATH=VALUE: put a space after -m, or `--` before a value that begins with -",
            )
        }
        ([path, value], pairs) if pairs.is_none() || is_option(value) || after_separator == Some(1) => {
            Ok(vec![(path.clone(), value.clone())])
        }
        ([_, _], Some(pairs)) if may_be_one_change(&pairs[0].0, source).await? => usage(
            "the arguments may be one path and its value, or two changes. For one, put `--` before the value; for \
             two, put the last name of the first path in double quotes, as in 'groups.\"cn\"=a' pool=4",
        ),
        (_, Some(pairs)) => Ok(pairs),
        (_, None) => usage("give <PATH> <VALUE>, or PATH=VALUE for each change; `--` ends the options"),
    }
}

/// Whether two pairs, of which one has the path `first`, may be a path and a value. `groups.cn=admin ou=x` may, if a
/// stored path begins with `groups.cn=`.
async fn may_be_one_change(first: &str, source: &EtcdSource) -> CliResult<bool> {
    // No name goes on after its closing quote.
    if first.ends_with('"') {
        return Ok(false);
    }
    let (stored, ..) = Editor(source).load_readable(None).await?;
    let start = format!("{}=", first.to_lowercase());
    Ok(stored.flat().keys().any(|path| path.starts_with(&start)))
}

/// Splits at the first `=` outside double quotes.
fn split_pair(argument: &str) -> Option<(String, String)> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    let (path, value) = argument.split_once(|c| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        c == '=' && !is_quoted
    })?;
    Some((path.to_owned(), value.to_owned()))
}

impl Set<'_> {
    pub(super) async fn run(&self, source: &EtcdSource) -> CliResult<Saved> {
        let (values, warnings) = self.parse_values(source).await?;
        let editor = Editor(source);
        let (saved, previous) = self.creating_if_safe(source, |may_create| editor.set(&values, may_create)).await?;
        warnings.iter().for_each(|warning| print_message(warning));
        for ((path, value), previous) in values.iter().zip(previous) {
            self.comment(&saved, path, value, previous);
        }
        Ok(saved)
    }

    /// Fails as [`Set::run`] would. Returns the document that it would store, and the lines for its malformed values.
    pub(super) async fn dry_run(&self, source: &EtcdSource) -> CliResult<(Document, String)> {
        let (values, _) = self.parse_values(source).await?;
        let editor = Editor(source);
        self.creating_if_safe(source, |may_create| editor.check_set(&values, may_create)).await
    }

    /// Calls `change`, and again with the permission to create the configuration if nothing is stored.
    async fn creating_if_safe<T, F: Future<Output = Result<T>>>(
        &self,
        source: &EtcdSource,
        change: impl Fn(bool) -> F,
    ) -> CliResult<T> {
        match change(false).await {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                check_that_no_instance_keeps_values(source, self.suggest, self.name).await?;
                Ok(change(true).await?)
            }
            result => Ok(result?),
        }
    }

    /// The values to store, and the warnings to print once they are.
    async fn parse_values(&self, source: &EtcdSource) -> CliResult<(Vec<(&str, RawValue)>, Vec<String>)> {
        let (mut values, mut warnings) = (Vec::new(), Vec::new());
        for (path, given) in &self.given {
            let mut value = if self.is_string { value::string(given) } else { value::parse(given) };
            // JSON of several lines may also be meant as a string, such as a file with credentials. The stored value
            // decides.
            if let Some(json) = value::parse_json_lines(given).filter(|_| !self.is_string) {
                let (stored, ..) = Editor(source).load_readable(None).await?;
                match stored.raw().find(path) {
                    Some(before) if value::is_list_or_map(&before) => value = json,
                    Some(before) if before.kind() != ValueKind::Null => {}
                    _ => warnings.push(format!(
                        "warning: {path} is stored as a string, because the value has several lines. For {}, give it on \
                         one line, as `jq -c` does; for a string, give --text",
                        json.kind()
                    )),
                }
            }
            values.push((path.as_str(), value));
        }
        Ok((values, warnings))
    }

    /// Points out what may be a mistake in a value that is stored now.
    fn comment(&self, saved: &Saved, path: &str, value: &RawValue, previous: PreviousValue) {
        let &Self { name, is_string, suggest, .. } = self;
        match previous {
            PreviousValue::NoConfiguration => print_message(&format!("{name} did not exist and was created")),
            PreviousValue::Value(before) if !is_string => match (before.kind(), value.kind()) {
                // A program that expects a string gets it as it was typed. Others read `1.10` or `NO` in another way.
                (ValueKind::String, ValueKind::Number | ValueKind::Boolean)
                    if value.changed_by_json(path).is_empty() => {}
                (ValueKind::Null, _) => {}
                (before, now) if before != now => {
                    print_message(&format!("warning: {path} was {before} and is now {now}"))
                }
                _ => {}
            },
            PreviousValue::Value(_) | PreviousValue::NoValue => {}
        }
        if let Some((new, similar)) = saved.created_similar_name(path) {
            print_message(&format!(
                "warning: {similar} exists beside {new}. They are two keys of a map, but one field of a program: if you \
                 meant the field, run `{}`, and then set {similar}",
                suggest.unset(name, &new)
            ));
        }
        if let Some((map, key)) = saved.created_map_with_index(path) {
            print_message(&format!(
                "warning: {map} is a map with the key {key}, not a list. A list of a lower layer must be set as a whole: \
                 if you meant an item, run `{}`, and then set {map} to the whole list",
                suggest.unset(name, &map)
            ));
        }
    }
}

/// Instances keep the values of a deleted base. A new one with only the changed values would reset the others.
pub(super) async fn check_that_no_instance_keeps_values(
    source: &EtcdSource,
    suggest: &Suggestions,
    name: &str,
) -> CliResult<()> {
    let reports = match Reports(source).list().await {
        // A user who may write a configuration need not be allowed to read its reports.
        Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(()),
        reports => reports?,
    };
    let deleted =
        SourceProblem { source: Source::name(source).to_owned(), kind: ErrorKind::NotFound.as_str().to_owned() };
    match reports.iter().filter(|report| !report.stopped && report.problems.contains(&deleted)).count() {
        0 => Ok(()),
        keeping => Err(Failure::new(
            failure::NOT_FOUND,
            format!(
                "{name} was deleted, and {keeping} instances keep its values, which this would reset: store it again \
                 with `config rollback` or `config import`, or reset them first with `echo '{{}}' | {} -`",
                suggest.command("import", name)
            ),
        )),
    }
}

pub(super) async fn unset(source: &EtcdSource, suggest: &Suggestions, name: &str, path: &str) -> CliResult<Saved> {
    let saved = Editor(source).unset(path).await?;
    if let Some(map) = saved.emptied_map(path) {
        let command = suggest.unset(name, &map);
        print_message(&format!(
            "{map} stays as a map without values, which programs still read; `{command}` removes it"
        ));
    }
    Ok(saved)
}
