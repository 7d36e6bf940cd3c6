//! The constructors and the options of a [`Manager`].

use std::error::Error as StdError;
use std::marker::PhantomData;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::typed_value::Defaults;
use crate::document::Document;
use crate::manager::Manager;
use crate::manager::setup::{SavedDefaults, Setup};
use crate::source::Source;
use common::error::Result;

/// The state of a [`Manager`] that has a configuration: its defaults, or one that it has loaded.
#[derive(Clone, Copy, Debug)]
pub enum Ready {}

/// The state of a [`Manager`] without defaults before [`load`](Manager::load). It has only its options.
#[derive(Clone, Copy, Debug)]
pub enum Unread {}

impl<T: DeserializeOwned + Send + Sync + 'static> Manager<T> {
    /// Creates the manager of the configuration `name`, for a type that need only be `Deserialize`. Set its options,
    /// and [`load`](Manager::load) it. The name is used as for [`new`](Self::new).
    ///
    /// The program gets what its type makes of the values that the layers have set: required fields,
    /// `#[serde(default)]`, aliases, enums and `Option` mean what they mean to serde. Nothing is saved, except by
    /// [`set`](Self::set) and [`unset`](Self::unset). There are no flags, and no `update`.
    ///
    /// # Where serde buffers values
    /// serde does not show the fields inside `#[serde(flatten)]`, `serde_json::Value`, or tagged and untagged enums.
    /// So there:
    ///
    /// - Only `__` separates the names of a variable: `BILLING_STORE_LOGIN__USER_NAME`.
    /// - A variable is a number or a boolean if it is written as one, unless the type refuses that.
    /// - Names must be spelled exactly, and a string in an untagged enum needs quotes if it looks like a number.
    /// - A key without a field counts as read: its change calls the handlers, and no warning or report names it.
    ///
    /// # Examples
    #[cfg_attr(not(doctest), doc = include_str!("../../examples/without_defaults.md"))]
    pub fn without_defaults(name: &str) -> Manager<T, Unread> {
        Manager::with(Setup { name: name.to_owned(), ..Setup::default() }, None)
    }

    /// Creates the manager of the configuration `name`. The file has this name, and environment variables start with
    /// it. An empty name means `config`.
    pub fn new(name: &str, defaults: T) -> Self
    where
        T: Serialize,
    {
        Self::with(Setup { name: name.to_owned(), ..Setup::default() }, Some(Defaults::new(defaults)))
    }
}

impl<T: DeserializeOwned + Send + Sync + 'static> Manager<T, Unread> {
    /// [Reads](Manager::read) the configuration for the first time, and returns the manager that has it. To follow its
    /// changes, call [`start_watch`](Manager::start_watch) next.
    ///
    /// # Errors
    /// Those of [`read`](Manager::read). If a required value is missing, the error says where it can be set. It is
    /// retryable if an optional source, which may have the value, cannot be reached. A refusal is
    /// [reported](Self::report).
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn load(self) -> Result<Manager<T>> {
        self.loaded(false).await
    }

    /// As [`load`](Self::load), but waits until the sources that it needs can be reached.
    ///
    /// # Errors
    /// Those of [`load`](Self::load) that are not retryable.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn load_when_available(self) -> Result<Manager<T>> {
        self.loaded(true).await
    }

    async fn loaded(mut self, waits_until_available: bool) -> Result<Manager<T>> {
        let mut manager = Manager::with(std::mem::take(&mut self.setup), None);
        manager.validator = self.validator.take();
        manager.engine()?.load(waits_until_available).await?;
        Ok(manager)
    }
}

