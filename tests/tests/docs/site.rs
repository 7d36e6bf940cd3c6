//! Runs the tests in `xtask/docs/tests`: of the checks of the site, and of the built site in a browser.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use gocore_etcd_release::paths::workspace;
use gocore_etcd_release::site;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::{count_pytest, skips_long_test_outside_ci};
use gocore_etcd_tests::{debian, needs, skip_or_fail_in_ci};

/// Playwright, which controls the browser, and pytest, with what they need.
const BROWSER_TOOLS: &str = include_str!("../../../xtask/docs/tests/requirements.txt");
const CHROMIUM_PACKAGE: &str = "chromium-headless-shell";

fn pytest(mut python: Command, file: &str) {
    python.current_dir(workspace().join("xtask/docs"));
    let output =
        python.args(["-m", "pytest", "-q", "--color=no", "-p", "no:cacheprovider", file]).output().expect("it starts");
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    count_pytest(&out);
    assert!(output.status.success(), "{out}\n{err}");
}

/// The machine's Chromium or else Debian's, and the directories with the libraries that it needs.
fn chromium() -> (PathBuf, Vec<PathBuf>) {
    let names = [CHROMIUM_PACKAGE, "chromium", "google-chrome"];
    if let Some(found) = names.into_iter().find(|name| Need::Program(name).is_met()) {
        return (found.into(), Vec::new());
    }
    let tree = debian::unpack_with_dependencies(CHROMIUM_PACKAGE).unwrap_or_else(|why| panic!("{why:#}"));
    let lib = format!("lib/{}-linux-gnu", env::consts::ARCH);
    let libraries = vec![tree.join(&lib), tree.join("usr").join(&lib), tree.join("usr").join(&lib).join("pulseaudio")];
    (tree.join("usr/lib/chromium").join(CHROMIUM_PACKAGE), libraries)
}

#[test]
fn the_build_finds_broken_links_and_calls_without_text() {
    if skips_long_test_outside_ci("the checks of the site") {
        return;
    }
    needs!(Python);
    match site::tools() {
        Ok(tools) => pytest(tools.command(), "tests/test_build.py"),
        Err(why) => {
            let why =
                format!("its tools could not be installed: {}", why.to_string().lines().last().unwrap_or_default());
            skip_or_fail_in_ci("the checks of the site", &why);
        }
    }
}

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn a_browser_searches_the_site_and_shows_its_diagrams() {
    let site = site::build().unwrap_or_else(|why| panic!("{why:#}"));
    let (chromium, libraries) = chromium();
    let mut python = Python::with_requirements("browser", BROWSER_TOOLS).expect("the tools").command();
    python.env("SITE", site).env("CHROMIUM", chromium);
    python.env("CHROMIUM_LIBRARIES", env::join_paths(libraries).expect("paths"));
    pytest(python, "tests/test_browser.py");
}
