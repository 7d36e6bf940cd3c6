use std::sync::Arc;
use std::time::Duration;

use super::*;
use crate::kv_client::Range;
use crate::monitoring::WatchMetrics;
use crate::watch::buffer::Buffer;
use crate::watch::cursor::Cursor;
use crate::watch::target::Target;
use crate::watch::{Delivery, Staleness};
use crate::wire::WatchResponse;

fn subscription(id: i64) -> Subscription {
    let (prev_kv, needs_snapshot) = (false, false);
    let target = Target::new(
        Range::key("k"),
        prev_kv,
        Delivery::NewestState,
        Staleness::new(needs_snapshot),
        WatchMetrics::default(),
    );
    Subscription::new(id, Cursor::new(1), Arc::new(Buffer::new(None, Arc::new(target))), None, None)
}

#[tokio::test(start_paused = true)]
async fn a_creation_is_not_overdue_while_etcd_answers_earlier_ones() {
    let mut watches = HashMap::from([1, 2, 3].map(|id| (id, subscription(id))));
    let mut requests = Requests::default();
    for id in 1..=3 {
        requests.push(Request::Create(id));
    }
    for id in 1..=2 {
        tokio::time::advance(OPEN_TIMEOUT.saturating_sub(Duration::from_secs(1))).await;
        assert!(!requests.next_creation_deadline(&watches).has_passed(), "before response {id}");
        let created = WatchResponse { created: true, ..WatchResponse::default() };
        watches.get_mut(&id).expect("a watch").handle_response(created);
        assert_eq!(requests.next_creation_deadline(&watches), Deadline::after(OPEN_TIMEOUT));
    }
    tokio::time::advance(OPEN_TIMEOUT).await;
    assert!(requests.next_creation_deadline(&watches).has_passed(), "the third one gets no response");
}
