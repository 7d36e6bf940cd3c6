//! Runs the programs that test the library from C and C++: all capabilities, callbacks, and misuse.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::c::compile_if_changed;
use gocore_etcd_tests::{
    Agent, Cluster, Pki, Proxy, Server, ServerOptions, needs, repeat_if_stalled, skip_or_fail_in_ci,
};
use serde_json::json;

use crate::fixtures::{
    compile, compile_with, compiler, has_cplusplus, program_path, root, run, run_successfully, run_under_memcheck,
    skips_other_cplusplus_flags,
};

/// Runs these programs one after the other against one etcd, in which each has keys of its own.
async fn run_programs(programs: &[&str]) {
    let server = Server::plain().await;
    for program in programs {
        run(compile(program), vec![server.endpoint()]).await;
    }
}

async fn run_program(program: &str) {
    run_programs(&[program]).await;
}

#[tokio::test]
async fn c_programs_read_write_and_watch_keys_and_keep_leases() {
    run_programs(&["connect.c", "kv.c", "ranges.c", "watch.c", "lease.c"]).await;
}

#[tokio::test]
async fn c_programs_hold_locks_and_lead() {
    run_programs(&["lock.c", "election.c", "candidacy.c"]).await;
}

#[tokio::test]
async fn a_timeout_of_zero_in_c_waits_for_etcd_but_for_no_other_client() {
    run_program("single_try.c").await;
}

#[tokio::test]
async fn the_work_of_a_c_program_runs_only_as_leader_and_one_at_a_time() {
    run_program("election_run.c").await;
}

#[tokio::test]
async fn a_run_as_leader_outlasts_a_denial_pauses_between_rounds_and_goes_on_at_done_after_a_loss() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    needs!(Cplusplus);
    let server = Server::with_restricted_user().await;
    let auth = server.auth().expect("it has users");
    let mut program =
        Agent::spawn(compile("run_rules.cpp"), [server.endpoint(), auth.user.clone(), auth.password.clone()]);
    program.expect("denied", TIMEOUT).await;
    server.grant_permission(etcd_client::Permission::read_write("/go-core/").with_prefix()).await;
    assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
}

#[tokio::test]
async fn cplusplus_programs_publish_view_create_and_await_keys() {
    needs!(Cplusplus);
    run_program("own_layout.cpp").await;
}

#[tokio::test]
async fn the_getters_of_a_view_that_cannot_load_fail_and_do_not_block_a_client_that_dispatches() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    needs!(Cplusplus);
    let server = Server::plain().await;
    let mut program = Agent::spawn(compile("new_view.cpp"), [server.endpoint()]);
    program.expect("connected", TIMEOUT).await;
    server.freeze();
    program.send(&json!({})).expect("it runs");
    program.expect("failed", TIMEOUT).await;
    server.thaw();
    assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
}

#[tokio::test]
async fn c_programs_register_and_find_services() {
    run_programs(&["registry.c", "discovery.c"]).await;
}

#[tokio::test]
async fn c_programs_load_save_follow_and_manage_their_configuration() {
    run_programs(&["config_source.c", "config_manager.c"]).await;
}

#[tokio::test]
async fn a_c_program_stores_and_activates_only_what_it_has_validated() {
    run_programs(&["config_writes.c"]).await;
}

#[tokio::test]
async fn callbacks_keep_every_rule_and_free_user_data_exactly_once() {
    run_programs(&["callbacks.c", "dispatch.c"]).await;
}

#[tokio::test]
async fn every_callback_of_a_user_who_may_not_read_receives_the_error() {
    let server = Server::with_restricted_user().await;
    let auth = server.auth().expect("it has users");
    run(compile("denied.c"), vec![server.endpoint(), auth.user.clone(), auth.password.clone()]).await;
}

#[tokio::test]
async fn a_thread_that_is_cancelled_in_a_call_ends_after_it_and_one_with_a_small_stack_waits_as_any_other() {
    run_program("threads.c").await;
}

#[tokio::test]
async fn closing_the_last_client_ends_the_threads_of_the_library() {
    run_program("threads_end.c").await;
}

