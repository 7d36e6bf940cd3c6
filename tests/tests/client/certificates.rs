//! Which certificates of a server are accepted with which content of `ca`. SECURITY.md lists what is not checked.

use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime};

use gocore_etcd_core::{Client, ClientConfig, TlsConfig};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Pki, Proxy, Server, ServerOptions, eventually, needs};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, CustomExtension, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, KeyPair, KeyUsagePurpose, NameConstraints,
};

type Certificate = CertifiedIssuer<'static, KeyPair>;
/// Ok, or a part of the error.
type Verdict = Result<(), &'static str>;

const CA: IsCa = IsCa::Ca(BasicConstraints::Unconstrained);
const LAST_CA: IsCa = IsCa::Ca(BasicConstraints::Constrained(0));
const CA_FALSE: IsCa = IsCa::ExplicitNoCa;
const UNMARKED: IsCa = IsCa::NoCa;
const ACCEPTED: Verdict = Ok(());

/// What the server presents, its key, and what the client trusts, as PEM.
struct Setup {
    chain: String,
    key: String,
    ca: String,
}

fn setup(chain: &[&Certificate], ca: &[&Certificate]) -> Setup {
    let pem = |all: &[&Certificate]| all.iter().map(|it| it.pem()).collect();
    Setup { chain: pem(chain), key: chain[0].key().serialize_pem(), ca: pem(ca) }
}

fn make(is_ca: IsCa, issuer: Option<&Certificate>, change: fn(&mut CertificateParams)) -> Certificate {
    let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name");
    params.distinguished_name.push(DnType::CommonName, fastrand::u64(..).to_string());
    params.is_ca = is_ca;
    change(&mut params);
    let key = KeyPair::generate().expect("a key");
    match issuer {
        Some(issuer) => Certificate::signed_by(params, key, issuer).expect("a certificate"),
        None => Certificate::self_signed(params, key).expect("a certificate"),
    }
}

fn valid(_: &mut CertificateParams) {}

fn expired(params: &mut CertificateParams) {
    params.not_after = rcgen::date_time_ymd(2001, 1, 1);
}

fn misnamed(params: &mut CertificateParams) {
    params.subject_alt_names = vec![rcgen::SanType::DnsName("other.example".try_into().expect("a name"))];
}

fn for_clients(params: &mut CertificateParams) {
    without_cert_sign(params);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
}

fn without_cert_sign(params: &mut CertificateParams) {
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
}

fn for_any_usage(params: &mut CertificateParams) {
    without_cert_sign(params);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::Any];
}

fn constraining_directory_names(params: &mut CertificateParams) {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, "Other");
    let excluded_subtrees = vec![GeneralSubtree::DirectoryName(name)];
    params.name_constraints = Some(NameConstraints { permitted_subtrees: Vec::new(), excluded_subtrees });
}

fn with_critical_policies(params: &mut CertificateParams) {
    const ANY_POLICY: [u8; 10] = [0x30, 8, 0x30, 6, 6, 4, 0x55, 29, 32, 0];
    let mut policies = CustomExtension::from_oid_content(&[2, 5, 29, 32], ANY_POLICY.into());
    policies.set_criticality(true);
    params.custom_extensions.push(policies);
}

/// A root without extensions, which has version 1 before OpenSSL 3.2, and a server below it.
fn by_openssl(root_key: &str, hash: &str) -> Setup {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("names"), "subjectAltName=IP:127.0.0.1").expect("written");
    for arguments in [
        &format!("req -new -newkey {root_key} -nodes -subj /CN=root -keyout root-key -out request"),
        "x509 -req -in request -signkey root-key -out ca",
        "req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd -keyout key -out request",
        &format!("x509 -req -in request -CA ca -CAkey root-key -set_serial 1 -{hash} -extfile names -out chain"),
    ] {
        let output = Command::new("openssl").args(arguments.split(' ')).current_dir(&folder).output().expect("openssl");
        assert!(output.status.success(), "{output:?}");
    }
    let [chain, key, ca] =
        ["chain", "key", "ca"].map(|name| fs::read_to_string(folder.path().join(name)).expect("read"));
    Setup { chain, key, ca }
}

