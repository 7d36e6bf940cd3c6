//! The C++ headers: each compiles alone, with and without exceptions, and follows the rules for errors.

use std::collections::HashSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use gocore_etcd_tests::needs;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::skip::{omits_long_part, skips_long_test_outside_ci};

use crate::fixtures::{check_unless_cached, compiler, root, run_successfully};
use crate::header::{assert_compiles, declarations, header};

/// The name of the slow tests that run no program, among those that were not run.
pub(crate) const COMPILER_CHECKS: &str = "what compilers make of the C++ headers";

/// The parts of `gocore_etcd.hpp`, by their paths below `include`.
fn parts() -> Vec<String> {
    let mut parts = Vec::new();
    let mut folders = vec!["gocore_etcd".to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root().join("include").join(&folder)).expect("the parts") {
            let entry = entry.expect("a file");
            let found = if entry.path().is_dir() { &mut folders } else { &mut parts };
            found.push(format!("{folder}/{}", entry.file_name().to_string_lossy()));
        }
    }
    parts.sort_unstable();
    assert!(parts.len() > 50, "{parts:?}");
    parts
}

fn read(name: &str) -> String {
    fs::read_to_string(root().join("include").join(name)).expect("a header")
}

#[test]
fn each_header_compiles_alone_with_and_without_exceptions() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    check_unless_cached("alone", file!(), || {
        let dir = tempfile::tempdir().expect("a directory");
        let parts = if omits_long_part("each part of the C++ header alone") { Vec::new() } else { parts() };
        let parts = parts.iter().map(|part| (part.as_str(), "c++17"));
        let whole = ["c++17", "c++23"].map(|standard| ("gocore_etcd.hpp", standard));
        for (header, standard) in parts.chain(whole) {
            let alone = format!("#include <{header}>\n#include <{header}>\nint main() {{}}\n");
            for exceptions in ["-fexceptions", "-fno-exceptions"] {
                let mut compiler = compiler("g++", standard);
                compiler.args([exceptions, "-Wshadow", "-Wzero-as-null-pointer-constant", "-fsyntax-only"]);
                assert_compiles(compiler, dir.path(), "cpp", &alone);
            }
        }
    });
}

/// So that object files of different versions, or with and without exceptions, share no inline function.
#[test]
fn the_inline_namespace_has_the_minor_version() {
    needs!(Cplusplus);
    let dir = tempfile::tempdir().expect("a directory");
    let version = concat!("v", env!("CARGO_PKG_VERSION_MAJOR"), "_", env!("CARGO_PKG_VERSION_MINOR"));
    for (exceptions, suffix) in [("-fexceptions", ""), ("-fno-exceptions", "_without_exceptions")] {
        let mut compiler = compiler("g++", "c++17");
        compiler.args([exceptions, "-fsyntax-only"]);
        let program = format!(
            "#include <gocore_etcd/duration.hpp>\n\
             static_assert(std::is_same_v<gocore::etcd::Timeout, gocore::etcd::{version}{suffix}::Timeout>);\n"
        );
        assert_compiles(compiler, dir.path(), "cpp", &program);
    }
}

/// The name of a function has its parameters, but not its result.
#[test]
fn a_function_that_returns_one_of_our_types_has_the_minor_version_in_its_symbol() {
    needs!(Cplusplus);
    let dir = tempfile::tempdir().expect("a directory");
    let version = concat!("v", env!("CARGO_PKG_VERSION_MAJOR"), "_", env!("CARGO_PKG_VERSION_MINOR"));
    for exceptions in ["-fexceptions", "-fno-exceptions"] {
        let mut compiler = compiler("g++", "c++17");
        compiler.arg(exceptions);
        let program = "#include <gocore_etcd/duration.hpp>\ngocore::etcd::Timeout limit() { return {}; }\n";
        assert_compiles(compiler, dir.path(), "cpp", program);
        let mut nm = Command::new("nm");
        nm.arg("--demangle").arg(dir.path().join("source.o"));
        let symbols = String::from_utf8(run_successfully(nm).stdout).expect("text");
        assert!(symbols.contains(&format!(" limit[abi:{version}]()")), "{symbols}");
    }
}

