//! Settings have the same meaning in every language. An agent is a test program that uses the library in one language
//! and takes commands from the test.

use std::time::Duration;

use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::granted_ttl;

use crate::fixtures::{WAIT_TIMEOUT, agent, agent_programs, send_lock};

#[tokio::test]
async fn one_string_names_several_endpoints_and_a_ttl_of_0_is_the_default() {
    let server = Server::plain().await;
    let etcd = server.client().await;
    for program in agent_programs() {
        let (prefix, endpoint) = (format!("/{}", program.language.name()), server.endpoint());
        let mut agent = agent(program, &prefix, &[format!(" {endpoint}/ , {endpoint}")]).await;
        send_lock(&mut agent, Duration::ZERO);
        agent.expect("acquired", WAIT_TIMEOUT).await;
        assert_eq!(granted_ttl(&etcd, &format!("{prefix}/locks/")).await, Duration::from_secs(30), "{prefix}");
    }
}
