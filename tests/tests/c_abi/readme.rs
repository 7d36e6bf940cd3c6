//! The programs in the Markdown documents compile without a warning and do what they say.

use gocore_etcd_tests::{Server, debian, documents, skip_or_fail_in_ci};

use crate::fixtures::{compile_with, has_cplusplus, run, write_source};

/// The keys that the programs leave in etcd, by language.
const WRITTEN_KEYS: [(&str, &str); 2] =
    [("c", "/go-core/config/api/server.port"), ("cpp", "/apps/billing/cleanup/last")];

#[tokio::test(flavor = "multi_thread")]
async fn the_documents_programs_compile_without_a_warning_and_do_what_they_say() {
    for language in ["c"].into_iter().chain(has_cplusplus().then_some("cpp")) {
        let server = Server::plain().await;
        let (programs, snippets): (Vec<_>, Vec<_>) =
            documents::blocks(language).into_iter().partition(|block| block.runs);
        assert!(!programs.is_empty() && !snippets.is_empty(), "{language}: the documents have both");
        for (number, program) in programs.into_iter().enumerate() {
            let mut include = None;
            if program.code.contains("<nlohmann/") {
                match debian::unpack_package("nlohmann-json3-dev", "./usr/include/nlohmann") {
                    Ok(package) => include = Some(format!("-isystem{}", package.join("usr/include").display())),
                    Err(why) => {
                        skip_or_fail_in_ci("the program with nlohmann/json", &format!("{why:#}"));
                        continue;
                    }
                }
            }
            let (document, line) = program.path_and_line.rsplit_once(':').expect("with a line");
            // The endpoint comes from the environment, so that the compiled program can be used again.
            let code = program.code.replace("\"127.0.0.1:2379\"", "getenv(\"ENDPOINT\")");
            let code = format!("#include <stdlib.h>\n#line {line} \"{document}\"\n{code}");
            let source = write_source(&format!("document{number}.{language}"), &code);
            let compiled = compile_with(source.to_str().expect("text"), include.as_deref().as_slice());
            let compiled = compiled.display().to_string();
            let output = run("env".into(), vec![format!("ENDPOINT={}", server.endpoint()), compiled]).await;
            println!("{}: {}", program.path_and_line, String::from_utf8_lossy(&output.stdout));
        }
        for (_, key) in WRITTEN_KEYS.into_iter().filter(|(written_by, _)| *written_by == language) {
            let written = server.client().await.kv_client().get(key, None).await.expect("get");
            assert_eq!(written.kvs().len(), 1, "{language} wrote {key}");
        }
        // Snippets that are not run are compiled together in one file. `#line` makes the compiler report their place.
        let mut all = String::new();
        for snippet in snippets {
            let (document, line) = snippet.path_and_line.rsplit_once(':').expect("with a line");
            all += &format!("#line {line} \"{document}\"\n{}", snippet.code);
        }
        let source =
            write_source(&format!("parts.{language}"), &(all + "#line 1 \"end\"\nint main(void) { return 0; }\n"));
        compile_with(source.to_str().expect("text"), &[]);
    }
}
