//! HTTP/2 on a client's connection.

mod passing;
mod requests;
pub(super) mod stream;

use std::cell::OnceCell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::BytesMut;
use futures::future::Either;

use self::passing::Call;
pub(super) use self::requests::Requests;
use super::phase_lasts;
use crate::base::cause::ConnectionCause;
use crate::downstream::delivery::{Content, Delivery, QUIET};
use crate::protocol::http2::{Driver, Error, Link, ReceivedBody, Role, Settings};
use crate::protocol::request_body::StreamBody;
use crate::protocol::stream::ClientStream;
use crate::protocol::streams::{Streams, Verdict};
use crate::protocol::tcp_state::TcpProbe;
use crate::request::log;
use crate::state::context::{Connection, Phase};

/// Time for the socket to accept the GOAWAY for an error.
const ERROR_CLOSE_MAX: Duration = Duration::from_secs(1);

/// Why a connection has ended.
enum End {
    /// By the frames of either side, or with its socket.
    Protocol(Result<(), Error>),
    /// It has no stream, and its client has not answered the GOAWAY. Data can still be on its way.
    Idle {
        /// Whether the client has recently sent frames, so that it may still read its last response.
        is_active: bool,
    },
    /// The shard drops it, with a cause if that is because of its client.
    Dropped(Option<ConnectionCause>),
}

/// Reports the last responses as lost if the shard cuts the connection off before it closes. A running request reports that itself.
struct CutOffWatch<'a> {
    connection: &'a Connection,
    link: &'a Link,
    probe: TcpProbe,
}

impl CutOffWatch<'_> {
    fn content(&self) -> Content {
        self.link
            .responses_end()
            .map_or(Content::Responses, Content::ResponsesUpTo)
    }
}

impl Drop for CutOffWatch<'_> {
    fn drop(&mut self) {
        if self.link.open_streams() == 0 {
            Delivery::report_cut_off(self.connection, || self.probe, self.content());
        }
    }
}

/// Serves a connection until it ends. Ends it with GOAWAY (RFC 9113 section 6.8) when the shard drains, when the connection is idle for too
/// long, or when the Gateway is removed. After a removal, running requests have a limited time. `first` has the bytes that were received.
pub(super) async fn serve(
    connection: Rc<Connection>,
    streams: Rc<Streams>,
    mut stream: ClientStream,
    first: BytesMut,
) {
    let settings = Settings {
        role: Role::Server,
        streams_max: connection.config.h2_streams_max,
        head_bytes_max: connection.config.head_bytes_max,
        scheme: "",
    };
    let memory = connection
        .worker
        .window_bytes
        .part(&connection.gateway.key.namespace);
    let link = Link::new(settings, memory.of_tenant(connection.gateway.tenant_id()));
    let probe = TcpProbe::of(stream.transport().socket());
    let stream = stream.reporting_to(Rc::clone(&streams));
    let mut driver = Driver::new(Rc::clone(&link), stream, first);
    let mut requests = Requests::new();
    let own_ip = OnceCell::new();
    let serving = poll_fn(|cx| {
        if requests.is_in_round() {
            // This poll has consumed the wake-ups of the driver, so another one must follow.
            cx.waker().wake_by_ref();
        } else {
            let transferred = match connection.state.mixed.get() {
                Some(mixed) => mixed.transfer_frames(|| driver.poll(cx)),
                None => driver.poll(cx),
            };
            if let Poll::Ready(ended) = transferred {
                return Poll::Ready(ended);
            }
            requests.collect_woken();
            while let Some((request, sender, receiver)) = link.accept() {
                let body = receiver
                    .filter(|receiver| !receiver.is_read())
                    .map(|receiver| {
                        let body = ReceivedBody::new(receiver, request.length);
                        body.count_in(&connection.state.held_bytes);
                        body
                    });
                if let Some(view) = connection.for_request(&request.parts) {
                    let body = body.map(StreamBody::Http2);
                    let (future, stream) = stream::begin(&view, &streams, request, sender, body);
                    requests.start(Either::Left(future), stream);
                } else {
                    let own_ip = *own_ip.get_or_init(|| {
                        let own = driver.stream().transport().socket().local_addr();
                        Some(own.ok()?.ip())
                    });
                    let call = Call {
                        request,
                        sender,
                        body,
                        own_ip,
                    };
                    let (future, stream) = passing::begin(&connection, &streams, call);
                    requests.start(Either::Right(future), stream);
                }
            }
        }
        let _ = requests.poll(cx, &connection.state.mixed);
        Poll::Pending
    });
    let watch = CutOffWatch {
        connection: &connection,
        link: &link,
        probe,
    };
    let end = run(&connection, &streams, &link, probe, serving).await;
    let Connection {
        worker,
        gateway,
        peer,
        ..
    } = &*connection;
    match &end {
        End::Protocol(Ok(())) | End::Idle { .. } | End::Dropped(None) => {}
        End::Protocol(Err(limit @ Error::Limit(_))) => {
            let cause = ConnectionCause::Http2Limit;
            log::connection_failed(worker, connection.arrival(), cause, Some(limit));
        }
        End::Protocol(Err(error)) => {
            tracing::debug!(gateway = gateway.label, %peer, %error, "connection ended");
        }
        End::Dropped(Some(ConnectionCause::Unread)) => {
            worker.limit_reached(connection.arrival(), ConnectionCause::Unread);
        }
        End::Dropped(Some(cause)) => {
            log::connection_failed(worker, connection.arrival(), *cause, None);
        }
    }
    let closing = Box::pin(close(driver, watch, end));
    // The requests learn of the end, and record it.
    let ending = poll_fn(|cx| {
        requests.collect_woken();
        requests.poll(cx, &connection.state.mixed)
    });
    tokio::join!(closing, ending);
}

