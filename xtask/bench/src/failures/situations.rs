//! The failures. Each run has an etcd of its own, which the program reaches through a proxy that can cut it off.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use etcd_client::{Client as PlainClient, EventType, GetOptions, KeyValue, WatchOptions, WatchStream};
use futures_util::future::LocalBoxFuture;
use gocore_etcd_tests::clock::boottime;
use gocore_etcd_tests::process::Event;
use gocore_etcd_tests::{Auth, Pki, Proxy, Server, ServerOptions};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::libraries::{Installed, Login};
use super::program::{Answer, LOCK, MAX_WAIT, Program, SERVICE, Settings};
use super::table::Outcome;

const TTL: Duration = Duration::from_secs(3);
const DEFAULTS: Settings = Settings { ttl: TTL, timeout: None, login: None, ca: None };
/// With this timeout, a loop that renews each second fails well within the TTL.
const FOR_RENEWALS: Settings = Settings { ttl: TTL, timeout: Some(Duration::from_secs(1)), login: None, ca: None };
const FOR_RELEASE: Settings = Settings { ttl: TTL, timeout: Some(Duration::from_secs(2)), login: None, ca: None };
/// How long a lock is held before its failure. The failure then falls between two renewals.
const HOLD_TIME: Duration = Duration::from_millis(1500);

const NO_SUCH_CALL: &str = "has no such call";

pub(super) struct Situation {
    pub(super) title: &'static str,
    /// Fails if the situation could not be set up.
    pub(super) run: fn(&Installed) -> LocalBoxFuture<'_, Result<Outcome>>,
}

pub(super) const SITUATIONS: [Situation; 12] = [
    Situation {
        title: "A lock is held beyond its TTL, without code that renews it",
        run: |library| Box::pin(held_beyond_ttl(library)),
    },
    Situation {
        title: "The holder is frozen until its lock has expired, then continues",
        run: |library| Box::pin(holder_frozen(library)),
    },
    Situation { title: "The holder is cut off from etcd", run: |library| Box::pin(holder_cut_off(library)) },
    Situation { title: "An operator deletes the lock's key", run: |library| Box::pin(key_deleted(library)) },
    Situation {
        title: "A `with` block (C++: `lock`, Go: `Lock`) meets a lock that stays held",
        run: |library| Box::pin(lock_is_taken(library)),
    },
    Situation { title: "etcd restarts during a watch", run: |library| Box::pin(watch(library, Outage::Restart)) },
    Situation {
        title: "A watch is disconnected, and what it has missed is compacted",
        run: |library| Box::pin(watch(library, Outage::Compaction)),
    },
    Situation {
        title: "A registered key expires while its owner is cut off",
        run: |library| Box::pin(registration_expires(library)),
    },
    Situation { title: "The token expires while the client is idle", run: |library| Box::pin(token_expires(library)) },
    Situation {
        title: "etcd is frozen: `get` without a timeout",
        run: |library| Box::pin(etcd_frozen(library, "get", DEFAULTS)),
    },
    Situation {
        title: "etcd is frozen: a release with a timeout of 2 s",
        run: |library| Box::pin(etcd_frozen(library, "unlock", FOR_RELEASE)),
    },
    Situation {
        title: "etcd is frozen: `close` with a held lock",
        run: |library| Box::pin(etcd_frozen(library, "close", DEFAULTS)),
    },
];

/// An etcd, and a program that is connected to it.
struct Scene {
    program: Program,
    proxy: Proxy,
    /// A client that does not use the proxy.
    operator: PlainClient,
    /// The changes of all keys since the start.
    changes: WatchStream,
    server: Server,
}

impl Scene {
    async fn start(library: &Installed, settings: &Settings) -> Result<Scene> {
        let server = Server::plain().await;
        let mut operator = server.client().await;
        let changes = operator.watch("", Some(WatchOptions::new().with_all_keys().with_start_revision(1))).await?;
        let proxy = Proxy::start(server.address());
        let program = Program::connect(library, proxy.address(), settings).await?;
        Ok(Scene { program, proxy, operator, changes, server })
    }

