use std::process::Command;

use super::Player;

fn player(script: &str) -> Player {
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    Player::start("the other", command).expect("it starts")
}

#[test]
fn the_error_of_a_player_that_ends_says_why() {
    let panics = r#"read order; printf 'starting\npanic: lease not found\n\ngoroutine 1:\n' >&2; exit 2"#;
    let why = player(panics).ask("deregister_all", 1).expect_err("it has ended");
    assert_eq!(format!("{why:#}"), "the other: panic: lease not found (exit status: 2)");
    let why = player("read order; echo 'no etcd' >&2; exit 1").ask("get", 1).expect_err("it has ended");
    assert_eq!(format!("{why:#}"), "the other: no etcd (exit status: 1)");
}