/// The client still returns its windows while it reads the last responses, so the socket must stay open for them.
///
/// `watch` is the later parameter, so it is dropped while the socket is open.
async fn close(mut driver: Driver<ClientStream>, watch: CutOffWatch<'_>, end: End) {
    let CutOffWatch {
        connection,
        link,
        probe,
    } = watch;
    link.note_responses_end(probe);
    let config = &connection.config;
    let (limit, quiet) = match end {
        End::Protocol(Ok(())) | End::Idle { is_active: true } => {
            (config.client_idle_timeout, QUIET)
        }
        End::Idle { is_active: false } => (config.client_idle_timeout, Duration::ZERO),
        // The other streams can have their whole responses.
        End::Protocol(Err(Error::Protocol(_) | Error::Closed(_))) => {
            (ERROR_CLOSE_MAX, Duration::ZERO)
        }
        End::Protocol(Err(_)) => return driver.shut_down(ERROR_CLOSE_MAX).await,
        End::Dropped(_) => return,
    };
    let delivering = async {
        driver.shut_down(limit).await;
        let delivery = Delivery::new(connection.client(), probe, watch.content());
        delivery
            .wait_and_discard(quiet, |cx| driver.poll_discard(cx))
            .await;
    };
    let mut delivering = pin!(delivering);
    tokio::select! {
        biased;
        () = phase_lasts(&connection.socket, Phase::Removed, config.removed_grace) => connection.state.cut_off(),
        () = &mut delivering => {}
    }
}

/// `serving` transfers the frames and polls the requests.
async fn run(
    connection: &Rc<Connection>,
    streams: &Rc<Streams>,
    link: &Rc<Link>,
    probe: TcpProbe,
    mut serving: impl Future<Output = Result<(), Error>> + Unpin,
) -> End {
    let (config, socket) = (&connection.config, &connection.socket);
    let interval = connection.worker.config.head_timeout;
    probe.probe_closed_window_within(interval + config.ping_timeout);
    let mut disappears = pin!(link.peer_disappears(probe, interval, config.ping_timeout, || true));
    // Until `ending`, the time to send GOAWAY; then the time to close the connection.
    let mut shutdown = pin!(phase_lasts(socket, Phase::Draining, Duration::ZERO));
    let mut ending = false;
    loop {
        tokio::select! {
            biased;
            () = shutdown.as_mut() => if ending {
                connection.state.cut_off();
                return End::Dropped(None);
            },
            () = disappears.as_mut() => return End::Dropped(Some(ConnectionCause::PingTimeout)),
            verdict = streams.watch(config) => match verdict {
                Verdict::Retired => {}
                Verdict::Idle if !ending => {}
                Verdict::Idle => return End::Idle { is_active: link.has_heard_within(QUIET) },
                Verdict::Resets => return End::Dropped(Some(ConnectionCause::Resets)),
                Verdict::Unread => return End::Dropped(Some(ConnectionCause::Unread)),
            },
            // Last, because the requests can use the whole cooperative budget of the task.
            ended = &mut serving => return End::Protocol(ended),
        }
        ending = true;
        shutdown.set(phase_lasts(socket, Phase::Removed, config.removed_grace));
        streams.goaway();
        link.note_responses_end(probe);
        link.shut_down();
    }
}
