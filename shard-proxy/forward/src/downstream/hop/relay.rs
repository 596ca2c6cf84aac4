//! Copies the bytes of a client to its hop and back.
//!
//! The serving shard has the time limits and ends the connection. This side only makes sure that
//! it does not outlast the other one, or a client whose machine has disappeared.

use std::cell::Cell;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use bytes::BytesMut;

use crate::base::cause::ConnectionCause;
use crate::downstream::delivery::QUIET;
use crate::downstream::tunnel::copy::{Copy, CopyError};
use crate::downstream::tunnel::{deliver, set_reset_on_close};
use crate::protocol::tcp_state::{TcpProbe, keep_alive};
use crate::protocol::transport::Transport;
use crate::protocol::tunnel_stream::TunnelStream;
use crate::request::log;
use crate::state::context::{Client, Hop, HopTarget, Phase};

/// Both connections. Unless they have ended regularly, dropping them resets them, so that
/// truncated data does not look complete.
struct Ends<'a, S: TunnelStream> {
    client: &'a Client,
    stream: S,
    hop: Hop,
    is_regular: bool,
}

/// Copies until both directions have ended, and both peers have the last bytes. `first` are bytes
/// from the client that the hop gets first.
#[allow(clippy::manual_async_fn)] // the future of an `async fn` has room for each argument twice
pub(crate) fn relay<S: TunnelStream>(
    client: &Client,
    stream: S,
    hop: Hop,
    first: BytesMut,
) -> impl Future<Output = ()> {
    // It may carry a request at any time, so it is never closed as an idle connection.
    client.state.request_begun();
    client.state.is_loss_reported.set(true);
    let mut ends = Ends {
        client,
        stream,
        hop,
        is_regular: false,
    };
    async move {
        // The block must own all of it, not only the fields that it uses.
        let ends = &mut ends;
        let sockets = [
            ends.stream.with_socket(TcpProbe::of),
            TcpProbe::of(ends.hop.stream.socket()),
        ];
        let (target, is_tunnel) = (ends.hop.target, ends.hop.is_tunnel);
        let has_moved = Cell::new(false);
        let moved = |_, _| has_moved.set(true);
        let mut copy = Copy::new(&mut ends.stream, &mut ends.hop.stream, first, moved)
            .watching(sockets, client.worker.config.tunnel_peer_timeout);
        let ended = tokio::select! {
            biased;
            () = follow_phases(client, target) => return client.state.cut_off(),
            ended = run(client, &mut copy, is_tunnel, &has_moved) => ended,
        };
        match &ended {
            Err(CopyError::Idle) => return,
            Err(CopyError::Io(error)) => tracing::debug!(peer = %client.peer, %error, "hop broke"),
            Ok(()) => {}
        }
        Box::pin(deliver(client, sockets)).await;
        ends.is_regular = ended.is_ok();
    }
}

/// Announces each phase of the client's socket to the serving shard. Ends when the time is over.
async fn follow_phases(client: &Client, target: HopTarget) {
    let socket = &client.socket;
    for phase in [
        Phase::Draining,
        Phase::Closing,
        Phase::Overdue,
        Phase::Removed,
    ] {
        socket.reaches(phase).await;
        target.announce_phase(client);
    }
    // Boxed, because each idle connection would have room for it.
    Box::pin(tokio::time::sleep(client.worker.config.removed_grace)).await;
}

async fn run<S: TunnelStream>(
    client: &Client,
    copy: &mut Copy<'_, S, Transport, impl FnMut(u64, u64)>,
    is_tunnel: bool,
    has_moved: &Cell<bool>,
) -> Result<(), CopyError> {
    let config = &client.worker.config;
    let (mut silent_since, mut is_probed) = (Instant::now(), false);
    loop {
        let check = config.half_closed_timeout;
        let check = check.min(config.tunnel_peer_timeout / 4);
        match copy.run(check, QUIET.min(check)).await {
            Err(CopyError::Idle) => copy.restart_idle(),
            ended => return ended,
        }
        // HTTP has no use for the other direction, and idle clients do not notice the end.
        if copy.has_endpoint_ended() && !is_tunnel {
            return Ok(());
        }
        let (stream, hop) = copy.streams();
        let hop = hop.socket();
        // Only now, because this takes ten system calls, and most connections end earlier.
        if !std::mem::replace(&mut is_probed, true) {
            let silence_max = config.tunnel_peer_timeout;
            let probe = |socket: &TcpStream| keep_alive(socket, silence_max * 3 / 4, silence_max);
            stream.with_socket(probe);
            probe(hop);
        }
        if has_moved.take() {
            silent_since = Instant::now();
        }
        // While the client does not read, only the state of the socket shows the end of the hop.
        let limit: Duration = if TcpProbe::of(hop).state().is_established() {
            config.tunnel_idle_timeout
        } else {
            config.half_closed_timeout
        };
        if silent_since.elapsed() >= limit {
            return Err(CopyError::Idle);
        }
    }
}

impl<S: TunnelStream> Drop for Ends<'_, S> {
    fn drop(&mut self) {
        let client = self.client;
        client.state.request_ended(Instant::now());
        if self.is_regular {
            return;
        }
        self.stream
            .with_socket(|socket| set_reset_on_close(socket, true));
        set_reset_on_close(self.hop.stream.socket(), true);
        // The serving shard reports all other ends. It takes this one for that of the client.
        if client.state.is_cut_off() {
            let cause = ConnectionCause::TunnelDrained;
            log::connection_failed(&client.worker, client.arrival(), cause, None);
        }
    }
}
