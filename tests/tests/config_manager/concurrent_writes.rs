//! Writes while somebody else saves.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::future::{BoxFuture, FutureExt, join_all};
use gocore_etcd_core::config::{Document, EtcdSource, Manager, Source};
use gocore_etcd_core::{Error, ErrorKind, Result};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of, without_timers};
use serde_json::{Value, json};
use settings::manager::{Assignment, Engine, Setup, Step};

use crate::fixtures::Directory;

fn with(settings: &Value, key: &str, value: i64) -> Value {
    let mut changed = settings.clone();
    changed[key] = value.into();
    changed
}

/// A manager of `{min: 1, max: 9}`. Somebody stores `other` while it first validates a higher minimum.
fn overtaken(base: &Directory, other: &'static str) -> Manager<Value> {
    base.write("{min: 1, max: 9}\n");
    let (file, once) = (base.path().join("app.yaml"), std::sync::Once::new());
    Manager::new("app", json!({})).path(base.path()).validate(move |new: &Value| {
        if new["min"] != 1 {
            once.call_once(|| std::fs::write(&file, other).expect("written"));
        }
        if new["min"].as_i64() <= new["max"].as_i64() { Ok(()) } else { Err("min: is above max") }
    })
}

#[tokio::test]
async fn a_write_is_refused_if_it_is_invalid_together_with_a_concurrent_one() {
    let base = Directory::empty();
    let manager = overtaken(&base, "{min: 1, max: 4}\n");
    let error = manager.update(|old| with(old, "min", 5)).await.expect_err("above the new max");
    assert_eq!((error.kind(), base.read().as_str()), (ErrorKind::InvalidArgument, "{min: 1, max: 4}\n"));
}

#[tokio::test]
async fn an_update_activates_a_concurrent_change_and_calls_its_function_again_only_for_the_same_value() {
    for (other, expected) in [
        ("{min: 1, max: 7}\n", (json!({"min": 2, "max": 7}), 1)),
        ("{min: 5, max: 9}\n", (json!({"min": 6, "max": 9}), 2)),
    ] {
        let (base, mut calls) = (Directory::empty(), 0);
        let increment = |old: &Value| {
            calls += 1;
            with(old, "min", old["min"].as_i64().expect("a number") + 1)
        };
        let active = overtaken(&base, other).update(increment).await.expect("update");
        assert_eq!(((*active).clone(), calls), expected);
    }
}

#[tokio::test]
async fn a_manager_has_both_values_after_two_updates_at_once() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    source.save(&Document::from_yaml("{port: 0, pool: 0}").expect("YAML")).await.expect("save");
    let manager = Manager::new("app", json!({})).source(source);
    for round in 1..=10 {
        let update = async |key| manager.update(|old| with(old, key, round)).await.expect("update");
        tokio::join!(update("port"), update("pool"));
        assert_eq!(*manager.get(), json!({"port": round, "pool": round}));
    }
}

/// Counts its saves, each of which is a conflict.
struct AlwaysInConflict(Arc<AtomicUsize>);

impl Source for AlwaysInConflict {
    fn name(&self) -> &str {
        "contended"
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        async { Document::from_yaml("port: 1") }.boxed()
    }

    fn save<'a>(&'a self, _: &'a Document) -> BoxFuture<'a, Result<i64>> {
        self.0.fetch_add(1, Ordering::Relaxed);
        async { Err(Error::new(ErrorKind::Conflict, "config.save")) }.boxed()
    }
}

#[tokio::test(start_paused = true)]
async fn each_write_pauses_after_a_conflict_and_gives_up_after_100_attempts() {
    let (saves, started) = (Arc::default(), tokio::time::Instant::now());
    let manager = Manager::new("app", json!({})).source(AlwaysInConflict(Arc::clone(&saves)));
    let assert_ended = |written: Result<_>| {
        let error = written.expect_err("it is never saved");
        assert_eq!((error.kind(), saves.swap(0, Ordering::Relaxed)), (ErrorKind::Conflict, 100));
    };
    manager.read().await.expect("read");
    assert_ended(manager.set("port", 2).await.map(drop));
    assert_ended(manager.unset("port").await.map(drop));
    assert_ended(manager.update(|old| with(old, "port", 2)).await.map(drop));
    assert!(started.elapsed().as_secs() > 0);
}

