//! Commands for service registration and discovery of the agent, a client process that tests control.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, DescriptorUpdate, Registration, RegistrationChanges, Result, ServiceWatch};
use serde_json::{Value, json};

use crate::{emit, emit_failure, now};

/// The instance that the agent has registered.
#[derive(Default)]
pub(crate) struct Services {
    registration: Option<Registration>,
}

impl Services {
    /// Executes a command about services. Returns false if `operation` is another command.
    pub(crate) async fn execute(&mut self, client: &Client, operation: &str, command: &Value) -> Result<bool> {
        let text = |field: &str| command[field].as_str().unwrap_or_default();
        match (operation, &self.registration) {
            ("register", _) => {
                let ttl = Duration::from_millis(command["ttl_ms"].as_u64().unwrap_or(0));
                let mut instance = Descriptor::new(text("name"), text("id"), text("address"));
                for (key, value) in command["metadata"].as_object().into_iter().flatten() {
                    instance = instance.with_metadata(key, value.as_str().unwrap_or_default());
                }
                let registration = client.register(instance, ttl).await?;
                let (key, lease) = (registration.key(), registration.lease_id());
                emit(json!({"event": "registered", "key": key, "lease": lease, "at_ns": now()}));
                tokio::spawn(report_states(registration.changes()));
                self.registration = Some(registration);
            }
            ("update", Some(registration)) => {
                let address = Some(text("address").to_owned());
                registration.update(DescriptorUpdate { address, metadata: None }).await?;
                emit(json!({"event": "updated", "at_ns": now()}));
            }
            ("deregister", Some(registration)) => {
                registration.deregister().await?;
                emit(json!({"event": "deregistered", "at_ns": now()}));
            }
            ("discover", _) => {
                let found = client.discover(text("name")).await?;
                let instances =
                    found.instances.iter().map(|it| format!("{}={}{}", it.id, it.address, format_metadata(it)));
                let instances = instances.collect::<Vec<_>>().join(" ");
                emit(json!({"event": "instances", "instances": instances, "revision": found.revision}));
            }
            ("pick", _) => {
                let view = client.service_view(text("name"))?;
                view.wait_synced(1).await?;
                let Descriptor { id, address, .. } = view.pick().unwrap_or_default();
                emit(json!({"event": "picked", "id": id, "address": address, "at_ns": now()}));
            }
            ("watch_service", _) => drop(tokio::spawn(report_events(client.watch_service(text("name"))?))),
            _ => return Ok(false),
        }
        Ok(true)
    }
}

fn format_metadata(instance: &Descriptor) -> String {
    instance.metadata.iter().map(|(key, value)| format!("?{key}={value}")).collect()
}

async fn report_states(mut changes: RegistrationChanges) {
    while let Some(state) = changes.next().await {
        emit(json!({"event": "registration", "state": format!("{state:?}").to_lowercase(), "at_ns": now()}));
    }
}

async fn report_events(mut watch: ServiceWatch) {
    loop {
        match watch.next().await {
            Ok(event) => emit(json!({
                "event": "service",
                "type": format!("{:?}", event.kind).to_lowercase(),
                "id": event.info.id,
                "address": event.info.address,
                "metadata": format_metadata(&event.info),
                "revision": event.revision,
                "at_ns": now(),
            })),
            Err(error) if error.kind() == gocore_etcd_core::ErrorKind::Closed => return,
            Err(error) => emit_failure("watch_service", &error),
        }
    }
}
