//! Secrets stay out of the output of `diff`, `--dry-run` and `history`, and off the screen with `--stdin`.

use std::fs;
use std::io::Write;

use crate::shell::{Job, Shell, open_terminal, shown_until};

const YAML: &str = "
limit: 1
password: hush-same
auth: {enabled: true, pin: 4711}
db: {url: 'postgres://u:hush-old@db/x', host: db}
api_keys: {hush-old: alice}
servers: [{name: a, token: hush-old}]
";

#[tokio::test]
async fn a_difference_shows_that_a_secret_has_changed_but_not_its_value() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    let path = file.path().to_str().unwrap();
    fs::write(path, YAML).unwrap();
    shell.config(&["import", "app", path], 0).await;
    assert_eq!(shell.config(&["diff", "app", path], 0).await.out, "");
    fs::write(path, YAML.replace("hush-old", "hush-new").replace("limit: 1", "limit: 2")).unwrap();
    let assert_masked = async |command: &[&str], code| {
        let out = shell.config(command, code).await.out;
        assert!(!out.contains("hush") && !out.contains("4711") && out.contains("+limit: "), "{out}");
        let changed = out.lines().filter(|line| line.starts_with('+') && line.contains("<secret, changed>"));
        assert!(changed.count() == 3 && out.contains("\n password: \"<secret>\"\n"), "{out}");
        let shown = shell.config(&[command, &["--show-secrets"]].concat(), code).await.out;
        assert!(shown.contains("u:hush-old@") && shown.contains("u:hush-new@"), "{shown}");
    };
    assert_masked(&["diff", "app", path], 1).await;
    assert_masked(&["import", "app", path, "--dry-run"], 0).await;
    shell.config(&["import", "app", path], 0).await;
    assert_masked(&["rollback", "app", "--dry-run"], 0).await;
    assert_masked(&["diff", "app", "--version", "1"], 1).await;

    shell.client.kv().put(shell.client.key(["config", "app", "servers"]), "[{token: hush").await.unwrap();
    let out = shell.config(&["diff", "app", path], 1).await.out;
    assert!(out.contains("-# not valid YAML: servers: <secret>\n") && !out.contains("hush"), "{out}");
}

#[tokio::test]
async fn a_pipe_gets_the_paths_of_changed_values_and_a_terminal_their_values() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    let path = file.path().to_str().unwrap();
    fs::write(path, "{jwt: hush1, gone: hush2, hosts: [a, hush3], pin: 483920, same: 112233, on: true}").unwrap();
    shell.config(&["import", "app", path], 0).await;
    shell.client.kv().put(shell.client.key(["config", "app", "broken"]), "[hush4").await.unwrap();
    fs::write(
        path,
        "{jwt: hush5, pepper: hush6, hosts: [a, hush7], pin: 775511, same: 112233, on: false, password: s3cret}",
    )
    .unwrap();
    let commands: [(&[&str], _); 3] = [
        (&["diff", "app", path], 1),
        (&["import", "app", path, "--dry-run"], 0),
        (&["rollback", "app", "1", "--dry-run"], 0),
    ];
    for (command, code) in commands {
        let piped = shell.config(command, code).await;
        assert!(!format!("{piped:?}").contains("hush") && piped.err.matches("--show-values").count() == 1, "{piped:?}");
        let shown = shell.config(&[command, &["--show-values"]].concat(), code).await;
        assert!(shown.out.contains("hush4") && !shown.out.contains("s3cret") && !shown.err.contains("--show-values"));
    }
    let out = shell.config(&["diff", "app", path], 1).await.out;
    for line in
        [r#"+jwt: "<value, changed>""#, r#"-gone: "<value>""#, r#"+pepper: "<value>""#, "# hosts[1]: ", "+pin: "]
    {
        assert!(out.contains(line), "{line}: {out}");
    }
    assert!(!["483920", "775511", "112233"].iter().any(|value| out.contains(value)), "{out}");
    assert!(out.contains("-\"on\": true\n") && out.contains("+\"on\": false\n"), "{out}");
    assert!(shell.config(&["diff", "app", path, "--show-values"], 1).await.out.contains("+pin: 775511"));

    for (ci, last, hidden) in [("", "hush6", "s3cret"), ("False", "hush6", "s3cret"), ("true", "# hosts[1]", "hush")] {
        let (screen, terminal) = open_terminal();
        let mut diff = shell.command(&["config", "diff", "app", path]).env("CI", ci).stdout(terminal).spawn().unwrap();
        assert!(!shown_until(&screen, last).await.contains(hidden), "{ci}");
        assert_eq!(diff.wait().await.unwrap().code(), Some(1));
    }
}

