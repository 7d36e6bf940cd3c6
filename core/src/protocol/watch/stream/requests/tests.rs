use super::*;

#[tokio::test(start_paused = true)]
async fn a_creation_is_not_overdue_while_etcd_answers_earlier_ones() {
    let answered_until = |last: i64| move |id| Some(id <= last);
    let mut requests = Requests::default();
    for id in 1..=3 {
        requests.push(Request::Create(id));
    }
    for id in 1..=2 {
        tokio::time::advance(STREAM_TIMEOUT.saturating_sub(Duration::from_secs(1))).await;
        assert!(!requests.next_creation_deadline(answered_until(id - 1)).has_passed(), "before response {id}");
        assert_eq!(requests.next_creation_deadline(answered_until(id)), Deadline::after(STREAM_TIMEOUT));
    }
    tokio::time::advance(STREAM_TIMEOUT).await;
    assert!(requests.next_creation_deadline(answered_until(2)).has_passed(), "the third one gets no response");
}