#[tokio::test]
async fn a_daemon_may_close_all_descriptors_once_it_has_freed_its_client() {
    let (server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    run(compile("daemon.c"), vec![server.endpoint(), directory.path().display().to_string()]).await;
}

#[tokio::test]
async fn no_function_of_a_plugin_runs_after_it_has_finished_and_freed_everything() {
    let (server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    run(compile("plugin_end.c"), vec![server.endpoint(), directory.path().display().to_string()]).await;
}

#[tokio::test]
async fn everything_works_again_after_a_shortage_of_threads_and_one_of_descriptors() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    let (mut server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    let arguments = [format!("localhost:{}", server.address().port()), directory.path().display().to_string()];
    let mut program = Agent::spawn(compile("shortage.c"), arguments);
    for round in 1..=2 {
        if program.expect("shortage", TIMEOUT).await.body["is_real"] == false {
            return skip_or_fail_in_ci("a shortage of threads in C", "the limit of processes does not bind this user");
        }
        server.restart().await;
        std::fs::write(directory.path().join("app.yaml"), format!("file: {round}")).expect("written");
        program.send(&json!({})).expect("it runs");
    }
    assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
}

#[tokio::test]
async fn a_forked_child_gets_errors_and_can_connect_again_and_the_parent_continues() {
    run_program("fork.c").await;
}

#[tokio::test]
async fn pem_text_is_accepted_in_place_of_a_path() {
    let pki = Pki::new();
    let server = Server::start(ServerOptions::new().mutual_tls(&pki)).await;
    let arguments = vec![server.endpoint(), pki.ca.cert.clone(), pki.client.cert.clone(), pki.client.key.clone()];
    run(compile("tls.c"), arguments.clone()).await;
    if has_cplusplus() {
        run(compile("tls.cpp"), arguments).await;
    }
}

#[tokio::test]
async fn a_panic_inside_is_a_status_and_the_process_continues() {
    if !cfg!(debug_assertions) {
        return skip_or_fail_in_ci("a panic inside the C library", "a release build has no hook for it");
    }
    let server = Server::plain().await;
    let program = compile("panic.c");
    let panic_sites = ["kv.get@entry", "client.connect@entry", "kv.get@work", "lock.acquire_async@work"];
    for site in panic_sites.into_iter().chain(["lock.acquire_async@callback", "subscription@callback"]) {
        let mut command = Command::new("timeout");
        command.args(["60".as_ref(), program.as_os_str(), server.endpoint().as_ref(), site.as_ref()]);
        command.env("GOCORE_ETCD_TEST_PANIC", site);
        tokio::task::spawn_blocking(|| run_successfully(command)).await.expect("the process lives on");
    }
}

/// The programs that memcheck and AddressSanitizer check. They create, move, free and lose handles of every kind.
///
/// Programs that fork or cancel a thread are not checked: the tools report the handles of a forked child's parent as
/// leaks, or fail on the stack of a cancelled thread.
pub(crate) fn memory_checked_programs() -> Vec<&'static str> {
    let mut programs =
        vec!["connect.c", "kv.c", "ranges.c", "watch.c", "lease.c", "lock.c", "election.c", "candidacy.c"];
    programs.extend(["config_writes.c", "struct_settings.c"]);
    programs.extend(["election_run.c", "registry.c", "discovery.c", "config_source.c", "config_manager.c"]);
    programs.extend(["callbacks.c", "dispatch.c", "manager_async.c", "steering.c", "stopping.c"]);
    if has_cplusplus() {
        programs.extend(["raii.cpp", "lease.cpp", "election.cpp", "kv.cpp", "async.cpp", "memory.cpp", "watch.cpp"]);
        programs.extend([
            "jobs.cpp",
            "schedule.cpp",
            "registry.cpp",
            "discovery.cpp",
            "config_source.cpp",
            "config_history.cpp",
            "config_manager.cpp",
            "settings.cpp",
            "typed_settings.cpp",
            "typed_writes.cpp",
            "owner_async.cpp",
            "write_order.cpp",
            "received.cpp",
            "failed_registration.cpp",
            "no_exceptions.cpp",
        ]);
    }
    programs
}

async fn run_cplusplus_program(program: &str) {
    needs!(Cplusplus);
    run_program(program).await;
}

#[tokio::test]
async fn cplusplus_classes_own_and_move_their_handles_wait_and_throw() {
    run_cplusplus_program("raii.cpp").await;
}

#[tokio::test]
async fn a_failed_registration_of_cplusplus_waits_for_its_health_check_but_not_for_ever() {
    run_cplusplus_program("failed_registration.cpp").await;
}

#[tokio::test]
async fn a_refusal_in_cplusplus_names_the_source_of_a_value_that_its_validator_cannot_read() {
    run_cplusplus_program("refusal.cpp").await;
}

#[tokio::test]
async fn calls_work_at_exit_and_on_a_thread_that_is_ending() {
    needs!(Cplusplus);
    let (server, program) = (Server::plain().await, compile("ending_thread.cpp"));
    for place in ["atexit", "static", "local", "key"] {
        for callbacks in ["dispatch", "threads"] {
            let output = run(program.clone(), vec![server.endpoint(), place.into(), callbacks.into()]).await;
            let has_panicked = String::from_utf8_lossy(&output.stderr).contains("panic");
            assert!(output.stdout == b"ended\n" && !has_panicked, "{place}, {callbacks}: {output:?}");
        }
    }
}

#[tokio::test]
async fn signal_handlers_forks_edge_triggered_loops_and_bursts_lose_nothing() {
    run_cplusplus_program("process.cpp").await;
}

#[cfg(target_env = "gnu")]
#[tokio::test]
async fn a_thread_that_dispatches_allocates_and_frees_with_its_signals_blocked() {
    run_program("signal_mask.c").await;
}

#[tokio::test]
async fn cplusplus_reads_the_members_compacts_and_sends_raw_calls() {
    run_cplusplus_program("cluster.cpp").await;
}

#[tokio::test]
async fn cplusplus_sorts_and_filters_ranges_and_gets_previous_values_and_chosen_leases() {
    run_cplusplus_program("kv_options.cpp").await;
}

#[tokio::test]
async fn cplusplus_settings_support_types_flags_and_custom_sources() {
    run_cplusplus_program("settings.cpp").await;
}

#[tokio::test]
async fn settings_in_a_struct_are_exact_and_a_value_that_does_not_fit_is_refused_with_its_path() {
    needs!(Cplusplus);
    let server = Server::plain().await;
    run(compile_with("typed_settings.cpp", &["-fno-exceptions", "-Wshadow"]), vec![server.endpoint()]).await;
}

#[tokio::test]
async fn structs_have_the_programs_own_types_and_their_writes_store_only_what_has_changed() {
    needs!(Cplusplus);
    let cluster = Cluster::start(3).await;
    run(compile("typed_writes.cpp"), cluster.endpoints()).await;
}

#[tokio::test]
async fn leases_of_cplusplus_are_owned_and_their_keys_go_with_them() {
    run_cplusplus_program("lease.cpp").await;
}

#[tokio::test]
async fn cplusplus_programs_share_locks_and_start_jobs_once() {
    run_cplusplus_program("jobs.cpp").await;
}

#[tokio::test]
async fn cplusplus_programs_run_jobs_on_a_schedule() {
    run_cplusplus_program("schedule.cpp").await;
}

#[tokio::test]
async fn a_c_program_runs_pauses_resets_and_lists_a_job_of_another_client() {
    run_program("steering.c").await;
}

#[tokio::test]
async fn work_in_c_sees_each_reason_to_stop_on_its_handle_and_a_stop_lets_runs_finish() {
    run_program("stopping.c").await;
}

#[tokio::test]
async fn the_result_of_a_job_waits_for_as_long_as_the_caller_says() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    needs!(Cplusplus);
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let mut program = Agent::spawn(compile("job_outage.cpp"), [proxy.endpoint()]);
    program.expect("started", TIMEOUT).await;
    proxy.reset_and_refuse_connections();
    program.send(&json!({})).expect("it runs");
    program.expect("outlasted", TIMEOUT).await;
    proxy.end_fault();
    program.send(&json!({})).expect("it runs");
    assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
}

