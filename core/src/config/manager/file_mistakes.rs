//! Names the values of a file that the program does not get, although their author probably expects that.
//!
//! A source warns of what YAML ignores. The mistakes here show only beside the program's fields.

use std::sync::Arc;

use super::shared_state::{ActiveConfig, SharedState};
use super::similar_names::without_secrets;
use super::spellings::{self, Pair};
use super::unread_changes;
use super::unused_names::{Slip, UnusedNames};
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::escape::escape;
use crate::config::letter_case::Matching;
use crate::config::patch::Patch;
use crate::config::path::{KeyIndex, Path};
use crate::config::raw_value::RawMap;
use crate::config::source::Source;
use crate::config::value::Map;

impl<V: Clone> SharedState<V> {
    /// Logs the new warnings about the files among `documents`, each with the index of its source. `accepted` is what
    /// the program has made of them. The layers must not be locked.
    pub(super) fn warn_of_file_mistakes(&self, documents: &[(usize, Arc<RawMap>)], accepted: &ActiveConfig<V>) {
        let settings = self.settings();
        for (index, document) in documents {
            let source = &*settings.sources[*index];
            if !source.is_file() || self.layers().sources()[*index].has_checked(document) {
                continue;
            }
            let fields = settings.known_fields(accepted.fields());
            let mut warnings = pair_warnings(source, &spellings::pairs(document, fields, &settings.names));
            warnings.extend(slip_warnings(source, document, &UnusedNames::of(document, fields, settings).slips()));
            let new_warnings = self.layers().on_checked(*index, document, warnings);
            for warning in new_warnings {
                tracing::warn!(name = settings.name, file = source.name(), "{}", escape(warning));
            }
        }
    }

    /// Refuses a patch that would lose a value or have no effect, because the program does not read an entry of the
    /// file. `after` is the result of the patch, and `fields` what the program makes of it.
    pub(super) fn check_changes_are_read(&self, patch: &Patch, after: &RawMap, fields: &Map) -> Result<()> {
        let settings = self.settings();
        let source = &*settings.sources[0];
        if !source.is_file() {
            return Ok(());
        }
        let fields = settings.known_fields(fields);
        let Some(pair) = unread_changes::first_pair(patch, after, fields, settings) else {
            return Ok(());
        };
        let why = format!(
            "this would change text that is not read, or have no effect: {}",
            pair_warnings(source, &[pair]).concat()
        );
        Err(Error::new(ErrorKind::Malformed, patch.op()).with_key(source.name()).with_detail(why))
    }
}

fn pair_warnings(source: &dyn Source, pairs: &[Pair]) -> Vec<String> {
    let entries = pairs.as_flattened();
    let described: Vec<_> = entries
        .iter()
        .zip(source.places_of(entries))
        .map(|(keys, place)| match place {
            Some(place) => format!("{} in line {}", shown(keys), place.line),
            None => shown(keys),
        })
        .collect();
    let advice = "are two spellings of one name, so one of them may be ignored: write the name once";
    described.chunks(2).map(|pair| format!("{} {advice}", pair.join(" and "))).collect()
}

fn slip_warnings(source: &dyn Source, document: &RawMap, slips: &[Slip]) -> Vec<String> {
    let index = &KeyIndex::new();
    let as_written = |slip: &Slip| Path::of(&slip.keys).follow_with(&document.entries, Matching::Loose, index).0;
    let places = source.places_of(&slips.iter().map(as_written).collect::<Vec<_>>());
    let warnings = slips.iter().zip(places).filter_map(|(Slip { keys, meant }, place)| {
        // A block for anchors is used through its aliases, and an alias may bring more than its map needs.
        let line = place.filter(|place| !place.has_anchor)?.line;
        let advice = "the indentation may be wrong, unless the name is for another program";
        Some(format!("line {line}: {} is no known setting, but {} is: {advice}", shown(keys), shown(meant)))
    });
    warnings.collect()
}

fn shown(keys: &[String]) -> String {
    format!("{:?}", without_secrets(&keys.iter().map(String::as_str).collect::<Vec<_>>()))
}
