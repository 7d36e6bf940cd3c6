//! Lease keep-alive streams determine the preferred endpoint, and watch streams move there.

use super::*;

const HERE: EndpointId = EndpointId(1);
const THERE: EndpointId = EndpointId(2);

/// The values for the parameter `is_keep_alive` of `stream_opened`.
const KEEP_ALIVE: bool = true;
const WATCH: bool = false;

/// Whether a watch stream at [`HERE`] would move to another endpoint.
async fn moves(affinity: &StreamAffinity) -> bool {
    tokio::time::timeout(MOVE_DELAY * 2, affinity.wait_until_other_endpoint_preferred(HERE, MOVE_DELAY)).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn watches_follow_the_keep_alives_once_these_are_answered() {
    let affinity = StreamAffinity::default();
    affinity.stream_opened(HERE, WATCH);
    affinity.keep_alive_opened();
    affinity.stream_opened(HERE, KEEP_ALIVE);
    affinity.renewal_answered(HERE);
    assert!(!moves(&affinity).await);
    affinity.keep_alive_closed(Some(HERE));
    affinity.keep_alive_opened();
    affinity.stream_opened(THERE, KEEP_ALIVE);
    assert!(!moves(&affinity).await, "no renewal was answered there");
    affinity.renewal_answered(THERE);
    assert!(moves(&affinity).await);
    affinity.stream_opened(HERE, WATCH);
    assert_eq!(affinity.endpoint(), Some(THERE), "a watch that could not follow changes nothing");
    affinity.keep_alive_closed(Some(THERE));
    assert!(!moves(&affinity).await, "no renewal has confirmed an endpoint");
    affinity.stream_opened(HERE, WATCH);
    assert_eq!(affinity.endpoint(), Some(HERE));
}

#[tokio::test(start_paused = true)]
async fn of_several_keep_alives_the_one_that_is_answered_first_decides_until_it_ends() {
    let affinity = StreamAffinity::default();
    affinity.keep_alive_opened();
    affinity.keep_alive_opened();
    affinity.stream_opened(HERE, KEEP_ALIVE);
    affinity.stream_opened(THERE, KEEP_ALIVE);
    affinity.renewal_answered(HERE);
    affinity.renewal_answered(THERE);
    assert_eq!(affinity.endpoint(), Some(HERE));
    assert!(!moves(&affinity).await);
    affinity.keep_alive_closed(Some(HERE));
    assert!(!moves(&affinity).await, "no renewal was answered elsewhere since");
    affinity.renewal_answered(THERE);
    assert!(moves(&affinity).await);
}

#[tokio::test(start_paused = true)]
async fn watches_stay_if_the_keep_alives_return_within_the_move_delay() {
    let affinity = StreamAffinity::default();
    affinity.keep_alive_opened();
    affinity.stream_opened(THERE, KEEP_ALIVE);
    affinity.renewal_answered(THERE);
    let comes_back = async {
        tokio::time::sleep(MOVE_DELAY / 2).await;
        affinity.stream_opened(HERE, KEEP_ALIVE);
        affinity.renewal_answered(HERE);
    };
    let (has_moved, ()) = tokio::join!(moves(&affinity), comes_back);
    assert!(!has_moved);
}
