//! Probes the endpoints of a client that receives nothing from etcd, so that its status does not say `connected`
//! forever.

use std::time::Duration;

use super::handle::Transport;
use super::health::{HealthSignal, HealthState};
use crate::time::{SuspendAwareInstant, jittered, sleep_until};

/// After this long without any response, one endpoint is probed.
const IDLE_INTERVAL: Duration = Duration::from_secs(10);

/// If the probed endpoint has not answered within this time, all other healthy endpoints are probed too.
const PROBE_ALL_DELAY: Duration = Duration::from_secs(1);

impl Transport {
    /// Runs until the client closes. Skips endpoints that are not healthy, because their own tasks already probe them.
    pub(super) async fn probe_while_idle(self) {
        let mut probed_at = SuspendAwareInstant::now();
        loop {
            let last_activity = self.monitor().last_answer_times().last_message_time().max(probed_at);
            sleep_until(last_activity.plus(jittered(IDLE_INTERVAL))).await;
            if self.monitor().last_answer_times().last_message_time() > last_activity {
                continue;
            }
            probed_at = SuspendAwareInstant::now();
            let endpoints = self.endpoints();
            let healthy: Vec<_> =
                endpoints.iter().filter(|endpoint| endpoint.state() == HealthState::Healthy).collect();
            let Some(first) = fastrand::choice(&healthy) else {
                continue;
            };
            first.report(HealthSignal::ProbeRequested);
            tokio::time::sleep(PROBE_ALL_DELAY).await;
            if !first.was_alive_after(probed_at) {
                healthy.iter().for_each(|endpoint| endpoint.report(HealthSignal::ProbeRequested));
            }
        }
    }
}
