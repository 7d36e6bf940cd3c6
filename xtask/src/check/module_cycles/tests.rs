use std::collections::BTreeMap;

use super::{check, cycle, uses_against};

fn cycle_in(files: &[(&str, &str)]) -> Option<Vec<String>> {
    let files: BTreeMap<_, _> = files.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect();
    cycle(&files)
}

#[test]
fn a_cycle_is_shown_with_the_lines_that_make_it() {
    let files = [
        ("lib.rs", "mod a;\nmod b;\nmod c;\nmod d;"),
        ("a.rs", "mod inner;\nuse crate::b::B;"),
        ("a/inner.rs", "use super::A;\nuse crate::d::D;"),
        ("b.rs", "fn b() {\n    super::c::c();\n}"),
        ("c.rs", "use crate::{\n    a::{self, inner::X},\n    d::D,\n};"),
        ("d.rs", "/// As in [`crate::a::A`].\npub(in crate::a) struct D;"),
    ];
    let lines = ["  a.rs:2 uses b", "  b.rs:2 uses c", "  c.rs:1 uses a"];
    assert_eq!(cycle_in(&files).unwrap(), lines);
}

#[test]
fn a_module_is_used_also_by_the_names_that_another_exports() {
    let files = [
        ("x/mod.rs", "mod a;\nmod b;\npub use b::{B, C};"),
        ("x/a.rs", "use super::B;"),
        ("x/b.rs", "use crate::x::a::A;"),
    ];
    assert_eq!(cycle_in(&files).unwrap(), ["  x/a.rs:1 uses x::b", "  x/b.rs:1 uses x::a"]);
}

#[test]
fn a_module_may_use_what_the_one_around_it_defines() {
    let files = [("a.rs", "mod b;\nuse self::b::B;"), ("a/b.rs", "use super::A;\nuse crate::c::C;"), ("c.rs", "")];
    assert_eq!(cycle_in(&files), None);
}

#[test]
fn main_rs_is_the_root_of_a_program() {
    let files = [("main.rs", "mod a;\nmod b;\nuse b::B;"), ("a.rs", "use crate::B;"), ("b.rs", "use crate::a::A;")];
    assert_eq!(cycle_in(&files).unwrap(), ["  a.rs:1 uses b", "  b.rs:1 uses a"]);
}

#[test]
fn a_module_may_use_only_lower_layers() {
    let files =
        [("a.rs", ""), ("b/inner.rs", "use crate::a::A;")].map(|(name, text)| (name.into(), text.into())).into();
    assert!(uses_against(&[("", "a < b")], &files).is_empty());
    for order in ["b < a", "a b", "a", "b"] {
        assert_eq!(uses_against(&[("", order)], &files), ["  b/inner.rs:1 uses a"], "{order}");
    }
}

#[test]
fn our_crates_have_no_cycle() {
    check().unwrap();
}
