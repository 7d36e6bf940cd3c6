use super::*;

#[test]
fn a_name_has_a_secret_if_it_ends_with_a_word_for_one() {
    for name in ["password", "DB_PASSWORD", "secret-key", "apiKeys", "pass", "tokens"] {
        assert!(is_secret_name(name) && may_lead_to_secret(name), "{name}");
    }
    for name in ["sort_key", "token_url", "bypass", "author"] {
        assert!(!is_secret_name(name) && may_lead_to_secret(name), "{name}");
    }
}

#[test]
fn only_the_user_information_of_a_url_is_a_password() {
    for url in [
        "pg://u:hush@db/x",
        "https://hush@sentry.example/1",
        "redis://:hush@[::1]:6379",
        "pg://u:hu/sh@db",
        "https://proxy.example/?to=amqp://u:hush@mq",
        "u:hush@tcp(db:3306)/x",
    ] {
        assert!(contains_password(url), "{url}");
    }
    for other in [
        "https://cdn.example/npm/pkg@2/x.js",
        "https://cdn.example:8443/pkg@2",
        "http://[::1]/pkg@2",
        "https://example.com?to=a@example.com",
        "npm:pkg@2",
        "mailto:a@example.com",
        "registry:5000/app@sha256:00",
    ] {
        assert!(!contains_password(other), "{other}");
    }
}
// OLD
proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(5000))]
    #[test]
    fn old_and_new(name in "((pass|word|PWD|pw|secret|Token|api|key|auth|orization|dsn|private|s|x)[_.-]?){1,3}",
                   text in "(pg://|u|:|@|/|=|%3D|password|AccountKey| |1){1,7}") {
        let n = name.to_lowercase().replace(['_', '-'], "");
        let one = |key: &str| SECRET_ENDINGS.iter().any(|end| key.ends_with(end)) || key == "pass";
        assert_eq!(is_secret_name(&name), one(&n) || n.strip_suffix('s').is_some_and(one));
        let help = SUSPECT_PARTS.iter().any(|w| n.contains(w)) || n.ends_with("key") || n.ends_with("keys");
        assert!(may_lead_to_secret(&name) == help || n.ends_with("pw"));
        let log = ["password", "passwd", "pwd", "secret", "token", "key", "authorization"].iter().any(|s| name.to_lowercase().ends_with(s));
        assert!(!log || may_precede_secret(&name));
        let user = text.split_once('@').is_some_and(|(user, _)| user.contains(':'));
        let named = text.to_ascii_lowercase().replace("%3d", "=").split('=').rev().skip(1).any(|n| ends_with_any(n.trim_end(), &CONNECTION_STRING_ENDINGS));
        if named { assert!(contains_password(&text)); }
        if !named && !user && text.matches('@').count() < 2 { assert!(!contains_password(&text)); }
    }
}
