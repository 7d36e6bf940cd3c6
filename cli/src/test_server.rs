//! `gocore-etcd test-server`: a private etcd for tests.

mod launch;

use std::env;
use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use common::blocking;
use gocore_etcd_core::{Client, ClientConfig};
use tokio::time::{Instant, sleep};

use self::launch::{Membership, Port, Timing, env_var_names, find_program};
use crate::failure::{self, CliResult, Failure};
use crate::output::{Output, print};
use crate::signals::{Signals, terminated_by};
use crate::supervisor::{Outcome, Supervisor};
use crate::watchdog::{ForkedWatchdog, Options, Program, Watchdog};

/// How long etcd may take to start on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const LOG_FILE: &str = "log";
/// Shorter than etcd's defaults, so that a single member elects itself at once and leases may be short.
const TIMING: Timing = Timing { heartbeat: Duration::from_millis(50), election: Duration::from_millis(500) };

/// Run a private etcd for tests, until a command exits or standard input is closed
#[derive(Args)]
#[command(
    after_help = "The command gets the address in $ETCDCTL_ENDPOINTS; without a command, it is printed. The server is \
                        $ETCD_BIN, or the etcd on the PATH. Its data is removed at the end. The command gets \
                        neither etcdctl's other variables nor $GOCORE_ETCD_PASSWORD_FILE.\n\n\
                        Example: gocore-etcd test-server -- pytest tests"
)]
pub(crate) struct Arguments {
    /// Listen on this port of 127.0.0.1, such as 2379, instead of a free one. Without a command, the server then runs
    /// until Ctrl-C or another signal, and standard input is not read
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// The command and its arguments
    #[arg(last = true)]
    command: Vec<OsString>,
}

/// Where the server runs, and the two watchdogs: of the server, and of the command. A watchdog is a forked process that
/// starts a program and terminates its processes, whatever happens to this process.
pub(crate) struct PreparedServer {
    etcd: PathBuf,
    port: Option<u16>,
    directory: PathBuf,
    server: ForkedWatchdog,
    command: Option<(ForkedWatchdog, Vec<OsString>)>,
}

impl Arguments {
    /// Finds etcd and forks the watchdogs.
    pub(crate) fn prepare(self) -> CliResult<PreparedServer> {
        let etcd = find_etcd()?;
        let directory = tempfile::Builder::new().prefix("gocore-etcd-test-server-").tempdir();
        let directory =
            directory.map_err(|error| server_failure(&format!("no directory for its data: {error}")))?.keep();
        let server = ForkedWatchdog::new(Options { cleanup_dir: Some(directory.clone()), ..Options::default() })?;
        let command = if self.command.is_empty() {
            None
        } else {
            Some((ForkedWatchdog::new(Options { grace: Duration::from_secs(10), cleanup_dir: None })?, self.command))
        };
        Ok(PreparedServer { etcd, port: self.port, directory, server, command })
    }
}

impl PreparedServer {
    pub(crate) async fn run(self, output: Output) -> CliResult<ExitCode> {
        let mut server = self.server.connect()?;
        let mut signals = Signals::listen()?;
        let started = start(&self.etcd, self.port, &self.directory, &mut server, &mut signals).await;
        let result = match (started, self.command) {
            (Err(failure), _) => Err(failure),
            (Ok((address, _ports)), Some((forked, command))) => {
                with_command(&mut server, Supervisor::new(forked, signals)?, command, &address).await
            }
            (Ok((address, _ports)), None) => {
                without_command(&mut server, &address, self.port.is_none(), output, &mut signals).await
            }
        };
        // Stops etcd and removes its data.
        server.finish().await;
        result
    }
}

/// The etcd to run: `$ETCD_BIN`, or the one on the PATH.
fn find_etcd() -> CliResult<PathBuf> {
    if let Some(path) = env::var_os("ETCD_BIN").filter(|path| !path.is_empty()) {
        let path = PathBuf::from(path);
        return if path.is_file() {
            Ok(path)
        } else {
            Err(Failure::new(127, format!("ETCD_BIN: {} is not a file", path.display())))
        };
    }
    find_program(&env::var_os("PATH").unwrap_or_default(), "etcd").ok_or_else(|| {
        let why = "there is no etcd on the PATH: install one, from https://github.com/etcd-io/etcd/releases or with \
                   `apt-get install etcd-server`, or set $ETCD_BIN";
        Failure::new(127, why)
    })
}