    /// The program holds a lock, and renews it if its library lets it.
    async fn with_holder(library: &Installed) -> Result<Scene> {
        let mut scene = Box::pin(Scene::start(library, &FOR_RENEWALS)).await?;
        scene.program.execute("lock").await?;
        scene.program.execute("renew").await?;
        sleep(HOLD_TIME).await;
        Ok(scene)
    }

    /// When the next change of this type is seen in etcd, or `None` if none comes within [`MAX_WAIT`].
    async fn next_change(changes: &mut WatchStream, wanted: EventType) -> Result<Option<Duration>> {
        let next_wanted = async {
            while let Some(response) = changes.message().await? {
                if response.events().iter().any(|event| event.event_type() == wanted) {
                    return Ok(boottime());
                }
            }
            bail!("the operator's watch has ended")
        };
        timeout(MAX_WAIT, next_wanted).await.ok().transpose()
    }

    /// Waits until the program's key has expired, and returns when that was.
    async fn expiry(&mut self) -> Result<Duration> {
        Scene::next_change(&mut self.changes, EventType::Delete).await?.context("the key has not expired")
    }

    /// How and when the holder learns that its lock is in doubt. `describe` gets both, unless it learns nothing before
    /// its release.
    async fn report(&mut self, describe: impl FnOnce(&str, Duration) -> Outcome) -> Result<Outcome> {
        let Some(event) = self.program.wait_for(MAX_WAIT, |_| true).await? else {
            self.proxy.end_fault();
            return Ok(match self.program.request("unlock").await? {
                Answer::Failed(_) => "an error only at the release",
                _ => "not reported",
            }
            .into());
        };
        let how = match event.name() {
            "lost" => "reported",
            "not_acquired" => "`is_acquired()` is false",
            _ => "a call of its loop fails",
        };
        Ok(describe(how, event.at))
    }

    /// Puts an instance of the watched service, and returns the revision.
    async fn put_instance(&mut self, id: &str) -> Result<i64> {
        let instance = json!({ "id": id, "name": "api", "address": "10.0.0.5:8080" });
        let response = self.operator.put(format!("{SERVICE}{id}"), instance.to_string(), None).await?;
        Ok(response.header().context("no header")?.revision())
    }
}

async fn held_beyond_ttl(library: &Installed) -> Result<Outcome> {
    let mut scene = Scene::start(library, &DEFAULTS).await?;
    scene.program.execute("lock").await?;
    let expiry = Scene::next_change(&mut scene.changes, EventType::Delete).await?;
    Ok(if expiry.is_some() { "expires" } else { "kept" }.into())
}

async fn holder_frozen(library: &Installed) -> Result<Outcome> {
    let mut scene = Scene::with_holder(library).await?;
    scene.program.process().freeze();
    scene.expiry().await?;
    let continued = boottime();
    scene.program.process().thaw();
    scene.report(|how, at| Outcome::timed(format!("{how} after {{}}"), at.saturating_sub(continued))).await
}

async fn holder_cut_off(library: &Installed) -> Result<Outcome> {
    let mut scene = Scene::with_holder(library).await?;
    scene.proxy.black_hole();
    let expiry = scene.expiry().await?;
    let describe = |how: &str, at: Duration| {
        let order = if at < expiry { "before" } else { "after" };
        Outcome::timed(format!("{how} {{}} {order} the lock expires"), at.abs_diff(expiry))
    };
    scene.report(describe).await
}

async fn key_deleted(library: &Installed) -> Result<Outcome> {
    let mut scene = Scene::with_holder(library).await?;
    // Each library has its own layout of keys.
    let all = scene.operator.get("", Some(GetOptions::new().with_all_keys())).await?;
    let key = all.kvs().iter().map(KeyValue::key).find(|key| String::from_utf8_lossy(key).contains(LOCK));
    let began = boottime();
    scene.operator.delete(key.context("the lock has no key")?, None).await?;
    scene.report(|how, at| Outcome::timed(format!("{how} after {{}}"), at.saturating_sub(began))).await
}

async fn lock_is_taken(library: &Installed) -> Result<Outcome> {
    // Not every library renews the first lock.
    let settings = Settings { ttl: 6 * MAX_WAIT, ..DEFAULTS };
    let mut scene = Scene::start(library, &settings).await?;
    scene.program.execute("lock").await?;
    let mut second = Program::connect(library, scene.server.address(), &settings).await?;
    timed_request(&mut second, "lock", "runs without the lock").await
}

