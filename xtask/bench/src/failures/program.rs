//! A process that uses one library: `clients/failures.py`, `clients/cpp/failures_*.cpp`, or
//! `tests/interop/go/failures.go`.
//!
//! Its last argument has the [`Settings`] as JSON. It reads commands such as `{"do":"lock"}`, and answers each with the
//! event `done`, `failed` or `unsupported`. Other events come at any time.
//!
//! | command | what the program does | later events |
//! |---|---|---|
//! | `connect` | creates the client | |
//! | `lock` | waits for [`LOCK`]; in Python, it enters its `with` block | `lost`, if the library reports that |
//! | `renew` | renews the lock each second, if the library leaves that to its user | `not_acquired`, `error` |
//! | `unlock` | releases the lock, within the timeout | |
//! | `get` | reads a key | |
//! | `register` | keeps the key `api-1` below [`SERVICE`] alive, with a lease | `error` |
//! | `watch` | watches the keys below [`SERVICE`] | `changed` with the `id`, `error` |
//! | `close` | closes the client | |

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use gocore_etcd_tests::Agent;
use gocore_etcd_tests::process::Event;
use serde_json::json;
use tokio::time::timeout;

use super::libraries::Installed;

/// The name of the lock that the programs take.
pub(super) const LOCK: &str = "job";
/// The keys of the service that the programs register and watch.
pub(super) const SERVICE: &str = "/go-core/services/api/";
/// How long a result is awaited.
pub(super) const MAX_WAIT: Duration = Duration::from_secs(20);

pub(super) struct Settings {
    /// Of a lock or a registration.
    pub(super) ttl: Duration,
    /// For `unlock`, and for all calls of a library that has only one timeout. Without it, the library's default holds.
    pub(super) timeout: Option<Duration>,
    /// The user and the password.
    pub(super) login: Option<(String, String)>,
    /// The file of the authority, which turns TLS on.
    pub(super) ca: Option<PathBuf>,
}

/// The answer to a command.
pub(super) enum Answer {
    Done,
    Failed(String),
    Unsupported,
    /// There was none within [`MAX_WAIT`].
    Missing,
}

pub(super) struct Program(Agent);

impl Program {
    /// Starts the program, and lets it connect to this local address.
    pub(super) async fn connect(library: &Installed, address: SocketAddr, settings: &Settings) -> Result<Program> {
        let (user, password) = settings.login.clone().unzip();
        let settings = json!({
            "port": address.port(),
            "ttl": settings.ttl.as_secs(),
            "timeout": settings.timeout.map(|timeout| timeout.as_secs()),
            "user": user,
            "password": password,
            "ca": settings.ca,
        });
        let mut command = library.command();
        // Several libraries would send their requests to a proxy of the user.
        command.arg(settings.to_string()).env("no_proxy", "127.0.0.1");
        let mut program = Program(Agent::spawn_command(command));
        program.execute("connect").await?;
        Ok(program)
    }

    /// Sends a command that sets a situation up, and so must succeed.
    pub(super) async fn execute(&mut self, command: &str) -> Result<()> {
        match self.request(command).await? {
            Answer::Done => Ok(()),
            Answer::Failed(message) => bail!("{command}: {message}"),
            Answer::Unsupported | Answer::Missing => bail!("{command}: no result"),
        }
    }

    /// Sends a command, and waits for its answer.
    pub(super) async fn request(&mut self, command: &str) -> Result<Answer> {
        self.0.send(&json!({ "do": command }))?;
        let is_answer = |event: &Event| ["done", "failed", "unsupported"].contains(&event.name());
        let Some(answer) = self.wait_for(MAX_WAIT, is_answer).await? else { return Ok(Answer::Missing) };
        Ok(match answer.name() {
            "done" => Answer::Done,
            "unsupported" => Answer::Unsupported,
            _ => Answer::Failed(answer.body["message"].to_string()),
        })
    }

    /// The next event that is wanted, or `None` if none comes in time. Other events are dropped.
    pub(super) async fn wait_for(
        &mut self,
        within: Duration,
        is_wanted: impl Fn(&Event) -> bool,
    ) -> Result<Option<Event>> {
        let last_lines = self.0.last_lines();
        let next_wanted = async {
            loop {
                let event = self.0.next().await.with_context(|| format!("the program has exited:{last_lines}"))?;
                ensure!(event.body.is_object(), "the program has printed {}", event.body);
                if is_wanted(&event) {
                    return Ok(event);
                }
            }
        };
        timeout(within, next_wanted).await.ok().transpose()
    }

    pub(super) fn process(&self) -> &Agent {
        &self.0
    }
}
