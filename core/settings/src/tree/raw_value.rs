//! Values together with how they were written.
//!
//! `pin: 01234` is a number by the rules of YAML, but a program that expects a string means the digits. So the text of
//! a scalar is kept until the type that wants it is known. [`Value`] cannot hold it, because programs match on that
//! enum.
//!
//! yaml.v2 is the Go package `gopkg.in/yaml.v2`. A layer is one source of a configuration, such as the defaults, a file
//! or etcd; a higher layer overrides a lower one.

mod entries;

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::sync::Arc;

pub use self::entries::Entries;
pub(crate) use self::entries::Iter as EntriesIter;
use super::change::Change;
use super::json;
use super::letter_case::{Matching, normalize_name, resolve_key};
use super::list_items::guess_origins;
use super::path::{KeyIndex, Node, PathList, index};
use super::unread_name::UnreadName;
use super::value::{Map, Value};
use super::value_kind::ValueKind;

/// A value, and how its scalars were written.
#[derive(Clone, Debug, PartialEq)]
pub enum RawValue {
    /// A value that is no list and no map.
    Scalar {
        /// The value by the rules of yaml.v2.
        value: Value,
        /// What was written for a null, boolean or number without quotes and tag. Empty for a key without a value. An
        /// integer of more than 64 bits has its digits here, and as a string in `value`.
        text: Option<String>,
    },
    /// A list.
    List(Vec<RawValue>),
    /// A map.
    Map(RawMap),
    /// An environment variable with a list or map, for a value of unknown type. It may also be meant as a string.
    EnvVariable {
        /// The value of the variable.
        text: String,
        /// The list or map.
        parsed: Box<RawValue>,
    },
}

/// The entries of a map, and what decides how it is read and merged.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RawMap {
    /// The entries by key.
    pub entries: Entries,
    /// Whether the map comes only from dots in a flat key. Where the program expects no map, the dots belong to the
    /// name of an entry.
    pub is_from_dotted_key: bool,
    /// Whether a higher layer has `null` in place of the map. Then it is null, if the program accepts that there.
    pub is_overridden_by_null: bool,
    /// The keys that the highest layer with this map has, sorted. None if that has all keys, or none. They decide which
    /// variant an enum has.
    pub(crate) top_layer_keys: Option<Arc<Vec<String>>>,
    /// Whether this is a whole layer of environment variables or flags.
    pub(crate) is_from_variables: bool,
    /// Whether this is a whole document from a store with flat keys, which keeps each leaf under its dotted path.
    pub has_flat_keys: bool,
    /// In a whole document from a store or a file, the values of which a part is not read.
    pub partly_read: Option<Arc<Vec<PartlyRead>>>,
    /// In a whole layer of variables or secrets, the names that set nothing, or may not.
    pub(crate) unread_names: Option<Arc<Vec<UnreadName>>>,
    /// Set if the map has taken the place of a lower layer's value that was neither null nor empty.
    pub(crate) replaces: Option<Replaced>,
    /// For a map that is one variant of a union.
    pub(crate) variant: Option<Box<Variant>>,
}

/// A value with text that is not read, such as an unknown tag.
#[derive(Debug, PartialEq)]
pub struct PartlyRead {
    /// In lower case, with dots.
    pub path: String,
    /// What is wrong where. For a store, it begins with the key.
    pub why: String,
}

/// A value of a lower layer whose place a map has taken.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Replaced {
    pub(crate) kind: ValueKind,
    /// Whether the map is from a store with flat keys.
    pub(crate) has_flat_keys: bool,
}

/// The variant of a union type that a map of the defaults has. Other variants have another value in one entry, the tag.
#[derive(Clone, Debug, PartialEq)]
pub struct Variant {
    /// The key of that entry.
    pub key: String,
    /// The values of this variant.
    pub values: Vec<String>,
    /// The entries of this variant, while a higher layer has chosen another one. A third layer may choose this one
    /// again.
    set_aside: Entries,
}

impl Variant {
    /// A variant that has one of `values` in the entry `key`.
    pub fn new(key: String, values: Vec<String>) -> Self {
        Self { key, values, set_aside: Entries::new() }
    }

    fn has_tag(&self, tag: &str) -> bool {
        self.values.iter().any(|value| Matching::Loose.same(value, tag))
    }
}

impl RawValue {
    pub(crate) fn map(entries: Entries) -> Self {
        Self::Map(RawMap { entries, ..RawMap::default() })
    }

