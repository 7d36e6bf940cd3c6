//! Renames and retypes a setting by the steps of docs/reference/rollout-rules.md, while two versions of programs with
//! serde, pydantic and C++ run. The old version has `timeout_ms`, a number, and the new one `timeout`, a duration.

use std::process::Command;
use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_tests::c::{Library, built_library};
use gocore_etcd_tests::documents::blocks_of;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{Agent, needs};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::shell::Shell;

const WORKSPACE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

trait Settings: Default + Serialize + DeserializeOwned + Send + Sync + 'static {
    const VERSION: &str;
    fn timeout(&self) -> Duration;
}

#[derive(Default, Serialize, Deserialize)]
struct Old {
    timeout_ms: u64,
}

impl Settings for Old {
    const VERSION: &str = "old";
    fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }
}

#[derive(Default, Serialize, Deserialize)]
struct New {
    #[serde(with = "gocore_etcd_core::config::duration")]
    timeout: Duration,
}

impl Settings for New {
    const VERSION: &str = "new";
    fn timeout(&self) -> Duration {
        self.timeout
    }
}

/// The programs in Python and C++, which are built if necessary. They print their timeout for each line of input.
fn commands() -> [Command; 2] {
    let mut python = Python::with_package().unwrap().command();
    python.arg(format!("{WORKSPACE}/python/tests/agents/two_versions.py"));
    let dir = built_library().with_file_name("agents");
    let (source, program) = (format!("{WORKSPACE}/tests/agents/c/two_versions.cpp"), dir.join("two_versions"));
    Library::linked(built_library(), &dir).unwrap().compile(source.as_ref(), &program, &[]).unwrap();
    [python, Command::new(program)]
}

/// One version of the three programs.
struct Version<T>(Manager<T>, [Agent; 2]);

impl<T: Settings> Version<T> {
    async fn start(shell: &Shell) -> Self {
        let others = tokio::task::spawn_blocking(commands).await.unwrap().map(|mut command| {
            command.args([&shell.server.endpoint(), shell.client.prefix(), T::VERSION]);
            Agent::spawn_command(command)
        });
        let rust =
            Manager::new("billing", T::default()).source(shell.client.config_source("billing").unwrap()).report(true);
        rust.start_watch().await.unwrap();
        Self(rust, others)
    }

    async fn assert_timeout(&mut self, seconds: u64) {
        assert_eq!(self.0.get().timeout().as_secs(), seconds);
        for program in &mut self.1 {
            program.send(&Value::Null).unwrap();
            assert_eq!(program.expect("timeout", 4 * WAIT_TIMEOUT).await.body["seconds"], seconds);
        }
    }

    async fn stop(self) {
        for mut program in self.1 {
            program.close_stdin();
            assert!(program.wait(WAIT_TIMEOUT).await.success());
        }
    }
}

/// Runs the manual's command that begins like this, and returns its warnings.
async fn run_documented(shell: &Shell, start: &str) -> String {
    let code: String = blocks_of("docs/reference/rollout-rules.md", "sh").into_iter().map(|block| block.code).collect();
    let mut commands = code.lines().filter_map(|line| line.strip_prefix("gocore-etcd config ")?.split('#').next());
    let words: Vec<_> =
        commands.find(|it| it.starts_with(start)).expect("the page has it").split_whitespace().collect();
    shell.config(&words, 0).await.err
}

#[tokio::test]
async fn a_setting_is_renamed_and_retyped_while_two_versions_run_and_the_new_one_can_be_rolled_back() {
    needs!(Cplusplus, Python);
    let shell = Shell::open().await.with_env("VISUAL", "").with_env("EDITOR", "sed -i s/30/45/");
    shell.config(&["set", "billing", "timeout_ms", "30000"], 0).await;
    let mut old = Version::<Old>::start(&shell).await;
    shell.until_reports("billing", 3).await;

    assert_eq!(
        run_documented(&shell, "set billing timeout").await,
        "gocore-etcd: warning: no instance knows timeout\n"
    );
    let mut new = Version::<New>::start(&shell).await;
    tokio::join!(old.assert_timeout(30), new.assert_timeout(30), shell.until_reports("billing", 6));

    assert_eq!(run_documented(&shell, "edit billing").await, "");
    tokio::join!(old.assert_timeout(45), new.assert_timeout(45));
    old.stop().await;

    let mut rolled_back = Version::<Old>::start(&shell).await;
    rolled_back.assert_timeout(45).await;
    rolled_back.stop().await;
    shell.until_reports("billing", 3).await;

    assert_eq!(run_documented(&shell, "unset billing timeout_ms").await, "");
    new.assert_timeout(45).await;
}
