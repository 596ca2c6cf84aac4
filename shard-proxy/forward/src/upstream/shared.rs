//! HTTP/2 connections that requests to one endpoint share.

use std::cell::Cell;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use http::header::SERVER;
use shard_proxy_table::head::Headers;
use tokio::sync::Semaphore;

use super::endpoint::{Endpoint, PATIENCE_MIN};
use super::tls::ClientConfigs;
use crate::protocol::http2::Link;

/// Requests on one connection at most, also when the endpoint allows more: past it another is opened, so that one
/// connection's flow control and one lost packet hold up so many.
pub(super) const STREAMS_MAX: usize = 100;

/// The window that a connection must have left for a request with a body of this or an unknown size, bytes.
pub(super) const WINDOW_BYTES_MIN: u64 = 16 * 1024;

/// Connections to one endpoint that are opened at the same time, if each upload needs the window of its own.
pub(super) const OPENINGS_MAX: u32 = 32;

/// A connection with this many recent resets is retired; each second forgets one. Its running requests can add 100 more, and
/// Netty ends a connection at 200 in 30 s (CVE-2023-44487).
const CANCELLATIONS_MAX: u32 = 50;

/// What a request needs from its connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct Needs {
    /// For its body, bytes.
    pub(super) window: u64,
    /// The size of its head, as HPACK counts it.
    pub(super) list_bytes: usize,
    /// Whether its client may not have sent the whole body yet.
    pub(super) can_stall: bool,
}

/// Connections that requests to one endpoint share.
pub(super) struct SharedConnections {
    pub(super) connections: Vec<SharedConnection>,
    /// A request takes all permits while it opens a connection that others can use, so that they wait instead of opening theirs.
    pub(super) opening: Arc<Semaphore>,
    /// How many could not be opened.
    pub(super) failed: u64,
}

impl Default for SharedConnections {
    fn default() -> Self {
        Self {
            connections: Vec::new(),
            opening: Arc::new(Semaphore::new(OPENINGS_MAX as usize)),
            failed: 0,
        }
    }
}

pub(super) struct SharedConnection {
    /// `None` without TLS.
    pub(super) tls: Option<Arc<ClientConfigs>>,
    pub(super) streams: Rc<Streams>,
}

/// Requests on one connection. The connection ends when this is dropped.
pub(super) struct Streams {
    pub(super) in_flight: Cell<usize>,
    /// Whether its only request has a head for which the endpoint may end the connection, and no response yet.
    is_reserved: Cell<bool>,
    /// Whether a request has ended while the endpoint was silent, or before it reacted to such a head. The connection may be lost.
    is_suspect: Cell<bool>,
    /// Requests that have no response yet, and whose client still sends.
    uploads: Cell<usize>,
    has_answered: Cell<bool>,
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
            is_reserved: Cell::new(false),
            is_suspect: Cell::new(false),
            uploads: Cell::new(0),
            has_answered: Cell::new(false),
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
    /// Whether it takes no request any more.
    fn is_retired(&self) -> bool {
        let Streams {
            link, is_suspect, ..
        } = &*self.streams;
        !link.takes_requests() || is_suspect.get() || link.cancellations() >= CANCELLATIONS_MAX
    }

    /// Whether it has a stream for one more request, whatever its window is.
    pub(super) fn has_stream(&self, endpoint: &Endpoint) -> bool {
        let streams = &self.streams;
        // An endpoint that allows none is waited for on one connection, not on ever more of them.
        self.taken_streams() < streams.link.streams_max().clamp(1, STREAMS_MAX)
            && !streams.is_reserved.get()
            && endpoint.is_current(self.tls.as_ref())
    }

    /// Whether the endpoint could end the connection because of one request, while it has others.
    fn is_risky_to_share(&self, endpoint: &Endpoint, needs: Needs) -> bool {
        let has_upload = needs.can_stall || self.streams.uploads.get() > 0;
        (self.streams.link.is_risky_head(needs.list_bytes)
            || has_upload && endpoint.ends_connections_for_slow_uploads.load(Relaxed))
            && self.taken_streams() > 0
    }

    fn taken_streams(&self) -> usize {
        self.streams
            .in_flight
            .get()
            .max(self.streams.link.open_streams())
    }
}

