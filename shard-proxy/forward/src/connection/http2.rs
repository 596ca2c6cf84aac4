//! HTTP/2 on a client's connection.

mod requests;
mod stream;

use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::BytesMut;

use self::requests::Requests;
use super::phase_lasts;
use crate::cause::ConnectionCause;
use crate::context::{Connection, Phase};
use crate::http2::{Driver, Error, Link, Role, Settings};
use crate::log;
use crate::stream::ClientStream;
use crate::streams::{Streams, Verdict};

/// Time for the answer to an HTTP/2 PING.
const H2_PING_TIMEOUT: Duration = Duration::from_secs(20);

/// Why a connection has ended.
enum End {
    /// By the frames of either side, or with its socket.
    Protocol(Result<(), Error>),
    /// The shard drops it, with a cause if that is because of its client.
    Dropped(Option<ConnectionCause>),
}

/// Serves a connection until it ends. Ends it with GOAWAY (RFC 9113 section 6.8) when the shard drains, when the connection is idle for too
/// long, or when the Gateway is removed. After a removal, running requests have a limited time. `first` has the bytes that were received.
pub(super) async fn serve(
    connection: Rc<Connection>,
    streams: Rc<Streams>,
    stream: ClientStream,
    first: BytesMut,
) {
    let link = Link::new(Settings {
        role: Role::Server,
        streams_max: connection.config.h2_streams_max,
        head_bytes_max: connection.config.head_bytes_max,
    });
    let stream = stream.reporting_to(Rc::clone(&streams));
    let mut driver = Driver::new(Rc::clone(&link), stream, first);
    let mut requests = Requests::new();
    let serving = poll_fn(|cx| {
        if requests.is_in_round() {
            // This poll has consumed the wake-ups of the driver, so another one must follow.
            cx.waker().wake_by_ref();
        } else {
            if let Poll::Ready(ended) = driver.poll(cx) {
                return Poll::Ready(ended);
            }
            requests.begin_round();
            while let Some((request, sender, receiver)) = link.accept() {
                let (future, stream) =
                    stream::begin(&connection, &streams, request, sender, receiver);
                requests.start(future, stream);
            }
        }
        let _ = requests.poll(cx);
        Poll::Pending
    });
    let end = run(&connection, &streams, &link, serving).await;
    let Connection {
        worker,
        gateway,
        peer,
        ..
    } = &*connection;
    match &end {
        End::Protocol(Ok(())) | End::Dropped(None) => {}
        End::Protocol(Err(limit @ Error::Limit(_))) => {
            let cause = ConnectionCause::Http2Limit;
            log::connection_failed(worker, gateway, *peer, cause, Some(limit));
        }
        End::Protocol(Err(error)) => {
            tracing::debug!(gateway = gateway.label, %peer, %error, "connection ended");
        }
        End::Dropped(Some(ConnectionCause::Unread)) => {
            worker.limit_reached(gateway, *peer, ConnectionCause::Unread);
        }
        End::Dropped(Some(cause)) => log::connection_failed(worker, gateway, *peer, *cause, None),
    }
    let closing = async move {
        if let End::Protocol(_) = end {
            driver.close().await;
        }
    };
    // The requests learn of the end, and record it.
    let ending = poll_fn(|cx| {
        requests.begin_round();
        requests.poll(cx)
    });
    tokio::join!(closing, ending);
}

/// `serving` transfers the frames and polls the requests.
async fn run(
    connection: &Rc<Connection>,
    streams: &Rc<Streams>,
    link: &Rc<Link>,
    mut serving: impl Future<Output = Result<(), Error>> + Unpin,
) -> End {
    let (config, socket) = (&connection.config, &connection.socket);
    let interval = connection.worker.config.head_timeout;
    let mut disappears = pin!(link.peer_disappears(interval, H2_PING_TIMEOUT, || true));
    // Until `ending`, the time to send GOAWAY; then the time to close the connection.
    let mut shutdown = pin!(phase_lasts(socket, Phase::Draining, Duration::ZERO));
    let mut ending = false;
    loop {
        tokio::select! {
            biased;
            () = shutdown.as_mut() => if ending {
                return End::Dropped(None);
            },
            () = disappears.as_mut() => return End::Dropped(Some(ConnectionCause::PingTimeout)),
            verdict = streams.watch(config) => match verdict {
                Verdict::Retired => {}
                Verdict::Idle if !ending => {}
                // The client did not close it after GOAWAY.
                Verdict::Idle => return End::Dropped(None),
                Verdict::Resets => return End::Dropped(Some(ConnectionCause::Resets)),
                Verdict::Unread => return End::Dropped(Some(ConnectionCause::Unread)),
            },
            // Last, because the requests can use the whole cooperative budget of the task.
            ended = &mut serving => return End::Protocol(ended),
        }
        ending = true;
        shutdown.set(phase_lasts(socket, Phase::Removed, config.removed_grace));
        streams.goaway();
        link.shut_down();
    }
}