/// Starts etcd and waits until it answers.
async fn start(
    etcd: &Path,
    port: Option<u16>,
    directory: &Path,
    server: &mut Watchdog,
    signals: &mut Signals,
) -> CliResult<(String, [Port; 2])> {
    let reserve = || Port::reserve().map_err(|error| server_failure(&format!("no free port: {error}")));
    let (client, peer) = (port.map_or_else(reserve, reserve_chosen)?, reserve()?);
    let mut flags = Membership::single(&client, &peer).flags("http", &client, &peer, directory, TIMING);
    flags.push("--log-level=error".to_owned());
    let address = client.address().to_string();
    let command = [etcd.as_os_str().to_owned()].into_iter().chain(flags.into_iter().map(OsString::from)).collect();
    let variables = env_var_names("ETCD_").map(|name| (name, None)).collect();
    let log = Some(directory.join(LOG_FILE));
    server.start(Program { command, variables, log, is_detached: true }, None).await?;
    let deadline = Instant::now() + START_TIMEOUT;
    let answers = async {
        while Client::connect(ClientConfig::new([address.as_str()])).await.is_err() {
            if Instant::now() > deadline {
                return Err(server_failure(&format!("it does not answer within {START_TIMEOUT:?}")));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    };
    tokio::select! {
        answers = signals.interruptible(answers) => answers?,
        end = server.wait() => return Err(startup_failure(end, directory)),
    }
    Ok((address, [client, peer]))
}

/// Reserves the port of `--port`.
fn reserve_chosen(port: u16) -> CliResult<Port> {
    Port::reserve_number(port).map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => server_failure(&format!(
            "port {port} is in use: stop the program that listens on it, or choose another with --port"
        )),
        _ => server_failure(&format!("port {port}: {error}")),
    })
}

/// Runs the command, and terminates it if the server exits.
async fn with_command(
    server: &mut Watchdog,
    mut supervisor: Supervisor,
    command: Vec<OsString>,
    address: &str,
) -> CliResult<ExitCode> {
    // The inherited users, passwords, certificates and other settings of a connection are for another etcd.
    let removed = env_var_names("ETCDCTL_").chain(["GOCORE_ETCD_PASSWORD_FILE".to_owned()]).map(|name| (name, None));
    let variables = removed.chain([("ETCDCTL_ENDPOINTS".to_owned(), Some(address.to_owned()))]).collect();
    let program = Program { command, variables, ..Program::default() };
    let result = tokio::select! {
        outcome = supervisor.run(program, async {}) => outcome.map(Outcome::exit_code),
        end = server.wait() => Err(end.err().unwrap_or_else(|| server_failure("it has exited, so the command was terminated"))),
    };
    supervisor.finish().await;
    result
}

/// Prints the address, and waits for a signal or, with `ends_with_input`, until standard input is closed.
async fn without_command(
    server: &mut Watchdog,
    address: &str,
    ends_with_input: bool,
    output: Output,
    signals: &mut Signals,
) -> CliResult<ExitCode> {
    if output.json {
        output.print_event(&serde_json::json!({"endpoints": [address]}), |_| String::new())?;
    } else {
        print(&format!("{address}\n"))?;
    }
    tokio::select! {
        () = input_closed(), if ends_with_input => Ok(ExitCode::SUCCESS),
        signal = signals.next() => Err(terminated_by(signal)),
        end = server.wait() => Err(end.map_or_else(|failure| failure, |_| server_failure("it has exited"))),
    }
}

/// Waits until standard input is closed.
async fn input_closed() {
    let read_all = || io::copy(&mut io::stdin().lock(), &mut io::sink());
    while let Err(blocking::Failure::NoThread(_)) = blocking::run(read_all).await {}
}

/// Why the server has exited before it answered: the last line of its log.
fn startup_failure(end: CliResult<()>, directory: &Path) -> Failure {
    if let Err(failure) = end {
        return failure;
    }
    let log = fs::read(directory.join(LOG_FILE)).unwrap_or_default();
    let log = String::from_utf8_lossy(&log);
    server_failure(&format!("it has exited: {}", log.lines().last().unwrap_or("without a message")))
}

fn server_failure(why: &str) -> Failure {
    Failure::new(failure::OTHER, format!("etcd: {why}"))
}
