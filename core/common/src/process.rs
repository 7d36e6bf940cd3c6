//! The value of a session's record, the key `{prefix}/.gocore/sessions/{lease}`: it describes the process, for
//! operators who inspect locks.

use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use crate::host;
use crate::time::{MAX_UNIX_SECONDS, unix_seconds};

static PROGRAM_NAME: OnceLock<String> = OnceLock::new();

/// Sets the name by which reports and the owners of locks list this program, in place of that of its interpreter or
/// supervisor. Only the first call has an effect.
pub fn set_program_name(name: String) {
    PROGRAM_NAME.get_or_init(|| name);
}

/// A process that uses this library.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Process {
    /// The name of its machine.
    pub host: String,
    /// Its id on that machine.
    pub pid: u32,
    /// The name of its executable, or that of [`set_program_name`].
    pub program: String,
    /// When the record was made, in seconds since 1970.
    since: u64,
}

impl Process {
    /// This process.
    pub fn current() -> Self {
        let program = PROGRAM_NAME.get().cloned().unwrap_or_else(|| {
            let path = std::env::current_exe().unwrap_or_default();
            path.file_name().unwrap_or_default().to_string_lossy().into_owned()
        });
        // A seed of the simulation must give the same messages in every process.
        let pid = if cfg!(simulation) { 1 } else { std::process::id() };
        Self { host: host::name(), pid, program, since: unix_seconds() }
    }

    /// When the record was made. None if it has no valid time.
    pub fn since(&self) -> Option<SystemTime> {
        (1..MAX_UNIX_SECONDS).contains(&self.since).then(|| SystemTime::UNIX_EPOCH + Duration::from_secs(self.since))
    }
}
