//! The Rust agent: a program that uses the library as its users do, in its own process, and reports events.
//!
//! `agent PREFIX ENDPOINT...` connects and then reads commands from stdin, one JSON object per line. It writes events
//! to stdout, one JSON object per line. Agents in other languages use the same protocol:
//!
//! | command | events |
//! |---|---|
//! | (start) | `connected` |
//! | `{"do":"lock","key":…,"ttl_ms":…}`, for a reader with `"shared":1` | `waiting`, then `acquired` (`key`, `token`, `at_ns`), and `lost` (`at_ns`) if it is lost, but not when it is released |
//! | `{"do":"try_lock","key":…,"ttl_ms":…}` | `acquired` or `not_acquired` |
//! | `{"do":"is_held"}` | `held` (`held`) |
//! | `{"do":"put","key":…,"value":…}` | `written` (`revision`). The write is guarded by the lock, and only etcd checks the guard |
//! | `{"do":"unlock"}` | `unlocked` |
//! | `{"do":"count","key":…,"ttl_ms":…,"counter":…,"turns":…}` | `counted`, after locking, reading the counter, writing it plus one, and unlocking `turns` times |
//! | `{"do":"campaign","key":…,"identity":…,"ttl_ms":…}` | `campaigning`, then `leading` (`key`, `identity`, `token`, `at_ns`), and `lost` as for a lock |
//! | `{"do":"is_leader"}` | `leads` (`leads`) |
//! | `{"do":"lead_put","key":…,"value":…}` | `written` (`revision`). The write is guarded by the leadership, and only etcd checks the guard |
//! | `{"do":"proclaim","identity":…}` | `proclaimed` |
//! | `{"do":"resign"}` | `resigned` |
//! | `{"do":"leader","key":…}` | `leader` (`identity`, `token`, `revision`; null when there is none) |
//! | `{"do":"observe","key":…}` | `observed` for the current leader and for each change, with the fields of `leader` |
//! | `{"do":"candidacy","key":…,"identity":…,"ttl_ms":…,"journal":…}` | `leading` whenever the candidacy wins, which continues in the background. While it leads, and shortly after, it writes its token to the key `journal` (guarded), proclaims `IDENTITY#NUMBER` and reports `believes` (`token`, `from_ns`, `until_ns`) |
//! | `{"do":"register","name":…,"id":…,"address":…,"ttl_ms":…,"metadata":{…}}` | `registered` (`key`, `lease`, `at_ns`), then `registration` (`state`, in lower case) for each change of its state |
//! | `{"do":"update","address":…}` | `updated` |
//! | `{"do":"deregister"}` | `deregistered` |
//! | `{"do":"discover","name":…}` | `instances` (`instances`: `id=address`, followed by `?key=value` for each entry of the metadata, separated by spaces; `revision`) |
//! | `{"do":"pick","name":…}` | `picked` (`id`, `address`, `at_ns`), when a watched list of the service's instances has one |
//! | `{"do":"watch_service","name":…}` | `service` for each event: `type` (`added`, `modified`, `removed`), `id`, `address`, `metadata` (as above), `revision`, `at_ns` |
//! | `{"do":"configure","name":…,"path":…}` | `configured` (`settings`), then `changed` (`old`, `new`) for each change of a file with an overlay in etcd; the values have the form `greeting G, port P`. `refused` (`message`) for an invalid one, such as a port above 65535. Except in C++, `"report":1` turns on reports, and `fatal_port` kills the program in its handler. In C and Python, `fatal_delay` puts that off by some seconds, and `refused_port` is invalid too |
//! | `{"do":"save_config","name":…,"greeting":…,"port":…}` | `saved` (`revision`), after saving a document with these fields in etcd; both are optional. With `document`, any document as a JSON string |
//! | `{"do":"load_config","name":…}` | `config` (`document`: a JSON string) |
//! | `{"do":"watch_config","name":…}` | `config` for the current document and for each change; `document` is null if there is none |
//! | `{"do":"close"}` | `closed`, and the process exits |
//!
//! If the variable `GOCORE_ETCD_AGENT_CACHE` names a directory, the client has it as its `cache_dir` and is lazy: it
//! starts without waiting for etcd. For the Rust agent, `GOCORE_ETCD_AGENT_CA` may name the file of `tls.ca`.
//!
//! The program for the Go package go-core/etcd, in `tests/interop/go`, supports the commands that this package can
//! execute. Only these two programs need `try_lock`, `leader`, `load_config`, `watch_config` and the field `document`.
//!
//! Each failure is reported as `failed` (`do`, `kind`, `message`). Times are in nanoseconds of CLOCK_BOOTTIME.

mod configuration;
mod services;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{
    Candidacy, CandidacyState, Client, ClientConfig, Error, ErrorKind, Leader, Leadership, Lock, LockOptions,
    Observation, Op, Result, TlsConfig, Txn,
};
use gocore_etcd_tests::clock::boottime;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::task::JoinSet;

use crate::configuration::Configuration;
use crate::services::Services;

