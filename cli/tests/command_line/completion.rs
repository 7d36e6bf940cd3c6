//! The scripts of `gocore-etcd completion`, each in its shell.

use std::io::Write;
use std::path::Path;

use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::skip::skip_or_fail_in_ci;
use tokio::process::Command;

use crate::shell::{CommandOutput, open_terminal, shown_until};

/// What was typed, and the word that it is completed to.
const CASES: [(&str, &str); 5] = [
    ("conf", "config"),
    ("config stat", "status"),
    ("config set app limit 1 --rollback-i", "--rollback-if-refused"),
    ("config set app a=1 b=2 c=3 --dry", "--dry-run"),
    ("test-server --hel", "--help"),
];

/// A shell that finds the program. None if it is not installed.
fn shell(name: &'static str) -> Option<impl Fn() -> Command> {
    if let Some(why) = Need::Program(name).missing() {
        skip_or_fail_in_ci(&format!("the completion of {name}"), &why);
        return None;
    }
    let bin = Path::new(env!("CARGO_BIN_EXE_gocore-etcd")).parent().unwrap();
    Some(move || {
        let mut command = Command::new(name);
        command.env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap())).kill_on_drop(true);
        command
    })
}

#[tokio::test]
async fn bash_completes_commands_and_flags_at_each_level() {
    let Some(bash) = shell("bash") else { return };
    let script = r#"
        source <(gocore-etcd completion bash)
        COMP_WORDS=(gocore-etcd $0) && COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
        function=$(complete -p gocore-etcd | sed 's/.*-F \([^ ]*\).*/\1/')
        $function gocore-etcd "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
        echo "${COMPREPLY[@]}""#;
    for (typed, word) in CASES {
        let offered = CommandOutput::of(bash().args(["-c", script, typed])).await;
        assert_eq!(offered.out.trim(), word, "{offered:?}");
    }
}

#[tokio::test]
async fn fish_completes_commands_and_flags_at_each_level() {
    let Some(fish) = shell("fish") else { return };
    for (typed, word) in CASES {
        let script = format!("gocore-etcd completion fish | source; complete -C 'gocore-etcd {typed}'");
        let offered = CommandOutput::of(fish().args(["--no-config", "-c", &script])).await;
        assert!(offered.out.starts_with(&format!("{word}\t")), "{offered:?}");
    }
}

/// zsh completes only on a terminal.
#[tokio::test]
async fn zsh_completes_commands_and_flags_at_each_level() {
    let Some(zsh) = shell("zsh") else { return };
    let (mut screen, terminal) = open_terminal();
    let mut zsh = zsh();
    zsh.args(["-f", "-i"]).env("TERM", "dumb").stdin(terminal.try_clone().unwrap());
    // SAFETY: `setsid` is async-signal-safe. It keeps zsh away from the terminal of the tests.
    unsafe {
        zsh.pre_exec(|| {
            libc::setsid();
            Ok(())
        });
    }
    let _zsh = zsh.stdout(terminal.try_clone().unwrap()).stderr(terminal).spawn().unwrap();
    let setup = "autoload compinit; compinit -D -u; source <(gocore-etcd completion zsh); PS1='$((6*7))> '";
    writeln!(screen, "{setup}; setopt prompt_subst; gocore-etcd() {{ echo \"got $@[-1]\" $((6*9)) }}").unwrap();
    for (typed, word) in CASES {
        shown_until(&screen, "42> ").await;
        writeln!(screen, "gocore-etcd {typed}\t").unwrap();
        let shown = shown_until(&screen, " 54").await;
        assert!(shown.ends_with(&format!("got {word} 54")), "{shown:?}");
    }
}