    /// Whether it is a map with nothing but such maps in it.
    pub(crate) fn has_no_values(&self) -> bool {
        self.entries().is_some_and(|entries| entries.values().all(Self::has_no_values))
    }

    /// The value that exactly these keys and indexes lead to; this one if there are none.
    pub(crate) fn value_at_mut(&mut self, keys: &[String]) -> Option<&mut Self> {
        keys.iter().try_fold(self, |value, key| match value {
            Self::Map(map) => map.entries.get_mut(key),
            Self::List(items) => items.get_mut(index(key)?),
            _ => None,
        })
    }

    /// The value by the rules of yaml.v2.
    pub fn value(&self) -> Value {
        match self {
            Self::Scalar { value, .. } => value.clone(),
            Self::List(items) => Value::List(items.iter().map(Self::value).collect()),
            Self::Map(map) if map.is_overridden_by_null => Value::Null,
            Self::Map(map) => Value::Map(map.to_plain_map()),
            Self::EnvVariable { text, .. } => text.as_str().into(),
        }
    }

    /// See [`Entries::is_ordinary`].
    pub(crate) fn is_ordinary(&self) -> bool {
        match self {
            Self::Scalar { .. } | Self::EnvVariable { .. } => true,
            Self::List(items) => items.iter().all(Self::is_ordinary),
            Self::Map(map) => !map.has_merge_notes() && map.entries.is_ordinary(),
        }
    }

    /// The value of a string, else None.
    pub(crate) fn as_str(&self) -> Option<&str> {
        match self {
            Self::Scalar { value: Value::Text(text), .. } | Self::EnvVariable { text, .. } => Some(text),
            _ => None,
        }
    }

    /// The same, unless it was written as a number.
    pub(crate) fn as_written_str(&self) -> Option<&str> {
        self.as_str().filter(|_| !self.is_long_integer())
    }

    /// Whether this is a null that was written as no text, as in `key:`.
    pub fn is_omitted(&self) -> bool {
        matches!(self, Self::Scalar { text: Some(text), .. } if text.is_empty())
    }

    /// Takes the text of each scalar that has none from `before`, if that has the same value in the same place. So a
    /// program that knows only the value 668 does not replace `01234`.
    pub fn keep_source_text_of(&mut self, before: &Self) {
        match (self, before) {
            (Self::Scalar { value, text: text @ None }, Self::Scalar { value: old, text: kept }) if value == old => {
                text.clone_from(kept);
            }
            (Self::Map(map), Self::Map(before)) => map.keep_source_text_of(before),
            (Self::List(items), Self::List(before)) => {
                let origins = guess_origins(items, before, Self::value, /* finds_copies */ true);
                for (item, origin) in items.iter_mut().zip(origins) {
                    if let Some(from) = origin {
                        item.keep_source_text_of(&before[from]);
                    }
                }
            }
            _ => {}
        }
    }

    /// Whether `stored` has the same values, and the same text for each scalar that has one here.
    pub fn has_same_value_and_text(&self, stored: &Self) -> bool {
        match (self, stored) {
            (Self::Scalar { value, text }, Self::Scalar { value: found, text: found_text }) => {
                value == found && (text.is_none() || text == found_text)
            }
            (Self::List(items), Self::List(found)) => {
                items.len() == found.len()
                    && items.iter().zip(found).all(|(item, found)| item.has_same_value_and_text(found))
            }
            (Self::Map(map), Self::Map(found)) if !map.is_overridden_by_null => map.has_same_value_and_text(found),
            _ => self.value() == stored.value(),
        }
    }

    /// The value, with each number or boolean that is not written as usual paired with its text. So `1.10` differs
    /// from `1.1`, as it does for a program that expects a string.
    pub(crate) fn comparison_form(&self) -> Value {
        match self {
            Self::Scalar { value, text: Some(text) } if !value.is_null() && *text != json::write_value(value) => {
                Value::List(vec![value.clone(), text.as_str().into()])
            }
            Self::List(items) => Value::List(items.iter().map(Self::comparison_form).collect()),
            Self::Map(map) if !map.is_overridden_by_null => {
                Value::Map(map.entries.iter().map(|(key, value)| (key.clone(), value.comparison_form())).collect())
            }
            _ => self.value(),
        }
    }

