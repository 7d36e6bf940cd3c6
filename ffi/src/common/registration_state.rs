//! States of registrations
//!
//! Registered instances and published keys report their state in the same way.

use std::ffi::c_void;

use futures_util::stream;
use gocore_etcd_core::{RegistrationChanges, Result};

use crate::common::callback::stream::subscribe;
use crate::common::callback::user_data::UserData;
use crate::common::client_shared::ClientShared;
use crate::common::out::Out;
use crate::common::subscription::gocore_etcd_subscription;

/// Receives the state of a registration: one of GOCORE_ETCD_REGISTRATION_….
pub type gocore_etcd_registration_state_callback = Option<extern "C" fn(user_data: *mut c_void, state: i32)>;

/// Subscribes a callback to the states of a registration or a publication.
pub(crate) fn on_state(
    op: &'static str,
    client: &ClientShared,
    changes: RegistrationChanges,
    callback: extern "C" fn(*mut c_void, i32),
    user: UserData,
    out: Out<gocore_etcd_subscription>,
) -> Result<()> {
    let states = stream::unfold(changes, |mut changes| async { Some((Ok(changes.next().await?), changes)) });
    let call = move |user: &UserData, state: Result<_>| match state {
        Ok(state) => user.call(|data| callback(data, state as i32)),
        // Only after a bug in the library. The subscription ends, and `user_free` runs.
        Err(error) => tracing::error!(%error, "the states of a registration are no longer reported"),
    };
    subscribe(op, client, states, user, call, |subscriber| out.give(subscriber.into()))
}