#[tokio::test]
async fn the_history_masks_names_in_a_map_of_secrets_and_messages_with_a_password() {
    let shell = Shell::open().await;
    shell.config(&["set", "app", "tokens.hush", "alice", "-m", "for https://u:hush@host"], 0).await;
    shell.config(&["set", "app", "db.password", "hush", "-m", "ticket=7"], 0).await;
    shell.config(&["set", "app", "a.b=1", "tokens.hush=bob", "c=2"], 0).await;
    for flags in [&[][..], &["--json"]] {
        let out = shell.config(&[&["history", "app"], flags].concat(), 0).await.out;
        assert!(!out.contains("hush") && out.contains("set db.password") && out.contains("ticket=7"), "{out}");
    }
    assert_eq!(shell.config(&["history", "app", "--show-secrets"], 0).await.out.matches("hush").count(), 3);
}

#[tokio::test]
async fn a_terminal_does_not_echo_a_value_and_echoes_again_afterwards() {
    let shell = Shell::open().await;
    let (mut screen, terminal) = open_terminal();
    for is_interrupted in [true, false] {
        let mut set = shell.interruptible_command(&[], &["config", "set", "app", "password", "--stdin"]);
        let mut set = Job::of(set.stdin(terminal.try_clone().unwrap()).spawn().unwrap());
        assert!(set.stderr_line().await.contains("type the value"));
        match is_interrupted {
            true => Job::signal(set.pid(), libc::SIGINT),
            false => screen.write_all(b"hush\n\x04").unwrap(),
        }
        assert_eq!(set.exited().await.success(), !is_interrupted);
        // The last character erases the line.
        screen.write_all(b"echoed\x15").unwrap();
        assert!(!shown_until(&screen, "echoed").await.contains("hush"));
    }
    assert_eq!(shell.config(&["get", "app", "password"], 0).await.out, "hush\n");
}

#[tokio::test]
async fn a_difference_shows_no_unchanged_string_and_no_changed_one_with_the_name_of_a_secret() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    let path = file.path().to_str().unwrap();
    let secrets = [
        "api_key_prod: hush1",
        "db_pw_eu: hush1",
        "keys: {stripe: hush1}",
        "tls: {client-key-data: hush1}",
        "env: [{name: DB_PASSWORD, value: hush1}]",
        "env: [{Name: API_KEY, from: {text: hush1}}]",
        r#"pem: "-----BEGIN EC PRIVATE KEY-----\nhush1""#,
        "app.yaml: |\n  port: 1\n  password: hush\n",
        r#"redis.conf: "port 1\nrequirepass hush""#,
        r#"blob: '{"password": "hush", "port": 1}'"#,
        "headers: ['Authorization: Bearer hush1']",
        "header: X-Api-Key:hush1",
        "args: [--password, hush1]",
        "args: [--auth, 4711]",
        "command: run --token hush1 --fast",
        "webhook_url: https://chat.example/hush1",
        "alerts: {webHooks: [https://chat.example/hush1]}",
        "url: https://chat.example/api/webhooks/hush1",
        r#"blobs: [' [{"password": "hush", "port": 1}]']"#,
    ]
    .map(|old| (old, old.replace('1', "2"), "<secret, changed>"));
    let others = [
        ("{a: hush, port: 1}", "{a: hush, port: 2}", "+port: 2"),
        ("a: '[::1]:80'", "a: '[::1]:81'", "[::1]:81"),
        ("a: [{b: hush, host: old}]", "a: [{b: hush, host: new}]", "new"),
        ("a: [hush1, hush2]", "a: [new, hush1, hush2]", "new"),
        ("a: [hush1, hush2]", "a: [hush2, hush1]", "<moved here>"),
        ("a: [--password, hush, --port, 1]", "a: [--password, hush, --port, 2]", "1 -> 2"),
        ("a: [--password, hush1]", "a: [-v, --password, hush2]", "<secret, changed>"),
        ("a: https://auth.example:1/a", "a: https://auth.example:1/b", "example:1/b"),
        ("password: hush", "a: hush", "<moved here>"),
        ("tokens: [hush1, hush2]", "tokens: [hush2, hush3]", "<secret, changed>"),
        ("{name: auth, db: {port: 1}}", "{name: auth, db: {port: 2}}", "port: 2"),
    ]
    .map(|(old, new, shown)| (old, new.to_owned(), shown));
    for (old, new, shown) in secrets.into_iter().chain(others) {
        fs::write(path, old).unwrap();
        shell.config(&["import", "app", path], 0).await;
        fs::write(path, &new).unwrap();
        let out = shell.config(&["diff", "app", path, "--show-values"], 1).await.out;
        assert!(out.contains(shown) && !out.contains("hush"), "{new}: {out}");
    }
    shell.config(&["set", "app", "api_keys_prod.hush", "1", "-m", "was api_key_prod=hush"], 0).await;
    assert!(!shell.config(&["history", "app"], 0).await.out.contains("hush"));
}

