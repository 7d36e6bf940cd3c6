//! Distinguishing the messages of failed TLS handshakes from those of failed networks.

use tower::BoxError;

use super::{
    ConnectError, hint, is_closed_by_peer, is_connect_error, is_handshake_error, is_refused_handshake, root_cause,
};

#[test]
fn a_refused_handshake_is_distinguished_from_an_interrupted_one() {
    let refused = [
        "invalid peer certificate: UnknownIssuer",
        "invalid peer certificate: certificate not valid for name \"a\"",
        "received fatal alert: CertificateRequired",
        "received fatal alert: HandshakeFailure",
        "received corrupt message of type InvalidContentType",
        "HTTP/2 was not negotiated",
    ];
    for cause in refused {
        assert!(is_refused_handshake(cause) && is_handshake_error(cause), "{cause}");
    }
    for cause in ["tls handshake eof", "the TLS handshake was not answered"] {
        assert!(!is_refused_handshake(cause) && is_handshake_error(cause), "{cause}");
    }
    for cause in ["Connection refused (os error 111)", "broken pipe", "deadline has elapsed", ""] {
        assert!(!is_handshake_error(cause), "{cause}");
    }
    assert!(is_closed_by_peer("stream closed because of a broken pipe") && !is_closed_by_peer("Connection refused"));
}

#[test]
fn the_innermost_message_is_reported() {
    let refused = std::io::Error::from(std::io::ErrorKind::ConnectionRefused);
    let error = ConnectError::from(BoxError::from(refused));
    assert!(is_connect_error(&error));
    assert_eq!(root_cause(&error), "connection refused");
    assert!(!is_connect_error(&std::io::Error::other("x")));
}

#[test]
fn an_alert_about_a_certificate_says_that_it_is_the_clients() {
    let cause = |text: String| root_cause(&std::io::Error::other(text));
    for alert in ["CertificateRequired", "CertificateExpired", "UnknownCA", "BadCertificate", "CertificateRevoked"] {
        let cause = cause(format!("received fatal alert: {alert}"));
        assert!(cause.contains(alert) && cause.contains("client certificate (tls.cert)"), "{cause}");
    }
    for other in ["received fatal alert: HandshakeFailure", "invalid peer certificate: UnknownIssuer"] {
        assert_eq!(cause(other.to_owned()), other);
    }
}

#[test]
fn a_closed_connection_gets_the_hint_of_a_forwarded_port_in_any_spelling() {
    let closed = [
        "stream closed because of a broken pipe",
        "connection reset",
        "Broken pipe (os error 32)",
        "Connection reset by peer (os error 104)",
    ];
    for cause in closed {
        assert!(
            hint(cause, false).contains("forwarded port") && hint(cause, false).contains("expect https"),
            "{cause}"
        );
        assert!(hint(cause, true).contains("forwarded port") && hint(cause, true).contains("certificate"), "{cause}");
    }
    for cause in ["tls handshake eof", "the server has reset the handshake"] {
        assert!(hint(cause, true).contains("forwarded port") && hint(cause, true).contains("use http://"), "{cause}");
    }
    // Something has answered, or nothing has accepted the connection.
    for cause in ["received corrupt message of type InvalidContentType", "Connection refused (os error 111)"] {
        assert!(!hint(cause, true).contains("forwarded port"), "{cause}");
    }
}
