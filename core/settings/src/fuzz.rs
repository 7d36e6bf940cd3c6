//! The fuzz targets for files, paths and durations. The core lists them, with their seeds.

use super::document::{Document, DocumentExt};
use super::file::{FileFormat, edit_text};
use super::formats::yaml::{Heirs, edit_document};
use super::tree::letter_case::Matching;
use super::tree::path::Path;
use super::tree::value::Value;
use common::duration::{format_duration, parse_duration};

/// The text before the first NUL, its document, and the text after the NUL.
fn split(input: &[u8]) -> Option<(&str, Document, &str)> {
    let (text, rest) = str::from_utf8(input).ok()?.split_once('\0')?;
    Some((text, Document::from_yaml(text).ok()?, rest))
}

/// A file that was read has the same values after it was written as YAML or as JSON.
pub fn yaml(input: &[u8]) {
    let Ok(read) = Document::from_yaml_bytes(input) else { return };
    assert_eq!(Document::from_yaml(&read.to_yaml()).expect("written YAML is read"), read);
    assert_eq!(Document::from_json(&read.to_json()).expect("written JSON is read"), read);
}

/// An edit changes the given entries and no others.
pub fn yaml_edit(input: &[u8]) {
    let Some((text, old, entries)) = split(input) else { return };
    let Ok(entries) = Document::from_yaml(entries) else { return };
    let mut new = (*old.raw()).clone();
    new.entries.extend(entries.raw().entries.clone());
    // A null removes its entry.
    new.entries.retain(|name, _| !entries.nested().get(name).is_some_and(Value::is_null));
    let Ok(edited) = edit_document(text, &new, Heirs::MayRewrite) else { return };
    let read = Document::from_yaml(&edited).expect("edited YAML is read");
    assert_eq!(*read.nested(), new.to_plain_map(), "{edited:?}");
}

/// A JSON file has the same values after it was written again, and those of another file after an edit.
pub fn json(input: &[u8]) {
    file(input, FileFormat::Json);
}

/// The same for TOML, whose editor also refuses no change.
pub fn toml(input: &[u8]) {
    file(input, FileFormat::Toml);
}

/// The text after the NUL is a second file, to whose values the first one is changed.
fn file(input: &[u8], format: FileFormat) {
    let mut parts = input.splitn(2, |byte| *byte == 0);
    let text = parts.next().unwrap_or_default();
    let Ok(old) = Document::from_file_bytes(text, format) else { return };
    let written = old.to_file_text(format).expect("what was read can be stored");
    assert_eq!(Document::from_file_bytes(written.as_bytes(), format).expect("a written file is read"), old);
    let Some(Ok(new)) = parts.next().map(|text| Document::from_file_bytes(text, format)) else { return };
    match edit_text(text, format, &new.raw(), Heirs::Keep) {
        Ok(edited) => assert_eq!(Document::from_file_bytes(&edited, format).expect("an edited file is read"), new),
        Err(error) => assert_eq!(format, FileFormat::Json, "{error:?}"),
    }
}

/// A value that was set at a path is found there, and can be removed.
pub fn path(input: &[u8]) {
    let Some((_, document, path)) = split(input) else { return };
    let parsed = Path::parse_for(path, document.nested(), Matching::Case);
    let _ = (document.get(path), (*document.raw()).clone().remove(&parsed, Matching::Case));
    assert_eq!(Path::parse(&parsed.to_string()), parsed);
    let (mut root, value) = ((*document.raw()).clone(), Value::from("new"));
    if root.insert(&parsed, (&value).into(), Matching::Case).is_ok() {
        assert_eq!(root.find(path).map(|found| found.value()), Some(value));
        assert!(root.remove(&parsed, Matching::Case).is_some());
    }
}

/// A duration is the same after it was written.
pub fn duration(input: &[u8]) {
    let Some(read) = str::from_utf8(input).ok().and_then(parse_duration) else { return };
    assert_eq!(parse_duration(&format_duration(read)), Some(read));
}
