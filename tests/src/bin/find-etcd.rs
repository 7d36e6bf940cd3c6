//! Prints the path of the etcd binary for the tests and a line that describes it, after installing one if necessary.
//! For `cargo xtask`.

use gocore_etcd_tests::Etcd;

fn main() -> std::process::ExitCode {
    match Etcd::locate() {
        Ok(etcd) => println!("{}\n{etcd}", etcd.path.display()),
        Err(why) => {
            eprintln!("{why}");
            return std::process::ExitCode::FAILURE;
        }
    }
    std::process::ExitCode::SUCCESS
}
