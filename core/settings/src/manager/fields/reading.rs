//! What a Rust type has read of a configuration. No I/O.

use crate::de::{Asked, Visit};
use crate::tree::value::{Map, Value};

/// What a Rust type has read of a merged document.
#[derive(Debug, Default)]
pub(crate) struct Reading {
    /// The values that it has got, without those that it has ignored. Handlers run if these change.
    pub(crate) values: Map,
    /// A document with all names that it knows. Null stands for a value, or for a section that is not set.
    pub(crate) fields: Map,
    pub(crate) warnings: Vec<String>,
}

impl Reading {
    /// `serialized` is the configuration as its type writes it, if it can.
    pub(crate) fn of(visit: &Visit, serialized: Option<&Map>, warnings: Vec<String>) -> Self {
        let into_map = |value| if let Value::Map(map) = value { map } else { Map::new() };
        let fields = match serialized {
            Some(serialized) => with_serialized_fields(visit, &serialized.clone().into()),
            None => fields(visit),
        };
        Self { values: into_map(visit.value()), fields: into_map(fields), warnings }
    }
}

/// The names that the type has declared at a visit.
fn declared(visit: &Visit) -> Map {
    let Asked::Struct(_, names) = visit.asked else { return Map::new() };
    names.iter().map(|name| ((*name).to_owned(), Value::Null)).collect()
}

fn fields(visit: &Visit) -> Value {
    match visit.got {
        Value::List(_) => Value::List(visit.below.iter().map(fields).collect()),
        Value::Map(_) => {
            let mut names = declared(visit);
            names.extend(visit.read_below().map(|entry| (entry.name.clone(), fields(entry))));
            names.into()
        }
        _ => Value::Null,
    }
}

/// As [`fields`]. But serde takes every entry beside a `flatten`, so there the serialized value says which are fields.
fn with_serialized_fields(visit: &Visit, serialized: &Value) -> Value {
    match (&visit.got, serialized) {
        _ if visit.asked == Asked::Any => serialized.clone(),
        (Value::Map(_), Value::Map(serialized)) => {
            let mut names = declared(visit);
            names.extend(serialized.clone());
            for entry in visit.read_below().filter(|entry| entry.asked != Asked::Any) {
                let below = serialized.get(&entry.name).unwrap_or(&Value::Null);
                names.insert(entry.name.clone(), with_serialized_fields(entry, below));
            }
            names.into()
        }
        _ => fields(visit),
    }
}
