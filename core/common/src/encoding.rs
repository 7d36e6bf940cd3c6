//! Turns the bytes of a file into text. A byte-order mark names the encoding; without one it is UTF-8.

const BYTE_ORDER_MARK: char = '\u{feff}';

/// The encoding of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8 without a byte-order mark.
    Utf8,
    /// UTF-8 after a byte-order mark.
    MarkedUtf8,
    /// UTF-16, little-endian.
    Utf16Le,
    /// UTF-16, big-endian.
    Utf16Be,
}

/// Appends the text of `bytes` to `text`, without the byte-order mark. `text` grows only once, so it leaves no copy of
/// a secret in freed memory.
///
/// # Errors
/// What the bytes are not, and the cure. `text` then ends before the first invalid byte.
pub fn decode_text(bytes: &[u8], text: &mut String) -> Result<Encoding, &'static str> {
    match bytes {
        // The first of these would pass for the mark of UTF-16.
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err("in UTF-32: save the file as UTF-8"),
        [0xff, 0xfe, rest @ ..] => push_utf16(rest, u16::from_le_bytes, text).map(|()| Encoding::Utf16Le),
        [0xfe, 0xff, rest @ ..] => push_utf16(rest, u16::from_be_bytes, text).map(|()| Encoding::Utf16Be),
        [0xef, 0xbb, 0xbf, rest @ ..] => push_utf8(rest, text).map(|()| Encoding::MarkedUtf8),
        _ => push_utf8(bytes, text).map(|()| Encoding::Utf8),
    }
}

fn push_utf8(bytes: &[u8], text: &mut String) -> Result<(), &'static str> {
    let Some(chunk) = bytes.utf8_chunks().next() else { return Ok(()) };
    text.push_str(chunk.valid());
    if chunk.invalid().is_empty() { Ok(()) } else { Err("not UTF-8: save the file as UTF-8") }
}

fn push_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16, text: &mut String) -> Result<(), &'static str> {
    const INVALID: &str = "not UTF-16, despite its byte-order mark: save the file as UTF-8";
    let (pairs, rest) = bytes.as_chunks();
    text.reserve(3 * pairs.len());
    for decoded in char::decode_utf16(pairs.iter().copied().map(unit)) {
        text.push(decoded.map_err(|_| INVALID)?);
    }
    if rest.is_empty() { Ok(()) } else { Err(INVALID) }
}

impl Encoding {
    /// The bytes of a file with this text.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let marked = || format!("{BYTE_ORDER_MARK}{text}");
        match self {
            Self::Utf8 => text.into(),
            Self::MarkedUtf8 => marked().into_bytes(),
            Self::Utf16Le => marked().encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Self::Utf16Be => marked().encode_utf16().flat_map(u16::to_be_bytes).collect(),
        }
    }
}
