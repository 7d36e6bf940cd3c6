use std::collections::HashSet;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

/// How a server numbers its watches.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Server {
    /// With the ids that we request.
    Etcd,
    /// From 0, as the gRPC proxy does.
    Proxy,
}

/// What a server does with one request to create a watch.
#[derive(Clone, Copy, Debug)]
enum Outcome {
    Created,
    /// Refused, without naming the watch.
    Refused,
    /// Created, but never answered, or only after it was abandoned.
    Silent {
        answered_late: bool,
    },
}

fn outcome() -> impl Strategy<Value = Outcome> {
    prop_oneof![
        6 => Just(Outcome::Created),
        1 => Just(Outcome::Refused),
        1 => any::<bool>().prop_map(|answered_late| Outcome::Silent { answered_late }),
    ]
}

fn created(watch_id: i64) -> WatchResponse {
    WatchResponse { watch_id, created: true, ..WatchResponse::default() }
}

fn refusal() -> WatchResponse {
    WatchResponse {
        watch_id: -1,
        created: true,
        canceled: true,
        cancel_reason: "no".into(),
        ..WatchResponse::default()
    }
}

fn event(watch_id: i64) -> WatchResponse {
    WatchResponse { watch_id, ..WatchResponse::default() }
}

proptest! {
    /// Whatever the order of the responses, each watch gets its own events, and none waits forever.
    #[test]
    fn responses_in_any_order_reach_their_own_watches(
        server in prop_oneof![Just(Server::Etcd), Just(Server::Proxy)],
        outcomes in vec(outcome(), 1..30),
        picks in vec(any::<prop::sample::Index>(), 400),
    ) {
        let mut ids = WatchIds::default();
        let mut picks = picks.into_iter();
        let mut pick = |count: usize| picks.next().map_or(0, |pick| pick.index(count));
        let mut unsent: VecDeque<_> = (FIRST_ID..).zip(outcomes).collect();
        let (mut responses, mut late, mut proxy_ids) = (Vec::new(), Vec::new(), 0..);
        let (mut waiting, mut ended) = (VecDeque::new(), HashSet::new());
        while !unsent.is_empty() || !waiting.is_empty() {
            if ids.may_create() && !unsent.is_empty() && (responses.is_empty() || pick(2) == 0) {
                let (ours, outcome) = unsent.pop_front().expect("not empty");
                ids.sent(ours);
                waiting.push_back(ours);
                let mut number = || if server == Server::Etcd { ours } else { proxy_ids.next().expect("endless") };
                match outcome {
                    Outcome::Created => responses.push((number(), Some(ours))),
                    Outcome::Refused => responses.push((-1, None)),
                    Outcome::Silent { answered_late } => late.extend(Some((number(), ours)).filter(|_| answered_late)),
                }
            } else if !responses.is_empty() {
                let (number, owner) = responses.swap_remove(pick(responses.len()));
                let matched_id = ids.id_of_response(&if number < 0 { refusal() } else { created(number) });
                if let Some(owner) = owner.filter(|owner| waiting.contains(owner)) {
                    prop_assert_eq!(matched_id, Some(owner));
                    prop_assert_eq!(ids.id_of_response(&event(number)), Some(owner));
                    prop_assert_eq!(ids.server_id(owner), Some(number));
                    waiting.retain(|id| *id != owner);
                }
            } else {
                // The timeout of the oldest one has passed. Its response may come after that.
                let abandoned = waiting.pop_front().expect("a creation without a response");
                ids.give_up(abandoned);
                ended.insert(abandoned);
                if let Some(at) = late.iter().position(|(_, ours)| *ours == abandoned) {
                    let (number, _) = late.remove(at);
                    let matched_id = ids.id_of_response(&created(number)).expect("it must be cancelled");
                    prop_assert!(!waiting.contains(&matched_id));
                    prop_assert_eq!(ids.server_id(matched_id), Some(number));
                }
            }
            while let Some((refused, _)) = ids.next_refusal() {
                prop_assert!(waiting.contains(&refused));
                waiting.retain(|id| *id != refused);
            }
        }
    }
}

#[test]
fn only_a_server_that_uses_our_ids_gets_several_creations_at_once() {
    let (mut etcd, mut proxy) = (WatchIds::default(), WatchIds::default());
    for ids in [&mut etcd, &mut proxy] {
        ids.sent(FIRST_ID);
        assert!(!ids.may_create());
    }
    etcd.id_of_response(&created(FIRST_ID));
    etcd.sent(FIRST_ID + 1);
    assert!(etcd.may_create());
    proxy.id_of_response(&created(0));
    proxy.sent(FIRST_ID + 1);
    assert!(!proxy.may_create());
}

#[test]
fn an_unsolicited_response_is_ignored() {
    let mut ids = WatchIds::default();
    assert_eq!(ids.id_of_response(&created(7)), None);
    assert_eq!(ids.id_of_response(&refusal()), None);
    assert_eq!(ids.next_refusal(), None);
    assert_eq!(ids.id_of_response(&event(7)), None);
}

#[test]
fn the_late_response_to_an_abandoned_creation_is_not_mistaken_for_the_next_one() {
    let mut ids = WatchIds::default();
    ids.sent(FIRST_ID);
    ids.give_up(FIRST_ID);
    ids.sent(FIRST_ID + 1);
    let late = ids.id_of_response(&created(0)).expect("the server has a watch that must be cancelled");
    assert!(late < FIRST_ID, "no watch of ours");
    assert_eq!(ids.id_of_response(&created(1)), Some(FIRST_ID + 1));
}
