//! A request of HTTP/2 for a member of a sharded front, on its entry shard and its serving shard.
//! The hop has HTTP/2 too, and the serving shard has the time limits of requests.

use std::future::poll_fn;
use std::net::IpAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use http::Method;
use http_body::{Body, Frame};
use shard_proxy_table::head::request::Parts;

use super::stream;
use crate::base::cause::Cause;
use crate::base::hop_events::HopEvent;
use crate::base::reuse::ReusedRc;
use crate::base::timer::Timer;
use crate::downstream::hop::{self, SENDS_MAX};
use crate::protocol::http1::BodyError;
use crate::protocol::http2::{
    BodySender, Driver, Error, Link, Reason, ReceivedBody, Receiver, Request, Role, SendHalf,
    Sender, Settings,
};
use crate::protocol::request_body::StreamBody;
use crate::protocol::streams::{INTERIM_MAX, OpenStream, Stream, Streams};
use crate::protocol::tcp_state::TcpProbe;
use crate::state::context::{Connection, Hop, SharedHop};
use crate::tenancy::scheduler;

/// A request and the two halves of its stream.
pub(super) struct Call {
    pub(super) request: Request,
    pub(super) sender: Sender,
    pub(super) body: Option<ReceivedBody>,
    /// The address to which the client has connected.
    pub(super) own_ip: Option<IpAddr>,
}

/// Returns the future of a request for which [`Connection::for_request`] has no view, and its
/// stream.
pub(super) fn begin(
    connection: &Rc<Connection>,
    streams: &Rc<Streams>,
    call: Call,
) -> (Pin<Box<impl Future<Output = ()> + use<>>>, ReusedRc<Stream>) {
    let open = streams.begin();
    let stream = open.stream();
    (Box::pin(serve(Rc::clone(connection), open, call)), stream)
}

async fn serve(connection: Rc<Connection>, open: OpenStream, mut call: Call) {
    if call.request.parts.method == Method::CONNECT {
        call.request.refusal.get_or_insert(Cause::NotServed);
    }
    let view = if call.request.refusal.is_some() {
        connection
    } else if connection.is_hop_with_requests() {
        match hop::accept(&connection, &mut call.request.parts) {
            Some((view, _)) => view,
            None => return call.sender.reset(Reason::REFUSED_STREAM),
        }
    } else {
        match pass_on(&connection.front_view(), &open, &mut call).await {
            Ok(()) => return,
            Err(view) => view,
        }
    };
    let body = call.body.map(StreamBody::Http2);
    Box::pin(stream::serve_with(
        view,
        open,
        call.request,
        call.sender,
        body,
    ))
    .await;
}

/// Counts a request that ends before its response, as for one that this shard serves itself.
/// Otherwise, each new hop would give the client another budget of resets.
struct ResetWatch<'a> {
    connection: &'a Connection,
    started: Instant,
    is_answered: bool,
}

impl Drop for ResetWatch<'_> {
    fn drop(&mut self) {
        if let Some(streams) = self.connection.streams().filter(|_| !self.is_answered) {
            streams.reset(self.started.elapsed(), self.connection.config.h2_resets_max);
        }
    }
}

/// The error is the view that must answer the request here. Its body is then still unread.
async fn pass_on(
    connection: &Rc<Connection>,
    open: &OpenStream,
    call: &mut Call,
) -> Result<(), Rc<Connection>> {
    let request = connection.begin_passed_request();
    let started = request.started;
    let mut watch = ResetWatch {
        connection,
        started,
        is_answered: false,
    };
    let (sender, parts, stats) = (
        &call.sender,
        &mut call.request.parts,
        &connection.worker.stats,
    );
    let mut frames = call.body.as_mut().map(Frames::new);
    for _ in 0..SENDS_MAX {
        let sent = tokio::select! {
            biased;
            sent = send_head(connection, parts, started, frames.is_none(), call.own_ip) => sent,
            () = poll_fn(|cx| sender.poll_failure(cx)) => return Ok(()),
        };
        let (hop, halves) = sent.inspect_err(|_| watch.is_answered = true)?;
        let Some((upstream, response)) = halves else {
            continue;
        };
        let mut upload = frames.as_mut().map(BodySender::new);
        let mut poll_upload = |cx: &mut Context<'_>| match &mut upload {
            Some(upload) => upload.poll(cx, &upstream),
            None => Poll::Ready(()),
        };
        let reason = match forward_head(sender, &response, &mut poll_upload).await {
            None => return Ok(()),
            Some(Ok(())) => {
                stats.hop_event(HopEvent::RequestPassed);
                watch.is_answered = true;
                forward_body(connection, open, sender, response, &mut poll_upload).await;
                return Ok(());
            }
            Some(Err(Error::GoAway(Reason::NO_ERROR))) => Reason::REFUSED_STREAM,
            Some(Err(Error::Reset(reason))) if reason != Reason::NO_ERROR => reason,
            Some(Err(_)) => Reason::INTERNAL_ERROR,
        };
        drop(upload);
        if reason == Reason::REFUSED_STREAM {
            stats.hop_event(HopEvent::NotHere);
            let hops = &connection.passing().http2;
            hops.retain(|_, other| !Rc::ptr_eq(other, &hop));
        }
        // With a refused stream, a client knows that it can repeat the request, with its body.
        if reason != Reason::REFUSED_STREAM || frames.as_ref().is_some_and(|body| body.has_advanced)
        {
            watch.is_answered = true;
            sender.reset(reason);
            return Ok(());
        }
    }
    watch.is_answered = true;
    Err(hop::give_up(connection, parts, started))
}

