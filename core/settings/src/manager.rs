//! The configuration manager: a program's configuration as a type of its own, loaded from a file, from etcd, or from
//! both.
//!
//! # Layout
//! A module uses only those above it, which `cargo xtask check` enforces.
//! - `merge`: makes one tree of several
//! - `fields`: what environment variables and flags can set
//! - `setup`: the manager's options
//! - `layers`: what is known of each source, and the active configuration
//! - `mistakes`: explains probable mistakes
//! - `write`: what a write changes
//! - `engine`: loads, accepts, saves, watches and reports, for all languages
//! - `typed` and this file: the manager for Rust types

mod engine;
mod fields;
mod layers;
mod merge;
mod mistakes;
mod setup;
mod typed;
mod write;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::marker::PhantomData;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use self::typed::typed_engine::{TypedEngine, Validator};
use self::typed::typed_value::Defaults;
use super::ser::ToValue;
use common::error::{Error, ErrorExt, Result};

pub use self::engine::candidate::Candidate;
pub use self::engine::changes::{Change, Changes, LazyDocument};
pub use self::engine::reporting::ReportGuard;
pub use self::engine::sources_watch::Watch;
pub use self::engine::steps::Step;
pub use self::engine::{Engine, Snapshot};
pub use self::fields::flags::{Arguments, Flag, FlagOptions};
pub use self::fields::type_names::Shape;
pub use self::fields::{Conversion, Field, Kind};
pub use self::setup::{Class, SavedDefaults, Setup};
pub use self::typed::builder::{Ready, Unread};
pub use self::typed::typed_changes::ManagerChanges;
pub use self::write::assignment::Assignment;
pub use self::write::attempt::Attempt;

