//! Runs a command under a lock or leadership.

use gocore_etcd_core::lock_like::LockLike;

use super::{Outcome, Supervisor};
use crate::failure::CliResult;
use crate::watchdog::Program;

impl Supervisor {
    /// Runs a command under a lock or leadership, and kills it when that is lost. Otherwise like [`Supervisor::run`].
    pub(crate) async fn run_under_lock(&mut self, program: Program, owned: &impl LockLike) -> CliResult<Outcome> {
        self.supervise(program, || Some(owned.remaining()), owned.loss(), async {}).await
    }
}
