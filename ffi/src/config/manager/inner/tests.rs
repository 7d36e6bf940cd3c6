use std::path::Path;
use std::time::Duration;

use gocore_etcd_core::bridge::Runtime;
use gocore_etcd_core::config::engine::Setup;

use super::*;
use crate::common::executor::dispatch::Queue;
use crate::config::json::{document, json};

const OP: &str = "test";

fn settings(text: &std::ffi::CStr) -> Document {
    document(OP, "json", text.as_ptr()).expect("JSON")
}

/// A manager that has read its file in this directory.
fn manager_in(directory: &Path, executor: CallbackExecutor) -> Arc<ManagerInner> {
    let runtime = Runtime::shared(OP).expect("a runtime");
    let setup = Setup { path: directory.into(), defaults: settings(cr#"{"a":0,"b":0}"#), ..Setup::default() };
    let defaults = Json::from(json(&setup.defaults));
    let background = Arc::new(Background::new(runtime.clone(), executor));
    let validator = Validator::new(OP, None, UserData::new(ptr::null_mut(), None), background).expect("no thread");
    let engine = Engine::new(setup, defaults).expect("valid settings");
    let manager = Arc::new(ManagerInner::new(engine, validator, String::new(), runtime.into()));
    manager.read(OP, Timeout::Never).expect("read");
    manager
}

/// A program in C cannot decide when the runtime first polls its call, so it would only meet this race by chance.
#[test]
fn write_async_keeps_a_change_that_becomes_active_before_its_work_begins() {
    let directory = tempfile::tempdir().expect("a directory");
    let [ours, theirs] = [(); 2].map(|()| manager_in(directory.path(), CallbackExecutor::Threads));
    theirs.write(OP, Timeout::Never, settings(cr#"{"a":0,"b":2}"#)).expect("write");
    let write = ours.clone().write_async(settings(cr#"{"a":1,"b":0}"#));
    ours.read(OP, Timeout::Never).expect("read");
    ours.wait(OP, Timeout::Never, write).expect("write");
    theirs.read(OP, Timeout::Never).expect("read");
    assert_eq!(&*theirs.engine.get(), cr#"{"a":1,"b":2}"#);
}

#[test]
fn a_blocking_write_does_not_wait_for_writes_whose_validators_its_thread_must_dispatch() {
    let directory = tempfile::tempdir().expect("a directory");
    let manager = manager_in(directory.path(), CallbackExecutor::Dispatch(Arc::new(Queue::new(OP).expect("a queue"))));
    let [first, mut second] = [(); 2].map(|()| {
        let engine = manager.engine.clone();
        Box::pin(async move { engine.write(&engine.snapshot(), settings(cr#"{"a":1,"b":0}"#)).await })
    });
    // The second stays in the queue, so that no timeout of a turn lets the blocking write through.
    let queueing = async move {
        let in_validation = first.await?;
        let _ = tokio::time::timeout(Duration::from_millis(200), &mut second).await;
        Ok((in_validation, second))
    };
    let _pending = manager.wait(OP, Timeout::Never, queueing).expect("a candidate");
    manager.write(OP, Timeout::After(Duration::from_secs(15)), settings(cr#"{"a":0,"b":2}"#)).expect("write");
    assert_eq!(&*manager.engine.get(), cr#"{"a":0,"b":2}"#);
}
