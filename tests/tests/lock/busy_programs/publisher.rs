//! A registration or a published key that ends, starts again under the same id, and changes its value.

use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use gocore_etcd_core::{
    Client, Descriptor, DescriptorUpdate, KeyValue, Publication, Registration, RegistrationState, Result,
};
use tokio::sync::Mutex;

enum Handle {
    Registration(Registration),
    Publication(Publication),
}

impl Handle {
    fn state(&self) -> RegistrationState {
        match self {
            Self::Registration(it) => it.state(),
            Self::Publication(it) => it.state(),
        }
    }
}

#[derive(Default)]
struct State {
    handle: Option<Handle>,
    /// What the program has last asked for.
    value: String,
}

#[derive(Clone)]
pub(super) struct Publisher {
    client: Client,
    /// None for a published key.
    instance_id: Option<String>,
    pub(super) key: String,
    ttl: Duration,
    state: Arc<Mutex<State>>,
}

impl Publisher {
    pub(super) fn new(client: &Client, number: usize, ttl: Duration) -> Self {
        let (id, registers) = (number.to_string(), number.is_multiple_of(2));
        let key = client.key([if registers { "services" } else { "published" }, "shop", &id]);
        Self { client: client.clone(), instance_id: registers.then_some(id), key, ttl, state: Arc::default() }
    }

    /// Starts a call, which follows the earlier ones. It may fail in an outage.
    pub(super) fn act(&self, rng: Rng) {
        tokio::spawn(self.clone().call(rng));
    }

    async fn call(self, mut rng: Rng) -> Result<()> {
        let State { handle, value } = &mut *self.state.lock().await;
        *value = format!("host{}:80", rng.u32(..));
        match (handle.take_if(|_| rng.bool()), &*handle, self.instance_id) {
            (Some(Handle::Registration(ending)), ..) => ending.deregister().await?,
            (Some(Handle::Publication(ending)), ..) => ending.unpublish().await?,
            (_, Some(Handle::Registration(it)), _) => {
                it.update(DescriptorUpdate { address: Some(value.clone()), metadata: None }).await?
            }
            (_, Some(Handle::Publication(it)), _) => it.update(value.as_str()).await?,
            (_, None, Some(id)) => {
                let registering = self.client.register(Descriptor::new("shop", id, &*value), self.ttl);
                *handle = Some(Handle::Registration(registering.await?));
            }
            (_, None, None) => {
                *handle =
                    Some(Handle::Publication(self.client.kv().publish(self.key, value.as_str(), self.ttl).await?));
            }
        }
        Ok(())
    }

    /// False during a call.
    pub(super) fn is_in_conflict(&self) -> bool {
        let state = self.state.try_lock().ok().and_then(|state| state.handle.as_ref().map(Handle::state));
        state == Some(RegistrationState::Conflict)
    }

    /// Checks its state, and the key as it is `stored` in etcd.
    pub(super) fn check(&self, stored: Option<&KeyValue>, may_be_old: bool) -> std::result::Result<(), String> {
        let key = &self.key;
        let State { handle, value } = &*self.state.try_lock().map_err(|_| format!("a call for {key} does not end"))?;
        let state = handle.as_ref().map(Handle::state);
        match (state, stored.map(|kv| String::from_utf8_lossy(&kv.value))) {
            (None, None) => Ok(()),
            (Some(RegistrationState::Registered), Some(stored)) if may_be_old || stored.contains(value) => Ok(()),
            (_, stored) => Err(format!("{key} is {state:?} with {value}, and etcd has {stored:?}")),
        }
    }
}
