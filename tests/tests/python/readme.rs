//! Runs the programs in the documents without changes, with the installed wheel.

use std::fs;

use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Server, documents, needs};

use crate::run_checked;

/// The keys that the programs leave in etcd. Most programs write one of these.
const WRITTEN: [&str; 4] = [
    "/apps/billing/cleanup/last",
    "/go-core/cleanup/last-run",
    "/go-core/scheduler/at",
    "/go-core/config/billing/server.port",
];

#[tokio::test(flavor = "multi_thread")]
async fn the_documents_programs_do_what_they_say() {
    if skips_long_test_outside_ci("the documents' programs in Python") {
        return;
    }
    needs!(Python);
    let server = Server::plain().await;
    let endpoint = server.endpoint();
    let (_, port) = endpoint.rsplit_once(':').expect("a port");
    let dir = tempfile::tempdir().expect("a directory");
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    let blocks = documents::blocks("python");
    assert!(blocks.len() > 10, "the documents have programs: {blocks:?}");
    for block in blocks {
        println!("{}", block.path_and_line);
        // A traceback shows the name of the folder. Each program has its own folder for the files that it writes.
        let folder = dir.path().join(block.path_and_line.replace(['/', ':'], "_"));
        fs::create_dir(&folder).expect("a folder");
        let code = block.code.replace("127.0.0.1:2379", &endpoint).replace("port=2379", &format!("port={port}"));
        fs::write(folder.join("program.py"), code).expect("written");
        let mut run = python.command();
        run.current_dir(&folder);
        if block.runs {
            // Warnings are errors.
            run.args(["-X", "dev", "-W", "error", "program.py"]);
        } else {
            // A notebook may await outside of a function.
            let compile =
                "import ast; compile(open('program.py').read(), 'program.py', 'exec', ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)";
            run.args(["-W", "error", "-c", compile]);
        }
        run_checked(run);
    }
    for key in WRITTEN {
        let written = server.client().await.kv_client().get(key, None).await.expect("get");
        assert_eq!(written.kvs().len(), 1, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_program_prints_the_error_and_fails_if_etcd_refuses_its_writes() {
    needs!(Python);
    let server = Server::plain().await;
    server.raise_full_database_alarm().await;
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    for page in ["README.md", "docs/getting-started.md"] {
        let code = documents::blocks_of(page, "python")[0].code.replace("127.0.0.1:2379", &server.endpoint());
        let output = python.command().args(["-c", &code]).output().expect("it runs");
        assert_eq!(output.status.code(), Some(1), "{page}: {output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("ResourceExhaustedError"), "{page}: {output:?}");
    }
}
