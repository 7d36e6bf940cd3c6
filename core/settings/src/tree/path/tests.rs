use proptest::prelude::*;

use super::*;
use crate::Document;

#[test]
fn every_way_to_write_a_path_finds_its_value() {
    let yaml = r#"{servers: [{p: 1}], k8s.io/os: 2, levels: {org.web: 3, org: {db: 4}}, 'a[0]': 5, '^a\.b$': 6,
        'q"\': [[7]], Ab: 8, ab: 9, x: {z: 10}, x.z: 11, 'b[-1]': 12}"#;
    let document = Document::from_yaml(yaml).unwrap();
    for (paths, value) in [
        (&["servers.0.p", "servers[0].p", r#""Servers"[0].P"#][..], 1),
        (&["k8s.io/os", r"k8s\.io/os", r#""K8s.io/os""#], 2),
        (&[r#"levels."org.web""#, "levels.org.web"], 3),
        (&[r#"levels."org.db""#, r"levels.org\.db"], 4),
        (&["a[0]", r#""a[0]""#], 5),
        (&[r"^a\.b$", r#""^a\\.b$""#], 6),
        (&[r#""q\"\\"[0][0]"#], 7),
        (&["Ab", "AB"], 8),
        (&["ab"], 9),
        (&["x.z"], 11),
        (&["b[-1]", r#""b[-1]""#], 12),
    ] {
        paths.iter().for_each(|path| assert_eq!(document.get(path), Some(&value.into()), "{path}"));
    }
    for absent in ["servers[1]", "servers.-0", "servers.+0", "servers[0", "levels[0]", "a_b", "\"levels", ""] {
        assert_eq!(document.get(absent), None, "{absent}");
    }
}

proptest! {
    #[test]
    fn a_printed_path_reads_as_the_same_keys(keys in prop::collection::vec(r#"[a0.\[\]"\\ é\n]{0,5}"#, 1..4)) {
        let path = Path::of(keys);
        prop_assert_eq!(Path::parse(&path.to_string()), path);
    }

    #[test]
    fn any_text_is_a_path_that_prints_as_itself(text in r#"[a0.\[\]"\\é]{0,12}"#) {
        let path = Path::parse(&text);
        prop_assert_eq!(Path::parse(&path.to_string()), path);
    }
}
