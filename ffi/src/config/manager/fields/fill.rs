//! Lays out a configuration as the program's struct. It writes only to memory of its own. No I/O.
//!
//! Names, null and required members follow the rules of structs in C++.

use std::ffi::{CString, c_void};
use std::{fmt, ptr};

use ::common::secrets::{contains_password, is_secret_name};
use settings::tree::letter_case::normalize_name;
use settings::tree::path::key_in_path;
use settings::tree::raw_value::{Entries, RawValue};
use settings::tree::value_kind::ValueKind;

use super::table::{Element, Member, Shape, Table};

/// The largest alignment that a struct can ask for: that of a page.
const MAX_ALIGNMENT: usize = 4096;

/// A struct, and the strings and lists that it points to.
pub(crate) struct Filled {
    address: usize,
    _memory: Memory,
}

impl Filled {
    /// # Errors
    /// The path of a value that does not fit, and why.
    pub(crate) fn new(table: &Table, entries: &Entries) -> Result<Self, String> {
        let mut memory = Memory::default();
        let written = memory.allocate(1, table.size, |memory, to| memory.write_struct(table, entries, to));
        Ok(Self { address: written.map_err(|misfit| misfit.to_string())?, _memory: memory })
    }

    pub(crate) fn as_ptr(&self) -> *const c_void {
        ptr::with_exposed_provenance(self.address)
    }
}

/// Blocks whose addresses never change.
#[derive(Default)]
struct Memory(Vec<Vec<u8>>);

impl Memory {
    /// Lets `write` fill a zeroed array, and returns its address.
    fn allocate(
        &mut self,
        len: usize,
        size: usize,
        write: impl FnOnce(&mut Self, &mut [u8]) -> Result<(), Misfit>,
    ) -> Result<usize, Misfit> {
        // The alignment of a type divides its size.
        let alignment = MAX_ALIGNMENT.min(1 << size.trailing_zeros());
        let mut block = vec![0; len * size + alignment - 1];
        let start = block.as_ptr().align_offset(alignment);
        write(self, &mut block[start..][..len * size])?;
        Ok(self.keep(block) + start)
    }

    fn keep(&mut self, block: Vec<u8>) -> usize {
        let address = block.as_ptr().expose_provenance();
        self.0.push(block);
        address
    }

    fn keep_string(&mut self, text: CString) -> usize {
        self.keep(text.into_bytes_with_nul())
    }

    fn write_struct(&mut self, table: &Table, entries: &Entries, to: &mut [u8]) -> Result<(), Misfit> {
        let mut values = vec![None; table.members.len()];
        for (key, value) in entries {
            if let Some(&index) = table.by_name.get(&normalize_name(key))
                && values[index].replace(value).is_some()
            {
                return Err(Misfit::from("the field is set in two spellings").below(Step::Name(key.clone())));
            }
        }
        table.members.iter().zip(values).try_for_each(|(member, value)| {
            self.write_member(member, value, to).map_err(|misfit| misfit.below(Step::Name(member.name.clone())))
        })
    }

    fn write_member(&mut self, member: &Member, value: Option<&RawValue>, owner: &mut [u8]) -> Result<(), Misfit> {
        let element = &member.element;
        let place = member.offset..member.offset + element.size();
        let is_required = member.is_required();
        let Some(value) = value.or(member.default.as_ref()) else {
            return self.write_struct(member.section().ok_or("is required")?, &Entries::new(), &mut owner[place]);
        };
        let is_null = value.kind() == ValueKind::Null;
        let (items, len_offset): (Vec<_>, _) = match (member.shape, value) {
            _ if is_null && is_required => return Err("is required".into()),
            (Shape::One, _) if is_null => return Err("must not be null".into()),
            (Shape::One, _) => return self.write_element(element, value, &mut owner[place]),
            // A list or map that is null is empty.
            _ if is_null => return Ok(()),
            (Shape::List { len_offset }, RawValue::List(items)) => {
                (items.iter().map(|item| (None, item)).collect(), len_offset)
            }
            (Shape::Map { len_offset }, RawValue::Map(map)) => {
                (map.entries.iter().map(|(key, entry)| (Some(key.as_str()), entry)).collect(), len_offset)
            }
            (Shape::List { .. }, _) => return Err("expected a list".into()),
            (Shape::Map { .. }, _) => return Err("expected a map".into()),
        };
        if items.is_empty() {
            return if is_required { Err("is required".into()) } else { Ok(()) };
        }
        let address = self.allocate(items.len(), element.size(), |memory, to| {
            items.iter().zip(to.chunks_mut(element.size())).enumerate().try_for_each(|(index, ((key, item), to))| {
                let step = || key.map_or(Step::Index(index), |key| Step::Key(key.to_owned()));
                memory.write_item(element, *key, item, to).map_err(|misfit| misfit.below(step()))
            })
        })?;
        write_word(address, &mut owner[member.offset..]);
        write_word(items.len(), &mut owner[len_offset..]);
        Ok(())
    }

    /// Writes an item of a list, or with a `key` an entry of a map.
    fn write_item(
        &mut self,
        element: &Element,
        key: Option<&str>,
        item: &RawValue,
        to: &mut [u8],
    ) -> Result<(), Misfit> {
        if item.kind() == ValueKind::Null {
            return Err("must not be null".into());
        }
        if let (Some(key), Element::Struct(Table { key_offset: Some(offset), .. })) = (key, element) {
            let key = CString::new(key).map_err(|_| "the key contains NUL")?;
            write_word(self.keep_string(key), &mut to[*offset..]);
        }
        self.write_element(element, item, to)
    }

    fn write_element(&mut self, element: &Element, value: &RawValue, to: &mut [u8]) -> Result<(), Misfit> {
        match (element, value) {
            (Element::Scalar(scalar), _) => Ok(scalar.write(value, to, |text| self.keep_string(text))?),
            (Element::Struct(table), RawValue::Map(map)) => self.write_struct(table, &map.entries, to),
            (Element::Struct(_), _) => Err("expected a map".into()),
        }
    }
}

/// Writes a pointer or a length.
fn write_word(word: usize, to: &mut [u8]) {
    to[..size_of::<usize>()].copy_from_slice(&word.to_ne_bytes());
}

/// Which value does not fit, and why.
struct Misfit {
    /// The innermost step first.
    path: Vec<Step>,
    why: String,
}

enum Step {
    Name(String),
    Index(usize),
    Key(String),
}

impl Misfit {
    fn below(mut self, step: Step) -> Self {
        self.path.push(step);
        self
    }
}

impl<Why: Into<String>> From<Why> for Misfit {
    fn from(why: Why) -> Self {
        Self { path: Vec::new(), why: why.into() }
    }
}

impl fmt::Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut is_in_secret = false;
        let steps = self.path.iter().rev().map(|step| match step {
            Step::Name(name) => {
                is_in_secret |= is_secret_name(name);
                key_in_path(name)
            }
            Step::Index(index) => index.to_string(),
            // The keys of a map of secrets may be secrets too.
            Step::Key(key) if is_in_secret || contains_password(key) => "***".to_owned(),
            Step::Key(key) => key_in_path(key),
        });
        write!(f, "{}: {}", Vec::from_iter(steps).join("."), self.why)
    }
}
