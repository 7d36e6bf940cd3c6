use super::*;

const TIMEOUT: Duration = Duration::from_secs(8);

fn page(keys: u32, bytes: usize) -> Vec<KeyValue> {
    let kv =
        KeyValue { key: Vec::new(), value: vec![0; bytes], create_revision: 1, mod_revision: 1, version: 1, lease: 0 };
    vec![kv; keys as usize]
}

/// The size after a first page whose keys and values have `bytes` each.
fn after_first_page(bytes: usize, took: Duration) -> PageSize {
    let mut size = PageSize::new(TIMEOUT);
    size.record_page(&page(1000, bytes), took);
    size
}

#[test]
fn a_page_is_limited_by_its_growth_its_bytes_and_its_time() {
    assert_eq!(after_first_page(0, Duration::ZERO).limit(), 10_000);
    assert_eq!(after_first_page(1024, Duration::from_millis(5)).limit(), 8192);
    assert_eq!(after_first_page(100, Duration::from_millis(250)).limit(), 4000);
    assert_eq!(after_first_page(100, TIMEOUT).limit(), MIN_KEYS);
}

#[test]
fn pages_of_large_values_have_fewer_keys_but_at_least_a_mebibyte() {
    assert_eq!(after_first_page(16 << 10, Duration::ZERO).limit(), 512);
    assert_eq!(after_first_page(16 << 10, 100 * TIMEOUT).limit(), 64);
}

#[test]
fn pages_of_mixed_values_double_up_to_4000_keys_or_a_sixteenth_of_the_range() {
    for (count, expected) in [(20_000, [2000, 4000, 4000, 4000]), (160_000, [2000, 4000, 8000, 10_000])] {
        let mut size = PageSize::new(TIMEOUT);
        size.expect_mixed_values(count);
        let limits = [(); 4].map(|()| {
            size.record_page(&page(size.limit(), 10), Duration::ZERO);
            size.limit()
        });
        assert_eq!(limits, expected);
    }
}

#[test]
fn a_large_page_that_misses_its_deadline_is_read_again_once_as_a_small_one() {
    let late = Error::new(ErrorKind::DeadlineExceeded, "test");
    let mut size = after_first_page(100, Duration::ZERO);
    assert!(size.reduce_after(&late));
    assert_eq!(size.limit(), MIN_KEYS);
    assert!(!size.reduce_after(&late));
    assert!(!after_first_page(100, Duration::ZERO).reduce_after(&Error::new(ErrorKind::Unavailable, "test")));
}
