//! Runs the tests in `xtask/compat/tests`: `cargo xtask compat` finds deliberate breaks.

use gocore_etcd_release::cargo::remove_package_env;
use gocore_etcd_release::paths::workspace;
use gocore_etcd_release::site;
use gocore_etcd_tests::skip::count_pytest;
use gocore_etcd_tests::{needs, omit_or_fail_in_ci};

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn a_break_in_each_language_is_found() {
    needs!(Python);
    let mut pytest = site::tools().unwrap_or_else(|why| panic!("{why:#}")).command();
    pytest.current_dir(workspace().join("xtask/compat"));
    pytest.args(["-m", "pytest", "-q", "-rfs", "--color=no", "-p", "no:cacheprovider"]);
    let output = remove_package_env(&mut pytest).output().expect("it starts");
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    count_pytest(&out);
    assert!(output.status.success(), "{out}\n{err}");
    for (_, why) in out.lines().filter_map(|line| line.strip_prefix("SKIPPED")?.split_once(": ")) {
        omit_or_fail_in_ci("some deliberate breaks of the API", why);
    }
}
