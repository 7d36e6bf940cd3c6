//! Several registrations of one client with one id, whose tasks run in any order against a model of the key.

use std::cmp::Ordering;

use proptest::prelude::*;

use super::{Change, KeyState, KeyValue, Ownership, Precondition, Writer, events, key};

const REGISTRATIONS: usize = 3;
const VALUE: &str = "a";
/// After this many steps of each task, the registrations count as fighting for ever.
const MAX_ROUNDS: usize = 50;

/// The key in etcd. The change at index `n` has the revision `n + 1`.
#[derive(Default)]
struct Store {
    key: Option<KeyValue>,
    history: Vec<Change>,
}

impl Store {
    fn revision(&self) -> i64 {
        self.history.len().try_into().unwrap()
    }

    fn lease(&self) -> Option<i64> {
        self.key.as_ref().map(|key| key.lease)
    }

    fn holds(&self, precondition: Precondition) -> bool {
        match precondition {
            Precondition::Lease(lease) => self.lease().unwrap_or(0) == lease,
            Precondition::Absent => self.key.is_none(),
            Precondition::ModRevision(revision) => self.key.as_ref().is_some_and(|key| key.mod_revision == revision),
        }
    }

    fn put(&mut self, lease: i64) {
        let written = key(VALUE, self.revision() + 1, lease);
        self.history.push(Change::put(written.clone()));
        self.key = Some(written);
    }

    fn delete(&mut self) {
        if let Some(deleted) = self.key.take() {
            self.history.push(Change::delete(deleted.key, self.revision() + 1));
        }
    }
}

/// Where a task is.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    /// In `write` or `withdraw`.
    Writing,
    /// In `until_changed`.
    Registered,
    /// In `until_resumed`.
    Paused,
    Conflict,
}

/// What the task of a publisher does with its [`Ownership`]. A later registration has a higher lease.
struct Task {
    ownership: Ownership,
    lease: i64,
    is_paused: bool,
    phase: Phase,
    /// The index of the next change that its watch delivers. None before the first write.
    next_change: Option<usize>,
}

impl Task {
    fn new(lease: i64) -> Self {
        let mut ownership = Ownership::new(/* exclusive */ false);
        ownership.record_lease(lease);
        Self { ownership, lease, is_paused: false, phase: Phase::Writing, next_change: None }
    }

    fn writer(&self) -> impl Fn(i64) -> Writer + use<> {
        let ours = self.lease;
        move |lease| match lease.cmp(&ours) {
            Ordering::Less => Writer::Earlier,
            Ordering::Equal => Writer::Foreign,
            Ordering::Greater => Writer::Later,
        }
    }

    fn pause(&mut self, is_paused: bool) {
        if self.is_paused != is_paused && self.phase != Phase::Conflict {
            self.is_paused = is_paused;
            self.phase = Phase::Writing;
        }
    }

    /// Sends one request, or takes one event. Returns whether there was anything to do.
    fn step(&mut self, store: &mut Store) -> bool {
        match self.phase {
            Phase::Writing if self.is_paused => self.withdraw(store),
            Phase::Writing => self.write(store),
            Phase::Registered | Phase::Paused => return self.watch(store),
            Phase::Conflict => return false,
        }
        true
    }

    fn withdraw(&mut self, store: &mut Store) {
        if self.ownership.may_exist() {
            if store.holds(self.ownership.precondition()) {
                store.delete();
            }
            self.ownership.record_withdrawal(store.key.as_ref(), store.revision());
        } else {
            self.ownership.record_pause();
            self.phase = Phase::Paused;
        }
    }

    fn write(&mut self, store: &mut Store) {
        if store.holds(self.ownership.precondition()) {
            store.put(self.lease);
            self.ownership.record_write(store.revision(), VALUE.as_bytes().into());
            self.next_change.get_or_insert(store.history.len());
            self.phase = Phase::Registered;
            return;
        }
        match self.ownership.on_failed_compare(store.key.clone(), VALUE.as_bytes(), self.lease, self.writer()) {
            KeyState::Outdated => {}
            KeyState::TakenByOther(_) => self.give_up(store),
            KeyState::Ours(revision) => {
                self.ownership.record_write(revision, VALUE.as_bytes().into());
                self.phase = Phase::Registered;
            }
        }
    }

