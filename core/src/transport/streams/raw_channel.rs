//! The channel of the etcd-client that `Client::raw()` returns.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::{Request, Response};
use tonic::body::Body;
use tonic::{Code, Status};
use tower::BoxError;
use tower::util::BoxCloneSyncService;

use crate::base::error::{Error, ErrorKind, Result};
use crate::base::time::Deadline;
use crate::transport::endpoints::traffic_class::TrafficClass;
use crate::transport::error_class;
use crate::transport::handle::Transport;
use crate::transport::routing::attempt::Attempt;
use crate::transport::routing::router::route;

const OP: &str = "client.raw";

impl Transport {
    /// An etcd-client on this transport. Its requests and streams get the same failover and token handling.
    pub(crate) fn raw_client(&self) -> BoxFuture<'_, Result<etcd_client::Client>> {
        Box::pin(async move {
            let transport = self.clone();
            let service = tower::service_fn(move |request| transport.clone().send_raw(request));
            // Given no user, etcd-client sends no request here.
            let client = etcd_client::Client::from_channel(
                etcd_client::Channel::Custom(BoxCloneSyncService::new(service)),
                None,
            );
            client.await.map_err(|error| Error::new(ErrorKind::Internal, OP).with_source(error))
        })
    }

    async fn send_raw(self, request: Request<Body>) -> Result<Response<Body>, BoxError> {
        self.log_in(OP, Deadline::after(self.0.token_renewal_timeout)).await.map_err(|error| {
            let code =
                if error.kind() == ErrorKind::Unauthenticated { Code::Unauthenticated } else { Code::Unavailable };
            Status::new(code, error.to_string())
        })?;
        let (router, attempt) = (self.router(), Arc::<Attempt>::default());
        let observed_attempt = Arc::clone(&attempt);
        // Our own calls and streams renew the token themselves. For these requests, a background task does it.
        let on_status = move |text: &str| {
            if error_class::is_stale_token(text) && !router.may_try_jwt_at_issuer(&observed_attempt, text) {
                router.shared.refused_raw_token.send_replace(observed_attempt.target().map(|target| target.token));
            }
        };
        let class = TrafficClass::of_raw(request.uri().path());
        Ok(route(self.router(), request, class, attempt, on_status).await?)
    }
}
