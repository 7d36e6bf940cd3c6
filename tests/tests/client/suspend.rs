//! The clock of leases includes a suspend of the machine.

use std::time::Duration;
use std::{env, process, thread};

use common::time::SuspendAwareInstant;
use gocore_etcd_tests::needs;

/// In a time namespace, the kernel lets the machine seem to have been suspended.
#[test]
fn suspend_aware_time_includes_the_time_for_which_the_machine_was_suspended() {
    const BEFORE: &str = "GOCORE_ETCD_BEFORE_SUSPEND";
    const SUSPENDED_FOR_A_DAY: &[&str] = &["unshare", "-rTf", "--boottime=86400"];
    if let Ok(before) = env::var(BEFORE) {
        let elapsed = SuspendAwareInstant::from_nanos(before.parse().unwrap()).elapsed();
        return assert!(elapsed >= Duration::from_secs(86400), "{elapsed:?}");
    }
    needs!(Namespaces(SUSPENDED_FOR_A_DAY));
    let mut test = process::Command::new("unshare");
    test.args(&SUSPENDED_FOR_A_DAY[1..]).arg(env::current_exe().unwrap());
    test.arg("--exact").arg(thread::current().name().unwrap());
    let output = test.env(BEFORE, SuspendAwareInstant::now().as_nanos().to_string()).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"), "{output:?}");
}
