//! For the program gocore-etcd: why an instance is not listed.

use super::Registration;
pub use crate::transport::Obstacle;

/// Why the instance may not be listed although it should be. None if it is listed, is not wanted, or was taken over.
pub fn why_missing(registration: &Registration) -> Option<Obstacle> {
    registration.0.publisher().why_missing()
}
