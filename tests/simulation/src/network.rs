//! The network: connections in memory that are slow, silent or reset when a simulated fault says so.
//!
//! A client reaches a member at the address `m0.client:2379`, so that each pair of a client and a member has a network
//! path of its own.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep_until};

use crate::processor::Processor;
use crate::random;

/// How many bytes may be in transit in one direction before the sender waits.
const MAX_IN_TRANSIT: usize = 1 << 20;

/// The largest packet that passes a path which loses large ones.
const MAX_SMALL_PACKET: usize = 1400;

/// How long a server needs to start processing a request.
const DISPATCH_TIME: Duration = Duration::from_millis(1);

/// Longer than any scenario.
const FOR_EVER: Duration = Duration::from_secs(24 * 3600);

/// Locks the mutex, even if it is poisoned.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The path between one client and one member.
#[derive(Debug, Default)]
pub(crate) struct Path {
    state: Mutex<PathState>,
    /// The member needs a turn of it to read or write anything, also a ping.
    processor: Arc<Processor>,
}

#[derive(Debug, Default)]
struct PathState {
    /// Until when nothing arrives: at the member, at the client.
    silent_until: [Option<Instant>; 2],
    /// Until when no large packet arrives at the client.
    loses_large_packets_until: Option<Instant>,
    /// What becomes of new connections, and until when.
    new_connections: Option<(NewConnections, Instant)>,
    /// How much longer messages take.
    delay: Duration,
    /// How long each byte takes on a connection. Zero for an unlimited bandwidth.
    byte_time: Duration,
    connections: Vec<Weak<Mutex<Wire>>>,
    opened_connections: usize,
}

/// A direction of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    /// From the client to the member.
    ToMember = 0,
    /// From the member to the client.
    ToClient = 1,
}

/// What an outage does to the connections that are open at its beginning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OpenConnections {
    Served,
    Reset,
    /// They are silent until the end, and then deliver what was sent.
    Frozen,
    /// They stay silent for ever, as when the host behind a balancer has died.
    Dead,
}

/// What an outage does to the connections that are made while it lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewConnections {
    Refused,
    /// Their SYN is lost. The kernel sends it again after 1 s, and doubles that pause.
    Unanswered,
    /// They are established, and then fare like the open ones of this kind.
    Accepted(OpenConnections),
}

impl Path {
    /// Begins an outage that lasts until `end`.
    pub(crate) fn begin_outage(&self, open: OpenConnections, new: NewConnections, end: Instant) {
        let mut state = locked(&self.state);
        state.new_connections = Some((new, end));
        state.connections.iter().filter_map(Weak::upgrade).for_each(|wire| Wire::disturb(&wire, open, end));
    }

    fn new_connections(&self) -> Option<(NewConnections, Instant)> {
        locked(&self.state).new_connections.filter(|(_, end)| *end > Instant::now())
    }

    /// Holds back all traffic in this direction until `end`, when it is delivered.
    pub(crate) fn silence(&self, direction: Direction, end: Instant) {
        let until = &mut locked(&self.state).silent_until[direction as usize];
        *until = (*until).max(Some(end));
    }

    /// Holds back each connection from its first large packet to the client until `end`, as TCP does with a wrong MTU.
    pub(crate) fn lose_large_packets(&self, end: Instant) {
        locked(&self.state).loses_large_packets_until = Some(end);
    }

    pub(crate) fn set_delay(&self, delay: Duration) {
        locked(&self.state).delay = delay;
    }

    pub(crate) fn set_byte_time(&self, byte_time: Duration) {
        locked(&self.state).byte_time = byte_time;
    }

    /// How many connections are open, and how many were ever opened.
    pub(crate) fn connections(&self) -> (usize, usize) {
        let state = locked(&self.state);
        (state.connections.iter().filter(|wire| wire.strong_count() == 2).count(), state.opened_connections)
    }

    /// Breaks all connections. What is in transit is lost.
    pub(crate) fn reset(&self) {
        for connection in std::mem::take(&mut locked(&self.state).connections) {
            if let Some(wire) = connection.upgrade() {
                Wire::reset(&wire);
            }
        }
    }

