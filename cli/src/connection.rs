//! How etcd is reached: flags first, then etcdctl's variables, so that a shell that is set up for etcdctl needs no
//! further settings.

use std::env;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use common::escape::shell_option;
use gocore_etcd_core::own_timeouts::with_connect_limit;
use gocore_etcd_core::{Client, ClientConfig, Error, ErrorKind, TlsConfig};
use tokio::time::{Instant, sleep, timeout_at};

use crate::failure::{self, CliResult, Failure, print_message};
use crate::stderr::LogWriter;

/// The pause before etcd is tried again.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Why a duration with months or years is refused.
pub(crate) const NO_FIXED_LENGTH: &str = "months (M) and years have no fixed length: write 5m for minutes, or 30d";

/// The longest unit that has a fixed length.
const WEEK: Duration = Duration::from_secs(7 * 24 * 3600);

/// Variables of etcdctl that would change how it connects, and that have no equivalent here.
const UNSUPPORTED: [&str; 4] = [
    "ETCDCTL_INSECURE_SKIP_TLS_VERIFY",
    "ETCDCTL_DISCOVERY_SRV",
    "ETCDCTL_DISCOVERY_SRV_NAME",
    "ETCDCTL_AUTH_JWT_TOKEN",
];

/// What happens if etcd is unavailable at the start.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ConnectMode {
    /// An error, after the dial timeout.
    FailIfUnavailable,
    /// Retries, until the deadline if there is one.
    Wait(Option<Instant>),
    /// The client connects in the background.
    Lazy,
}

#[derive(Args)]
#[command(next_help_heading = "Connection")]
pub(crate) struct Settings {
    /// The members of the cluster, separated by commas; may be repeated [$ETCDCTL_ENDPOINTS, else 127.0.0.1:2379]
    #[arg(long, global = true, value_name = "HOST:PORT")]
    endpoints: Vec<String>,
    /// The CA certificates that etcd's certificate is checked against [$ETCDCTL_CACERT]
    #[arg(long, global = true, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// The client certificate [$ETCDCTL_CERT]
    #[arg(long, global = true, value_name = "FILE")]
    cert: Option<PathBuf>,
    /// The private key of the client certificate [$ETCDCTL_KEY]
    #[arg(long, global = true, value_name = "FILE")]
    key: Option<PathBuf>,
    /// The user [$ETCDCTL_USER]. The password comes from $ETCDCTL_PASSWORD or a file, because everybody on the machine
    /// can read the arguments of a program. Without either, $ETCDCTL_USER is NAME:PASSWORD
    #[arg(long, global = true, value_name = "NAME")]
    user: Option<String>,
    /// A file with the user's password, which may change while the command runs [$GOCORE_ETCD_PASSWORD_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Where locks, elections, services and configurations are stored [$GOCORE_ETCD_PREFIX, else /go-core]
    #[arg(long, global = true)]
    prefix: Option<String>,
    /// How long connecting may take, as in 5s [$ETCDCTL_DIAL_TIMEOUT]
    #[arg(long, global = true, value_name = "TIME", value_parser = parse_duration)]
    dial_timeout: Option<Duration>,
    /// How long a request may take [$ETCDCTL_COMMAND_TIMEOUT]
    #[arg(long, global = true, value_name = "TIME", value_parser = parse_duration)]
    command_timeout: Option<Duration>,
    /// Log to standard error; twice for more
    #[arg(long, short, global = true, action = clap::ArgAction::Count)]
    verbose: u8,
}

impl Settings {
    pub(crate) fn init_logging(&self) {
        let level = match self.verbose {
            0 => return,
            1 => tracing_subscriber::filter::LevelFilter::INFO,
            _ => tracing_subscriber::filter::LevelFilter::DEBUG,
        };
        tracing_subscriber::fmt().with_max_level(level).with_writer(|| LogWriter::PLAIN).with_ansi(false).init();
    }

