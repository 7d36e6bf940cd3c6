//! Runs the test programs, in parallel if all are selected.

use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use gocore_etcd_release::cargo::{build_and_collect_messages, format_command};
use gocore_etcd_release::dev_build::DevBuild;
use serde_json::Value;

use super::failures::without_package;
use super::results::Results;
use super::{INCLUDE_IGNORED, TIMEOUT_COMMAND, command};

/// The programs that take longest. They start first.
const LONGEST: [&str; 7] = ["c_abi", "python", "client", "demo", "languages", "interop", "lock"];

/// The program whose tests compile with optimization. Beside it, a lease could expire for lack of CPU time.
const RUNS_ALONE: &str = "--test optimized";

/// The ignored tests that run alone too: their program, and a part of their names.
const TESTS_THAT_RUN_ALONE: [(&str, &str); 4] = [
    // These overload etcd on purpose, and cannot tell a busy machine from their own load.
    ("--test client", "under_overload"),
    ("--test command_line", "under_overload"),
    ("--test lock", "under_overload"),
    // Free-threaded CPython yields the processor many times before it waits for a lock. Beside the other programs, one
    // such wait can take a second, and `close` waits only 2.5 s for running work.
    ("--test python", "without_the_gil"),
];

/// The examples in the documentation. Cargo compiles them when they run.
pub(super) const DOCTESTS: &str = "--doc";
/// What doctests print whenever they have a runner, here [`TIMEOUT_COMMAND`]. It needs no action, so it is not shown.
const RUNNER_WARNING: &str = "WARNING: No rustdoc doctest environment variable provided";

/// Runs what the command tests, and prints its output immediately.
pub(super) fn selected(test: Command, results: &mut Results) -> Result<()> {
    let shown = format_command(&test);
    eprintln!("$ {shown}");
    let outcome = run(test, |line| println!("{}", without_package(line)));
    record(&shown, outcome, results)
}

/// Builds everything, and then runs all tests: `at_a_time` programs in parallel. The output of each is printed when it has
/// exited. They run without cargo, which would let each wait while a test of another one builds something. `with_env`
/// gives a command the environment of the tests. `left_out` names the programs that do not run.
///
/// # Errors
/// If the tests do not build, or one fails.
pub(super) fn all(
    with_env: impl Fn(Command) -> Command + Sync,
    includes_ignored: bool,
    left_out: &[&str],
    at_a_time: usize,
    results: &mut Results,
) -> Result<()> {
    let test = |arg: &str| command(&[arg.to_owned()]);
    let messages = build_and_collect_messages(&mut test("--no-run"), &[])?;
    let mut programs: Vec<_> = messages.iter().filter_map(program).collect();
    if includes_ignored {
        for (name, program) in &mut programs {
            program.arg(INCLUDE_IGNORED);
            if let Some(filter) = tests_that_run_alone(name) {
                program.args(["--skip", filter]);
            }
        }
        for (name, mut program) in messages.iter().filter_map(program) {
            if let Some(filter) = tests_that_run_alone(&name) {
                program.args([INCLUDE_IGNORED, filter]);
                programs.push((format!("--all {name} {filter}"), program));
            }
        }
    }
    programs.push((DOCTESTS.to_owned(), test(DOCTESTS)));
    programs.retain(|(name, _)| !left_out.contains(&name.as_str()));
    let built = DevBuild::from_cargo()?;
    let result = Mutex::new((Ok(()), results));
    let (total, next_number) = (programs.len(), AtomicUsize::new(1));
    println!("running {total} test programs, {at_a_time} at a time; the first ones take several minutes");
    schedule(programs, at_a_time, |name, command| {
        let mut command = with_env(command);
        command.envs(built.variables());
        // Several packages have a `--lib`.
        let dir = command.get_current_dir().and_then(Path::file_name).filter(|_| name == "--lib");
        {
            // Not in the middle of another program's output.
            let _printing = result.lock().unwrap_or_else(PoisonError::into_inner);
            let package = dir.map(|dir| format!(" of {}", dir.display())).unwrap_or_default();
            println!("[{}/{total}] starting {name}{package}", next_number.fetch_add(1, Ordering::Relaxed));
        }
        let dir = dir.map(|dir| format!("{}, ", dir.display())).unwrap_or_default();
        let started = Instant::now();
        let mut outcome = run(command, |_| {});
        if let Ok((status, output)) = &mut outcome
            && !status.success()
            && name != DOCTESTS
        {
            output.push(format!("error: test failed, to rerun pass `{name}`"));
        }
        let mut result = result.lock().unwrap_or_else(PoisonError::into_inner);
        println!("$ cargo xtask test {name}    # {dir}{:.0?}", started.elapsed());
        for line in outcome.iter().flat_map(|(_, output)| output).filter(|line| !line.starts_with(RUNNER_WARNING)) {
            println!("{line}");
        }
        let outcome = record(name, outcome, result.1);
        result.0 = std::mem::replace(&mut result.0, Ok(())).and(outcome);
    });
    result.into_inner().unwrap_or_else(PoisonError::into_inner).0
}

