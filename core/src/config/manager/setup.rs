//! The settings of a manager.
//!
//! The base is the source that the manager writes to. Overlays are read-only sources, merged on top of it.

use std::path::PathBuf;
use std::sync::Arc;

use super::kinds::{self, Mismatches};
use super::merge::{merge, merge_into, with_key_spelling_of};
use crate::config::document::Document;
use crate::config::edit::without_defaults;
use crate::config::file::FileSource;
use crate::config::flatten::check_depth;
use crate::config::letter_case::normalize_name;
use crate::config::raw_value::{RawMap, RawValue, Variant};
use crate::config::source::{Source, name_or_default};
use crate::config::value::{Map, Value};
use crate::error::Result;

/// The settings of a manager.
#[derive(Clone, Default)]
pub struct Setup {
    /// The name of the file and the prefix of the environment variables. Empty means `config`.
    pub name: String,
    /// The directory of the file. Empty means the current directory.
    pub path: PathBuf,
    /// The default values. They also determine which environment variables are read.
    pub defaults: Document,
    /// The base, where the configuration is stored. None means the file `{path}/{name}.yaml`.
    pub source: Option<Arc<dyn Source>>,
    /// Merged on top of the base. The last one has precedence.
    pub overlays: Vec<Arc<dyn Source>>,
    /// Values that take precedence over all others.
    pub overrides: Document,
    /// Whether the environment variables `{NAME}_{PATH}` are used. Overrides take precedence over them.
    pub environment: bool,
    /// What the names of environment variables start with instead of the name. Setting it also enables them.
    pub environment_prefix: Option<String>,
    /// What is saved if nothing is stored. Unless set, all the defaults.
    pub saved_defaults: SavedDefaults,
    /// The paths of the values that have no default. Environment variables and flags can set them too.
    pub required: Vec<Vec<String>>,
    /// The keys of the fields whose type is a secret, such as pydantic's `SecretStr`.
    pub secret_keys: Vec<String>,
    /// The maps of the defaults that are variants of a union, with their paths.
    pub union_variants: Vec<(Vec<String>, Variant)>,
    /// The paths of the maps of the defaults that are variants of a union, but have no tag field.
    pub untagged: Vec<Vec<String>>,
    /// Whether the caller converts documents to types of its own. Otherwise the types of the defaults decide what a
    /// value without quotes is.
    pub is_typed: bool,
    /// Whether the defaults count as a type, for a caller without one: values of another type than their default's
    /// are refused, and writing does not remove stored values that the defaults have no field for.
    pub strict: bool,
    /// Whether the first read falls back to the last accepted configuration if the one in etcd is refused.
    pub start_with_last_accepted: bool,
}

/// What a manager saves if nothing is stored in its base.
#[derive(Clone, Debug, Default)]
pub enum SavedDefaults {
    /// The defaults.
    #[default]
    All,
    /// The defaults without some values, such as secrets.
    Only(Document),
    /// Nothing.
    None,
    /// Nothing. The document is the public part of the defaults, that is, without secrets. As with `Only`, later writes
    /// do not store list items that this document lacks.
    NoneWithPublic(Document),
}

/// The settings after they were checked.
pub(super) struct Settings {
    pub(super) name: String,
    pub(super) defaults: Document,
    pub(super) required: Vec<Vec<String>>,
    /// The defaults, and null for each required value: what environment variables and flags can set.
    pub(super) fields: Map,
    pub(super) saved_defaults: SavedDefaults,
    /// As [`Setup::secret_keys`], after `normalize_name`.
    pub(super) secret_keys: Vec<String>,
    /// The base, followed by the overlays.
    pub(super) sources: Vec<Arc<dyn Source>>,
    /// Whether the base is the file. Unlike a document in etcd, it is not deleted before it is saved.
    pub(super) is_file: bool,
    pub(super) overrides: Document,
    pub(super) is_typed: bool,
    pub(super) strict: bool,
    pub(super) start_with_last_accepted: bool,
    pub(super) untagged: Vec<Vec<String>>,
    /// What the names of environment variables start with. None if they are not used.
    pub(super) environment_prefix: Option<String>,
}

