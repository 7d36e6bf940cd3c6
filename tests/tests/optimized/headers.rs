//! Some warnings appear only when the compiler optimizes, and so do some effects of undefined behaviour.

use std::fs;
use std::process::Command;

use gocore_etcd_release::paths::{target, workspace};
use gocore_etcd_tests::c::{Library, built_library};
use gocore_etcd_tests::cargo::output_of;
use gocore_etcd_tests::{Server, needs};

/// These need another library, C++20, or a header on the command line.
const LEFT_OUT: [&str; 9] = [
    "asio.cpp",
    "formats.cpp",
    "grpc_client.cpp",
    "grpc_server.cpp",
    "libuv_daemon.c",
    "one_lock.cpp",
    "options.cpp",
    "service.cpp",
    "stop_token.cpp",
];
/// These are also run. They need only an endpoint, and no lease that could expire beside the other builds.
const RUN: [&str; 4] =
    ["programs/config_manager.cpp", "programs/config_source.cpp", "programs/settings.cpp", "programs/watch.cpp"];

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn optimized_programs_compile_without_a_warning_and_work() {
    needs!(Linux, Cplusplus);
    for folder in ["examples/c", "examples/cpp", "tests/tests/c_abi/programs"] {
        let out = target().join("optimized").join(folder);
        let library = Library::linked(built_library(), &out).expect("links");
        let sources: Vec<_> = fs::read_dir(workspace().join(folder))
            .expect(folder)
            .map(|entry| entry.expect(folder).path())
            .filter(|file| file.extension().is_some_and(|extension| extension == "c" || extension == "cpp"))
            .filter(|file| !LEFT_OUT.iter().any(|name| file.ends_with(name)))
            .collect();
        assert!(!sources.is_empty(), "{folder}");
        for source in sources {
            let product = out.join(source.file_name().expect("a file").to_string_lossy().replace('.', "_"));
            let is_run = RUN.iter().any(|name| source.ends_with(name));
            let args = if is_run { ["-O1"].as_slice() } else { &["-O1", "-c"] };
            library.compile(&source, &product, args).unwrap_or_else(|why| panic!("{why:#}"));
            if is_run {
                let server = Server::plain().await;
                output_of(Command::new("timeout").arg("300").arg(product).arg(server.endpoint()))
                    .unwrap_or_else(|why| panic!("{why:#}"));
            }
        }
    }
}
