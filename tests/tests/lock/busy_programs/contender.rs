//! One call for a lock, a leadership or a job, and the handle that it has returned.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::{Candidacy, Client, Leadership, Lock, LockOptions, OnceOptions, Result, Run};
use tokio::task::JoinHandle;

const PERMITS: u32 = 2;

#[derive(Clone, Copy, Debug)]
pub(super) enum Call {
    Lock,
    TryLock,
    Read,
    Permit,
    Campaign,
    Candidacy,
    Once,
}

impl Call {
    pub(super) fn max_holders(self) -> usize {
        match self {
            Self::Read => usize::MAX,
            Self::Permit => PERMITS as usize,
            _ => 1,
        }
    }

    /// `number` grows from call to call, so that each job has a new period.
    pub(super) async fn run(self, client: Client, name: &str, ttl: Duration, number: usize) -> Result<Option<Handle>> {
        let lock = async |options| client.lock_with(name, ttl, options).await.map(Handle::Lock);
        Ok(match self {
            Self::Lock => Some(lock(LockOptions::new()).await?),
            Self::Read => Some(lock(LockOptions::new().shared(true)).await?),
            Self::Permit => Some(lock(LockOptions::new().limit(PERMITS)).await?),
            Self::TryLock => client.try_lock(name, ttl).await?.map(Handle::Lock),
            Self::Campaign => Some(Handle::Leadership(client.campaign(name, "me", ttl).await?)),
            Self::Candidacy => Some(Handle::Candidacy(client.candidacy(name, "me", ttl)?)),
            Self::Once => {
                let due = UNIX_EPOCH + Duration::from_secs(number as u64 + 1);
                client.once_with(name, OnceOptions::due(due).ttl(ttl)).await?.map(Handle::Run)
            }
        })
    }
}

pub(super) enum Handle {
    Lock(Lock),
    Leadership(Leadership),
    Candidacy(Candidacy),
    Run(Run),
}

pub(super) struct Contender {
    /// The number of its client.
    pub(super) who: usize,
    pub(super) name: &'static str,
    pub(super) call: Call,
    /// Its token must be higher.
    pub(super) min_token: i64,
    calling: JoinHandle<()>,
    handle: Arc<OnceLock<Handle>>,
    has_given_up: bool,
}

impl Contender {
    pub(super) fn start(
        who: usize,
        name: &'static str,
        call: Call,
        min_token: i64,
        acquiring: impl Future<Output = Result<Option<Handle>>> + Send + 'static,
    ) -> Self {
        let handle = Arc::new(OnceLock::new());
        let result = Arc::clone(&handle);
        let calling = tokio::spawn(async move {
            // A call may fail in an outage. It must then leave no key.
            if let Ok(Some(acquired)) = acquiring.await {
                result.get_or_init(|| acquired);
            }
        });
        Self { who, name, call, min_token, calling, handle, has_given_up: false }
    }

    /// Its token, while it believes that it is an owner.
    pub(super) fn token(&self) -> Option<i64> {
        match self.handle.get().filter(|_| !self.has_given_up)? {
            Handle::Lock(lock) => lock.is_held().then(|| lock.token()),
            Handle::Run(run) => run.is_held().then(|| run.token()),
            Handle::Leadership(leadership) => leadership.is_leader().then(|| leadership.token()),
            Handle::Candidacy(candidacy) => candidacy.leadership().map(|leadership| leadership.token()),
        }
    }

    /// Whether it owns or waits.
    pub(super) fn is_active(&self) -> bool {
        let keeps_trying = !self.calling.is_finished() || matches!(self.call, Call::Candidacy);
        self.token().is_some() || keeps_trying && !self.has_given_up
    }

    /// Cancels the call, or starts to release. A release that fails must continue in the background.
    pub(super) fn give_up(&mut self) {
        self.has_given_up = true;
        self.calling.abort();
        let handle = Arc::clone(&self.handle);
        tokio::spawn(async move {
            match handle.get() {
                Some(Handle::Lock(lock)) => lock.unlock().await,
                Some(Handle::Run(run)) => run.finish().await,
                Some(Handle::Leadership(leadership)) => leadership.resign().await,
                Some(Handle::Candidacy(candidacy)) => candidacy.resign().await,
                None => Ok(()),
            }
        });
    }
}

impl fmt::Debug for Contender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} of {} by client{} (token {:?})", self.call, self.name, self.who, self.token())
    }
}
