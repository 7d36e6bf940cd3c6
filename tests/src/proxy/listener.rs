//! The listening socket of a proxy. It accepts connections, refuses them, or ignores their SYN.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io;
use std::net::{SocketAddr, TcpStream as BlockingStream};
use std::os::fd::AsRawFd;
use std::sync::{Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};

use crate::port::Port;

const BACKLOG: libc::c_int = 1024;

pub(super) struct Listener {
    port: Port,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Present while the port listens.
    listener: Option<TcpListener>,
    /// The port listens, but SYNs are ignored.
    ignores_syn: bool,
    /// Our own connection, which fills the accept queue while SYNs are ignored.
    filler: Option<BlockingStream>,
    /// The local addresses of earlier `filler` connections. They are still in the accept queue and must be skipped.
    old_fillers: Vec<SocketAddr>,
    /// Connections that were established before the socket was closed.
    established: VecDeque<(TcpStream, SocketAddr)>,
    /// The task that waits in [`Listener::next`].
    waker: Option<Waker>,
    is_closed: bool,
}

impl Listener {
    /// Starts to listen. Like all methods that change the socket, this must be called in the context of a tokio
    /// runtime.
    pub(super) fn open() -> io::Result<Listener> {
        let listener = Listener { port: Port::reserve()?, state: Mutex::default() };
        listener.accept()?;
        Ok(listener)
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.port.address()
    }

    /// Accepts connections from now on.
    pub(super) fn accept(&self) -> io::Result<()> {
        let mut state = self.state();
        state.ignores_syn = false;
        if let Some(filler) = state.filler.take() {
            state.old_fillers.extend(filler.local_addr());
        }
        match &state.listener {
            Some(listener) => set_backlog(listener, BACKLOG)?,
            None => state.listener = Some(self.port.listen()?),
        }
        state.wake();
        Ok(())
    }

    /// Refuses connections from now on: the port does not listen, so the kernel answers with a reset.
    pub(super) fn refuse(&self) -> io::Result<()> {
        let mut state = self.state();
        if let Some(listener) = state.listener.take() {
            // Connections in the accept queue were established before, so they must still be served.
            let listener = listener.into_std()?;
            while let (false, Ok((stream, from))) = (state.ignores_syn, listener.accept()) {
                stream.set_nonblocking(true)?;
                state.established.push_back((TcpStream::from_std(stream)?, from));
            }
            stop_listening(&listener)?;
        }
        state.ignores_syn = false;
        state.filler = None;
        state.old_fillers.clear();
        state.wake();
        Ok(())
    }

    /// Ignores connections from now on: with a full accept queue, Linux drops each SYN, and the client hangs.
    pub(super) fn ignore_syn(&self) -> io::Result<()> {
        let mut state = self.state();
        if state.ignores_syn {
            return Ok(());
        }
        state.ignores_syn = true;
        if state.listener.is_none() {
            state.listener = Some(self.port.listen()?);
        }
        if let Some(listener) = &state.listener {
            // A queue of length 0 takes one connection. If ours is not accepted, another one fills the queue, which has
            // the same effect.
            set_backlog(listener, 0)?;
            state.filler = BlockingStream::connect_timeout(&self.address(), Duration::from_millis(20)).ok();
        }
        Ok(())
    }

    /// Closes the socket permanently. [`next`](Listener::next) then returns None.
    pub(super) fn close(&self) {
        let mut state = self.state();
        state.listener = None;
        state.is_closed = true;
        state.wake();
    }

    /// Waits for the next accepted connection.
    pub(super) async fn next(&self) -> Option<(TcpStream, SocketAddr)> {
        poll_fn(|cx| self.poll_next(cx)).await
    }

    fn poll_next(&self, cx: &mut Context<'_>) -> Poll<Option<(TcpStream, SocketAddr)>> {
        let mut state = self.state();
        state.waker = Some(cx.waker().clone());
        if state.is_closed {
            return Poll::Ready(None);
        }
        if let Some(established) = state.established.pop_front() {
            return Poll::Ready(Some(established));
        }
        while let (Some(listener), false) = (&state.listener, state.ignores_syn) {
            match listener.poll_accept(cx) {
                Poll::Pending => break,
                Poll::Ready(Ok((_, from))) if state.old_fillers.contains(&from) => {
                    state.old_fillers.retain(|filler| *filler != from);
                }
                Poll::Ready(Ok(connection)) => return Poll::Ready(Some(connection)),
                // The client has closed the connection before it was accepted.
                Poll::Ready(Err(_)) => {}
            }
        }
        Poll::Pending
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }
}

impl State {
    fn wake(&mut self) {
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }
}

/// Stops listening at once. Closing the socket is not enough: a process that another test starts at this moment holds a
/// copy of the descriptor between fork and exec, and the kernel would continue to accept connections for it.
fn stop_listening(listener: &std::net::TcpListener) -> io::Result<()> {
    // SAFETY: plain system call on a descriptor that `listener` keeps open.
    match unsafe { libc::shutdown(listener.as_raw_fd(), libc::SHUT_RDWR) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Changes the length of the accept queue. Calling `listen` again does that.
fn set_backlog(listener: &TcpListener, backlog: libc::c_int) -> io::Result<()> {
    // SAFETY: plain system call on a descriptor that `listener` keeps open.
    match unsafe { libc::listen(listener.as_raw_fd(), backlog) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}
