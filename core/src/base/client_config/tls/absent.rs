//! Replaces the TLS types in a build without the feature `tls`.

use tower::BoxError;

use super::TlsConfig;

/// Has no values in a build without TLS.
#[derive(Clone)]
pub(crate) enum TlsMaterial {}

/// Has no values in a build without TLS.
#[derive(Clone)]
pub(crate) enum Tls {}

impl TlsMaterial {
    pub(crate) fn for_host(&self, _host: &str) -> Result<Tls, String> {
        match *self {}
    }
}

impl Tls {
    pub(crate) async fn handshake<S>(&self, _stream: S) -> Result<S, BoxError> {
        match *self {}
    }
}

impl TlsConfig {
    pub(in crate::base::client_config) fn resolve(&self, _problems: &mut Vec<String>) -> Option<TlsMaterial> {
        let Self { ca: _, cert: _, key: _, server_name: _ } = self;
        None
    }
}
