//! Reads and edits the text in the bytes of a file, and keeps their encoding.

use super::format::FileFormat;
use crate::document::{Document, DocumentExt};
use crate::formats::yaml::{self, Heirs};
use crate::formats::{EditError, MAX_BYTES, ParsedText, Place, TextError, json, toml, too_long};
use crate::tree::path::PathList;
use crate::tree::raw_value::{RawMap, RawValue};
use crate::watched::Watched;
use common::encoding::{Encoding, decode_text};
use common::error::{Error, ErrorExt, ErrorKind, Result};

/// The text of a file, and the encoding in which it is written back.
pub(super) struct FileText {
    text: String,
    encoding: Encoding,
}

/// Fails at the first byte that is invalid in the file's encoding, also in a comment.
pub(super) fn decode(bytes: &[u8]) -> Result<FileText, TextError> {
    let mut text = String::new();
    match decode_text(bytes, &mut text) {
        Ok(encoding) => Ok(FileText { text, encoding }),
        // Reading may have stopped inside a character. The parser refuses the text for its length.
        Err(_) if text.len() > MAX_BYTES => Ok(FileText { text, encoding: Encoding::Utf8 }),
        Err(why) => {
            let text = text.replace("\r\n", "\n");
            let lines = text.split(['\n', '\r']);
            let column = lines.clone().next_back().unwrap_or_default().chars().count() + 1;
            Err(TextError { line: lines.count(), column, what: format!("the text is {why}") })
        }
    }
}

/// Returns the content of a file with the document `wanted`, and with its own comments, order, format and encoding.
pub(crate) fn edit(bytes: &[u8], format: FileFormat, wanted: &RawMap, heirs: Heirs) -> Result<Vec<u8>, EditError> {
    let FileText { text, encoding } = decode(bytes).map_err(|_| EditError::Impossible)?;
    let text = match format {
        // This editor checks its result itself.
        FileFormat::Yaml => return Ok(encoding.encode(&yaml::edit_document(&text, wanted, heirs)?)),
        FileFormat::Json => json::edit(&text, wanted)?,
        FileFormat::Toml => toml::edit(&text, &wanted.entries).ok_or(EditError::Impossible)?,
    };
    let edited = FileText { text, encoding };
    match edited.parse(format).map(|parsed| parsed.value) {
        Ok(RawValue::Map(found)) if wanted.has_same_value_and_text(&found) => Ok(edited.encoding.encode(&edited.text)),
        _ => Err(EditError::Impossible),
    }
}

/// Whether a file has nothing but spaces, line breaks and a byte-order mark.
pub(super) fn is_blank(bytes: &[u8]) -> bool {
    decode(bytes).is_ok_and(|file| file.text.chars().all(|c| c.is_whitespace() || c == '\u{feff}'))
}

/// See [`yaml::places_of`].
pub(super) fn places_of(bytes: &[u8], format: FileFormat, entries: &[Vec<String>]) -> Vec<Option<Place>> {
    let places_of = if format == FileFormat::Toml { toml::places_of } else { yaml::places_of };
    decode(bytes).map_or_else(|_| vec![None; entries.len()], |file| places_of(&file.text, entries))
}

/// Leaves unknown tags to the caller, in [`RawMap::partly_read`].
pub(super) fn parse(bytes: &[u8], format: FileFormat) -> Result<Document, String> {
    let parsed = decode(bytes).and_then(|text| text.parse(format)).map_err(|error| error.to_string())?;
    let why = "line 1: the file must hold names with values, such as `port: 8080`, with a space after the colon";
    Document::from_parsed(parsed, why)
}

impl Document {
    /// Reads the content of a YAML file as [`FileSource`](super::FileSource) does: in UTF-8 or UTF-16, with any line
    /// endings.
    ///
    /// # Errors
    /// `Malformed`, with line and column. The message never contains a value, which may be a secret.
    pub fn from_yaml_bytes(bytes: &[u8]) -> Result<Self> {
        Self::from_file_bytes(bytes, FileFormat::Yaml)
    }

