//! The change and error handlers of a Rust program.

use std::any::Any;
use std::error::Error as StdError;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::sync::watch;
use tokio_util::sync::DropGuard;

use crate::manager::engine::changes::{Changes, LazyDocument};
use common::error::{Error, panic_message, with_causes};

/// None until a configuration without defaults is loaded, and after its reset.
pub(super) type Active<T> = Option<Arc<T>>;
/// The same inside the engine, which is then compiled once for all types of a program.
pub(super) type AnyActive = Option<Arc<dyn Any + Send + Sync>>;

/// A configuration that an engine for `T` has returned.
pub(super) fn typed<T: Send + Sync + 'static>(active: AnyActive) -> Active<T> {
    active.map(|active| active.downcast().expect("an engine has values of one type"))
}
pub(super) type ErrorHandler = Arc<dyn Fn(&Error) + Send + Sync>;
type ChangeHandler<T> = Arc<dyn Fn(&T, &T) + Send + Sync>;

pub(super) struct Handlers<T> {
    pub(super) change: Vec<ChangeHandler<T>>,
    /// Ends the tasks of the handlers that await.
    pub(super) tasks: Vec<DropGuard>,
    pub(super) error: Vec<ErrorHandler>,
    /// The `old` of the first change, if there are no defaults.
    pub(super) initial: Active<T>,
    /// The configuration of the last change, for those who await changes.
    pub(super) latest: watch::Sender<Active<T>>,
}

impl<T> Handlers<T> {
    pub(super) fn none(initial: Active<T>) -> Self {
        let latest = watch::Sender::new(initial.clone());
        Self { change: Vec::new(), tasks: Vec::new(), error: Vec::new(), initial, latest }
    }
}

/// Awaits a handler for each change, until the manager is reset. `failed` gets the change and the reason of each
/// failure.
pub(super) async fn run_async<T: Send + Sync + 'static, F>(
    mut changes: Changes<AnyActive>,
    initial: Active<T>,
    mut handler: impl FnMut(Arc<T>, Arc<T>) -> F,
    failed: impl Fn(&[LazyDocument<AnyActive>; 2], &str),
) where
    F: Future<Output = Result<(), Box<dyn StdError + Send + Sync>>>,
{
    while let Some(change) = changes.next().await {
        let (Some(old), Some(new)) = (typed(change.old).or(initial.clone()), typed(change.new)) else { continue };
        let why = match AssertUnwindSafe(async { handler(old, new).await }).catch_unwind().await {
            Ok(Ok(())) => continue,
            Ok(Err(error)) => with_causes(&*error),
            Err(panic) => format!("it panicked: {}", panic_message(&*panic)),
        };
        failed(&change.documents, &why);
    }
}

/// Calls a handler, and returns the message of its panic, if there is one.
pub(super) fn call_catching_panic(handler: impl FnOnce()) -> Option<String> {
    let panic = catch_unwind(AssertUnwindSafe(handler)).err()?;
    log!(ERROR, "a handler of the configuration panicked; the others are still called");
    Some(panic_message(&*panic).to_owned())
}