/// Returns the hop, and the stream unless the hop has stopped to take requests.
async fn send_head(
    connection: &Rc<Connection>,
    parts: &mut Parts,
    started: Instant,
    is_last: bool,
    own_ip: Option<IpAddr>,
) -> Result<(Rc<SharedHop>, Option<(Sender, Receiver)>), Rc<Connection>> {
    let (passing, health) = (connection.passing(), &connection.worker.shard_health);
    let (turn, hops) = (passing.opening.lock().await, &passing.http2);
    // A hop to a draining shard gets a GOAWAY, so only an unused one must make way for a new one.
    hops.retain(|shard, hop| {
        hop.link.takes_requests() && (Rc::strong_count(hop) > 1 || !health.is_avoided(shard))
    });
    let start = |hop| start(connection, hop);
    let (kept, member) = hop::find_hop(connection, parts, started, hops, || own_ip, start).await?;
    let hop = Rc::clone(&kept.hop);
    hops.keep(kept);
    drop(turn);
    hop::mark(parts, &member, false);
    let halves = hop.link.send_request(parts, None, is_last).await;
    hop::unmark(parts);
    Ok((hop, halves))
}

/// Starts HTTP/2 on a new hop.
fn start(connection: &Connection, hop: Hop) -> Rc<SharedHop> {
    let (worker, tenant) = (&connection.worker, connection.state.tenant());
    let settings = Settings {
        role: Role::Client,
        streams_max: connection.config.h2_streams_max,
        // The serving shard has checked the head of the backend, and added lines to it.
        head_bytes_max: 4 * worker.config.head_bytes_max,
        scheme: if connection.tls { "https" } else { "http" },
    };
    let windows = worker.window_bytes.part(&tenant.label);
    let link = Link::new(settings, windows.of_tenant(tenant.id.clone()));
    let silence_max = worker.config.tunnel_peer_timeout;
    let disappears = TcpProbe::of(hop.stream.socket()).acknowledgements_stop(silence_max);
    let mut driver = Driver::new(Rc::clone(&link), hop.stream, BytesMut::new());
    let task = scheduler::spawn(async move {
        tokio::select! {
            biased;
            _ = poll_fn(|cx| driver.poll(cx)) => {}
            () = disappears => {}
        }
    });
    let driver = task.abort_handle();
    Rc::new(SharedHop { link, driver })
}

/// Passes heads to the client, up to the final one. `None` if the client has left.
async fn forward_head(
    sender: &Sender,
    response: &Receiver,
    poll_upload: &mut impl FnMut(&mut Context<'_>) -> Poll<()>,
) -> Option<Result<(), Error>> {
    let mut interim_left = INTERIM_MAX;
    poll_fn(|cx| {
        let _ = poll_upload(cx);
        while let Poll::Ready(head) = response.poll_head(cx) {
            let head = match head {
                Ok(head) => head.parts,
                Err(error) => return Poll::Ready(Some(Err(error))),
            };
            if !head.status.is_informational() {
                sender.send_response(&head, None, response.is_read());
                return Poll::Ready(Some(Ok(())));
            }
            if let Some(left) = interim_left.checked_sub(1) {
                interim_left = left;
                sender.send_response(&head, None, false);
            }
        }
        sender.poll_failure(cx).map(|()| None)
    })
    .await
}

/// Passes the rest of both messages on.
async fn forward_body(
    connection: &Connection,
    open: &OpenStream,
    sender: &Sender,
    response: Receiver,
    poll_upload: &mut impl FnMut(&mut Context<'_>) -> Poll<()>,
) {
    let mut body = ReceivedBody::new(response, None);
    body.count_in(&connection.state.held_bytes);
    let mut download = BodySender::new(Frames::new(&mut body));
    // A reset from the serving shard would wait behind the piece that the client does not take.
    let mut stall = None;
    poll_fn(|cx| {
        let upload = poll_upload(cx);
        if download.poll(cx, sender).is_pending() {
            if std::mem::take(&mut download.body().has_advanced) || !download.has_piece() {
                stall = None;
            }
            if !download.has_piece() {
                return Poll::Pending;
            }
            let limit = connection.config.client_idle_timeout;
            return Pin::new(stall.get_or_insert_with(|| Timer::after(limit))).poll(cx);
        }
        if sender.poll_sent(cx).is_pending() {
            open.stream().end_waits();
            return Poll::Pending;
        }
        // The serving shard ends an upload that it does not need, also if the client is silent.
        upload
    })
    .await;
}

/// A body that passes unchanged.
struct Frames<'a> {
    body: &'a mut ReceivedBody,
    /// Set by each frame.
    has_advanced: bool,
}

impl<'a> Frames<'a> {
    fn new(body: &'a mut ReceivedBody) -> Self {
        Self {
            body,
            has_advanced: false,
        }
    }
}

impl Body for Frames<'_> {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = ready!(self.body.poll_frame(cx));
        self.has_advanced = true;
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}
