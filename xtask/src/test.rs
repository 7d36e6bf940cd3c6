//! `cargo xtask test`: runs all tests against a real etcd, in one build. At the end it lists the failed tests, what
//! was not run, and the totals.

mod failures;
mod programs;
mod results;

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::process::{Command, ExitCode};

use anyhow::Result;
use gocore_etcd_release::cargo::cargo;
use gocore_etcd_release::test_report::{ONLY_IN_CI, REPORT_FILE_VARIABLE, Report};

use self::results::Results;
use crate::etcd::Etcd;
use crate::simulate;

/// The flag that also runs the tests that take long and check special cases.
const ALL: &str = "--all";
/// The flag of a test program that runs these tests.
const INCLUDE_IGNORED: &str = "--include-ignored";
/// The flag that runs one test at a time. Some faults show only on an idle machine, where etcd answers at once.
const SERIAL: &str = "--serial";
/// The flags that divide all tests in two halves, for two machines. Separate builds are those of the packages, the
/// simulation and the benchmark.
const SEPARATE_BUILDS: &str = "--separate-builds";
const NO_SEPARATE_BUILDS: &str = "--no-separate-builds";
/// The test program that builds the packages.
const PACKAGES: &str = "--test dist";

/// How many tests run at the same time. More than there are cores, because tests mostly wait, for example for a lease
/// to expire or a leader to be elected.
pub(crate) const THREADS: &str = "6";

/// Terminates a test binary that hangs, so that the others still run. It allows each binary two hours: with
/// `--all`, three of them share the cores, and one builds the library with sanitizers.
const TIMEOUT_COMMAND: [&str; 4] = ["timeout", "--foreground", "--kill-after=10", "7200"];

/// How much runs at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Parallelism {
    programs: usize,
    /// The tests of each program. With one, pytest also uses one process.
    threads: &'static str,
}

impl Parallelism {
    fn of(is_serial: bool, runs_all_programs: bool) -> Self {
        match (is_serial, runs_all_programs) {
            (true, _) => Self { programs: 1, threads: "1" },
            // The last tests of most programs only wait, which leaves the CPU idle.
            (false, true) => Self { programs: 3, threads: "4" },
            (false, false) => Self { programs: 1, threads: THREADS },
        }
    }
}

pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    let has = |flag: &str| args.iter().any(|arg| arg == flag);
    let all = env::var_os("GOCORE_ETCD_ALL").is_some() || has(ALL);
    let is_own_flag = |arg: &str| [ALL, SERIAL, SEPARATE_BUILDS, NO_SEPARATE_BUILDS].contains(&arg);
    let mut args: Vec<_> = args.iter().filter(|arg| !is_own_flag(arg)).cloned().collect();
    let is_ci = env::var_os("CI").is_some_and(|ci| ci == "true");
    let tests_other_builds = has(SEPARATE_BUILDS) || (all || is_ci) && args.is_empty() && !has(NO_SEPARATE_BUILDS);
    if has(SEPARATE_BUILDS) {
        args.splice(..0, PACKAGES.split(' ').map(str::to_owned));
    }
    let parallelism = Parallelism::of(has(SERIAL), args.is_empty());
    let Etcd { path, description: etcd } = Etcd::find()?;
    println!("{etcd}");
    let report_dir = tempfile::tempdir()?;
    let report = Report(report_dir.path().join("not-run"));
    let with_env = |mut test: Command| {
        test.env("ETCD_BIN", &path).env(REPORT_FILE_VARIABLE, &report.0);
        test.env("RUST_TEST_THREADS", parallelism.threads).env("no_proxy", no_proxy());
        if all {
            test.env("GOCORE_ETCD_ALL", "1");
        }
        test
    };
    // A shell starts jobs in the background with SIGINT ignored. Programs that the tests interrupt would inherit that.
    // SAFETY: plain system call, without a handler.
    unsafe { libc::signal(libc::SIGINT, libc::SIG_DFL) };
    let mut results = Results::default();
    let mut tested = if args.is_empty() {
        let mut left_out = Vec::from_iter(has(NO_SEPARATE_BUILDS).then_some(PACKAGES));
        if !all && !is_ci {
            left_out.push(programs::DOCTESTS);
            report.add_not_run(&format!("the doctests of Rust: {ONLY_IN_CI}"))?;
        }
        programs::all(with_env, all, &left_out, parallelism.programs, &mut results)
    } else {
        let args = if all { with_ignored_tests(&args) } else { args.clone() };
        programs::selected(with_env(command(&args)), &mut results)
    };
    let any_was_run = results.failures.any_was_run();
    // It names commands of `cargo xtask test`, which do not run the following tests.
    let failures = results.failures.to_string();
    if tests_other_builds && any_was_run {
        // The simulation and the benchmark are built separately, so their tests run separately.
        for test in [simulate::test_command(), Ok(cargo(&["test", "--locked", "--package", "gocore-etcd-bench"]))] {
            tested = tested.and(test.and_then(|test| programs::selected(test, &mut results)));
        }
    }
    print!("{failures}");
    if let Err(error) = &tested {
        eprintln!("xtask: {error:#}");
    }
    let (mut not_run, corrections) = report.read()?;
    not_run += &results.ignored;
    if results.ignored.is_empty() && results.totals.skipped > 0 {
        // With `--quiet`, the programs do not name them.
        not_run += "the ignored tests: `--all` runs them\n";
    }
    results.totals += corrections;
    if results.void_attempts > 0 {
        println!("attempts that were void because the machine stalled: {}", results.void_attempts);
    }
    println!("{etcd}; {}", summary(&args, any_was_run, &not_run));
    println!("{}", results.totals);
    Ok(if tested.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The arguments of `cargo test` that select the same tests, and run the ignored ones too.
fn with_ignored_tests(args: &[String]) -> Vec<String> {
    let has = |flag: &str| args.iter().any(|arg| arg == flag);
    let mut args = args.to_vec();
    if !has("--") {
        args.push("--".to_owned());
    }
    if !has("--ignored") && !has(INCLUDE_IGNORED) {
        args.push(INCLUDE_IGNORED.to_owned());
    }
    args
}

/// The hosts that the tests reach without a proxy: those of the user, and the tests' own servers. Downloads still use it.
pub(crate) fn no_proxy() -> String {
    match env::var("no_proxy").or_else(|_| env::var("NO_PROXY")).unwrap_or_default().as_str() {
        // curl takes this for all hosts only if it stands alone.
        "*" => "*".to_owned(),
        hosts => format!("{hosts},127.0.0.1,localhost").trim_start_matches(',').to_owned(),
    }
}

/// The `cargo test` command. It runs in the workspace's root, so it tests the default members unless `args` name one.
fn command(args: &[String]) -> Command {
    // With `--no-fail-fast`, the tests after a failure run too; the failures are listed at the end.
    let runner = format!("target.'cfg(target_os = \"linux\")'.runner = {TIMEOUT_COMMAND:?}");
    let mut test = cargo(&["test", "--locked", "--no-fail-fast", "--config", &runner]);
    // If the core is tested alone, it lacks the features that the others enable, and so some of its tests. Otherwise no
    // feature is added: the core would be compiled once more, beside the build of the demo and the wheel.
    if args.iter().take_while(|arg| *arg != "--").any(|arg| arg.ends_with("gocore-etcd-core")) {
        test.arg("--features=gocore-etcd-core/bridge");
    }
    test.args(args.iter().filter(|arg| *arg != "--no-fail-fast"));
    test
}

/// How many skipped tests are named for each reason. The others are only counted. What is left to CI is reported in
/// few groups, which are all named.
const MAX_NAMED_TESTS: usize = 3;

/// The end of the output: what was not run, as each reason with its items below it.
fn summary(args: &[String], any_was_run: bool, skipped: &str) -> String {
    if !any_was_run {
        return "no test was run".to_owned();
    }
    // Several tests may have reported the same line.
    let mut reasons = BTreeMap::<&str, BTreeSet<&str>>::new();
    for line in skipped.lines() {
        let (what, why) = line.split_once(": ").unwrap_or((line, "no reason was given"));
        reasons.entry(why).or_default().insert(what);
    }
    let mut summary = match args {
        [] => "not run:".to_owned(),
        _ => format!("only the selected tests were run ({}); of those, not run:", args.join(" ")),
    };
    if reasons.is_empty() {
        summary += " nothing";
    }
    for (why, what) in reasons {
        let max_named = if why == ONLY_IN_CI { what.len() } else { MAX_NAMED_TESTS };
        let mut named: Vec<_> = what.iter().take(max_named).map(ToString::to_string).collect();
        if what.len() > max_named {
            named.push(format!("and {} more", what.len() - max_named));
        }
        summary += &format!("\n  {why}:\n    {}", named.join("\n    "));
    }
    summary
}

#[cfg(test)]
mod tests;
