//! The actual history of an election, replayed from etcd with `etcd_client`. Tests compare it with what observers saw.

use std::collections::BTreeMap;

use crate::fixtures::WAIT_TIMEOUT;
use etcd_client::{EventType, WatchOptions};
use tokio::time::timeout;

/// The fencing token and identity of a leader; None if there is no leader.
pub type TokenAndIdentity = Option<(i64, String)>;

/// The history of an election, and of a journal key that its leaders write.
pub struct History {
    /// The leaders in order. The first entry is None.
    pub leaders: Vec<TokenAndIdentity>,
    /// The fencing tokens that were written to the journal, each with that of the actual leader at the revision of the
    /// write.
    pub journal: Vec<(i64, Option<i64>)>,
}

impl History {
    /// Replays all events since the store was created. Nothing may have been compacted. `queue` is the prefix of the
    /// candidates' keys, and `journal` is the key to which leaders write their fencing tokens.
    pub async fn replay(etcd: &etcd_client::Client, queue: &str, journal: &str) -> History {
        const END: &str = "/end-of-history";
        etcd.kv_client().put(END, "", None).await.expect("the end marker is written");
        let options = WatchOptions::new().with_all_keys().with_start_revision(1);
        let mut stream = etcd.watch_client().watch("", Some(options)).await.expect("a plain watch");
        let mut history = History { leaders: vec![None], journal: Vec::new() };
        let mut candidates: BTreeMap<i64, (Vec<u8>, String)> = BTreeMap::new();
        loop {
            let message =
                timeout(WAIT_TIMEOUT, stream.message()).await.expect("in time").expect("readable").expect("open");
            for event in message.events() {
                let kv = event.kv().expect("a key");
                let value = String::from_utf8_lossy(kv.value()).into_owned();
                if kv.key() == END.as_bytes() {
                    return history;
                }
                if kv.key() == journal.as_bytes() {
                    let leader = candidates.keys().next().copied();
                    history.journal.push((value.parse().expect("a token"), leader));
                }
                if kv.key().strip_prefix(queue.as_bytes()).is_none_or(|name| name.contains(&b'/')) {
                    continue;
                }
                candidates.retain(|_, (key, _)| key != kv.key());
                if event.event_type() == EventType::Put {
                    candidates.insert(kv.create_revision(), (kv.key().to_vec(), value));
                }
                let leader = candidates.first_key_value().map(|(token, (_, identity))| (*token, identity.clone()));
                if history.leaders.last() != Some(&leader) {
                    history.leaders.push(leader);
                }
            }
        }
    }

    /// Checks that an observer saw leaders in the right order, and the last one. Returns how many it missed.
    ///
    /// # Panics
    /// If the order is wrong, or if the observer does not know the last leader.
    pub fn verify(&self, observer: &str, seen: &[TokenAndIdentity]) -> usize {
        let mut leaders = self.leaders.iter();
        for (n, observed) in seen.iter().enumerate() {
            assert!(
                leaders.any(|leader| leader == observed),
                "{observer} saw {observed:?} after {:?}\n{:?}",
                &seen[..n],
                self.leaders
            );
        }
        assert_eq!(seen.last(), self.leaders.last(), "{observer}: the final state");
        let missed = self.leaders.len() - seen.len();
        println!("{observer} has missed {missed} of {}", self.leaders.len());
        missed
    }
}
