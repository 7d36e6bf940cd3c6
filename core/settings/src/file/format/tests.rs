//! What holds for the editors of all formats.

use proptest::prelude::*;
use proptest::sample::Index;

use super::*;
use crate::document::{Document, DocumentExt};
use crate::file::text;
use crate::formats::yaml::Heirs;
use crate::tree::value::Map;
use crate::tree::value::tests::{any_document, any_value};

const FORMATS: [FileFormat; 3] = [FileFormat::Yaml, FileFormat::Json, FileFormat::Toml];

/// The keys of a value.
type Keys = Vec<String>;

/// A file as a person writes it, with the keys of the value that each line belongs to.
struct Handwritten {
    lines: Vec<(Keys, String)>,
    /// Chooses among the forms that TOML has.
    styles: u64,
}

impl Handwritten {
    fn new(format: FileFormat, map: &Map, styles: u64) -> Self {
        let mut file = Self { lines: Vec::new(), styles };
        match format {
            FileFormat::Yaml => file.yaml(map, &[]),
            FileFormat::Json => file.json(&[], String::new(), &map.clone().into(), ""),
            FileFormat::Toml => file.toml(map, &[]),
        }
        file
    }

    fn add(&mut self, keys: &[String], comment_mark: &str, line: String) {
        let number = self.lines.len();
        self.lines.push((keys.to_vec(), format!("{comment_mark} above {number}")));
        self.lines.push((keys.to_vec(), format!("{line} {comment_mark} beside {number}")));
    }

    fn chooses(&mut self) -> bool {
        self.styles = self.styles.rotate_left(1);
        self.styles & 1 == 1
    }

    fn yaml(&mut self, map: &Map, above: &[String]) {
        for (key, value) in map {
            let (keys, indent) = (below(above, key), "  ".repeat(above.len()));
            let entries = value.as_map().filter(|map| !map.is_empty());
            let inline = if entries.is_some() { String::new() } else { yaml::write_inline(&value.into()) };
            self.add(&keys, "#", format!("{indent}{key}: {inline}"));
            entries.inspect(|entries| self.yaml(entries, &keys));
        }
    }

    fn json(&mut self, keys: &[String], name: String, value: &Value, comma: &str) {
        let indent = "\t".repeat(keys.len());
        let Some(map) = value.as_map().filter(|map| !map.is_empty()) else {
            return self.add(keys, "//", format!("{indent}{name}{}{comma}", yaml::write_json(&value.into())));
        };
        self.add(keys, "//", format!("{indent}{name}{{"));
        for (number, (key, value)) in (1..).zip(map) {
            self.json(&below(keys, key), format!("\"{key}\" : "), value, if number < map.len() { "," } else { "" });
        }
        self.lines.push((keys.to_vec(), format!("{indent}}}{comma}")));
    }

    fn toml(&mut self, map: &Map, above: &[String]) {
        let is_table = |value: &Value| value.as_map().is_some();
        let are_tables = |value: &Value| value.as_list().is_some_and(|it| !it.is_empty() && it.iter().all(is_table));
        let (sections, pairs): (Vec<_>, Vec<_>) =
            map.iter().partition(|(_, value)| (is_table(value) || are_tables(value)) && self.chooses());
        pairs.into_iter().for_each(|(key, value)| self.toml_pair(&below(above, key), key, value));
        for (key, value) in sections {
            let keys = below(above, key);
            let path = keys.iter().filter(|key| key.parse::<usize>().is_err()).cloned().collect::<Vec<_>>().join(".");
            for (at, item) in value.as_list().into_iter().flatten().enumerate() {
                self.add(&below(&keys, at), "#", format!("[[{path}]]"));
                self.toml(item.as_map().unwrap(), &below(&keys, at));
            }
            if let Some(map) = value.as_map() {
                let start = self.lines.len();
                self.add(&keys, "#", format!("[ {path} ]"));
                self.toml(map, &keys);
                // The next header may imply this one.
                if self.lines.get(start + 3).is_some_and(|(_, line)| line.starts_with('[')) && self.chooses() {
                    self.lines[start + 1].1.clear();
                }
            }
        }
    }

    fn toml_pair(&mut self, keys: &[String], name: &str, value: &Value) {
        let inline = |value: &Value| {
            // In a list beside a number, each value is written inline.
            let text =
                toml::write(&RawMap::from(&Map::from([("l".into(), vec![value.clone(), 0.into()].into())])).entries);
            text["l = [".len()..text.len() - ", 0]\n".len()].to_owned()
        };
        match value {
            Value::Map(map) if !map.is_empty() && self.chooses() => {
                map.iter()
                    .for_each(|(key, value)| self.toml_pair(&below(keys, key), &format!("{name}.'{key}'"), value));
            }
            Value::List(items) if self.chooses() => {
                self.add(keys, "#", format!("{name} = ["));
                for (at, item) in items.iter().enumerate() {
                    self.add(&below(keys, at), "#", format!("  {},", inline(item)));
                }
                self.lines.push((keys.to_vec(), "]".to_owned()));
            }
            _ => self.add(keys, "#", format!("{name}  = {}", inline(value))),
        }
    }
}

fn below(keys: &[String], key: impl ToString) -> Keys {
    [keys, &[key.to_string()]].concat()
}

