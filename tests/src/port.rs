//! Reserved loopback ports on which the harness itself can listen.

use std::io;

use tokio::net::TcpListener;

pub(crate) use crate::launch::Port;
use crate::launch::bind;

impl Port {
    pub(crate) fn number(&self) -> u16 {
        self.address().port()
    }

    /// Listens on the port. Must be called in the context of a tokio runtime.
    pub(crate) fn listen(&self) -> io::Result<TcpListener> {
        bind(self.number())?.listen(1024)
    }
}

/// A free loopback port for a program that a test starts. On Linux, it stays free while the second value exists.
///
/// # Panics
/// If there is none.
pub fn free_port() -> (u16, impl Sized) {
    let port = Port::reserve().expect("a free port");
    (port.number(), port)
}
