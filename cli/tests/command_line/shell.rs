//! A shell that is set up for one etcd, with a key prefix of its own.

use std::fs::File;
use std::io::Read;
use std::os::fd::FromRawFd;
use std::process::{ExitStatus, Stdio};
use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};

use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Proxy, Server};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdout, Command};
use tokio::sync::Mutex;
use tokio::time::timeout;

/// The server that all tests share. The last of them stops it.
static SERVER: Mutex<Weak<Server>> = Mutex::const_new(Weak::new());
static NEXT_PREFIX_NUMBER: AtomicU32 = AtomicU32::new(0);

pub(crate) struct Shell {
    pub(crate) server: Arc<Server>,
    pub(crate) variables: Vec<(&'static str, String)>,
    pub(crate) client: Client,
}

/// What a finished command has printed, and its exit code.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl CommandOutput {
    /// Runs a command until it exits.
    pub(crate) async fn of(command: &mut Command) -> Self {
        let output = timeout(WAIT_TIMEOUT, command.output()).await;
        let output = output.unwrap_or_else(|_| panic!("{command:?} does not exit")).expect("it starts");
        Self {
            code: output.status.code().expect("an exit code"),
            out: String::from_utf8(output.stdout).expect("UTF-8"),
            err: String::from_utf8(output.stderr).expect("UTF-8"),
        }
    }

    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

impl Shell {
    pub(crate) async fn open() -> Self {
        let mut shared = SERVER.lock().await;
        let server = match shared.upgrade() {
            Some(server) => server,
            None => Arc::new(Server::plain().await),
        };
        *shared = Arc::downgrade(&server);
        Self::with_server(server).await
    }

    /// A shell with a server that no other test uses, so that the server's metrics show what this test does.
    pub(crate) async fn with_own_server() -> Self {
        Self::with_server(Arc::new(Server::plain().await)).await
    }

    pub(crate) async fn with_server(server: Arc<Server>) -> Self {
        let prefix = format!("/shell-{}", NEXT_PREFIX_NUMBER.fetch_add(1, Ordering::Relaxed));
        let client = Client::connect(ClientConfig::new([server.endpoint()]).prefix(&prefix)).await.expect("connect");
        let variables = vec![("ETCDCTL_ENDPOINTS", server.endpoint()), ("GOCORE_ETCD_PREFIX", prefix)];
        Self { server, variables, client }
    }

    /// A shell that logs in to `server` as its user, with the default prefix. Its own client is for another server.
    pub(crate) async fn of_user(server: &Server) -> Self {
        let auth = server.auth().expect("authentication is on");
        let shell = Self::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint());
        shell
            .with_env("GOCORE_ETCD_PREFIX", "/go-core")
            .with_env("ETCDCTL_USER", format!("{}:{}", auth.user, auth.password))
    }

    /// A new client with this shell's prefix.
    pub(crate) async fn client_at(&self, endpoint: String) -> Client {
        Client::connect(ClientConfig::new([endpoint]).prefix(self.client.key([]))).await.expect("connect")
    }

    /// Sets an environment variable.
    pub(crate) fn with_env(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.variables.push((name, value.into()));
        self
    }

    /// Makes later commands reach etcd through a proxy. The test's own client still connects directly.
    pub(crate) fn behind_proxy(self) -> (Self, Proxy) {
        let proxy = Proxy::start(self.server.address());
        (self.with_env("ETCDCTL_ENDPOINTS", proxy.endpoint()), proxy)
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        self.wrapped_command(&[], arguments)
    }

    fn wrapped_command(&self, wrapper: &[&str], arguments: &[&str]) -> Command {
        let words = [wrapper, &[env!("CARGO_BIN_EXE_gocore-etcd")], arguments].concat();
        let mut command = Command::new(words[0]);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("ETCDCTL_")) {
            command.env_remove(name);
        }
        // With it, a terminal counts as a pipe.
        command.env_remove("CI");
        command.args(&words[1..]).envs(self.variables.iter().cloned()).kill_on_drop(true);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs `gocore-etcd` until it exits.
    pub(crate) async fn run(&self, arguments: &[&str]) -> CommandOutput {
        CommandOutput::of(&mut self.command(arguments)).await
    }

    /// Runs `gocore-etcd config` and asserts its exit code.
    pub(crate) async fn config(&self, arguments: &[&str], code: i32) -> CommandOutput {
        let finished = self.run(&[&["config"], arguments].concat()).await;
        assert_eq!(finished.code, code, "{arguments:?}: {finished:?}");
        finished
    }

    /// Starts `gocore-etcd` in a process group of its own, as an interactive shell does.
    pub(crate) fn start(&self, arguments: &[&str]) -> Job {
        self.start_with_wrapper(&[], arguments)
    }

