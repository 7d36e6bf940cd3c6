//! The best endpoints are used in turn; the streams of a client stay at one endpoint.

use std::sync::Arc;

use proptest::prelude::*;

use super::{EndpointId, Picker, best};
use crate::base::client_config::{Address, ClientConfig};
use crate::transport::endpoints::endpoint::Endpoint;
use crate::transport::endpoints::health::HealthSignal;
use crate::transport::endpoints::shared_state::SharedState;
use crate::transport::endpoints::traffic_class::TrafficClass;
use crate::transport::http2::target::ConnectionSettings;
use crate::transport::token::Tokens;

pub(in crate::transport) fn endpoints(count: u32) -> Vec<Arc<Endpoint>> {
    picker(count).all().to_vec()
}

fn picker(count: u32) -> Picker {
    let shared = SharedState::new(Tokens::new(None), Vec::new(), std::time::Duration::ZERO);
    let settings = ConnectionSettings::new(&ClientConfig::new(["127.0.0.1:1"]), None);
    let endpoint = |id| {
        let address = Address::parse(&format!("127.0.0.1:{}", 10_000 + id), false).unwrap();
        let target = settings.target(&address).unwrap();
        Endpoint::new(EndpointId(id), address, target, Arc::clone(&shared))
    };
    let picker = Picker::new(Arc::clone(&shared));
    picker.add(&(0..count).map(endpoint).collect::<Vec<_>>());
    picker
}

fn picks(picker: &Picker, class: TrafficClass, avoid: &[EndpointId], times: usize) -> Vec<u32> {
    (0..times).map(|_| picker.pick(class, avoid).unwrap().id().0).collect()
}

#[tokio::test]
async fn requests_use_round_robin() {
    let picker = picker(3);
    let mut seen = picks(&picker, TrafficClass::Unary, &[], 9);
    assert_eq!(seen[..3], seen[3..6]);
    seen.sort_unstable();
    assert_eq!(seen, [0, 0, 0, 1, 1, 1, 2, 2, 2]);
}

#[tokio::test]
async fn an_endpoint_that_is_down_or_avoided_is_the_last_resort() {
    let picker = picker(2);
    let all = picker.all();
    all[0].report(HealthSignal::Unreachable);
    assert_eq!(picks(&picker, TrafficClass::Unary, &[], 4), [1; 4]);
    assert_eq!(picks(&picker, TrafficClass::Unary, &[EndpointId(1)], 4), [0; 4]);
    all[1].report(HealthSignal::Unreachable);
    assert_eq!(picks(&picker, TrafficClass::Unary, &[], 4).len(), 4, "there is always an endpoint to try");
    assert!(self::picker(0).pick(TrafficClass::Unary, &[]).is_none());
}

#[tokio::test]
async fn watches_and_keep_alives_share_an_endpoint_until_it_is_down() {
    let picker = picker(3);
    let all = picker.all();
    let preferred = picks(&picker, TrafficClass::Watch, &[], 1)[0];
    picks(&picker, TrafficClass::Unary, &[], 5);
    assert_eq!(picks(&picker, TrafficClass::KeepAlive, &[], 4), [preferred; 4]);
    assert_eq!(picker.pick_stream_endpoint(&[]).unwrap().id().0, preferred);
    assert_ne!(picker.pick_stream_endpoint(&[EndpointId(preferred)]).unwrap().id().0, preferred);
    assert_eq!(picks(&picker, TrafficClass::Watch, &[], 1), [preferred], "a request does not move the streams");
    all[preferred as usize].report(HealthSignal::Unreachable);
    let next = picks(&picker, TrafficClass::KeepAlive, &[], 1)[0];
    assert_ne!(next, preferred);
    assert_eq!(picks(&picker, TrafficClass::Watch, &[], 4), [next; 4]);
}

#[tokio::test]
async fn a_client_without_streams_keeps_a_random_endpoint_open_until_it_is_down() {
    let kept = |picker: &Picker| picker.pick_for_probe().unwrap().id().0;
    let choices: std::collections::BTreeSet<_> = (0..100).map(|_| kept(&picker(3))).collect();
    assert_eq!(choices.len(), 3);

    let picker = picker(3);
    let first = kept(&picker);
    picks(&picker, TrafficClass::Unary, &[], 5);
    assert!((0..20).all(|_| kept(&picker) == first));
    picker.all()[first as usize].report(HealthSignal::Unreachable);
    let second = kept(&picker);
    assert!(second != first && (0..20).all(|_| kept(&picker) == second));
}

#[tokio::test]
async fn requests_prefer_the_endpoint_that_has_reported_a_new_leader_although_it_was_silent() {
    let picker = picker(3);
    let all = picker.all();
    let report = |index: usize, raft_term| {
        all[index].record_header(&etcd_client::proto::PbResponseHeader { raft_term, ..Default::default() });
    };
    all[1].report(HealthSignal::RequestSilent);
    report(1, 2);
    assert!(!picks(&picker, TrafficClass::Unary, &[], 6).contains(&1), "the first term is no election");
    report(1, 3);
    assert_eq!(picks(&picker, TrafficClass::Unary, &[], 6), [1; 6]);
    all[1].report(HealthSignal::Unreachable);
    assert!(!picks(&picker, TrafficClass::Unary, &[], 6).contains(&1));
}

proptest! {
    #[test]
    fn the_lowest_rank_wins_and_equal_ranks_rotate(
        ranks in prop::collection::vec(0u8..3, 1..8),
        start in any::<usize>(),
    ) {
        let chosen = best(ranks.len(), start, |index| ranks[index]).unwrap();
        let lowest = *ranks.iter().min().unwrap();
        prop_assert_eq!(ranks[chosen], lowest);
        let reached: std::collections::BTreeSet<_> =
            (0..ranks.len()).filter_map(|start| best(ranks.len(), start, |index| ranks[index])).collect();
        prop_assert_eq!(reached.len(), ranks.iter().filter(|rank| **rank == lowest).count());
    }
}