/// The filter that selects those tests of a program that run alone.
fn tests_that_run_alone(program: &str) -> Option<&'static str> {
    TESTS_THAT_RUN_ALONE.iter().find(|(name, _)| *name == program).map(|(_, filter)| *filter)
}

/// Calls `run` for each named program: for `at_a_time` in parallel, and at last for those that run alone.
fn schedule<T: Send>(programs: Vec<(String, T)>, at_a_time: usize, run: impl Fn(&str, T) + Sync) {
    let runs_alone =
        |name: &str| name == RUNS_ALONE || TESTS_THAT_RUN_ALONE.iter().any(|(_, filter)| name.ends_with(filter));
    let (alone, mut together): (Vec<_>, Vec<_>) = programs.into_iter().partition(|(name, _)| runs_alone(name));
    let rank = |name: &str| LONGEST.iter().position(|long| name == format!("--test {long}"));
    together.sort_by_key(|(name, _)| rank(name).unwrap_or(LONGEST.len()));
    let waiting = Mutex::new(together.into_iter());
    let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
    thread::scope(|scope| {
        for _ in 0..at_a_time {
            scope.spawn(|| {
                while let Some((name, program)) = next() {
                    run(&name, program);
                }
            });
        }
    });
    alone.into_iter().for_each(|(name, program)| run(&name, program));
}

/// The test program that a message of cargo reports, with the arguments with which `cargo xtask test` runs it again.
fn program(message: &Value) -> Option<(String, Command)> {
    let path = message["executable"].as_str().filter(|_| message["profile"]["test"] == true)?;
    let dir = Path::new(message["manifest_path"].as_str()?).parent()?;
    let target = &message["target"];
    let target = match target["kind"][0].as_str()? {
        kind @ ("test" | "bin") => format!("--{kind} {}", target["name"].as_str()?),
        _ => "--lib".to_owned(),
    };
    let wrapper = if cfg!(target_os = "linux") { TIMEOUT_COMMAND.as_slice() } else { &[] };
    let argv = [wrapper, &[path]].concat();
    let mut program = Command::new(argv[0]);
    program.args(&argv[1..]).current_dir(dir);
    Some((target, program))
}

/// Adds the results in the output of a command, and fails if the command has failed.
fn record(shown: &str, outcome: io::Result<(ExitStatus, Vec<String>)>, results: &mut Results) -> Result<()> {
    let (status, output) = outcome.with_context(|| format!("`{shown}`"))?;
    results.read(output.iter().map(String::as_str));
    ensure!(status.success(), "`{shown}`: {status}");
    Ok(())
}

