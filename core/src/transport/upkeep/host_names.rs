//! Keeps one endpoint for each address of a host name, and looks the name up again after failures.
//!
//! A name begins as one endpoint, whose connections wait for the first lookup. An address that a later lookup omits is
//! removed only once it fails, because some name servers return a part of the addresses each time.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use crate::base::client_config::Address;
use crate::base::time::{Backoff, SuspendAwareInstant};
use crate::transport::endpoints::endpoint::Endpoint;
use crate::transport::endpoints::health::HealthState;
use crate::transport::handle::Transport;
use crate::transport::http2::target::{Location, look_up};
use crate::transport::timing::SILENCE_TIMEOUT;

/// The pause between two lookups. It grows only while the result stays the same, and the client can do without a new
/// address: one of this name works, or two others do. With a single other one, a failover would wait for a lookup.
const MIN_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// The limit on the endpoints of one name. Each has a task and its own connections.
const MAX_ADDRESSES: usize = 32;

impl Transport {
    /// Starts using `addresses`.
    ///
    /// # Errors
    /// One of the addresses is not valid for a connection. In that case no address is added.
    pub(in crate::transport) fn add_addresses(&self, addresses: &[Address]) -> Result<(), tower::BoxError> {
        let targets = addresses.iter().map(|address| self.0.connection_settings.target(address));
        let targets = targets.collect::<Result<Vec<_>, _>>()?;
        for endpoint in self.add_endpoints(addresses.iter().cloned().zip(targets)) {
            if endpoint.target().location() == Location::Pending {
                self.0.tasks.spawn(self.clone().follow_name(endpoint));
            }
        }
        Ok(())
    }

    /// Looks up the host name of `first`, and again after failures. Runs until the endpoints of the name are removed.
    async fn follow_name(self, first: Arc<Endpoint>) {
        let name = first.address().clone();
        let mut endpoints = vec![first];
        let shared = &self.0.router.shared;
        let mut finished_probes = shared.finished_probes.subscribe();
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        loop {
            let found = look_up_for(&name, &endpoints).await;
            if self.update_name(&mut endpoints, found) {
                backoff.reset();
            }
            let next_lookup = SuspendAwareInstant::now().plus(backoff.next_pause());
            tokio::time::sleep(MIN_PAUSE).await;
            loop {
                endpoints.retain(|endpoint| !endpoint.is_removed());
                let failing = endpoints.iter().filter(|endpoint| endpoint.failure().is_some()).count();
                if endpoints.is_empty() {
                    return;
                } else if failing == 0 {
                    // It would be out of date at the next failure.
                    set_lookup_failure(&endpoints, None);
                } else if failing == endpoints.len() && !shared.health().has_spare_endpoint() {
                    backoff.reset();
                    break;
                } else if next_lookup <= SuspendAwareInstant::now() {
                    break;
                }
                // Never fails: the transport owns the sender.
                let _ = finished_probes.changed().await;
            }
        }
    }

    /// Applies the result of a lookup to the endpoints of the name. Returns whether they have changed.
    fn update_name(&self, endpoints: &mut Vec<Arc<Endpoint>>, found: io::Result<Vec<SocketAddr>>) -> bool {
        let Some(first) = endpoints.iter().find(|endpoint| !endpoint.is_removed()).cloned() else { return false };
        let has_address = first.target().socket_addr().is_some();
        let found = match found {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!(endpoint = %first.address(), %error, "the name cannot be looked up");
                if !has_address {
                    first.target().set_location(Location::NotFound(error.to_string()));
                }
                return false;
            }
        };
        let is_outdated = |endpoint: &mut Arc<Endpoint>| {
            let is_omitted = endpoint.target().socket_addr().is_some_and(|socket| !found.contains(&socket));
            is_omitted && endpoint.state() != HealthState::Healthy
        };
        let outdated: Vec<_> = endpoints.extract_if(.., is_outdated).collect();
        let is_new =
            |socket: &&SocketAddr| endpoints.iter().all(|known| known.target().socket_addr() != Some(**socket));
        let room = MAX_ADDRESSES.saturating_sub(endpoints.len());
        let mut new = found.iter().filter(is_new).take(room).copied();
        let socket_for_first = if has_address { None } else { new.next() };
        let added =
            self.add_endpoints(new.map(|socket| (first.address().clone(), first.target().with_socket_addr(socket))));
        // `first` gets its address last, so that its response cannot decide the endpoints' vote on the cluster ID
        // before the other endpoints exist.
        if let Some(socket) = socket_for_first {
            first.set_socket(socket);
        }
        self.remove_endpoints(&outdated, "the name no longer has this address");
        let has_changed = !added.is_empty() || !outdated.is_empty();
        endpoints.extend(added);
        has_changed
    }
}

/// Looks up `name`, and tells its `endpoints` if that fails or takes long. That is no reason for a warning, because in
/// Kubernetes a name is unknown at each restart of its pod.
async fn look_up_for(name: &Address, endpoints: &[Arc<Endpoint>]) -> io::Result<Vec<SocketAddr>> {
    let mut lookup = pin!(look_up(name));
    let found = match tokio::time::timeout(SILENCE_TIMEOUT, &mut lookup).await {
        Ok(found) => found,
        Err(_) => {
            set_lookup_failure(endpoints, Some("no answer"));
            lookup.await
        }
    };
    set_lookup_failure(endpoints, found.as_ref().err().map(ToString::to_string).as_deref());
    found
}

fn set_lookup_failure(endpoints: &[Arc<Endpoint>], why: Option<&str>) {
    endpoints.iter().for_each(|endpoint| endpoint.set_lookup_failure(why));
}
