//! TLS for the HTTPS health checks of the command line program, which accept the same certificates as a client of etcd.

use std::path::Path;
use std::sync::Arc;

use rustls::ClientConfig;
use tokio_rustls::TlsConnector;

use crate::base::client_config::{Pem, TlsConfig};

/// Returns a connector for HTTP/1 that trusts the certificates in the file `ca`, or else those of the system.
///
/// # Errors
/// Why the certificates cannot be used.
pub fn connector(ca: Option<&Path>) -> Result<TlsConnector, String> {
    let settings = ca.map_or_else(TlsConfig::default, |file| TlsConfig::default().ca(Pem::File(file.to_owned())));
    let mut config = ClientConfig::clone(settings.load_connector()?.config());
    config.alpn_protocols.clear();
    Ok(Arc::new(config).into())
}
