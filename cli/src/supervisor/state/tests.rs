//! Every order of signals, revocation of the right to run, withdrawal of the registration and exit of the command.

use std::os::unix::process::ExitStatusExt;

use super::*;

const STOP_SIGNALS: [Event; 2] = [Event::Signal(libc::SIGINT), Event::Signal(libc::SIGTERM)];
const EVENTS: [Event; 6] =
    [STOP_SIGNALS[0], STOP_SIGNALS[1], Event::Signal(libc::SIGHUP), Event::Revoked, Event::Withdrawn, Event::Exited];
const MAX_EVENTS: usize = 6;

fn replay(events: &[Event]) -> (State, Vec<Action>) {
    let mut state = State::default();
    let actions = events.iter().flat_map(|event| state.on(*event)).collect();
    (state, actions)
}

/// Checks these events and all that can follow them. Returns the number of orders.
fn explore(events: &mut Vec<Event>) -> usize {
    check(events);
    let is_withdrawing = replay(events).1.contains(&Action::Withdraw);
    let mut orders = 1;
    for event in EVENTS {
        let is_possible = match event {
            Event::Signal(_) => true,
            Event::Withdrawn => is_withdrawing && !events.contains(&event),
            _ => !events.contains(&event),
        };
        if is_possible && events.len() < MAX_EVENTS {
            events.push(event);
            orders += explore(events);
            events.pop();
        }
    }
    orders
}

fn check(events: &[Event]) {
    let actions = replay(events).1;
    let count = |wanted| actions.iter().filter(|action| **action == wanted).count();
    let is_stopping = STOP_SIGNALS.iter().any(|stop| events.contains(stop));
    let shutdown = events.iter().position(|event| STOP_SIGNALS.contains(event) || *event == Event::Exited);
    assert_eq!(
        count(Action::Kill),
        usize::from(events.contains(&Event::Revoked)),
        "a revocation kills at once: {events:?}"
    );
    assert_eq!(count(Action::Withdraw), usize::from(shutdown.is_some()), "a stop or an exit withdraws: {events:?}");

    // Each signal is passed on once and in order; those since the start of the shutdown only after the withdrawal.
    let due = if events.contains(&Event::Withdrawn) { events } else { &events[..shutdown.unwrap_or(events.len())] };
    let due = due.iter().filter_map(|event| if let Event::Signal(signal) = event { Some(*signal) } else { None });
    let passed =
        actions.iter().filter_map(|action| if let Action::PassOn(signal) = action { Some(*signal) } else { None });
    assert!(due.eq(passed), "{events:?}: {actions:?}");

    assert!(!actions.iter().any(|action| matches!(action, Action::Finish(_))), "processes are left: {events:?}");
    let status = ExitStatus::from_raw(3 << 8);
    for (was_terminated, outcome) in [(false, Outcome::Exited(status)), (true, Outcome::Terminated { is_stopping })] {
        assert_eq!(
            replay(events).0.on(Event::Ended(CommandEnd { status, was_terminated })),
            [Action::Finish(outcome)],
            "{events:?}"
        );
    }
}

#[test]
fn no_order_of_events_loses_a_signal_a_revocation_or_a_stop() {
    assert!(explore(&mut Vec::new()) > 10_000);
}

#[test]
fn with_a_drain_signals_wait_for_the_pause_and_a_second_stop_only_ends_it() {
    let [interrupt, terminate] = STOP_SIGNALS;
    let (withdraw, drain, pass_on) = (Action::Withdraw, Action::Drain, Action::PassOn(libc::SIGTERM));
    for (events, expected) in [
        (&[terminate, Event::Withdrawn][..], &[withdraw, drain][..]),
        (&[terminate, Event::Withdrawn, Event::Drained], &[withdraw, drain, pass_on]),
        (&[terminate, Event::Withdrawn, interrupt], &[withdraw, drain, pass_on]),
        (&[terminate, Event::Withdrawn, interrupt, Event::Drained], &[withdraw, drain, pass_on]),
        (&[terminate, interrupt], &[withdraw]),
        (&[terminate, interrupt, Event::Withdrawn], &[withdraw, pass_on]),
        (&[terminate, Event::Withdrawn, interrupt, terminate], &[withdraw, drain, pass_on, pass_on]),
        (&[terminate, Event::Withdrawn, Event::Drained, terminate], &[withdraw, drain, pass_on, pass_on]),
    ] {
        let mut state = State::new(true);
        assert_eq!(events.iter().flat_map(|event| state.on(*event)).collect::<Vec<_>>(), expected, "{events:?}");
    }
}
