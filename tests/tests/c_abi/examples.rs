//! Runs the examples in C and C++ without changes. Both languages must print the same, C++ also with clang.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use gocore_etcd_core::{Client, JobState};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Agent, Proxy, Server, eventually, needs, skip_or_fail_in_ci};

use crate::clang::Clang;
use crate::fixtures::{
    compile, compile_with, has_cplusplus, root, run, runs_cplusplus_examples, skips_other_cplusplus_flags,
};
use crate::readme::assert_first_program_has_written;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The example of this name from each compiler that there is: what to call it, and its program.
fn examples(name: &str) -> Vec<(String, PathBuf)> {
    let with_gcc = |source: String| (source.clone(), compile(&root().join(source).to_string_lossy()));
    let cplusplus = format!("examples/cpp/{name}.cpp");
    let mut programs = vec![with_gcc(format!("examples/c/{name}.c"))];
    programs.extend(runs_cplusplus_examples().then(|| with_gcc(cplusplus.clone())));
    programs.extend(Clang::get().map(|clang| (format!("{cplusplus} with clang"), clang.compile(&cplusplus, &[]))));
    programs
}

fn start(program: PathBuf, server: &Server) -> Agent {
    Agent::spawn(program, [server.endpoint()])
}

/// The next line that a program prints. None at the program's end.
pub(crate) async fn line(program: &mut Agent) -> Option<String> {
    let event = tokio::time::timeout(WAIT_TIMEOUT, program.next()).await.expect("a line, or the end")?;
    Some(event.body.as_str().expect("plain text").to_owned())
}

/// The lines that these examples print.
const EXPECTED_OUTPUT: [(&str, &[&str]); 3] = [
    ("job", &["exporting", "finished"]),
    ("lock", &["waiting for the lock", "holding /go-core/locks/jobs/report", "the report was written", "unlocked"]),
    (
        "election",
        &["nobody leads", "leading with fencing token", "leads with token", "the report was written", "resigned"],
    ),
];

#[tokio::test]
async fn the_examples_of_locks_and_elections_print_each_step() {
    let servers = [Server::plain().await, Server::plain().await, Server::plain().await];
    for (name, expected) in EXPECTED_OUTPUT {
        // A job runs only once on each server.
        for ((example, program), server) in examples(name).into_iter().zip(&servers) {
            let output = run(program, vec![server.endpoint()]).await;
            let printed = String::from_utf8_lossy(&output.stdout);
            for expected in expected {
                assert!(printed.contains(expected), "{example} does not say {expected}: {printed}");
            }
        }
    }
}

#[tokio::test]
async fn the_first_program_and_the_event_loop_do_their_writes_and_fail_if_etcd_refuses_them() {
    let server = Server::plain().await;
    let [first, event_loop] =
        ["examples/c/first.c", "examples/c/event_loop.c"].map(|file| compile(&root().join(file).to_string_lossy()));
    let output = run(first.clone(), vec![server.endpoint()]).await;
    assert_eq!(String::from_utf8_lossy(&output.stdout), "10.0.0.5:8080\n{\"server\":{\"port\":8080}}\n");
    assert_first_program_has_written(&server).await;
    let output = run(event_loop.clone(), vec![server.endpoint()]).await;
    assert!(output.stdout.starts_with(b"written at revision "), "{output:?}");

    server.raise_full_database_alarm().await;
    for program in [first, event_loop] {
        let output = tokio::process::Command::new(program).arg(server.endpoint()).output().await.expect("it runs");
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("resource exhausted"), "{output:?}");
    }
}

/// Requests a run of the job, once a program schedules it.
pub(crate) async fn request_run(client: &Client, job: &str) {
    eventually(WAIT_TIMEOUT, "a host schedules the job", async || client.request_run(job).await.ok()).await;
}

#[tokio::test]
async fn the_examples_of_a_schedule_finish_their_run_at_sigterm() {
    for (example, compiled) in examples("schedule") {
        let server = Server::plain().await;
        let client = client_of(&server).await;
        let mut program = start(compiled, &server);
        request_run(&client, "report").await;
        assert_eq!(line(&mut program).await.as_deref(), Some("part 1 of 3"), "{example}");
        program.terminate();
        for expected in ["part 2 of 3", "part 3 of 3", "stopped"] {
            assert_eq!(line(&mut program).await.as_deref(), Some(expected), "{example}");
        }
        assert!(program.wait(WAIT_TIMEOUT).await.success(), "{example}");
        assert_eq!(client.jobs().await.expect("listed")[0].state, JobState::Succeeded, "{example}");
    }
}

#[tokio::test]
async fn the_example_of_a_stop_token_stops_its_work_at_the_end_of_the_subscription() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Cplusplus);
    let server = Server::plain().await;
    let program = compile_with(&root().join("examples/cpp/stop_token.cpp").to_string_lossy(), &["-std=c++20"]);
    assert_eq!(run(program, vec![server.endpoint()]).await.stdout, b"the work has stopped\n");
}