/// The rule stands above `Handle` in common/handle.hpp.
#[test]
fn a_program_with_one_lock_compiles_no_containers_that_it_can_do_without() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    check_unless_cached("containers", file!(), || {
        let mut command = compiler("g++", "c++17");
        command.args(["-fsyntax-only", "-fdump-tree-original=stdout", "-include", "gocore_etcd.hpp"]);
        command.arg(root().join("tests/tests/c_abi/programs/one_lock.cpp"));
        let dump = String::from_utf8(run_successfully(command).stdout).expect("text");
        let compiled = |name: &str| -> Vec<&str> {
            let ours = dump.lines().filter(|line| line.starts_with(";; Function") && line.contains("gocore"));
            ours.filter(|line| line.contains(name)).collect()
        };
        assert_eq!(compiled("::~unique_ptr("), [""; 0], "use detail::Handle");
        assert_eq!(compiled("::~vector() [with _Tp = gocore_etcd_"), [""; 0], "use detail::CArray");
        let growing = compiled("::_M_check_len(");
        assert_eq!(growing.len(), 2, "only the conditions and operations of a Txn grow: {growing:#?}");
    });
}

/// Statements that discard what they have just acquired or started.
const DISCARDS: &str = r#"
    client.lock("a");
    client.lock("a", {}, error);
    client.try_lock("a");
    client.try_lock("a", {}, error);
    client.campaign("a", "me");
    client.campaign("a", "me", {}, error);
    client.try_campaign("a", "me");
    client.candidacy("a", "me", {}, [](const auto &, const auto &) {});
    client.candidacy("a", "me", {}, [](const auto &, const auto &) {}, error);
    client.run_as_leader("a", "me", {}, [](const auto &) { return Run::done; }, [](int64_t) {});
    client.run_as_leader("a", "me", {}, [](const auto &) { return Run::done; });
    client.run_on_schedule("a", {}, [](const auto &) {}, error);
    client.observe("a", [](const auto &, const auto &) {});
    client.lease(Milliseconds(5000));
    client.lease(Milliseconds(5000), {}, error);
    client.register_service({"api", "1", "10.0.0.5:80"});
    client.register_service({"api", "1", "10.0.0.5:80"}, {}, error);
    client.watch_service("api", [](const auto &) {}, error);
    client.service_view("api");
    client.service_view("api", error);
    client.kv().watch("a", [](const auto &) {});
    client.config_source("a").watch([](const auto &, const auto &) {});
    lock.on_lost([] {});
    manager.on_change([](auto, auto) {});
    subscribe_log(LogLevel::info, [](const auto &) {});
    taken();
    ConfigManager::create({});
    Client::connect({});
"#;

/// Statements of correct programs, which must compile without a warning.
const CORRECT_USES: &str = r#"
    lock = client.lock("a");
    lock = Lock();
    static_cast<void>(client.lock("a"));
    if (client.try_lock("a").has_value()) {}
    const auto watch = client.kv().watch("a", [](const auto &) {});
    client.config_source("a").load();
    client.lock_async("a", {}, [](auto, auto) {});
    client.kv().put("a", "b");
    client.kv().remove("a");
    Client::connect({}, error);
"#;