#[derive(Clone, Copy)]
enum Outage {
    Restart,
    Compaction,
}

async fn watch(library: &Installed, outage: Outage) -> Result<Outcome> {
    let mut scene = Scene::start(library, &DEFAULTS).await?;
    scene.program.execute("watch").await?;
    // Not every library tells when its watch has begun.
    let has_begun = async {
        loop {
            scene.put_instance("first").await?;
            if scene.program.wait_for(Duration::from_secs(1), |event| event.name() == "changed").await?.is_some() {
                return anyhow::Ok(());
            }
        }
    };
    timeout(MAX_WAIT, has_begun).await.context("the watch has not begun")??;

    scene.proxy.reset_and_refuse_connections();
    scene.put_instance("missed").await?;
    match outage {
        Outage::Restart => {
            scene.server.kill();
            scene.server.restart().await;
        }
        Outage::Compaction => {
            let revision = scene.put_instance("first").await?;
            scene.operator.compact(revision, None).await?;
        }
    }
    scene.proxy.end_fault();
    let is_result = |event: &Event| event.name() == "error" || event.body["id"] == "missed";
    Ok(match scene.program.wait_for(MAX_WAIT, is_result).await? {
        Some(event) if event.name() == "error" => "ends with an error",
        Some(_) => "catches up",
        None => "misses a change, without an error",
    }
    .into())
}

async fn registration_expires(library: &Installed) -> Result<Outcome> {
    let mut scene = Scene::start(library, &FOR_RENEWALS).await?;
    match scene.program.request("register").await? {
        Answer::Done => {}
        Answer::Unsupported => return Ok(NO_SUCH_CALL.into()),
        Answer::Failed(message) => bail!("register: {message}"),
        Answer::Missing => bail!("register: no result"),
    }
    scene.proxy.black_hole();
    scene.expiry().await?;
    let reachable = boottime();
    scene.proxy.end_fault();
    Ok(match Scene::next_change(&mut scene.changes, EventType::Put).await? {
        Some(at) => Outcome::timed("is back {} after the network", at.saturating_sub(reachable)),
        None => "is not restored".into(),
    })
}

async fn token_expires(library: &Installed) -> Result<Outcome> {
    let pki = match library.library.login() {
        Login::Plain => None,
        Login::OnlyOverTls => Some(Pki::new()),
        Login::Unsupported => return Ok("has no login".into()),
    };
    let auth = Auth::simple(TTL);
    let login = Some((auth.user.clone(), auth.password.clone()));
    let options = ServerOptions::new().auth(auth);
    let server = Server::start(if let Some(pki) = &pki { options.tls(pki) } else { options }).await;
    let settings = Settings { login, ca: pki.as_ref().map(|pki| pki.ca.cert_file.clone()), ..DEFAULTS };
    let mut program = Program::connect(library, server.address(), &settings).await?;
    program.execute("get").await?;
    sleep(2 * TTL).await;
    // A library could renew its token after the first error.
    Ok(match [program.request("get").await?, program.request("get").await?] {
        [Answer::Done, _] => "the next call works",
        [_, Answer::Done] => "one call fails",
        _ => "the next calls fail",
    }
    .into())
}

async fn etcd_frozen(library: &Installed, command: &str, settings: Settings) -> Result<Outcome> {
    let mut scene = Scene::start(library, &settings).await?;
    scene.program.execute("get").await?;
    scene.program.execute("lock").await?;
    scene.server.freeze();
    timed_request(&mut scene.program, command, "returns").await
}

/// How and when a command ends. `success` describes its end without an error.
async fn timed_request(program: &mut Program, command: &str, success: &str) -> Result<Outcome> {
    let began = boottime();
    let how = match program.request(command).await? {
        Answer::Done => success,
        Answer::Failed(_) => "fails",
        Answer::Unsupported => return Ok(NO_SUCH_CALL.into()),
        Answer::Missing => return Ok("waits".into()),
    };
    Ok(Outcome::timed(format!("{how} after {{}}"), boottime().saturating_sub(began)))
}
