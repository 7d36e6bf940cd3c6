//! Refuses a null that the base stores by leaving out its key, as TOML does, where the program would get another value.

use super::shared_state::SharedState;
use crate::document::DocumentExt;
use crate::edit::find_with;
use crate::patch::Patch;
use crate::tree::path::{KeyIndex, Path};
use crate::tree::raw_value::{Entries, RawValue};
use crate::tree::value::{Map, Value};
use common::error::{Error, ErrorExt, Result};

impl<V: Clone> SharedState<V> {
    /// `result` is the program's configuration with `patch`. The layers must not be locked.
    pub(super) fn check_nulls(&self, patch: &Patch, result: &Map) -> Result<()> {
        let settings = self.settings();
        if !settings.sources[0].file().is_some_and(|file| file.drops_null()) {
            return Ok(());
        }
        let wanted = patch.apply(Some(patch.before()))?;
        let mut nulls = Vec::new();
        add_nulls_of_entries(&wanted.entries, &mut Vec::new(), &mut nulls);
        if nulls.is_empty() {
            return Ok(());
        }
        let upper = self.layers().merged_above(0, &wanted, &settings.overrides.raw()).to_plain_map();
        let index = &KeyIndex::new();
        let find = |map, path| find_with(map, path, &settings.names, index).map(|(_, value)| value);
        for path in &nulls {
            // While a higher layer hides the value, only the defaults tell what would apply without it.
            let applying = if find(&upper, path).is_some() { settings.defaults.nested() } else { result };
            if find(applying, path).is_some_and(|value| !value.is_null()) {
                let why = "would not be null: TOML has no null, and without the key a default applies";
                return Err(Error::invalid(patch.op(), "value", format_args!("{:?} {why}", Path::of(path))));
            }
        }
        Ok(())
    }
}

fn add_nulls_of_entries(entries: &Entries, path: &mut Vec<String>, nulls: &mut Vec<Vec<String>>) {
    entries.iter().for_each(|(key, value)| add_nulls(key.clone(), value, path, nulls));
}

fn add_nulls(key: String, value: &RawValue, path: &mut Vec<String>, nulls: &mut Vec<Vec<String>>) {
    path.push(key);
    match value {
        RawValue::Scalar { value: Value::Null, .. } => nulls.push(path.clone()),
        RawValue::Map(map) => add_nulls_of_entries(&map.entries, path, nulls),
        RawValue::List(items) => (0..).zip(items).for_each(|(at, item)| add_nulls(format!("{at}"), item, path, nulls)),
        _ => {}
    }
    path.pop();
}
