//! The etcd server of the demo. It is checked through etcd-client, whose connection is never interrupted.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use etcd_client::{Client, ConnectOptions, DeleteOptions, EventType, GetOptions, SortOrder, SortTarget, WatchOptions};
use gocore_etcd_tests::clock::boottime;
use gocore_etcd_tests::{Proxy, Server, ServerOptions};
use tempfile::TempDir;
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::Options;
use super::contest::Contest;
use super::output::Actor;
use super::verdict::Verdict;
use super::workers::Workers;

/// How long etcd may take to respond.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Environment {
    /// A description of the server for the title.
    pub(crate) etcd_description: String,
    /// The endpoints as `host:port`.
    pub(crate) endpoints: Vec<String>,
    /// A proxy in front of the first endpoint.
    pub(crate) proxy: Proxy,
    /// The demo's own prefix. No other program has keys below it.
    pub(crate) prefix: String,
    /// The directory in which programs cache what they need to start without etcd. Removed after they have exited.
    pub(crate) cache: TempDir,
    client: Client,
    /// The etcd that the demo has started itself, if any. The last field, so that the clients are dropped first.
    private: Option<Server>,
}

/// The key in etcd of a contender: a worker that holds a lock or leadership, or waits for it.
pub(crate) struct Contender {
    pub(crate) key: String,
    pub(crate) revision: i64,
    pub(crate) lease: i64,
}

/// The deletion of a contender's key.
pub(crate) struct Deletion {
    pub(crate) key: String,
    pub(crate) revision: i64,
    pub(crate) at: Duration,
}

impl Environment {
    /// Starts a private etcd, or connects to the user's.
    pub(crate) async fn start(options: &Options) -> Result<Environment> {
        let (endpoints, private) = if options.endpoints.is_empty() {
            // With fsync and etcd's default timing, as users run it.
            let server =
                Server::start(ServerOptions::new().default_etcd_timing().flag("--unsafe-no-fsync=false")).await;
            (vec![server.address().to_string()], Some(server))
        } else {
            (options.endpoints.clone(), None)
        };
        let connect = ConnectOptions::new().with_connect_timeout(TIMEOUT).with_timeout(TIMEOUT);
        let unreachable = || format!("no etcd answers at {}", endpoints.join(", "));
        let client = Client::connect(&endpoints, Some(connect)).await.with_context(unreachable)?;
        let version = client.maintenance_client().status().await.with_context(unreachable)?.version().to_owned();
        let (etcd, parent) = match &private {
            Some(server) => (format!("{}, private, on {}", server.etcd(), endpoints[0]), "/go-core".to_owned()),
            None => (format!("etcd {version}, yours, on {}", endpoints.join(", ")), unique_prefix()),
        };
        let prefix = format!("{}{parent}", options.prefix);
        let proxy = Proxy::start(reachable_address(&endpoints[0]).await?);
        let cache = tempfile::tempdir()?;
        Ok(Environment { etcd_description: etcd, endpoints, proxy, prefix, cache, client, private })
    }

    /// The full key of a contest (a lock or an election), without the part that identifies the contender.
    pub(crate) fn key(&self, contest: &Contest) -> String {
        format!("{}/{}/{}", self.prefix, contest.segment, contest.key.trim_matches('/'))
    }

    /// The contenders in the queue, in order of arrival.
    pub(crate) async fn queue(&self, contest_key: &str) -> Result<Vec<Contender>> {
        let options = GetOptions::new().with_prefix().with_sort(SortTarget::Create, SortOrder::Ascend);
        let response = self.client.kv_client().get(format!("{contest_key}/"), Some(options)).await.context("etcd")?;
        let contender = |kv: &etcd_client::KeyValue| Contender {
            key: String::from_utf8_lossy(kv.key()).into_owned(),
            revision: kv.create_revision(),
            lease: kv.lease(),
        };
        Ok(response.kvs().iter().map(contender).collect())
    }

