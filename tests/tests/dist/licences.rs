//! The lists of the licences of what is linked in.

use gocore_etcd_release::licences::third_party;
use gocore_etcd_release::platform::{MACOS, Platform};
use gocore_etcd_tests::skip::skips_long_test_outside_ci;

#[test]
fn every_package_has_its_list_for_every_target() {
    if skips_long_test_outside_ci("the lists of licences") {
        return;
    }
    for target in Platform::ALL.map(Platform::triple).iter().map(String::as_str).chain([MACOS]) {
        for package in ["gocore-etcd-ffi", "gocore-etcd-cli", "gocore-etcd-python"] {
            let list = third_party(package, target).unwrap_or_else(|why| panic!("{package}, {target}: {why:#}"));
            assert!(list.contains("tokio v1"), "{package}, {target}");
            assert_eq!(list.contains("inotify v"), target != MACOS, "{package}, {target}");
        }
    }
}
