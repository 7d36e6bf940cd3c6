//! The simulation finds every mutation: a deliberate bug that can be switched on in the library.

use std::sync::Mutex;
use std::thread;

use gocore_etcd_simulation::mutations::{self, Mutation};

#[test]
fn every_mutation_is_found() {
    let (remaining, missed) = (Mutex::new(mutations::unique_by_name()), Mutex::new(Vec::new()));
    let next = || remaining.lock().expect("not poisoned").next();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some(mutation @ Mutation { name, scenario, .. }) = next() {
                    match mutation.first_violation() {
                        Some((seed, violation)) => println!("{name}: {scenario}, seed {seed}: {violation}"),
                        None => missed.lock().expect("not poisoned").push(name),
                    }
                }
            });
        }
    });
    let missed = missed.into_inner().expect("not poisoned");
    assert!(missed.is_empty(), "these mutations were not found: {missed:?}");
}
