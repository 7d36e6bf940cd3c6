//! Changes of single values and deleting, for the command line. They also work while values are not valid YAML.

use std::time::Duration;

use super::leaves::{Leaves, Stored, malformed, path_of};
use super::plan::{self, SavePlan};
use super::{EtcdSource, read};
use crate::config::document::Document;
use crate::config::flatten::MAX_DEPTH;
use crate::config::letter_case::lower;
use crate::config::written::{Written, WrittenMap};
use crate::error::{Error, ErrorKind, Result, printable};
use crate::time::Backoff;

/// How often a change is tried. Each attempt that fails means that somebody else has succeeded.
const MAX_ATTEMPTS: usize = 200;
const MIN_PAUSE: Duration = Duration::from_millis(2);
const MAX_PAUSE: Duration = Duration::from_millis(250);

/// What [`Editor::set`] has found.
#[derive(Debug)]
pub enum Replaced {
    /// The configuration did not exist.
    NoConfiguration,
    /// There was no readable value at the path.
    NoValue,
    /// The previous value.
    Value(Written),
}

/// What [`Editor::delete`] does with keys that may belong to a configuration with a longer name, such as `billing/eu`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nested {
    /// Deletes nothing if there are any.
    Refuse,
    /// They stay.
    Keep,
    /// They are deleted too.
    Delete,
}

/// Changes a configuration in etcd, also one that cannot be loaded.
#[derive(Clone, Copy, Debug)]
pub struct Editor<'a>(pub &'a EtcdSource);

impl Editor<'_> {
    /// As [`EtcdSource::load`], but leaves out values that are not valid YAML, which the warnings then name. If nothing is
    /// stored, the document is empty.
    pub async fn load_readable(&self) -> Result<Document> {
        let stored = read(&self.0.kv("config.load"), &self.0.prefix, 0).await?;
        Ok(stored.readable(&self.0.prefix))
    }

    /// Sets one value in the newest document. All others stay as they are stored.
    ///
    /// # Errors
    /// InvalidArgument if other values would be lost. Malformed if the path leads into a value that is not valid YAML.
    pub async fn set(&self, path: &str, value: &Written) -> Result<Replaced> {
        const OP: &str = "config.set";
        let change = |stored: &Stored| {
            let is_below = |(key, _): &(&Vec<u8>, _)| is_inside(&path_of(key), &lower(path));
            if let Some((key, error)) = stored.malformed().find(is_below).filter(|_| !matches!(value, Written::Map(_)))
            {
                return Err(malformed(OP, &self.0.prefix, key, error));
            }
            let insert =
                |root: &mut WrittenMap| root.insert(path, value.clone()).map_err(|why| Error::invalid(OP, "path", why));
            let (leaves, before) = self.changed(OP, stored, path, insert)?;
            let missing = if stored.leaves.is_empty() { Replaced::NoConfiguration } else { Replaced::NoValue };
            Ok((leaves, before.map_or(missing, Replaced::Value)))
        };
        self.modify(OP, change).await.map(|(_, replaced)| replaced)
    }

    /// Removes one value from the newest document. All others stay as they are stored.
    ///
    /// # Errors
    /// NotFound if there is no such value.
    pub async fn unset(&self, path: &str) -> Result<()> {
        const OP: &str = "config.unset";
        let change = |stored: &Stored| {
            let (leaves, removed) = self.changed(OP, stored, path, |root| Ok(root.remove(path)))?;
            if removed.is_none() && stored.malformed().all(|(key, _)| leaves.contains_key(key)) {
                return Err(self.0.error(ErrorKind::NotFound, OP, format!("there is no value at {path}")));
            }
            Ok((leaves, ()))
        };
        self.modify(OP, change).await.map(drop)
    }

    /// Deletes the configuration in one revision, and returns that.
    ///
    /// # Errors
    /// NotFound if nothing is stored. InvalidArgument for [`Nested::Refuse`].
    pub async fn delete(&self, nested: Nested) -> Result<i64> {
        const OP: &str = "config.delete";
        let change = |stored: &Stored| {
            // Only the name in its comment shows that a key with a slash is one of this configuration.
            let mut kept = (*stored.leaves).clone();
            kept.retain(|key, leaf| nested != Nested::Delete && key.contains(&b'/') && leaf.name.is_none());
            if let Some(key) = kept.keys().next().filter(|_| nested == Nested::Refuse) {
                let why = format!("keys such as {} may belong to a nested configuration", printable(key));
                return Err(self.0.error(ErrorKind::InvalidArgument, OP, why));
            }
            if kept.len() == stored.leaves.len() {
                return Err(self.0.error(ErrorKind::NotFound, OP, "nothing is stored"));
            }
            Ok((kept, ()))
        };
        self.modify(OP, change).await.map(|(revision, ())| revision)
    }

    /// The leaves after a change at `path`. Values that are not valid YAML stay, except those at or below the path.
    fn changed<T>(
        &self,
        op: &'static str,
        stored: &Stored,
        path: &str,
        change: impl FnOnce(&mut WrittenMap) -> Result<T>,
    ) -> Result<(Leaves, T)> {
        if path.split('.').any(|part| part.trim().is_empty()) {
            return Err(Error::invalid(op, "path", format_args!("{path:?} has an empty part")));
        }
        if path.split('.').nth(MAX_DEPTH).is_some() {
            return Err(Error::invalid(op, "path", "is nested too deeply"));
        }
        let (path, mut unreadable) = (lower(path), Leaves::new());
        for (key, error) in stored.malformed() {
            let other = path_of(key);
            if is_inside(&path, &other) {
                return Err(malformed(op, &self.0.prefix, key, error));
            }
            if other != path && !is_inside(&other, &path) {
                unreadable.extend(stored.leaves.get(key).map(|leaf| (key.clone(), leaf.clone())));
            }
        }
        let mut root = (*stored.readable(&self.0.prefix).written()).clone();
        let result = change(&mut root)?;
        let mut leaves = plan::leaves(&Document::from_written(root).leaves(op)?, &stored.leaves);
        leaves.extend(unreadable);
        Ok((leaves, result))
    }

    /// Reads what is stored, and stores what `change` makes of it. Starts again if somebody else has saved in between.
    async fn modify<T>(&self, op: &'static str, change: impl Fn(&Stored) -> Result<(Leaves, T)>) -> Result<(i64, T)> {
        let (kv, mut pause) = (self.0.kv(op), Backoff::new(MIN_PAUSE, MAX_PAUSE));
        for _ in 0..MAX_ATTEMPTS {
            let stored = read(&kv, &self.0.prefix, 0).await?;
            let (leaves, result) = change(&stored)?;
            if let Some(revision) = self.0.commit(&kv, SavePlan::storing(&self.0.prefix, &stored, leaves)).await? {
                return Ok((revision, result));
            }
            pause.pause().await;
        }
        Err(self.0.error(ErrorKind::Conflict, op, "others keep saving this configuration"))
    }
}

/// Whether `path` leads into the value at `outer`.
fn is_inside(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.starts_with(['.', '[']))
}
