//! Keeps a socket open until its peer has the last bytes.
//!
//! A closed socket answers each further byte with a reset, which discards what it has not sent (RFC 9112 section 9.6). And the network of
//! a pod ends with its process, so the kernel cannot deliver the rest after a drain.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use crate::base::cause::ConnectionCause;
use crate::base::timer::Timer;
use crate::protocol::tcp_state::{TcpProbe, TcpState};
use crate::request::log;
use crate::state::context::{Client, Connection};
use crate::tenancy::sli::Fault;

/// Time without a byte from a peer that has everything, after which it probably sends no more.
pub(crate) const QUIET: Duration = Duration::from_secs(5);
/// No event tells of an acknowledgement. The time between two checks doubles from the first value to the second.
const CHECK_PAUSES: [Duration; 2] = [Duration::from_millis(5), Duration::from_millis(500)];

/// The last bytes of a connection. If it is dropped before they have arrived, it reports the loss.
pub(crate) struct Delivery {
    client: Client,
    socket: TcpProbe,
    content: Content,
    /// At the last check.
    pending_bytes: u64,
    acknowledged_bytes: u64,
}

/// What the last bytes of a connection are.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    Responses,
    /// Only control frames follow this value of [`TcpProbe::written_bytes`]. Their loss harms no request.
    ResponsesUpTo(u64),
    Tunnel,
}

impl Delivery {
    /// `socket` leads to `client`, or to the endpoint of its tunnel.
    pub(crate) fn new(client: Client, socket: TcpProbe, content: Content) -> Self {
        client.state.is_loss_reported.set(true);
        Self {
            client,
            socket,
            content,
            pending_bytes: 0,
            acknowledged_bytes: 0,
        }
    }

    /// Reports the responses that are still in the socket, if the shard cuts a connection off between requests.
    pub(crate) fn report_cut_off(
        connection: &Connection,
        socket: impl FnOnce() -> TcpProbe,
        content: Content,
    ) {
        if connection.state.is_cut_off() && !connection.state.is_loss_reported.get() {
            let mut delivery = Self::new(connection.client(), socket(), content);
            delivery.check();
            drop(delivery);
        }
    }

    fn check(&mut self) -> TcpState {
        let state = self.socket.state();
        self.acknowledged_bytes = state.acknowledged_bytes();
        // A client that resets its connection does not read the rest.
        self.pending_bytes = match state.is_closed() {
            true => 0,
            false => state.pending_bytes(),
        };
        state
    }

    /// Returns when the peer has acknowledged everything, or has acknowledged nothing for the idle limit of clients.
    pub(crate) async fn wait(self) {
        self.wait_and_discard(Duration::ZERO, |_| Poll::Ready(Ok(0)))
            .await;
    }

    /// Also waits until the peer closes, or is silent for `quiet`. `discard` reads from it, and returns the number of bytes.
    pub(crate) async fn wait_and_discard(
        mut self,
        quiet: Duration,
        mut discard: impl FnMut(&mut Context<'_>) -> Poll<io::Result<usize>>,
    ) {
        let limit = self.client.worker.config.client_idle_timeout;
        let (mut pause, mut is_open, mut acknowledged) = (CHECK_PAUSES[0], true, 0);
        let (mut progress_at, mut heard_at) = (Instant::now(), Instant::now());
        loop {
            let (state, now) = (self.check(), Instant::now());
            if std::mem::replace(&mut acknowledged, state.acknowledged_bytes()) != acknowledged {
                progress_at = now;
            }
            let is_done = !is_open || now >= heard_at.max(progress_at) + quiet;
            if self.pending_bytes == 0 && is_done || now >= progress_at + limit {
                return;
            }
            let mut timer = Timer::after(pause);
            pause = (pause * 2).min(CHECK_PAUSES[1]);
            poll_fn(|cx| {
                if Pin::new(&mut timer).poll(cx).is_ready() {
                    return Poll::Ready(());
                }
                while is_open {
                    match discard(cx) {
                        Poll::Pending => break,
                        Poll::Ready(Ok(1..)) => heard_at = Instant::now(),
                        Poll::Ready(Ok(0) | Err(_)) => {
                            is_open = false;
                            return Poll::Ready(());
                        }
                    }
                }
                Poll::Pending
            })
            .await;
        }
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        if self.pending_bytes == 0
            || matches!(self.content, Content::ResponsesUpTo(end) if self.acknowledged_bytes >= end)
        {
            return;
        }
        let Client {
            worker,
            socket,
            state,
            ..
        } = &self.client;
        // Its request has counted as a good one when the socket accepted the response.
        if state.is_cut_off() && !matches!(self.content, Content::Tunnel) {
            socket
                .gateway
                .own
                .count_request(worker.index, Some(Fault::Platform), false);
        }
        let error = io::Error::other(format!("up to {} bytes", self.pending_bytes));
        let cause = ConnectionCause::Undelivered;
        log::connection_failed(worker, self.client.arrival(), cause, Some(&error));
    }
}
