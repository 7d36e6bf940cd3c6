//! Mutation testing: the deliberate bugs that can be switched on in the library, and the search for a schedule that
//! finds one.

mod table;

pub use table::{ALL, Mutation};

use crate::scenarios::Scenario;
use crate::world::Options;

/// How many schedules (simulated runs, one per seed) to try for each mutation. Most are found by one of the first ten.
const MAX_SCHEDULES: u64 = 2000;

/// Lists each mutation once, even if it has several entries in the table.
pub fn unique_by_name() -> impl Iterator<Item = &'static Mutation> {
    ALL.chunk_by(|first, second| first.name == second.name).map(|entries| &entries[0])
}

impl Mutation {
    /// The first seed with which the mutation violates a guarantee, and the violation.
    ///
    /// # Panics
    /// If its scenario does not exist.
    pub fn first_violation(&self) -> Option<(u64, String)> {
        let scenario = Scenario::named(self.scenario).expect("the mutation's scenario exists");
        (0..MAX_SCHEDULES).find_map(|seed| {
            let run = |mutation| scenario.run(&Options { seed, mutation, ..Default::default() }).violation;
            // Without the mutation, the same schedule must pass.
            run(Some(self.name)).filter(|_| run(None).is_none()).map(|violation| (seed, violation))
        })
    }
}