/// The options. Set them before you use the manager: each stops its watch, and the handlers of earlier calls of
/// [`on_change`](Manager::on_change) and [`on_error`](Manager::on_error) no longer run.
impl<T: DeserializeOwned + Send + Sync + 'static, State> Manager<T, State> {
    fn with(setup: Setup, defaults: Option<Defaults<T>>) -> Self {
        Self { setup, defaults, validator: None, engine: OnceLock::new(), previous_engine: None, state: PhantomData }
    }

    /// Sets the path of the file, if it ends in `.yaml`, `.yml`, `.json` or `.toml` and is no directory. Any other path
    /// is the directory of the file `{name}.yaml`. The file must then exist, unless the manager
    /// [saves its defaults](Self::save_defaults). If it may be missing, pass an [optional](crate::FileSource::optional)
    /// file as the [`source`](Self::source) instead. Without either, the manager reads `./{name}.yaml` if that exists.
    pub fn path(self, path: impl Into<PathBuf>) -> Self {
        self.set_up(|setup| setup.path = Some(path.into()))
    }

    /// Stores the configuration in `source` instead of the file. With a [`path`](Self::path) too, each call fails with
    /// InvalidArgument.
    pub fn source(self, source: impl Source + 'static) -> Self {
        self.set_up(|setup| setup.source = Some(Arc::new(source)))
    }

    /// Adds a source whose values are merged on top of the base and of earlier overlays. The manager never writes to
    /// it.
    pub fn overlay(self, overlay: impl Source + 'static) -> Self {
        self.set_up(|setup| setup.overlays.push(Arc::new(overlay)))
    }

    /// Sets values that take precedence over all others. They are never written. A warning names those for which there
    /// is no field.
    ///
    /// Of a program's command-line options, pass only those that the user has given. An absent one would replace the
    /// stored value by null, `false` or an empty list. For clap, see `docs/reference/rust-programs.md`.
    pub fn overrides(self, overrides: Document) -> Self {
        self.set_up(|setup| setup.overrides = overrides)
    }

    /// Sets whether environment variables are used, for example `BILLING_SERVER_PORT` for the field `server.port` of
    /// `billing`. Default: false. They can set each field, also in a section that no other layer has, and each entry of
    /// a map; if `T` is a generic map, the values of the defaults. A warning names the others. An empty variable counts
    /// as unset. Lists and maps are written in YAML: `[a, b]`. Each [`read`](Manager::read) reads the variables again.
    ///
    /// `_` or `__` separates the levels. The variable for `maxConns` is `BILLING_MAX_CONNS`. A single integer in a
    /// variable or a flag is decimal: `0644` is 644. A value of the wrong type is an error that names the variable.
    /// Where [serde buffers values](Manager::without_defaults), a name that the defaults lack must follow `__`. See
    /// "Names of variables and secrets" in `docs/reference/file-rules.md`.
    pub fn environment(self, environment: bool) -> Self {
        self.set_up(|setup| setup.environment = environment)
    }

    /// Sets what the names of environment variables start with, and uses them: with `APP`, the field `server.port` is
    /// read from `APP_SERVER_PORT`. By default this is the name of the configuration.
    pub fn environment_prefix(self, prefix: &str) -> Self {
        self.set_up(|setup| setup.environment_prefix = Some(prefix.to_owned()))
    }

    /// Sets whether the defaults are saved by a read that finds nothing stored. Default: false. From then on they are
    /// stored values, and a changed default has no effect. The directory of a file is created too. If saving fails, for
    /// example on a read-only file system, the defaults apply anyway.
    pub fn save_defaults(self, save: bool) -> Self {
        self.set_up(|setup| setup.saved_defaults = if save { SavedDefaults::All } else { SavedDefaults::None })
    }

    /// Sets whether the defaults act as a schema, if `T` is a generic map such as `serde_json::Value`. Default: false.
    ///
    /// A value always has the kind of its default. If strict, `null` and a fraction for an integer are refused too, and
    /// [`update`](Manager::update) keeps stored values that the defaults have no field for. For
    /// any other `T`, this has no effect.
    ///
    /// See "Types" in `docs/reference/settings-rules.md`. An empty map or list as a default accepts any entries, and a
    /// write can remove them. The items of a list are compared with the default's items, if those are all of one kind.
    /// If strict, the values in an item are checked too, its names get the defaults' spelling, and `null` for a list is
    /// an empty list.
    pub fn strict(self, strict: bool) -> Self {
        self.set_up(|setup| setup.strict = strict)
    }

    /// Sets whether a program starts with the configuration that it has accepted last, if it refuses the current one in
    /// etcd. Default: false, so that it fails to start.
    ///
    /// This concerns the first read and [`Manager::start_watch`]. It needs a client with a
    /// `ClientConfig::cache_dir`. See "Rolling out a change" in `docs/rollout.md`.
    ///
    /// A source in etcd with a value that is not valid YAML gets its last accepted document too, while the other
    /// sources load as usual. A file with invalid YAML still fails the start.
    ///
    /// A configuration counts as accepted when its change handlers have returned. The client need not be lazy. A later
    /// read reports that the configuration in etcd is refused.
    pub fn start_with_last_accepted(self, enabled: bool) -> Self {
        self.set_up(|setup| setup.start_with_last_accepted = enabled)
    }

    /// Sets whether the manager reports what became of each change, for `gocore-etcd config status` and `--wait`.
    /// Default: false.
    ///
    /// While it [watches](Manager::start_watch), it keeps one report in etcd for each of its sources there. All have
    /// the same state, because the sources are validated together. A path counts as unknown if `T` serializes no field
    /// for it, or with a generic map if the defaults have none. See "Rolling out a change" in `docs/rollout.md`.
    ///
    /// Close the client before the program exits, also at SIGTERM. Otherwise, and if the
    /// manager is dropped by a panic, the program counts as crashed.
    ///
    /// Each report has a lease, and costs one Raft proposal for each change of its document or state, and two at its
    /// end. It never delays a configuration. It is removed when the watch ends or the client is closed. If etcd has
    /// answered its read, `start_watch` waits for up to a second until the first report is written. As with a lock,
    /// `close` fails if it cannot remove the report.
    pub fn report(self, report: bool) -> Self {
        self.set_up(|setup| setup.report = report)
    }

    /// Sets whether [reports](Self::report) also have the text of the refusal, or of the handler's failure. Default:
    /// false, because such a text may contain a secret. Setting it also enables reports. Without it, a report only says
    /// which kind a value of a generic map must have.
    pub fn report_reasons(self, enabled: bool) -> Self {
        self.set_up(|setup| setup.report_reasons = enabled)
    }

    /// Sets a function that refuses a configuration by returning the reason. It must return quickly, because it is
    /// called whenever a configuration is read or written. Errors quote the reason, so keep secrets out of it.
    pub fn validate<E>(mut self, validator: impl Fn(&T) -> Result<(), E> + Send + Sync + 'static) -> Self
    where
        E: Into<Box<dyn StdError + Send + Sync>>,
    {
        self.validator = Some(Arc::new(move |value| validator(value).map_err(Into::into)));
        self.set_up(|_| {})
    }

    fn set_up(mut self, set: impl FnOnce(&mut Setup)) -> Self {
        set(&mut self.setup);
        if let Some(Ok(earlier)) = self.engine.take() {
            earlier.stop_watch();
            self.previous_engine = Some(earlier);
        }
        self
    }
}
