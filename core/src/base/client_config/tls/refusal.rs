//! Explains why a server's certificate was refused, and what the user can do about it.

use std::io;

use rustls::pki_types::alg_id;
use rustls::{CertificateError, Error, ExtendedKeyPurpose};
use tower::BoxError;

use super::TlsConfig;

const NO_NAMES: &str = "the server's certificate has no names (subjectAltName); create it again with the server's, \
                        because a common name does not count";
const SHORT_WILDCARD: &str = "a wildcard counts only before two or more labels, as in *.etcd.shop; use a longer name \
                              of the certificate, as the endpoint or in tls.server_name, or add this one to it";
const NO_AUTHORITY: &str = "the server's certificate was signed by one that is not an authority (CA:FALSE); trust the \
                            server's current certificate, or an authority";
const SIGNED_WITH_SHA512: &str = "an authority has signed a certificate of the server's chain with ECDSA and SHA-512, \
                                  which is not supported for its curve; sign it again with SHA-256 or SHA-384";
const UNSUPPORTED_SIGNATURE: &str = "a certificate of the server's chain has a signature that is not supported, such as \
                                     one with SHA-1; sign it again with SHA-256, by a key of RSA, P-256 or P-384";
const NAME_CONSTRAINT: &str = "an authority has a name constraint that the server's certificate violates, or one on \
                               directory names or URIs, which is not supported; use an authority that constrains only \
                               DNS names and IP addresses, and permits all of the certificate's";
const CRITICAL_EXTENSION: &str = "a certificate of the server's chain has a critical extension that is not supported, \
                                  such as certificate policies; create it again with that extension not marked as \
                                  critical";
const ANY_USAGE: &str = "anyExtendedKeyUsage does not count; create the certificate that has it again with serverAuth";
/// The object identifier of anyExtendedKeyUsage.
const ANY_USAGE_ID: [usize; 5] = [2, 5, 29, 37, 0];

impl TlsConfig {
    /// Adds to a rejected certificate's error what the user can do about it.
    pub(super) fn with_hint(&self, error: io::Error) -> BoxError {
        if let Some(why) = unsupported_feature(&error) {
            return format!("invalid peer certificate: {why}").into();
        }
        let authorities = || match &self.ca {
            Some(ca) => format!("the authorities in {} (tls.ca)", ca.name()),
            None => "the authorities of this system; name the right one in tls.ca".to_owned(),
        };
        let hint = match refusal(&error) {
            Some(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {
                format!("the server's certificate comes from none of {}", authorities())
            }
            Some(Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. }))
                if presented.is_empty() =>
            {
                NO_NAMES.to_owned()
            }
            Some(Error::InvalidCertificate(CertificateError::NotValidForNameContext { expected, presented }))
                if has_short_wildcard(presented, &expected.to_str()) =>
            {
                SHORT_WILDCARD.to_owned()
            }
            Some(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => "the server's certificate is for other names; tls.server_name says which to expect".to_owned(),
            Some(Error::InvalidCertificate(CertificateError::Other(other))) => match other.0.downcast_ref() {
                // Version 1 has no extensions. OpenSSL before 3.2 uses it if none are given.
                Some(webpki::Error::UnsupportedCertVersion) => NO_NAMES.to_owned(),
                Some(webpki::Error::CaUsedAsEndEntity) => {
                    format!("the server presents the certificate of an authority that is not in {}", authorities())
                }
                Some(webpki::Error::EndEntityUsedAsCa) => NO_AUTHORITY.to_owned(),
                _ => return error.into(),
            },
            _ => return error.into(),
        };
        format!("{error}: {hint}").into()
    }
}

/// The cause and its remedy, if the chain uses something that webpki lacks. Go, and so etcdctl, accepts most of these.
fn unsupported_feature(error: &io::Error) -> Option<&'static str> {
    let Some(Error::InvalidCertificate(refused)) = refusal(error) else { return None };
    match refused {
        CertificateError::UnsupportedSignatureAlgorithmContext { signature_algorithm_id, .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { signature_algorithm_id, .. } => {
            let is_sha512 = signature_algorithm_id == alg_id::ECDSA_SHA512.as_ref();
            Some(if is_sha512 { SIGNED_WITH_SHA512 } else { UNSUPPORTED_SIGNATURE })
        }
        CertificateError::InvalidPurposeContext { presented, .. } => {
            presented.contains(&ExtendedKeyPurpose::Other(ANY_USAGE_ID.into())).then_some(ANY_USAGE)
        }
        CertificateError::Other(other) => match other.0.downcast_ref()? {
            webpki::Error::NameConstraintViolation => Some(NAME_CONSTRAINT),
            webpki::Error::UnsupportedCriticalExtension => Some(CRITICAL_EXTENSION),
            _ => None,
        },
        _ => None,
    }
}

/// Whether `expected` has two labels, and the certificate a wildcard for the first. Go accepts that, unlike webpki.
fn has_short_wildcard(presented: &[String], expected: &str) -> bool {
    let Some((_, rest)) = expected.trim_end_matches('.').split_once('.') else { return false };
    // webpki lists the names only in this form.
    let wildcard = format!("DnsName(\"*.{rest}\")");
    !rest.contains('.') && presented.iter().any(|name| name.eq_ignore_ascii_case(&wildcard))
}

/// Why a health check's handshake has failed. Without the time of day, because each new reason is logged.
pub(super) fn reason_of_check(error: io::Error) -> io::Error {
    let Some(Error::InvalidCertificate(refused)) = refusal(&error) else { return error };
    let why = match refused {
        CertificateError::ExpiredContext { .. } => "certificate expired",
        CertificateError::NotValidYetContext { .. } => "certificate not valid yet",
        CertificateError::Other(other) if matches!(other.0.downcast_ref(), Some(webpki::Error::EndEntityUsedAsCa)) => {
            NO_AUTHORITY
        }
        _ => match unsupported_feature(&error) {
            Some(why) => why,
            None => return error,
        },
    };
    io::Error::new(error.kind(), format!("invalid peer certificate: {why}"))
}

/// The error of rustls with which a handshake has failed, if any.
pub(super) fn refusal(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn a_server_certificate_of_version_1_is_refused_for_its_missing_names() {
        let refused = CertificateError::Other(rustls::OtherError(Arc::new(webpki::Error::UnsupportedCertVersion)));
        let error = TlsConfig::new().with_hint(io::Error::other(Error::InvalidCertificate(refused)));
        assert!(error.to_string().ends_with(NO_NAMES), "{error}");
    }
}
