//! Reads the files of secrets. Each is named, and read, like the variable of its setting.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::Path;
use std::sync::Arc;

use super::environment::Environment;
use super::finder::{Finder, Found};
use crate::manager::merge::needed_entries::is_path_of;
use crate::source::{SecretFields, SecretName};
use crate::tree::raw_value::RawMap;
use crate::tree::unread_name::{Unread, UnreadName};
use crate::tree::value::Value;
use common::error::printable;

pub(in crate::manager) struct SecretFiles {
    pub(in crate::manager) finder: Arc<Finder>,
    /// A name may begin with it.
    pub(in crate::manager) prefix: String,
}

impl SecretFields for SecretFiles {
    fn meaning(&self, file: &str) -> SecretName {
        match self.finder.file(file, &self.prefix) {
            Found::Settings(_) => SecretName::Setting,
            Found::MaybeEntry(keys) => SecretName::MaybeEntryOf(keys[..keys.len() - 1].to_vec()),
            Found::Nothing => SecretName::Nothing,
        }
    }

    fn enters(&self, folder: &str) -> bool {
        self.finder.is_folder_of_settings(folder, &self.prefix)
    }

    fn read<'a>(&self, directory: &Path, files: &'a BTreeMap<String, String>) -> Result<RawMap, (&'a str, String)> {
        // A section precedes its entries, whose files override it.
        let (mut by_keys, mut notes) = (BTreeMap::new(), Vec::new());
        for (file, text) in files {
            let Found::Settings(settings) = self.finder.file(file, &self.prefix) else { continue };
            // The name of a file that the program opens itself can fit by chance, as `kafka/tls.key` does.
            let may_be_opened = (!self.finder.is_exact_name(file)).then(|| directory.join(file));
            for setting in settings {
                if let Some(path) = may_be_opened.clone() {
                    // The defaults of a class are in no layer.
                    if is_path_of(self.finder.default_of(&setting).and_then(Value::as_str), &path) {
                        continue;
                    }
                    let why = Unread::IfOpenedByProgram { keys: setting.keys.clone(), path };
                    notes.push(UnreadName { name: file.clone(), why });
                }
                // A key keeps its `-`, but `eu-west` and `eu_west` are one entry.
                match by_keys.entry(Vec::from_iter(setting.keys.iter().map(|key| key.replace('-', "_")))) {
                    Entry::Vacant(entry) => drop(entry.insert((file, text, setting))),
                    Entry::Occupied(other) if other.get().1 != text => {
                        let other = printable(other.get().0.as_bytes());
                        return Err((file, format!("and {other} set the same field: remove one")));
                    }
                    Entry::Occupied(mut other) if setting.needs_entry.is_none() => other.get_mut().2.needs_entry = None,
                    Entry::Occupied(_) => {}
                }
            }
        }
        let read = by_keys.values().map(|(file, text, setting)| match self.finder.read(setting, text) {
            Ok(value) => Ok((setting, file.as_str(), value)),
            Err(why) => Err((file.as_str(), why.to_owned())),
        });
        let mut values = Environment::of(read.collect::<Result<_, _>>()?).values;
        values.set_unread_names([values.unread_names(), &notes].concat());
        Ok(values)
    }
}