impl Settings {
    /// # Errors
    /// InvalidArgument if `name` is not a valid file name, or if the defaults or overrides cannot be stored.
    pub(super) fn new(setup: Setup) -> Result<Self> {
        let name = name_or_default(&setup.name);
        for (argument, document) in [("defaults", &setup.defaults), ("overrides", &setup.overrides)] {
            check_depth("config.manager", document.nested()).map_err(|error| error.with_key(argument))?;
        }
        let is_file = setup.source.is_none();
        let base = match setup.source {
            Some(source) => source,
            None => Arc::new(FileSource::new(&setup.path, name)?),
        };
        let mut defaults = (*setup.defaults.raw()).clone();
        for (path, variant) in setup.union_variants {
            defaults.mark_as_variant(&path, variant);
        }
        let mut fields = defaults.clone();
        for path in &setup.required {
            let nest = |value, key: &String| RawValue::map([(key.clone(), value)].into());
            if let RawValue::Map(required) = path.iter().rev().fold((&Value::Null).into(), nest) {
                merge_into(&mut fields, required);
            }
        }
        let sources = [base].into_iter().chain(setup.overlays);
        Ok(Self {
            name: name.to_owned(),
            defaults: Document::from_raw(defaults),
            required: setup.required,
            fields: fields.to_plain_map(),
            saved_defaults: setup.saved_defaults,
            secret_keys: setup.secret_keys.iter().map(|key| normalize_name(key)).collect(),
            sources: sources.map(|source| source.managed().unwrap_or(source)).collect(),
            is_file,
            overrides: setup.overrides,
            is_typed: setup.is_typed,
            strict: setup.strict && !setup.is_typed,
            start_with_last_accepted: setup.start_with_last_accepted,
            untagged: setup.untagged,
            environment_prefix: setup.environment_prefix.or_else(|| setup.environment.then(|| name.to_owned())),
        })
    }

    /// The defaults that must not be saved: secrets, and values from the environment of this process.
    pub(super) fn unsaved_defaults(&self) -> Map {
        match &self.saved_defaults {
            SavedDefaults::Only(public) | SavedDefaults::NoneWithPublic(public) => {
                without_defaults(self.defaults.nested(), public.nested())
            }
            SavedDefaults::All | SavedDefaults::None => Map::new(),
        }
    }

    /// The values of `merged` that come neither from `base` nor from a default that may be saved.
    pub(super) fn values_of_other_layers(&self, merged: &RawMap, base: Option<&RawMap>) -> Map {
        let savable_defaults = match &self.saved_defaults {
            SavedDefaults::Only(public) | SavedDefaults::NoneWithPublic(public) => public.raw(),
            SavedDefaults::All | SavedDefaults::None => self.defaults.raw(),
        };
        let mut storable = with_key_spelling_of(&merge([&*savable_defaults].into_iter().chain(base)), merged);
        self.coerce_to_default_types(&mut storable);
        without_defaults(&merged.to_plain_map(), &storable.to_plain_map())
    }

    /// Converts values to the type of their default where possible, unless the caller has types of its own.
    pub(super) fn coerce_to_default_types(&self, document: &mut RawMap) {
        if !self.is_typed {
            document.stringify_where_default_is_string(self.defaults.nested());
        }
        if self.strict {
            kinds::convert_to_default_kinds(document, self.defaults.nested());
        }
    }

    /// The values whose type still differs from their default's after [`Settings::coerce_to_default_types`].
    pub(super) fn mismatches(&self, document: &RawMap) -> Mismatches {
        if self.is_typed {
            Mismatches::default()
        } else {
            Mismatches::of(document, self.defaults.nested(), self.strict)
        }
    }
}
