//! etcd's three services as the library itself uses them: keys, leases that are renewed, and watches that resume. The
//! public API for them is in `kv` and `lease`.
//!
//! May use `transport` and `base`.

pub(crate) mod kv_client;
pub(crate) mod lease_client;
pub(crate) mod watch;
