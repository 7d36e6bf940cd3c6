use super::*;

const PREFIX: &str = "/p/config/c/";

/// Builds a document from leaves (one etcd key for each setting), written as `key=value`.
fn document(leaves: &[&[u8]]) -> Result<Option<Document>> {
    let kv = |leaf: &&[u8]| {
        let (key, value) = leaf.split_at(leaf.iter().position(|byte| *byte == b'=').unwrap());
        let key = [PREFIX.as_bytes(), key].concat();
        KeyValue { key, value: value[1..].to_vec(), create_revision: 1, mod_revision: 1, version: 1, lease: 0 }
    };
    StoredState::read(PREFIX, 7, &leaves.iter().map(kv).collect::<Vec<_>>()).document("config.load", PREFIX)
}

/// The Go package is go-core/etcd.
#[test]
fn keys_are_read_as_the_go_package_reads_them() {
    let cases: [(&[&[u8]], Option<&str>); 9] = [
        (&[], None),
        (&[b"={}"], Some("{}")),
        (&[b"=[not read", b"a=1"], Some(r#"{"a":1}"#)),
        (&[b"Server.Port=1", b"server.port=2"], Some(r#"{"server":{"port":2}}"#)),
        (&[b"m={}", b"m.x=yes"], Some(r#"{"m":{"x":true}}"#)),
        (&[b"levels.org.app=1", b"levels.org.app.db=2"], Some(r#"{"levels":{"org":{"app":1,"app.db":2}}}"#)),
        (&[br#"env.http_proxy=1 # ["env","HTTP_PROXY"]"#], Some(r#"{"env":{"HTTP_PROXY":1}}"#)),
        (&[b"a\xff=1"], Some("{\"a\u{fffd}\":1}")),
        (&[b"a=\xef\xbb\xbf1"], Some(r#"{"a":1}"#)),
    ];
    for (leaves, expected) in cases {
        assert_eq!(document(leaves).unwrap().map(|document| document.to_json()).as_deref(), expected);
    }
}

#[test]
fn a_value_is_read_as_written_where_a_string_is_expected() {
    let leaves: [&[u8]; 5] =
        [b"M.Country=no\n", b"m.version=1.10", b"m.mode=0644", b"m.port=0x50 # http", b"m.list=[no, 08]"];
    let document = document(&leaves).unwrap().unwrap();
    assert_eq!(document.to_json(), r#"{"m":{"country":false,"list":[false,8.0],"mode":420,"port":80,"version":1.1}}"#);
    #[derive(serde::Deserialize)]
    struct M {
        country: String,
        list: Vec<String>,
        mode: String,
        port: String,
        version: String,
    }
    let m = document.to::<BTreeMap<String, M>>().unwrap().remove("m").unwrap();
    assert_eq!([m.country, m.mode, m.port, m.version], ["no", "0644", "0x50", "1.10"]);
    assert_eq!(m.list, ["no", "08"]);
}

#[test]
fn a_value_that_cannot_be_read_is_reported_with_its_key_line_and_column() {
    let cases: [(&[u8], &str); 2] =
        [(b"b=[1,\n 2", "line 1, column 1: "), (b"b=a: b\nc\xc3\xa9\xff", "line 2, column 3: not UTF-8")];
    for (leaf, position) in cases {
        let error = document(&[b"a=1", leaf]).unwrap_err();
        assert_eq!((error.kind(), error.key()), (ErrorKind::Malformed, Some("/p/config/c/b")));
        assert!(error.to_string().contains(position), "{error}");
    }
}

#[test]
fn paths_are_limited_to_16_mib_unless_they_are_the_stored_keys() {
    let name = "p".repeat((1 << 20) - 3);
    let in_one_key =
        |count| format!("{name}={{{}}}", ('a'..).take(count).map(|key| format!("{key}: 1, ")).collect::<String>());
    assert!(document(&[in_one_key(16).as_bytes()]).is_ok());
    assert!(document(&[in_one_key(17).as_bytes()]).is_err());
    // Releases before 0.6.0 could save these, to a server that accepts such a request.
    let keys: Vec<_> = ('a'..).take(17).map(|key| format!("{name}.{key}=1")).collect();
    assert!(document(&keys.iter().map(String::as_bytes).collect::<Vec<_>>()).is_ok());
}