    /// Establishes a connection: the client's end and the member's end.
    pub(crate) async fn connect(self: &Arc<Self>) -> io::Result<(ConnectionEnd, ConnectionEnd)> {
        let mut syn_pause = Duration::from_secs(1);
        while let Some((NewConnections::Unanswered, _)) = self.new_connections() {
            tokio::time::sleep(syn_pause).await;
            syn_pause *= 2;
        }
        // Simulates the TCP handshake: one message in each direction.
        for direction in [Direction::ToMember, Direction::ToClient] {
            let delay = locked(&self.state).delay;
            tokio::time::sleep(delay + random::millis(1..2) / 4).await;
            while let Some(end) = self.silent_until(direction) {
                sleep_until(end).await;
            }
        }
        let wire = Arc::default();
        match self.new_connections() {
            Some((NewConnections::Refused, _)) => return Err(io::ErrorKind::ConnectionRefused.into()),
            Some((NewConnections::Accepted(fate), end)) => Wire::disturb(&wire, fate, end),
            Some((NewConnections::Unanswered, _)) | None => {}
        }
        locked(&self.state).opened_connections += 1;
        locked(&self.state).connections.retain(|connection| connection.strong_count() > 0);
        locked(&self.state).connections.push(Arc::downgrade(&wire));
        let end = |receives| ConnectionEnd { path: Arc::clone(self), wire: Arc::clone(&wire), receives, timer: None };
        Ok((end(Direction::ToClient), end(Direction::ToMember)))
    }

    /// Until when a chunk of this size is held back.
    fn held_until(&self, direction: Direction, size: usize) -> Option<Instant> {
        let is_large = direction == Direction::ToClient && size > MAX_SMALL_PACKET;
        let lost_until = locked(&self.state).loses_large_packets_until.filter(|_| is_large);
        self.silent_until(direction).max(lost_until)
    }

    fn silent_until(&self, direction: Direction) -> Option<Instant> {
        locked(&self.state).silent_until[direction as usize].filter(|end| *end > Instant::now())
    }
}

/// The paths of all clients to one member, by the name of the client, and the processor at their end.
#[derive(Debug, Default)]
pub(crate) struct Paths(Mutex<BTreeMap<String, Arc<Path>>>, Arc<Processor>);

impl Paths {
    pub(crate) fn processor(&self) -> &Processor {
        &self.1
    }

    pub(crate) fn for_client(&self, client: &str) -> Arc<Path> {
        let new = || Arc::new(Path { processor: Arc::clone(&self.1), ..Path::default() });
        Arc::clone(locked(&self.0).entry(client.to_owned()).or_insert_with(new))
    }

    pub(crate) fn all(&self) -> Vec<Arc<Path>> {
        locked(&self.0).values().cloned().collect()
    }
}

/// One connection: what is in transit in both directions.
#[derive(Debug, Default)]
struct Wire {
    pipes: [Pipe; 2],
    is_reset: bool,
    /// Until when nothing arrives at either end.
    silent_until: Option<Instant>,
}

/// One direction of a connection.
#[derive(Debug, Default)]
struct Pipe {
    /// The chunks in transit, each with its arrival time. The last chunk is empty if the sender has closed the stream.
    in_transit: VecDeque<(Instant, Vec<u8>)>,
    bytes_in_transit: usize,
    /// The arrival time of the last chunk that was sent. Later chunks must not overtake it.
    last_arrival: Option<Instant>,
    /// When the receiver last read a chunk, and when that chunk was due to arrive.
    last_read: Option<(Instant, Instant)>,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl Pipe {
    fn close(&mut self) {
        let at = self.last_arrival.unwrap_or_else(Instant::now);
        self.in_transit.push_back((at, Vec::new()));
        self.reader.take().into_iter().chain(self.writer.take()).for_each(Waker::wake);
    }
}

impl Wire {
    fn disturb(wire: &Mutex<Wire>, fate: OpenConnections, end: Instant) {
        match fate {
            OpenConnections::Served => {}
            OpenConnections::Reset => Self::reset(wire),
            OpenConnections::Frozen => locked(wire).silent_until = Some(end),
            OpenConnections::Dead => locked(wire).silent_until = Some(end + FOR_EVER),
        }
    }

