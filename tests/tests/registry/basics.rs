//! Registering, updating and deregistering an instance, and arguments that are refused.

use std::collections::BTreeMap;
use std::time::Duration;

use gocore_etcd_core::{
    Client, ClientConfig, Descriptor, DescriptorUpdate, ErrorKind, RegisterOptions, RegistrationState,
};
use gocore_etcd_tests::{Proxy, Server};

use crate::fixtures::{KEY, LONG_TTL, billing_descriptor, client_of, stored_value_and_lease, until_state};

#[tokio::test]
async fn an_instance_is_stored_as_the_go_package_stores_it_and_is_gone_after_deregistering() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let instance = billing_descriptor("10.0.0.5:8080").with_metadata("zone", "<a>");
    let registration = ours.register(instance.clone(), LONG_TTL).await.expect("register");
    let (value, lease) = stored_value_and_lease(&etcd).await.expect("it is there");
    assert_eq!(value, r#"{"id":"b-1","name":"billing","address":"10.0.0.5:8080","metadata":{"zone":"\u003ca\u003e"}}"#);
    assert_eq!((registration.key(), registration.lease_id()), (KEY, lease));
    assert_eq!((registration.info(), registration.state()), (instance, RegistrationState::Registered));
    let granted = etcd.lease_client().time_to_live(lease, None).await.expect("lease").granted_ttl();
    assert_eq!(granted, 60);

    registration.deregister().await.expect("deregister");
    assert_eq!(stored_value_and_lease(&etcd).await, None);
    assert_eq!(registration.state(), RegistrationState::Deregistered);
    registration.deregister().await.expect("the first result again");
    let error = registration.update(DescriptorUpdate::default()).await.expect_err("it has ended");
    assert_eq!(error.kind(), ErrorKind::Closed);
}

#[tokio::test]
async fn an_update_keeps_the_lease_and_what_is_not_given() {
    let server = Server::plain().await;
    let (ours, etcd) = (client_of(&server).await, server.client().await);
    let registration =
        ours.register(billing_descriptor("a:1").with_metadata("zone", "a"), LONG_TTL).await.expect("register");
    let (_, lease) = stored_value_and_lease(&etcd).await.expect("it is there");
    let address = DescriptorUpdate { address: Some("b:2".into()), ..DescriptorUpdate::default() };
    registration.update(address).await.expect("update");
    let expected = r#"{"id":"b-1","name":"billing","address":"b:2","metadata":{"zone":"a"}}"#;
    assert_eq!(stored_value_and_lease(&etcd).await, Some((expected.to_owned(), lease)));
    let metadata = DescriptorUpdate { metadata: Some(BTreeMap::new()), ..DescriptorUpdate::default() };
    registration.update(metadata).await.expect("update");
    assert_eq!(
        stored_value_and_lease(&etcd).await,
        Some((r#"{"id":"b-1","name":"billing","address":"b:2"}"#.to_owned(), lease))
    );
    assert_eq!(registration.info(), billing_descriptor("b:2"));

    let blank = DescriptorUpdate { address: Some(" ".into()), ..DescriptorUpdate::default() };
    let error = registration.update(blank).await.expect_err("no address");
    assert_eq!(error.kind(), ErrorKind::InvalidArgument);
    assert!(error.to_string().contains("address"), "{error}");
    assert_eq!(registration.info(), billing_descriptor("b:2"), "nothing has changed");
}

#[tokio::test]
async fn an_invalid_registration_is_refused_with_the_arguments_name_before_anything_is_sent() {
    let server = Server::plain().await;
    let ours = client_of(&server).await;
    let before = server.metrics().await.requests_of("LeaseGrant");
    let large = "x".repeat(1 << 20);
    for (descriptor, argument) in [
        (Descriptor::new(" ", "1", "a"), "name"),
        (Descriptor::new("s", "", "a"), "id"),
        (Descriptor::new("s", "a/b", "a"), "id"),
        (Descriptor::new("s", "1", "\t"), "address"),
        (Descriptor::new("s", "1", "a").with_metadata("large", large), "metadata"),
    ] {
        let error = ours.register(descriptor, LONG_TTL).await.expect_err(argument);
        assert_eq!(error.kind(), ErrorKind::InvalidArgument, "{error}");
        assert!(error.to_string().contains(&format!("{argument}: ")), "{argument}: {error}");
    }
    let error = ours.register(billing_descriptor("a"), Duration::MAX).await.expect_err("the TTL is too long");
    assert!(error.to_string().contains("ttl"), "{error}");
    assert_eq!(server.metrics().await.requests_of("LeaseGrant"), before);
}

#[tokio::test]
async fn an_exclusive_registration_refuses_an_id_that_is_taken_and_leaves_it_alone() {
    let server = Server::plain().await;
    let (ours, other, etcd) = (client_of(&server).await, client_of(&server).await, server.client().await);
    let exclusive = RegisterOptions { exclusive: true, ..RegisterOptions::default() };
    let first = ours.register_with(billing_descriptor("a:1"), LONG_TTL, exclusive).await.expect("it is free");
    let before = stored_value_and_lease(&etcd).await;
    let error = other.register_with(billing_descriptor("b:2"), LONG_TTL, exclusive).await.expect_err("it is taken");
    assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error}");
    assert_eq!(error.key(), Some(KEY));
    assert_eq!(stored_value_and_lease(&etcd).await, before);
    first.deregister().await.expect("deregister");
    drop(other.register_with(billing_descriptor("b:2"), LONG_TTL, exclusive).await.expect("it is free again"));
}

#[tokio::test]
async fn a_registration_can_start_in_the_background_while_etcd_is_unavailable() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    proxy.refuse();
    let ours = Client::connect(ClientConfig::new([proxy.endpoint()]).lazy(true)).await.expect("a lazy client");
    let options = RegisterOptions::default();
    let registration = ours.register_in_background(billing_descriptor("a:1"), LONG_TTL, options).expect("valid");
    assert_eq!(registration.state(), RegistrationState::Recovering);
    let error = ours.register_in_background(billing_descriptor(" "), LONG_TTL, options).expect_err("no address");
    assert_eq!(error.kind(), ErrorKind::InvalidArgument, "{error}");
    let options = RegisterOptions { timeout: Some(Duration::from_millis(500)), ..options };
    let error = ours.register_with(Descriptor::new("other", "1", "h:1"), LONG_TTL, options).await.expect_err("no etcd");
    assert!(!error.maybe_applied() && error.to_string().contains("refused"), "it names the cause: {error}");
    proxy.end_fault();
    until_state(&registration, RegistrationState::Registered).await;
    assert!(stored_value_and_lease(&server.client().await).await.is_some());
}
