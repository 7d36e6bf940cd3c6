//! Health checks: an instance is listed only while a function of the application reports that it can serve.

use std::fmt::{self, Display};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio_util::task::AbortOnDropHandle;

use self::verdicts::{Verdict, Verdicts};
use crate::base::error::{Error, ErrorExt, Result, printable};
use crate::base::tasks::Tasks;
use crate::base::time::Deadline;
use crate::coordination::publisher::{HealthReporter, Publisher};

mod reason;
mod verdicts;

const DEFAULT_INTERVAL: Duration = Duration::from_secs(5);

/// The result of a check. The error says why it has failed.
type Outcome = std::result::Result<(), String>;

/// A health check for [`Client::register_checked`](crate::Client::register_checked). The instance is listed only while
/// it passes.
///
/// The first check runs before the instance is listed. A check has failed if it returns an error, panics, or does not
/// end within its timeout; its future is dropped then. The checks end with the registration.
///
/// A failure is logged as a warning, a recovery at the level info. The warning quotes the error without its colours, so
/// keep secrets out of it. See "Health checks" in `docs/services.md`.
///
/// # Examples
/// ```
/// use std::time::Duration;
/// use gocore_etcd_core::HealthCheck;
///
/// let check = HealthCheck::new(|| async { tokio::net::TcpStream::connect("127.0.0.1:5432").await.map(drop) })
///     .interval(Duration::from_secs(2))
///     .failure_threshold(3);
/// ```
pub struct HealthCheck {
    /// The mutex only makes this type `Sync`.
    check: Mutex<Box<dyn FnMut() -> BoxFuture<'static, Outcome> + Send>>,
    interval: Duration,
    retry_interval: Option<Duration>,
    timeout: Option<Duration>,
    failure_threshold: u32,
}

impl HealthCheck {
    /// `check` starts one check. It runs on the client's runtime, so it must not block its thread.
    pub fn new<F, E>(mut check: impl FnMut() -> F + Send + 'static) -> Self
    where
        F: Future<Output = std::result::Result<(), E>> + Send + 'static,
        E: Display,
    {
        let check = Box::new(move || -> BoxFuture<'static, Outcome> {
            let running = check();
            Box::pin(async move { running.await.map_err(|why| why.to_string()) })
        });
        Self {
            check: Mutex::new(check),
            interval: DEFAULT_INTERVAL,
            retry_interval: None,
            timeout: None,
            failure_threshold: 1,
        }
    }

    /// The time from the end of one check to the start of the next. The default is 5 s.
    pub fn interval(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// The interval after a check that has failed. It can be shorter, so that a service is listed soon after its start.
    /// The default is the interval.
    pub fn retry_interval(mut self, interval: Duration) -> Self {
        self.retry_interval = Some(interval);
        self
    }

    /// How long a check may take. The default is the interval.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// How many checks in a row must fail before a listed instance is paused. The default is 1.
    pub fn failure_threshold(mut self, failures: u32) -> Self {
        self.failure_threshold = failures;
        self
    }

    pub(super) fn validate(&self, op: &'static str) -> Result<()> {
        let zeros = [
            ("check.interval", self.interval.is_zero()),
            ("check.retry_interval", self.retry_interval == Some(Duration::ZERO)),
            ("check.timeout", self.timeout == Some(Duration::ZERO)),
            ("check.failure_threshold", self.failure_threshold == 0),
        ];
        let zero = zeros.into_iter().find(|(_, is_zero)| *is_zero);
        zero.map_or(Ok(()), |(argument, _)| Err(Error::invalid(op, argument, "must be more than 0")))
    }

    /// Runs the checks until the client or the publisher ends. The publisher keeps the instance's key in etcd.
    pub(super) fn start(self, tasks: &Tasks, publisher: &Publisher) {
        let (reporter, key, own_tasks) = (publisher.health_reporter(), printable(publisher.key()), tasks.clone());
        tasks.spawn(async move {
            tokio::select! {
                biased;
                () = reporter.ended() => {}
                () = self.repeat(&own_tasks, &reporter, &key) => {}
            }
        });
    }

    async fn repeat(mut self, tasks: &Tasks, reporter: &HealthReporter, key: &str) {
        let (mut verdicts, mut has_failed) = (Verdicts::new(self.failure_threshold), false);
        while let Some(outcome) = self.check_once(tasks).await {
            let pause = self.retry_interval.filter(|_| outcome.is_err()).unwrap_or(self.interval);
            match verdicts.record(outcome.map_err(|why| reason::for_log(&why))) {
                Some(Verdict::Healthy) => {
                    if has_failed {
                        tracing::info!(key, "the health check of an instance passes");
                    }
                    reporter.report(true);
                }
                Some(Verdict::Unhealthy(reason)) => {
                    tracing::warn!(key, %reason, "the health check of an instance fails; it is not listed");
                    reporter.report(false);
                    has_failed = true;
                }
                None => {}
            }
            Deadline::after(pause).wait_until_passed().await;
        }
    }

    /// None if the client closes.
    async fn check_once(&mut self, tasks: &Tasks) -> Option<Outcome> {
        fn panicked() -> Outcome {
            Err("the check panicked".to_owned())
        }
        let timeout = self.timeout.unwrap_or(self.interval);
        let start = self.check.get_mut().unwrap_or_else(PoisonError::into_inner);
        let Ok(check) = std::panic::catch_unwind(std::panic::AssertUnwindSafe(start)) else {
            return Some(panicked());
        };
        let check = std::panic::AssertUnwindSafe(check).catch_unwind();
        let check = async move { check.await.unwrap_or_else(|_| panicked()) }.boxed().shared();
        // In a separate task, so that the timeout fires even if the check blocks its thread.
        let running = AbortOnDropHandle::new(tasks.spawn_with_result(check.clone()));
        match Deadline::after(timeout).run_within(running).await {
            Ok(joined) => joined.ok().flatten(),
            // A task that another thread has woken waits behind all tasks that other threads have spawned. So after a
            // burst of calls, the result may be there although the task has not seen it. Only in this case can a check
            // that blocks its thread delay the timeout.
            Err(_) => Some(check.now_or_never().unwrap_or_else(|| Err(format!("no result within {timeout:?}")))),
        }
    }
}

impl fmt::Debug for HealthCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut check = f.debug_struct("HealthCheck");
        check.field("interval", &self.interval).field("retry_interval", &self.retry_interval);
        check.field("timeout", &self.timeout).field("failure_threshold", &self.failure_threshold);
        check.finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
