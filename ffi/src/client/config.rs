//! Configuration
//!
//! The settings for gocore_etcd_client_connect. In every field, zero selects the default.

use std::ffi::{c_char, c_void};
use std::time::Duration;

use gocore_etcd_core::bridge::invalid;
use gocore_etcd_core::{ClientConfig, Pem, Result, TlsConfig};

use crate::common::args::{
    VersionedStruct, array, bytes, enum_value, flag, milliseconds, optional_string, string, versioned_struct,
};
use crate::descriptor::{gocore_etcd_metadata, metadata};

/// Callbacks run on threads of the library. This is the default.
pub const GOCORE_ETCD_CALLBACKS_THREADS: i32 = 0;
/// Callbacks run inside gocore_etcd_client_dispatch, on the application's own threads.
pub const GOCORE_ETCD_CALLBACKS_DISPATCH: i32 = 1;

/// TLS settings: the trusted CA certificates and the client certificate. Each PEM document is given either as a file or
/// as a string, not both.
///
/// The server's certificate is always verified; no option turns that off. Files are read again for each new connection,
/// so a renewed certificate is used without a restart. See "TLS" in docs/connecting.md.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gocore_etcd_tls_config {
    /// Set by GOCORE_ETCD_TLS_CONFIG_INIT.
    pub struct_size: usize,
    /// The file with the trusted CA certificates. If neither this nor `ca_pem` is set, the system's CA certificates are
    /// used, or those of the environment variables SSL_CERT_FILE and SSL_CERT_DIR.
    pub ca_file: *const c_char,
    /// The trusted CA certificates as PEM text.
    pub ca_pem: *const c_void,
    /// Its length in bytes.
    pub ca_pem_len: usize,
    /// The file with the client certificate, followed by any intermediate certificates. Needs a key.
    pub cert_file: *const c_char,
    /// The client certificate as PEM text.
    pub cert_pem: *const c_void,
    /// Its length in bytes.
    pub cert_pem_len: usize,
    /// The file with the private key of the client certificate.
    pub key_file: *const c_char,
    /// The private key as PEM text.
    pub key_pem: *const c_void,
    /// Its length in bytes.
    pub key_pem_len: usize,
    /// The name that the server's certificate must contain. NULL: the host of the endpoint.
    pub server_name: *const c_char,
}

// SAFETY: repr(C), begins with the size; numbers and raw pointers.
unsafe impl VersionedStruct for gocore_etcd_tls_config {}

/// How a client reaches etcd.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gocore_etcd_client_config {
    /// Set by GOCORE_ETCD_CLIENT_CONFIG_INIT.
    pub struct_size: usize,
    /// The cluster members: "host:port", "http://host:port" or "https://host:port", with an IPv6 address in brackets.
    /// One string may name several, separated by commas or semicolons.
    pub endpoints: *const *const c_char,
    /// How many there are; at least one.
    pub endpoints_len: usize,
    /// Where locks, elections, services and configurations are stored. It is not added to your own keys. NULL:
    /// "/go-core".
    pub prefix: *const c_char,
    /// The user to authenticate as. NULL: no authentication.
    pub username: *const c_char,
    /// The user's password. NULL is an empty one. It is copied, wiped from memory with the client, and never printed.
    pub password: *const c_char,
    /// TLS settings. NULL: no TLS for "http://" endpoints and those without a scheme, the system's CA certificates for
    /// "https://".
    pub tls: *const gocore_etcd_tls_config,
    /// How long connecting may take in total. 0: 5,000.
    pub dial_timeout_ms: i64,
    /// How long a request may take, retries included, if the call sets no timeout. 0: 8,000.
    pub request_timeout_ms: i64,
    /// How often the client asks the cluster for its members. 0: never. Values below 100 are refused.
    pub auto_sync_interval_ms: i64,
    /// The interval of pings on a connection in use. 0: 10,000. Values below 5,000 are refused.
    pub keep_alive_interval_ms: i64,
    /// How long the response to a ping may take. 0: 3,000. Values below 100 are refused.
    pub keep_alive_timeout_ms: i64,
    /// Where callbacks run: GOCORE_ETCD_CALLBACKS_THREADS or GOCORE_ETCD_CALLBACKS_DISPATCH.
    pub callbacks: i32,
    /// 1: connecting returns at once and continues in the background, so that a program can start while etcd is
    /// unavailable. Problems that only the server can detect, such as a wrong password, are reported by later calls and
    /// in the log. 0: connecting returns when a connection works.
    pub lazy: i32,
    /// How long closing may take if gocore_etcd_client_close and gocore_etcd_client_finish get no timeout. 0: their
    /// defaults.
    pub close_timeout_ms: i64,
    /// A directory in which the client keeps the last known instances of services and the last known configurations. If
    /// etcd does not answer a client with `lazy` in time, service views, configuration sources and managers begin with
    /// them. A leading "~/" is the home directory. NULL: none. See "Starting without etcd" in docs/lifecycle.md.
    pub cache_dir: *const c_char,
    /// A file with the user's password, in place of `password`. Line breaks at its end are ignored. It is read for each
    /// login, so the password can change while the client runs. NULL: none. See "Passwords" in docs/connecting.md.
    pub password_file: *const c_char,
    /// Constant labels of all metrics, which distinguish the clients of one program. NULL: none.
    pub metric_labels: *const gocore_etcd_metadata,
    /// How many there are.
    pub metric_labels_len: usize,
}