#[tokio::main(flavor = "current_thread")]
async fn main() {
    gocore_etcd_tests::trace::init();
    let mut args = std::env::args().skip(1);
    let prefix = args.next().unwrap_or_default();
    let endpoints: Vec<String> = args.collect();
    // If all tests run at once on one machine, a cluster may not answer for seconds.
    let mut config = ClientConfig::new(endpoints).prefix(prefix).dial_timeout(Duration::from_secs(15));
    if let Some(cache) = std::env::var_os("GOCORE_ETCD_AGENT_CACHE") {
        config = config.lazy(true).cache_dir(cache);
    }
    if let Some(ca) = std::env::var_os("GOCORE_ETCD_AGENT_CA") {
        config = config.tls(TlsConfig::new().ca(PathBuf::from(ca)));
    }
    let client = match Client::connect(config).await {
        Ok(client) => client,
        Err(error) => return emit_failure("connect", &error),
    };
    emit(json!({"event": "connected"}));

    let mut agent = Agent {
        client,
        lock: None,
        leadership: None,
        services: Services::default(),
        configuration: Configuration::default(),
    };
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        let command: Value = serde_json::from_str(&line).unwrap_or_default();
        let what = command["do"].as_str().unwrap_or_default();
        if let Err(error) = agent.execute(what, &command).await {
            emit_failure(what, &error);
        }
        if what == "close" {
            break;
        }
    }
}

struct Agent {
    client: Client,
    lock: Option<Lock>,
    leadership: Option<Leadership>,
    services: Services,
    configuration: Configuration,
}

impl Agent {
    async fn execute(&mut self, what: &str, command: &Value) -> Result<()> {
        let text = |field: &str| command[field].as_str().unwrap_or_default().to_owned();
        let (key, ttl) = (text("key"), Duration::from_millis(command["ttl_ms"].as_u64().unwrap_or(0)));
        match what {
            "lock" => {
                emit(json!({"event": "waiting", "key": key}));
                let lock = self.client.lock_with(&key, ttl, LockOptions::new().shared(command["shared"] == 1)).await?;
                self.on_acquired(lock);
            }
            "try_lock" => match self.client.try_lock(&key, ttl).await? {
                Some(lock) => self.on_acquired(lock),
                None => emit(json!({"event": "not_acquired", "key": key})),
            },
            "is_held" => {
                let held = self.lock.as_ref().is_some_and(Lock::is_held);
                emit(json!({"event": "held", "held": held, "at_ns": now()}));
            }
            "put" => {
                let put = Op::put(key, text("value"));
                // `lock.put` would refuse locally after a loss. Here etcd must decide.
                let txn = self.lock.iter().fold(Txn::new(), Txn::guarded_by).then(put);
                let result = self.client.kv().commit(txn).await?;
                emit(json!({"event": "written", "revision": result.revision}));
            }
            "unlock" => {
                if let Some(lock) = self.lock.take() {
                    lock.unlock().await?;
                }
                emit(json!({"event": "unlocked", "at_ns": now()}));
            }
            "count" => {
                let turns = command["turns"].as_u64().unwrap_or(0);
                for _ in 0..turns {
                    self.increment(&key, ttl, &text("counter")).await?;
                }
                emit(json!({"event": "counted", "turns": turns}));
            }
            "campaign" | "is_leader" | "lead_put" | "proclaim" | "resign" | "leader" | "observe" | "candidacy" => {
                self.execute_election(what, &key, &text("identity"), ttl, command).await?;
            }
            "close" => {
                self.client.close().await?;
                emit(json!({"event": "closed"}));
            }
            other if self.services.execute(&self.client, other, command).await? => {}
            other if self.configuration.execute(&self.client, other, command).await? => {}
            other => emit(json!({"event": "failed", "do": other, "kind": "Unknown", "message": "no such command"})),
        }
        Ok(())
    }

    async fn execute_election(
        &mut self,
        what: &str,
        key: &str,
        identity: &str,
        ttl: Duration,
        command: &Value,
    ) -> Result<()> {
        let text = |field: &str| command[field].as_str().unwrap_or_default().to_owned();
        match (what, &self.leadership) {
            ("campaign", _) => {
                emit(json!({"event": "campaigning", "key": key}));
                self.on_elected(self.client.campaign(key, identity, ttl).await?);
            }
            ("is_leader", leadership) => {
                let leads = leadership.as_ref().is_some_and(Leadership::is_leader);
                emit(json!({"event": "leads", "leads": leads, "at_ns": now()}));
            }
            ("lead_put", leadership) => {
                let txn = leadership.iter().fold(Txn::new(), Txn::guarded_by).then(Op::put(key, text("value")));
                let result = self.client.kv().commit(txn).await?;
                emit(json!({"event": "written", "revision": result.revision}));
            }
            ("proclaim", Some(leadership)) => {
                leadership.proclaim(identity).await?;
                emit(json!({"event": "proclaimed", "at_ns": now()}));
            }
            ("resign", Some(leadership)) => {
                leadership.resign().await?;
                emit(json!({"event": "resigned", "at_ns": now()}));
            }
            ("leader", _) => emit(leader_event("leader", self.client.leader(key).await?)),
            ("observe", _) => drop(tokio::spawn(report_leaders(self.client.observe(key)?))),
            ("candidacy", _) => {
                let candidacy = self.client.candidacy(key, identity, ttl)?;
                tokio::spawn(run_candidacy(candidacy, self.client.clone(), text("journal")));
            }
            (what, _) => emit(json!({"event": "failed", "do": what, "kind": "Unknown", "message": "no leadership"})),
        }
        Ok(())
    }

