//! What all features (locks, watches and so on) use: how a call starts, and how its result reaches Python.
//!
//! An "answer" is the result of an operation. `loop_inbox` holds the answers for an asyncio event loop.
//! `interpreter_gate` keeps threads that waited without the GIL from returning to a finalized interpreter.

pub(crate) mod answer;
pub(crate) mod call;
pub(crate) mod dispatcher_queue;
pub(crate) mod error;
pub(crate) mod event_stream;
pub(crate) mod interpreter;
pub(crate) mod interpreter_gate;
pub(crate) mod job_queue;
pub(crate) mod log;
pub(crate) mod loop_inbox;
pub(crate) mod operation;
