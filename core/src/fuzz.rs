//! The targets of `cargo xtask fuzz`: the parsers of this crate. A target takes any bytes, and panics if a promise does
//! not hold for them.

use crate::base::descriptor::Descriptor;
use crate::client::cache;
use crate::{config, lock};

/// A fuzz target.
pub struct Target {
    /// Its name on the command line.
    pub name: &'static str,
    /// Checks one input.
    pub run: fn(&[u8]),
    /// The inputs with which the fuzzer begins, and those that have once failed.
    pub seeds: &'static [&'static str],
}

/// All targets. NUL separates the parts of an input.
pub const TARGETS: &[Target] = &[
    Target {
        name: "yaml",
        run: config::fuzz::yaml,
        seeds: &[
            "a: &x {b: 1.10, 'c': [no, ~, \"\\u00e9\"]} # note\nd:\n  <<: *x\n  ? e\n  : !!str |+\n    f\n\ng: >\n h\n---\n",
            "// note\n{\"a\": [1e3, /* b */ \"//\",], \"c\": {\"$float\": \"inf\"}}",
        ],
    },
    Target {
        name: "yaml-edit",
        run: config::fuzz::yaml_edit,
        seeds: &[
            "# note\na: &x 010 # one\nb:\n  - c: *x\n    d: |\n      e\n  - [f, 'g']\n\0a: [2]",
            "a: &x {b: 1}\r\nc:\r\n  <<: *x\r\n  d: >\r\n    e\r\n\0c: {b: 2, d: \"f\\ng\"}",
            "{\n  // note\n  \"a\": 1, /* b */\n  \"c\": [2, 3],\n}\0c: [3, x]",
        ],
    },
    Target {
        name: "json",
        run: config::fuzz::json,
        seeds: &[
            "{\n\t// note\n\t\"a\": [1.10, \"\\ud83d\\ude00\",], /* b */\n\t\"c\": {}\n}\0{\"a\": [null], \"c\": {\"d\": 1e3}}",
        ],
    },
    Target {
        name: "toml",
        run: config::fuzz::toml,
        seeds: &[
            "# note\na.b = 0x1f\nc = [\n  1, # one\n  {d.e = ''},\n]\n\n[f.g]\nh = 2024-05-01\n\0c = [{d.f = 2}]\nf.i = \"\"\"\nj\n\"\"\"",
            "[[a]]\r\nb = 1\r\n[a.c]\r\n[[a]]\r\n[d]\0[[a]]\n[[a]]\nb = nan\n[[a.c]]\n[d.'e.f']",
        ],
    },
    Target {
        name: "path",
        run: config::fuzz::path,
        seeds: &["a: {B.c: [1, {d: 2}]}\0a.b.c[1].d", "a: {k.io/os: [x]}\0a.k\\.io/os.0", "a: {b.c: 1}\0a.\"b.c\""],
    },
    Target {
        name: "flatten",
        run: config::fuzz::flatten,
        seeds: &["A: {k.io/app: 1.10, b: {}, c: [{d: }]}\n'e # [': \"\u{130}\"\nf.g: ~"],
    },
    Target {
        name: "descriptor",
        run: descriptor,
        seeds: &[r#"{"name":"a<","ID":"\ud83d\ude00","address":"h:1","metadata":{"k":null},"other":[1.5,{}]}"#],
    },
    Target { name: "cache", run: cache::fuzz, seeds: &["\x05\n\x01/\x18\x01\x08\n\x01/\x12\x01c\x18\x01"] },
    Target {
        name: "history",
        run: config::fuzz::history_copy,
        seeds: &["1 4 a 1.10\n3 15 a.b x # [\"A\",\"b\"]  \n0 2  {}\n"],
    },
    Target {
        name: "job",
        run: lock::job::fuzz,
        seeds: &[r#"{"due_ms":9,"token":2,"attempt":1,"host":"h","pid":3,"started_ms":4,"end":{"duration_ms":5}}"#],
    },
    Target { name: "duration", run: config::fuzz::duration, seeds: &["-1h30m0.5s", ".25\u{b5}s7ns"] },
];

/// A descriptor that was read is the same after it was written again.
fn descriptor(input: &[u8]) {
    let Ok(read) = Descriptor::from_value(input) else { return };
    drop(read.validate());
    assert_eq!(Descriptor::from_value(&read.to_value()), Ok(read));
}

#[test]
fn every_target_holds_for_its_seeds() {
    for target in TARGETS {
        target.seeds.iter().for_each(|seed| (target.run)(seed.as_bytes()));
    }
}
