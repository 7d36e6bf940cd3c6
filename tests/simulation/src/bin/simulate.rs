//! Runs schedules (scenarios with the faults and the task order that a seed gives) for as long as asked, or the
//! schedule of one seed. `cargo xtask simulate` builds and starts it.

fn main() -> std::process::ExitCode {
    #[cfg(simulation)]
    return gocore_etcd_simulation::command::run(std::env::args().skip(1));
    #[cfg(not(simulation))]
    {
        eprintln!("cargo xtask simulate builds and starts this program");
        std::process::ExitCode::FAILURE
    }
}
