//! Text from a server or a name stays on its line, in the log and in tables.

use std::time::Duration;

use gocore_etcd_core::Descriptor;

use crate::shell::Shell;

#[tokio::test]
async fn line_breaks_and_escapes_in_the_log_are_escaped() {
    let shell = Shell::open().await;
    // The library warns that no other machine can reach this address, and names the instance.
    let register = ["register", "api", "a\n\x1b[31m\u{202e}b", "0.0.0.0:80\n\x1b[31mnext"];
    for flag in ["--lazy", "-v", "-vv"] {
        let check = ["--check-command", r"printf 'down\n\033[31m\342\200\256red' >&2; exit 1"];
        let mut job = shell.start(&[&register[..], &check, &[flag, "--", "sleep", "1000"]].concat());
        loop {
            let line = job.stderr_line().await;
            let is_whole = line.starts_with("gocore-etcd: ") || line.starts_with(|c: char| c.is_ascii_digit());
            assert!(is_whole && !line.contains(['\x1b', '\u{202e}']), "{flag}: {line:?}");
            if line.contains(r"down \u{202e}red") {
                break;
            }
        }
    }
}

#[tokio::test]
async fn a_huge_cell_is_shortened_to_one_row_and_is_whole_in_json() {
    for text in ["x".repeat(70_000), "語".repeat(40_000), "\x1b".repeat(20_000)] {
        let shell = Shell::open().await;
        let instance = Descriptor::new("api", "one", "10.0.0.1:80").with_metadata("schema", text.as_str());
        let _registration = shell.client.register(instance, Duration::from_secs(60)).await.unwrap();
        let table = shell.run(&["discover", "api"]).await.out;
        assert_eq!((table.lines().count(), table.ends_with("…\n")), (2, true));
        assert!(shell.run(&["discover", "api", "--json"]).await.json()[0]["metadata"]["schema"] == text);
    }
}
