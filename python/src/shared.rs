//! What all features (locks, watches and so on) use: how a call starts, and how its result reaches Python.

pub(crate) mod answer;
pub(crate) mod call;
pub(crate) mod dispatcher_queue;
pub(crate) mod error;
pub(crate) mod event_stream;
pub(crate) mod interpreter_gate;
pub(crate) mod log;
pub(crate) mod loop_inbox;
pub(crate) mod operation;
