//! Opens an HTTP/2 connection to an endpoint, and runs it until no request uses it.

use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use socket2::{SockRef, TcpKeepalive};

use crate::http2::{self, Input, Link};
use crate::small_writes::SmallWrites;
use crate::transport::Transport;
use crate::upstream::connect_error::{ConnectError, OpenError};
use crate::upstream::endpoint::Endpoint;
use crate::upstream::pool::Pools;
use crate::upstream::shared::{STREAMS_MAX, SharedConnection, Streams};
use crate::upstream::tls::ApplicationProtocol;

/// gRPC servers close a connection after three PINGs in a row that come within 5 minutes of the previous one while they send nothing (gRFC
/// A8). That would end all streams that wait for an event.
const PING_INTERVAL: Duration = Duration::from_secs(310);
const PING_TIMEOUT: Duration = Duration::from_secs(10);
/// Until then, the kernel finds out whether the endpoint's machine still exists: within 35 s.
const PROBES: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(20))
    .with_interval(Duration::from_secs(5))
    .with_retries(3);

/// The limit of streams until the first SETTINGS replace it. They cannot contain this value.
const LIMIT_NOT_STATED: usize = usize::MAX - 1;

type Client = h2::client::Connection<Input<SmallWrites<Transport>>, Bytes>;

impl Pools {
    pub(super) async fn open_http2(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
    ) -> Result<SharedConnection, OpenError> {
        let mut open = self.acquire_permit(endpoint)?;
        let (stream, tls) = self
            .connect(endpoint, Some(ApplicationProtocol::Http2))
            .await?;
        if let Err(error) = SockRef::from(stream.socket()).set_tcp_keepalive(&PROBES) {
            tracing::debug!(%error, "the connection cannot be probed");
        }
        let peer = stream.socket().peer_addr().ok().map(|peer| peer.ip());
        let link = Link::new();
        let stream = Input::of_endpoint(SmallWrites(stream), Rc::clone(&link));
        let handshake = settings(self.config().head_bytes_max).handshake(stream);
        let (sender, mut connection) = handshake.await.map_err(ConnectError::Http)?;
        open.established();
        let streams = Streams::new(link, peer);
        let settings = poll_fn(|cx| poll_settings(cx, &mut connection, &streams));
        tokio::time::timeout(self.connect_timeout(endpoint), settings)
            .await
            .map_err(|_| ConnectError::TimedOut)?
            .map_err(ConnectError::Http)?;
        let (shared, pools) = (Rc::clone(&streams), Rc::clone(self));
        let label = Arc::clone(&endpoint.label);
        // In the turns of the current tenant: a tenant's backend can send frames without any request.
        crate::scheduler::spawn(async move {
            if let Err(error) = run(connection, &shared).await {
                match shared.link.reached_limit(&error) {
                    Some(limit) if pools.may_warn() => {
                        tracing::warn!(
                            endpoint = &*label,
                            error = limit,
                            "connection to an endpoint closed because of a limit"
                        );
                    }
                    _ => tracing::debug!(endpoint = &*label, %error, "connection ended"),
                }
            }
            drop(open);
        });
        Ok(SharedConnection {
            sender,
            tls,
            streams,
        })
    }
}

fn settings(head_bytes_max: usize) -> h2::client::Builder {
    let mut builder = h2::client::Builder::new();
    builder
        .enable_push(false)
        .initial_max_send_streams(LIMIT_NOT_STATED)
        .max_header_list_size(http2::header_list_bytes(head_bytes_max))
        .initial_window_size(http2::STREAM_WINDOW_BYTES)
        .initial_connection_window_size(http2::connection_window(STREAMS_MAX as u32))
        .data_frame_budget(usize::MAX)
        .max_send_buffer_size(http2::SEND_BUFFER_BYTES)
        .max_concurrent_reset_streams(STREAMS_MAX)
        .reset_stream_duration(http2::RESET_REMEMBERED)
        // Data for cancelled requests counts as an error, so clients could end the connection for all. An endpoint opens no streams.
        .max_local_error_reset_streams(None);
    builder
}

/// Ready when the endpoint has stated its limit of streams. Otherwise, requests above it would wait for streams that can last for hours.
fn poll_settings(
    cx: &mut Context<'_>,
    connection: &mut Client,
    streams: &Streams,
) -> Poll<Result<(), h2::Error>> {
    match poll_frames(cx, connection, streams) {
        Poll::Ready(ended) => Poll::Ready(ended.and(Err(h2::Reason::CONNECT_ERROR.into()))),
        Poll::Pending if streams.max.get() == LIMIT_NOT_STATED => Poll::Pending,
        Poll::Pending => Poll::Ready(Ok(())),
    }
}

async fn run(mut connection: Client, streams: &Streams) -> Result<(), h2::Error> {
    let is_used = || streams.in_flight.get() > 0;
    let disappears =
        streams
            .link
            .peer_disappears(connection.ping_pong(), PING_INTERVAL, PING_TIMEOUT, is_used);
    let transferring = poll_fn(|cx| poll_frames(cx, &mut connection, streams));
    tokio::select! {
        biased;
        ended = transferring => ended,
        () = disappears => Ok(()),
    }
}

/// Transfers frames, and records the endpoint's limit of streams. Ready when the connection has ended.
fn poll_frames(
    cx: &mut Context<'_>,
    connection: &mut Client,
    streams: &Streams,
) -> Poll<Result<(), h2::Error>> {
    let ended = Pin::new(&mut *connection).poll(cx);
    streams.max.set(connection.max_concurrent_send_streams());
    ended
}
