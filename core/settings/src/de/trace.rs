//! Records what a type asks the deserializer for, and what it gets. serde has no other description of a type.

use std::cell::RefCell;

use crate::tree::value::{Map, Value};

/// What a type has asked for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Asked {
    /// It has not looked at the value, or only at whether it is null.
    #[default]
    Nothing,
    /// It has no field for the value.
    Ignored,
    /// Whatever is there. For `flatten` and for tagged and untagged enums, serde buffers that and converts it itself.
    Any,
    /// A boolean, a number or a string.
    Scalar,
    /// The name of a variant, as the tag of an enum.
    Identifier,
    List,
    /// A map, or a structure with a `flatten`.
    Map,
    /// A structure with its name, and the names and aliases of its fields.
    Struct(&'static str, &'static [&'static str]),
    /// An enum with its name and those of its variants.
    Enum(&'static str, &'static [&'static str]),
}

/// A value of a document that a type has reached.
#[derive(Debug, Default)]
pub(crate) struct Visit {
    /// Its key or index in the document.
    pub(crate) key: String,
    /// The key in the spelling that the type has got.
    pub(crate) name: String,
    pub(crate) asked: Asked,
    /// What the type has got. A list or a map is empty here; its content is in `below`.
    pub(crate) got: Value,
    pub(crate) below: Vec<Visit>,
}

impl Visit {
    /// The visit of the value that exactly these keys lead to.
    pub(crate) fn at(&self, keys: &[String]) -> Option<&Self> {
        keys.iter().try_fold(self, |visit, key| visit.below.iter().find(|below| below.key == *key))
    }

    /// The visits at and below `keys` that have asked for any value, each with its keys.
    pub(crate) fn untyped_at(&self, keys: &[String]) -> Vec<(Vec<String>, &Self)> {
        let (mut found, mut open) = (Vec::new(), Vec::from_iter(self.at(keys).map(|visit| (keys.to_vec(), visit))));
        while let Some((keys, visit)) = open.pop() {
            open.extend(visit.below.iter().rev().map(|it| (keys.iter().chain([&it.key]).cloned().collect(), it)));
            found.extend((visit.asked == Asked::Any).then_some((keys, visit)));
        }
        found
    }

    /// The visits below this one, without those of values that the type ignores.
    pub(crate) fn read_below(&self) -> impl Iterator<Item = &Self> {
        self.below.iter().filter(|visit| visit.asked != Asked::Ignored)
    }

    /// All that the type has read here.
    pub(crate) fn value(&self) -> Value {
        match &self.got {
            Value::List(_) => Value::List(self.read_below().map(Self::value).collect()),
            Value::Map(_) => self.read_below().map(|it| (it.name.clone(), it.value())).collect::<Map>().into(),
            scalar => scalar.clone(),
        }
    }
}

/// The visits of one conversion, each with the index of the one above it.
#[derive(Default)]
pub(super) struct Trace(RefCell<Vec<(usize, Visit)>>);

impl Trace {
    pub(super) fn root(&self) -> Recorder<'_> {
        Recorder(Some((self, 0))).below("", "")
    }

    pub(super) fn into_root(self) -> Visit {
        let mut visits = self.0.into_inner();
        while let Some((above, mut visit)) = visits.pop() {
            visit.below.reverse();
            match visits.get_mut(above) {
                Some((_, above)) => above.below.push(visit),
                None => return visit,
            }
        }
        Visit::default()
    }
}

/// Records one visit of a trace. The default records nothing.
#[derive(Clone, Copy, Default)]
pub(super) struct Recorder<'a>(Option<(&'a Trace, usize)>);

impl Recorder<'_> {
    /// Starts the visit of an entry or item.
    pub(super) fn below(self, key: &str, name: &str) -> Self {
        Self(self.0.map(|(trace, above)| {
            let mut visits = trace.0.borrow_mut();
            visits.push((above, Visit { key: key.to_owned(), name: name.to_owned(), ..Visit::default() }));
            (trace, visits.len() - 1)
        }))
    }

    pub(super) fn rename(self, key: &str) {
        self.update(|visit| (visit.key, visit.name) = (key.to_owned(), key.to_owned()));
    }

    /// Only the first call counts, because the methods of the deserializer call each other.
    pub(super) fn asked(self, asked: Asked) {
        self.update(|visit| {
            if visit.asked == Asked::Nothing {
                visit.asked = asked;
            }
        });
    }

    pub(super) fn got(self, value: impl FnOnce() -> Value) {
        self.update(|visit| visit.got = value());
    }

    fn update(self, update: impl FnOnce(&mut Visit)) {
        if let Some((trace, at)) = self.0 {
            update(&mut trace.0.borrow_mut()[at].1);
        }
    }
}
