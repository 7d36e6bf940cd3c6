//! Installs uWSGI, Apache with mod_wsgi and Django below `target/`, and runs `python/tests/hosts`.

use std::env;

use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{debian, needs};

use crate::pytest_in;

const FROM_PYPI: &str = include_str!("../../../python/tests/hosts/requirements.txt");
/// This uWSGI is older than that of PyPI, and has other defaults.
const FROM_DEBIAN: [&str; 2] = ["libapache2-mod-wsgi-py3", "uwsgi-plugin-python3"];

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn the_package_works_inside_real_servers() {
    needs!(Python, Linux, Program("apt-get"));
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    let pypi = Python::with_requirements("hosts", FROM_PYPI).unwrap_or_else(|why| panic!("{why:#}"));
    let debian = FROM_DEBIAN.map(|name| debian::unpack_with_dependencies(name).unwrap_or_else(|why| panic!("{why:#}")));
    let mut command = python.command();
    command.env("GOCORE_ETCD_PYPI_HOSTS", pypi.path().ancestors().nth(2).expect("the environment of bin/python"));
    command.env("GOCORE_ETCD_DEBIAN_HOSTS", env::join_paths(debian).expect("paths without a colon"));
    pytest_in("python/tests/hosts", command, "");
}
