//! Checks the arguments of a call before it starts. The C library and the Python package start calls in the background
//! and get the result later. An error that can be detected without a request (an invalid name or identity, a closed
//! client) is returned at once.

use std::time::Duration;

use crate::base::descriptor::Descriptor;
use crate::base::error::Result;
use crate::client::Client;
use crate::discovery::Instances;
use crate::election::{self, Leader, Leadership};
use crate::kv::{Kv, Publication, PublishOptions};
use crate::protocol::kv_client::{self, Range, Txn};
use crate::registry::{DescriptorUpdate, HealthCheck, RegisterOptions, Registration};

/// Returns the range if it is valid.
///
/// # Errors
/// InvalidArgument.
pub fn checked_range(op: &'static str, range: Range) -> Result<Range> {
    range.check(op)?;
    Ok(range)
}

/// Returns the transaction if [`Kv::commit`](crate::Kv::commit) would accept it.
///
/// # Errors
/// InvalidArgument.
pub fn checked_txn(op: &'static str, txn: Txn) -> Result<Txn> {
    txn.check(op)?;
    Ok(txn)
}

/// Checks that a key is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_key(op: &'static str, key: &[u8]) -> Result<()> {
    kv_client::check_key(op, key)
}

/// Checks that a lease id is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_lease(op: &'static str, lease: i64) -> Result<()> {
    kv_client::check_lease(op, lease)
}

/// Checks that a candidate's identity is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_identity(op: &'static str, identity: &str) -> Result<()> {
    election::check_identity(op, identity)
}

/// [`Client::leader`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_leader(
    client: &Client,
    key: &str,
) -> Result<impl Future<Output = Result<Option<Leader>>> + Send + 'static + use<>> {
    let op = "election.leader";
    let (election, client) = (client.checked_election_key(op, key)?, client.clone());
    Ok(async move { client.leader_of(op, &election).await })
}

/// [`Client::campaign`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_campaign(
    client: &Client,
    key: &str,
    identity: &str,
    ttl: Duration,
) -> Result<impl Future<Output = Result<Leadership>> + Send + 'static + use<>> {
    client.prepare_campaign(key, identity, ttl)
}

/// [`Client::register_with`], or with `background` [`Client::register_in_background`]. Arguments are checked now; the
/// future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_register(
    client: &Client,
    descriptor: Descriptor,
    ttl: Duration,
    options: RegisterOptions,
    background: bool,
    check: Option<HealthCheck>,
) -> Result<impl Future<Output = Result<Registration>> + Send + 'static + use<>> {
    client.prepare_register(descriptor, ttl, options, background, check)
}

/// [`Registration::update`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument.
pub fn checked_update(
    registration: &Registration,
    update: DescriptorUpdate,
) -> Result<impl Future<Output = Result<()>> + Send + 'static + use<>> {
    registration.start_update(update)
}

/// [`Registration::pause`] or [`Registration::resume`]. The new state is recorded locally before this returns; the
/// future applies it in etcd.
pub fn start_set_paused(
    registration: &Registration,
    is_paused: bool,
) -> impl Future<Output = Result<()>> + Send + 'static + use<> {
    registration.set_paused(is_paused)
}

/// [`Kv::publish_with`], which keeps a key in etcd under a lease. Arguments are checked now; the future does the
/// rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_publish(
    kv: &Kv,
    key: Vec<u8>,
    value: Vec<u8>,
    ttl: Duration,
    options: PublishOptions,
) -> Result<impl Future<Output = Result<Publication>> + Send + 'static + use<>> {
    kv.prepare_publish(key, value, ttl, options)
}

/// [`Publication::update`]. The new value is recorded locally before this returns; the future applies it in etcd.
///
/// # Errors
/// InvalidArgument.
pub fn checked_publication_update(
    publication: &Publication,
    value: Vec<u8>,
) -> Result<impl Future<Output = Result<()>> + Send + 'static + use<>> {
    publication.start_update(value)
}

/// [`Publication::pause`] or [`Publication::resume`], as [`start_set_paused`].
pub fn start_publication_pause(
    publication: &Publication,
    is_paused: bool,
) -> impl Future<Output = Result<()>> + Send + 'static + use<> {
    publication.set_paused(is_paused)
}

/// [`Client::discover`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_discover(
    client: &Client,
    name: &str,
) -> Result<impl Future<Output = Result<Instances>> + Send + 'static + use<>> {
    client.prepare_discover(name)
}

/// [`Client::services`]. Whether the client is open is checked now; the future does the rest.
///
/// # Errors
/// Closed.
pub fn checked_services(client: &Client) -> Result<impl Future<Output = Result<Vec<String>>> + Send + 'static + use<>> {
    client.check_open("discovery.services")?;
    let client = client.clone();
    Ok(async move { client.services().await })
}
