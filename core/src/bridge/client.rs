//! Calls of a client and of its keys that only C and Python need.

use std::time::Duration;

use crate::{Client, ClientStatus, Cmp, Compare, Guard, Kv, Listing, Range, Result, WatchOptions};

/// The status of a client without what it holds and watches, so that its cost does not grow with these.
pub fn connection_status(client: &Client) -> ClientStatus {
    client.status_with(|_| Vec::new())
}

/// The timeout of a request that has none of its own.
pub fn request_timeout(client: &Client) -> Duration {
    client.kv_client().request_timeout()
}

/// For C, where a guard is the key of the owner and its fencing token.
pub fn guard_of_token(key: &[u8], token: i64) -> Guard {
    Guard(Compare::create_revision(key, Cmp::Equal, token))
}

/// For the API of python-etcd3: a lossless watch continues with a warning where etcd's gRPC proxy may skip changes.
pub fn tolerate_proxy(mut options: WatchOptions, tolerates_proxy: bool) -> WatchOptions {
    options.tolerates_proxy = tolerates_proxy;
    options
}

/// The part of a range that starts at `key`.
pub fn range_starting_at(mut range: Range, key: &[u8]) -> Range {
    range.key = key.to_vec();
    range
}

/// Makes a client use the members that its cluster names, besides its own endpoints. 1 request, and 1 every 30 s.
///
/// # Errors
/// DeadlineExceeded or Unavailable if etcd cannot be reached within the request timeout.
pub async fn add_members(client: &Client) -> Result<()> {
    let kv_client = client.kv_client();
    Box::pin(kv_client.transport().add_members(kv_client.request_timeout())).await
}

/// Reads a range for the Python module `etcd3`, whose headers are etcd's: the listing has the store's current revision.
///
/// # Errors
/// As for [`Kv::list`].
pub async fn list_with_store_revision(kv: &Kv, range: Range) -> Result<Listing> {
    kv.list_with_store_revision(range).await
}
