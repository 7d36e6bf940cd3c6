//! Passes a large page on in parts, so that parsing it does not delay the renewals on the same thread.

use super::KeyValue;

/// Parsing this much YAML or JSON takes some milliseconds.
const MAX_PART_BYTES: usize = 256 << 10;

/// Calls `on_part` with all keys in their order, and lets other tasks run between two calls.
pub(super) async fn pass_in_parts(page: Vec<KeyValue>, on_part: &mut impl FnMut(Vec<KeyValue>)) {
    if first_part(&page) == page.len() {
        return on_part(page);
    }
    let mut rest = page.into_iter();
    while let count @ 1.. = first_part(rest.as_slice()) {
        on_part(rest.by_ref().take(count).collect());
        tokio::task::yield_now().await;
    }
}

/// The number of keys in the first part.
fn first_part(kvs: &[KeyValue]) -> usize {
    let mut bytes = 0;
    let is_full = |kv: &KeyValue| {
        bytes += kv.key.len() + kv.value.len();
        bytes >= MAX_PART_BYTES
    };
    kvs.iter().position(is_full).map_or(kvs.len(), |last| last + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn other_tasks_run_between_the_parts_of_a_large_page() {
        let value = vec![0; MAX_PART_BYTES / 2];
        let kv = |n: u8| KeyValue {
            key: vec![n],
            value: value.clone(),
            create_revision: 1,
            mod_revision: 1,
            version: 1,
            lease: 0,
        };
        let other_task = tokio::spawn(async {});
        let mut parts = Vec::new();
        let mut on_part = |part: Vec<KeyValue>| {
            parts.push((part.iter().map(|kv| kv.key[0]).collect::<Vec<_>>(), other_task.is_finished()));
        };
        pass_in_parts((0..5).map(kv).collect(), &mut on_part).await;
        assert_eq!(parts, [(vec![0, 1], false), (vec![2, 3], true), (vec![4], true)]);
    }
}