    /// The TTL that etcd has granted to a lease.
    pub(crate) async fn granted_ttl(&self, lease: i64) -> Result<Duration> {
        let response = self.client.lease_client().time_to_live(lease, None).await.context("etcd")?;
        Ok(Duration::from_secs(response.granted_ttl().try_into().unwrap_or(0)))
    }

    /// The value of a key and its mod revision.
    pub(crate) async fn read(&self, key: &str) -> Result<(String, i64)> {
        let response = self.client.kv_client().get(key, None).await.context("etcd")?;
        let kv = response.kvs().first().with_context(|| format!("{key} is not in etcd"))?;
        Ok((String::from_utf8_lossy(kv.value()).into_owned(), kv.mod_revision()))
    }

    pub(crate) async fn delete(&self, key: &str) -> Result<()> {
        self.client.kv_client().delete(key, None).await.map(drop).context("etcd")
    }

    pub(crate) async fn delete_below(&self, prefix: &str) -> Result<()> {
        let below = DeleteOptions::new().with_prefix();
        self.client.kv_client().delete(prefix, Some(below)).await.map(drop).context("etcd")
    }

    /// The remaining keys below the prefix and, in a private etcd, the remaining leases.
    pub(crate) async fn remaining(&self) -> Result<Vec<String>> {
        let below = GetOptions::new().with_prefix().with_keys_only();
        let found = self.client.kv_client().get(format!("{}/", self.prefix), Some(below)).await.context("etcd")?;
        let mut remaining: Vec<_> =
            found.kvs().iter().map(|kv| String::from_utf8_lossy(kv.key()).into_owned()).collect();
        if self.private.is_some() {
            let leases = self.client.lease_client().leases().await.context("etcd")?;
            remaining.extend(leases.leases().iter().map(|lease| format!("lease {:x}", lease.id())));
        }
        Ok(remaining)
    }

