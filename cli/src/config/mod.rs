//! `gocore-etcd config`: configuration documents.

mod edit;
mod file;
mod history;
mod list;
mod value;

use std::collections::BTreeSet;
use std::process::ExitCode;

use clap::{Args, Subcommand};
use gocore_etcd_core::config::engine::{Editor, NestedPolicy, PreviousValue, RawValue};
use gocore_etcd_core::{Client, ConfigSourceOptions, Document, ErrorKind, EtcdSource};
use serde_json::json;

use self::history::HistoryFlags;
use crate::failure::{self, CliResult, Failure, print_message};
use crate::output::{Output, print_json_text, print_text};

/// Read, change and follow configurations
#[derive(Args)]
#[command(after_help = "Example: gocore-etcd config edit billing")]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
    /// Accept a name with a / inside. Its values also belong to the configuration that the part before the / names.
    #[arg(long, global = true)]
    allow_nested_name: bool,
}

#[derive(Subcommand)]
enum Command {
    /// List all configurations; the values of a nested one count with the outer one
    #[command(after_help = "Example: gocore-etcd config list")]
    List,
    /// Print a configuration, or one of its values
    ///
    /// Values are printed as they were written. Only --json prints `1.10`, `01234` and `NO` by the rules of YAML, as
    /// 1.1, 668 and false, with a warning for each. One value is printed exactly as it is, except to a terminal, where
    /// control characters are escaped.
    #[command(verbatim_doc_comment, after_help = "Example: gocore-etcd config get billing server.port")]
    Get {
        /// The name of the configuration
        name: String,
        /// The path of a value; everything without it
        path: Option<String>,
    },
    /// Change one value
    ///
    /// It works also while other clients do the same, and if the old value is not valid YAML. The index after the last
    /// item of a list adds one; to start a list, set it to `[]` first. Several `set`s of the same index write the same
    /// item, and a new list replaces the whole list.
    ///
    /// A dot in a new path starts a nested map, unless the same map already has a name with a dot and the same first
    /// part: next to `org.app: INFO`, `org.web` is one name. Write other such names as 'k8s\.io/os'.
    ///
    /// The value is YAML: `no` is a boolean and `[1, 2]` a list, in which anchors and aliases work. It is a string if
    /// YAML would drop a part of it, as in '#alerts'.
    ///
    /// It refuses what would lose other values, such as a map with fewer entries, a string for a list or a path through
    /// a string: `unset` those first. It also refuses to change an item of a list that has an ignored tag, a repeated
    /// key or a second document: set the whole list.
    #[command(verbatim_doc_comment, after_help = "Example: gocore-etcd config set billing server.port 8080")]
    Set {
        /// The name of the configuration
        name: String,
        /// The path of the value; servers.0.port is in the first item of a list
        path: String,
        /// The value, as it is written in a YAML file
        #[arg(allow_hyphen_values = true)]
        value: String,
        /// Store the value as a string, also if it looks like a number, a boolean or a list
        #[arg(long)]
        text: bool,
        #[command(flatten)]
        history_flags: HistoryFlags,
    },
    /// Remove one value
    #[command(after_help = "Example: gocore-etcd config unset billing server.port")]
    Unset {
        /// The name of the configuration
        name: String,
        /// The path of the value
        path: String,
        #[command(flatten)]
        history_flags: HistoryFlags,
    },
    /// Delete a configuration
    ///
    /// It refuses a configuration with keys that may belong to a nested one, unless you give --recursive or
    /// --keep-nested. The history keeps the old values until `forget`.
    #[command(verbatim_doc_comment, after_help = "Example: gocore-etcd config delete billing")]
    Delete {
        /// The name of the configuration
        name: String,
        /// Also delete nested configurations, such as NAME/eu
        #[arg(long, conflicts_with = "keep_nested")]
        recursive: bool,
        /// Keep nested configurations
        #[arg(long)]
        keep_nested: bool,
        #[command(flatten)]
        history_flags: HistoryFlags,
    },
    /// Edit a configuration with $VISUAL or $EDITOR, and save it if nobody else did meanwhile. Comments are not kept.
    ///
    /// The default editor is vi. If the result cannot be saved, the name of the file with your changes is printed. If
    /// it is not valid YAML, you can edit it again. While the editor runs, Ctrl-C is left to it. After SIGTERM, nothing
    /// is saved. The text is read as by `import`.
    #[command(verbatim_doc_comment, after_help = "Example: EDITOR='code --wait' gocore-etcd config edit billing")]
    Edit {
        /// The name of the configuration
        name: String,
        #[command(flatten)]
        history_flags: HistoryFlags,
    },
    /// Show what `import` or `rollback` would change; exit code 1 if there is a difference
    #[command(after_help = "Example: gocore-etcd config diff billing billing.yaml")]
    Diff {
        /// The name of the configuration
        name: String,
        /// A YAML file, or - for standard input
        #[arg(required_unless_present = "version")]
        file: Option<String>,
        /// Compare with a version from the history instead of a file
        #[arg(long, conflicts_with = "file")]
        version: Option<i64>,
        /// Show what `import --recursive` would change
        #[arg(long, conflicts_with = "version")]
        recursive: bool,
    },
    /// Write a configuration to a YAML file that only its owner can read
    #[command(after_help = "Example: gocore-etcd config export billing billing.yaml")]
    Export {
        /// The name of the configuration
        name: String,
        /// The file, or - for standard output
        file: String,
    },
    /// Replace a configuration by a YAML file. Comments are not kept.
    ///
    /// `{}` is an empty configuration, and an empty file is refused. An ignored tag, a repeated key or a second
    /// document is a warning. A map that another program has stored in one key is split.
    ///
    /// Keys that may belong to a nested configuration are kept if the file lacks them, and `diff` ignores them, unless
    /// you give --recursive. A key with a dot before the slash, such as labels.k8s.io/app, is an ordinary value. There
    /// is a warning when keys of either kind are kept or deleted, or those of a nested configuration changed, unless
    /// the user may not read them. A name that starts with a slash, such as /api, is always an ordinary value.
    #[command(verbatim_doc_comment, after_help = "Example: gocore-etcd config import billing billing.yaml")]
    Import {
        /// The name of the configuration
        name: String,
        /// The file, or - for standard input
        file: String,
        /// Also delete nested configurations, such as NAME/eu
        #[arg(long)]
        recursive: bool,
        /// Print the difference, and change nothing
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        history_flags: HistoryFlags,
    },
    /// List the recorded versions, without their values
    #[command(after_help = "Example: gocore-etcd config history billing")]
    History {
        /// The name of the configuration
        name: String,
    },
    /// Undo the last change, or save a recorded version again
    #[command(after_help = "Example: gocore-etcd config rollback billing 3 -m 'the new limits were too low'")]
    Rollback {
        /// The name of the configuration
        name: String,
        /// The version; without it, the state before the last change, also if that was not recorded
        version: Option<i64>,
        /// Print the difference, and change nothing
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        history_flags: HistoryFlags,
    },
    /// Delete all recorded versions, for example because they contain an old password
    #[command(after_help = "Example: gocore-etcd config forget billing")]
    Forget {
        /// The name of the configuration
        name: String,
    },
    /// Print the values, and each change, until Ctrl-C
    #[command(after_help = "Example: gocore-etcd config watch billing")]
    Watch {
        /// The name of the configuration
        name: String,
    },
}