    /// What kind of value this is.
    pub fn kind(&self) -> ValueKind {
        match self {
            Self::Scalar { value: Value::Bool(_), .. } => ValueKind::Boolean,
            Self::Scalar { value: Value::Int(_) | Value::Uint(_) | Value::Float(_), .. } => ValueKind::Number,
            Self::Scalar { value: Value::Text(_), .. } | Self::EnvVariable { .. } => ValueKind::String,
            Self::List(_) => ValueKind::List,
            Self::Map(map) if !map.is_overridden_by_null => ValueKind::Map,
            Self::Scalar { .. } | Self::Map(_) => ValueKind::Null,
        }
    }

    /// Whether this was written as an integer of more than 64 bits, and so its value is a string.
    pub(crate) fn is_long_integer(&self) -> bool {
        matches!(self, Self::Scalar { value: Value::Text(_), text: Some(_) })
    }

    /// Whether this or a value inside it is such an integer.
    pub(crate) fn contains_long_integer(&self) -> bool {
        match self {
            Self::List(items) => items.iter().any(Self::contains_long_integer),
            Self::Map(map) => map.entries.values().any(Self::contains_long_integer),
            _ => self.is_long_integer(),
        }
    }

    /// The paths of the numbers and booleans that JSON writes in another way than they were written, such as `01234`,
    /// `1.10` and `NO`. A program that expects a string there would read another one from the JSON. `path` is that of
    /// this value. The list ends after 1 MiB.
    pub fn changed_by_json(&self, path: &str) -> Vec<String> {
        let mut paths = PathList::at(path);
        self.add_changed_by_json(&mut paths);
        paths.into_paths()
    }

    fn add_changed_by_json(&self, paths: &mut PathList) {
        let mut below = |key: &str, value: &Self| paths.below(key, |paths| value.add_changed_by_json(paths));
        match self {
            _ if self.is_long_integer() => {}
            Self::Scalar { value, text: Some(text) } if !value.is_null() && *text != json::write_value(value) => {
                paths.add_current();
            }
            Self::List(items) => items.iter().enumerate().for_each(|(at, item)| below(&at.to_string(), item)),
            Self::Map(map) => map.entries.iter().for_each(|(key, value)| below(key, value)),
            Self::Scalar { .. } | Self::EnvVariable { .. } => {}
        }
    }

    fn stringify_where_default_is_string<'a>(&mut self, default: &'a Value, index: &KeyIndex<'a>) {
        match (self, default) {
            (Self::Map(map), Value::Map(defaults)) => map.stringify_where_default_is_string(defaults, index),
            (Self::List(items), Value::List(defaults)) => {
                if let Some(default) = default_for_any_item(defaults) {
                    let index = &KeyIndex::new();
                    items.iter_mut().for_each(|item| item.stringify_where_default_is_string(&default, index));
                }
            }
            (Self::Scalar { value, text }, Value::Text(_)) if !value.is_null() => {
                *value = text.take().map_or_else(|| std::mem::take(value), Value::Text);
            }
            _ => {}
        }
    }
}

impl RawMap {
    /// The values by the rules of yaml.v2.
    pub(crate) fn to_plain_map(&self) -> Map {
        self.entries.iter().map(|(key, value)| (key.clone(), value.value())).collect()
    }

    /// What is wrong with the first value of which a part is not read.
    pub(crate) fn first_unread(&self) -> Option<&str> {
        Some(&self.partly_read.as_ref()?.first()?.why)
    }

    pub(crate) fn unread_names(&self) -> &[UnreadName] {
        self.unread_names.as_deref().map_or(&[], Vec::as_slice)
    }

    pub(crate) fn set_unread_names(&mut self, names: Vec<UnreadName>) {
        self.unread_names = (!names.is_empty()).then(|| Arc::new(names));
    }

    fn has_merge_notes(&self) -> bool {
        self.is_overridden_by_null
            || self.is_from_variables
            || self.has_flat_keys
            || self.top_layer_keys.is_some()
            || self.partly_read.is_some()
            || self.replaces.is_some()
            || self.variant.is_some()
    }

    /// The plain values that `other` does not have in the same place.
    pub(crate) fn plain_values_not_in(&self, other: &Self) -> Map {
        if self.entries.is_shared_with(&other.entries) {
            return Map::new();
        }
        let differing = |(key, value): (&String, &RawValue)| match (value, other.entries.get(key)) {
            (RawValue::Map(map), Some(RawValue::Map(other)))
                if !map.is_overridden_by_null && !other.is_overridden_by_null =>
            {
                Some(map.plain_values_not_in(other)).filter(|map| !map.is_empty()).map(|map| (key.clone(), map.into()))
            }
            (_, Some(other)) if value == other || value.value() == other.value() => None,
            _ => Some((key.clone(), value.value())),
        };
        self.entries.iter().filter_map(differing).collect()
    }

