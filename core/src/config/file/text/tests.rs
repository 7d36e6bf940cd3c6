use super::*;
use crate::config::change::Change;
use crate::config::raw_value::RawValue;
use crate::config::value::Map;

fn read(bytes: &[u8]) -> Result<Value, String> {
    decode(bytes).and_then(|text| text.parse()).map(|parsed| parsed.value.value()).map_err(|error| error.to_string())
}

fn map_with_place(value: &str) -> Result<Value, String> {
    Ok(Value::Map(Map::from([("place".to_owned(), value.into())])))
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_detectable_encoding_is_read() {
    let text = "place: Köln 東京 🏔\r\n";
    let with_bom = format!("\u{feff}{text}");
    for bytes in [
        text.as_bytes().to_vec(),
        with_bom.as_bytes().to_vec(),
        utf16(&with_bom, u16::to_le_bytes),
        utf16(&with_bom, u16::to_be_bytes),
        utf16(text, u16::to_le_bytes),
        utf16(text, u16::to_be_bytes),
    ] {
        assert_eq!(read(&bytes), map_with_place("Köln 東京 🏔"), "{bytes:?}");
    }
}

#[test]
fn a_letter_that_all_latin_code_pages_share_is_read_inside_a_word() {
    assert_eq!(read(b"place: K\xf6ln"), map_with_place("Köln"));
    assert_eq!(read(b"place: Gro\xdfstra\xdfe, \xd6sterreich"), map_with_place("Großstraße, Österreich"));
    assert_eq!(read(b"place: F\xfc\xdfe"), map_with_place("Füße"));
}

#[test]
fn an_ambiguous_code_page_is_refused_with_the_position_and_advice() {
    for (bytes, position) in [
        (&b"a: 1\nplace: Espa\xf1a"[..], "line 2, column 12:"),
        // Cyrillic letters in code page 1251, and `5 m³` in code page 850.
        (b"place: \xcc\xee\xf1\xea\xe2\xe0", "line 1, column 8:"),
        (b"place: 5 m\xfc", "line 1, column 11:"),
        // The file contains UTF-8 too, so it is damaged.
        (b"# \xc3\xa4\nplace: K\xf6ln", "line 2, column 9:"),
        (b"\xf1: 1", "line 1, column 1:"),
        (b"- [1, {a: \xf1}]", "line 1, column 11:"),
    ] {
        let error = read(bytes).unwrap_err();
        assert!(error.starts_with(position) && error.ends_with("save the file as UTF-8"), "{error}");
    }
}

#[test]
fn the_code_page_of_a_comment_does_not_matter() {
    assert_eq!(read(b"# Espa\xf1a\nplace: Madrid # \xcc\xee\n"), map_with_place("Madrid"));
}

#[test]
fn half_a_character_or_another_encoding_is_refused() {
    for bytes in [&b"\xff\xfea\0:"[..], b"\xff\xfe\0\xd8a\0", b"\xff\xfe\0\0a\0\0\0", b"\0a\0"] {
        let error = read(bytes).unwrap_err();
        assert!(error.contains("UTF-") && error.contains("save it as UTF-8"), "{error}");
    }
}

fn edit(bytes: &[u8], changes: &[Change]) -> Option<Vec<u8>> {
    let RawValue::Map(mut wanted) = decode(bytes).unwrap().parse().unwrap().value else { panic!("a map") };
    wanted.apply(changes);
    super::edit(bytes, &wanted)
}

#[test]
fn a_changed_file_keeps_its_encoding() {
    let changes = [Change { path: vec!["port".to_owned()], value: Some(2.into()) }];
    for (before, after) in [
        (
            &b"# Espa\xf1a\nport: 1 # K\xf6ln\nplace: K\xf6ln\n"[..],
            &b"# Espa\xf1a\nport: 2 # K\xf6ln\nplace: K\xf6ln\n"[..],
        ),
        // A damaged file: most of it is in UTF-8.
        (b"# \xc3\xa4 \xf1\nport: 1\n", b"# \xc3\xa4 \xf1\nport: 2\n"),
    ] {
        assert_eq!(edit(before, &changes).as_deref(), Some(after));
    }
    for bom in ["", "\u{feff}"] {
        let text = format!("{bom}place: Köln 東京 🏔\r\nport: 1\r\n");
        let changed = text.replace('1', "2");
        assert_eq!(edit(text.as_bytes(), &changes), Some(changed.clone().into_bytes()));
        assert_eq!(edit(&utf16(&text, u16::to_le_bytes), &changes), Some(utf16(&changed, u16::to_le_bytes)));
        assert_eq!(edit(&utf16(&text, u16::to_be_bytes), &changes), Some(utf16(&changed, u16::to_be_bytes)));
    }
}

#[test]
fn a_letter_that_the_code_page_may_lack_is_not_written_into_it() {
    let change = |value: &str| [Change { path: vec!["place".to_owned()], value: Some(value.into()) }];
    let file = b"place: K\xf6ln\n# Espa\xf1a\n";
    assert_eq!(edit(file, &change("Zürich")).as_deref(), Some(&b"place: Z\xfcrich\n# Espa\xf1a\n"[..]));
    assert_eq!(edit(file, &change("Łódź")), None);
    assert_eq!(edit(file, &change("5 mü")), None);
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
            let parsed = decode(text.replace('_', space).as_bytes()).unwrap().parse();
            let said = parsed.map_or_else(|error| vec![error], |parsed| parsed.warnings);
            let expected = expected.replace('*', name) + ": write an ordinary space";
            assert!(matches!(&said[..], [one] if one.to_string().contains(&expected)), "{text:?}: {said:?}");
        }
    }
}

#[test]
fn an_unusual_space_in_text_gets_no_warning() {
    let text = "a: Prix_:_10_€\nb: '_x'\nc: |\n  _x:_y\n#_ d:_1\ne: [5_km]\n".replace('_', "\u{a0}");
    assert_eq!(decode(text.as_bytes()).unwrap().parse().unwrap().warnings, []);
}

#[test]
fn a_syntax_error_keeps_its_text_and_place_beside_an_unusual_space() {
    for text in ["# note:_check\nhost: \"db\n", "title: _a\nport: ]\n"] {
        let [plain, wide] = [" ", "\u{3000}"].map(|space| read(text.replace('_', space).as_bytes()).unwrap_err());
        assert!(wide.starts_with(&format!("{plain}; also check line 1, column 8: a wide space")), "{wide}");
    }
}