    /// As [`Document::from_yaml_bytes`], in any format.
    ///
    /// # Errors
    /// The same.
    pub fn from_file_bytes(bytes: &[u8], format: FileFormat) -> Result<Self> {
        let malformed = |why: &str| Error::new(ErrorKind::Malformed, "config.document").with_detail(why);
        let document = parse(bytes, format).map_err(|why| malformed(&why))?;
        document.shared_raw().first_unread().map_or(Ok(()), |why| Err(malformed(why)))?;
        Ok(document)
    }

    /// Writes the document as a new file in this format has it.
    ///
    /// # Errors
    /// `InvalidArgument`, with the path of a value that the format cannot store.
    pub fn to_file_text(&self, format: FileFormat) -> Result<String> {
        let stored = format.storable((*self.raw()).clone());
        Ok(format.write(&stored.map_err(|why| Error::invalid("config.document", "document", why))?))
    }
}

/// The paths of the values of `document` that `other` lacks, or writes in another way.
pub fn paths_that_differ(document: &Document, other: &Document) -> Vec<String> {
    let mut blanks = PathList::default();
    add_lost_blanks(&document.raw(), &other.raw(), &mut blanks);
    [Watched(other.raw()).changed_since(&Watched(document.raw())), blanks.into_paths()].concat()
}

/// Adds the blanks of `map` that are null in `other`. `tls:` changes nothing, while `tls: null` disables a section.
fn add_lost_blanks(map: &RawMap, other: &RawMap, paths: &mut PathList) {
    for (key, value) in map.entries.iter() {
        paths.below(key, |paths| match (value, other.entries.get(key)) {
            (RawValue::Map(map), Some(RawValue::Map(other))) => add_lost_blanks(map, other, paths),
            (_, Some(other)) if value.is_omitted() && !other.is_omitted() => paths.add_current(),
            _ => {}
        });
    }
}

impl FileText {
    /// YAML is parsed as Go's yaml.v2 does it.
    pub(super) fn parse(&self, format: FileFormat) -> Result<ParsedText, TextError> {
        let text = &self.text;
        let entries = match format {
            FileFormat::Yaml => return yaml::read_file(text).map_err(|error| self.improve_whitespace_error(error)),
            _ if text.len() > MAX_BYTES => return Err(too_long()),
            _ if text.trim().is_empty() => return yaml::read_file(""),
            FileFormat::Json => json::read(text),
            FileFormat::Toml => toml::read(text),
        };
        let entries = entries.map_err(|error| self.name_unusual_space(error))?;
        Ok(ParsedText { value: RawValue::map(entries), warnings: Vec::new(), first_unread: None })
    }

    /// JSON and TOML have no such space outside of strings and comments, but an editor does not show it.
    fn name_unusual_space(&self, mut error: TextError) -> TextError {
        let line = self.text.split('\n').nth(error.line.saturating_sub(1)).unwrap_or_default();
        if let Some(at) = line.chars().position(|c| c.is_whitespace() && !c.is_ascii()) {
            error.what += &format!("; also check the no-break or wide space in column {}", at + 1);
        }
        error
    }

    /// Improves an error that is caused by a tab or an unusual space. The parser reports a position before or after it.
    fn improve_whitespace_error(&self, error: TextError) -> TextError {
        let tab = |line: &str| {
            let content = line.trim_start();
            let has_tab = line[..line.len() - content.len()].contains('\t');
            (has_tab && !content.is_empty() && !content.starts_with('#')).then_some(0)
        };
        let lines = || (1..).zip(self.text.lines()).skip(error.line.saturating_sub(2));
        let found =
            |what: &str, (line, column): (usize, usize)| TextError { line, column: column + 1, what: what.to_owned() };
        if error.what.contains("tab")
            && let Some(place) = lines().find_map(|(at, line)| Some((at, tab(line)?)))
        {
            return found("a tab: YAML is indented with spaces", place);
        }
        // Such a space may be harmless, as in a comment, so the parser's error stays.
        match lines().take(2).find_map(|(at, line)| yaml::unusual_space_in_line(at, line)) {
            Some(hint) => TextError { what: format!("{}; also check {hint}", error.what), ..error },
            None => error,
        }
    }
}

#[cfg(test)]
mod tests;