    /// Watches for deletions of contenders, from now on.
    pub(crate) async fn deletions(&self, contest_key: &str) -> Result<Deletions> {
        let options = WatchOptions::new().with_prefix();
        let mut stream =
            self.client.watch_client().watch(format!("{contest_key}/"), Some(options)).await.context("etcd")?;
        let (sender, seen) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Ok(Some(response)) = stream.message().await {
                let at = boottime();
                let deleted = response.events().iter().filter(|event| event.event_type() == EventType::Delete);
                for kv in deleted.filter_map(|event| event.kv()) {
                    let key = String::from_utf8_lossy(kv.key()).into_owned();
                    if sender.send(Deletion { key, revision: kv.mod_revision(), at }).is_err() {
                        // This part of the demo has ended and dropped the receiver.
                        return;
                    }
                }
            }
        });
        Ok(Deletions(seen))
    }

    /// Restarts a private etcd. With the user's etcd, breaks all connections through the proxy. Returns who did it and
    /// a description.
    pub(crate) async fn interrupt(&mut self) -> Result<(Actor, &'static str)> {
        if self.private.is_none() {
            self.proxy.drop_connections();
            return Ok((Actor::Network, "breaks every connection through the proxy"));
        }
        self.restart().await?;
        Ok((Actor::Etcd, "is killed and started again"))
    }

    /// Stops a private etcd. With the user's etcd, cuts off the programs behind the proxy. Returns who did it and a
    /// description.
    pub(crate) fn stop(&mut self) -> (Actor, &'static str) {
        if let Some(server) = &mut self.private {
            server.kill();
            return (Actor::Etcd, "is killed");
        }
        self.proxy.black_hole();
        (Actor::Network, "drops every packet between the callers and etcd")
    }

    /// Reverts [`stop`](Self::stop).
    pub(crate) async fn resume(&mut self) -> Result<(Actor, &'static str)> {
        if self.private.is_some() {
            self.restart().await?;
            return Ok((Actor::Etcd, "is started again"));
        }
        self.proxy.end_fault();
        Ok((Actor::Network, "lets all packets through again"))
    }

    /// Waits until the programs have written this many cache files.
    pub(crate) async fn wait_for_cache_files(&self, files: usize) -> Result<()> {
        let end = boottime() + 4 * TIMEOUT;
        loop {
            let entries = std::fs::read_dir(self.cache.path())?;
            let cached = entries.flatten().filter(|entry| entry.path().extension().is_some_and(|name| name == "cache"));
            if cached.count() >= files {
                return Ok(());
            }
            if boottime() > end {
                bail!("the programs have written no cache files");
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Starts the private etcd, and kills it first if it runs.
    async fn restart(&mut self) -> Result<()> {
        if let Some(server) = &mut self.private {
            server.restart().await;
        }
        // Wait until our own client has reconnected.
        let end = boottime() + 4 * TIMEOUT;
        while let Err(error) = self.client.maintenance_client().status().await {
            if boottime() > end {
                return Err(error).context("etcd");
            }
        }
        Ok(())
    }

    /// Adds to the verdict whether this part of the demo has left anything in etcd.
    pub(crate) async fn check_no_keys_left(&self, verdict: &mut Verdict) -> Result<()> {
        let remaining = self.remaining().await?;
        let seen = if remaining.is_empty() { "no key, no lease".to_owned() } else { remaining.join(", ") };
        verdict.add("nothing is left in etcd", remaining.is_empty(), seen);
        Ok(())
    }

    /// Stops the workers and removes everything that they have left in etcd.
    pub(crate) async fn clear(self, mut workers: Workers) -> Result<()> {
        if self.private.is_some() {
            // A private etcd is removed completely.
            return Ok(());
        }
        // A worker that was cut off must be able to close too.
        self.proxy.end_fault();
        workers.send_close();
        // A worker that waits in a queue reads no commands until its key is deleted.
        let deleted = self.delete_all().await;
        workers.wait_exited().await;
        let deleted = deleted.and(self.delete_all().await);
        deleted.with_context(|| format!("keys may be left below {}", self.prefix))
    }

    /// Revokes the leases of all keys below the prefix, and deletes keys without a lease.
    async fn delete_all(&self) -> Result<(), etcd_client::Error> {
        let (mut kv, below) = (self.client.kv_client(), format!("{}/", self.prefix));
        // Read the values too: with keys only, etcd 3.7 does not return the leases.
        let found = kv.get(below.as_str(), Some(GetOptions::new().with_prefix())).await?;
        let leases: BTreeSet<i64> = found.kvs().iter().map(|kv| kv.lease()).filter(|lease| *lease != 0).collect();
        for lease in leases {
            // The lease may be gone already, because the worker has revoked it or it has expired.
            let _ = self.client.lease_client().revoke(lease).await;
        }
        kv.delete(below, Some(DeleteOptions::new().with_prefix())).await.map(drop)
    }
}

/// The deletions that were seen.
pub(crate) struct Deletions(mpsc::UnboundedReceiver<Deletion>);

impl Deletions {
    /// Waits until this key is deleted.
    pub(crate) async fn wait_for_key(&mut self, key: &str) -> Result<Deletion> {
        let gone = async {
            while let Some(deletion) = self.0.recv().await {
                if deletion.key == key {
                    return Ok(deletion);
                }
            }
            Err(anyhow!("the watch that waits for the deletion of {key} failed"))
        };
        let max_wait = 4 * TIMEOUT;
        timeout(max_wait, gone).await.unwrap_or_else(|_| Err(anyhow!("{key} is still there after {max_wait:?}")))
    }
}

/// A prefix that no other program and no other demo uses.
fn unique_prefix() -> String {
    format!("/gocore-etcd-demo-{:08x}", fastrand::u32(..))
}

/// Returns the address that accepts connections, because a name such as `localhost` may have two.
async fn reachable_address(endpoint: &str) -> Result<SocketAddr> {
    let addresses = lookup_host(endpoint).await.with_context(|| endpoint.to_string())?;
    for address in addresses {
        if let Ok(Ok(_)) = timeout(TIMEOUT, TcpStream::connect(address)).await {
            return Ok(address);
        }
    }
    Err(anyhow!("cannot connect to {endpoint}; the demo needs the first endpoint, so list a working one first"))
}