#[test]
fn a_compiler_warns_of_each_statement_that_discards_what_it_has_acquired() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    let mut compilers = vec!["g++"];
    match Need::Program("clang++").missing() {
        None => compilers.push("clang++"),
        Some(why) => gocore_etcd_tests::omit_or_fail_in_ci("clang's warnings of discarded results", &why),
    }
    check_unless_cached("discards", file!(), || {
        let dir = tempfile::tempdir().expect("a directory");
        let source = dir.path().join("discards.cpp");
        let text = format!(
            "#include <gocore_etcd.hpp>\nusing namespace gocore::etcd;\nLock taken();\n\
             void use(Client &client, Lock &lock, ConfigManager &manager, Error &error)\n{{{DISCARDS}}}\n\
             void use(Client &client, Lock &lock, Error &error)\n{{{CORRECT_USES}}}\n"
        );
        fs::write(&source, &text).expect("written");
        let discarding = 6..6 + DISCARDS.trim().lines().count();
        // Before version 17, clang knows C++23 only as 2b.
        for (program, standard) in compilers.iter().flat_map(|program| [(program, "c++17"), (program, "c++2b")]) {
            let mut command = compiler(program, standard);
            command.args(["-Wno-error", "-fsyntax-only"]).arg(&source).env("LC_ALL", "C");
            let output = command.output().expect("the compiler runs");
            let printed = String::from_utf8_lossy(&output.stderr);
            let warned = printed.lines().filter(|line| line.contains(" warning: ") || line.contains(" error: "));
            let warned = warned.filter_map(|line| line.split_once("discards.cpp:")?.1.split(':').next()?.parse().ok());
            assert_eq!(
                warned.collect::<Vec<usize>>(),
                discarding.clone().collect::<Vec<_>>(),
                "{command:?}\n{printed}"
            );
        }
    });
}

/// What programs do with the result of a call that acquires something.
const HELD_RESULTS: &str = r#"
#include <gocore_etcd.hpp>
using namespace gocore::etcd;
#define ONLY_A_VARIABLE_IS_TESTED(...) \
    static_assert(std::is_constructible_v<bool, decltype(__VA_ARGS__) &> && \
                  !std::is_constructible_v<bool, decltype(__VA_ARGS__)>)
std::optional<Lock> use(const Client &client, Error &error, void (&handler)(const CandidacyState &, const Error &))
{
    ONLY_A_VARIABLE_IS_TESTED(client.try_lock("a"));
    ONLY_A_VARIABLE_IS_TESTED(client.try_lock("a", error));
    ONLY_A_VARIABLE_IS_TESTED(client.lock("a", error));
    ONLY_A_VARIABLE_IS_TESTED(client.try_campaign("a", "me"));
    ONLY_A_VARIABLE_IS_TESTED(client.campaign("a", "me", error));
    ONLY_A_VARIABLE_IS_TESTED(client.candidacy("a", "me", {}, handler, error));
    ONLY_A_VARIABLE_IS_TESTED(client.once("a", {}));
    ONLY_A_VARIABLE_IS_TESTED(client.register_service({}, error));
    ONLY_A_VARIABLE_IS_TESTED(client.kv().publish("a", "b", error));
    auto lock = client.try_lock("a");
    std::optional<Lock> plain = client.try_lock("a");
    plain = client.try_lock("a");
    lock = std::move(plain);
    lock = client.lock("a");
    lock = std::nullopt;
    lock = {};
    while (!(lock = client.try_lock("a")) || lock == std::nullopt) {}
#ifdef DEDUCED
    std::optional deduced = client.try_lock("a");
#endif
    return client.try_lock("a");
}
"#;

/// In both cases the body of an `if` would run without the lock.
#[test]
fn a_temporary_lock_cannot_be_tested_and_no_optional_is_deduced_around_it() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    check_unless_cached("held_results", file!(), || {
        let dir = tempfile::tempdir().expect("a directory");
        let mut command = compiler("g++", "c++17");
        command.arg("-fsyntax-only");
        assert_compiles(command, dir.path(), "cpp", HELD_RESULTS);

        let source = dir.path().join("deduced.cpp");
        fs::write(&source, HELD_RESULTS).expect("written");
        let mut command = compiler("g++", "c++17");
        let output = command.args(["-fsyntax-only", "-DDEDUCED"]).arg(&source).output().expect("the compiler runs");
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && printed.contains("write `auto`"), "{printed}");
    });
}

