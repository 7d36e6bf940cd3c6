use super::*;

#[tokio::test(start_paused = true)]
async fn a_deadline_is_absolute() {
    let deadline = Deadline::after(Duration::from_secs(2));
    tokio::time::advance(Duration::from_secs(1)).await;
    assert_eq!(deadline.remaining(), Some(Duration::from_secs(1)));
    assert!(!deadline.has_passed());
    assert_eq!(deadline.run_within(std::future::pending::<()>()).await, Err(Elapsed));
    assert!(deadline.has_passed());
}

#[tokio::test(start_paused = true)]
async fn the_earlier_deadline_applies_and_a_huge_one_is_never() {
    let soon = Deadline::after(Duration::from_millis(5));
    let late = Deadline::after(Duration::from_secs(5));
    assert_eq!(Deadline::NEVER.min(soon), soon);
    assert_eq!(late.min(soon), soon);
    assert_eq!(Deadline::NEVER.remaining(), None);
    assert_eq!(Deadline::after(Duration::MAX), Deadline::NEVER);
}

#[test]
fn suspend_aware_time_runs_forward_and_saturates() {
    let earlier = SuspendAwareInstant::now();
    assert!(earlier > SuspendAwareInstant::ZERO && SuspendAwareInstant::now() >= earlier);
    assert_eq!(SuspendAwareInstant::from_nanos(5).minus(Duration::from_secs(1)), SuspendAwareInstant::ZERO);
    assert_eq!(earlier.plus(Duration::MAX).as_nanos(), u64::MAX);
    assert_eq!(earlier.duration_since(earlier.plus(Duration::from_secs(1))), Duration::ZERO);
}

/// The timers stand still, as they do while the machine is suspended.
#[tokio::test(start_paused = true)]
async fn a_sleep_whose_end_has_passed_during_a_suspend_ends_within_a_second() {
    const SLEEP: Duration = Duration::from_millis(1500);
    let (began, suspend) = (Instant::now(), async { std::thread::sleep(SLEEP) });
    futures_util::future::join(sleep_until(SuspendAwareInstant::now().plus(SLEEP)), suspend).await;
    assert!(began.elapsed() <= Duration::from_millis(1001), "{:?}", began.elapsed());
}

#[tokio::test]
async fn sleeping_until_a_past_moment_ends_at_once() {
    sleep_until(SuspendAwareInstant::ZERO).await;
    let soon = SuspendAwareInstant::now().plus(Duration::from_millis(20));
    sleep_until(soon).await;
    assert!(SuspendAwareInstant::now() >= soon);
}

#[tokio::test(start_paused = true)]
async fn the_backoff_doubles_up_to_its_maximum_and_can_be_reset() {
    let (shortest, longest) = (Duration::from_millis(100), Duration::from_millis(350));
    let mut backoff = Backoff::new(shortest, longest);
    for expected in [shortest, shortest * 2, longest, longest] {
        let began = Instant::now();
        backoff.pause().await;
        let paused = began.elapsed();
        assert!(paused >= expected.mul_f64(0.89) && paused <= expected.mul_f64(1.12), "{paused:?}");
    }
    backoff.reset();
    assert_eq!(backoff.next, shortest);
}
