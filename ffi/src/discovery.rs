//! Discovery
//!
//! Finds the registered instances of services: a local list of a service's instances that is kept up to date
//! (gocore_etcd_discovery_view), which is what most callers need; the current instances of a service; every change of a
//! service; the names of all services. Instances that Go programs have registered with go-core/etcd are found too, and
//! Go programs find those of this library.
//!
//! Names of services may contain slashes: "shop" and "shop/cart" are two services, and neither lists the instances of
//! the other.

pub mod event;
pub mod listing;
pub mod pick;
pub mod service_view;

use std::ffi::{c_char, c_void};

use gocore_etcd_core::bridge::{CancelToken, stream_until_end};
use gocore_etcd_core::{Client, Result, ServiceEvent, ServiceWatch};

use crate::client::gocore_etcd_client;
use crate::common::args::{handle, parse_timeout, string};
use crate::common::callback::completion::{AsyncCall, ffi_call_async};
use crate::common::callback::stream::{ffi_subscribe, subscribe};
use crate::common::callback::user_data::UserData;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::Out;
use crate::common::subscription::{gocore_etcd_subscription, gocore_etcd_user_free};
use crate::discovery::event::gocore_etcd_service_event;
use crate::discovery::listing::{gocore_etcd_instance_listing, gocore_etcd_service_listing};

/// Returns the current instances of the service `name`. `*instances` is the listing. It is empty if the service has no
/// instances, which is GOCORE_ETCD_STATUS_OK too.
///
/// `name` is below the client's prefix. Surrounding slashes are trimmed, inner ones kept. An instance whose process
/// has died is listed until its TTL expires. An entry that cannot be read does not hide the others; the listing reports
/// it.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout. Cost: one request for every
/// 1,000 entries, no proposal.
///
/// Ownership: the caller frees `*instances` and `*err`. Threads: any; blocks. Errors: those of any request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_discovery_discover(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    instances: *mut *mut gocore_etcd_instance_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "discovery.discover";
    ffi_call(op, err, || {
        let out = Out::new(op, "instances", instances)?;
        let client = handle(op, "client", client)?;
        let name = string(op, "name", name)?.to_owned();
        let timeout = parse_timeout(op, timeout_ms)?;
        let requester = client.client.clone();
        out.give(client.wait(op, timeout, async move { requester.discover(&name).await })?.into());
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_discovery_discover_async. With GOCORE_ETCD_STATUS_OK `instances` contains the
/// instances and `err` is NULL. Otherwise `instances` is NULL. The callback owns both and must free them.
pub type gocore_etcd_instances_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        instances: *mut gocore_etcd_instance_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_discovery_discover, with a callback that frees its instances and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_discovery_discover_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_instances_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("discovery.discover_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let name = string(op, "name", name)?;
        let wait = (parse_timeout(op, timeout_ms)?, CancelToken::new());
        let work = client.client.prepare_discover(name)?;
        let key = client.client.key(["services", name]);
        Ok(AsyncCall {
            owner: client,
            timeout_and_cancel: wait,
            key,
            writes: false,
            work,
            convert: |found, _| gocore_etcd_instance_listing::from(found),
        })
    })
}