    /// See [`RawValue::keep_source_text_of`].
    pub(crate) fn keep_source_text_of(&mut self, before: &Self) {
        if self.entries.is_shared_with(&before.entries) {
            return;
        }
        for (key, value) in &mut self.entries {
            if let Some(before) = before.entries.get(key) {
                value.keep_source_text_of(before);
            }
        }
    }

    /// See [`RawValue::has_same_value_and_text`].
    pub fn has_same_value_and_text(&self, stored: &Self) -> bool {
        let is_same = |((key, value), (found_key, found)): ((_, &RawValue), _)| {
            key == found_key && value.has_same_value_and_text(found)
        };
        self.entries.is_shared_with(&stored.entries)
            || (self.entries.len() == stored.entries.len() && self.entries.iter().zip(&stored.entries).all(is_same))
    }

    /// The value that exactly these keys and indexes lead to.
    pub(crate) fn value_at_mut(&mut self, keys: &[String]) -> Option<&mut RawValue> {
        let (first, rest) = keys.split_first()?;
        self.entries.get_mut(first)?.value_at_mut(rest)
    }

    /// The map that exactly these keys lead to; this one if there are none.
    pub(crate) fn map_at_mut(&mut self, keys: &[String]) -> Option<&mut Self> {
        if keys.is_empty() {
            return Some(self);
        }
        if let RawValue::Map(map) = self.value_at_mut(keys)? { Some(map) } else { None }
    }

    /// Replaces or removes the entry that exactly these keys lead to, if its map exists.
    pub(crate) fn replace_entry(&mut self, keys: &[String], value: Option<RawValue>) {
        if let Some((key, above)) = keys.split_last()
            && let Some(map) = self.map_at_mut(above)
        {
            match value {
                Some(value) => drop(map.entries.insert(key.clone(), value)),
                None => drop(map.entries.remove(key)),
            }
        }
    }

    /// Whether the map in `upper` is another variant, so that the entries of this one do not apply to it.
    pub(crate) fn is_replaced_by(&self, upper: &Self) -> bool {
        let Some(variant) = &self.variant else { return false };
        match (self.tag(&variant.key), upper.tag(&variant.key)) {
            (Some(now), Some(new)) => now != new && !(variant.has_tag(&now) && variant.has_tag(&new)),
            _ => false,
        }
    }

    /// Removes the entries of the present variant before those of `upper` are added.
    pub(crate) fn drop_replaced_variant(&mut self, upper: &Self) {
        if !self.is_replaced_by(upper) {
            return;
        }
        let Some(mut variant) = self.variant.take() else { return };
        let was_default = self.tag(&variant.key).is_some_and(|tag| variant.has_tag(&tag));
        let entries = std::mem::take(&mut self.entries);
        if was_default {
            variant.set_aside = entries;
        } else if upper.tag(&variant.key).is_some_and(|tag| variant.has_tag(&tag)) {
            self.entries = std::mem::take(&mut variant.set_aside);
        }
        self.variant = Some(variant);
    }

    /// The text in the entry `key`, by which variants are recognized, without regard to case, `_` and `-`.
    fn tag(&self, key: &str) -> Option<String> {
        match resolve_key(key, &self.entries)?.1 {
            RawValue::Scalar { value, text } => text.as_deref().or(value.as_str()).map(normalize_name),
            _ => None,
        }
    }

    /// Marks the map at a path as a variant.
    pub(crate) fn mark_as_variant(&mut self, path: &[String], variant: Variant) {
        if let Some(map) = self.map_at_mut(path) {
            map.variant = Some(Box::new(variant));
        }
    }

    /// Removes the entries of the map at a path.
    pub(crate) fn clear_map_at(&mut self, path: &[String]) {
        if let Some(map) = self.map_at_mut(path) {
            map.entries = Entries::new();
        }
    }

    /// Applies changes, and creates the maps on the way to a new value. All other values stay as they were written.
    /// A program's type has no place for the text of a scalar, so the unchanged items of a list get theirs back here.
    pub(crate) fn apply(&mut self, changes: &[Change]) {
        for Change { path, value } in changes {
            self.set(path, value.as_ref());
        }
    }