fn table() -> Vec<(&'static str, Setup, Verdict)> {
    const P521: &str = "ec -pkeyopt ec_paramgen_curve:P-521";
    let (root, pin) = (make(CA, None, valid), make(CA_FALSE, None, valid));
    let server_of = |issuer: &Certificate| make(CA_FALSE, Some(issuer), valid);
    let pinned = |is_ca, change| {
        let own = make(is_ca, None, change);
        setup(&[&own], &[&own])
    };
    let signed = |change| setup(&[&make(CA_FALSE, Some(&root), change)], &[&root]);
    let below = |trusted: &Certificate| setup(&[&server_of(trusted)], &[trusted]);
    let through = |is_ca, trusted: &Certificate, change| {
        let intermediate = make(is_ca, Some(trusted), change);
        setup(&[&server_of(&intermediate), &intermediate], &[trusted])
    };
    let member = server_of(&root);
    vec![
        ("signed by the root", signed(valid), ACCEPTED),
        ("expired", signed(expired), Err("expired")),
        ("for another name", signed(misnamed), Err("other names")),
        ("for clients only", signed(for_clients), Err("extended key usage")),
        ("for any usage", signed(for_any_usage), Err("again with serverAuth")),
        ("with a constraint on directory names", through(CA, &root, constraining_directory_names), Err("directory")),
        ("with critical policies", through(CA, &root, with_critical_policies), Err("not marked as critical")),
        ("signed with SHA-1", by_openssl("rsa:2048", "sha1"), Err("again with SHA-256")),
        ("of another root", setup(&[&member], &[&make(CA, None, valid)]), Err("comes from none of")),
        ("with an intermediate", through(CA, &root, valid), ACCEPTED),
        ("with an expired intermediate", through(CA, &root, expired), Err("expired")),
        ("with an intermediate that says CA:FALSE", through(CA_FALSE, &root, valid), Err("CA:FALSE")),
        ("only its intermediate is trusted", below(&make(LAST_CA, Some(&root), valid)), ACCEPTED),
        ("pinned, CA:FALSE", pinned(CA_FALSE, valid), ACCEPTED),
        ("pinned, CA:TRUE", pinned(CA, valid), ACCEPTED),
        ("pinned, without constraints", pinned(UNMARKED, valid), ACCEPTED),
        ("pinned and expired", pinned(CA_FALSE, expired), Err("expired")),
        ("pinned, for another name", pinned(CA_FALSE, misnamed), Err("other names")),
        ("pinned beside another", setup(&[&pin], &[&make(CA_FALSE, None, valid), &pin]), ACCEPTED),
        ("pinned beside its root", setup(&[&member], &[&member, &root]), ACCEPTED),
        ("its root is beside a pinned one", setup(&[&member], &[&pin, &root]), ACCEPTED),
        ("signed by a pinned one", below(&pin), Err("CA:FALSE")),
        ("its intermediate is signed by a pinned one", through(CA, &pin, valid), Err("CA:FALSE")),
        ("signed by a pinned member", setup(&[&server_of(&member)], &[&member, &root]), Err("CA:FALSE")),
        ("a root without constraints", below(&make(UNMARKED, None, valid)), ACCEPTED),
        ("a root with RSA, without extensions", by_openssl("rsa:2048", "sha256"), ACCEPTED),
        ("a root on P-521, SHA-256", by_openssl(P521, "sha256"), ACCEPTED),
        ("a root on P-521, SHA-384", by_openssl(P521, "sha384"), ACCEPTED),
        ("a root on P-521, SHA-512", by_openssl(P521, "sha512"), ACCEPTED),
        (
            "a root on P-521 with another key",
            Setup { ca: by_openssl(P521, "sha256").ca, ..by_openssl(P521, "sha256") },
            Err("BadSignature"),
        ),
        ("not checked: the dates of a root", below(&make(CA, None, expired)), ACCEPTED),
        ("not checked: the usages of a root", below(&make(CA, None, for_clients)), ACCEPTED),
        ("not checked: the path length of a root", through(CA, &make(LAST_CA, None, valid), valid), ACCEPTED),
        ("not checked: the usages of a pinned CA:TRUE", pinned(CA, for_clients), ACCEPTED),
        ("not checked: keyCertSign of an intermediate", through(CA, &root, without_cert_sign), ACCEPTED),
    ]
}

