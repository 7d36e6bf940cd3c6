//! Masks what may be a secret, in output that often ends in the log of a pipeline.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use gocore_etcd_core::Document;
use gocore_etcd_core::config::Value;
use gocore_etcd_core::config::engine::{
    RawMap, RawValue, ValueKind, announces_secret, contains_password, contains_pem_key, is_secret_name, may_be_secret,
    names_secret, names_webhook,
};

use super::value;

/// The option of each command that masks secrets.
#[derive(Args, Clone, Copy)]
pub(super) struct SecretFlags {
    /// Show what may be a secret, instead of <secret>
    ///
    /// A difference shows no unchanged or moved string. It hides a changed value if its path, or a `name` beside it, has
    /// a word such as `password`, `token`, `auth`, `key` or `webhook`, or if its text or the list item before it names a
    /// secret, as in `Authorization: Bearer X` and `[--password, X]`. It also hides PEM keys, and strings with @ or =,
    /// which may be a URL or a connection string, and embedded files: strings with a line break, or within braces or
    /// brackets like JSON. A map's key with a password is replaced by a number. The history hides the rest of a path
    /// after a word such as `password`, and a message with a password in a URL, with `api_key=…` or with a PEM key. This
    /// goes by names, and can miss a secret.
    #[arg(long)]
    pub(super) show_secrets: bool,
}

const SAME: &str = "<secret>";
const CHANGED: &str = "<secret, changed>";
const UNCHANGED: &str = "<unchanged>";
/// For the old and the new document. They differ, so that the difference shows a new order.
const MOVED: [&str; 2] = ["<moved away>", "<moved here>"];

/// Puts a number in place of each key that contains a password. Equal keys stay equal, and others stay distinct.
#[derive(Default)]
pub(super) struct MaskedKeys(BTreeMap<String, usize>);

impl MaskedKeys {
    pub(super) fn mask_document(&mut self, document: &Document) -> Document {
        let mut root = (*document.raw()).clone();
        self.mask_map(&mut root);
        Document::from_raw(root)
    }

    fn mask(&mut self, key: String) -> String {
        // A key that looks like a mask could otherwise replace one.
        if !contains_password(&key) && !key.starts_with("<secret ") && !key.starts_with("<hidden ") {
            return key;
        }
        // The mask hides the values below it if the key would have.
        let (word, next) = (if hides_values(&key) { "secret" } else { "hidden" }, self.0.len() + 1);
        format!("<{word} {}>", self.0.entry(key).or_insert(next))
    }

    fn mask_map(&mut self, map: &mut RawMap) {
        map.entries =
            std::mem::take(&mut map.entries).into_iter().map(|(key, value)| (self.mask(key), value)).collect();
        map.entries.values_mut().for_each(|value| self.mask_below(value));
    }

    fn mask_below(&mut self, value: &mut RawValue) {
        match value {
            RawValue::Map(map) => self.mask_map(map),
            RawValue::List(items) => items.iter_mut().for_each(|item| self.mask_below(item)),
            _ => {}
        }
    }
}

impl SecretFlags {
    /// A key, or a warning that names one, without a password in it.
    pub(super) fn mask_words(self, text: &str) -> String {
        let words = text.split(' ').map(|word| if !self.show_secrets && contains_password(word) { SAME } else { word });
        words.collect::<Vec<_>>().join(" ")
    }
}

/// Whether a difference hides the values at or below this name.
fn hides_values(name: &str) -> bool {
    may_be_secret(name, "") || names_webhook(name)
}

/// The old and the new document, without their secrets and their unchanged strings.
pub(super) fn masked(documents: [&Document; 2]) -> [Document; 2] {
    let mut roots = documents.map(|document| (*document.raw()).clone());
    let mut changed = ChangedStrings::default();
    changed.mask_maps(Place::default(), roots.each_mut().map(Some));
    changed.mask_moved();
    roots.map(Document::from_raw)
}

/// What the old and the new document have at one place.
type Pair<'a, T> = [Option<&'a mut T>; 2];

#[derive(Clone, Copy, Default)]
struct Place<'a> {
    /// The last map key. None for the document itself.
    key: Option<&'a str>,
    is_secret: bool,
    is_in_old_list: bool,
}

/// The strings of the old and of the new document that differ from those at their place in the other one. Each has its
/// value, unless that is masked already.
#[derive(Default)]
struct ChangedStrings<'a>([Vec<(String, Option<&'a mut RawValue>)>; 2]);

impl<'a> ChangedStrings<'a> {
    fn mask(&mut self, place: Place<'_>, pair: Pair<'a, RawValue>) {
        let (mut maps, mut lists, mut leaves) = ([None, None], [None, None], [None, None]);
        for (side, value) in pair.into_iter().enumerate() {
            // The keys of a map of secrets may be secrets too.
            let is_leaf = matches!(&value, Some(RawValue::Map(map)) if !map.entries.is_empty())
                && place.key.is_some_and(is_secret_name);
            match (value, is_leaf) {
                (Some(RawValue::Map(map)), false) => maps[side] = Some(map),
                (Some(RawValue::List(items)), _) => lists[side] = Some(items),
                (value, _) => leaves[side] = value,
            }
        }
        self.mask_maps(place, maps);
        self.mask_lists(place, lists);
        self.mask_leaves(place, leaves);
    }

