//! Determines which cluster a response comes from, and which cluster a connection reaches.

use std::error::Error as StdError;

use etcd_client::proto::{PbResponseHeader, PbStatusResponse};
use prost::Message;
use prost::encoding::decode_varint;
use tower::BoxError;

use super::cluster_vote::UNKNOWN_CLUSTER;
use crate::transport::error_class::{self, RetryAction};
use crate::transport::http2::connection::Connection;
use crate::transport::http2::grpc::FRAME_PREFIX_LEN;
use crate::transport::wire::{StatusRequest, TxnRequest};

/// The size limit for the status and transaction responses in `fetch`. Each has only a header and a few small fields.
const MAX_RESPONSE: usize = 64 << 10;

/// The protobuf tags of field 1 as a nested message and as a varint. Field 1 of each etcd response is the response
/// header, and field 1 of that header is the cluster id.
const HEADER: u8 = 0x0a;
const CLUSTER_ID: u8 = 0x08;

/// The most bytes needed to read the cluster id: the gRPC prefix, two protobuf tags and the length of the header (one
/// byte each), and a varint of up to 10 bytes.
const MAX_BYTES_TO_READ: usize = FRAME_PREFIX_LEN + 3 + 10;

/// A temporary error returned by a proxy, or by a member that cannot serve requests at the moment.
#[derive(Debug, thiserror::Error)]
#[error("no etcd serves requests there: {0}")]
pub(in crate::transport) struct TemporaryRefusal(String);

/// Queries which cluster `connection` reaches. Needs no user, no quorum and no proposal.
///
/// Costs one request. Since 3.6, etcd with authentication refuses a status request without a user. An empty transaction
/// needs no permission, so it follows then, or comes first if the client `has_password`.
///
/// # Errors
/// [`TemporaryRefusal`], or the error of the connection. If the request is refused permanently, the ids are 0.
pub(in crate::transport) async fn fetch(
    connection: &Connection,
    has_password: bool,
) -> Result<PbResponseHeader, BoxError> {
    Ok(fetch_with_version(connection, has_password).await?.0)
}

/// As [`fetch`]. Also returns the version of etcd, if the status request was the one that it has answered.
pub(in crate::transport) async fn fetch_with_version(
    connection: &Connection,
    has_password: bool,
) -> Result<(PbResponseHeader, Option<String>), BoxError> {
    for sends_txn in [has_password, !has_password] {
        let response = match sends_txn {
            true => connection.call(None, &TxnRequest::default(), MAX_RESPONSE).await,
            false => connection.call(None, &StatusRequest {}, MAX_RESPONSE).await,
        };
        match response {
            Ok(response) if sends_txn => return Ok((header_of(&response), None)),
            Ok(response) => {
                // The client asks again for a version that is malformed here, and logs that error.
                let version = PbStatusResponse::decode(&*response).ok().map(|status| status.version);
                return Ok((header_of(&response), version));
            }
            Err(status) if status.source().is_some() => return Err(status.into()),
            Err(status) if error_class::classify(&status).action == RetryAction::Retry => {
                return Err(TemporaryRefusal(status.message().to_owned()).into());
            }
            Err(_) => {}
        }
    }
    Ok((PbResponseHeader::default(), None))
}

/// The header of an encoded response. Its fields are 0 if there is none.
pub(in crate::transport) fn header_of(response: &[u8]) -> PbResponseHeader {
    let header = response.strip_prefix(&[HEADER]).map(PbResponseHeader::decode_length_delimited);
    header.and_then(Result::ok).unwrap_or_default()
}

/// The cluster id in an encoded response.
pub(in crate::transport) fn from_encoded_response(response: &[u8]) -> u64 {
    from_first_bytes(response).unwrap_or(UNKNOWN_CLUSTER)
}

/// Reads the cluster id from the first bytes of an encoded response. None if `bytes` is too short to contain it.
fn from_first_bytes(bytes: &[u8]) -> Option<u64> {
    match bytes {
        [] | [HEADER] | [HEADER, 1..0x80] => None,
        [HEADER, 1..0x80, CLUSTER_ID, id @ ..] => decode_varint(&mut &*id).ok(),
        _ => Some(UNKNOWN_CLUSTER),
    }
}

/// Reads the cluster id of a stream from its first bytes, which may arrive in several parts.
#[derive(Default)]
pub(in crate::transport) struct ClusterIdReader {
    bytes: Vec<u8>,
    is_done: bool,
}

impl ClusterIdReader {
    /// Takes the next part of the stream. Returns the cluster id once, when its last byte arrives. This is never later
    /// than the end of the first message.
    pub(in crate::transport) fn read(&mut self, part: &[u8]) -> Option<u64> {
        if self.is_done {
            return None;
        }
        self.bytes.extend(part.iter().take(MAX_BYTES_TO_READ - self.bytes.len()));
        let id = from_first_bytes(self.bytes.get(FRAME_PREFIX_LEN..)?);
        self.is_done = id.is_some() || self.bytes.len() == MAX_BYTES_TO_READ;
        id
    }
}

#[cfg(test)]
mod tests;
