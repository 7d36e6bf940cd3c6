//! Reads the options of a client from a program's own settings.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use serde::de::Error;
use serde::{Deserialize, Deserializer};

use super::{ClientConfig, TlsConfig};
use crate::base::duration::parse_duration;

/// Unknown keys are refused: without its `prefix` or `tls`, a client would use other locks, or no encryption.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "the options of a client of etcd")]
struct Options {
    endpoints: Endpoints,
    prefix: Option<String>,
    username: Option<String>,
    password: Option<String>,
    password_file: Option<PathBuf>,
    tls: Option<TlsConfig>,
    dial_timeout: Option<Time>,
    request_timeout: Option<Time>,
    auto_sync_interval: Option<Time>,
    keep_alive_interval: Option<Time>,
    keep_alive_timeout: Option<Time>,
    #[serde(default)]
    lazy: bool,
    cache_dir: Option<PathBuf>,
    #[serde(default)]
    metric_labels: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected an address or a list of addresses")]
enum Endpoints {
    One(String),
    Several(Vec<String>),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "the options of TLS")]
struct TlsOptions {
    ca: Option<PathBuf>,
    cert: Option<PathBuf>,
    key: Option<PathBuf>,
    server_name: Option<String>,
}

struct Time(Duration);

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Written {
            Seconds(f64),
            Text(String),
        }
        let from_seconds = |seconds| Duration::try_from_secs_f64(seconds).ok();
        let duration = Written::deserialize(from).ok().and_then(|written| match written {
            Written::Seconds(seconds) => from_seconds(seconds),
            Written::Text(text) => match parse_duration(&text) {
                Some(nanoseconds) => nanoseconds.try_into().ok().map(Duration::from_nanos),
                None => from_seconds(text.parse().ok()?),
            },
        });
        duration.map(Self).ok_or_else(|| D::Error::custom("expected seconds or a duration such as 1m30s, not negative"))
    }
}

impl<'de> Deserialize<'de> for ClientConfig {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let options = Options::deserialize(from)?;
        let config = match options.endpoints {
            Endpoints::One(endpoint) => Self::new([endpoint]),
            Endpoints::Several(endpoints) => Self::new(endpoints),
        };
        let config = match (options.username, options.password, options.password_file) {
            (None, None, None) => config,
            (Some(name), password, None) => config.user(name, password.unwrap_or_default()),
            (Some(name), None, Some(path)) => config.user_with_password_file(name, path),
            (Some(_), Some(_), Some(_)) => return Err(D::Error::custom("password and password_file are both set")),
            (None, ..) => return Err(D::Error::missing_field("username")),
        };
        let or_zero = |time: Option<Time>| time.map_or(Duration::ZERO, |Time(duration)| duration);
        let prefix = options.prefix.unwrap_or_else(|| config.prefix.clone());
        Ok(Self { prefix, tls: options.tls, metric_labels: options.metric_labels, ..config }
            .dial_timeout(or_zero(options.dial_timeout))
            .request_timeout(or_zero(options.request_timeout))
            .auto_sync_interval(Some(or_zero(options.auto_sync_interval)))
            .keep_alive(or_zero(options.keep_alive_interval), or_zero(options.keep_alive_timeout))
            .lazy(options.lazy)
            .cache_dir(options.cache_dir.unwrap_or_default()))
    }
}

impl<'de> Deserialize<'de> for TlsConfig {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let TlsOptions { ca, cert, key, server_name } = TlsOptions::deserialize(from)?;
        let mut tls = Self::new();
        if let Some(ca) = ca {
            tls = tls.ca(ca);
        }
        if let Some(cert) = cert {
            tls = tls.cert(cert);
        }
        if let Some(key) = key {
            tls = tls.key(key);
        }
        if let Some(server_name) = server_name {
            tls = tls.server_name(server_name);
        }
        Ok(tls)
    }
}
