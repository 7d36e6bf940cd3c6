//! Keeps one endpoint for each address of a host name, and looks the name up again after failures.
//!
//! A name begins as one endpoint, whose connections wait for the first lookup. An address that a later lookup omits is
//! removed only once it fails, because some name servers return a part of the addresses each time.
//!
//! After a restart, another etcd may answer at the old address, even with the same cluster id. So an address that was
//! interrupted is *unconfirmed* (`http2/history.rs`): it is used, but the lookups go on. If one omits it, it is removed
//! as soon as one of the listed addresses answers.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::base::client_config::Address;
use crate::base::time::{Backoff, SuspendAwareInstant, sleep_until};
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

const NOT_LISTED: &str = "the name no longer has this address";

/// The result of a lookup.
struct Lookup {
    began: SuspendAwareInstant,
    found: Vec<SocketAddr>,
}

impl Lookup {
    fn lists(&self, endpoint: &Endpoint) -> bool {
        endpoint.target().socket_addr().is_some_and(|socket| self.found.contains(&socket))
    }

    /// Whether the address is unconfirmed, and this later lookup omits it.
    fn disowns(&self, endpoint: &Endpoint) -> bool {
        unconfirmed_since(endpoint).is_some_and(|since| since <= self.began) && !self.lists(endpoint)
    }
}

impl Transport {
    /// How often a host name has lost its only address, at which another etcd may have answered meanwhile. What was read
    /// before may be from that etcd.
    pub(crate) fn doubtful_addresses_left(&self) -> u64 {
        self.0.router.shared.doubtful_addresses_left.load(Ordering::Acquire)
    }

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
        let mut reconnections = self.0.connection_settings.reconnections();
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        // The name's only address, from the lookup that has disowned it until it is removed.
        let mut doubtful = None;
        loop {
            let began = SuspendAwareInstant::now();
            let lookup = look_up_for(&name, &endpoints).await.map(|found| Lookup { began, found });
            if let (Ok(lookup), [only]) = (&lookup, endpoints.as_slice())
                && lookup.disowns(only)
            {
                doubtful = Some(Arc::clone(only));
            }
            if self.update_name(&mut endpoints, &lookup) {
                backoff.reset();
            }
            self.report_if_removed(&mut doubtful);
            let next_lookup = SuspendAwareInstant::now().plus(backoff.next_pause());
            tokio::time::sleep(MIN_PAUSE).await;
            loop {
                endpoints.retain(|endpoint| !endpoint.is_removed());
                if let Ok(lookup) = &lookup {
                    self.remove_disowned(&mut endpoints, lookup);
                    self.report_if_removed(&mut doubtful);
                }
                let working = endpoints.iter().filter(|endpoint| endpoint.failure().is_none());
                let reconnected_at = working.filter_map(|endpoint| unconfirmed_since(endpoint)).max();
                let failing = endpoints.iter().filter(|endpoint| endpoint.failure().is_some()).count();
                if endpoints.is_empty() {
                    return;
                }
                if failing == 0 {
                    // It would be out of date at the next failure.
                    set_lookup_failure(&endpoints, None);
                }
                let is_needed = failing == endpoints.len() && !shared.health().has_spare_endpoint();
                if is_needed || reconnected_at > Some(began) {
                    backoff.reset();
                    break;
                }
                if (failing > 0 || reconnected_at.is_some()) && next_lookup <= SuspendAwareInstant::now() {
                    break;
                }
                // Neither `changed` fails: the transport owns the senders.
                tokio::select! {
                    biased;
                    _ = finished_probes.changed() => {}
                    _ = reconnections.changed() => {}
                    () = sleep_until(next_lookup), if reconnected_at.is_some() => {}
                }
            }
        }
    }

    /// Removes the addresses that `lookup` disowns, if one of those that it lists answers.
    fn remove_disowned(&self, endpoints: &mut Vec<Arc<Endpoint>>, lookup: &Lookup) {
        if endpoints.iter().any(|endpoint| lookup.lists(endpoint) && endpoint.is_answering()) {
            let disowned: Vec<_> = endpoints.extract_if(.., |endpoint| lookup.disowns(endpoint)).collect();
            self.remove_endpoints(&disowned, NOT_LISTED);
        }
    }

    fn report_if_removed(&self, doubtful: &mut Option<Arc<Endpoint>>) {
        if doubtful.take_if(|endpoint| endpoint.is_removed()).is_some() {
            self.0.router.shared.doubtful_addresses_left.fetch_add(1, Ordering::Release);
        }
    }

    /// Applies the result of a lookup to the endpoints of the name. Returns whether they have changed.
    fn update_name(&self, endpoints: &mut Vec<Arc<Endpoint>>, lookup: &io::Result<Lookup>) -> bool {
        let Some(first) = endpoints.iter().find(|endpoint| !endpoint.is_removed()).cloned() else { return false };
        let has_address = first.target().socket_addr().is_some();
        let lookup = match lookup {
            Ok(lookup) => lookup,
            Err(error) => {
                tracing::debug!(endpoint = %first.address(), %error, "the name cannot be looked up");
                if !has_address {
                    first.target().set_location(Location::NotFound(error.to_string()));
                }
                return false;
            }
        };
        let is_outdated = |endpoint: &mut Arc<Endpoint>| {
            let is_omitted = endpoint.target().socket_addr().is_some() && !lookup.lists(endpoint);
            is_omitted && endpoint.state() != HealthState::Healthy
        };
        let outdated: Vec<_> = endpoints.extract_if(.., is_outdated).collect();
        let is_new =
            |socket: &&SocketAddr| endpoints.iter().all(|known| known.target().socket_addr() != Some(**socket));
        let room = MAX_ADDRESSES.saturating_sub(endpoints.len());
        let mut new = lookup.found.iter().filter(is_new).take(room).copied();
        let socket_for_first = if has_address { None } else { new.next() };
        let added =
            self.add_endpoints(new.map(|socket| (first.address().clone(), first.target().with_socket_addr(socket))));
        // `first` gets its address last, so that its response cannot decide the endpoints' vote on the cluster ID
        // before the other endpoints exist.
        if let Some(socket) = socket_for_first {
            first.set_socket(socket);
        }
        self.remove_endpoints(&outdated, NOT_LISTED);
        let has_changed = !added.is_empty() || !outdated.is_empty();
        endpoints.extend(added);
        for listed in endpoints.iter().filter(|endpoint| lookup.lists(endpoint)) {
            listed.target().history().record_listing(lookup.began);
        }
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

fn unconfirmed_since(endpoint: &Endpoint) -> Option<SuspendAwareInstant> {
    endpoint.target().history().unconfirmed_since()
}

fn set_lookup_failure(endpoints: &[Arc<Endpoint>], why: Option<&str>) {
    endpoints.iter().for_each(|endpoint| endpoint.set_lookup_failure(why));
}
