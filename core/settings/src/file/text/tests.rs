use super::*;
use crate::tree::change::Change;
use crate::tree::raw_value::RawValue;
use crate::tree::value::{Map, Value};

fn read(bytes: &[u8]) -> Result<Value, String> {
    decode(bytes)
        .and_then(|text| text.parse(FileFormat::Yaml))
        .map(|parsed| parsed.value.value())
        .map_err(|error| error.to_string())
}

fn map_with_place(value: &str) -> Result<Value, String> {
    Ok(Value::Map(Map::from([("place".to_owned(), value.into())])))
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn utf8_and_what_a_byte_order_mark_names_are_read() {
    let text = "place: Köln 東京 🏔\r\n";
    let with_bom = format!("\u{feff}{text}");
    for bytes in [
        text.as_bytes().to_vec(),
        with_bom.as_bytes().to_vec(),
        utf16(&with_bom, u16::to_le_bytes),
        utf16(&with_bom, u16::to_be_bytes),
    ] {
        assert_eq!(read(&bytes), map_with_place("Köln 東京 🏔"), "{bytes:?}");
    }
}

#[test]
fn the_first_invalid_byte_is_refused_with_its_position_and_the_cure() {
    for (bytes, position) in [
        (&b"a: 1\nplace: K\xf6ln"[..], "line 2, column 9:"),
        (b"a: 1\r\nb: 2\rplace: Sim\xe4es", "line 3, column 11:"),
        (b"\xef\xbb\xbfplace: \xc3\xa4\xcc\xee", "line 1, column 9:"),
        (b"a: 1\n# Espa\xf1a\n", "line 2, column 7:"),
        (b"a: 1\n\xf1: 1", "line 2, column 1:"),
        // Half a character of UTF-8, and of UTF-16.
        (b"a: \xe6\x9d", "line 1, column 4:"),
        (b"\xff\xfea\0:", "line 1, column 2:"),
        (b"\xfe\xff\0\n\xd8\0\0a", "line 2, column 1:"),
        // UTF-32.
        (b"\xff\xfe\0\0a\0\0\0", "line 1, column 1:"),
        (b"\0\0\xfe\xff\0\0\0a", "line 1, column 1:"),
    ] {
        let error = read(bytes).unwrap_err();
        assert!(error.starts_with(position) && error.ends_with("save the file as UTF-8"), "{error}");
    }
}

#[test]
fn utf16_without_a_byte_order_mark_is_refused() {
    for text in ["port: 1\n", "# note\nport: 1\n", "{\"port\": 1}", "\nport: 1", "---\nport: 1", "place: Köln"] {
        for unit in [u16::to_le_bytes, u16::to_be_bytes] {
            let error = read(&utf16(text, unit)).unwrap_err();
            assert!(error.ends_with("save the file as UTF-8"), "{text:?}: {error}");
        }
    }
}

#[test]
fn a_long_file_that_was_read_up_to_half_a_character_is_refused_for_its_length() {
    let error = read(&[&vec![b'a'; MAX_BYTES + 1][..], b"\xc3"].concat()).unwrap_err();
    assert!(error.contains("longer than"), "{error}");
}

fn edit(bytes: &[u8], changes: &[Change]) -> Option<Vec<u8>> {
    let RawValue::Map(mut wanted) = decode(bytes).unwrap().parse(FileFormat::Yaml).unwrap().value else {
        panic!("a map")
    };
    wanted.apply(changes);
    super::edit(bytes, FileFormat::Yaml, &wanted, Heirs::MayRewrite).ok()
}

#[test]
fn a_changed_file_keeps_its_encoding() {
    let changes = [Change { path: vec!["port".to_owned()], value: Some(2.into()) }];
    let text = "\u{feff}place: Köln 東京 🏔\r\nport: 1\r\n";
    let encodings: [fn(&str) -> Vec<u8>; 4] = [
        |text| text.into(),
        |text| text.replace('\u{feff}', "").into(),
        |text| utf16(text, u16::to_le_bytes),
        |text| utf16(text, u16::to_be_bytes),
    ];
    for encode in encodings {
        assert_eq!(edit(&encode(text), &changes), Some(encode(&text.replace('1', "2"))));
    }
}

#[test]
fn an_unusual_space_that_indents_or_follows_a_colon_is_named_with_its_position() {
    for (text, expected) in [
        ("db:\n  host: a\n_ pool: 50\n", "line 3, column 1: * in the indentation"),
        ("db:\n  _pool: 50\n", "line 2, column 3: * in the indentation"),
        ("db:\n_ host: a\n  pool: 50\n", "line 2, column 1: * in the indentation"),
        ("db:\n  host: a\n   _\n", "line 3, column 4: * in the indentation"),
        ("{\n_\"a\": 1}", "line 2, column 1: * in the indentation"),
        ("db:\n  pool:_50\n", "line 2, column 8: * after ':'"),
        ("db:\n  pool: _50\n", "line 2, column 9: * after ':'"),
        ("a: 1\npool:_50\nb: 1\n", "line 2, column 6: * after ':'"),
        ("hosts:\n  -_a\n", "line 2, column 4: * after '-'"),
    ] {
        for (space, name) in [("\u{a0}", "a no-break space"), ("\u{3000}", "a wide space")] {
            let parsed = decode(text.replace('_', space).as_bytes()).unwrap().parse(FileFormat::Yaml);
            let said = parsed.map_or_else(|error| vec![error], |parsed| parsed.warnings);
            let expected = expected.replace('*', name) + ": write an ordinary space";
            assert!(matches!(&said[..], [one] if one.to_string().contains(&expected)), "{text:?}: {said:?}");
        }
    }
}

#[test]
fn an_unusual_space_in_text_gets_no_warning() {
    let text = "a: Prix_:_10_€\nb: '_x'\nc: |\n  _x:_y\n#_ d:_1\ne: [5_km]\n".replace('_', "\u{a0}");
    assert_eq!(decode(text.as_bytes()).unwrap().parse(FileFormat::Yaml).unwrap().warnings, []);
}

#[test]
fn a_syntax_error_keeps_its_text_and_place_beside_an_unusual_space() {
    for text in ["# note:_check\nhost: \"db\n", "title: _a\nport: ]\n"] {
        let [plain, wide] = [" ", "\u{3000}"].map(|space| read(text.replace('_', space).as_bytes()).unwrap_err());
        assert!(wide.starts_with(&format!("{plain}; also check line 1, column 8: a wide space")), "{wide}");
    }
}

#[test]
fn an_unusual_space_in_json_or_toml_is_named() {
    for (format, text) in [(FileFormat::Json, "{\n\"a\":\u{a0}1}"), (FileFormat::Toml, "\nab =\u{a0}1")] {
        let error = parse(text.as_bytes(), format).unwrap_err();
        assert!(error.starts_with("line 2") && error.ends_with("wide space in column 5"), "{error}");
    }
}