    fn mask_maps(&mut self, place: Place<'_>, maps: Pair<'a, RawMap>) {
        let is_name = |key: &str| key.eq_ignore_ascii_case("name");
        let (mut pairs, mut has_secret_name) = (BTreeMap::<&str, Pair<'a, RawValue>>::new(), false);
        for (side, map) in maps.into_iter().enumerate() {
            for (key, value) in map.into_iter().flat_map(|map| &mut map.entries) {
                has_secret_name |= is_name(key) && hides_values(&value::format_value(value));
                pairs.entry(key).or_default()[side] = Some(value);
            }
        }
        for (key, pair) in pairs {
            // The name of a whole document says nothing about its sections.
            let is_section = place.key.is_none() && pair.iter().flatten().all(|it| matches!(it, RawValue::Map(_)));
            let is_secret = place.is_secret || hides_values(key) || (has_secret_name && !is_name(key) && !is_section);
            self.mask(Place { key: Some(key), is_secret, ..place }, pair);
        }
    }

    fn mask_lists(&mut self, place: Place<'_>, lists: Pair<'a, Vec<RawValue>>) {
        let place = Place { is_in_old_list: place.is_in_old_list || lists[0].is_some(), ..place };
        let lists = lists.map(|list| list.map(Vec::as_mut_slice).unwrap_or_default());
        let pairs = value::pair_items(lists.each_ref().map(|list| &**list));
        let announces =
            |item: &RawValue| item.kind() == ValueKind::String && announces_secret(&value::format_value(item));
        let follows_name =
            lists.each_ref().map(|list| [false].into_iter().chain(list.iter().map(announces)).collect::<Vec<_>>());
        let [mut old, mut new] = lists.map(|list| list.iter_mut());
        for [in_old, in_new] in pairs {
            let is_named = in_old.is_some_and(|at| follows_name[0][at]) || in_new.is_some_and(|at| follows_name[1][at]);
            let place = Place { is_secret: place.is_secret || is_named, ..place };
            self.mask(place, [in_old.and_then(|_| old.next()), in_new.and_then(|_| new.next())]);
        }
    }

    fn mask_leaves(&mut self, place: Place<'_>, pair: Pair<'a, RawValue>) {
        let [old, new] = pair.each_ref().map(|value| value.as_deref().map(value::format_inline));
        let has_changed = old != new && (old.is_some() || place.is_in_old_list);
        for (side, value) in pair.into_iter().enumerate() {
            let Some(value) = value.filter(|it| !matches!(it.value(), Value::Null | Value::Bool(_))) else { continue };
            let (text, is_string) = (value::format_value(value), matches!(value.value(), Value::Text(_)));
            let is_secret = place.is_secret
                || may_be_secret("", &text)
                || (is_string && (is_embedded_file(&text) || names_secret(&text)));
            if is_secret {
                *value = value::string(if side == 1 && has_changed { CHANGED } else { SAME });
            } else if is_string && old == new {
                *value = value::string(UNCHANGED);
            }
            if is_string && old != new {
                self.0[side].push((text, (!is_secret).then_some(value)));
            }
        }
    }

    /// A string whose key was renamed, or whose list was sorted, is unchanged too.
    fn mask_moved(self) {
        let texts = self.0.each_ref().map(|side| side.iter().map(|(text, _)| text.clone()).collect::<BTreeSet<_>>());
        for (side, strings) in self.0.into_iter().enumerate() {
            let moved =
                strings.into_iter().filter_map(|(text, value)| value.filter(|_| texts[1 - side].contains(&text)));
            moved.for_each(|value| *value = value::string(MOVED[side]));
        }
    }
}

/// Such a string has many values, so a change of one would show all the others.
fn is_embedded_file(text: &str) -> bool {
    text.contains(['\n', '\r']) || matches!(text.trim().as_bytes(), [b'{', .., b'}'] | [b'[', .., b']'])
}

/// The same for the lines `# not valid YAML: KEY: TEXT`. Such a text may have the names of secrets itself.
pub(super) fn masked_lines([old, new]: [&str; 2], keys: &mut MaskedKeys) -> [String; 2] {
    let mut masked = |line: &str| {
        let Some(at) = line.match_indices(": ").nth(1).map(|(at, _)| at) else { return format!("{line}\n") };
        let (start, text) = line.split_at(at + 2);
        let has_changed = old.lines().any(|it| it.starts_with(start) && it != line);
        let shown = match may_be_secret(line, text) || names_webhook(line) || names_secret(text) {
            true if has_changed => CHANGED,
            true => SAME,
            false if [old, new].iter().all(|lines| lines.lines().any(|it| it == line)) => UNCHANGED,
            false => text,
        };
        let (label, key) = line[..at].split_once(": ").unwrap_or_default();
        format!("{label}: {}: {shown}\n", keys.mask(key.to_owned()))
    };
    [old, new].map(|lines| lines.lines().map(&mut masked).collect())
}

/// An action of the history, such as `set tokens.abc`, without what follows the name of a secret.
pub(super) fn masked_action(action: &str) -> String {
    if contains_password(action) {
        return format!("{} {SAME}", action.split(' ').next().unwrap_or_default());
    }
    let is_secret = |at: &usize| may_be_secret(&action[..*at], "");
    match action.match_indices('.').map(|(at, _)| at).find(is_secret) {
        Some(at) => format!("{}.{SAME}", &action[..at]),
        None => action.to_owned(),
    }
}

/// A message of the history. The broader rule for values would hide most messages.
pub(super) fn masked_message(message: &str) -> String {
    let mut assigned = message.rsplit('=').skip(1).filter_map(|before| before.split_whitespace().next_back());
    if contains_password(message) || contains_pem_key(message) || assigned.any(|name| may_be_secret(name, "")) {
        SAME
    } else {
        message
    }
    .to_owned()
}