#[tokio::test]
async fn an_owner_writes_without_blocking_with_the_guards_and_errors_of_the_blocking_calls() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    needs!(Cplusplus);
    let server = Server::plain().await;
    let mut program = Agent::spawn(compile("owner_async.cpp"), [server.endpoint(), "freeze".to_owned()]);
    program.expect("prepared", TIMEOUT).await;
    server.freeze();
    program.send(&json!({})).expect("it runs");
    program.expect("timed out", TIMEOUT).await;
    server.thaw();
    assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
}

#[tokio::test]
async fn the_writes_of_one_key_and_the_release_of_their_owner_keep_the_order_of_their_calls() {
    run_cplusplus_program("write_order.cpp").await;
}

#[tokio::test]
async fn a_queue_of_writes_may_outlast_the_request_timeout_and_other_keys_wait_for_none() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    needs!(Cplusplus);
    let server = Server::plain().await;
    for fault in ["slow", "held"] {
        let proxy = Proxy::start(server.address());
        let arguments = [server.endpoint(), proxy.endpoint(), fault.to_owned()];
        let mut program = Agent::spawn(compile("write_order.cpp"), arguments);
        program.expect("connected", TIMEOUT).await;
        match fault {
            "slow" => proxy.delay(Duration::from_millis(200)),
            _ => proxy.hold_responses(),
        }
        program.send(&json!({})).expect("it runs");
        if fault == "held" {
            program.expect("applied", TIMEOUT).await;
            proxy.end_fault();
            program.send(&json!({})).expect("it runs");
        }
        assert!(program.wait(TIMEOUT).await.success(), "{fault}: {}", program.last_lines());
    }
}