/// Containers are stopped with SIGTERM.
#[tokio::test]
async fn the_examples_of_a_registration_serve_until_sigterm_and_leave_nothing_behind() {
    let server = Server::plain().await;
    let instances = async || server.client().await.kv_client().get("/go-core/services/billing/billing-1", None).await;
    for (example, compiled) in examples("registry") {
        let mut program = start(compiled, &server);
        assert_eq!(line(&mut program).await.as_deref(), Some("registered as /go-core/services/billing/billing-1"));
        assert_eq!(line(&mut program).await.as_deref(), Some("others can find it"), "{example}");
        assert_eq!(instances().await.expect("get").kvs().len(), 1);
        program.terminate();
        assert_eq!(line(&mut program).await.as_deref(), Some("deregistered"), "{example}");
        assert!(program.wait(WAIT_TIMEOUT).await.success(), "{example}");
        assert_eq!(instances().await.expect("get").kvs().len(), 0, "{example}");
    }
}

/// Docker kills a container 10 s after SIGTERM.
#[tokio::test]
async fn the_examples_of_a_registration_exit_cleanly_at_sigterm_while_etcd_is_unavailable() {
    let server = Server::plain().await;
    for (example, compiled) in examples("registry") {
        let mut program = start(compiled, &server);
        while line(&mut program).await.expect("it runs") != "others can find it" {}
        server.freeze();
        let began = Instant::now();
        program.terminate();
        assert!(program.wait(WAIT_TIMEOUT).await.success(), "{example}");
        assert!(began.elapsed() < Duration::from_secs(9), "{example}: {:?}", began.elapsed());
        server.thaw();
    }
}

#[tokio::test]
async fn the_examples_of_discovery_find_an_instance_and_report_its_removal() {
    let server = Server::plain().await;
    for ((_, finder), (_, instance)) in examples("discovery").into_iter().zip(examples("registry")) {
        let mut finder = start(finder, &server);
        assert_eq!(line(&mut finder).await.as_deref(), Some("waiting for an instance"));
        let mut instance = start(instance, &server);
        for expected in ["a request would go to 10.0.0.5:8080", "Added billing-1 at 10.0.0.5:8080"] {
            assert_eq!(line(&mut finder).await.as_deref(), Some(expected));
        }
        instance.terminate();
        assert_eq!(line(&mut finder).await.as_deref(), Some("Removed billing-1 at 10.0.0.5:8080"));
        assert!(finder.wait(WAIT_TIMEOUT).await.success() && instance.wait(WAIT_TIMEOUT).await.success());
    }
}

#[tokio::test]
async fn the_examples_of_watches_show_each_flag_and_report_when_etcd_is_unavailable() {
    let server = Server::plain().await;
    let (client, proxy) = (server.client().await, Proxy::start(server.address()));
    for (example, compiled) in examples("watch") {
        let expect_lines = async |program: &mut Agent, lines: &[&str]| {
            for expected in lines {
                assert_eq!(line(program).await.as_deref(), Some(*expected), "{example}");
            }
        };
        client.kv_client().put("/go-core/flags/dark", "on", None).await.expect("put");
        let mut program = Agent::spawn(compiled, [proxy.endpoint()]);
        expect_lines(&mut program, &["1 flags:", "/go-core/flags/dark = on", "up to date"]).await;
        proxy.reset_and_refuse_connections();
        expect_lines(&mut program, &["etcd is unavailable: changes will come later"]).await;
        client.kv_client().delete("/go-core/flags/dark", None).await.expect("delete");
        proxy.end_fault();
        let mut last = [line(&mut program).await, line(&mut program).await].map(|line| line.expect("it goes on"));
        last.sort();
        assert_eq!(last, ["/go-core/flags/dark is gone", "up to date"], "{example}");
        program.close_stdin();
        assert!(program.wait(WAIT_TIMEOUT).await.success(), "{example}");
    }
}

