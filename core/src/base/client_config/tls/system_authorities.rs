//! The authorities of the system, which a client without `tls.ca` trusts.
//!
//! Reading them may mean hundreds of files. So unlike the configured files, they are not read for each new connection,
//! but only after a server's certificate was refused. Any refusal counts: a new authority with the name of the old one
//! causes a bad signature instead of an unknown issuer.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use rustls::RootCertStore;

use crate::base::sync::locked;
use crate::base::time::SuspendAwareInstant;

/// The least time between two reads that refused certificates cause.
const MIN_READ_PAUSE: Duration = Duration::from_secs(5);

/// The authorities that one client has read, and when it reads them again. Clones share them.
#[derive(Clone, Default)]
pub(super) struct SystemAuthorities(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    last_read: Option<Arc<RootCertStore>>,
    /// Whether the last read has found nothing, which is logged once.
    has_failed: bool,
    /// Whether a certificate was refused since the last [`SystemAuthorities::begin_due_read`].
    has_refusal: bool,
    paused_until: Option<SuspendAwareInstant>,
}

/// The turn to read the authorities again. The pause starts when it is dropped, so a file system that hangs takes only
/// one thread.
pub(super) struct DueRead(SystemAuthorities);

impl Drop for DueRead {
    fn drop(&mut self) {
        locked(&self.0.0).paused_until = Some(SuspendAwareInstant::now().plus(MIN_READ_PAUSE));
    }
}

impl SystemAuthorities {
    /// Reads them. If a file cannot be read, those of the last read stay too. Blocks on disk I/O.
    ///
    /// # Errors
    /// If none was ever found.
    pub(super) fn read(&self) -> Result<Arc<RootCertStore>, String> {
        let (mut roots, found) = (RootCertStore::empty(), rustls_native_certs::load_native_certs());
        // An unreadable certificate does not affect the others.
        let (added, unreadable) = roots.add_parsable_certificates(found.certs);
        let causes: Vec<_> = found.errors.iter().map(ToString::to_string).collect();
        let mut state = locked(&self.0);
        let had_failed = std::mem::replace(&mut state.has_failed, added == 0);
        if added == 0 {
            let why = format!("no certificates of authorities found in the system {}", causes.join("; "));
            if state.last_read.is_some() && !had_failed {
                tracing::warn!(why, "the system's authorities cannot be read; the previous ones stay");
            }
            return state.last_read.clone().ok_or(why);
        }
        if let Some(last) = state.last_read.as_ref().filter(|_| unreadable > 0 || !causes.is_empty()) {
            let missing: Vec<_> = last.roots.iter().filter(|root| !roots.roots.contains(root)).cloned().collect();
            roots.extend(missing);
        }
        Ok(Arc::clone(state.last_read.insert(Arc::new(roots))))
    }

    /// Records that a server's certificate was refused.
    pub(super) fn record_refusal(&self) {
        locked(&self.0).has_refusal = true;
    }

    /// None unless the caller should read them again now.
    pub(super) fn begin_due_read(&self) -> Option<DueRead> {
        let mut state = locked(&self.0);
        if !state.has_refusal || state.paused_until.is_some_and(|end| SuspendAwareInstant::now() < end) {
            return None;
        }
        (state.has_refusal, state.paused_until) = (false, Some(SuspendAwareInstant::NEVER));
        Some(DueRead(self.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn authorities_are_read_again_only_after_a_refusal_and_one_read_at_a_time_with_a_pause() {
        let authorities = SystemAuthorities::default();
        assert!(authorities.begin_due_read().is_none(), "nothing was refused");
        authorities.record_refusal();
        let read = authorities.begin_due_read().expect("due");
        authorities.record_refusal();
        assert!(authorities.begin_due_read().is_none(), "a read is in progress");
        let earliest = SuspendAwareInstant::now().plus(MIN_READ_PAUSE);
        drop(read);
        let paused_until = locked(&authorities.0).paused_until.replace(SuspendAwareInstant::ZERO);
        assert!(paused_until.is_some_and(|end| earliest <= end && end < SuspendAwareInstant::NEVER));
        assert!(authorities.begin_due_read().is_some(), "the pause is over");
    }
}
