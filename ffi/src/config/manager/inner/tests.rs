use std::path::Path;

use gocore_etcd_core::bridge::Runtime;
use gocore_etcd_core::config::engine::Setup;

use super::*;
use crate::common::executor::CallbackExecutor;
use crate::config::json::{document, json};

const OP: &str = "test";

fn settings(text: &std::ffi::CStr) -> Document {
    document(OP, "json", text.as_ptr()).expect("JSON")
}

/// A manager that has read its file in this directory.
fn manager_in(directory: &Path) -> Arc<ManagerInner> {
    let runtime = Runtime::shared(OP).expect("a runtime");
    let setup = Setup { path: directory.into(), defaults: settings(cr#"{"a":0,"b":0}"#), ..Setup::default() };
    let defaults = Json::from(json(&setup.defaults));
    let background = Arc::new(Background::new(runtime.clone(), CallbackExecutor::Threads));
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
    let (ours, theirs) = (manager_in(directory.path()), manager_in(directory.path()));
    theirs.write(OP, Timeout::Never, settings(cr#"{"a":0,"b":2}"#)).expect("write");
    let write = ours.clone().write_async(settings(cr#"{"a":1,"b":0}"#));
    ours.read(OP, Timeout::Never).expect("read");
    ours.wait(OP, Timeout::Never, write).expect("write");
    theirs.read(OP, Timeout::Never).expect("read");
    assert_eq!(&*theirs.engine.get(), cr#"{"a":1,"b":2}"#);
}