    /// [`Shell::start`] through another program, such as `unshare`.
    pub(crate) fn start_with_wrapper(&self, wrapper: &[&str], arguments: &[&str]) -> Job {
        Job::of(self.interruptible_command(wrapper, arguments).process_group(0).spawn().expect("it starts"))
    }

    /// A command that does not ignore SIGINT, SIGQUIT and SIGHUP.
    pub(crate) fn interruptible_command(&self, wrapper: &[&str], arguments: &[&str]) -> Command {
        let mut command = self.wrapped_command(wrapper, arguments);
        // SAFETY: `signal` is async-signal-safe.
        unsafe {
            // The tests may have been started in the background, or with nohup.
            command.pre_exec(|| {
                libc::signal(libc::SIGINT, libc::SIG_DFL);
                libc::signal(libc::SIGQUIT, libc::SIG_DFL);
                libc::signal(libc::SIGHUP, libc::SIG_DFL);
                Ok(())
            });
        }
        command
    }
}

/// The children of a process, the oldest first. Those of `gocore-etcd` are its watchdog, which starts and stops the
/// user's command, and its witness, which detects signals to the whole process group.
pub(crate) fn children(pid: i32) -> Vec<i32> {
    let children = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).expect("it runs");
    children.split_whitespace().map(|child| child.parse().expect("a process id")).collect()
}

/// A pseudo-terminal: the side with the screen and the keyboard, and the side for a command.
pub(crate) fn open_terminal() -> (File, File) {
    let (mut screen, mut terminal) = (0, 0);
    // SAFETY: the pointers are valid or null, and each new descriptor gets one owner.
    unsafe {
        assert_eq!(libc::openpty(&mut screen, &mut terminal, null_mut(), null(), null()), 0);
        (File::from_raw_fd(screen), File::from_raw_fd(terminal))
    }
}

/// What a screen shows, up to the end of `text`.
pub(crate) async fn shown_until(screen: &File, text: &'static str) -> String {
    let (mut screen, (send, shown)) = (screen.try_clone().expect("a descriptor"), tokio::sync::oneshot::channel());
    // The runtime would wait for a blocking task of its own.
    std::thread::spawn(move || {
        let (mut shown, mut byte) = (Vec::new(), [0]);
        while !shown.ends_with(text.as_bytes()) && screen.read_exact(&mut byte).is_ok() {
            shown.extend(byte);
        }
        drop(send.send(String::from_utf8_lossy(&shown).into_owned()));
    });
    let shown = timeout(2 * WAIT_TIMEOUT, shown).await.expect(text).expect(text);
    assert!(shown.ends_with(text), "{shown:?}");
    shown
}

/// A command that runs.
pub(crate) struct Job {
    pub(crate) child: Child,
    out: BufReader<ChildStdout>,
    err: BufReader<ChildStderr>,
}

impl Job {
    /// A child whose standard output and standard error are pipes.
    pub(crate) fn of(mut child: Child) -> Self {
        let out = BufReader::new(child.stdout.take().expect("a pipe"));
        let err = BufReader::new(child.stderr.take().expect("a pipe"));
        Job { child, out, err }
    }

    pub(crate) fn pid(&self) -> i32 {
        self.child.id().expect("it runs") as i32
    }

    /// The next line that it prints.
    pub(crate) async fn line(&mut self) -> String {
        let mut line = String::new();
        timeout(WAIT_TIMEOUT, self.out.read_line(&mut line)).await.expect("a line in time").expect("UTF-8");
        line.trim_end().to_owned()
    }

    /// The next line on standard error.
    pub(crate) async fn stderr_line(&mut self) -> String {
        let mut line = String::new();
        timeout(WAIT_TIMEOUT, self.err.read_line(&mut line)).await.expect("a message in time").expect("UTF-8");
        line
    }

    /// The next message with this text. Others may come first, such as that etcd has stalled.
    pub(crate) async fn stderr_line_with(&mut self, text: &str) -> String {
        loop {
            let line = self.stderr_line().await;
            assert!(!line.is_empty(), "it has ended without {text:?}");
            if line.contains(text) {
                return line;
            }
        }
    }

    /// Waits until no process is left that could still print something, and returns the rest of the output.
    pub(crate) async fn remaining_output(&mut self) -> String {
        let mut rest = String::new();
        timeout(WAIT_TIMEOUT, self.out.read_to_string(&mut rest)).await.expect("all processes exit").expect("UTF-8");
        rest
    }

    pub(crate) async fn exited(&mut self) -> ExitStatus {
        timeout(WAIT_TIMEOUT, self.child.wait()).await.expect("it exits").expect("a status")
    }

    /// Sends a signal to the process, or to the group if `pid` is negative.
    pub(crate) fn signal(pid: i32, signal: i32) {
        // SAFETY: plain system call; the process was started here and was not waited for.
        assert_eq!(unsafe { libc::kill(pid, signal) }, 0, "{}", std::io::Error::last_os_error());
    }
}
