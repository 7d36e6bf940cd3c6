use proptest::prelude::*;

use super::*;

fn keyspace() -> Keyspace {
    Keyspace::new("/p")
}

fn read(key: &str, value: &[u8]) -> ServiceEntry {
    ServiceEntry::read("discovery.discover", &keyspace(), key.as_bytes(), value)
}

/// The expected strings were written by encoding/json of Go 1.26.
#[test]
fn instances_are_written_as_go_writes_them() {
    let plain = Descriptor::new("billing", "billing-1", "10.0.0.5:8080");
    assert_eq!(plain.to_value(), br#"{"id":"billing-1","name":"billing","address":"10.0.0.5:8080"}"#);

    let special = "\u{2028}\u{2029}\u{8}\u{c}\n\r\t\"\\/\u{1}\u{1f}\u{7f} ü😀";
    let all = Descriptor::new("a", "a-1", "h:1?<>&")
        .with_metadata("z", special)
        .with_metadata("Z", "")
        .with_metadata("é", "1")
        .with_metadata("<k>", "v");
    let expected = concat!(
        r#"{"id":"a-1","name":"a","address":"h:1?\u003c\u003e\u0026","metadata":{"\u003ck\u003e":"v","Z":"","#,
        r#""z":"\u2028\u2029\b\f\n\r\t\"\\/\u0001\u001f"#,
        "\u{7f} ü😀",
        r#"","é":"1"}}"#,
    );
    assert_eq!(String::from_utf8_lossy(&all.to_value()), expected);
    assert_eq!(json::decode(expected.as_bytes()), Ok(all));
}

/// Go 1.26 reads each row in the same way.
#[test]
fn instances_are_read_as_go_reads_them() {
    let rows: [(&[u8], Descriptor); 8] = [
        (br#"{"ID":"x","NAME":"n","address":"q","unknown":[{"a":1e999}]}"#, Descriptor::new("n", "x", "q")),
        ("{\"id\":\"x\",\"name\":\"n\",\"addreſſ\":\"q\"}".as_bytes(), Descriptor::new("n", "x", "q")),
        (br#" {"id":"a","id":"b","id":null} "#, Descriptor::new("", "b", "")),
        (
            br#"{"metadata":{"a":"1"},"Metadata":{"b":null,"a":"2"}}"#,
            Descriptor::default().with_metadata("a", "2").with_metadata("b", ""),
        ),
        (br#"{"metadata":{"a":"1"},"metadata":null}"#, Descriptor::default()),
        (br#"{"id":"\ud800x","name":"\ud83d\ude00","address":"\/\u003c"}"#, Descriptor::new("😀", "\u{fffd}x", "/<")),
        (b"{\"id\":\"\xff\xfe\"}", Descriptor::new("", "\u{fffd}\u{fffd}", "")),
        (b"{}", Descriptor::default()),
    ];
    for (value, expected) in rows {
        assert_eq!(json::decode(value), Ok(expected), "{}", String::from_utf8_lossy(value));
    }
}

#[test]
fn the_error_for_a_malformed_instance_is_short_and_omits_the_value() {
    let secret = "hunter2".repeat(100_000);
    let rows = [
        ("".to_owned(), "not a JSON object"),
        ("null".to_owned(), "not a JSON object"),
        (format!("\"{secret}\""), "not a JSON object"),
        (format!("{{\"id\":\"{secret}"), "id: not a string"),
        (r#"{"id":1}"#.to_owned(), "id: not a string"),
        (r#"{"address":["a"]}"#.to_owned(), "address: not a string"),
        (format!("{{\"metadata\":\"{secret}\"}}"), "metadata: not a map of strings"),
        (r#"{"metadata":{"a":1}}"#.to_owned(), "metadata: not a map of strings"),
        (r#"{"id":"a"} x"#.to_owned(), "trailing characters"),
        ("{\"x\":".to_owned() + &"[".repeat(1_000_000), "EOF"),
        ("{\"metadata\":{\"a\":".to_owned() + &"[".repeat(1_000_000), "metadata: not a map of strings"),
    ];
    for (value, expected) in rows {
        let why = json::decode(value.as_bytes()).expect_err(expected);
        assert!(why.contains(expected) && why.len() < 100 && !why.contains("hunter2"), "{why:.200}");
    }
}

#[test]
fn bad_instances_are_refused_by_field_name() {
    let good = Descriptor::new("/shop/cart/", "cart-1", "h:1");
    assert_eq!(good.clone().check("op").map(|d| d.name).ok().as_deref(), Some("shop/cart"));

    let long = "x".repeat(MAX_VALUE);
    for (argument, bad) in [
        ("name", Descriptor { name: " / ".into(), ..good.clone() }),
        ("name", Descriptor { name: "a\0".into(), ..good.clone() }),
        ("id", Descriptor { id: " ".into(), ..good.clone() }),
        ("id", Descriptor { id: "a/b".into(), ..good.clone() }),
        ("id", Descriptor { id: "a\0".into(), ..good.clone() }),
        ("address", Descriptor { address: "\t".into(), ..good.clone() }),
        ("address", Descriptor { address: "a\0".into(), ..good.clone() }),
        ("address", Descriptor { address: long.clone(), ..good.clone() }),
        ("metadata", good.clone().with_metadata("a", long)),
    ] {
        let error = bad.check("registry.register").expect_err(argument);
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(
            error.to_string().starts_with(&format!("registry.register: invalid argument: {argument}: ")),
            "{error}"
        );
    }
}

#[test]
fn the_name_in_the_value_determines_the_service() {
    for (key, name, id, service) in [
        ("/p/services/a/1", "a", "1", "a"),
        ("/p/services/a/1", "/a/", "1", "a"),
        ("/p/services/a/b/c", "a/b", "c", "a/b"),
        ("/p/services/a/b/c", "a", "b/c", "a"),
    ] {
        let instance = Descriptor::new(name, id, "h:1");
        let entry = read(key, &instance.to_value());
        assert_eq!((entry.service.as_str(), entry.instance.ok()), (service, Some(instance)), "{key}");
    }
}

#[test]
fn a_malformed_entry_belongs_to_the_service_in_its_key() {
    let of_other_service = Descriptor::new("other", "1", "h:1").to_value();
    let nameless = Descriptor::new("", "a/1", "h:1").to_value();
    for (key, value, service) in [
        ("/p/services/a/1", &b"{"[..], "a"),
        ("/p/services/a/b/c", b"{}", "a/b"),
        ("/p/services/a/1", &of_other_service, "a"),
        ("/p/services/a/1", &nameless, "a"),
        ("/p/services/a/", b"", "a"),
        ("/p/services/a", b"", ""),
    ] {
        let entry = read(key, value);
        let error = entry.instance.expect_err(key);
        assert_eq!((entry.service.as_str(), error.kind(), error.key()), (service, ErrorKind::Malformed, Some(key)));
    }
}

proptest! {
    #[test]
    fn instances_round_trip(
        name in "[^/\0]{1,5}", id in "[^/\0]{1,5}", address in ".*\\S", metadata in prop::collection::btree_map(".*", ".*", 0..4)
    ) {
        let instance = Descriptor { name, id, address, metadata };
        let key = keyspace().service_key(&instance.name, &instance.id);
        prop_assert_eq!(read(&key, &instance.to_value()).instance.ok(), Some(instance));
    }

    #[test]
    fn any_bytes_are_read_without_a_panic(key in prop::collection::vec(any::<u8>(), 0..40), value in prop::collection::vec(any::<u8>(), 0..200)) {
        let below = [b"/p/services/".as_slice(), &key].concat();
        let _ = ServiceEntry::read("op", &keyspace(), &below, &value);
    }
}

#[test]
fn an_address_that_no_other_machine_can_reach_is_found() {
    let listening =
        ["0.0.0.0", "0.0.0.0:80", "[::]:50051", "::", "[::ffff:0.0.0.0]:1", "http://0.0.0.0:80/a", "grpc://[::]"];
    let hostless = [":8080", "8080", "tcp://:8080", "http://user@:80/"];
    for address in listening {
        assert_eq!(address::why_unreachable(address), Some("is one that servers only listen on"), "{address}");
    }
    for address in hostless {
        assert_eq!(address::why_unreachable(address), Some("has no host"), "{address}");
    }
    let reachable =
        ["10.0.0.0:80", "billing", "billing:80", "::1", "[fd00::1]:80", "https://a.b/0.0.0.0", "unix:///run/a.sock"];
    for address in reachable.into_iter().chain(["/run/a.sock", "dns:///billing:80", "0.0.0.0.example.com:80", "ü:1"]) {
        assert_eq!(address::why_unreachable(address), None, "{address}");
    }
}

#[test]
fn an_address_with_surrounding_whitespace_is_refused_and_an_entry_without_one_is_malformed() {
    for address in [" 10.0.0.5:80", "10.0.0.5:80\n", "\u{a0}h:1"] {
        let error = Descriptor::new("a", "1", address).check("registry.register").expect_err("blank");
        assert!(error.to_string().contains("address: "), "{error}");
    }
    for value in [r#"{"id":"x","name":"n"}"#, r#"{"id":"x","name":"n","address":" "}"#] {
        let entry = read("/p/services/n/x", value.as_bytes());
        let error = entry.instance.expect_err("no address");
        assert!(entry.service == "n" && error.to_string().contains("no address"), "{error}");
    }
}