#[tokio::test]
async fn a_difference_names_the_place_of_each_change_in_a_list() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    let path = file.path().to_str().unwrap();
    for (old, new, expected) in [
        (
            "[{at: hush1, open: false}, {at: hush2, open: false}]",
            "[{at: hush1, open: false}, {at: hush2, open: true}]",
            &["[1].open: false -> true"][..],
        ),
        ("[{b: 1}, {b: 1}, {b: 1}, {b: 1}]", "[{b: 1}, {b: 2}, {b: 1}, {b: 1}]", &["[1].b: 1 -> 2"]),
        ("[{b: 1}, {b: 1}, {b: 2}, {b: 1}]", "[{b: 1}, {b: 2}, {b: 2}, {b: 1}]", &["[1].b: 1 -> 2"]),
        ("[{at: hush1}, {at: gone}, {at: hush3}]", "[{at: hush1}, {at: hush3}]", &["[1]: removed"]),
        ("[hush, {b.c: [1, 2]}]", "[0, hush, {b.c: [1, 3]}]", &["[0]: added", r"[2].b\.c[1]: 2 -> 3"]),
        ("[{tokens: {hush1: 1}}]", "[{tokens: {hush2: 1}}]", &[r#"[0].tokens: "<secret>" -> "<secret, changed>""#]),
        ("{b: 1, c: [1]}", "{b: 2, c: [1]}", &[]),
    ] {
        fs::write(path, format!("a: {old}")).unwrap();
        shell.config(&["import", "app", path], 0).await;
        fs::write(path, format!("a: {new}")).unwrap();
        let out = shell.config(&["diff", "app", path, "--show-values"], 1).await.out;
        let places: Vec<_> = out.lines().filter_map(|line| line.strip_prefix("# a")).collect();
        assert!(places == expected && !out.contains("hush"), "{new}: {out}");
    }
}

#[tokio::test]
async fn keys_with_a_password_are_hidden_and_stay_distinct() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    let path = file.path().to_str().unwrap();
    let old = "{a: {'pg://u:hush1@db': 1, 'pg://u:hush2@db': 2}, b: [{'pg://u:hush2@db': 2}], 'pg://u:hush3@db': 3}";
    fs::write(path, old).unwrap();
    shell.config(&["import", "app", path], 0).await;
    fs::write(path, old.replace(": 2", ": 5").replace("hush3", "hush4")).unwrap();
    shell.client.kv().put(shell.client.key(["config", "app", "c.pg://u:hush5@db"]), "[").await.unwrap();
    let diff = shell.config(&["diff", "app", path, "--show-values"], 1).await;
    assert!(!format!("{diff:?}").contains("hush"), "{diff:?}");
    let lines = |start| diff.out.lines().filter(|line| line.starts_with(start) && line.contains("<hidden ")).count();
    assert!(lines(' ') == 1 && lines('+') == 3 && diff.out.contains(">: 2 -> 5\n"), "{diff:?}");
    shell.config(&["set", "other", "a.pg://u:hush@db", "1"], 0).await;
    assert!(!shell.config(&["history", "other"], 0).await.out.contains("hush"));
}
