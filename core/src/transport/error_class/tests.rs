//! The class of each error that etcd or the connection can report.

use proptest::prelude::*;
use tonic::{Code, Status};
use tower::BoxError;

use super::{
    ErrorClass, MESSAGES, RetryAction, SendOutcome, classify, into_error, is_from_serving_etcd, is_leader_error,
    is_stale_token,
};
use crate::base::error::ErrorKind as K;
use crate::transport::endpoints::health::EndpointId;
use crate::transport::http2::failure::ConnectError;
use crate::transport::routing::router::never_sent;

fn status_caused_by(source: impl std::error::Error + Send + Sync + 'static) -> Status {
    Status::from_error(Box::new(source))
}

#[test]
fn the_servers_message_decides_and_not_its_code() {
    use RetryAction::{NewToken, None, Retry};
    use SendOutcome::{Refused, Unknown};
    let table = [
        (Code::Unauthenticated, "etcdserver: invalid auth token", K::Unauthenticated, Refused, NewToken),
        (Code::Unknown, "etcdserver: invalid auth token", K::Unauthenticated, Refused, NewToken),
        (Code::InvalidArgument, "etcdserver: revision of auth store is old", K::Unauthenticated, Refused, NewToken),
        (Code::InvalidArgument, "etcdserver: user name is empty", K::Unauthenticated, Refused, NewToken),
        (
            Code::InvalidArgument,
            "etcdserver: authentication failed, invalid user ID or password",
            K::Unauthenticated,
            Refused,
            None,
        ),
        (Code::FailedPrecondition, "etcdserver: authentication is not enabled", K::Unsupported, Refused, None),
        (Code::PermissionDenied, "etcdserver: permission denied", K::PermissionDenied, Refused, None),
        (Code::Unavailable, "etcdserver: request timed out", K::Unavailable, Unknown, Retry),
        (
            Code::Unavailable,
            "etcdserver: request timed out, possibly due to previous leader failure",
            K::Unavailable,
            Unknown,
            Retry,
        ),
        (Code::Unavailable, "etcdserver: leader changed", K::Unavailable, Unknown, Retry),
        (Code::Unavailable, "etcdserver: server stopped", K::Unavailable, Unknown, Retry),
        (Code::Unavailable, "etcdserver: no leader", K::Unavailable, Refused, Retry),
        (Code::FailedPrecondition, "etcdserver: not leader", K::Unavailable, Refused, Retry),
        (Code::Unavailable, "etcdserver: rpc not supported for learner", K::Unavailable, Refused, Retry),
        (Code::ResourceExhausted, "etcdserver: too many requests", K::ResourceExhausted, Refused, Retry),
        (Code::ResourceExhausted, "etcdserver: mvcc: database space exceeded", K::ResourceExhausted, Unknown, None),
        (Code::InvalidArgument, "etcdserver: request is too large", K::ResourceExhausted, Refused, None),
        (
            Code::ResourceExhausted,
            "grpc: received message larger than max (3000000 vs. 2097152)",
            K::ResourceExhausted,
            Refused,
            None,
        ),
        (
            Code::OutOfRange,
            "Error, decoded message length too large: found 5 bytes, the limit is: 4 bytes",
            K::ResourceExhausted,
            Unknown,
            None,
        ),
        (Code::OutOfRange, "etcdserver: mvcc: required revision has been compacted", K::Compacted, Refused, None),
        (
            Code::OutOfRange,
            "etcdserver: mvcc: required revision is a future revision",
            K::InvalidArgument,
            Refused,
            None,
        ),
        (Code::NotFound, "etcdserver: requested lease not found", K::NotFound, Refused, None),
        (Code::FailedPrecondition, "etcdserver: lease already exists", K::AlreadyExists, Refused, None),
        (Code::OutOfRange, "etcdserver: too large lease TTL", K::InvalidArgument, Refused, None),
        (Code::InvalidArgument, "etcdserver: duplicate key given in txn request", K::InvalidArgument, Refused, None),
        (Code::Unimplemented, "unknown service etcdserverpb.KV", K::Unsupported, Refused, None),
        (
            Code::Unavailable,
            "grpc-status header missing, mapped from HTTP status code 503",
            K::Unavailable,
            Unknown,
            Retry,
        ),
        (Code::Unknown, "grpc-status header missing, HTTP status 200", K::Unavailable, Unknown, Retry),
        (Code::Unavailable, "a proxy answered with HTTP status 404 Not Found", K::Unavailable, Unknown, Retry),
        (Code::Unavailable, "a proxy answered with HTTP status 403 Forbidden", K::Unavailable, Refused, Retry),
        (Code::ResourceExhausted, "a proxy answered with HTTP status 413", K::ResourceExhausted, Refused, None),
        // Envoy's responses for a request without a route, and for one that it denies.
        (Code::Unimplemented, "", K::Unavailable, Unknown, Retry),
        (Code::PermissionDenied, "RBAC: access denied", K::Unavailable, Unknown, Retry),
        (Code::DeadlineExceeded, "context deadline exceeded", K::Unavailable, Unknown, Retry),
        // Errors of raft and the lessor, for which etcd has no code.
        (Code::Unknown, "raft proposal dropped", K::Unavailable, Refused, Retry),
        (Code::Unknown, "raft: stopped", K::Unavailable, Unknown, Retry),
        (Code::Unknown, "not a primary lessor", K::Unavailable, Refused, Retry),
        (Code::Cancelled, "context canceled", K::Unavailable, Unknown, Retry),
        (Code::Unknown, "context canceled", K::Unavailable, Unknown, Retry),
        (Code::Unknown, "context deadline exceeded", K::Unavailable, Unknown, Retry),
        (Code::Unknown, "an unknown message", K::Internal, Unknown, None),
    ];
    for (code, text, kind, outcome, action) in table {
        assert_eq!(classify(&Status::new(code, text)), ErrorClass { kind, outcome, action }, "{code:?} {text}");
    }
}

