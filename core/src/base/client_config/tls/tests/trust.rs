//! Whom a client trusts, shown with servers in memory that do what no etcd would.

use std::fs;
use std::sync::Arc;

use gocore_etcd_tests::{Pki, Server, ServerOptions};
use p521::ecdsa::signature::hazmat::PrehashSigner;
use p521::ecdsa::{Signature, SigningKey};
use rustls::crypto::ring::cipher_suite::TLS13_AES_256_GCM_SHA384;
use rustls::pki_types::alg_id;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ServerConfig, SignatureScheme, SupportedProtocolVersion};
use tokio_rustls::TlsAcceptor;

use super::super::identity::certified_key;
use super::super::material::TlsMaterial;
use super::super::verifier::provider;
use super::super::{TlsConfig, pem};

/// A server that presents `cert` and signs with `key`, whether or not they belong together.
fn server(cert: &str, key: &str, version: &'static SupportedProtocolVersion) -> ServerConfig {
    let key = certified_key(&provider(), Vec::new(), pem::private_key(key.as_bytes()).unwrap()).unwrap().key;
    let identity = SingleCertAndKey::from(CertifiedKey::new(pem::certificates(cert.as_bytes()).unwrap(), key));
    let config = ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[version]).unwrap();
    let mut config = config.with_no_client_auth().with_cert_resolver(Arc::new(identity));
    config.alpn_protocols.push(b"h2".to_vec());
    config
}

fn client(config: TlsConfig) -> TlsMaterial {
    config.resolve(&mut Vec::new()).unwrap()
}

async fn handshake(client: &TlsMaterial, server: ServerConfig) -> Result<(), String> {
    let ((ours, theirs), client) = (tokio::io::duplex(1 << 16), client.for_host("127.0.0.1")?);
    let (connected, _) = tokio::join!(client.handshake(ours), TlsAcceptor::from(Arc::new(server)).accept(theirs));
    connected.map(drop).map_err(|error| error.to_string())
}

async fn assert_only_its_key_is_accepted(ca: &str, cert: &str, key: &str, other_key: &str) {
    let client = client(TlsConfig::new().ca(ca.as_bytes()));
    for version in [&TLS12, &TLS13] {
        assert_eq!(handshake(&client, server(cert, key, version)).await, Ok(()), "{version:?}");
        let refused = handshake(&client, server(cert, other_key, version)).await;
        assert!(refused.as_ref().is_err_and(|why| why.contains("BadSignature")), "{version:?}: {refused:?}");
    }
}

#[tokio::test]
async fn a_server_with_a_trusted_certificate_is_refused_without_its_key() {
    let pki = Pki::new();
    assert_only_its_key_is_accepted(&pki.ca.cert, &pki.server.cert, &pki.server.key, &pki.client.key).await;
}

#[tokio::test]
async fn a_server_with_a_trusted_certificate_on_p521_is_refused_without_its_key() {
    let generated_by_etcd = async || {
        let etcd = Server::start(ServerOptions::new().auto_tls()).await;
        let cert = etcd.auto_tls_certificate();
        (fs::read_to_string(&cert).unwrap(), fs::read_to_string(cert.with_file_name("key.pem")).unwrap())
    };
    let ((cert, key), (_, other_key)) = tokio::join!(generated_by_etcd(), generated_by_etcd());
    assert_only_its_key_is_accepted(&cert, &cert, &key, &other_key).await;
}

/// etcd signs like this with TLS 1.2.
#[test]
fn a_signature_on_p521_with_sha384_is_valid_only_for_its_message() {
    let schemes = provider().signature_verification_algorithms.mapping;
    let (_, algorithms) = schemes.iter().find(|(scheme, _)| *scheme == SignatureScheme::ECDSA_NISTP384_SHA384).unwrap();
    let algorithm = algorithms.iter().find(|it| it.public_key_alg_id() == alg_id::ECDSA_P521).unwrap();
    let key = SigningKey::from_slice(&[1; 66]).unwrap();
    let hash = TLS13_AES_256_GCM_SHA384.tls13().unwrap().common.hash_provider.hash(b"signed");
    let signature: Signature = key.sign_prehash(hash.as_ref()).unwrap();
    let (public, signature) = (key.verifying_key().to_sec1_bytes(), signature.to_der());
    let is_valid = |message: &[u8]| algorithm.verify_signature(&public, message, signature.as_bytes()).is_ok();
    assert_eq!([is_valid(b"signed"), is_valid(b"another")], [true, false]);
}
