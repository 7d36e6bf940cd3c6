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
