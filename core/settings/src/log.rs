//! The log of this crate.

/// As `tracing::event!`, with the target under which programs see the module, such as `gocore_etcd_core::config::file`.
/// Log filters and Python's loggers have these names.
macro_rules! log {
    ($level:ident, $($event:tt)+) => {{
        const MODULE: &str = module_path!().split_at(env!("CARGO_CRATE_NAME").len()).1;
        const TARGET: &str = constcat::concat!("gocore_etcd_core::config", MODULE);
        tracing::event!(target: TARGET, tracing::Level::$level, $($event)+)
    }};
}