    fn watch(&mut self, store: &mut Store) -> bool {
        let Some(index) = self.next_change.filter(|index| *index < store.history.len()) else { return false };
        self.next_change = Some(index + 1);
        let found = self.ownership.on_update(events(store.history[index].clone()), self.writer());
        match (self.phase, found) {
            // In this model no write arrives late, so a key that it would delete is another registration's.
            (Phase::Paused, _) => assert!(!self.ownership.may_exist(), "{} is paused, and deletes a key", self.lease),
            (_, KeyState::Ours(_)) => {}
            (_, KeyState::Outdated) => self.phase = Phase::Writing,
            (_, KeyState::TakenByOther(_)) => self.give_up(store),
        }
        true
    }

    /// Ends the lease, which deletes a key that is under it.
    fn give_up(&mut self, store: &mut Store) {
        if store.lease() == Some(self.lease) {
            store.delete();
        }
        self.phase = Phase::Conflict;
    }
}

#[derive(Clone, Copy, Debug)]
enum Action {
    Pause(usize),
    Resume(usize),
    /// The task of this registration gets a turn.
    Step(usize),
    /// An operator deletes the key.
    Delete,
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        2 => (0..REGISTRATIONS).prop_map(Action::Pause),
        2 => (0..REGISTRATIONS).prop_map(Action::Resume),
        8 => (0..REGISTRATIONS).prop_map(Action::Step),
        1 => Just(Action::Delete),
    ]
}

/// Runs the actions, and then all tasks until they have nothing to do. Checks the result, and returns their phases.
fn settled(registrations: usize, actions: &[Action]) -> Vec<Phase> {
    let mut store = Store::default();
    let mut tasks: Vec<Task> = (1..).take(registrations).map(Task::new).collect();
    for action in actions {
        match *action {
            Action::Pause(index) => tasks[index].pause(true),
            Action::Resume(index) => tasks[index].pause(false),
            Action::Step(index) => _ = tasks[index].step(&mut store),
            Action::Delete => store.delete(),
        }
    }
    let mut round = || tasks.iter_mut().fold(false, |is_busy, task| task.step(&mut store) | is_busy);
    assert!((0..MAX_ROUNDS + actions.len()).any(|_| !round()), "the key is written for ever");

    let registered: Vec<_> = tasks.iter().filter(|task| task.phase == Phase::Registered).map(|it| it.lease).collect();
    assert_eq!(registered, Vec::from_iter(store.lease()), "only the one that has the key is registered");
    let phases: Vec<_> = tasks.iter().map(|task| task.phase).collect();
    assert_ne!(phases.last(), Some(&Phase::Conflict), "the latest never loses");
    phases
}

#[test]
fn a_paused_registration_leaves_the_key_to_an_earlier_one_until_it_resumes() {
    use Action::{Delete, Pause, Resume, Step};
    let earlier_is_paused = [Step(0), Pause(0), Step(0), Step(0)];
    let later_deletes_its_key = [Step(1), Pause(1), Step(1), Step(1)].as_slice();
    let later_has_nothing_to_delete = [Step(1), Delete, Step(1), Pause(1), Step(1)].as_slice();
    for later_is_paused in [later_deletes_its_key, later_has_nothing_to_delete] {
        let mut actions = [&earlier_is_paused, later_is_paused, &[Resume(0), Step(0), Step(1), Step(1)]].concat();
        assert_eq!(settled(2, &actions), [Phase::Registered, Phase::Paused]);
        actions.push(Resume(1));
        assert_eq!(settled(2, &actions), [Phase::Conflict, Phase::Registered]);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]

    #[test]
    fn registrations_of_one_client_come_to_rest_with_at_most_one_owner(
        actions in prop::collection::vec(action(), 0..80),
    ) {
        settled(REGISTRATIONS, &actions);
    }
}
