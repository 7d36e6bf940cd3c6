use proptest::prelude::*;

use super::*;

const QUEUE: &str = "/q/";

fn contender(place: usize, mode: LockMode) -> KeyValue {
    let (key, revision) = (format!("{}{place:x}", mode.key_prefix(QUEUE)).into_bytes(), place as i64 + 2);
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
        let queue: Vec<_> = modes.iter().enumerate().map(|(place, mode)| contender(place, *mode)).collect();
        let mut holders = Vec::new();
        for (place, mode) in modes.iter().enumerate() {
            prop_assert_eq!(LockMode::from_key_value(&queue[place].key[QUEUE.len()..], &queue[place].value), *mode);
            let holds = mode.blockers(QUEUE, queue[..place].to_vec()).is_empty();
            prop_assert_eq!(holds, mode.holds_at(place, modes[..place].contains(&LockMode::Exclusive)));
            holders.extend(holds.then_some(*mode));
        }
        prop_assert!(!holders.is_empty());
        prop_assert!(holders.len() == 1 || !holders.contains(&LockMode::Exclusive));
        for (earlier, holder) in holders.iter().enumerate() {
            if let LockMode::Limited(limit) = holder {
                prop_assert!(earlier < *limit as usize);
            }
        }
    }
}