#[tokio::test]
async fn closing_stores_the_newest_put_of_a_busy_key_and_reports_the_other_writes_that_it_drops() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    needs!(Cplusplus);
    let program = compile("write_order.cpp");
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        let proxy = Proxy::start(server.address());
        let mut program = Agent::spawn(&program, [server.endpoint(), proxy.endpoint(), "closing".to_owned()]);
        program.expect("connected", TIMEOUT).await;
        proxy.delay(Duration::from_millis(20));
        program.send(&json!({})).expect("it runs");
        assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
    })
    .await;
}

#[tokio::test]
async fn callbacks_read_the_values_that_the_program_reads() {
    run_cplusplus_program("received.cpp").await;
}

#[tokio::test]
async fn a_long_wait_for_a_callback_logs_one_warning_and_tells_work_without_stop_that_it_has_lost() {
    run_cplusplus_program("long_wait.cpp").await;
}

#[tokio::test]
async fn closing_waits_for_the_work_of_a_leader_and_mistakes_are_logged() {
    run_cplusplus_program("closing.cpp").await;
}

#[tokio::test]
async fn a_cplusplus_program_reads_in_pages_writes_and_commits() {
    run_cplusplus_program("kv.cpp").await;
}

#[tokio::test]
async fn leaders_candidates_observers_and_work_in_cplusplus_are_owned_and_reported() {
    run_cplusplus_program("election.cpp").await;
}

#[tokio::test]
async fn registrations_of_cplusplus_are_owned_changed_and_reported() {
    run_cplusplus_program("registry.cpp").await;
}

#[tokio::test]
async fn services_are_found_followed_and_viewed_in_cplusplus() {
    run_cplusplus_program("discovery.cpp").await;
}

#[tokio::test]
async fn configurations_of_cplusplus_are_loaded_saved_under_conditions_and_reported() {
    run_cplusplus_program("config_source.cpp").await;
}

#[tokio::test]
async fn a_cplusplus_program_records_versions_and_rolls_back() {
    run_cplusplus_program("config_history.cpp").await;
}

#[tokio::test]
async fn a_cplusplus_program_manages_its_configuration_and_waits_for_its_validator() {
    run_cplusplus_program("config_manager.cpp").await;
}

#[tokio::test]
async fn the_snapshots_of_one_configuration_share_its_memory() {
    run_cplusplus_program("snapshots.cpp").await;
}

#[tokio::test]
async fn a_handler_of_cplusplus_gets_the_result_or_the_error_exactly_once() {
    needs!(Cplusplus);
    let server = Server::plain().await;
    let output = run(compile("async.cpp"), vec![server.endpoint()]).await;
    // The exceptions of handlers while nobody subscribes to the log, and that of a log handler.
    let printed = String::from_utf8_lossy(&output.stderr);
    let unlogged = ["thrown unlogged", "something that is not a std::exception", "thrown unlogged again"];
    let unlogged = unlogged.map(|what| format!("gocore_etcd: a handler threw: {what}\n"));
    assert_eq!(printed, unlogged.concat());
}

#[tokio::test]
async fn no_text_of_a_failure_is_refused_and_each_is_printed_on_one_line() {
    needs!(Cplusplus);
    let server = Server::plain().await;
    let output = run(compile("failure_texts.cpp"), vec![server.endpoint()]).await;
    let text = r"caf� é😀\r\n\t\u{1b}[31m\u{9b}�\u{202e}%s";
    let cut = r"\n".repeat((8192 - "a handler threw: ".len()).div_ceil(2)) + "…";
    let lines = [text, text, &cut].map(|what| format!("gocore_etcd: a handler threw: {what}\n"));
    assert_eq!(String::from_utf8(output.stderr).expect("UTF-8"), lines.concat());
}

