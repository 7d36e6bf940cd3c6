//! `set`, `import --merge` and `unset`: changes of single values.

use gocore_etcd_core::config::Source;
use gocore_etcd_core::config::engine::{Created, Editor, NewValues, Reports, Saved, SetValue};
use gocore_etcd_core::{Document, ErrorKind, EtcdSource, Result};
use settings::document::DocumentExt;
use settings::report::SourceProblem;
use settings::tree::value_kind::ValueKind;

use super::suggestion::Suggestions;
use super::value;
use crate::failure::{self, CliResult, Failure, print_message};

/// One run of `set`, or of `import --merge`.
pub(super) struct Set<'a> {
    pub(super) name: &'a str,
    pub(super) values: Values,
    pub(super) suggest: &'a Suggestions,
}

/// What [`Set`] stores.
pub(super) enum Values {
    /// The paths, each with its value as it was typed. `is_string`: whatever the values look like.
    Typed { given: Vec<(String, String)>, is_string: bool },
    /// Each value of a file.
    Of(Document),
}

/// The paths and values in the arguments of `set`. If the first has an `=`, all are `PATH=VALUE`. Otherwise they are
/// `PATH VALUE`.
pub(super) fn assignments(arguments: &[String]) -> CliResult<Vec<(String, String)>> {
    // The arguments may be secrets, so no message quotes them.
    let why = "give <PATH> <VALUE>, or PATH=VALUE for each change. Put a name with an = in double quotes, as in \
        'groups.\"cn=admin\"' x, and -- before a value that is a flag of this command; see --help";
    // `a=b -- c=d` looks like a path and a value. The parser does not tell where `--` stands.
    let separates_pairs = std::env::args_os().rev().nth(1).is_some_and(|it| it == "--") && arguments.len() > 1;
    let pair = |argument: &String| split_pair(argument).filter(|_| !argument.starts_with('-') && !separates_pairs);
    let assignments = match arguments {
        [path, value] if split_pair(path).is_none() => Some(vec![(path.clone(), value.clone())]),
        _ => arguments.iter().map(pair).collect(),
    };
    assignments.ok_or_else(|| Failure::new(failure::USAGE, why))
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
    /// With `is_dry_run`, it stores nothing, but fails and warns in the same way.
    pub(super) async fn run(&self, source: &EtcdSource, is_dry_run: bool) -> CliResult<Saved> {
        let (values, warnings) = match &self.values {
            Values::Typed { given, is_string } => parse_values(given, *is_string, source).await?,
            Values::Of(document) => (NewValues::Of(document.clone()), Vec::new()),
        };
        let (editor, values) = (Editor(source), &values);
        let change = |may_create| async move {
            if is_dry_run { editor.check_set(values, may_create).await } else { editor.set(values, may_create).await }
        };
        let (saved, set) = self.creating_if_safe(source, change).await?;
        warnings.iter().for_each(|warning| print_message(warning));
        if saved.has_created() {
            let verb = if is_dry_run { "does not exist and would be" } else { "did not exist and was" };
            print_message(&format!("{} {verb} created", self.name));
        }
        let created = saved.created();
        set.iter().for_each(|value| self.comment(created.as_ref(), value));
        Ok(saved)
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

    /// Points out what may be a mistake in a value that is stored now.
    fn comment(&self, created: Option<&Created>, set: &SetValue) {
        let SetValue { path, value, previous } = set;
        let &Self { name, suggest, .. } = self;
        let is_string = matches!(self.values, Values::Typed { is_string: true, .. });
        if let Some(before) = previous.as_ref().filter(|_| !is_string) {
            match (before.kind(), value.kind()) {
                // A program that expects a string gets it as it was typed. Others read `1.10` or `NO` in another way.
                (ValueKind::String, ValueKind::Number | ValueKind::Boolean)
                    if value.changed_by_json(path).is_empty() => {}
                (ValueKind::Null, _) => {}
                (before, now) if before != now => {
                    print_message(&format!("warning: {path} was {before} and is now {now}"))
                }
                _ => {}
            }
        }
        if let Some((new, similar)) = created.and_then(|it| it.similar_name(path)) {
            print_message(&format!(
                "warning: {similar} exists beside {new}. They are two keys of a map, but one field of a program: if you \
                 meant the field, run `{}`, and then set {similar}",
                suggest.unset(name, &new)
            ));
        }
        if let Some((map, key)) = created.and_then(|it| it.map_with_index(path)) {
            print_message(&format!(
                "warning: {map} is a map with the key {key}, not a list. A list of a lower layer must be set as a whole: \
                 if you meant an item, run `{}`, and then set {map} to the whole list",
                suggest.unset(name, &map)
            ));
        }
    }
}

/// The values to store, and the warnings to print once they are.
async fn parse_values(
    given: &[(String, String)],
    is_string: bool,
    source: &EtcdSource,
) -> CliResult<(NewValues, Vec<String>)> {
    let (mut values, mut warnings) = (Vec::new(), Vec::new());
    let mut stored = None;
    for (path, given) in given {
        let mut value = if is_string { value::string(given) } else { value::parse(given) };
        // JSON of several lines may also be meant as a string, such as a file with credentials. The stored value
        // decides.
        if let Some(json) = value::parse_json_lines(given).filter(|_| !is_string) {
            if stored.is_none() {
                stored = Some(Editor(source).load_readable(None).await?.0.raw());
            }
            match stored.as_ref().and_then(|stored| stored.find(path)) {
                Some(before) if value::is_list_or_map(&before) => value = json,
                Some(before) if before.kind() != ValueKind::Null => {}
                _ => warnings.push(format!(
                    "warning: {path} is stored as a string, because the value has several lines. For {}, give it on \
                     one line, as `jq -c` does; for a string, give --text",
                    json.kind()
                )),
            }
        }
        values.push((path.clone(), value));
    }
    Ok((NewValues::At(values), warnings))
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
