//! The options of a server.

use std::sync::Arc;
use std::time::Duration;

use super::Auth;
use crate::binary::Etcd;
use crate::launch::Timing;
use crate::tls::Pki;

/// Options of a [`Server`](super::Server), or of every member of a cluster. The default is a plain server.
#[derive(Debug, Clone, Default)]
pub struct ServerOptions {
    pub(crate) etcd: Option<Etcd>,
    pub(crate) auth: Option<Auth>,
    pub(crate) tls: Option<Tls>,
    pub(crate) timing: Option<Timing>,
    pub(crate) flags: Vec<String>,
}

#[derive(Debug, Clone)]
pub(crate) enum Tls {
    /// etcd generates its certificate.
    Auto,
    SignedBy(Arc<Pki>, Certificate),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Certificate {
    Server,
    /// The server's certificate; clients must present one too.
    Mutual,
    /// A certificate for another name.
    OtherName,
    SelfSigned,
    /// A self-signed certificate without any name.
    Nameless,
}

impl Timing {
    /// etcd's default timing. Leases last at least 2 s.
    pub(crate) const ETCD_DEFAULT: Timing =
        Timing { heartbeat: Duration::from_millis(100), election: Duration::from_secs(1) };
    /// For a single server, which waits for no other member. It leads after 0.2 s instead of 1.2 s, and leases last at
    /// least 1 s.
    pub(crate) const SINGLE_MEMBER: Timing =
        Timing { heartbeat: Duration::from_millis(20), election: Duration::from_millis(200) };
}

impl ServerOptions {
    /// A plain server, without TLS and authentication.
    pub fn new() -> ServerOptions {
        ServerOptions::default()
    }

    /// Uses this etcd instead of [`Etcd::find`]'s.
    pub fn etcd(mut self, etcd: Etcd) -> Self {
        self.etcd = Some(etcd);
        self
    }

    /// Turns authentication on, see [`Auth`].
    pub fn auth(mut self, auth: Auth) -> Self {
        self.auth = Some(auth);
        self
    }

    /// Turns TLS on, with a certificate for `localhost` and `127.0.0.1`.
    pub fn tls(self, pki: &Arc<Pki>) -> Self {
        self.with_tls(pki, Certificate::Server)
    }

    /// Turns TLS on. Clients must present a certificate of the same authority.
    pub fn mutual_tls(self, pki: &Arc<Pki>) -> Self {
        self.with_tls(pki, Certificate::Mutual)
    }

    /// Turns TLS on, with a certificate that is only valid for [`OTHER_NAME`](crate::tls::OTHER_NAME).
    pub fn tls_other_name(self, pki: &Arc<Pki>) -> Self {
        self.with_tls(pki, Certificate::OtherName)
    }

    /// Turns TLS on, with a self-signed certificate.
    pub fn tls_self_signed(self, pki: &Arc<Pki>) -> Self {
        self.with_tls(pki, Certificate::SelfSigned)
    }

    /// Turns TLS on, with a self-signed certificate that has no names.
    pub fn tls_nameless(self, pki: &Arc<Pki>) -> Self {
        self.with_tls(pki, Certificate::Nameless)
    }

    /// Turns TLS on, with a certificate that etcd generates, see
    /// [`auto_tls_certificate`](super::Server::auto_tls_certificate).
    pub fn auto_tls(mut self) -> Self {
        self.tls = Some(Tls::Auto);
        self
    }

    /// The size of the database above which the server raises the NOSPACE alarm.
    pub fn quota_backend_bytes(self, bytes: u64) -> Self {
        self.flag(format!("--quota-backend-bytes={bytes}"))
    }

    /// Sets the heartbeat interval and election timeout. The default for a cluster is etcd's own (100 ms, 1 s; leases
    /// last at least 2 s). For a single server it is 20 ms and 200 ms (leases last at least 1 s), so that it starts
    /// quickly.
    pub fn timing(mut self, heartbeat: Duration, election: Duration) -> Self {
        self.timing = Some(Timing { heartbeat, election });
        self
    }

    /// Uses etcd's default timing for a single server too.
    pub fn default_etcd_timing(mut self) -> Self {
        self.timing = Some(Timing::ETCD_DEFAULT);
        self
    }

    /// Adds another flag, as `--name=value`. It overrides the flags of the harness.
    pub fn flag(mut self, flag: impl Into<String>) -> Self {
        self.flags.push(flag.into());
        self
    }

    fn with_tls(mut self, pki: &Arc<Pki>, certificate: Certificate) -> Self {
        self.tls = Some(Tls::SignedBy(pki.clone(), certificate));
        self
    }
}