fn plain_document() -> impl Strategy<Value = Map> {
    let scalar = prop_oneof![(0..1000_i64).prop_map(Value::from), "[k-m #]{0,4}".prop_map(Value::from)];
    let value = scalar.prop_recursive(4, 24, 3, |inner| {
        let map = prop::collection::btree_map("[a-d]", inner.clone(), 0..4).prop_map(Value::from);
        let lists = prop_oneof![prop::collection::vec(inner, 0..4), prop::collection::vec(map.clone(), 1..3)];
        prop_oneof![2 => map, 1 => lists.prop_map(Value::from)]
    });
    prop::collection::btree_map("[a-d]", value, 1..5)
}

/// Adds the keys of each value below `value`, and those of a new value in each map and list.
fn add_places(value: &Value, keys: &[String], places: &mut Vec<Keys>) {
    let (children, new): (Vec<_>, _) = match value {
        Value::Map(map) => (map.iter().map(|(key, value)| (below(keys, key), value)).collect(), below(keys, "new")),
        Value::List(items) => {
            ((0..).zip(items).map(|(at, it)| (below(keys, at), it)).collect(), below(keys, items.len()))
        }
        _ => return,
    };
    places.push(new);
    for (keys, child) in children {
        add_places(child, &keys, places);
        places.push(keys);
    }
}

fn set(document: &mut RawMap, keys: &[String], value: Option<RawValue>) {
    let (last, above) = keys.split_last().unwrap();
    match document.value_at_mut(above) {
        Some(RawValue::List(items)) => {
            let at: usize = last.parse().unwrap();
            items.splice(at..items.len().min(at + 1), value);
        }
        _ => document.replace_entry(keys, value),
    }
}

/// See [`FileFormat::Json`].
fn has_long_key(value: &Value) -> bool {
    match value {
        Value::Map(map) => map.iter().any(|(key, value)| key.len() > 1000 || has_long_key(value)),
        Value::List(items) => items.iter().any(has_long_key),
        _ => false,
    }
}

proptest! {
    #[test]
    fn a_write_changes_one_value_and_nothing_else(
        old in plain_document(),
        styles in any::<u64>(),
        place in any::<Index>(),
        value in prop::option::of(prop_oneof![any_value(), plain_document().prop_map(Value::from)]),
        newline in prop::sample::select(&["\n", "\r\n"][..]),
    ) {
        let mut places = Vec::new();
        add_places(&old.clone().into(), &[], &mut places);
        let changed = place.get(&places);
        for format in FORMATS {
            let lines = Handwritten::new(format, &old, styles).lines;
            let before: String = lines.iter().map(|(_, line)| format!("{line}{newline}")).collect();
            let stored = text::parse(before.as_bytes(), format).expect(&before);
            prop_assert_eq!(stored.nested(), &old, "{}", before);
            let mut wanted = (*stored.raw()).clone();
            set(&mut wanted, changed, value.as_ref().map(RawValue::from));
            let Ok(wanted) = format.storable(wanted) else { continue };
            if format == FileFormat::Json && value.as_ref().is_some_and(has_long_key) {
                continue;
            }
            let after = text::edit(before.as_bytes(), format, &wanted, Heirs::Keep).expect(&before);
            let after = String::from_utf8(after).unwrap();
            let found = text::parse(after.as_bytes(), format).expect(&after);
            prop_assert_eq!(found.nested(), &wanted.to_plain_map(), "{}", after);
            prop_assert_eq!(after.matches('\n').count(), after.matches(newline).count(), "{:?}", after);

            // Equal items of a list cannot be told apart, and a comment within the value may go with it.
            let list = changed.iter().position(|key| key.parse::<usize>().is_ok());
            let is_touched = |keys: &Keys| keys.iter().zip(&changed[..list.unwrap_or(changed.len())]).all(|(a, b)| a == b);
            let without_comma = |line: &str| line.trim_end_matches(',').replace(", //", " //");
            let mut remaining = after.lines().map(without_comma);
            for (_, line) in lines.iter().filter(|(keys, line)| !is_touched(keys) && !line.is_empty()) {
                prop_assert!(remaining.any(|it| it == without_comma(line)), "{:?} of\n{}\nin\n{}", line, before, after);
            }
        }
    }

    #[test]
    fn a_new_file_has_what_its_format_can_store(document in any_document()) {
        for format in FORMATS {
            let Ok(stored) = format.storable((&document).into()) else { continue };
            let text = format.write(&stored);
            let found = Document::from_file_bytes(text.as_bytes(), format).expect(&text);
            prop_assert_eq!(found.nested(), &stored.to_plain_map(), "{}", text);
        }
    }
}

#[test]
fn what_a_format_cannot_store_is_refused_by_its_path() {
    for (format, yaml) in [
        (FileFormat::Json, "a: [1, .inf]"),
        (FileFormat::Toml, "a: [1, null]"),
        (FileFormat::Toml, "a: [1, 18446744073709551615]"),
    ] {
        let error = Document::from_yaml(yaml).unwrap().to_file_text(format).unwrap_err();
        assert!(error.to_string().contains("\"a.1\" is"), "{error}");
    }
}

#[test]
fn a_spelling_stays_if_the_format_has_it() {
    let document = Document::from_yaml("{a: 1.10, b: 0644, c: yes, d: ~}").unwrap();
    let json = "{\n  \"a\": 1.10,\n  \"b\": 420,\n  \"c\": true,\n  \"d\": null\n}\n";
    assert_eq!(document.to_file_text(FileFormat::Json).unwrap(), json);
    assert_eq!(document.to_file_text(FileFormat::Toml).unwrap(), "a = 1.10\nb = 420\nc = true\n");
}
