use super::*;

const TIMEOUT: Duration = Duration::from_secs(8);

/// The size after a first page whose keys and values have `bytes` each.
fn after_first_page(bytes: usize, took: Duration) -> PageSize {
    let mut size = PageSize::new(TIMEOUT);
    let kv =
        KeyValue { key: Vec::new(), value: vec![0; bytes], create_revision: 1, mod_revision: 1, version: 1, lease: 0 };
    size.record_page(&vec![kv; 1000], took);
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
fn a_large_page_that_misses_its_deadline_is_read_again_once_as_a_small_one() {
    let late = Error::new(ErrorKind::DeadlineExceeded, "test");
    let mut size = after_first_page(100, Duration::ZERO);
    assert!(size.reduce_after(&late));
    assert_eq!(size.limit(), MIN_KEYS);
    assert!(!size.reduce_after(&late));
    assert!(!after_first_page(100, Duration::ZERO).reduce_after(&Error::new(ErrorKind::Unavailable, "test")));
}