#[test]
fn a_mistake_in_the_struct_of_the_settings_does_not_compile_and_the_first_error_names_it() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    const CREATE: &str = "auto manager = TypedConfigManager<Settings>::create({});";
    const NO_SETTING: &str = "not a type of settings";
    let with_members = |members| format!("struct Settings {{ {members} }}; {CREATE}");
    let derived = |members| format!("struct Settings : Base {{ {members} }}; {CREATE}");
    let update = |change| format!("void use(TypedConfigManager<Base> &manager) {{ manager.update({change}); }}");
    let mistakes = [
        (with_members("int port, forgotten; GOCORE_ETCD_FIELDS(port)"), "structured binding"),
        (with_members("int port;"), "write GOCORE_ETCD_FIELDS"),
        (with_members("enum class Level {} level; GOCORE_ETCD_FIELDS(level)"), "an enumeration setting_names"),
        (with_members("std::map<int, int> by_number; GOCORE_ETCD_FIELDS(by_number)"), NO_SETTING),
        (with_members("std::vector<std::wstring> wide; GOCORE_ETCD_FIELDS(wide)"), NO_SETTING),
        (derived("std::optional<int> a, forgotten; GOCORE_ETCD_DERIVED_FIELDS(Base, a)"), "must list every member"),
        (update("[](Base copy) { ++copy.port; }"), "not as a copy"),
    ];
    check_unless_cached("fields", file!(), || {
        let dir = tempfile::tempdir().expect("a directory");
        let source = dir.path().join("fields.cpp");
        for (mistake, expected) in mistakes {
            let program = format!(
                "#include <gocore_etcd/typed_config_manager.hpp>\nusing namespace gocore::etcd;\n\
                 struct Base {{ int port; GOCORE_ETCD_FIELDS(port) }};\n{mistake}\n"
            );
            fs::write(&source, program).expect("written");
            let mut command = compiler("g++", "c++17");
            let output = command.arg("-fsyntax-only").arg(&source).env("LC_ALL", "C").output().expect("it runs");
            let printed = String::from_utf8_lossy(&output.stderr);
            let errors: Vec<_> = printed.lines().filter(|line| line.contains(" error: ")).collect();
            assert!(errors.first().is_some_and(|first| first.contains(expected)), "{mistake}: {printed}");
            assert!(expected != NO_SETTING || errors.len() == 1, "{mistake}: {printed}");
        }
    });
}

/// Calls on const objects, with an Error and without the optional arguments.
const SHORT_CALLS: &str = r#"
#include <gocore_etcd.hpp>
using namespace gocore::etcd;
std::string unchanged(std::string_view);
void notify();
void use(const Client &client, const Lock &lock, const Leadership &leadership, const Lease &lease,
         const Candidacy &candidacy, const Registration &registration, const ServiceView &view,
         const ConfigSource &source, const ConfigManager &manager, const CancelToken &token, Error &error)
{
    const Kv kv = client.kv();
    const Leases leases = client.leases();
    const Milliseconds ttl(5000);
    kv.get("a", error), kv.list("a", error), kv.put("a", "b", error), kv.remove("a", error), kv.commit(Txn(), error);
    kv.put_with_prev("a", "b", error), kv.remove_with_prev("a", error);
    leases.grant(ttl, error), leases.renew(1, error), leases.time_to_live(1, error), leases.revoke(1, error);
    (void)client.lock("a", error), (void)client.try_lock("a", error), (void)client.lease(ttl, error);
    (void)client.campaign("a", "me", error), (void)client.try_campaign("a", "me", error), client.leader("a", error);
    (void)client.register_service({"api", "1", "a:80"}, error), client.discover("api", error), client.services(error);
    client.request_run("a", error), client.run_job("a", error), client.pause_job("a", error), client.job_status(error);
    client.resume_job("a", error), client.reset_job("a", error), client.stop_jobs(ttl, error);
    client.config_source("a", error), client.dispatch(error), client.close(error);
    lock.put("a", "b", error), lock.wait_lost(error), lock.wait_lost(ttl, error), lock.unlock(error);
    lock.on_lost(notify, error).cancel(), token.cancel();
    leadership.proclaim("me", error), leadership.leader(error), leadership.resign(error), candidacy.resign(error);
    lease.wait_lost(error), lease.release(error);
    registration.update({}, error), registration.pause(error), registration.resume(error), registration.deregister(error);
    view.wait_synced(error), view.wait_synced(1, error), view.wait_synced(1, ttl, error);
    source.load(error), source.save("{}", error);
    manager.read(error), manager.update(unchanged, error), manager.start_watch(error);
    manager.stop_watch(error), manager.reset();
}
"#;

