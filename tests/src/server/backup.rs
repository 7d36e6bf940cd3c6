//! Restores a server from a backup, or replaces it by a new cluster.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use tempfile::TempDir;

use super::Server;

/// A copy of a server's data.
#[derive(Debug)]
pub struct Backup(TempDir);

impl Server {
    /// Kills the server if it runs, and copies its data. [`restart`](Server::restart) continues with the original data.
    ///
    /// # Panics
    /// If the data cannot be copied.
    pub fn back_up(&mut self) -> Backup {
        self.kill();
        let backup = tempfile::Builder::new().prefix("gocore-etcd-backup-").tempdir().expect("a directory");
        copy(&self.data_dir(), &backup.path().join("data"));
        Backup(backup)
    }

    /// Kills the server if it runs, and replaces its data by the backup. [`restart`](Server::restart) then continues
    /// the same cluster at the revision of the backup.
    ///
    /// # Panics
    /// If the data cannot be restored.
    pub fn restore(&mut self, backup: Backup) {
        self.kill_and_delete_data();
        copy(&backup.0.path().join("data"), &self.data_dir());
    }

    /// Kills the server if it runs, and deletes its data. After a [`restart`](Server::restart) it is a new, empty
    /// cluster at its first revision.
    ///
    /// # Panics
    /// If the data cannot be deleted.
    pub fn reset_as_new_cluster(&mut self) {
        self.kill_and_delete_data();
        // The cluster id depends on this token.
        self.options.flags.push("--initial-cluster-token=new".to_owned());
    }

    /// Kills the server if it runs, and deletes its data. Returns the flags with which `etcdutl snapshot restore` writes
    /// new data for it.
    pub fn prepare_restore(&mut self) -> Vec<String> {
        self.kill_and_delete_data();
        let flags = super::flags::flags(self.etcd(), &self.options, &self.membership, &self.ports, self.dir.path());
        let names = ["--name=", "--data-dir=", "--initial-cluster=", "--initial-advertise-peer-urls="];
        flags.into_iter().filter(|flag| names.iter().any(|name| flag.starts_with(name))).collect()
    }

    fn kill_and_delete_data(&mut self) {
        self.kill();
        fs::remove_dir_all(self.data_dir()).expect("the server's data can be removed");
    }
}

fn copy(from: &Path, to: &Path) {
    // etcd logs a warning for any other mode.
    DirBuilder::new().mode(0o700).create(to).expect("a directory for the data");
    for entry in fs::read_dir(from).expect("the data can be listed") {
        let entry = entry.expect("the data can be listed");
        let to = to.join(entry.file_name());
        match entry.file_type().expect("a kind of file").is_dir() {
            true => copy(&entry.path(), &to),
            false => drop(fs::copy(entry.path(), to).expect("a file of the data can be copied")),
        }
    }
}
