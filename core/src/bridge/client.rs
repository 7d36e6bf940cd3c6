//! Calls of a client and of its keys that only C and Python need.

use crate::{Client, ClientStatus, Kv, Listing, Range, Result};

/// The status of a client without what it holds and watches, so that its cost does not grow with these.
pub fn connection_status(client: &Client) -> ClientStatus {
    client.status_with(|_| Vec::new())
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
