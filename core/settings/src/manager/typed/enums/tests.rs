use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::*;
use crate::document::{Document, DocumentExt};

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum InternallyTagged {
    Disk { path: String, level: Level },
    Both { first: Box<InternallyTagged> },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "t", content = "c")]
enum AdjacentlyTagged {
    Name(String),
    Level(Level),
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged {
    File { path: Path },
    Number(u8),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Level {
    Info,
}

#[derive(Serialize, Deserialize)]
struct Flat {
    name: String,
    #[serde(flatten)]
    store: InternallyTagged,
}

#[derive(Serialize, Deserialize)]
struct All {
    level: Level,
    internal: Option<InternallyTagged>,
    adjacent: BTreeMap<String, AdjacentlyTagged>,
    untagged: Untagged,
    flat: Flat,
    external: ExternallyTagged,
}

#[derive(Serialize, Deserialize)]
enum ExternallyTagged {
    Store(InternallyTagged),
}

#[test]
fn serde_shows_which_maps_of_the_defaults_are_enums_and_by_what_their_variants_differ() {
    let disk = || InternallyTagged::Disk { path: "/data".to_owned(), level: Level::Info };
    let all = All {
        level: Level::Info,
        internal: Some(InternallyTagged::Both { first: Box::new(disk()) }),
        adjacent: [
            ("a".to_owned(), AdjacentlyTagged::Name("Level".to_owned())),
            ("b".to_owned(), AdjacentlyTagged::Level(Level::Info)),
        ]
        .into(),
        untagged: Untagged::File { path: vec!["a".to_owned()] },
        flat: Flat { name: "a".to_owned(), store: disk() },
        external: ExternallyTagged::Store(disk()),
    };
    let defaults = (*Document::from_serialize(&all).unwrap().raw()).clone();
    let found = Enums::of::<All>(defaults);
    let tagged: Vec<_> = found.tagged.iter().map(|(path, variant)| (path.join("."), &*variant.key)).collect();
    let expected = [("adjacent.a", "t"), ("adjacent.b", "t"), ("external.Store", "kind"), ("internal", "kind")];
    let expected = expected.iter().chain(&[("internal.first", "kind")]).map(|(path, key)| ((*path).to_owned(), *key));
    assert_eq!(tagged, expected.collect::<Vec<_>>());
    assert_eq!(found.untagged, [["untagged"]]);
    let disk_defaults = (*Document::from_serialize(&disk()).unwrap().raw()).clone();
    assert_eq!(Enums::of::<InternallyTagged>(disk_defaults).tagged.len(), 1);
}