/// Returns the names of all services that have an entry. `*services` is the listing. It includes services whose only
/// entry cannot be read; gocore_etcd_discovery_discover reports what is wrong with it.
///
/// This reads the entries of all services, so it is meant for operators and tools, not for frequent calls.
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout. Cost: one request for every
/// 1,000 entries, no proposal.
///
/// Ownership: the caller frees `*services` and `*err`. Threads: any; blocks. Errors: those of any request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_discovery_services(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    services: *mut *mut gocore_etcd_service_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "discovery.services";
    ffi_call(op, err, || {
        let out = Out::new(op, "services", services)?;
        let client = handle(op, "client", client)?;
        let timeout = parse_timeout(op, timeout_ms)?;
        let requester = client.client.clone();
        out.give(client.wait(op, timeout, async move { requester.services().await })?.into());
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_discovery_services_async. With GOCORE_ETCD_STATUS_OK `services` contains the
/// names and `err` is NULL. Otherwise `services` is NULL. The callback owns both and must free them.
pub type gocore_etcd_services_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        services: *mut gocore_etcd_service_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_discovery_services, with a callback that frees its services and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_discovery_services_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_services_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("discovery.services_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let wait = (parse_timeout(op, timeout_ms)?, CancelToken::new());
        let work = client.client.prepare_services()?;
        let key = client.client.key(["services"]);
        Ok(AsyncCall {
            owner: client,
            timeout_and_cancel: wait,
            key,
            writes: false,
            work,
            convert: |names, _| gocore_etcd_service_listing::from(names),
        })
    })
}

/// Receives the events of a service, in order. `event` is borrowed for the call; gocore_etcd_service_event_clone keeps
/// it.
pub type gocore_etcd_service_callback =
    Option<extern "C" fn(user_data: *mut c_void, event: *const gocore_etcd_service_event)>;

/// Watches the service `name`: `callback` receives each current instance as GOCORE_ETCD_SERVICE_ADDED, and then every
/// change, in the order of revisions. `*subscription` is the subscription.
///
/// Applying the events in order gives the list of instances, also across outages. For a slow callback, or after a
/// compaction, they may be only the differences between two lists. After a restore of etcd without `--bump-revision
/// --mark-compacted`, the list can stay wrong: restart the program. See "No missed changes" in docs/guarantees.md.
///
/// Writing an instance again without a change gives no event.
///
/// The watch continues after gocore_etcd_client_free, until the subscription is cancelled or freed.
/// gocore_etcd_client_close ends it, and no callback begins after that. `user_free` runs when the watch has ended.
///
/// Cost: one request for up to 1,000 entries, and one message for each change. The first watch of a client opens a
/// stream, which the others share.
///
/// Ownership: the caller frees `*subscription` (which ends it) and `*err`; `user_data` is freed by `user_free`.
/// Threads: any; never waits. Errors: INVALID_ARGUMENT; CLOSED; RESOURCE_EXHAUSTED if the system provides no thread.
/// After an error the callback never runs.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_discovery_watch(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    callback: gocore_etcd_service_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    subscription: *mut *mut gocore_etcd_subscription,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    watch_service(client, name, Client::watch_service, callback, (user_data, user_free), subscription, err)
}

/// As gocore_etcd_discovery_watch, but never replaces events with the differences between two states, however slow the
/// callback is: the watch pauses instead. If etcd no longer has the next changes, the last event is a
/// GOCORE_ETCD_SERVICE_PROBLEM with the status COMPACTED.
///
/// Ownership: the caller frees `*subscription` (which ends it) and `*err`; `user_data` is freed by `user_free`.
/// Threads: any; never waits. Errors: those of gocore_etcd_discovery_watch.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_discovery_watch_lossless(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    callback: gocore_etcd_service_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    subscription: *mut *mut gocore_etcd_subscription,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    watch_service(client, name, Client::watch_service_lossless, callback, (user_data, user_free), subscription, err)
}

fn watch_service(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    start: fn(&Client, &str) -> Result<ServiceWatch>,
    callback: gocore_etcd_service_callback,
    user: (*mut c_void, gocore_etcd_user_free),
    subscription: *mut *mut gocore_etcd_subscription,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_subscribe("discovery.watch", callback, user, subscription, err, |op, callback, user, out| {
        let client = handle(op, "client", client)?;
        let watch = start(&client.client, string(op, "name", name)?)?;
        let call = move |user: &UserData, event: Result<ServiceEvent>| {
            let event = event.map_or_else(Into::into, gocore_etcd_service_event::from);
            user.call(|data| callback(data, &event));
        };
        subscribe(op, &client, stream_until_end!(watch), user, call, |subscriber| out.give(subscriber.into()))
    })
}
