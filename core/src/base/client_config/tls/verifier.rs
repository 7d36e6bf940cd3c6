//! Verifies server certificates. Accepts what webpki accepts, and two more kinds that etcd users have:
//!
//! - Keys on the curve P-521, which `etcd --auto-tls` generates. ring does not support this curve. The other crypto
//!   provider of rustls does, but in a program with two providers rustls panics wherever it has to choose one by
//!   itself.
//! - A self-signed certificate that is itself the configured CA, as `openssl req -x509` creates it. It is marked as a
//!   CA, and webpki refuses such a certificate for a server.

use std::sync::{Arc, LazyLock, OnceLock};

use p521::ecdsa::signature::Verifier;
use p521::ecdsa::signature::hazmat::PrehashVerifier;
use p521::ecdsa::{Signature, VerifyingKey};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, ring};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, ServerName, SignatureVerificationAlgorithm, UnixTime, alg_id,
};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

#[allow(deprecated, reason = "ring has no post-quantum key exchange; a program that needs one installs its provider")]
fn ring_provider() -> CryptoProvider {
    ring::default_provider()
}

/// Returns the crypto provider that the program has installed, or else ring. Adds support for P-521 to either.
pub(super) fn provider() -> Arc<CryptoProvider> {
    static INSTALLED: OnceLock<Arc<CryptoProvider>> = OnceLock::new();
    static RING: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| with_p521(ring_provider()));
    match CryptoProvider::get_default() {
        // A program can install a default provider only once, so the result can be cached.
        Some(installed) => INSTALLED.get_or_init(|| with_p521(CryptoProvider::clone(installed))).clone(),
        None => RING.clone(),
    }
}

/// Adds P-521 to the provider. Called at most twice per process, because it leaks memory: rustls needs the algorithms
/// to be `'static`.
fn with_p521(mut provider: CryptoProvider) -> Arc<CryptoProvider> {
    let known = provider.signature_verification_algorithms;
    if !known.mapping.iter().any(|(scheme, _)| *scheme == SignatureScheme::ECDSA_NISTP521_SHA512) {
        let p521: &'static [&'static dyn SignatureVerificationAlgorithm] = &[&P521::Sha512];
        let mut mapping = [known.mapping, &[(SignatureScheme::ECDSA_NISTP521_SHA512, p521)]].concat();
        // In TLS 1.2, a scheme names only the hash, and etcd takes the first that we offer. In TLS 1.3, rustls uses only
        // the first algorithm of a scheme.
        for (_, algorithms) in
            mapping.iter_mut().filter(|(scheme, _)| *scheme == SignatureScheme::ECDSA_NISTP384_SHA384)
        {
            *algorithms = [*algorithms, &[&P521::Sha384]].concat().leak();
        }
        provider.signature_verification_algorithms = WebPkiSupportedAlgorithms {
            all: Box::leak([known.all, p521].concat().into_boxed_slice()),
            mapping: Box::leak(mapping.into_boxed_slice()),
        };
    }
    Arc::new(provider)
}

#[derive(Debug)]
enum P521 {
    Sha384,
    Sha512,
}

impl SignatureVerificationAlgorithm for P521 {
    fn verify_signature(&self, public_key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let key = VerifyingKey::from_sec1_bytes(public_key).map_err(|_| InvalidSignature)?;
        let signature = Signature::from_der(signature).map_err(|_| InvalidSignature)?;
        let verified = match self {
            Self::Sha384 => {
                let suite = ring::cipher_suite::TLS13_AES_256_GCM_SHA384.tls13().ok_or(InvalidSignature)?;
                key.verify_prehash(suite.common.hash_provider.hash(message).as_ref(), &signature)
            }
            Self::Sha512 => key.verify(message, &signature),
        };
        verified.map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_P521
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        match self {
            Self::Sha384 => alg_id::ECDSA_SHA384,
            Self::Sha512 => alg_id::ECDSA_SHA512,
        }
    }
}

/// webpki's verifier with the exceptions that the module documentation describes.
#[derive(Debug)]
pub(super) struct ServerVerifier {
    webpki: Arc<WebPkiServerVerifier>,
    /// The configured CA certificates, without those of the system.
    configured: Vec<CertificateDer<'static>>,
}

impl ServerVerifier {
    pub(super) fn new(
        provider: Arc<CryptoProvider>,
        roots: impl Into<Arc<RootCertStore>>,
        configured: Vec<CertificateDer<'static>>,
    ) -> Result<Self, String> {
        let webpki = WebPkiServerVerifier::builder_with_provider(roots.into(), provider).build();
        Ok(Self { webpki: webpki.map_err(|error| error.to_string())?, configured })
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        server: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.webpki.verify_server_cert(server, intermediates, name, ocsp_response, now) {
            // webpki reports this error only after it has checked the certificate's validity period.
            Err(error)
                if is_ca_used_as_end_entity(&error)
                    && self.configured.iter().any(|configured| configured == server) =>
            {
                verify_server_name(&ParsedCertificate::try_from(server)?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.webpki.verify_tls12_signature(message, server, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.webpki.verify_tls13_signature(message, server, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.webpki.supported_verify_schemes()
    }
}

/// Whether the certificate was refused only because it is marked as a CA.
fn is_ca_used_as_end_entity(error: &Error) -> bool {
    let Error::InvalidCertificate(CertificateError::Other(other)) = error else { return false };
    matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_on_p521_are_accepted_also_with_the_provider_that_the_program_has_installed() {
        let supported_schemes = || provider().signature_verification_algorithms.supported_schemes();
        assert!(supported_schemes().contains(&SignatureScheme::ECDSA_NISTP521_SHA512));
        // The other tests of this process use it too, and do not notice.
        let _ = ring_provider().install_default();
        assert!(supported_schemes().contains(&SignatureScheme::ECDSA_NISTP521_SHA512));
    }
}