/// A program's configuration, as a type `T` of its own.
///
/// [`without_defaults`](Self::without_defaults) takes any type that is `Deserialize`. [`new`](Self::new) takes a value
/// with the defaults, whose type is `Serialize` too, and adds flags and [`update`](Self::update).
///
/// By default the configuration is stored in [a file](Self::path); [`source`](Self::source) stores it in
/// etcd or elsewhere. This source is the base. Overlays are read-only sources that are merged on top of it: for
/// example, a file per machine can be the base, with an overlay of values in etcd that apply to all machines. Each
/// field has its value from the first of these layers that contains one: overrides, [flags](Self::parse_args),
/// environment variables, overlays (the last one first), the base, the defaults.
///
/// Names match without regard to case, and those of fields also without regard to `_` and `-`. See "Names" in
/// `docs/reference/settings-rules.md`. Keys that serde does not describe (around `flatten` and tagged enums) match like
/// those of environment variables. In a program without a type and without defaults, `annmarie` overrides `ann-marie`;
/// that does not apply to the paths of writes. A warning names two entries from different layers that differ in `_` and
/// `-`, but not in their letters and numbers.
///
/// A file that sets one field twice, as `max_conns` and `max-conns`, or as `db.port` and `db: {port: …}`, is refused
/// with both lines. A program without a type gets both `HTTP_PROXY` and `http_proxy`, with a warning. A value in etcd
/// with text that is not read, such as an unknown tag, is refused if the program has a field or a default for it.
///
/// In other sources, all spellings of a section are one section. Of a value that is stored twice, the program's
/// spelling applies, or else the first. Writes change that one, and are refused if the type reads another. `unset` of
/// it removes both, and `unset` of the other only that one. If the other is in a section such as `webhook` beside
/// `web_hook`, with names that the program does not declare, it may be another program's: then it must be unset first.
/// A program without a type gets another spelling as a name of its own, unless it is a section that has a name in
/// common with the default's.
///
/// Names that no field takes are ignored in silence, because a file may have sections for other programs. But such a
/// name gets a warning if it may have slipped: a field one level above or below has it, the file does not set that
/// field, and the value fits there. A section fits if it has a name of that field's default, or the default has none.
///
/// Two layers may use different aliases of a field, but one
/// layer cannot have both. So change a value that is stored under an alias with [`set`](Self::set) and that alias.
///
/// A read stores nothing. A program starts only when it has reached every source that it names. A configuration that
/// cannot be read, or that [`validate`](Self::validate) refuses, never replaces the active one.
///
/// The methods that take `self` configure the manager before its first use. Nothing is read or sent before
/// [`read`](Self::read), a write or [`start_watch`](Self::start_watch), which need a tokio runtime.
///
/// A map is combined from all layers, entry by entry. So an entry of the defaults can be changed, but not removed.
/// `tls: null` disables an optional section, and `tls:` with nothing after it changes nothing. Where the defaults have
/// one variant of an enum, a layer can choose another one. The default variant's values then do not apply, except
/// inside `#[serde(flatten)]`, where fields of the same name keep them.
///
/// # Names with dots
/// Give each entry of a map one spelling in all layers, and quote names with dots in paths. See "Names with dots" in
/// `docs/reference/settings-rules.md`.
///
/// A value of a higher layer overrides the value with the same full path, and a map in a file replaces a plain value.
/// A map in etcd is refused there, unless the type declares it, or the value is null or empty. `unset` the path that
/// the refusal names before you set it with quotes.
///
/// A new name with dots may also be a path. These cases are ambiguous. They are about the entries of a field
/// `sites: dict[str, Site]`, in Python's notation:
///
/// | lower layer | higher layer | result | what to write instead |
/// |---|---|---|---|
/// | `shop: {port: 1}` | `shop.eu.port: 2` or `shop.eu: {}` | `eu` becomes a part of `shop`, and a type ignores `eu` | `shop: {port: 1}` and `shop.eu: {port: 2}` in the lower layer |
/// | `example.com.au: {port: 1}` | `example.com: {}` in etcd | it is ignored | both names in the lower layer |
/// | `shop.eu: {port: 1}` | a new `shop.auth.internal`, where `Site` has a section `auth` | a site `shop` | the quoted name: `sites."shop.auth.internal".port` |
/// | any sites | a map under the key `example.com.retry` in a file, where the field `retry` is an integer or a section | a site `example.com.retry` | the name as its own key: `"example.com": {retry: …}` |
/// | `example.com: {port: 1}` | `example: {}`, which `unset sites.example.org` leaves in a file, or which a custom source passes on | a site `example` beside `example.com` | remove the empty map |
///
/// If Go, `etcdctl` or a path without quotes has stored `levels.db.engine`, a `set` of `levels.db` replaces it.
///
/// A manager validates and activates a write as etcd will return it, unless a custom source wraps etcd.
/// The command line has no type, so it cannot check that.
///
/// With pydantic, quote a name with dots if its value is a `ByteSize`, has a validator that raises for a map, or is a
/// union that also takes a map.
///
/// An overlay must set a list as a whole: a key such as `servers.1.port` in etcd is refused.
///
/// # Examples
#[cfg_attr(not(doctest), doc = include_str!("examples/manager.md"))]
#[must_use = "the watch of a manager ends when it is dropped"]
pub struct Manager<T, State = Ready> {
    setup: Setup,
    defaults: Option<Defaults<T>>,
    validator: Option<Validator<T>>,
    engine: OnceLock<Result<Arc<TypedEngine<T>>>>,
    /// The engine before the last change of the setup, whose flags still apply.
    previous_engine: Option<Arc<TypedEngine<T>>>,
    state: PhantomData<State>,
}