/// Runs the command, calls `on_line` with each line of its output, and returns them all.
fn run(mut command: Command, on_line: impl Fn(&str) + Send + 'static) -> io::Result<(ExitStatus, Vec<String>)> {
    // stdout and stderr share a pipe, so that their lines stay in order.
    let (output, stdout) = io::pipe()?;
    command.stderr(stdout.try_clone()?).stdout(stdout);
    let mut child = command.spawn()?;
    // `command` holds the write ends of the pipe. Close them, so that the reader sees the end of the output.
    drop(command);
    let lines = Arc::new(Mutex::new(Vec::new()));
    let (reader_done, output_ended) = mpsc::channel::<()>();
    let collected = Arc::clone(&lines);
    thread::spawn(move || {
        let _reader_done = reader_done;
        for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(&line).into_owned();
            on_line(&line);
            collected.lock().unwrap_or_else(PoisonError::into_inner).push(line);
        }
    });
    let status = child.wait()?;
    // A process that a test has left behind may keep the pipe open, so wait for the end of the output for 1 s only.
    let _ = output_ended.recv_timeout(Duration::from_secs(1));
    let lines = std::mem::take(&mut *lines.lock().unwrap_or_else(PoisonError::into_inner));
    Ok((status, lines))
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use serde_json::json;

    use super::*;
    use crate::test::Parallelism;

    #[test]
    fn what_compiles_with_optimization_starts_after_all_other_programs_have_ended() {
        assert!(gocore_etcd_release::paths::workspace().join("tests/tests/optimized/main.rs").exists());
        let names = ["--test optimized", "--lib", "--test lock", "--test kv", "--test election", DOCTESTS];
        let ended = Mutex::new(0);
        schedule(names.map(|name| (name.to_owned(), ())).into(), 3, |name, ()| {
            let mut ended = ended.lock().unwrap();
            assert_eq!(name == names[0], *ended == names.len() - 1, "{name}");
            *ended += 1;
        });
        assert_eq!(ended.into_inner().unwrap(), names.len());
    }

    #[test]
    fn free_threaded_python_starts_after_all_other_programs_have_ended() {
        let filter = tests_that_run_alone("--test python").unwrap();
        assert!(include_str!("../../../tests/tests/python/package.rs").contains(&format!("{filter}()")));
        let alone = format!("--all --test python {filter}");
        let order = Mutex::new(Vec::new());
        schedule(vec![(alone.clone(), ()), ("--lib".to_owned(), ())], 1, |name, ()| {
            order.lock().unwrap().push(name.to_owned());
        });
        assert_eq!(order.into_inner().unwrap(), ["--lib", &alone]);
    }

    #[test]
    fn a_serial_run_has_one_test_of_one_program_at_a_time() {
        for runs_all_programs in [true, false] {
            let serial = Parallelism::of(true, runs_all_programs);
            assert_eq!(serial.threads, "1");
            let threads = Mutex::new(HashSet::new());
            schedule((0..1000).map(|n| (n.to_string(), ())).collect(), serial.programs, |_, ()| {
                threads.lock().unwrap().insert(thread::current().id());
                thread::yield_now();
            });
            assert_eq!(threads.into_inner().unwrap().len(), 1);
        }
    }

    #[test]
    fn a_built_program_has_arguments_that_run_it_again_with_the_same_build() {
        let built = |kind: &str, test: bool| {
            let (target, profile) = (json!({"name": "one", "kind": [kind]}), json!({ "test": test }));
            let message = json!({"manifest_path": "/work/part/Cargo.toml", "target": target, "profile": profile,
                "executable": "/built/one-1"});
            program(&message).map(|(args, _)| args)
        };
        assert_eq!(built("test", true).as_deref(), Some("--test one"));
        assert_eq!(built("cdylib", true).as_deref(), Some("--lib"));
        assert_eq!(built("bin", true).as_deref(), Some("--bin one"));
        assert_eq!(built("bin", false), None);
    }
}