// SAFETY: repr(C), begins with the size; numbers and raw pointers.
unsafe impl VersionedStruct for gocore_etcd_client_config {}

/// A client's configuration: the settings of the core, and those that only the C library has.
pub(crate) struct Settings {
    pub(crate) core: ClientConfig,
    /// Whether the application dispatches the callbacks.
    pub(crate) dispatched: bool,
    /// Zero if none is set.
    pub(crate) close_timeout: Duration,
}

pub(crate) fn read(op: &'static str, config: *const gocore_etcd_client_config) -> Result<Settings> {
    let given = versioned_struct(op, "config", config)?.ok_or_else(|| invalid(op, "config", "must not be NULL"))?;
    let endpoints = array(op, "config.endpoints", given.endpoints, given.endpoints_len)?;
    let endpoints: Result<Vec<&str>> = endpoints.iter().map(|one| string(op, "config.endpoints", *one)).collect();
    let mut config = ClientConfig::new(endpoints?);
    if let Some(prefix) = optional_string(op, "config.prefix", given.prefix)? {
        config = config.prefix(prefix);
    }
    let password = optional_string(op, "config.password", given.password)?;
    let password_file = optional_string(op, "config.password_file", given.password_file)?;
    match (optional_string(op, "config.username", given.username)?, password, password_file) {
        (_, Some(_), Some(_)) => return Err(invalid(op, "config.password_file", "given together with a password")),
        (Some(name), _, Some(file)) => config = config.user_with_password_file(name, file),
        (Some(name), password, None) => config = config.user(name, password.unwrap_or_default()),
        (None, Some(_), None) => return Err(invalid(op, "config.password", "given without a username")),
        (None, None, Some(_)) => return Err(invalid(op, "config.password_file", "given without a username")),
        (None, None, None) => {}
    }
    for (name, value) in metadata(op, "config.metric_labels", given.metric_labels, given.metric_labels_len)? {
        config = config.metric_label(name, value);
    }
    if let Some(tls) = versioned_struct(op, "config.tls", given.tls)? {
        config = config.tls(read_tls(op, tls)?);
    }
    let ms = |argument, ms| milliseconds(op, argument, ms);
    config = config
        .dial_timeout(ms("config.dial_timeout_ms", given.dial_timeout_ms)?)
        .request_timeout(ms("config.request_timeout_ms", given.request_timeout_ms)?)
        .auto_sync_interval(Some(ms("config.auto_sync_interval_ms", given.auto_sync_interval_ms)?))
        .keep_alive(
            ms("config.keep_alive_interval_ms", given.keep_alive_interval_ms)?,
            ms("config.keep_alive_timeout_ms", given.keep_alive_timeout_ms)?,
        );
    let choices = [(GOCORE_ETCD_CALLBACKS_THREADS, false), (GOCORE_ETCD_CALLBACKS_DISPATCH, true)];
    let dispatched = enum_value(op, "config.callbacks", given.callbacks, &choices)?;
    let config = config.lazy(flag(op, "config.lazy", given.lazy)?);
    let config = config.cache_dir(optional_string(op, "config.cache_dir", given.cache_dir)?.unwrap_or_default());
    let close_timeout = ms("config.close_timeout_ms", given.close_timeout_ms)?;
    Ok(Settings { core: config, dispatched, close_timeout })
}

fn read_tls(op: &'static str, given: gocore_etcd_tls_config) -> Result<TlsConfig> {
    let mut tls = TlsConfig::new();
    if let Some(ca) = pem(op, "config.tls.ca", given.ca_file, given.ca_pem, given.ca_pem_len)? {
        tls = tls.ca(ca);
    }
    if let Some(cert) = pem(op, "config.tls.cert", given.cert_file, given.cert_pem, given.cert_pem_len)? {
        tls = tls.cert(cert);
    }
    if let Some(key) = pem(op, "config.tls.key", given.key_file, given.key_pem, given.key_pem_len)? {
        tls = tls.key(key);
    }
    if let Some(name) = optional_string(op, "config.tls.server_name", given.server_name)? {
        tls = tls.server_name(name);
    }
    Ok(tls)
}

fn pem(
    op: &'static str,
    argument: &str,
    file: *const c_char,
    pem: *const c_void,
    pem_len: usize,
) -> Result<Option<Pem>> {
    let file = optional_string(op, &format!("{argument}_file"), file)?;
    let pem = (!pem.is_null() || pem_len != 0).then(|| bytes(op, format_args!("{argument}_pem"), pem, pem_len));
    match (file, pem.transpose()?) {
        (Some(_), Some(_)) => Err(invalid(op, argument, "given as a file and as PEM text: give one of them")),
        (Some(file), None) => Ok(Some(Pem::File(file.into()))),
        (None, Some(pem)) => Ok(Some(Pem::from(pem))),
        (None, None) => Ok(None),
    }
}
