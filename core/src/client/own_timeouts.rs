//! For the program gocore-etcd, whose own timeouts would end a call without its cause.

use std::time::Duration;

use super::Client;
use crate::base::client_config::ClientConfig;

/// Adds why etcd is unavailable to a message, if the client knows that.
pub fn with_known_cause(client: &Client, message: &str) -> String {
    let cause = client.0.transport.known_cause_beyond(message);
    cause.map_or_else(|| message.to_owned(), |cause| format!("{message}: {cause}"))
}

/// Ends connecting after `limit` if that is shorter than the dial timeout, which later connections keep.
pub fn with_connect_limit(mut config: ClientConfig, limit: Duration) -> ClientConfig {
    config.connect_limit = limit;
    config
}

/// Whether etcd still refuses the user, which [`with_known_cause`] does not tell.
pub fn is_user_refused(client: &Client) -> bool {
    client.kv_client().transport().is_user_refused()
}
