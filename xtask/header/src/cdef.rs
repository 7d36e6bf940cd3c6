//! The header for foreign function interfaces that parse C but have no preprocessor.

use crate::item::comment;

const INTRODUCTION: &str = "\
The declarations of gocore_etcd.h without preprocessor directives, for the `cdef` of cffi, LuaJIT and PHP.

Written by `cargo xtask header` from ffi/src; do not edit. The documentation is in gocore_etcd.h.

Constants are enumerators. There are no _INIT macros: fill a struct with zeros, and set its `struct_size`.";

/// What a C99 compiler sees of `header`, without includes and comments, and with an enumerator for each constant.
pub(crate) fn from_header(header: &str) -> String {
    let mut text = format!("{}\n\n", comment(INTRODUCTION));
    // Inside the include guard, all conditions ask for C++ or C23, and none is nested.
    let mut skipping = false;
    for line in without_comments(header).replace("\\\n", "").lines() {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["#if" | "#ifdef", ..] => skipping = true,
            ["#else" | "#endif"] => skipping = false,
            ["#define", name, value] => text.push_str(&format!("enum {{ {name} = {value} }};\n")),
            [first, ..] if !skipping && !first.starts_with('#') => text.push_str(&format!("{line}\n")),
            _ => {}
        }
    }
    text
}

fn without_comments(code: &str) -> String {
    code.split("*/").map(|part| part.split_once("/*").map_or(part, |(code, _)| code)).collect()
}
