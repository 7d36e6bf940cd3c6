// Not a module of this crate: xtask adds this file to `common` in a copy of `core/`, into which it inserts
// mutations: deliberate bugs that the simulation must detect.

thread_local! {
    static MUTATION: std::cell::Cell<Option<&'static str>> = const { std::cell::Cell::new(None) };
}

/// Selects the mutation that is active on this thread.
pub fn set_mutation(name: Option<&'static str>) {
    MUTATION.set(name);
}

/// Whether this mutation is active.
pub fn is_mutated(name: &str) -> bool {
    MUTATION.get() == Some(name)
}