#[test]
fn what_was_never_sent_is_known_by_its_source() {
    let refused = std::io::Error::from(std::io::ErrorKind::ConnectionRefused);
    let connect = status_caused_by(ConnectError::from(BoxError::from(refused)));
    let unreachable = Status::from_error(never_sent(&[(EndpointId(0), "http://a:1: Connection refused".to_string())]));
    for error in [connect, unreachable] {
        assert_eq!(classify(&error).outcome, SendOutcome::NeverSent);
        assert_eq!(classify(&error).action, RetryAction::Retry);
        assert!(into_error("kv.put", b"/k", &error).to_string().contains("refused"));
    }
}

#[test]
fn a_lost_connection_has_an_unknown_outcome_whatever_its_code() {
    let broken = status_caused_by(std::io::Error::from(std::io::ErrorKind::BrokenPipe));
    assert_eq!(classify(&broken).outcome, SendOutcome::Unknown);
    // The message of a source does not come from the server. It may contain a host name, which can be anything.
    let misleading = status_caused_by(std::io::Error::other("etcdserver: permission denied"));
    assert_eq!(classify(&misleading).kind, K::Unavailable);
}

#[test]
fn a_stale_token_is_found_in_a_watchs_reason_too() {
    assert!(is_stale_token("rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"));
    assert!(!is_stale_token("etcdserver: permission denied"));
    assert!(!is_stale_token(""));
}

#[test]
fn only_a_message_from_etcd_proves_that_it_serves_requests() {
    assert!(is_from_serving_etcd("etcdserver: permission denied"));
    assert!(is_from_serving_etcd("etcdserver: user name is empty"));
    assert!(is_from_serving_etcd("etcdserver: words of a later version"));
    assert!(!is_from_serving_etcd("etcdserver: no leader"));
    assert!(is_leader_error("etcdserver: no leader"));
    for proxy in ["grpc-status header missing, mapped from HTTP status code 404", "no healthy upstream", ""] {
        assert!(!is_from_serving_etcd(proxy) && !is_leader_error(proxy), "{proxy}");
    }
}

#[test]
fn no_entry_is_hidden_by_an_earlier_one() {
    for (index, (message, _)) in MESSAGES.iter().enumerate() {
        let first = MESSAGES.iter().position(|(earlier, _)| message.contains(earlier));
        assert_eq!(first, Some(index), "{message}");
    }
}

#[test]
fn errors_contain_the_operation_the_key_and_the_servers_message_once() {
    let error = into_error("kv.put", b"/go-core/a", &Status::permission_denied("etcdserver: permission denied"));
    assert_eq!(error.to_string(), "kv.put: permission denied key=/go-core/a: etcdserver: permission denied");
    assert!(!error.is_retryable());
}

proptest! {
    #[test]
    fn a_write_counts_as_refused_only_for_a_known_message(
        code in 0i32..17,
        text in "[ -~]{0,60}",
        known in prop::option::of(0..MESSAGES.len()),
    ) {
        let text = known.map_or(text.clone(), |index| format!("{text}{}", MESSAGES[index].0));
        let code = Code::from(code);
        let class_of_text = classify(&Status::new(code, text.as_str()));
        if class_of_text.action != RetryAction::None && class_of_text.outcome != SendOutcome::Unknown {
            prop_assert!(MESSAGES.iter().any(|(message, class)| text.contains(message) && *class == class_of_text));
        }
    }
}
