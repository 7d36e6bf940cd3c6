//! The programs in the Markdown documents compile without a warning and do what they say.

use std::path::PathBuf;
use std::process::Command;

use etcd_client::GetOptions;
use gocore_etcd_tests::documents::Block;
use gocore_etcd_tests::{Server, documents};

use crate::fixtures::{compile_with, run, runs_cplusplus_examples, write_source};

/// The first program in C is an example, so `examples.rs` runs that one.
pub(crate) async fn assert_first_program_has_written(server: &Server) {
    for key in ["/apps/billing/cleanup/last", "/apps/billing/config/api/"] {
        let with_prefix = GetOptions::new().with_prefix();
        let written = server.client().await.kv_client().get(key, Some(with_prefix)).await.expect("get");
        assert_eq!(written.kvs().len(), 1, "{key}");
    }
}

/// The program takes its endpoint from the variable `ENDPOINT`, so that it can be used again.
fn compile_program(program: &Block, language: &str) -> PathBuf {
    let (document, line) = program.path_and_line.rsplit_once(':').expect("with a line");
    let code = program.code.replace("\"127.0.0.1:2379\"", "getenv(\"ENDPOINT\")");
    let code = format!("#include <stdlib.h>\n#line {line} \"{document}\"\n{code}");
    let source = write_source(&format!("{}.{language}", program.path_and_line.replace(['/', ':'], "_")), &code);
    compile_with(source.to_str().expect("text"), &[])
}

#[tokio::test(flavor = "multi_thread")]
async fn the_documents_programs_compile_without_a_warning_and_do_what_they_say() {
    for language in ["c"].into_iter().chain(runs_cplusplus_examples().then_some("cpp")) {
        let server = Server::plain().await;
        let (programs, snippets): (Vec<_>, Vec<_>) =
            documents::blocks(language).into_iter().partition(|block| block.runs);
        assert!(!programs.is_empty() && !snippets.is_empty(), "{language}: the documents have both");
        for program in programs {
            let compiled = compile_program(&program, language).display().to_string();
            let output = run("env".into(), vec![format!("ENDPOINT={}", server.endpoint()), compiled]).await;
            println!("{}: {}", program.path_and_line, String::from_utf8_lossy(&output.stdout));
        }
        if language == "cpp" {
            assert_first_program_has_written(&server).await;
        }
        // Snippets that are not run are compiled together in one file. `#line` makes the compiler report their place.
        let mut all = String::new();
        for snippet in snippets {
            let (document, line) = snippet.path_and_line.rsplit_once(':').expect("with a line");
            all += &format!("#line {line} \"{document}\"\n{}", snippet.code);
        }
        if !all.contains("int main(") {
            all += "#line 1 \"end\"\nint main(void) { return 0; }\n";
        }
        let source = write_source(&format!("parts.{language}"), &all);
        compile_with(source.to_str().expect("text"), &[]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_programs_print_the_error_and_fail_if_etcd_refuses_their_writes() {
    let server = Server::plain().await;
    server.raise_full_database_alarm().await;
    for language in ["c"].into_iter().chain(runs_cplusplus_examples().then_some("cpp")) {
        let blocks = documents::blocks_of("docs/getting-started.md", language);
        let program = blocks.into_iter().find(|block| block.runs).expect("a program");
        let mut command = Command::new(compile_program(&program, language));
        let output = command.env("ENDPOINT", server.endpoint()).output().expect("it runs");
        assert_eq!(output.status.code(), Some(1), "{}: {output:?}", program.path_and_line);
        assert!(String::from_utf8_lossy(&output.stderr).contains("resource exhausted"), "{output:?}");
    }
}
