//! Agents: programs under test in their own processes. They read commands and report events, one JSON value per line.

use std::collections::VecDeque;
use std::ffi::OsStr;
use std::fmt;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::iter;
use std::path::Path;
use std::process::{ChildStdin, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use serde_json::Value;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use crate::child::ChildGuard;
use crate::clock::boottime;
use crate::fixtures::WAIT_TIMEOUT;

/// How many of an agent's last lines are printed when a test fails.
const LAST_LINES: usize = 30;

/// A line that an agent wrote.
#[derive(Debug, Clone, PartialEq)]
pub struct Event {
    /// When the line was received, on the clock [`boottime`]. Events that need millisecond precision contain a time of
    /// their own.
    pub at: Duration,
    /// The line as JSON. If it is not valid JSON, the line as a string.
    pub body: Value,
}

impl Event {
    /// The name of the event, from the field `event`.
    pub fn name(&self) -> &str {
        self.body["event"].as_str().unwrap_or_default()
    }
}

/// A running agent. It is killed when this value is dropped, and when this process dies.
#[derive(Debug)]
pub struct Agent {
    process: ChildGuard,
    stdin: Option<ChildStdin>,
    events: mpsc::UnboundedReceiver<Event>,
    /// Events that arrived while another one was expected.
    skipped: VecDeque<Event>,
    last_lines: LastLines,
}

/// The last lines that an agent wrote, to stdout or stderr. They are printed when a test fails.
#[derive(Debug, Clone, Default)]
pub struct LastLines(Arc<Mutex<VecDeque<String>>>);

impl LastLines {
    fn add(&self, line: String) {
        let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if lines.len() == LAST_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    }
}

impl fmt::Display for LastLines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        lines.iter().try_for_each(|line| write!(f, "\n  {line}"))
    }
}

/// All lines until the end. Bytes that are not UTF-8 are replaced.
fn lines(source: impl Read) -> impl Iterator<Item = String> {
    let lines = BufReader::new(source).split(b'\n').map_while(Result::ok);
    lines.map(|line| String::from_utf8_lossy(&line).into_owned())
}

impl Agent {
    /// Starts `program`. What it writes to stderr is printed as well.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn spawn(program: impl AsRef<Path>, args: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Agent {
        let mut command = Command::new(program.as_ref());
        command.args(args);
        Agent::spawn_command(command)
    }

    /// Starts an agent program (see [`agents`](crate::agents)) and waits until it has connected.
    ///
    /// # Panics
    /// If it cannot be started, or does not connect.
    pub async fn connected(program: impl AsRef<Path>, prefix: &str, endpoints: &[String]) -> Agent {
        let mut agent = Agent::spawn(program, iter::once(prefix).chain(endpoints.iter().map(String::as_str)));
        agent.expect("connected", WAIT_TIMEOUT).await;
        agent
    }

    /// Starts `command`, which may set an environment or a directory.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn spawn_command(mut command: Command) -> Agent {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let shown = format!("{command:?}");
        let mut process = ChildGuard::spawn(command).unwrap_or_else(|error| panic!("{shown}: {error}"));
        let stdout = process.child.stdout.take().expect("stdout is piped");
        let stderr = process.child.stderr.take().expect("stderr is piped");
        let (sender, events) = mpsc::unbounded_channel();
        let last_lines = LastLines::default();
        let (out, err) = (last_lines.clone(), last_lines.clone());
        thread::spawn(move || {
            for line in lines(stderr) {
                eprintln!("{line}");
                err.add(line);
            }
        });
        thread::spawn(move || {
            for line in lines(stdout) {
                out.add(line.clone());
                let body = serde_json::from_str(&line).unwrap_or(Value::String(line));
                if sender.send(Event { at: boottime(), body }).is_err() {
                    break;
                }
            }
        });
        Agent { stdin: process.child.stdin.take(), process, events, skipped: VecDeque::new(), last_lines }
    }

    /// Sends a command.
    ///
    /// # Errors
    /// If the agent has exited.
    pub fn send(&mut self, command: &Value) -> io::Result<()> {
        let stdin = self.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
        stdin.write_all(format!("{command}\n").as_bytes())
    }

    /// Closes the agent's stdin, which asks it to exit.
    pub fn close_stdin(&mut self) {
        self.stdin = None;
    }

    /// Returns the next event, or `None` after the last event of an agent that has exited.
    ///
    /// # Cancel safety
    /// No event is lost.
    pub async fn next(&mut self) -> Option<Event> {
        match self.skipped.pop_front() {
            Some(event) => Some(event),
            None => self.events.recv().await,
        }
    }

    /// A handle to the agent's last lines, which also receives the lines that it writes later.
    pub fn last_lines(&self) -> LastLines {
        self.last_lines.clone()
    }

    /// Waits for the next event with this name. Other events are kept for later calls.
    ///
    /// # Panics
    /// After `within`, or if the agent exits without the event. The message contains its last lines.
    pub async fn expect(&mut self, name: &str, within: Duration) -> Event {
        if let Some(at) = self.skipped.iter().position(|event| event.name() == name) {
            return self.skipped.remove(at).expect("it was just seen there");
        }
        let end = Instant::now() + within;
        loop {
            match timeout_at(end, self.events.recv()).await {
                Ok(Some(event)) if event.name() == name => return event,
                Ok(Some(event)) => self.skipped.push_back(event),
                Ok(None) => panic!("the agent exited without `{name}`; its last lines:{}", self.last_lines),
                Err(_) => panic!("no `{name}` within {within:?}; the agent's last lines:{}", self.last_lines),
            }
        }
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Sends SIGSTOP. Returns when the process has stopped.
    pub fn freeze(&self) {
        self.process.freeze();
    }

    /// Sends SIGCONT.
    pub fn thaw(&self) {
        self.process.thaw();
    }

    /// Sends SIGTERM, which is how containers are stopped.
    pub fn terminate(&self) {
        self.process.terminate();
    }

    /// Sends SIGKILL. Returns when the process has exited.
    pub fn kill(&mut self) {
        let _ = self.process.kill();
    }

    /// Waits until the process has exited.
    ///
    /// # Panics
    /// After `within`.
    pub async fn wait(&mut self, within: Duration) -> ExitStatus {
        let end = Instant::now() + within;
        loop {
            if let Some(status) = self.process.exited() {
                return status;
            }
            assert!(Instant::now() < end, "the agent still runs after {within:?}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}
