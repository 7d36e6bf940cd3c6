//! Finds the setting that the name of a variable, or of a secret's file, stands for. No I/O.
//!
//! The fields of the defaults are tried first, and then the program's type is searched. The answer depends on the
//! program alone. If a stored value could change it, a write to etcd could make all replicas open another secret.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use once_cell::race::OnceBox;

use super::search::{Level, Place, Search, Type};
use super::variable_names::{names_of, split_camel_case, without_prefix};
use super::{Conversion, Field, Kind, variable};
use crate::de::DURATION_FIELDS;
use crate::tree::letter_case::normalize_name;
use crate::tree::raw_value::RawValue;
use crate::tree::value::Value;

/// What a name stands for.
pub(crate) enum Found {
    /// Several only if one name fits several fields of the defaults.
    Settings(Vec<Setting>),
    /// It would be the entry with these keys of a map, but may as well be the name of something else.
    MaybeEntry(Vec<String>),
    Nothing,
}

pub(crate) struct Setting {
    pub(super) keys: Vec<String>,
    /// Of two names for one setting, the lower rank applies.
    pub(super) rank: usize,
    /// Whether no key is that of a new entry, or of a value whose type shows no names.
    pub(super) is_declared: bool,
    /// The keys of an entry of a map that the name may fill, but not add: `db_root_password` may be for the database
    /// itself.
    pub(super) needs_entry: Option<Vec<String>>,
    /// The index of its field, if the defaults have it.
    field: Option<usize>,
}

/// The rank of all names but those of [`names_of`].
const OTHER_SPELLING: usize = 3;

/// Its indexes are made when they are first needed, because many programs have neither variables nor secrets.
pub(crate) struct Finder {
    fields: Arc<[Field]>,
    of_type: Option<Type>,
    has_defaults: bool,
    /// By the name of their variable without the prefix, and with `_` for `__`.
    by_name: OnceBox<BTreeMap<String, Vec<Name>>>,
    /// The indexes of the fields, sorted by their paths.
    by_path: OnceBox<Vec<usize>>,
}

/// One name of a field's variable.
struct Name {
    field: usize,
    /// Its position in the result of [`names_of`].
    rank: usize,
    /// The index of the field's alias of which it is made.
    alias: Option<usize>,
    /// The name, if it has `__`.
    exact: Option<String>,
}

impl Finder {
    pub(crate) fn new(fields: Arc<[Field]>, of_type: Option<Type>, has_defaults: bool) -> Self {
        Self { fields, of_type, has_defaults, by_name: OnceBox::new(), by_path: OnceBox::new() }
    }

    /// `name` is without the prefix. `is_map`: whether the value is written as a map.
    pub(super) fn variable(&self, name: &str, has_prefix: bool, is_map: bool) -> Found {
        let words = name.replace("__", "_");
        let is_exact = |it: &&Name| it.alias.is_none() && it.exact.as_ref().unwrap_or(&words) == name;
        if let Some(found) = self.of_fields(self.names(&words).filter(is_exact).map(|it| (it.field, it.rank))) {
            return found;
        }
        // config-rs also puts `__` after the prefix.
        let name = name.strip_prefix('_').filter(|_| has_prefix).unwrap_or(name);
        let has_levels =
            |it: &&Name| ends_of(name.split("__")).is_subset(&ends_of(self.path_of(it.field, it.alias).iter()));
        let fields = self.names(&name.replace("__", "_")).filter(has_levels).map(|it| (it.field, OTHER_SPELLING));
        let in_type = || Some(self.of_place(self.search(name, has_prefix, is_map)?, name, has_prefix));
        self.of_fields(fields).or_else(in_type).unwrap_or(Found::Nothing)
    }

    /// `file` is the path below the directory of the secrets. It may begin with `prefix`, and end with `.txt`.
    pub(super) fn file(&self, file: &str, prefix: &str) -> Found {
        let stem = file.rsplit_once('.').filter(|(_, extension)| extension.eq_ignore_ascii_case("txt"));
        let mut names = spellings(file, prefix);
        // With the extension, a name may only end in a field `txt`.
        let with_extension = if stem.is_some() { names.len() } else { 0 };
        names.extend(stem.into_iter().flat_map(|(stem, _)| spellings(stem, prefix)));
        let of_defaults =
            |(name, _): &(String, bool)| self.of_fields(self.names(&words_of(name)).map(|it| (it.field, 0)));
        if let Some(found) = names.iter().find_map(of_defaults) {
            return found;
        }
        let mut result = Found::Nothing;
        for (at, (name, has_prefix)) in names.iter().enumerate() {
            for place in self.places_of_file(name, *has_prefix).filter(|it| at >= with_extension || it.is_declared()) {
                match self.of_place(place, name, *has_prefix) {
                    found @ Found::Settings(_) => return found,
                    maybe => result = maybe,
                }
            }
        }
        result
    }