#[tokio::test]
async fn many_updates_of_one_manager_take_no_more_validations_at_once_than_one_by_one() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    source.save(&Document::from_yaml("n0: 0").expect("YAML")).await.expect("save");
    let validations = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&validations);
    let manager = Manager::new("app", json!({})).source(source).validate(move |_: &Value| {
        counter.fetch_add(1, Ordering::Relaxed);
        Ok::<_, &str>(())
    });
    let update = async |n| manager.update(|old| with(old, &format!("n{n}"), 1)).await.expect("update");
    // No turn ends by its timeout.
    without_timers(join_all((0..20).map(update))).await;
    assert_eq!(manager.get().as_object().expect("a map").len(), 20);
    // What was read, what was written, and its merge.
    assert!(validations.load(Ordering::Relaxed) <= 3 * 20, "{validations:?}");
}

#[tokio::test]
async fn many_sets_of_one_manager_do_not_compete() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    let validations = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&validations);
    let manager = Manager::new("app", json!({})).source(source).validate(move |_: &Value| {
        counter.fetch_add(1, Ordering::Relaxed);
        Ok::<_, &str>(())
    });
    manager.set("n0", 0).await.expect("set");
    validations.store(0, Ordering::Relaxed);
    without_timers(join_all((0..20).map(async |n| manager.set(&format!("n{n}"), 1).await.expect("set")))).await;
    assert_eq!((manager.get().as_object().expect("a map").len(), validations.load(Ordering::Relaxed)), (20, 20));
}

#[tokio::test]
async fn a_write_goes_on_while_the_validator_of_an_earlier_one_waits_for_it() {
    let base = Directory::with("port: 1");
    let engine =
        Engine::new(Setup { name: "app".into(), path: Some(base.path()), ..Setup::default() }, ()).expect("valid");
    let _in_validation = engine.update(/* waits_for_turn */ true).await.expect("a candidate");
    tokio::time::timeout(WAIT_TIMEOUT, engine.update(/* waits_for_turn */ true))
        .await
        .expect("in time")
        .expect("a candidate");
}

/// Counts the saves of a source.
struct Counted(EtcdSource, Arc<AtomicUsize>);

impl Source for Counted {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        self.0.load().boxed()
    }

    fn save_if<'a>(&'a self, document: &'a Document, revision: i64) -> BoxFuture<'a, Result<i64>> {
        self.1.fetch_add(1, Ordering::Relaxed);
        self.0.save_if(document, revision).boxed()
    }
}

#[tokio::test]
async fn writes_that_an_overdue_turn_has_released_send_no_outdated_save() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    source.save(&Document::from_yaml("n0: 0").expect("YAML")).await.expect("save");
    let saves = Arc::new(AtomicUsize::new(0));
    let source = Some(Arc::new(Counted(source, Arc::clone(&saves))) as _);
    let engine = Engine::new(Setup { name: "app".into(), source, ..Setup::default() }, ()).expect("valid");
    let _never_ends = engine.update(/* waits_for_turn */ true).await.expect("a candidate");
    let set = async |n| {
        let assignment = Assignment::new(&format!("n{n}"), Some(&1.into()), "");
        let mut step = engine.assign(assignment, /* waits_for_turn */ true).await.expect("a candidate");
        while let Step::Validate(candidate) = step {
            let document = candidate.document().clone();
            step = engine.accept(*candidate, document, ()).await.expect("the next step");
        }
    };
    join_all((0..20).map(set)).await;
    assert_eq!(saves.load(Ordering::Relaxed), 20);
}

/// Only a source that edits its document itself could send one. `Counted` hides that ability.
#[tokio::test]
async fn etcd_gets_no_transaction_for_an_outdated_set() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("a source");
    source.save(&Document::from_yaml("n0: 0").expect("YAML")).await.expect("save");
    let source = Some(Arc::new(source) as _);
    let engine = Engine::new(Setup { name: "app".into(), source, ..Setup::default() }, ()).expect("valid");
    let assign = async |path: &str| {
        let assignment = Assignment::new(path, Some(&1.into()), "");
        engine.assign(assignment, /* waits_for_turn */ false).await.expect("a candidate")
    };
    // Both start from the same document, so the first save makes the second outdated.
    let steps = [assign("n1").await, assign("n2").await];
    let before = server.metrics().await.requests_of("Txn");
    for mut step in steps {
        while let Step::Validate(candidate) = step {
            let document = candidate.document().clone();
            step = engine.accept(*candidate, document, ()).await.expect("the next step");
        }
    }
    assert_eq!(server.metrics().await.requests_of("Txn") - before, 2);
}
