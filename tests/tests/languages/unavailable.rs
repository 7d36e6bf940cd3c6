//! Programs in every language start while etcd is unavailable.

use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use gocore_etcd_core::{Descriptor, Document};
use gocore_etcd_tests::agents::Program;
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Agent, Proxy, Server};
use serde_json::json;

use crate::fixtures::{WAIT_TIMEOUT, agent_programs, send};

#[tokio::test]
async fn a_killed_program_in_each_language_starts_from_its_cache_while_etcd_is_unavailable() {
    let server = Server::plain().await;
    let (proxy, client) = (Proxy::start(server.address()), client_of(&server).await);
    let shop = Descriptor::new("shop", "shop-1", "10.0.0.5:80");
    let registration = client.register(shop, Duration::from_secs(300)).await.expect("register");
    let document = Document::from_json(r#"{"port": 81}"#).expect("a document");
    client.config_source("shop").expect("a source").save(&document).await.expect("save");

    let settings = tempfile::tempdir().expect("a directory");
    std::fs::write(settings.path().join("shop.yaml"), "{}").expect("written");

    let run = async |program: &Program, cache: &Path| {
        let mut agent = program.start_with_cache("/go-core", &[proxy.endpoint()], cache);
        agent.expect("connected", WAIT_TIMEOUT).await;
        send(&mut agent, json!({"do": "configure", "name": "shop", "path": settings.path()}));
        assert_eq!(agent.expect("configured", WAIT_TIMEOUT).await.body["settings"], "greeting hello, port 81");
        send(&mut agent, json!({"do": "pick", "name": "shop"}));
        assert_eq!(agent.expect("picked", WAIT_TIMEOUT).await.body["address"], "10.0.0.5:80");
        agent
    };
    let caches: Vec<_> = agent_programs().iter().map(|_| tempfile::tempdir().expect("a directory")).collect();
    let started =
        join_all(agent_programs().iter().zip(&caches).map(|(program, cache)| run(program, cache.path()))).await;
    for (agent, cache) in started.into_iter().zip(&caches) {
        kill_when_cached(agent, cache.path()).await;
    }
    proxy.black_hole();
    join_all(agent_programs().iter().zip(&caches).map(|(program, cache)| run(program, cache.path()))).await;
    registration.deregister().await.expect("deregister");
}

/// Kills a test program as soon as it has written both cache files: the configuration and the service's instances.
async fn kill_when_cached(mut agent: Agent, cache: &Path) {
    let files = || std::fs::read_dir(cache).into_iter().flatten().flatten();
    let both_cached =
        async || (files().filter(|file| file.path().extension() == Some("cache".as_ref())).count() == 2).then_some(());
    gocore_etcd_tests::eventually(WAIT_TIMEOUT, "the state is cached", both_cached).await;
    agent.kill();
}