    fn reset(wire: &Mutex<Wire>) {
        let mut wire = locked(wire);
        wire.is_reset = true;
        for pipe in &mut wire.pipes {
            pipe.reader.take().into_iter().chain(pipe.writer.take()).for_each(Waker::wake);
        }
    }
}

/// One end of a connection.
#[derive(Debug)]
pub(crate) struct ConnectionEnd {
    path: Arc<Path>,
    wire: Arc<Mutex<Wire>>,
    receives: Direction,
    timer: Option<Pin<Box<Sleep>>>,
}

impl ConnectionEnd {
    fn sends(&self) -> Direction {
        match self.receives {
            Direction::ToMember => Direction::ToClient,
            Direction::ToClient => Direction::ToMember,
        }
    }

    /// Waits until `at`. Ready if it has passed.
    fn poll_until(&mut self, at: Instant, cx: &mut Context<'_>) -> Poll<()> {
        if at <= Instant::now() {
            return Poll::Ready(());
        }
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep_until(at)));
        if timer.deadline() != at {
            timer.as_mut().reset(at);
        }
        timer.as_mut().poll(cx)
    }
}

fn reset_error() -> io::Error {
    io::Error::from(io::ErrorKind::ConnectionReset)
}

impl AsyncRead for ConnectionEnd {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        loop {
            let at = {
                let mut wire = locked(&self.wire);
                if wire.is_reset {
                    return Poll::Ready(Err(reset_error()));
                }
                let silent_until = wire.silent_until;
                let pipe = &mut wire.pipes[self.receives as usize];
                let Some((at, chunk)) = pipe.in_transit.front() else {
                    pipe.reader = Some(cx.waker().clone());
                    return Poll::Pending;
                };
                // What was held back arrives in the order in which it was sent. So a server starts processing a request
                // before it learns that the client has cancelled it.
                let dispatched_at = pipe
                    .last_read
                    .filter(|(_, previous_arrival)| *previous_arrival + DISPATCH_TIME < *at)
                    .map(|(read_at, _)| read_at + DISPATCH_TIME);
                let held_until = self.path.held_until(self.receives, chunk.len()).max(silent_until);
                let at = held_until.max(dispatched_at).unwrap_or(*at).max(*at);
                if at <= Instant::now()
                    && let Some((at, mut bytes)) = pipe.in_transit.pop_front()
                {
                    pipe.last_read = Some((Instant::now(), at));
                    let taken = bytes.len().min(buffer.remaining());
                    buffer.put_slice(&bytes[..taken]);
                    pipe.bytes_in_transit -= taken;
                    if taken < bytes.len() || bytes.is_empty() {
                        pipe.in_transit.push_front((at, bytes.split_off(taken)));
                    }
                    pipe.writer.take().into_iter().for_each(Waker::wake);
                    return Poll::Ready(Ok(()));
                }
                pipe.reader = Some(cx.waker().clone());
                at
            };
            if self.poll_until(at, cx).is_pending() {
                return Poll::Pending;
            }
        }
    }
}

impl AsyncWrite for ConnectionEnd {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let PathState { delay, byte_time, .. } = *locked(&self.path.state);
        let delay = delay + self.path.processor.round();
        let mut wire = locked(&self.wire);
        if wire.is_reset {
            return Poll::Ready(Err(reset_error()));
        }
        let pipe = &mut wire.pipes[self.sends() as usize];
        if pipe.bytes_in_transit > MAX_IN_TRANSIT {
            pipe.writer = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let at = Instant::now() + delay + random::millis(1..4) / 8;
        let at = pipe.last_arrival.map_or(at, |latest| latest.max(at)) + byte_time * bytes.len() as u32;
        pipe.last_arrival = Some(at);
        pipe.bytes_in_transit += bytes.len();
        pipe.in_transit.push_back((at, bytes.to_vec()));
        pipe.reader.take().into_iter().for_each(Waker::wake);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        locked(&self.wire).pipes[self.sends() as usize].close();
        Poll::Ready(Ok(()))
    }
}

impl Drop for ConnectionEnd {
    fn drop(&mut self) {
        locked(&self.wire).pipes.iter_mut().for_each(Pipe::close);
    }
}