    pub(crate) async fn connect(&self, how: ConnectMode) -> CliResult<Client> {
        let config = self.client_config(self.endpoints()?)?.lazy(matches!(how, ConnectMode::Lazy));
        let ConnectMode::Wait(deadline) = how else { return Ok(Client::connect(config).await?) };
        let is_outage = |error: &Error| matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded);
        // The first attempt ends by itself, so that there is a cause also if the deadline is before the dial timeout.
        let left = deadline.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
        let limit = Duration::from_millis(u64::try_from(left.as_millis() + 1).unwrap_or(u64::MAX));
        let mut last_error = match Box::pin(Client::connect(with_connect_limit(config.clone(), limit))).await {
            Err(error) if is_outage(&error) => error,
            result => return Ok(result?),
        };
        if deadline.is_none_or(|at| Instant::now() < at) {
            print_message(&format!("waiting for etcd: {last_error}"));
        }
        let tries = Box::pin(async {
            loop {
                sleep(RETRY_INTERVAL).await;
                match Client::connect(config.clone()).await {
                    Err(error) if is_outage(&error) => last_error = error,
                    result => return Ok(result?),
                }
            }
        });
        let Some(deadline) = deadline else { return tries.await };
        timeout_at(deadline, tries).await.unwrap_or_else(|_| {
            Err(Failure::new(failure::UNAVAILABLE, format!("etcd has not answered within the timeout: {last_error}")))
        })
    }

    /// This program with the flags that it was given to reach etcd, for a shell. None of them has a password.
    pub(crate) fn command(&self) -> String {
        let path = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let flags = [
            ("endpoints", (!self.endpoints.is_empty()).then(|| endpoint_flags().join(","))),
            ("cacert", path(&self.cacert)),
            ("cert", path(&self.cert)),
            ("key", path(&self.key)),
            ("user", self.user.clone()),
            ("password-file", path(&self.password_file)),
            ("prefix", self.prefix.clone()),
        ];
        let flags = flags.into_iter().filter_map(|(name, value)| Some(format!(" {}", shell_option(name, &value?))));
        format!("gocore-etcd{}", flags.collect::<String>())
    }

    /// Whether the connection to this endpoint is encrypted.
    pub(crate) fn uses_tls(&self, endpoint: &str) -> CliResult<bool> {
        Ok(endpoint.to_ascii_lowercase().starts_with("https://") || !endpoint.contains("://") && self.tls()?.is_some())
    }

    /// The list of endpoints, from the flags or from `$ETCDCTL_ENDPOINTS`.
    pub(crate) fn endpoints(&self) -> CliResult<Vec<String>> {
        let flags = (!self.endpoints.is_empty()).then(|| endpoint_flags().join(","));
        let endpoints = flag_or_variable(flags, "ETCDCTL_ENDPOINTS")?.unwrap_or("127.0.0.1:2379".to_owned());
        // The client refuses a user in an endpoint, and hides it. It could not hide the parts of a password with a comma.
        if endpoints.contains('@') {
            return Ok(vec![endpoints]);
        }
        let endpoints = endpoints.split([',', ';']).map(|endpoint| endpoint.trim().to_owned());
        Ok(endpoints.filter(|endpoint| !endpoint.is_empty()).collect())
    }

    pub(crate) fn client_config(&self, endpoints: impl IntoIterator<Item = String>) -> CliResult<ClientConfig> {
        for name in UNSUPPORTED {
            if variable(name)?.is_some_and(|value| !is_false(&value)) {
                return Err(usage_error(format!("{name} is set, and gocore-etcd has no such setting: unset it")));
            }
        }
        let mut config = ClientConfig::new(endpoints);
        if let Some(prefix) = flag_or_variable(self.prefix.clone(), "GOCORE_ETCD_PREFIX")? {
            config = config.prefix(prefix);
        }
        config = match (self.user()?, self.password_file()?) {
            (Some((name, _)), Some(file)) => config.user_with_password_file(name, file),
            (Some((name, Some(password))), None) => config.user(name, password),
            (Some((name, None)), None) => {
                return Err(usage_error(format!("the password of the user {name} is missing: set $ETCDCTL_PASSWORD")));
            }
            (None, Some(_)) => return Err(usage_error("--password-file: given without a user")),
            (None, None) => config,
        };
        if let Some(tls) = self.tls()? {
            config = config.tls(tls);
        }
        if let Some(timeout) = duration_setting(self.dial_timeout, "ETCDCTL_DIAL_TIMEOUT")? {
            config = config.dial_timeout(timeout);
        }
        if let Some(timeout) = duration_setting(self.command_timeout, "ETCDCTL_COMMAND_TIMEOUT")? {
            config = config.request_timeout(timeout);
        }
        Ok(config)
    }

    pub(crate) fn tls(&self) -> CliResult<Option<TlsConfig>> {
        let mut tls = TlsConfig::new();
        let files = (
            path_setting(&self.cacert, "ETCDCTL_CACERT")?,
            path_setting(&self.cert, "ETCDCTL_CERT")?,
            path_setting(&self.key, "ETCDCTL_KEY")?,
        );
        let must_encrypt = variable("ETCDCTL_INSECURE_TRANSPORT")?.is_some_and(|value| is_false(&value));
        let wanted = must_encrypt || matches!(files, (Some(_), ..) | (_, Some(_), _) | (.., Some(_)));
        if let Some(ca) = files.0 {
            tls = tls.ca(ca);
        }
        if let Some(cert) = files.1 {
            tls = tls.cert(cert);
        }
        if let Some(key) = files.2 {
            tls = tls.key(key);
        }
        Ok(wanted.then_some(tls))
    }

    /// The name of the user who logs in with a password.
    pub(crate) fn user_name(&self) -> CliResult<Option<String>> {
        Ok(self.user()?.map(|(name, _)| name))
    }

    fn password_file(&self) -> CliResult<Option<PathBuf>> {
        path_setting(&self.password_file, "GOCORE_ETCD_PASSWORD_FILE")
    }

    /// The user's name and password. As for etcdctl, `$ETCDCTL_USER` contains both unless a password is given
    /// separately. A name with a colon may thus contain a password by mistake, and belongs in no error.
    fn user(&self) -> CliResult<Option<(String, Option<String>)>> {
        let Some(user) = flag_or_variable(self.user.clone(), "ETCDCTL_USER")? else { return Ok(None) };
        let password = variable("ETCDCTL_PASSWORD")?;
        let has_separate_password = password.is_some() || self.password_file()?.is_some();
        match user.split_once(':').filter(|_| !has_separate_password) {
            None => Ok(Some((user, password))),
            Some(_) if self.user.is_some() => Err(usage_error(
                "--user: only the name; others could read the password with `ps`. Set $ETCDCTL_PASSWORD",
            )),
            Some((name, password)) => Ok(Some((name.to_owned(), Some(password.to_owned())))),
        }
    }
}