#[test]
fn calls_work_on_const_objects_and_with_an_error_after_the_required_arguments() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    check_unless_cached("short_calls", file!(), || {
        let dir = tempfile::tempdir().expect("a directory");
        for exceptions in ["-fexceptions", "-fno-exceptions"] {
            let mut compiler = compiler("g++", "c++17");
            compiler.args([exceptions, "-fsyntax-only"]);
            assert_compiles(compiler, dir.path(), "cpp", SHORT_CALLS);
        }
    });
}

/// Writes an empty file for each system header that the parts include, except those whose presence they test.
fn write_empty_standard_headers(dir: &Path) {
    let texts: String = parts().iter().map(|part| read(part)).collect();
    let names = texts.lines().filter_map(|line| line.strip_prefix("#include <")?.strip_suffix('>'));
    for name in names.filter(|name| !name.starts_with("fmt/") && *name != "format") {
        let path = dir.join(name);
        fs::create_dir_all(path.parent().expect("a directory")).expect("created");
        fs::write(path, "").expect("written");
    }
}

#[test]
fn an_older_standard_than_cplusplus_17_gets_one_error() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    check_unless_cached("older", file!(), || {
        let dir = tempfile::tempdir().expect("a directory");
        let source = dir.path().join("old.cpp");
        write_empty_standard_headers(dir.path());
        for header in [parts(), vec!["gocore_etcd.hpp".to_owned()]].concat() {
            fs::write(&source, format!("#include <{header}>\n")).expect("written");
            let mut command = compiler("g++", "c++14");
            // Parsing the standard library takes most of the time, so only the header with all parts gets the real one.
            if header != "gocore_etcd.hpp" {
                command.arg("-I").arg(dir.path());
            }
            let output =
                command.arg("-fsyntax-only").arg(&source).env("LC_ALL", "C").output().expect("the compiler runs");
            let printed = String::from_utf8_lossy(&output.stderr);
            let errors: Vec<_> = printed.lines().filter(|line| line.contains(" error: ")).collect();
            assert!(errors.len() == 1 && errors[0].contains("C++17"), "{header}: {printed}");
        }
    });
}

#[test]
fn the_one_header_lists_the_headers_outside_the_folders_and_includes_every_part() {
    let whole = read("gocore_etcd.hpp");
    let listed: Vec<_> = whole.lines().filter_map(|line| line.strip_prefix("#include \"")?.strip_suffix('"')).collect();
    let outside_folders: Vec<_> = parts().into_iter().filter(|part| part.matches('/').count() == 1).collect();
    assert_eq!(listed, outside_folders);

    needs!(Cplusplus);
    let mut command = compiler("g++", "c++17");
    command.arg("-MM").arg(root().join("include/gocore_etcd.hpp"));
    let rule = String::from_utf8(run_successfully(command).stdout).expect("text");
    let included: HashSet<_> = rule.split_whitespace().filter_map(|path| fs::canonicalize(path).ok()).collect();
    for part in parts() {
        let path = fs::canonicalize(root().join("include").join(&part)).expect("a header");
        assert!(included.contains(&path), "{part} is not included");
    }
}

