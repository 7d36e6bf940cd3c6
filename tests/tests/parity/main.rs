//! Compares names.md with the public names of each language, in both directions, and their lists of errors.

mod surface;
mod table;

use std::collections::BTreeSet;

use gocore_etcd_core::ErrorKind;

use self::surface::{Variant, read, workspace_path};
use self::table::{Cell, LANGUAGES, Row, matches_pattern, missing};

/// The public names of each language's API. Those of Python include the blocking and the asyncio package.
fn apis() -> [BTreeSet<String>; 4] {
    let python = surface::python(Variant::Blocking).union(&surface::python(Variant::Asyncio)).cloned().collect();
    let all = [surface::rust(), surface::c(), surface::cplusplus(), python];
    for (names, language) in all.iter().zip(LANGUAGES) {
        assert!(names.len() > 60, "{language}: only {} names were found: {names:?}", names.len());
    }
    all
}

fn capabilities() -> Vec<Row> {
    table::rows(&read(&workspace_path("tests/tests/parity/names.md")), "capability")
}

/// The names that asyncio takes from the blocking package.
const SHARED_WITH_ASYNCIO: [&str; 6] = [
    "Guard",
    "Range.next_page",
    "Subscription",
    "Subscription.cancel",
    "Subscription.cancel_wait",
    "Subscription.cancel_wait_async",
];

/// The features that have a different form in each language.
fn language_specific() -> Vec<Row> {
    table::rows(&read(&workspace_path("tests/tests/parity/names.md")), "different in each language")
}

#[test]
fn every_name_in_the_table_exists() {
    let apis = apis();
    for row in capabilities() {
        for ((cell, names), language) in row.cells.iter().zip(&apis).zip(LANGUAGES) {
            for name in cell.names() {
                assert!(names.contains(name), "{}: {language} has no {name}", row.subject);
            }
        }
    }
}

#[test]
fn both_variants_of_python_have_what_the_table_names() {
    for (variant, names) in [Variant::Blocking, Variant::Asyncio].map(|variant| (variant, surface::python(variant))) {
        for row in capabilities() {
            for name in row.cells[3].names() {
                let shared = SHARED_WITH_ASYNCIO.contains(&name.as_str());
                assert!(shared || names.contains(name), "{}: {variant:?} has no {name}", row.subject);
            }
        }
    }
}

#[test]
fn every_public_name_of_every_language_is_in_the_table() {
    let (rows, specific) = (capabilities(), language_specific());
    for (language_index, (names, language)) in apis().iter().zip(LANGUAGES).enumerate() {
        let missing = missing(names, language_index, &rows, &specific);
        assert!(missing.is_empty(), "{language} has, and names.md has not: {missing:?}");
    }
}

#[test]
fn language_specific_features_exist_and_have_a_reason() {
    let apis = apis();
    for row in language_specific() {
        assert!(row.why.is_some(), "{}: why?", row.subject);
        for ((cell, names), language) in row.cells.iter().zip(&apis).zip(LANGUAGES) {
            for pattern in cell.names() {
                assert!(
                    names.iter().any(|name| matches_pattern(pattern, name)),
                    "{}: {language} has no {pattern}",
                    row.subject
                );
            }
        }
    }
}

#[test]
fn a_cell_has_names_or_a_reason() {
    for invalid in ["", "not yet", "—", "— ", "Lock::put", "`Lock::put` soon", "``", "`a`,`b`"] {
        assert!(Cell::parse(invalid).is_err(), "{invalid:?}");
    }
    assert_eq!(Cell::parse("— it has none"), Ok(Cell::Absent("it has none".to_owned())));
    assert_eq!(Cell::parse("`a`, `b`"), Ok(Cell::Names(vec!["a".to_owned(), "b".to_owned()])));
}

#[test]
fn a_name_that_is_in_no_row_is_detected() {
    let text =
        "| capability | Rust | C | C++ | Python |\n|---|---|---|---|---|\n| put | `put` | `put` | — why | `Put` |\n";
    let specific = "| different in each language | Rust | C | C++ | Python | why |\n|--|--|--|--|--|--|\n| ends | — x | `*_free` | — x | — x | y |\n";
    let (rows, specific) = (table::rows(text, "capability"), table::rows(specific, "different in each language"));
    let names = ["put", "a_free", "b_free_it", "get"].map(str::to_owned).into();
    assert_eq!(missing(&names, 1, &rows, &specific), ["b_free_it", "get"]);
    assert_eq!(missing(&names, 2, &rows, &specific), ["a_free", "b_free_it", "get", "put"]);
}

/// `DeadlineExceeded` → `DEADLINE_EXCEEDED`.
fn upper_snake(kind: ErrorKind) -> String {
    let mut name = String::new();
    for c in format!("{kind:?}").chars() {
        if c.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.extend(c.to_uppercase());
    }
    name
}

#[test]
fn the_three_lists_of_errors_are_equal() {
    let (header, python) =
        (read(&workspace_path("include/gocore_etcd.h")), read(&workspace_path("python/gocore_etcd/_errors.py")));
    for kind in ErrorKind::ALL {
        let (name, number) = (upper_snake(kind), kind as i32);
        assert!(header.contains(&format!("GOCORE_ETCD_STATUS_{name} = {number},")), "C: {name} = {number}");
        assert!(python.contains(&format!("    {name} = {number}\n")), "Python: {name} = {number}");
        assert!(python.contains(&format!("kind = ErrorKind.{name}\n")), "Python: no class of kind {name}");
    }
    let statuses = header.lines().filter(|line| line.trim_start().starts_with("GOCORE_ETCD_STATUS_")).count();
    assert_eq!(statuses, ErrorKind::ALL.len() + 1, "C has OK besides, and no other");
    let kinds = python.lines().filter(|line| line.trim_start().starts_with("kind = ErrorKind.")).count();
    assert_eq!(kinds, ErrorKind::ALL.len(), "Python has a class for each, and no other");
}
