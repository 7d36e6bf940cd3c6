mod scale;

use super::*;
use crate::base::error::ErrorKind;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_ttl_is_whole_seconds_and_at_least_one() {
    let default = Duration::from_secs(30);
    for (given, seconds) in [
        (Duration::ZERO, 30),
        (Duration::from_nanos(1), 1),
        (Duration::from_millis(999), 1),
        (Duration::from_millis(1001), 2),
        (Duration::from_secs(10), 10),
        (Ttl::MAX, 366 * 24 * 3600),
    ] {
        assert_eq!(Ttl::new("lock.acquire", given, default).expect("valid").seconds(), seconds, "{given:?}");
    }
    for too_long in [Ttl::MAX + Duration::from_nanos(1), Duration::MAX] {
        let error = Ttl::new("lock.acquire", too_long, default).expect_err("absurd");
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(error.to_string().contains("ttl: "), "{error}");
    }
}

#[test]
fn a_granted_ttl_is_never_zero_and_never_overflows() {
    for granted in [i64::MIN, -1, 0, 1, i64::MAX] {
        let ttl = Ttl::granted(granted);
        assert!(ttl.seconds() >= 1 && ttl.margin() < ttl.duration(), "{granted}");
    }
}

#[test]
fn a_lease_ends_before_the_server_can_end_it() {
    for seconds in [1, 2, 10, 30, 3600] {
        let sent = SuspendAwareInstant::now();
        let ttl = Ttl(seconds);
        let until = Lease::new(7, ttl, sent, LeasePurpose::LockSession).held_until();
        let servers_end = sent.plus(ttl.duration());
        let margin = servers_end.duration_since(until);
        assert!(margin >= Duration::from_millis(50) && margin <= Duration::from_millis(500), "{seconds}: {margin:?}");
    }
}

#[test]
fn a_lease_that_was_read_as_lost_stays_lost_whatever_is_confirmed_later() {
    let now = SuspendAwareInstant::now();
    let lease = Lease::new(7, Ttl(1), now.minus(SECOND), LeasePurpose::LockSession);
    assert!(!lease.is_held());
    // Another thread has read the clock for its renewal just before the deadline.
    assert!(!lease.record_renewal(Ttl(10), now.minus(SECOND / 2), now.minus(SECOND / 2)));
    assert!(!lease.record_renewal(Ttl(10), now, now));
    assert!(!lease.is_held() && !lease.is_renewed_on_time());
}

#[test]
fn the_remaining_time_shrinks_until_the_lease_is_lost() {
    let now = SuspendAwareInstant::now();
    let lease = Lease::new(7, Ttl(10), now.minus(SECOND * 4), LeasePurpose::LockSession);
    assert!(lease.remaining() <= SECOND * 6 && lease.remaining() > Duration::ZERO);
    assert!(lease.record_renewal(Ttl(10), SuspendAwareInstant::now(), SuspendAwareInstant::now()));
    assert!(lease.remaining() > SECOND * 6);
    lease.mark_lost(LeaseEnd::Released);
    assert_eq!(lease.remaining(), Duration::ZERO);
}

#[test]
fn a_renewal_that_is_confirmed_too_late_does_not_revive() {
    let now = SuspendAwareInstant::now();
    let lease = Lease::new(7, Ttl(10), now, LeasePurpose::LockSession);
    // `is_held` was not called in between, but the lease had expired.
    assert!(!lease.record_renewal(Ttl(10), now.plus(SECOND), now.plus(11 * SECOND)));
    assert!(!lease.record_renewal(Ttl(10), now.plus(5 * SECOND), now.plus(11 * SECOND)), "nor one that was sent later");
}

#[test]
fn a_renewal_counts_from_its_sending() {
    let now = SuspendAwareInstant::now();
    let lease = Lease::new(7, Ttl(10), now, LeasePurpose::LockSession);
    let first = lease.held_until();
    assert!(lease.record_renewal(Ttl(10), now.plus(3 * SECOND), now.plus(8 * SECOND)));
    assert_eq!(lease.held_until(), first.plus(3 * SECOND));
}

#[test]
fn a_renewal_is_overdue_before_the_lease_is_lost() {
    let now = SuspendAwareInstant::now();
    let lease = Lease::new(7, Ttl(10), now.minus(6 * SECOND), LeasePurpose::LockSession);
    assert!(lease.is_held() && !lease.is_renewed_on_time());
}

#[tokio::test]
async fn a_loss_wakes_all_waiters_and_keeps_the_first_reason() {
    let lease = Lease::new(7, Ttl(10), SuspendAwareInstant::now(), LeasePurpose::LockSession);
    let waiters: Vec<_> = (0..3)
        .map(|_| {
            tokio::spawn({
                let lease = lease.clone();
                async move { lease.lost().await }
            })
        })
        .collect();
    lease.mark_lost(LeaseEnd::Released);
    lease.mark_lost(LeaseEnd::Expired);
    for waiter in waiters {
        waiter.await.expect("woken");
    }
    assert_eq!((lease.is_held(), lease.why_ended()), (false, Some(LeaseEnd::Released)));
}

#[test]
fn a_confirmation_holds_a_lease_only_for_as_long_as_etcd_keeps_it() {
    let now = SuspendAwareInstant::now();
    let lease = Lease::new(1, Ttl(10), now, LeasePurpose::LockSession);
    let (first_deadline, sent) = (lease.held_until(), now.plus(8 * SECOND));
    assert!(!lease.record_confirmation(now.plus(9 * SECOND), sent, sent));
    assert_eq!(lease.held_until(), first_deadline);
    assert!(lease.record_confirmation(now.plus(12 * SECOND), sent, sent));
    assert_eq!(lease.held_until(), first_deadline.plus(2 * SECOND));
    assert_eq!(lease.overdue_at(), lease.held_until(), "the timer for the loss is not late");
}
