//! The machine that this process runs on.

/// Its name, as `hostname` prints it.
pub fn name() -> String {
    rustix::system::uname().nodename().to_string_lossy().trim().to_owned()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_name_is_that_of_the_system() {
        let output = std::process::Command::new("uname").arg("-n").output().expect("it runs");
        assert_eq!(super::name(), String::from_utf8_lossy(&output.stdout).trim());
    }
}
