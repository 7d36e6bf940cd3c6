//! Any unary call of etcd's API, as protobuf bytes.

use std::time::Duration;

use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::client::Client;
use crate::transport::CallKind;
use crate::transport::wire::RawMessage;

const OP: &str = "client.raw_call";

impl Client {
    /// Sends a unary call of etcd's API with the client's connections, TLS and token, and returns the response. Both
    /// messages are protobuf bytes, as etcd's `rpc.proto`, `v3lock.proto` and `v3election.proto` define them.
    ///
    /// `method` is the gRPC name, such as `/etcdserverpb.Maintenance/Alarm`. The call goes to any healthy member. It is
    /// treated as a write: once it may have been applied, the client does not send it again.
    ///
    /// 1 request. The number of Raft proposals depends on the method.
    ///
    /// For a call that affects only one member, such as `Defragment`, use a client with one endpoint. Streams (`Watch`,
    /// `LeaseKeepAlive`, `Snapshot`, `Observe`) and methods that etcd 3.7 does not have are refused.
    ///
    /// # Errors
    /// [Those of any request](crate#errors), and the error of the server. InvalidArgument if `method` is not a unary
    /// method of etcd, or if etcd cannot decode `request`.
    ///
    /// # Cancel safety
    /// The call may be applied or not.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// let response = client.raw_call("/etcdserverpb.Auth/AuthStatus", []).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn raw_call(&self, method: &str, request: impl Into<Vec<u8>>) -> Result<Vec<u8>> {
        self.raw_call_within(method, request, self.kv_client().request_timeout()).await
    }

    /// [`Client::raw_call`] with another timeout than the client's request timeout.
    ///
    /// # Errors
    /// Same as for [`Client::raw_call`].
    ///
    /// # Cancel safety
    /// The call may be applied or not.
    pub async fn raw_call_within(
        &self,
        method: &str,
        request: impl Into<Vec<u8>>,
        timeout: Duration,
    ) -> Result<Vec<u8>> {
        let why = "must be a unary method of etcd, such as /etcdserverpb.KV/Range";
        let request = RawMessage::request(method, request.into()).ok_or_else(|| Error::invalid(OP, "method", why))?;
        let kv_client = self.kv_client().clone().with_op(OP).with_request_timeout(Some(timeout));
        let response = kv_client.call(&request, &[], CallKind::Write).await;
        response.map(|response| response.bytes).map_err(map_decode_error)
    }
}

/// gRPC reports a request that it cannot decode as an internal error.
fn map_decode_error(error: Error) -> Error {
    if error.kind() == ErrorKind::Internal && error.to_string().contains("error unmarshalling request") {
        return Error::invalid(OP, "request", "etcd cannot decode it as the request of this method");
    }
    error
}
