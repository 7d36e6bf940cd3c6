//! Logs in for the requests that need a new token.
//!
//! Each caller gets a task, and these take turns. The first logs in, and the others find the new token. They do not
//! share a failure, because a later one may have a new password. A task whose caller has left gives up its place in the
//! queue, but finishes a login that it has begun, unless closing has given up the write that needed it.

use std::sync::Arc;

use futures_util::FutureExt;
use tokio::sync::{MutexGuard, oneshot};

use super::{AuthOutcome, Login, Refusal, TokenVersion, Tokens};
use crate::base::client_config::Credentials;
use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::tasks::Tasks;
use crate::base::time::{Deadline, SuspendAwareInstant};

const LINE_BREAK_HINT: &str = "the password ends with a line break, which counts as a part of it";

/// The right to log in, which one task has at a time.
struct Turn<'a> {
    refusal: MutexGuard<'a, Option<Refusal>>,
    user: Login,
}

impl Tokens {
    /// Renews the token with `authenticate`, in one of `tasks`, if `seen` is still the current one. Does nothing
    /// without a user. The deadline applies only to waiting for the renewal.
    pub(in crate::transport) async fn renew<F>(
        self: &Arc<Self>,
        op: &'static str,
        seen: TokenVersion,
        deadline: Deadline,
        tasks: &Tasks,
        authenticate: impl Fn(Login) -> F + Clone + Send + Sync + 'static,
    ) -> Result<()>
    where
        F: Future<Output = Result<AuthOutcome>> + Send + 'static,
    {
        let renewing = async {
            loop {
                let (mut reply, renewed_by_task) = oneshot::channel();
                // The cleanup tasks of a closing client need a token too. Other renewals should end with the client.
                let closing = tasks.is_closing();
                if closing {
                    // A caller that ends with the client is dropped here. Closing would wait for its login.
                    tokio::task::yield_now().await;
                }
                let tokens = Arc::clone(self);
                let own_tasks = tasks.clone();
                let authenticate = authenticate.clone();
                let may_be_for_write = closing && tasks.awaits_writes();
                let renewal = async move {
                    let turn = tokio::select! {
                        biased;
                        // First, or each queued task could send a login when the one before it ends with the client.
                        () = own_tasks.closing(), if !closing => return,
                        turn = tokens.wait_for_turn(op, seen) => turn,
                        () = reply.closed() => return,
                    };
                    let renewed = match turn {
                        Ok(Some(turn)) => tokio::select! {
                            biased;
                            renewed = tokens.log_in(op, turn, authenticate) => renewed,
                            // Closing would otherwise wait for the login of a write that it has given up.
                            () = own_tasks.writes_ended().then(|()| reply.closed()), if may_be_for_write => return,
                        },
                        Ok(None) => Ok(()),
                        Err(error) => Err(error),
                    };
                    // The receiver no longer exists if the caller has stopped waiting.
                    let _ = reply.send(renewed);
                };
                if closing {
                    tasks.spawn_surviving_close(renewal)
                } else {
                    tasks.spawn(renewal)
                }
                match renewed_by_task.await {
                    Ok(renewed) => return renewed,
                    // The client began to close and ended the renewal.
                    Err(_) if !closing && tasks.is_closing() => {}
                    Err(_) => {
                        let ended = Error::new(ErrorKind::Unavailable, op).with_retryable(false);
                        return Err(ended.with_detail("the renewal of the token was cancelled"));
                    }
                }
            }
        };
        let timed_out = |_| Error::new(ErrorKind::DeadlineExceeded, op).with_detail("waiting for a new token");
        deadline.run_within(renewing).await.map_err(timed_out)?
    }

    /// Waits until no other renewal is in flight. None if no login is needed any more.
    async fn wait_for_turn(&self, op: &'static str, seen: TokenVersion) -> Result<Option<Turn<'_>>> {
        let Some(credentials) = &self.credentials else { return Ok(None) };
        let refusal = self.refusal.lock().await;
        if self.current().version != seen {
            return Ok(None);
        }
        let Credentials { name, password } = locked(credentials).clone();
        let password = self.read_password(op, password).await?;
        if let Some(Refusal { error, password: refused, until, .. }) = &*refusal
            && *refused == password
            && SuspendAwareInstant::now() < *until
        {
            return Err(error.clone().with_op(op));
        }
        Ok(Some(Turn { refusal, user: Login { name, password } }))
    }

    async fn log_in<F>(&self, op: &'static str, turn: Turn<'_>, authenticate: impl Fn(Login) -> F) -> Result<()>
    where
        F: Future<Output = Result<AuthOutcome>>,
    {
        let Turn { refusal, user: Login { name, password } } = turn;
        // Boxed, because most tasks only wait for the login of another.
        let attempt = |password| Box::pin(authenticate(Login { name: name.clone(), password }));
        let accepted = locked(&self.accepted).clone().filter(|accepted| *accepted != password);
        let granted = match (attempt(password.clone()).await, accepted) {
            (Err(error), Some(accepted)) if error.kind() == ErrorKind::Unauthenticated => attempt(accepted).await,
            (granted, _) => granted.inspect(|_| *locked(&self.accepted) = Some(password.clone())),
        };
        let granted = granted.map_err(|error| match error.kind() {
            ErrorKind::Unauthenticated if password.ends_with(['\n', '\r']) => error.append_detail(LINE_BREAK_HINT),
            _ => error,
        });
        self.finish_renewal(op, granted, password, refusal)
    }
}
