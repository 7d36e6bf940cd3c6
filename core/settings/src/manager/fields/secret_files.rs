//! Finds the field of a file with a secret. The file is named, and read, like the field's variable without the prefix.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::Field;
use super::environment::{Environment, names_of};
use super::variables::ReadVariables;
use crate::source::SecretFields;
use crate::tree::raw_value::RawMap;
use common::error::printable;

/// The fields of a program that has defaults or a class.
pub(in crate::manager) struct KnownFields {
    fields: Vec<Field>,
    /// The indices of the fields, by each name of their variables.
    by_name: BTreeMap<String, Vec<usize>>,
}

impl KnownFields {
    pub(in crate::manager) fn new(fields: Vec<Field>) -> Self {
        let mut by_name = BTreeMap::<_, Vec<_>>::new();
        for (index, field) in fields.iter().enumerate() {
            let section = field.path.split_last().map_or(&[][..], |(_, section)| section);
            let aliases = field.aliases.iter().map(|alias| [section, std::slice::from_ref(alias)].concat());
            for name in aliases.chain([field.path.clone()]).flat_map(|path| names_of("", &path)) {
                by_name.entry(name.replace("__", "_")).or_default().push(index);
            }
        }
        Self { fields, by_name }
    }

    fn of_file(&self, file: &str) -> &[usize] {
        self.by_name.get(&variable_of(file).replace("__", "_")).map_or(&[], Vec::as_slice)
    }
}

impl SecretFields for KnownFields {
    fn has_field(&self, file: &str) -> bool {
        !self.of_file(file).is_empty()
    }

    fn read<'a>(&self, files: &'a BTreeMap<String, String>) -> Result<RawMap, (&'a str, String)> {
        let mut by_field = BTreeMap::new();
        for file in files {
            self.of_file(file.0).iter().try_for_each(|index| add_once(&mut by_field, *index, file))?;
        }
        let mut found = Environment::default();
        // A section precedes its entries, whose files override it.
        for (index, (file, text)) in by_field {
            let field = &self.fields[index];
            found.insert(&field.path, file, field.read(text).map_err(|why| (file.as_str(), why.to_owned()))?);
        }
        Ok(found.values)
    }
}

/// The fields of a Rust type without defaults, which only the type can tell.
pub(in crate::manager) struct FieldsOfType(pub(in crate::manager) ReadVariables);

impl FieldsOfType {
    /// None if a text is no list or map where the type expects one.
    fn read_files<'a>(&self, files: impl IntoIterator<Item = (&'a str, &'a str)>) -> Option<Environment> {
        let variables = files.into_iter().map(|(file, text)| (variable_of(file), text.into()));
        self.0("", variables.collect()).ok().map(|(found, _)| found)
    }
}

impl SecretFields for FieldsOfType {
    fn has_field(&self, file: &str) -> bool {
        // With this text, the name of a whole map finds its field too.
        self.read_files([(file, "{}")]).is_none_or(|found| !found.variables.is_empty())
    }

    fn read<'a>(&self, files: &'a BTreeMap<String, String>) -> Result<RawMap, (&'a str, String)> {
        let unfit = |file: &'a str| (file, "does not fit its field".to_owned());
        let mut by_path = BTreeMap::new();
        for (file, text) in files {
            let found = self.read_files([(file.as_str(), text.as_str())]).ok_or_else(|| unfit(file))?;
            found.variables.into_iter().try_for_each(|(path, _)| add_once(&mut by_path, path, (file, text)))?;
        }
        let all = self.read_files(files.iter().map(|(file, text)| (file.as_str(), text.as_str())));
        Ok(all.ok_or_else(|| unfit("a file"))?.values)
    }
}

/// In a variable, `__` is sure to end a name, as a dot is in a file.
fn variable_of(file: &str) -> String {
    file.replace('-', "_").replace('.', "__").to_uppercase()
}

/// The name and the text of a file.
type File<'a> = (&'a String, &'a String);

/// Refuses a second file with another text for a field.
fn add_once<'a, K: Ord>(files: &mut BTreeMap<K, File<'a>>, field: K, file: File<'a>) -> Result<(), (&'a str, String)> {
    let (name, text) = file;
    match files.entry(field) {
        Entry::Occupied(other) if other.get().1 != text => {
            Err((name, format!("and {} set the same field: remove one", printable(other.get().0.as_bytes()))))
        }
        entry => {
            entry.or_insert(file);
            Ok(())
        }
    }
}