impl<T: DeserializeOwned + Send + Sync + 'static> Manager<T> {
    /// Takes the flags of the configuration out of command-line arguments. Returns the other arguments and a help text.
    ///
    /// Each value of the defaults has a flag, such as `--server.max-conns 10` or `--server.max-conns=10` for the field
    /// `server.max_conns`. A boolean needs no value: `--debug`, `--debug=false`. One whose default is `None` also takes
    /// `--debug false`. Lists and maps are written in YAML. Nothing after `--` is a flag. From the next
    /// [`read`](Self::read) on, the flags that were given take precedence over everything but overrides. They are never
    /// written.
    ///
    /// Flags cannot be abbreviated. A value that the type or the validator refuses is an error of `read`, which names
    /// the flag but not the value. The help shows `DURATION` if a default has the form `1m30s`; with a generic map,
    /// such a flag is checked only if the manager is [strict](Self::strict).
    ///
    /// # Errors
    /// InvalidArgument with the name of the flag, if its value is missing or has another type than the default; no flag
    /// is set then. InvalidArgument if `options` name a path that the defaults do not have. Unsupported without
    /// defaults.
    pub fn parse_args<A: AsRef<OsStr>>(
        &self,
        args: impl IntoIterator<Item = A>,
        options: &FlagOptions,
    ) -> Result<Arguments<A>> {
        self.engine()?.defaults("config.flags")?;
        self.engine()?.untyped().parse_args(args, options)
    }

    /// The active configuration, or the defaults if none was read yet. Never waits.
    pub fn get(&self) -> Arc<T> {
        let active = self.engine.get().and_then(|engine| engine.as_ref().ok()?.get());
        active.or_else(|| self.initial()).expect("a manager is Ready only with defaults or after a load")
    }

    /// Where each value of the active configuration comes from. The keys are paths as for [`set`](Self::set); a list is
    /// one value. Each has `default`, the name of a source, of a variable or of a flag, or `override`. Never waits.
    ///
    /// Names that no field takes are listed too. [Without defaults](Self::without_defaults), a field that no layer sets
    /// is not.
    pub fn origins(&self) -> BTreeMap<String, String> {
        self.engine().map(|engine| engine.untyped().origins()).unwrap_or_default()
    }

    /// The configuration until the present engine has read one.
    fn initial(&self) -> Option<Arc<T>> {
        let defaults = self.defaults.as_ref().map(|defaults| Arc::clone(&defaults.value));
        defaults.or_else(|| self.previous_engine.as_ref()?.get())
    }

    /// Reads the configuration from all sources and activates it. Calls the handlers if it has changed.
    ///
    /// A source in etcd in which nothing is stored is empty. One that cannot be reached fails the read, unless it is
    /// [optional](super::Source::is_optional), or an overlay that has answered before. Then its last known values are
    /// used, if any, and [`last_error`](Self::last_error) reports the error, unless a watch will report its changes.
    /// The call waits for a source as long as its timeout allows
    /// (`EtcdSource::with_timeout`).
    ///
    /// If a source was deleted or truncated, this waits a second, in case somebody is writing it, before its values
    /// are dropped.
    ///
    /// # Errors
    /// After an error, the active configuration stays.
    /// - Malformed: a source cannot be read (the error names the place), or the configuration was refused.
    /// - NotFound: a file that the program has named is missing, and is not optional.
    /// - InvalidArgument: this manager's name, its options, its defaults or an environment variable is invalid.
    /// - The errors of the sources.
    ///
    /// # Cancel safety
    /// Safe. With [`save_defaults`](Self::save_defaults), they may have been saved.
    pub async fn read(&self) -> Result<Arc<T>> {
        self.engine()?.read().await.map(|()| self.get())
    }

    /// As [`read`](Self::read), but waits until the sources that it needs can be reached. `tokio::time::timeout` limits
    /// that.
    ///
    /// # Errors
    /// Those of [`read`](Self::read), except that of a source that cannot be reached.
    ///
    /// # Cancel safety
    /// As for [`read`](Self::read).
    pub async fn read_when_available(&self) -> Result<Arc<T>> {
        self.engine()?.read_when_available().await.map(|()| self.get())
    }

    /// Changes one value of the base, after validating the result, and returns the active configuration. Calls the
    /// handlers if that has changed.
    ///
    /// `path` is written as for [`Document::get`](super::Document::get), and its names match as those of the layers do.
    /// The value replaces what the base has there, also a whole map or list; maps are still merged with the other
    /// layers. The index after the last item of a list adds one. To change an item of a list that only the defaults
    /// have, that list is stored.
    ///
    /// A section may be a changed copy of the active one. The values that the program has at the same path from a
    /// higher layer are left out, with a warning: to store one, set it by its own path. An overlay's former value
    /// counts too, while a layer sets that path. A whole struct keeps the stored fields that its type lacks. An item
    /// of a list with other strings or another name replaces the stored one. See "Writes" in
    /// docs/reference/settings-rules.md.
    ///
    /// If `db` is a field, a stored key `db.port` is a part of that section. Setting `db` gives the key its new value,
    /// or removes it if the new section has no `port`. Unsetting `db` removes it too. Neither removes a map that the
    /// defaults lack and that the type reads as a part of the section, such as `shop.eu: {…}` beside `shop`, because it
    /// may be meant as an entry of its own. They fail with InvalidArgument instead.
    ///
    /// What is stored need not be valid, so this can repair a refused value if the result is valid. If somebody else
    /// saves meanwhile, the new result is validated again. If a higher layer hides the value, it is validated and
    /// stored all the same, and a warning is logged; so it is for a path that matches no field. With etcd, this costs
    /// one load and one transaction.
    ///
    /// The writes of one manager take turns. If one lasts longer than 500 ms, the others begin anyway. So a write
    /// inside the function of an [`update`](Self::update) is delayed by up to that time.
    ///
    /// # Errors
    /// - InvalidArgument: the result was refused, the path leads into a scalar or beyond the end of a list, or a
    ///   section has a higher layer's secret at another path, or a changed list of that layer. Also if it is unknown
    ///   whether an item with fields that `T` lacks is changed or replaced.
    /// - ReadOnly without [`path`](Self::path) and [`source`](Self::source): beside an overlay in etcd, unless the manager
    ///   [saves its defaults](Self::save_defaults).
    /// - Conflict after 100 attempts in which others have saved first.
    /// - NotFound while a watch keeps the values of a deleted base. Store it again, or [`read`](Self::read) first.
    /// - The errors of the base. Malformed if it is not valid YAML.
    ///
    /// The active configuration stays; [`Error::maybe_applied`] says whether the value may be stored.
    ///
    /// # Cancel safety
    /// When the future is dropped, the value may or may not be stored.
    pub async fn set(&self, path: &str, value: impl Serialize) -> Result<Arc<T>> {
        self.set_with_message(path, value, "").await
    }

    /// As [`set`](Self::set), with a message for the history of the base (`EtcdSource::with_history`).
    ///
    /// # Errors
    /// Also InvalidArgument if the message is longer than 1,024 bytes, or if the base has no history.
    pub async fn set_with_message(&self, path: &str, value: impl Serialize, message: &str) -> Result<Arc<T>> {
        let value = value.serialize(ToValue::Stored).map_err(|error| Error::invalid("config.set", "value", error))?;
        self.engine()?.assign(Assignment::new(path, Some(&value), message)).await.map(|()| self.get())
    }

    /// Removes one value from the base, so that its default applies. Otherwise as [`set`](Self::set). The items after
    /// a removed item move up. A setting that the base does not have is left as it is.
    ///
    /// A map stays when its last value is removed. See "Empty maps" in `docs/reference/settings-rules.md`.
    ///
    /// # Errors
    /// Those of [`set`](Self::set). NotFound if neither the base nor the active configuration has this path.
    pub async fn unset(&self, path: &str) -> Result<Arc<T>> {
        self.unset_with_message(path, "").await
    }

    /// As [`unset`](Self::unset), with a message as for [`set_with_message`](Self::set_with_message).
    ///
    /// # Errors
    /// Those of both.
    pub async fn unset_with_message(&self, path: &str, message: &str) -> Result<Arc<T>> {
        self.engine()?.assign(Assignment::new(path, None, message)).await.map(|()| self.get())
    }

    /// Changes the newest configuration: reads it, calls `change` with it, validates the result, and stores the values
    /// that differ in the base. Returns the active configuration. Calls the handlers if that has changed.
    ///
    /// Make the result from the argument of `change`: an older copy overwrites what others have changed since. See
    /// "Changing settings" in `docs/settings.md`. The stored configuration must be valid. To repair one value, use
    /// [`set`](Self::set); for several, the source's `save`.
    ///
    /// If somebody else saves meanwhile, the same changes are applied to their document, and the result is validated
    /// again. If they have changed one of the same values, `change` is called again. So an update does not get through
    /// while others save more often than one validation takes. If they have removed or replaced a section, a change of
    /// a field that was not stored there can add that section again.
    ///
    /// The first call of `change` may get a configuration from the client's cache (`ClientConfig::cache_dir`).
    /// The update still needs etcd, also if it changes nothing, and starts again if etcd has another document.
    ///
    /// Values from overrides, environment variables and overlays still take precedence. Stored values for which `T` has
    /// no field are kept. The change of a field with `skip_serializing` cannot be seen, and is not stored: each write
    /// logs a warning that names such fields, except inside `flatten`, enums with a tag and lists. Use `set` for them.
    ///
    /// If `T` is only a map, such as `serde_json::Value`, `change` also gets the values of other programs. A result
    /// that lacks a stored value without a default is refused, unless the manager is [`strict`](Self::strict), which
    /// keeps it. Remove it with [`unset`](Self::unset).
    ///
    /// The spelling of stored names stays; a write is refused if it adds the stored spelling of a name beside the one
    /// that the program has read. A new integer of more than 64 bits is refused: write it as a string.
    ///
    /// # Values of other layers
    /// Values from overrides, flags, the environment or overlays are not copied into the base:
    ///
    /// - Such a value that is unchanged and in its place is not stored.
    /// - A present or former secret of such a layer, or of a default that is never saved, is refused under the same
    ///   key, as in a copied section; a URL or connection string with a password under any key. A secret is recognized
    ///   by a key that ends with a word such as `password`, `token` or `api_key`, by a map such as `secrets`, or by its
    ///   type. A number is no secret, nor is a URL without user information.
    /// - An entry that is missing or null, where such a layer has one, is removed from the base only.
    ///
    /// Any other value counts as the program's own change and is stored, also one that was computed from a secret. If a
    /// higher layer sets it too, the stored value applies only to programs without that layer, and a warning names it.
    ///
    /// # Lists
    /// A list is stored as one value. An item keeps the fields that the program does not know while it is unchanged, or
    /// keeps its stored `id` or `name`. See "Writes" in `docs/reference/settings-rules.md`.
    ///
    /// The write is refused if an item with unknown fields changes in another way, or disappears while a new one
    /// appears, because they may be the same item. [`set`](Self::set) the field by its path, or remove the item first.
    /// It is also refused if such an item moves to another list, if the program's type has sorted such items or
    /// filtered out any, or if it removes one of two items that differ only in unknown fields.
    ///
    /// If the type converts the strings or numbers of a list, and the write removes or changes a converted one, the
    /// others are stored as converted. So do not let a validator put secrets into them. A program without a string
    /// default cannot choose between items with the same value, such as `1.1` and `1.10`, or two integers beyond 64
    /// bits that round to the same float: declare these as strings.
    ///
    /// If a list comes from a higher layer or is a secret of the defaults, the write is refused if the new list has a
    /// string or number from there that is not stored already, or lacks a stored item that this layer hides. Change the
    /// list where it is set. A source's own `save` stores whatever it is given.
    ///
    /// # Errors
    /// - Those of [`read`](Self::read).
    /// - Conflict after 100 attempts in which others have saved first.
    /// - InvalidArgument when the configuration was refused, or when it omits an entry that the defaults have: the
    ///   default would apply again. Also when it would store a secret of another layer, or when a changed list would
    ///   store values of another layer, or lose stored items or fields that `T` has not read. Also when a map lacks a
    ///   stored value without a default.
    /// - NotFound while a watch keeps the values of a deleted base, as for [`set`](Self::set).
    /// - Unsupported for a manager without defaults.
    /// - The errors of the base.
    ///
    /// The active configuration stays; [`Error::maybe_applied`] says whether the new one may be stored.
    ///
    /// # Cancel safety
    /// When the future is dropped, the configuration may or may not be stored.
    pub async fn update(&self, change: impl FnMut(&T) -> T) -> Result<Arc<T>> {
        self.engine()?.update(change).await.map(|()| self.get())
    }

    /// Calls `handler` with the old and the new configuration whenever a value changes that `T` reads. Handlers are
    /// called one at a time, on the task that has read or written the configuration, or on one that is already calling
    /// handlers. They must return quickly. After a panic in a handler, the other handlers are still called, and the
    /// configuration stays active. [`on_error`](Self::on_error) and [`last_error`](Self::last_error) report the panic.
    pub fn on_change(&self, handler: impl Fn(&T, &T) + Send + Sync + 'static) {
        if let Ok(engine) = self.engine() {
            engine.on_change(handler);
        }
    }

    /// As [`on_change`](Self::on_change), for a handler that awaits, and that may fail. It runs in a task of its own,
    /// until the manager is dropped or reset, which cancels a call in progress. A slow handler gets several changes as
    /// one. A [report](Self::report) waits for it. An error counts as a panic does; it is quoted, so keep secrets out
    /// of it.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    ///
    /// # Examples
    #[cfg_attr(not(doctest), doc = include_str!("examples/on_change_async.md"))]
    pub fn on_change_async<F>(&self, handler: impl FnMut(Arc<T>, Arc<T>) -> F + Send + 'static)
    where
        F: Future<Output = Result<(), Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        if let Ok(engine) = self.engine() {
            engine.on_change_async(handler);
        }
    }

    /// The changes for which [handlers](Self::on_change) are called, for a task that awaits them. Each call returns an
    /// independent subscription. A [report](Self::report) does not wait for that task.
    pub fn changes(&self) -> ManagerChanges<T> {
        match self.engine() {
            Ok(engine) => engine.changes(),
            Err(_) => ManagerChanges::new(tokio::sync::watch::channel(self.initial()).1),
        }
    }

    /// Calls `handler` with each error that occurs while the configuration is watched: a source cannot be read, or a
    /// configuration was refused. It is not called for errors that [`read`](Self::read) and the writes
    /// return. It is also called when a change handler has failed.
    pub fn on_error(&self, handler: impl Fn(&Error) + Send + Sync + 'static) {
        if let Ok(engine) = self.engine() {
            engine.on_error(Arc::new(handler));
        }
    }

    /// [Reads](Self::read) the configuration and then watches all its sources, until [`stop_watch`](Self::stop_watch)
    /// is called or this manager is dropped. No change between the two is missed. A second call starts the watch again.
    ///
    /// The watch and its handlers run on the runtime of this call. While that runtime is blocked, the configuration is
    /// not updated, and [`age`](Self::age) does not show it.
    ///
    /// For a deleted source, see "When something fails" in `docs/settings.md`.
    ///
    /// After etcd was restored from a backup without raising its revision, the watch can keep a wrong configuration
    /// until the next [`read`](Self::read), while [`age`](Self::age) is zero. See "No missed changes" in
    /// `docs/guarantees.md`.
    ///
    /// # Errors
    /// Those of [`read`](Self::read); Unsupported when no source can be watched. If a source cannot be reached, which
    /// is a [retryable](Error::is_retryable) error, the watch has started, and the stored configuration applies as soon
    /// as all can be read. After another error, a previous watch continues.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn start_watch(&self) -> Result<()> {
        self.engine()?.start_watch(false).await
    }

    /// As [`start_watch`](Self::start_watch), but waits until the sources that it needs can be reached.
    ///
    /// # Errors
    /// Those of [`start_watch`](Self::start_watch) that are not retryable.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn start_watch_when_available(&self) -> Result<()> {
        self.engine()?.start_watch(true).await
    }

    /// Stops watching. A handler that is running may still finish.
    pub fn stop_watch(&self) {
        if let Some(Ok(engine)) = self.engine.get() {
            engine.stop_watch();
        }
    }

    /// Returns to the initial state: stops watching, removes the handlers, and applies the defaults. Without
    /// defaults, the active configuration stays. Does not change what is stored.
    pub fn reset(&self) {
        if let Some(Ok(engine)) = self.engine.get() {
            engine.reset();
        }
    }

    /// Why the active configuration may not be the newest: the newest was refused, a source cannot be read, or a
    /// watched source has had no connection for some seconds. Also the failure of a change handler, until another
    /// configuration is active. None otherwise.
    pub fn last_error(&self) -> Option<Error> {
        self.engine().map_or_else(Some, |engine| engine.untyped().last_error())
    }

    /// How long the active configuration may have been out of date. Zero while all sources are watched and can be read,
    /// and the newest configuration was accepted; None before the base was read. With a source in etcd, it also grows
    /// while the process or the client's runtime does not run, as `ServiceView::age` does.
    /// It does not show that with only a file, or if only the runtime of [`start_watch`](Self::start_watch) is blocked.
    pub fn age(&self) -> Option<Duration> {
        self.engine().ok()?.untyped().age()
    }

    fn engine(&self) -> Result<&Arc<TypedEngine<T>>> {
        let create_engine = || {
            let engine =
                TypedEngine::new(self.setup.clone(), self.defaults.clone(), self.validator.clone(), self.initial())?;
            if let Some(earlier) = &self.previous_engine {
                engine.untyped().inherit_flags(earlier.untyped());
            }
            Ok(Arc::new(engine))
        };
        self.engine.get_or_init(create_engine).as_ref().map_err(Error::clone)
    }
}

impl<T, State> Drop for Manager<T, State> {
    fn drop(&mut self) {
        if let Some(Ok(engine)) = self.engine.get() {
            engine.stop_watch();
        }
    }
}

impl<T, State> std::fmt::Debug for Manager<T, State> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Manager").field("name", &self.setup.name).finish_non_exhaustive()
    }
}

/// Whether the stored forms of two configurations, or of two parts of them, differ.
///
#[cfg_attr(not(doctest), doc = include_str!("examples/changed.md"))]
pub fn changed<T: Serialize + ?Sized>(old: &T, new: &T) -> bool {
    match (old.serialize(ToValue::Stored), new.serialize(ToValue::Stored)) {
        (Ok(old), Ok(new)) => old != new,
        _ => true,
    }
}

#[cfg(test)]
mod tests;
