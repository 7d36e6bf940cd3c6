use proptest::prelude::*;

use super::*;

const QUEUE: &str = "/q/";

fn contender(index: usize, mode: LockMode) -> KeyValue {
    let (key, revision) = (format!("{}{index:x}", mode.key_prefix(QUEUE)).into_bytes(), index as i64 + 2);
    KeyValue {
        key,
        value: mode.contender_value(),
        create_revision: revision,
        mod_revision: revision,
        version: 1,
        lease: 1,
    }
}

proptest! {
    #[test]
    fn waiters_and_listings_agree_on_holders_that_may_hold_together(
        modes in prop::collection::vec(
            prop_oneof![1 => Just(LockMode::Exclusive), 2 => Just(LockMode::Shared), 6 => (2..5_u32).prop_map(LockMode::Limited)],
            1..12,
        ),
    ) {
        let queue: Vec<_> = modes.iter().enumerate().map(|(index, mode)| contender(index, *mode)).collect();
        let mut holders = Vec::new();
        for (index, mode) in modes.iter().enumerate() {
            prop_assert_eq!(LockMode::from_key_value(&queue[index].key[QUEUE.len()..], &queue[index].value), *mode);
            let holds = mode.blockers(QUEUE, queue[..index].to_vec()).is_empty();
            prop_assert_eq!(holds, mode.holds_at(index, modes[..index].contains(&LockMode::Exclusive)));
            holders.extend(holds.then_some(*mode));
        }
        prop_assert!(!holders.is_empty());
        prop_assert!(holders.len() == 1 || !holders.contains(&LockMode::Exclusive));
        for (holders_ahead, holder) in holders.iter().enumerate() {
            if let LockMode::Limited(limit) = holder {
                prop_assert!(holders_ahead < *limit as usize);
            }
        }
    }
}