/// Counts a request on its connection while it lasts.
pub(crate) struct StreamPermit {
    streams: Rc<Streams>,
    /// Whether it counts in [`Streams::uploads`].
    can_stall: Cell<bool>,
}

impl StreamPermit {
    pub(super) fn new(streams: Rc<Streams>, needs: Needs) -> Self {
        streams
            .is_reserved
            .set(streams.link.is_risky_head(needs.list_bytes));
        streams.in_flight.update(|count| count + 1);
        streams
            .uploads
            .update(|count| count + usize::from(needs.can_stall));
        Self {
            streams,
            can_stall: needs.can_stall.into(),
        }
    }

    /// The endpoint has survived the head.
    pub(super) fn answered(&self, endpoint: &Endpoint, headers: &Headers) {
        self.streams.is_reserved.set(false);
        // A stream in both directions must not keep its connection for hours. gRPC lifts the minimum rate for it.
        self.uploaded();
        // Kestrel applies its `MinRequestBodyDataRate` to the connection, and no setting of HTTP/2 announces that.
        if !self.streams.has_answered.replace(true)
            && headers
                .get(SERVER)
                .is_some_and(|name| name.as_bytes() == b"Kestrel")
        {
            endpoint
                .ends_connections_for_slow_uploads
                .store(true, Relaxed);
        }
    }

    /// The connection has ended with an error before the response. If the upload can be the cause, later ones share no connection.
    pub(super) fn connection_failed(&self, endpoint: &Endpoint) {
        endpoint
            .ends_connections_for_slow_uploads
            .fetch_or(self.can_stall.get(), Relaxed);
    }

    /// The endpoint no longer waits for the client.
    pub(super) fn uploaded(&self) {
        if self.can_stall.take() {
            self.streams.uploads.update(|count| count - 1);
        }
    }

    pub(super) fn link(&self) -> &Rc<Link> {
        &self.streams.link
    }
}

impl Drop for StreamPermit {
    fn drop(&mut self) {
        self.uploaded();
        let streams = &self.streams;
        streams.in_flight.update(|count| count - 1);
        streams.last_used.set(Instant::now());
        if streams.is_reserved.take() || streams.link.is_silent_for(PATIENCE_MIN) {
            streams.is_suspect.set(true);
        }
    }
}

impl SharedConnections {
    /// Takes a stream of the least busy connection that has one, and has the window for the body. Uploads that the endpoint does not
    /// read can hold the whole window of a connection.
    pub(super) fn choose(&mut self, endpoint: &Endpoint, needs: Needs) -> Option<StreamPermit> {
        let takes_request = |shared: &SharedConnection| {
            shared.has_stream(endpoint)
                && !shared.is_risky_to_share(endpoint, needs)
                && shared.streams.link.can_send(needs.window)
        };
        loop {
            let all = self.connections.iter().enumerate();
            let (index, shared) = all
                .filter(|(_, shared)| takes_request(shared))
                .min_by_key(|(_, shared)| shared.streams.in_flight.get())?;
            if !shared.is_retired() {
                return Some(StreamPermit::new(Rc::clone(&shared.streams), needs));
            }
            self.connections.remove(index);
        }
    }

    /// Drops what is closed, has lost its window, was unused for `limit`, or leads to none of the `addresses` of a name. With `gone`, nothing
    /// is kept for later requests. Running requests continue.
    pub(super) fn sweep(&mut self, limit: Duration, gone: bool, addresses: Option<&[IpAddr]>) {
        self.connections.retain(|shared| {
            let streams = &shared.streams;
            streams.link.forget_cancellation();
            let unused = streams.in_flight.get() == 0 && streams.last_used.get().elapsed() >= limit;
            let has_moved = addresses
                .zip(streams.peer)
                .is_some_and(|(all, peer)| !all.contains(&peer));
            !(streams.has_lost_window() || shared.is_retired() || unused || gone || has_moved)
        });
    }

    /// Whether somebody holds on to this entry.
    pub(super) fn is_used(&self) -> bool {
        !self.connections.is_empty() || Arc::strong_count(&self.opening) > 1
    }
}
