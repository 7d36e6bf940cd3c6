//! Keeps the instance listed while its command runs. A registration ends when another program takes over its id, so
//! this starts a new one when the id is free again.

use std::cell::RefCell;
use std::convert::Infallible;
use std::future::pending;
use std::rc::Rc;
use std::time::Duration;

use gocore_etcd_core::{
    Change, Client, Descriptor, ErrorKind, Range, RegisterOptions, Registration, RegistrationState, Result, WatchUpdate,
};

use super::absence;
use super::checks::CheckFactory;
use crate::failure::print_message;

/// What is registered, and how.
pub(super) struct Instance {
    pub(super) descriptor: Descriptor,
    pub(super) ttl: Duration,
    pub(super) check: Option<CheckFactory>,
}

impl Instance {
    pub(super) fn register_in_background(&self, client: &Client, options: RegisterOptions) -> Result<Registration> {
        let descriptor = self.descriptor.clone();
        match &self.check {
            Some(check) => client.register_checked_in_background(descriptor, self.ttl, options, check()),
            None => client.register_in_background(descriptor, self.ttl, options),
        }
    }
}

/// The newest registration of the instance. None once it was withdrawn.
pub(super) struct Listing(RefCell<Option<Rc<Registration>>>);

impl Listing {
    pub(super) fn new(registration: Registration) -> Self {
        Self(RefCell::new(Some(Rc::new(registration))))
    }

    /// Deregisters the instance for good.
    pub(super) async fn withdraw(&self) {
        if let Some(registration) = self.0.take() {
            // If deregistering fails, closing the client reports the error.
            let _ = registration.deregister().await;
        }
    }

    /// Reports when the instance is missing, and registers it again after each takeover.
    pub(super) async fn maintain(&self, client: &Client, instance: &Instance) -> Infallible {
        if let Err(error) = self.register_after_takeovers(client, instance).await {
            print_message(&format!("{} cannot be registered again: {error}", instance.descriptor.id));
        }
        pending().await
    }

    async fn register_after_takeovers(&self, client: &Client, instance: &Instance) -> Result<()> {
        let id = &instance.descriptor.id;
        let mut was_taken_over = false;
        while let Some(registration) = self.current() {
            tokio::select! {
                () = until_taken_over(&registration) => was_taken_over = true,
                never = absence::report(&registration, instance.ttl, was_taken_over) => match never {},
            }
            print_message(&format!(
                "{id} was registered by another program, which now has this id; waiting until it is free"
            ));
            until_deleted(client, registration.key(), id).await?;
            // Exclusive, so that two such programs never take the id from each other.
            let options = RegisterOptions { exclusive: true, ..RegisterOptions::default() };
            if let Some(current) = self.0.borrow_mut().as_mut() {
                *current = Rc::new(instance.register_in_background(client, options)?);
            }
        }
        Ok(())
    }

    fn current(&self) -> Option<Rc<Registration>> {
        self.0.borrow().clone()
    }
}

async fn until_taken_over(registration: &Registration) {
    let mut changes = registration.changes();
    while let Some(state) = changes.next().await {
        if state == RegistrationState::Conflict {
            return;
        }
    }
    pending().await
}

/// Waits until the key of the instance `id` does not exist.
async fn until_deleted(client: &Client, key: &str, id: &str) -> Result<()> {
    let mut watch = client.kv().watch(Range::key(key))?;
    loop {
        match watch.next().await {
            Ok(WatchUpdate::Snapshot { kvs, .. }) if kvs.is_empty() => return Ok(()),
            Ok(WatchUpdate::Changes { changes, .. }) if matches!(changes[..], [.., Change::Delete { .. }]) => {
                return Ok(());
            }
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::Closed => return Err(error),
            // The watch returns each refusal once, and continues.
            Err(error) => print_message(&format!("cannot see whether {id} is free; trying again: {error}")),
        }
    }
}
