use super::*;

fn at(seconds: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::ZERO.plus(Duration::from_secs(seconds))
}

/// The address of a name, with this many connections.
fn connected(connections: u32) -> ConnectionHistory {
    let mut history = ConnectionHistory::default();
    history.record_listing(at(1));
    (0..connections).for_each(|_| assert!(!history.record_connection(at(1))));
    history
}

#[test]
fn only_an_abrupt_end_loses_a_member() {
    for ending in [Ending::ByClient, Ending::Announced, Ending::Unresponsive] {
        assert_eq!(connected(1).record_end(ending, true), Member::Unchanged);
    }
    assert_eq!(connected(1).record_end(Ending::Abrupt, true), Member::Lost);
}

#[test]
fn a_member_that_stays_down_is_lost_at_its_first_refusal_only() {
    let mut history = connected(1);
    history.record_end(Ending::ByClient, true);
    assert_eq!(history.record_refusal(), Member::Lost);
    assert_eq!(history.record_refusal(), Member::Unchanged);
    history.record_connection(at(2));
    assert_eq!(history.record_end(Ending::Abrupt, false), Member::Unchanged, "a proxy without a backend");
}

#[test]
fn an_address_needs_a_listing_a_minute_after_its_reconnection() {
    let mut history = connected(1);
    history.record_end(Ending::Announced, true);
    assert_eq!(history.unconfirmed_since(), None);
    assert!(history.record_connection(at(100)));
    assert_eq!((history.is_listed(), history.unconfirmed_since()), (false, Some(at(100))));
    history.record_listing(at(159));
    assert_eq!((history.is_listed(), history.unconfirmed_since()), (true, Some(at(100))));
    history.record_listing(at(160));
    assert_eq!(history.unconfirmed_since(), None);
}

#[test]
fn an_address_stays_confirmed_while_a_connection_lasts_or_if_the_client_closes_the_last() {
    let mut history = connected(2);
    history.record_end(Ending::Abrupt, true);
    history.record_end(Ending::ByClient, true);
    assert!(!history.record_connection(at(100)));
    assert_eq!((history.is_listed(), history.unconfirmed_since()), (true, None));
}

#[test]
fn an_ip_address_needs_no_confirmation() {
    let mut history = ConnectionHistory::default();
    history.record_refusal();
    history.record_connection(at(100));
    assert_eq!((history.is_listed(), history.unconfirmed_since()), (true, None));
}