/// Starts etcd with each certificate. `connect` gets its endpoint and the content of `ca`, and returns the error, if any.
pub(crate) async fn assert_verdicts(connect: impl AsyncFn(&str, &str) -> Option<String>) {
    let (pki, mut deviations) = (Pki::new(), Vec::new());
    for (name, Setup { chain, key, ca }, verdict) in table() {
        fs::write(&pki.server.cert_file, chain).and(fs::write(&pki.server.key_file, key)).expect("written");
        let server = Server::start(ServerOptions::new().tls(&pki)).await;
        match (verdict, connect(&server.endpoint(), &ca).await) {
            (Ok(()), None) => {}
            (Err(why), Some(error)) if error.contains(why) => {}
            (_, error) => deviations.push(format!("{name}: expected {verdict:?}, and the error is {error:?}")),
        }
    }
    assert!(deviations.is_empty(), "{}", deviations.join("\n"));
}

/// A resumed TLS session would never show the certificate again.
#[tokio::test]
async fn a_running_client_refuses_an_expired_certificate_at_its_next_connection() {
    let pki = Pki::new();
    let server = Server::start(ServerOptions::new().tls(&pki)).await;
    let proxy = Proxy::start(server.address());
    let config = ClientConfig::new([proxy.address().to_string()]).tls(TlsConfig::new().ca(pki.ca.cert.as_bytes()));
    let client = Client::connect(config.request_timeout(Duration::from_secs(2))).await.expect("connected");
    eventually(WAIT_TIMEOUT, "a read", async || client.kv().get("/key").await.ok()).await;
    // etcd reads its files at each handshake.
    let hours_ago = |hours: u64| SystemTime::now() - Duration::from_secs(3600 * hours);
    pki.renew("server", hours_ago(48)..hours_ago(1));
    proxy.drop_connections();
    let refusal = async || client.kv().get("/key").await.err().filter(|error| error.to_string().contains("expired"));
    eventually(WAIT_TIMEOUT, "the certificate is refused", refusal).await;
}

#[tokio::test]
async fn a_wildcard_before_a_single_label_is_refused_with_the_reason() {
    let root = make(CA, None, valid);
    let own = make(CA_FALSE, Some(&root), |params| {
        let names = ["*.etcd", "*.etcd.shop"].map(|name| rcgen::SanType::DnsName(name.try_into().expect("a name")));
        params.subject_alt_names = names.into();
    });
    let (pki, Setup { chain, key, ca }) = (Pki::new(), setup(&[&own], &[&root]));
    fs::write(&pki.server.cert_file, chain).and(fs::write(&pki.server.key_file, key)).expect("written");
    let server = Server::start(ServerOptions::new().tls(&pki)).await;
    let connect = async |name| {
        let tls = TlsConfig::new().ca(ca.as_bytes()).server_name(name);
        Client::connect(ClientConfig::new([server.endpoint()]).tls(tls)).await
    };
    let _client = connect("etcd-0.etcd.shop").await.expect("two labels follow the wildcard");
    for (name, why) in [
        ("etcd-0.etcd", "a wildcard counts only"),
        ("etcd-0.ETCD.", "a wildcard counts only"),
        ("etcd.storage", "other names"),
        ("a.b.etcd", "other names"),
    ] {
        let error = connect(name).await.expect_err(name);
        assert!(error.to_string().contains(why), "{name}: {error}");
    }
}

/// aws-lc-rs accepts this, so it is not in the table.
#[tokio::test]
async fn a_signature_with_sha_512_on_p_384_is_refused_with_the_reason() {
    needs!(Command(&["openssl", "version"]));
    let (pki, Setup { chain, key, ca }) = (Pki::new(), by_openssl("ec -pkeyopt ec_paramgen_curve:P-384", "sha512"));
    fs::write(&pki.server.cert_file, chain).and(fs::write(&pki.server.key_file, key)).expect("written");
    let server = Server::start(ServerOptions::new().tls(&pki)).await;
    let config = ClientConfig::new([server.endpoint()]).tls(TlsConfig::new().ca(ca.as_bytes()));
    let error = Client::connect(config).await.expect_err("refused").to_string();
    assert!(error.contains("ECDSA and SHA-512") && !error.contains("signature_algorithm_id"), "{error}");
}

#[tokio::test]
async fn each_kind_of_certificate_is_accepted_or_refused_with_ring() {
    needs!(Command(&["openssl", "version"]));
    assert_verdicts(async |endpoint, ca| {
        let connected = Client::connect(ClientConfig::new([endpoint]).tls(TlsConfig::new().ca(ca))).await;
        connected.err().map(|error| format!("{error:?}"))
    })
    .await;
}