pub(crate) async fn run(client: &Client, arguments: Arguments, output: Output) -> CliResult<ExitCode> {
    let options = ConfigSourceOptions { allow_nested_name: arguments.allow_nested_name };
    let open = |name: &str| client.config_source_with(name, options);
    match arguments.command {
        // Elsewhere an empty name means `config`. Here it is more likely a shell variable that is not set.
        Command::Delete { name, .. } | Command::Forget { name } if name.trim_matches('/').is_empty() => {
            return Err(Failure::new(failure::USAGE, "name: must not be empty"));
        }
        Command::List => list::run(client, output).await?,
        Command::Get { name, path } => get(&open(&name)?, &name, path, output).await?,
        Command::Set { name, path, value, text, history_flags } => {
            history_flags
                .run(open(&name)?, &name, async |source| set(source, &name, &path, &value, text).await)
                .await?;
        }
        Command::Unset { name, path, history_flags } => {
            history_flags.run(open(&name)?, &name, async |source| Ok(Editor(source).unset(&path).await?)).await?;
        }
        Command::Delete { name, recursive, keep_nested, history_flags } => {
            let nested = match (recursive, keep_nested) {
                (true, _) => NestedPolicy::Delete,
                (_, true) => NestedPolicy::Keep,
                _ => NestedPolicy::Refuse,
            };
            let record_result =
                history_flags.run(open(&name)?, &name, async |source| delete(source, &name, nested).await).await?;
            history::warn_of_remaining_copies(&open(&name)?, &name, record_result).await;
        }
        Command::Edit { name, history_flags } => {
            history_flags.run(open(&name)?, &name, async |source| edit::run(source, &name).await).await?;
        }
        Command::Diff { name, file, version, recursive } => {
            let differs = match file {
                Some(file) => diff(&open(&name)?, &name, &file::read(&file)?, "", &file, recursive).await?,
                None => diff_version(&open(&name)?, &name, version).await?,
            };
            return Ok(ExitCode::from(u8::from(differs)));
        }
        Command::Export { name, file } => file::write(&load(&open(&name)?).await?, &file)?,
        Command::Import { name, file, recursive, dry_run: true, .. } => {
            let document = file::read(&file)?;
            Editor::check(&document)?;
            diff(&open(&name)?, &name, &document, "", &file, recursive).await?;
        }
        Command::Import { name, file, recursive, history_flags, .. } => {
            history_flags
                .run(open(&name)?, &name, async |source| import(source, &name, &file, recursive).await)
                .await?;
        }
        Command::History { name } => history::list(&open(&name)?, output).await?,
        Command::Rollback { name, version, dry_run: true, .. } => {
            diff_version(&open(&name)?, &name, version).await?;
        }
        Command::Rollback { name, version, history_flags, .. } => {
            history_flags
                .run(open(&name)?, &name, async |source| history::rollback(source, &name, version).await)
                .await?;
        }
        Command::Forget { name } => history::forget(&open(&name)?, &name).await?,
        Command::Watch { name } => watch(&open(&name)?, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Loads the document, and prints its warnings.
async fn load(source: &EtcdSource) -> CliResult<Document> {
    source.load().await.map(print_warnings).map_err(|error| match error.kind() {
        ErrorKind::Malformed => {
            Failure::new(failure::MALFORMED, format!("{error}; `config set` or `unset` repairs it"))
        }
        _ => error.into(),
    })
}

fn print_warnings(document: Document) -> Document {
    document.warnings().iter().for_each(|warning| print_message(&format!("warning: {warning}")));
    document
}

async fn get(source: &EtcdSource, name: &str, path: Option<String>, output: Output) -> CliResult<()> {
    let document = load(source).await?;
    let Some(path) = path else {
        if !output.json {
            return print_text(&document.to_yaml());
        }
        warn_of_json_changes(&changed_by_json(&document));
        return print_json_text(&document.to_json());
    };
    let not_found = || Failure::new(failure::NOT_FOUND, format!("{name} has no value at {path}"));
    let value = document.raw().find(&path).ok_or_else(not_found)?;
    if !output.json {
        return print_text(&(value::format_value(&value) + "\n"));
    }
    warn_of_json_changes(&value.changed_by_json(&path));
    print_json_text(&value::to_json(&value.value()))
}

/// The paths of the numbers and booleans that JSON spells differently, such as `01234`, `1.10` and `NO`.
fn changed_by_json(document: &Document) -> Vec<String> {
    RawValue::Map((*document.raw()).clone()).changed_by_json("")
}

/// The warnings do not contain the values, which may be secrets.
fn warn_of_json_changes(paths: &[String]) {
    for path in paths {
        print_message(&format!(
            "warning: {path}: JSON changes how this value is written, so a program that expects a string would read another one; omit --json, or store the value with `config set --text`"
        ));
    }
}

async fn set(source: &EtcdSource, name: &str, path: &str, given: &str, is_string: bool) -> CliResult<()> {
    let value = if is_string { value::string(given) } else { value::parse(given) };
    let previous = Editor(source).set(path, &value).await?;
    let is_new = !matches!(previous, PreviousValue::Value(_));
    match previous {
        PreviousValue::NoConfiguration => print_message(&format!("{name} did not exist and was created")),
        PreviousValue::Value(before) if !is_string => match (before.kind(), value.kind()) {
            // A program that expects a string gets it as it was typed. Others read `1.10` or `NO` in another way.
            ("a string", "a number" | "a boolean") if value.changed_by_json(path).is_empty() => {}
            ("null", _) => {}
            (before, now) if before != now => print_message(&format!("warning: {path} was {before} and is now {now}")),
            _ => {}
        },
        PreviousValue::Value(_) | PreviousValue::NoValue => {}
    }
    if is_new {
        warn_of_index_in_map(source, path).await;
    }
    Ok(())
}

/// Warns if a new path such as `servers.0.port` has created a map, where a list was probably meant.
async fn warn_of_index_in_map(source: &EtcdSource, path: &str) {
    let path = format!("{path}.");
    let Some((parent, _)) = path.rsplit_once(".0.") else { return };
    // The value is set, so a failed read is no error of the command.
    if source.load().await.is_ok_and(|stored| stored.get(parent).is_some_and(|value| value.as_map().is_some())) {
        print_message(&format!("warning: {parent} is a map with the key 0; for a list, unset it and set it to []"));
    }
}

async fn delete(source: &EtcdSource, name: &str, nested: NestedPolicy) -> CliResult<()> {
    let (revision, lost) = Editor(source).delete(nested).await.map_err(|error| match error.kind() {
        ErrorKind::InvalidArgument if nested == NestedPolicy::Refuse => {
            Failure::new(failure::USAGE, format!("{error}; nothing was deleted: give --recursive or --keep-nested"))
        }
        _ => error.into(),
    })?;
    if let Some(key) = lost.filter(|_| nested != NestedPolicy::Delete) {
        warn_of_deleted_key(name, &key);
    }
    print_message(&format!("{name} was deleted at revision {revision}"));
    Ok(())
}

fn warn_of_deleted_key(name: &str, key: &str) {
    print_message(&format!(
        "warning: keys such as {key} were deleted, and may belong to a nested configuration; `config rollback {name}` undoes this"
    ));
}

async fn import(source: &EtcdSource, name: &str, file: &str, recursive: bool) -> CliResult<()> {
    let document = file::read(file)?;
    let (revision, nested) = Editor(source).import(&document, !recursive).await?;
    warn_of_kept_keys(nested.kept);
    if let Some(key) = nested.replaced.filter(|_| !recursive) {
        print_message(&format!(
            "warning: keys such as {key} were changed or deleted, and may belong to a nested configuration"
        ));
    }
    print_message(&format!("{name} was saved at revision {revision}"));
    Ok(())
}

fn warn_of_kept_keys(example: Option<String>) {
    if let Some(key) = example {
        print_message(&format!(
            "warning: keys such as {key} may belong to a nested configuration and stay; `import --recursive` deletes them"
        ));
    }
}

/// Prints what saving `new` would change. Returns whether there is a difference. `malformed` has the lines for new
/// values that are not valid YAML. Nested configurations count only if `recursive` is set.
async fn diff(
    source: &EtcdSource,
    name: &str,
    new: &Document,
    malformed: &str,
    label: &str,
    recursive: bool,
) -> CliResult<bool> {
    // `stored` lacks the malformed values and, unless `recursive`, the nested configurations that an import would keep.
    let (stored, stored_malformed, kept_key) = Editor(source).load_readable((!recursive).then_some(new)).await?;
    warn_of_kept_keys(kept_key);
    let stored = print_warnings(stored);
    let (old_text, new_text) = (
        format!("{stored_malformed}{}", value::comparable_yaml(&stored)),
        format!("{malformed}{}", value::comparable_yaml(new)),
    );
    let diff = similar::TextDiff::from_lines(&old_text, &new_text);
    print_text(&diff.unified_diff().header(&format!("{name} in etcd"), label).to_string())?;
    // The lines do not show the YAML tags that the warnings name.
    let has_ignored_parts = !stored.warnings().is_empty() && stored.warnings() != new.warnings();
    if has_ignored_parts && old_text == new_text {
        print_message("the values are the same, but the ignored parts that the warnings name are not");
    }
    Ok(old_text != new_text || has_ignored_parts)
}

async fn diff_version(source: &EtcdSource, name: &str, version: Option<i64>) -> CliResult<bool> {
    let label = version.map_or("before the last change".to_owned(), |version| format!("version {version}"));
    let (document, malformed) = Editor(source).load_readable_version(version).await?;
    document.warnings().iter().for_each(|warning| print_message(&format!("warning: {label}: {warning}")));
    diff(source, name, &document, &malformed, &label, true).await
}

async fn watch(source: &EtcdSource, output: Output) -> CliResult<()> {
    let (mut watch, mut warned) = (source.watch()?, BTreeSet::new());
    loop {
        let change = match watch.next().await {
            Ok(change) => change,
            Err(error) if matches!(error.kind(), ErrorKind::Closed | ErrorKind::PermissionDenied) => {
                return Err(error.into());
            }
            Err(error) => {
                print_message(&error.to_string());
                continue;
            }
        };
        let values = change.document.as_ref().map(Document::raw);
        if output.json {
            let paths = change.document.as_ref().map(changed_by_json).unwrap_or_default();
            warn_of_json_changes(&paths.into_iter().filter(|path| warned.insert(path.clone())).collect::<Vec<_>>());
            let document = change.document.as_ref().and_then(|it| serde_json::from_str(&it.to_json()).ok());
            let document: Option<serde_json::Value> = document;
            let value = json!({"revision": change.revision, "changed": change.changed, "document": document});
            output.print_event(&value, |_| String::new())?;
            continue;
        }
        if values.is_none() {
            output.print_event(&(), |()| format!("{}  nothing is stored", change.revision))?;
        }
        for path in &change.changed {
            // If a non-empty map is at this path now, the value that was there counts as removed.
            let is_leaf = |value: &RawValue| !matches!(value, RawValue::Map(map) if !map.entries.is_empty());
            let value = values.as_ref().and_then(|values| values.find(path)).filter(is_leaf);
            let value = value.map_or("removed".to_owned(), |value| format!("= {}", value::format_value(&value)));
            output.print_event(&(), |()| format!("{}  {path} {value}", change.revision))?;
        }
    }
}