#[tokio::test]
async fn a_timeout_of_zero_in_cplusplus_is_a_single_try_and_one_that_has_passed_waits_for_nothing() {
    run_cplusplus_program("timeouts.cpp").await;
}

#[tokio::test]
async fn watches_of_cplusplus_report_all_in_order_and_end_also_inside_their_handlers() {
    run_cplusplus_program("watch.cpp").await;
}

#[tokio::test]
async fn out_of_memory_is_an_error_at_every_place_where_cplusplus_asks_for_some() {
    run_cplusplus_program("memory.cpp").await;
}

#[tokio::test]
async fn a_program_without_exceptions_gets_each_result_or_its_error() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Cplusplus);
    let server = Server::plain().await;
    run(compile_with("no_exceptions.cpp", &["-fno-exceptions"]), vec![server.endpoint()]).await;
}

#[tokio::test]
async fn the_options_of_every_call_take_designated_initializers() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Cplusplus);
    let server = Server::plain().await;
    run(compile_with("options.cpp", &["-std=gnu++20"]), vec![server.endpoint()]).await;
}

/// Compiles a program from two object files of the same source. The one with `args` comes first. This is the order in
/// which the linker would keep its inline functions.
fn compile_mixed(source: &str, args: &[&str]) -> PathBuf {
    let programs = root().join("tests/tests/c_abi/programs");
    let source_file = programs.join(source);
    let first = program_path(&source_file, &"object");
    let mut compiler = compiler("g++", "c++17");
    compiler.args(args).args(["-fno-inline", "-pthread", "-c"]).arg(&source_file);
    compile_if_changed(compiler, &first, &[&source_file]).unwrap_or_else(|why| panic!("{why:#}"));
    compile_with(source, &["-fno-inline", &first.to_string_lossy()])
}

#[tokio::test]
async fn a_program_may_have_objects_with_and_without_exceptions() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Cplusplus);
    let server = Server::plain().await;
    run(compile_mixed("mixed.cpp", &["-fno-exceptions", "-DPLAIN"]), vec![server.endpoint()]).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn memcheck_finds_no_error_and_nothing_lost_in_the_c_programs() {
    // Only definite leaks count: memcheck reports the memory of threads that still run at the end as possibly lost.
    let leak_flags = ["--show-leak-kinds=definite", "--errors-for-leak-kinds=definite"].map(str::to_owned);
    for program in memory_checked_programs() {
        // Each program gets an empty etcd, as in its own test.
        let server = Server::plain().await;
        if !run_under_memcheck(compile(program), vec![server.endpoint()], leak_flags.to_vec()).await {
            return skip_or_fail_in_ci("memcheck over the C programs", "there is no valgrind");
        }
    }
}

/// This also holds while etcd is frozen: a timeout of 500 ms must not be followed by the default timeout of 5 s.
#[tokio::test]
async fn closing_a_client_has_one_timeout_and_no_dispatched_handler_runs_after_it() {
    needs!(Cplusplus);
    let server = Server::plain().await;
    let mut agent = Agent::spawn(compile("finish.cpp"), [server.endpoint()]);
    let event_timeout = Duration::from_secs(60);
    agent.expect("ready", event_timeout).await;
    server.freeze();
    agent.send(&json!({"do": "end"})).expect("the program listens");
    let ended = agent.expect("ended", event_timeout).await;
    for way in ["close", "configuration", "dispatching"] {
        assert!(ended.body[way].as_u64().is_some_and(|took| took < 3000), "{way}: {ended:?}");
    }
}

/// When the client is closed, a program may free what its callbacks use.
#[tokio::test]
async fn closing_waits_for_callbacks_also_when_etcd_is_unavailable() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let mut agent = Agent::spawn(compile("close_agent.c"), [proxy.endpoint()]);
    let event_timeout = Duration::from_secs(30);
    agent.expect("leading", event_timeout).await;
    proxy.reset_and_refuse_connections();
    agent.send(&json!({"do": "close"})).expect("the program listens");
    let closed = agent.expect("closed", event_timeout).await;
    assert_eq!(closed.body["returned"], 2, "the work has returned, and user_free has run: {closed:?}");
    assert_eq!(closed.body["status"], ErrorKind::DeadlineExceeded as i64, "the leadership could not be released");
}
