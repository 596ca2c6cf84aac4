//! HTTP/2 connections that requests to one endpoint share.

use std::cell::Cell;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::endpoint::Endpoint;
use super::tls::ClientConfigs;
use crate::http2::Link;

/// Requests on one connection at most, also when the endpoint allows more: past it another is opened, so that one
/// connection's flow control and one lost packet hold up so many.
pub(super) const STREAMS_MAX: usize = 100;

/// The window that a connection must have left for a request with a body of this or an unknown size, bytes.
pub(super) const WINDOW_BYTES_MIN: u64 = 16 * 1024;

/// Connections that requests to one endpoint share.
#[derive(Default)]
pub(super) struct SharedConnections {
    pub(super) connections: Vec<SharedConnection>,
    /// Held while one is opened: requests that come meanwhile wait for it instead of opening theirs.
    pub(super) opening: Rc<tokio::sync::Mutex<()>>,
    /// How many could not be opened.
    pub(super) failed: u64,
}

#[derive(Clone)]
pub(super) struct SharedConnection {
    /// `None` without TLS.
    pub(super) tls: Option<Arc<ClientConfigs>>,
    pub(super) streams: Rc<Streams>,
}

/// Requests on one connection. The connection ends when this is dropped.
pub(super) struct Streams {
    pub(super) in_flight: Cell<usize>,
    last_used: Cell<Instant>,
    /// The window of the connection at the last sweep.
    swept_window: Cell<i64>,
    pub(super) link: Rc<Link>,
    peer: Option<IpAddr>,
}

impl Streams {
    pub(super) fn new(link: Rc<Link>, peer: Option<IpAddr>) -> Rc<Self> {
        Rc::new(Self {
            in_flight: Cell::new(0),
            last_used: Cell::new(Instant::now()),
            swept_window: Cell::new(link.send_window()),
            link,
            peer,
        })
    }

    /// Whether the window is too small for uploads, and has not changed since the last call. Some endpoints never return the window
    /// for the data of a cancelled upload.
    fn has_lost_window(&self) -> bool {
        let window = self.link.send_window();
        self.swept_window.replace(window) == window && !self.link.can_send(WINDOW_BYTES_MIN)
    }
}

impl Drop for Streams {
    fn drop(&mut self) {
        self.link.shut_down();
    }
}

impl SharedConnection {
    /// Whether it has ended, or the endpoint has sent GOAWAY.
    fn is_closed(&self) -> bool {
        !self.streams.link.takes_requests()
    }
}

/// Counts a request on its connection while it lasts.
pub(crate) struct StreamPermit(Rc<Streams>);

impl StreamPermit {
    pub(super) fn new(streams: Rc<Streams>) -> Self {
        streams.in_flight.set(streams.in_flight.get() + 1);
        Self(streams)
    }
}

impl Drop for StreamPermit {
    fn drop(&mut self) {
        self.0.in_flight.set(self.0.in_flight.get() - 1);
        self.0.last_used.set(Instant::now());
    }
}

impl SharedConnections {
    /// The least busy connection that takes one more request, and has `window` bytes for its body. Uploads that the endpoint does not
    /// read can hold the whole window of a connection.
    pub(super) fn choose(&mut self, endpoint: &Endpoint, window: u64) -> Option<SharedConnection> {
        let takes_request = |shared: &SharedConnection| {
            let streams = &shared.streams;
            // An endpoint that allows none is waited for on one connection, not on ever more of them.
            let taken = streams.in_flight.get().max(streams.link.open_streams());
            taken < streams.link.streams_max().clamp(1, STREAMS_MAX)
                && streams.link.can_send(window)
                && endpoint.is_current(shared.tls.as_ref())
        };
        loop {
            let all = self.connections.iter().enumerate();
            let (index, shared) = all
                .filter(|(_, shared)| takes_request(shared))
                .min_by_key(|(_, shared)| shared.streams.in_flight.get())?;
            if !shared.is_closed() {
                return Some(shared.clone());
            }
            self.connections.remove(index);
        }
    }

    /// Drops what is closed, has lost its window, was unused for `limit`, or leads to none of the `addresses` of a name. With `gone`, nothing
    /// is kept for later requests. Running requests continue.
    pub(super) fn sweep(&mut self, limit: Duration, gone: bool, addresses: Option<&[IpAddr]>) {
        self.connections.retain(|shared| {
            let streams = &shared.streams;
            let unused = streams.in_flight.get() == 0 && streams.last_used.get().elapsed() >= limit;
            let has_moved = addresses
                .zip(streams.peer)
                .is_some_and(|(all, peer)| !all.contains(&peer));
            !(streams.has_lost_window() || shared.is_closed() || unused || gone || has_moved)
        });
    }

    /// Whether somebody holds on to this entry.
    pub(super) fn is_used(&self) -> bool {
        !self.connections.is_empty() || Rc::strong_count(&self.opening) > 1
    }
}