    fn set(&mut self, path: &[String], value: Option<&Value>) {
        let Some((key, rest)) = path.split_first() else { return };
        match (self.entries.get_mut(key), value) {
            (before, Some(value)) if rest.is_empty() => {
                let mut value = RawValue::from(value);
                if let Some(before) = before {
                    value.keep_source_text_of(before);
                }
                self.entries.insert(key.clone(), value);
            }
            (_, None) if rest.is_empty() => drop(self.entries.remove(key)),
            (Some(RawValue::Map(below)), value) => below.set(rest, value),
            (_, None) => {}
            (_, value) => {
                let mut below = Self::default();
                below.set(rest, value);
                self.entries.insert(key.clone(), RawValue::Map(below));
            }
        }
    }

    /// Makes a string of each value whose default is a string, as it was written. For programs without types of their
    /// own.
    pub(crate) fn stringify_where_default_is_string<'a>(&mut self, defaults: &'a Map, index: &KeyIndex<'a>) {
        for (field, key) in self.keys_for_fields(defaults, index) {
            if let Some(value) = self.entries.get_mut(&key) {
                value.stringify_where_default_is_string(&defaults[field], index);
            }
        }
    }

    /// The keys of this map by the fields of `defaults` that they set. In the items of lists, which are not merged, a
    /// key may differ from its field in case, `_` and `-`.
    pub(crate) fn keys_for_fields<'a>(&self, defaults: &'a Map, index: &KeyIndex<'a>) -> BTreeMap<&'a String, String> {
        let exact = self.entries.keys().filter_map(|key| Some((defaults.get_key_value(key)?.0, key.clone())));
        let mut keys: BTreeMap<_, _> = exact.collect();
        if keys.len() == defaults.len() {
            return keys;
        }
        for key in self.entries.keys().filter(|key| !defaults.contains_key(*key)) {
            let mut fields = index.spellings(key, defaults);
            if let (Some((only, _)), None) = (fields.next(), fields.next()) {
                keys.entry(only).or_insert_with(|| key.clone());
            }
        }
        keys
    }
}

impl Node for RawValue {
    type Map = Entries;

    fn entries(&self) -> Option<&Entries> {
        match self {
            Self::Map(map) if !map.is_overridden_by_null => Some(&map.entries),
            _ => None,
        }
    }

    fn items(&self) -> Option<&[Self]> {
        if let Self::List(items) = self { Some(items) } else { None }
    }
}

/// What the items of a list of defaults have in common, as a default for any item. None if they differ in kind.
pub(crate) fn default_for_any_item(defaults: &[Value]) -> Option<Value> {
    let (first, rest) = defaults.split_first()?;
    rest.iter().try_fold(first.clone(), common_default).map(with_one_item_in_lists)
}

/// Reduces each list to its default for any item, which would otherwise be computed again for each outer item.
fn with_one_item_in_lists(default: Value) -> Value {
    match default {
        Value::List(items) => Value::List(default_for_any_item(&items).into_iter().collect()),
        Value::Map(map) => Value::Map(map.into_iter().map(|(key, it)| (key, with_one_item_in_lists(it))).collect()),
        scalar => scalar,
    }
}

fn common_default(one: Value, other: &Value) -> Option<Value> {
    match (one, other) {
        (Value::Map(mut one), Value::Map(other)) => {
            for (key, other) in other {
                let both = one.remove(key).map_or(Some(other.clone()), |one| common_default(one, other));
                one.insert(key.clone(), both.unwrap_or_default());
            }
            Some(one.into())
        }
        (Value::List(mut one), Value::List(other)) => {
            one.extend_from_slice(other);
            Some(one.into())
        }
        (one, other) if discriminant(&one) == discriminant(other) => Some(one),
        (one, other) => one.as_f64().and(other.as_f64()).map(Value::Float),
    }
}

impl From<&Value> for RawValue {
    fn from(value: &Value) -> Self {
        match value {
            Value::List(items) => Self::List(items.iter().map(Self::from).collect()),
            Value::Map(map) => Self::Map(map.into()),
            scalar => Self::Scalar { value: scalar.clone(), text: None },
        }
    }
}

impl From<&Map> for RawMap {
    fn from(map: &Map) -> Self {
        let entries = map.iter().map(|(key, value)| (key.clone(), value.into())).collect();
        Self { entries, ..Self::default() }
    }
}
