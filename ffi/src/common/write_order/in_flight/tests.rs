use super::*;

/// All keys and ranges over three letters, also empty ranges and those without an end.
fn spans() -> Vec<Span> {
    let ends = ["", "a", "b", "c", "\0"];
    ["a", "b", "c"].iter().flat_map(|key| ends.map(|end| Span { key: (*key).into(), end: end.into() })).collect()
}

fn keys_of(span: &Span) -> Vec<u8> {
    let end = match span.end[..] {
        [0] => b'z',
        [end] => end,
        _ => 0,
    };
    (span.key[0]..end.max(span.key[0] + 1)).collect()
}

#[test]
fn a_write_waits_exactly_for_the_earlier_ones_that_share_a_key() {
    for first in spans() {
        for second in spans() {
            let mut writes = InFlight::default();
            writes.insert(1, first.clone(), "first");
            writes.insert(2, second.clone(), "second");
            let shares_a_key = keys_of(&first).iter().any(|key| keys_of(&second).contains(key));
            assert_eq!(writes.earlier(2, &second), shares_a_key.then_some(&"first"), "{first:?} {second:?}");
            assert_eq!(writes.earlier(1, &first), None, "{first:?} {second:?}");
            assert_eq!(writes.remove(1, first.clone()), Some("first"));
            assert_eq!(writes.earlier(2, &second), None, "{first:?} {second:?}");
        }
    }
}

#[test]
fn a_write_waits_for_the_latest_of_its_key_and_then_for_those_before() {
    let key = Span::of_key("a");
    let mut writes = InFlight::default();
    (1..=3).for_each(|number| writes.insert(number, key.clone(), number));
    assert_eq!(writes.earlier(3, &key), Some(&2));
    writes.remove(2, key.clone());
    assert_eq!(writes.earlier(3, &key), Some(&1));
}
