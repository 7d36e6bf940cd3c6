//! A majority of the client's addresses chooses the cluster id that the client accepts, and a single member of another
//! cluster never takes over.

use proptest::prelude::*;

use super::*;

const OURS: u64 = 7;
const OTHER: u64 = 9;

fn at(millis: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::ZERO.plus(Duration::from_millis(10_000 + millis))
}

fn vote(addresses: u32) -> ClusterVote {
    let mut vote = ClusterVote::new(Duration::from_secs(5));
    (0..addresses).for_each(|address| vote.add(address));
    vote
}

/// A vote in which the first `answering` addresses have reported our cluster.
fn decided(addresses: u32, answering: u32) -> ClusterVote {
    let mut vote = vote(addresses);
    (0..answering).for_each(|address| vote.record_answer(address, OURS, at(0)));
    assert_eq!(vote.count_votes(at(500)), Outcome::Chosen(OURS));
    vote
}

fn keep_reporting(vote: &mut ClusterVote, address: u32, id: u64) {
    (5..=10).for_each(|step| vote.record_answer(address, id, at(step * 200)));
}

#[test]
fn a_member_of_another_cluster_that_answers_first_is_outvoted() {
    let mut vote = vote(3);
    vote.record_answer(0, OTHER, at(0));
    assert_eq!(vote.count_votes(at(0)), Outcome::Wait(at(500)));
    vote.record_answer(1, OURS, at(100));
    assert_eq!(vote.count_votes(at(100)), Outcome::Wait(at(500)));
    vote.record_answer(2, OURS, at(400));
    assert_eq!(vote.count_votes(at(400)), Outcome::Chosen(OURS));
}

#[test]
fn the_vote_does_not_wait_for_an_address_that_cannot_change_the_result_or_has_just_failed() {
    let mut three = vote(3);
    (0..2).for_each(|address| three.record_answer(address, OURS, at(0)));
    assert_eq!(three.count_votes(at(0)), Outcome::Chosen(OURS));

    for (failed_at, outcome) in [(1900, Outcome::Chosen(OURS)), (0, Outcome::Wait(at(2500)))] {
        let mut two = vote(2);
        two.record_failure(1, at(failed_at));
        two.record_answer(0, OURS, at(2000));
        assert_eq!(two.count_votes(at(2000)), outcome);
    }
}

#[test]
fn a_tie_lasts_until_another_address_answers() {
    let mut vote = vote(3);
    vote.record_answer(0, OTHER, at(0));
    vote.record_answer(1, OURS, at(0));
    assert_eq!((vote.count_votes(at(500)), vote.chosen()), (Outcome::NoMajority(vec![OURS, OTHER]), None));
    vote.record_answer(2, OURS, at(3000));
    assert_eq!(vote.count_votes(at(3000)), Outcome::Chosen(OURS));
}

#[test]
fn a_response_without_an_id_does_not_vote() {
    let mut vote = vote(3);
    (0..2).for_each(|address| vote.record_answer(address, UNKNOWN_CLUSTER, at(0)));
    assert_eq!(vote.count_votes(at(500)), Outcome::Chosen(UNKNOWN_CLUSTER));
    vote.record_answer(2, OURS, at(600));
    assert_eq!(vote.count_votes(at(600)), Outcome::Chosen(OURS));
}

#[test]
fn another_cluster_takes_over_when_most_addresses_keep_reporting_it() {
    let mut vote = decided(3, 3);
    keep_reporting(&mut vote, 0, OTHER);
    assert_eq!(vote.count_votes(at(2000)), Outcome::Chosen(OURS));
    keep_reporting(&mut vote, 1, OTHER);
    assert_eq!(vote.count_votes(at(2000)), Outcome::Replaced { old: OURS, new: OTHER });
    assert_eq!(vote.count_votes(at(2000)), Outcome::Chosen(OTHER));
}

#[test]
fn our_cluster_does_not_replace_itself() {
    let mut vote = decided(1, 1);
    keep_reporting(&mut vote, 0, OURS);
    assert_eq!(vote.count_votes(at(2000)), Outcome::Chosen(OURS));
}

#[test]
fn an_address_that_has_never_answered_does_not_prevent_a_takeover() {
    let mut vote = decided(2, 1);
    keep_reporting(&mut vote, 0, OTHER);
    assert_eq!(vote.count_votes(at(2000)), Outcome::Replaced { old: OURS, new: OTHER });
}

#[test]
fn one_address_that_reaches_both_clusters_in_turn_stays_with_ours() {
    let mut vote = decided(1, 1);
    // Two cases: many connections in a short time, and a few in a long time.
    for (start, connections, pause) in [(1000, 20, 10), (2000, 5, 2000), (20_000, 5, 2000)] {
        for now in (0..connections).map(|connection| at(start + connection * pause)) {
            vote.record_answer(0, OTHER, now);
            assert_eq!(vote.count_votes(now), Outcome::Chosen(OURS));
        }
        vote.record_response_from_our_cluster(0, at(start + connections * pause));
    }
}

proptest! {
    #[test]
    fn one_foreign_member_of_three_never_takes_over(events in prop::collection::vec((0u32..3, any::<bool>()), 1..60)) {
        let mut vote = decided(3, 3);
        for (second, (address, is_answering)) in (1..).zip(events) {
            let now = at(second * 1000);
            match is_answering {
                true => vote.record_answer(address, if address == 0 { OTHER } else { OURS }, now),
                false => vote.record_failure(address, now),
            }
            prop_assert_eq!(vote.count_votes(now), Outcome::Chosen(OURS));
        }
    }
}