/// The functions of a header: the name, the declaration, and whether the function needs exceptions.
fn functions(text: &str) -> Vec<(String, String, bool)> {
    let mut found = Vec::new();
    let (mut throwing, mut at) = (false, 0);
    for line in text.split_inclusive('\n') {
        throwing = match line.trim_end() {
            "#if GOCORE_ETCD_HAS_EXCEPTIONS" => true,
            "#else" | "#endif" => false,
            _ => throwing,
        };
        let declares = line.split_once('(').filter(|(before, _)| {
            let before = before.trim();
            let is_statement = ["return", "} catch"].iter().any(|begin| before.starts_with(begin));
            before.contains(' ') && !before.contains(['=', '.', '#', '/']) && !is_statement
        });
        if let Some((before, _)) = declares {
            let name = before.rsplit([' ', '*', '&']).next().unwrap_or_default().to_owned();
            let signature = text[at..].split(['{', ';']).next().unwrap_or_default().to_owned();
            found.push((name, signature, throwing));
        }
        at += line.len();
    }
    found
}

#[test]
fn each_throwing_function_has_a_form_with_an_error_last_which_is_noexcept() {
    let mut pairs = 0;
    for part in parts().iter().filter(|part| !part.ends_with("/error.hpp") && !part.ends_with("/config.hpp")) {
        let functions = functions(&read(part));
        let with_error: Vec<_> =
            functions.iter().filter(|(_, signature, _)| signature.contains("Error &error)")).collect();
        for (name, signature, throwing) in &with_error {
            assert!(!throwing, "{part}: {name} is there without exceptions too");
            assert!(
                signature.split("Error &error)").nth(1).is_some_and(|end| end.contains("noexcept")),
                "{part}: {signature}"
            );
        }
        for (name, ..) in functions.iter().filter(|(_, _, throwing)| *throwing) {
            assert!(with_error.iter().any(|(other, ..)| other == name), "{part}: {name} has no form with an Error");
            pairs += 1;
        }
    }
    assert!(pairs >= 15, "{pairs} pairs were found");
}

/// C functions, or prefixes of their names, that have no C++ form yet.
const CPP_FORM_PENDING: [&str; 0] = [];

/// C functions that need no C++ form. In C++, results are copies with the metadata in a map,
/// and the next page is a range. To pick an instance, C++ uses the C function that reports errors. Its structs of
/// settings need no table.
const WITHOUT_CPP_FORM: &[&str] = &[
    "gocore_etcd_config_snapshot_struct",
    "gocore_etcd_instance_clone",
    "gocore_etcd_instance_metadata",
    "gocore_etcd_instance_listing_clone",
    "gocore_etcd_kv_next_page",
    "gocore_etcd_kv_next_page_async",
    "gocore_etcd_service_event_clone",
    "gocore_etcd_service_event_free",
    "gocore_etcd_service_view_pick",
];

#[test]
fn every_function_of_c_has_its_form_in_cplusplus_or_is_listed_as_an_exception() {
    let header = header();
    let classes: String = parts().iter().map(|part| read(part)).collect();
    // Compare whole words, because `gocore_etcd_lock_put` is no use of `gocore_etcd_lock`.
    let words: HashSet<_> = classes.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    let functions: Vec<_> = declarations(&header).into_iter().map(|(name, _)| name).collect();
    let exemption = |name: &str| CPP_FORM_PENDING.iter().find(|prefix| name.starts_with(**prefix));
    for name in functions.iter().filter(|name| !WITHOUT_CPP_FORM.contains(name)) {
        match exemption(name) {
            Some(prefix) => assert!(!words.contains(name), "{name} is in C++: take {prefix} from CPP_FORM_PENDING"),
            None => assert!(words.contains(name), "{name} has no form in C++: write it, or add it to CPP_FORM_PENDING"),
        }
    }
    for prefix in CPP_FORM_PENDING {
        assert!(functions.iter().any(|name| name.starts_with(prefix)), "{prefix}: there is no such function");
    }
}