/// The path that a flag gives, or else its variable.
fn path_setting(flag: &Option<PathBuf>, name: &str) -> CliResult<Option<PathBuf>> {
    match flag {
        Some(path) => Ok(Some(path.clone())),
        None => variable(name).map(|path| path.map(PathBuf::from)),
    }
}

/// The values of all `--endpoints`. clap drops those before the subcommand if there are others after it.
fn endpoint_flags() -> Vec<String> {
    let mut words =
        env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).take_while(|word| word != "--");
    let mut values = Vec::new();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--endpoints" => values.extend(words.next()),
            word => values.extend(word.strip_prefix("--endpoints=").map(str::to_owned)),
        }
    }
    values
}

/// The spellings that etcdctl reads as false.
fn is_false(value: &str) -> bool {
    matches!(value, "0" | "f" | "F" | "false" | "False" | "FALSE")
}

/// Parses `5s` and `1m30s`; a number alone is in seconds. Refuses months and years: `5M` is rarely meant as 152 days.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    if let Ok(seconds) = text.parse() {
        return Duration::try_from_secs_f64(seconds).map_err(|error| error.to_string());
    }
    let is_of_calendar = |unit| humantime::parse_duration(&format!("1{unit}")).is_ok_and(|length| length > WEEK);
    if text.split(|c: char| !c.is_alphabetic()).any(is_of_calendar) {
        return Err(NO_FIXED_LENGTH.to_owned());
    }
    humantime::parse_duration(text).map_err(|error| format!("{error}, write it as in 30s or 1m30s"))
}

/// The duration from a flag, or else from the environment variable `name`.
fn duration_setting(flag: Option<Duration>, name: &str) -> CliResult<Option<Duration>> {
    if flag.is_some() {
        return Ok(flag);
    }
    variable(name)?.map(|text| parse_duration(&text).map_err(|why| usage_error(format!("{name}: {why}")))).transpose()
}

/// The value of a flag, or else that of the environment variable `name`.
fn flag_or_variable(flag: Option<String>, name: &str) -> CliResult<Option<String>> {
    if flag.is_some() { Ok(flag) } else { variable(name) }
}

/// The value of an environment variable. Empty counts as not set.
fn variable(name: &str) -> CliResult<Option<String>> {
    match env::var(name) {
        Ok(value) => Ok(Some(value).filter(|value| !value.is_empty())),
        Err(env::VarError::NotPresent) => Ok(None),
        Err(env::VarError::NotUnicode(_)) => Err(usage_error(format!("{name}: is not UTF-8"))),
    }
}

fn usage_error(why: impl Into<String>) -> Failure {
    Failure::new(failure::USAGE, why)
}
