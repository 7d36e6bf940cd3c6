//! The client's certificate and its key.
//!
//! Only the server judges the certificate. rustls would parse it with webpki first, which refuses certificates that
//! etcd accepts, such as those of X.509 version 1 that `openssl x509 -req` makes.

use std::sync::Arc;

use p521::ecdsa::signature::Signer as _;
use p521::pkcs8::{DecodePrivateKey, EncodePublicKey};
use p521::{SecretKey, ecdsa};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::{CertifiedKey, Signer, SigningKey};
use rustls::{Error, InconsistentKeys, SignatureAlgorithm, SignatureScheme};

/// Combines a certificate chain with its private key.
///
/// # Errors
/// `InconsistentKeys` if the first certificate does not contain the public key. Another error if the key is unusable.
pub(super) fn certified_key(
    provider: &CryptoProvider,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<CertifiedKey, Error> {
    let key = match P521Key::parse(&key) {
        Some(key) => Arc::new(key),
        None => provider.key_provider.load_private_key(key)?,
    };
    if let Some((certificate, public)) = chain.first().zip(key.public_key())
        && !certificate.windows(public.len().max(1)).any(|window| window == public.as_ref())
    {
        return Err(InconsistentKeys::KeyMismatch.into());
    }
    Ok(CertifiedKey::new(chain, key))
}

/// A key on the curve P-521, which ring lacks; see `verifier.rs`.
#[derive(Clone, Debug)]
struct P521Key(SecretKey);

impl P521Key {
    fn parse(key: &PrivateKeyDer<'_>) -> Option<Self> {
        match key {
            PrivateKeyDer::Pkcs8(key) => SecretKey::from_pkcs8_der(key.secret_pkcs8_der()).ok().map(Self),
            PrivateKeyDer::Sec1(key) => SecretKey::from_sec1_der(key.secret_sec1_der()).ok().map(Self),
            _ => None,
        }
    }
}

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&self.scheme()).then(|| Box::new(self.clone()) as Box<dyn Signer>)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some(self.0.public_key().to_public_key_der().ok()?.into_vec().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signature: Result<ecdsa::Signature, _> = ecdsa::SigningKey::from(&self.0).try_sign(message);
        signature
            .map(|signature| signature.to_der().as_bytes().to_vec())
            .map_err(|error| Error::General(error.to_string()))
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP521_SHA512
    }
}