/// The settings come from a file and are overridden by keys in etcd. Each change is reported, an invalid one changes
/// nothing, and the setting `end` ends the example.
#[tokio::test]
async fn the_examples_of_configuration_follow_their_file_and_etcd() {
    let server = Server::plain().await;
    let client = server.client().await;
    for (example, compiled) in examples("config") {
        let directory = tempfile::tempdir().expect("a directory");
        let mut command = Command::new(compiled);
        command.arg(server.endpoint()).current_dir(directory.path());
        let mut program = Agent::spawn_command(command);
        let file = directory.path().join("billing.yaml");
        let as_json = |end: bool, host: &str, port: u16| format!(r#"{{"end":{end},"host":"{host}","port":{port}}}"#);
        let put = async |key: &str, value: &str| {
            client.kv_client().put(format!("/go-core/config/billing/{key}"), value, None).await.expect("put");
        };

        let start = format!("started with {}", as_json(false, "localhost", 8080));
        assert_eq!(line(&mut program).await, Some(start), "{example}");
        assert!(!file.exists(), "{example}");
        let mut before = as_json(false, "localhost", 8080);
        let mut expect_change = async |program: &mut Agent, now: String| {
            assert_eq!(line(program).await, Some(format!("{before} is now {now}")), "{example}");
            before = now;
        };
        put("port", "8081").await;
        expect_change(&mut program, as_json(false, "localhost", 8081)).await;
        fs::write(&file, "host: here\nport: 80\n").expect("written");
        expect_change(&mut program, as_json(false, "here", 8081)).await;
        put("port", "0").await;
        let refused = line(&mut program).await.expect("a line");
        assert!(refused.starts_with("nothing changes: ") && refused.contains("port: must not be 0"), "{refused}");
        put("port", "8082").await;
        expect_change(&mut program, as_json(false, "here", 8082)).await;
        put("end", "true").await;
        expect_change(&mut program, as_json(true, "here", 8082)).await;
        assert!(program.wait(WAIT_TIMEOUT).await.success(), "{example}");
        for key in ["port", "end"] {
            client.kv_client().delete(format!("/go-core/config/billing/{key}"), None).await.expect("deleted");
        }
    }
}

#[tokio::test]
async fn the_example_of_a_service_takes_flags_and_is_listed_while_it_is_healthy() {
    let server = Server::plain().await;
    let (directory, client) = (tempfile::tempdir().expect("a directory"), server.client().await);
    let program = compile(&root().join("examples/c/service.c").to_string_lossy());
    let help = Command::new(&program).args(["--server.port=1", "--help"]).output().expect("it runs");
    assert!(help.status.success());
    assert!(String::from_utf8_lossy(&help.stdout).contains("the port to serve on (default: 8080)"));
    let refused = Command::new(&program).arg("--prot").output().expect("it runs");
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("--prot"));
    let mut command = Command::new(program);
    command.args(["--etcd", &server.endpoint(), "--server.port", "9000"]).current_dir(directory.path());
    command.env("BILLING_CHECK", "200ms");
    let mut service = Agent::spawn_command(command);
    assert_eq!(line(&mut service).await.as_deref(), Some("serving at 127.0.0.1:9000"));
    let listed = async |count: usize| {
        let has_count = async || {
            let found = client.kv_client().get("/go-core/services/billing/127.0.0.1:9000", None).await.expect("get");
            (found.kvs().len() == count).then_some(())
        };
        eventually(WAIT_TIMEOUT, "the list follows the check", has_count).await;
    };
    listed(1).await;
    fs::write(directory.path().join("drain"), "").expect("written");
    listed(0).await;
    service.terminate();
    assert!(service.wait(WAIT_TIMEOUT).await.success());
}

#[tokio::test]
async fn calls_over_grpc_continue_in_cplusplus_while_an_instance_is_killed_and_another_comes() {
    if skips_long_test_outside_ci("the examples for gRPC in C++") {
        return;
    }
    let flags = Command::new("pkg-config").args(["--cflags", "--libs", "grpc++"]).output();
    let Some(flags) = flags.ok().filter(|output| output.status.success() && has_cplusplus()) else {
        return skip_or_fail_in_ci("the examples for gRPC in C++", "there is no grpc++");
    };
    let flags = String::from_utf8_lossy(&flags.stdout).into_owned();
    // The libraries come before the program on the command line, so the linker must not drop them as unused.
    let flags: Vec<_> = ["-Wl,--no-as-needed"].into_iter().chain(flags.split_whitespace()).collect();
    let example = |name: &str| compile_with(&root().join(name).to_string_lossy(), &flags);
    let (serving, calling) = (example("examples/cpp/grpc_server.cpp"), example("examples/cpp/grpc_client.cpp"));
    let server = Server::plain().await;
    let serve = async || {
        let mut instance = Agent::spawn(serving.clone(), [server.endpoint()]);
        let address = line(&mut instance).await.expect("it serves").replace("serving at ", "");
        (instance, format!("{address} has answered"))
    };
    let ((mut killed, first), (survivor, second)) = (serve().await, serve().await);
    let mut client = Agent::spawn(calling, [server.endpoint()]);
    assert_eq!(line(&mut client).await.as_deref(), Some("waiting for an instance"));
    let mut answered = [line(&mut client).await, line(&mut client).await];
    let mut expected = [Some(first), Some(second)];
    answered.sort();
    expected.sort();
    assert_eq!(answered, expected);
    killed.kill();
    let (replacement, third) = serve().await;
    assert_eq!(line(&mut client).await, Some(third));
    client.terminate();
    let summary = line(&mut client).await.expect("a summary");
    assert!(summary.ends_with(" calls of 3 instances, 0 failed"), "{summary}");
    for mut instance in [survivor, replacement] {
        instance.terminate();
        assert_eq!(line(&mut instance).await.as_deref(), Some("ended"));
    }
}