    fn on_elected(&mut self, leadership: Leadership) {
        let (key, identity, token) = (leadership.key(), leadership.identity(), leadership.token());
        emit(json!({"event": "leading", "key": key, "identity": &*identity, "token": token, "at_ns": now()}));
        let loss = leadership.loss();
        tokio::spawn(async move {
            if loss.await {
                emit(json!({"event": "lost", "at_ns": now()}));
            }
        });
        self.leadership = Some(leadership);
    }

    /// Reads the counter, adds one and writes it back, without a guard. The sum is correct only if the lock excludes
    /// other processes.
    async fn increment(&self, key: &str, ttl: Duration, counter: &str) -> Result<()> {
        let kv = self.client.kv();
        let lock = self.client.lock(key, ttl).await?;
        let before = kv.get(counter).await?.map_or(0, |kv| number(&kv.value));
        kv.put(counter, (before + 1).to_string()).await?;
        match lock.unlock().await {
            // The write was applied. If the lock was lost too early, another process may have overwritten it, and the
            // sum is wrong.
            Err(error) if error.kind() == ErrorKind::Lost => Ok(()),
            other => other,
        }
    }

    fn on_acquired(&mut self, lock: Lock) {
        emit(json!({"event": "acquired", "key": lock.key(), "token": lock.token(), "at_ns": now()}));
        let loss = lock.loss();
        tokio::spawn(async move {
            if loss.await {
                emit(json!({"event": "lost", "at_ns": now()}));
            }
        });
        self.lock = Some(lock);
    }
}

async fn report_leaders(mut observation: Observation) {
    loop {
        match observation.next().await {
            Ok(leader) => emit(leader_event("observed", leader)),
            Err(error) if error.kind() == ErrorKind::Closed => return,
            Err(error) => emit_failure("observe", &error),
        }
    }
}

fn leader_event(event: &str, leader: Option<Leader>) -> Value {
    let Some(Leader { identity, token, revision, .. }) = leader else {
        return json!({"event": event, "identity": null, "token": null, "revision": null, "at_ns": now()});
    };
    json!({"event": event, "identity": identity, "token": token, "revision": revision, "at_ns": now()})
}

/// Leads whenever the candidacy wins.
async fn run_candidacy(mut candidacy: Candidacy, client: Client, journal: String) {
    loop {
        match candidacy.changed().await {
            Ok(CandidacyState::Leading { .. }) => {
                if let Some(leadership) = candidacy.leadership() {
                    lead(&leadership, &client, &journal).await;
                }
            }
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::Closed => return,
            Err(error) => emit_failure("candidacy", &error),
        }
    }
}

/// Reports from when until when this process believed that it led. The time is read before each check, so that a pause
/// in between never makes the interval look longer. Continues to write after the loss, so that etcd must refuse the
/// writes.
async fn lead(leadership: &Arc<Leadership>, client: &Client, journal: &str) {
    let (token, identity, from) = (leadership.token(), leadership.identity(), now());
    if !leadership.is_leader() {
        return;
    }
    emit(json!({"event": "leading", "identity": &*identity, "token": token, "at_ns": from}));
    let (mut writing, mut proclaiming) = (JoinSet::new(), JoinSet::new());
    let (mut until, mut tick, mut ticks_after_loss) = (from, 0, 0);
    while ticks_after_loss < 100 {
        let moment = now();
        if ticks_after_loss == 0 && leadership.is_leader() {
            until = moment;
        } else {
            ticks_after_loss += 1;
        }
        if tick % 20 == 0 || ticks_after_loss == 1 {
            emit(json!({"event": "believes", "token": token, "from_ns": from, "until_ns": until}));
            if writing.try_join_next().is_some() || writing.is_empty() {
                let txn = Txn::new().guarded_by(&**leadership).then(Op::put(journal, token.to_string()));
                let kv = client.kv();
                writing.spawn(async move { kv.commit(txn).await });
            }
        }
        if tick % 200 == 199 && (proclaiming.try_join_next().is_some() || proclaiming.is_empty()) {
            let (leadership, identity) = (leadership.clone(), format!("{identity}#{tick}"));
            proclaiming.spawn(async move { leadership.proclaim(&identity).await });
        }
        tick += 1;
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

fn number(bytes: &[u8]) -> u64 {
    std::str::from_utf8(bytes).ok().and_then(|text| text.parse().ok()).unwrap_or(0)
}

fn now() -> u64 {
    u64::try_from(boottime().as_nanos()).unwrap_or(u64::MAX)
}

fn emit_failure(what: &str, error: &Error) {
    emit(json!({"event": "failed", "do": what, "kind": format!("{:?}", error.kind()), "message": error.to_string()}));
}

fn emit(event: Value) {
    println!("{event}");
}