    /// Whether a file names a setting as it is: without a folder, the prefix, camel case or `.txt`.
    pub(super) fn is_exact_name(&self, file: &str) -> bool {
        !file.contains('/')
            && (self.names(&words_of(file)).next().is_some() || self.places_of_file(file, false).next().is_some())
    }

    pub(super) fn default_of(&self, setting: &Setting) -> Option<&Value> {
        setting.field.map(|index| &self.fields[index].default)
    }

    /// Whether the files in a folder can name settings. Others are not entered: `/run/secrets` has
    /// `kubernetes.io/serviceaccount/token`.
    pub(super) fn is_folder_of_settings(&self, folder: &str, prefix: &str) -> bool {
        let begins_name = |(name, _): &(String, bool)| {
            let start = words_of(name);
            name.is_empty() || self.by_name().range(start.clone()..).next().is_some_and(|it| it.0.starts_with(&start))
        };
        spellings(&format!("{folder}/"), prefix).iter().any(begins_name)
            || match self.file(folder, prefix) {
                Found::Settings(settings) => settings.iter().any(|setting| self.is_section(&setting.keys)),
                Found::MaybeEntry(keys) => self.is_section(&keys),
                Found::Nothing => false,
            }
    }

    /// The value of its variable. The error says what the string must be.
    pub(super) fn read(&self, setting: &Setting, text: &str) -> Result<RawValue, &'static str> {
        let Some(of_type) = self.of_type.as_ref().filter(|_| setting.field.is_none()) else {
            return setting.field.map_or_else(|| Ok(variable(text)), |index| self.fields[index].read(text));
        };
        let kind = match (of_type.level(&setting.keys), of_type) {
            (Level::Fields(_) | Level::Map, _) => Kind::Map,
            (Level::List, _) => Kind::List,
            (Level::Variants(_), _) => return Kind::Map.parse(text).or_else(|_| Kind::Text.parse(text)),
            (Level::Bool, _) => Kind::Bool,
            (_, Type::Rust(_)) => return Ok(variable(text)),
            _ => Kind::Any,
        };
        let conversion = if let Type::Shapes(_, conversion) = of_type { *conversion } else { Conversion::Manager };
        Field { kind, conversion, ..Field::default() }.read(text)
    }

    /// Whether it is Rust's `Duration`, which has two fields.
    pub(super) fn is_plain_duration(&self, setting: &Setting) -> bool {
        let has = |key: &&str| self.field_at(&[&setting.keys[..], &[(*key).to_owned()]].concat()).is_some();
        let level = self.of_type.as_ref().map(|of_type| of_type.level(&setting.keys));
        DURATION_FIELDS.iter().all(has) || matches!(level, Some(Level::Fields(it)) if it.are(&DURATION_FIELDS))
    }

    /// Whether the type has names below these keys.
    fn is_section(&self, keys: &[String]) -> bool {
        self.of_type.as_ref().is_some_and(|of_type| match of_type.level(keys) {
            Level::Fields(_) | Level::Map => true,
            Level::Any => !of_type.takes_scalar(keys),
            _ => false,
        })
    }

    fn by_name(&self) -> &BTreeMap<String, Vec<Name>> {
        self.by_name.get_or_init(|| {
            let mut by_name = BTreeMap::<_, Vec<_>>::new();
            for (field, Field { aliases, .. }) in self.fields.iter().enumerate() {
                for alias in [None].into_iter().chain((0..aliases.len()).map(Some)) {
                    let mut names = Vec::from_iter(names_of("", &self.path_of(field, alias)).into_iter().enumerate());
                    names.dedup_by(|one, other| one.1 == other.1);
                    for (rank, name) in names {
                        let exact = name.contains("__").then(|| name.clone());
                        let words = if exact.is_some() { name.replace("__", "_") } else { name };
                        by_name.entry(words).or_default().push(Name { field, rank, alias, exact });
                    }
                }
            }
            Box::new(by_name)
        })
    }

    fn names(&self, words: &str) -> impl Iterator<Item = &Name> + use<'_> {
        self.by_name().get(words).into_iter().flatten()
    }

    fn path_of(&self, field: usize, alias: Option<usize>) -> Cow<'_, [String]> {
        let Field { path, aliases, .. } = &self.fields[field];
        match alias.zip(path.split_last()) {
            Some((alias, (_, section))) => [section, &aliases[alias..=alias]].concat().into(),
            None => path.into(),
        }
    }

    fn field_at(&self, keys: &[String]) -> Option<usize> {
        let by_path = self.by_path.get_or_init(|| {
            let mut by_path = Vec::from_iter(0..self.fields.len());
            by_path.sort_by_key(|index| &self.fields[*index].path);
            Box::new(by_path)
        });
        Some(by_path[by_path.binary_search_by(|index| self.fields[*index].path[..].cmp(keys)).ok()?])
    }

    /// `fields` has the index of each, and the rank of its name. None if there are none.
    fn of_fields(&self, fields: impl Iterator<Item = (usize, usize)>) -> Option<Found> {
        let mut fields: Vec<_> = fields.collect();
        fields.dedup_by_key(|(index, _)| *index);
        let setting = |&(index, rank): &(usize, usize)| {
            let keys = self.fields[index].path.clone();
            Setting { keys, rank, is_declared: true, needs_entry: None, field: Some(index) }
        };
        (!fields.is_empty()).then(|| Found::Settings(fields.iter().map(setting).collect()))
    }

    fn search(&self, name: &str, has_prefix: bool, is_map: bool) -> Option<Place> {
        // Where serde hides the fields, the defaults say which there are. Any other name is probably a mistake.
        let is_closed = |keys: &[String]| match self.field_at(keys).map(|index| self.fields[index].kind) {
            Some(Kind::Section) => true,
            Some(Kind::Map) => !has_prefix,
            _ => keys.is_empty() && self.has_defaults,
        };
        Search::new(self.of_type.as_ref()?, &is_closed, is_map).place_of(&name.to_lowercase())
    }

    /// A dot may end a name, separate its words, or be a part of a key that follows `__` or `/`.
    fn places_of_file(&self, file: &str, has_prefix: bool) -> impl Iterator<Item = Place> {
        let name = file.replace('-', "_").replace('/', "__");
        let dots = if file.contains('.') { &["__", "_", "."][..] } else { &["."] };
        dots.iter().filter_map(move |dot| {
            let place = self.search(&name.replace('.', dot), has_prefix, /* is_map */ true)?;
            let is_meant = match *dot {
                // A type that shows no names would take `store.jks`.
                "__" => !(place.is_untyped && self.has_defaults),
                "_" => place.is_declared(),
                _ => name.contains("__") || !name.contains('.'),
            };
            is_meant.then_some(place)
        })
    }

    /// Without the prefix, `name` may belong to another program. So it adds an entry to a map only if it marks the key.
    fn of_place(&self, Place { mut keys, entries, is_untyped }: Place, name: &str, has_prefix: bool) -> Found {
        let name = name.to_lowercase();
        let words = name.replace('-', "_");
        let (marked, last) = (words.replace('/', "__"), keys.len() - 1);
        // Nothing can precede the keys if the settings themselves are a map.
        let is_marked = |at: usize| marked.ends_with(&format!("__{}", keys[at])) || (at == 0 && !self.has_defaults);
        if !has_prefix && entries.contains(&last) && !is_marked(last) {
            return if last == 0 { Found::Nothing } else { Found::MaybeEntry(keys) };
        }
        let may_add =
            |at: usize| has_prefix || at == last || name.contains("__") || words.contains(&format!("/{}", keys[at]));
        let needed = entries.iter().copied().filter(|at| !may_add(*at)).max();
        for at in &entries {
            // The search has taken each `-` for `_`.
            if let Some(start) = words.rfind(&keys[*at]) {
                keys[*at] = name[start..start + keys[*at].len()].to_owned();
            }
        }
        let (is_declared, field) = (entries.is_empty() && !is_untyped, self.field_at(&keys));
        let needs_entry = needed.map(|at| keys[..=at].to_vec());
        Found::Settings(vec![Setting { keys, rank: OTHER_SPELLING, is_declared, needs_entry, field }])
    }
}

/// After how many letters each name ends.
fn ends_of(names: impl Iterator<Item = impl AsRef<str>>) -> BTreeSet<usize> {
    let letters = names.map(|name| normalize_name(name.as_ref()).chars().filter(|c| *c != '.').count());
    letters.scan(0, |sum, count| Some(*sum + count).inspect(|end| *sum = *end)).collect()
}

/// The name of a file as it is, and with the words of camel case separated. Each is followed by its rest after the
/// prefix, which has `true`.
fn spellings(file: &str, prefix: &str) -> Vec<(String, bool)> {
    let words = Vec::from_iter(file.split('.').map(split_camel_case)).join(".");
    let names = [file].into_iter().chain((words.len() != file.len()).then_some(&*words));
    let with_rest =
        |name: &str| [Some((name.to_owned(), false)), without_prefix(name, prefix).map(|it| (it.to_owned(), true))];
    names.flat_map(with_rest).flatten().collect()
}

/// The name of a file as a key of [`Finder::by_name`].
fn words_of(file: &str) -> String {
    file.replace(['-', '.', '/'], "_").replace("__", "_").to_uppercase()
}

#[cfg(test)]
mod tests;
