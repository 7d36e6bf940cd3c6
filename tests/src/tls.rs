//! Valid and invalid certificates for tests, as PEM strings and as files.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair};
use tempfile::TempDir;

/// The name in [`Pki::other_name`]. No server of the tests has it.
pub const OTHER_NAME: &str = "etcd.elsewhere";

/// A certificate and its key, each as a string and as a file.
#[derive(Debug)]
pub struct Identity {
    /// The certificate, PEM.
    pub cert: String,
    /// The key, PEM.
    pub key: String,
    /// The file with the certificate.
    pub cert_file: PathBuf,
    /// The file with the key.
    pub key_file: PathBuf,
}

/// A certificate authority with certificates that it has signed, and another authority that is not trusted.
#[derive(Debug)]
pub struct Pki {
    /// The authority that signed `server`, `other_name` and `client`.
    pub ca: Identity,
    /// A server certificate for `localhost` and `127.0.0.1`.
    pub server: Identity,
    /// A server certificate of the same authority that is only valid for [`OTHER_NAME`].
    pub other_name: Identity,
    /// A self-signed certificate for the same names as `server`, marked as an authority, as `openssl req -x509` creates
    /// it.
    pub self_signed: Identity,
    /// A self-signed certificate without any name but its common name, as old instructions for openssl create it.
    pub nameless: Identity,
    /// A client certificate. Its common name is the user `client`.
    pub client: Identity,
    /// An authority that has signed none of the above.
    pub foreign_ca: Identity,
    /// A client certificate of the foreign authority.
    pub foreign_client: Identity,
    issuer: CertifiedIssuer<'static, KeyPair>,
    /// Dropping this deletes the files.
    dir: TempDir,
}

impl Pki {
    /// Generates all certificates. Takes some milliseconds.
    pub fn new() -> Arc<Pki> {
        let dir = tempfile::tempdir().expect("a directory for the certificates");
        let path = dir.path();
        let ca = authority("gocore-etcd test authority");
        let foreign = authority("foreign authority");
        Arc::new(Pki {
            server: signed(path, "server", &["localhost", "127.0.0.1"], &ca),
            other_name: signed(path, "elsewhere", &[OTHER_NAME], &ca),
            self_signed: self_signed(path, "self-signed", &["localhost", "127.0.0.1"]),
            nameless: self_signed(path, "nameless", &[]),
            client: signed(path, "client", &["client"], &ca),
            foreign_client: signed(path, "foreign-client", &["client"], &foreign),
            ca: Identity::save(path, "ca", ca.pem(), ca.key()),
            foreign_ca: Identity::save(path, "foreign-ca", foreign.pem(), foreign.key()),
            issuer: ca,
            dir,
        })
    }

    /// Replaces the files of `server` or `client` with a certificate that has this validity.
    pub fn renew(&self, name: &str, validity: Range<SystemTime>) -> Identity {
        let date =
            |time: SystemTime| rcgen::date_time_ymd(1970, 1, 1) + time.duration_since(UNIX_EPOCH).expect("later");
        let mut params = leaf(name, &["localhost", "127.0.0.1"]);
        (params.not_before, params.not_after) = (date(validity.start), date(validity.end));
        sign(self.dir.path(), name, &params, &self.issuer)
    }
}

impl Identity {
    fn save(dir: &Path, name: &str, cert: String, key: &KeyPair) -> Identity {
        let key = key.serialize_pem();
        let cert_file = dir.join(format!("{name}.pem"));
        let key_file = dir.join(format!("{name}.key"));
        fs::write(&cert_file, &cert).expect("the certificate's file");
        fs::write(&key_file, &key).expect("the key's file");
        Identity { cert, key, cert_file, key_file }
    }
}

fn authority(name: &str) -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, name);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority")
}

fn self_signed(dir: &Path, name: &str, names: &[&str]) -> Identity {
    let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
    let mut params = CertificateParams::new(names).expect("valid names");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().expect("a key");
    let cert = params.self_signed(&key).expect("a certificate");
    Identity::save(dir, name, cert.pem(), &key)
}

fn signed(dir: &Path, name: &str, names: &[&str], ca: &CertifiedIssuer<'static, KeyPair>) -> Identity {
    sign(dir, name, &leaf(name, names), ca)
}

fn leaf(name: &str, names: &[&str]) -> CertificateParams {
    let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
    let mut params = CertificateParams::new(names).expect("valid names");
    params.distinguished_name.push(DnType::CommonName, name);
    // All certificates have both usages, because etcd's own gateway connects to the server with the server's
    // certificate.
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params.use_authority_key_identifier_extension = true;
    params
}

fn sign(dir: &Path, name: &str, params: &CertificateParams, ca: &CertifiedIssuer<'static, KeyPair>) -> Identity {
    let key = KeyPair::generate().expect("a key");
    let cert = params.signed_by(&key, ca).expect("a certificate");
    Identity::save(dir, name, cert.pem(), &key)
}
