//! One request of a client of HTTP/2 or HTTP/3.

use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Poll, ready};
use std::time::Duration;

use http::StatusCode;
use http::header::DATE;
use http_body::Body;
use shard_proxy_table::head::Response;
use shard_proxy_table::head::request::Parts;

use crate::base::cause::Cause;
use crate::base::reuse::{FreeList, ReusedFuture, ReusedRc};
use crate::protocol::http1::{Length, has_body};
use crate::protocol::http2::{BodySender, Reason, Request, SendHalf};
use crate::protocol::request_body::{RequestBody, StreamBody};
use crate::protocol::streams::{INTERIM_MAX, OpenStream, Stream, Streams};
use crate::request::respond::date;
use crate::request::response_body::ResponseBody;
use crate::state::context::Connection;
use crate::upstream::continues_login;
use crate::{headers, request};

/// Time for a client to end its request after the whole response, before the stream is reset. curl 7 loses a response that arrives together
/// with the reset, although RFC 9113 section 8.1 permits both.
const LINGER: Duration = Duration::from_secs(1);

thread_local! {
    static REQUESTS: FreeList = const { FreeList::new() };
    static HTTP3_REQUESTS: FreeList = const { FreeList::new() };
}

/// Returns the future of a request, and its stream. `connection` is the view for this request.
pub(in crate::downstream::connection) fn begin<S: SendHalf + 'static>(
    connection: &Rc<Connection>,
    streams: &Rc<Streams>,
    request: Request,
    sender: S,
    body: Option<StreamBody>,
) -> (impl Future<Output = ()> + Unpin + use<S>, ReusedRc<Stream>) {
    let mut parts = request.parts;
    let connection = Rc::clone(connection);
    let body = match request.refusal {
        Some(cause) => Err(cause),
        None => prepare(&connection, &mut parts, request.length, body),
    };
    let open = streams.begin();
    let stream = open.stream();
    let serving = || serve(connection, open, parts, body, sender);
    // The futures of the two versions have different sizes.
    let free = match streams.are_of_quic {
        true => &HTTP3_REQUESTS,
        false => &REQUESTS,
    };
    (ReusedFuture::new(free, serving), stream)
}

/// As the future of [`begin`], for a request whose stream is open already.
pub(super) fn serve_with(
    connection: Rc<Connection>,
    open: OpenStream,
    mut request: Request,
    sender: impl SendHalf,
    body: Option<StreamBody>,
) -> impl Future<Output = ()> {
    let body = match request.refusal {
        Some(cause) => Err(cause),
        None => prepare(&connection, &mut request.parts, request.length, body),
    };
    serve(connection, open, request.parts, body, sender)
}

/// Gives the head the form and the limits that it has in HTTP/1.1.
fn prepare(
    connection: &Connection,
    parts: &mut Parts,
    length: Option<u64>,
    body: Option<StreamBody>,
) -> Result<RequestBody, Cause> {
    let target = parts.uri.path_and_query();
    let target_bytes = target.map_or(0, |target| target.as_str().len());
    if target_bytes + headers::from_http2(&mut parts.headers) > connection.config.head_bytes_max {
        return Err(Cause::HeadTooLarge);
    }
    let Some(body) = body else {
        return Ok(RequestBody::Empty);
    };
    let length = length.map_or(Length::Chunked, Length::Known);
    Ok(RequestBody::of_stream(
        body,
        length,
        &parts.headers,
        &connection.config,
    ))
}

async fn serve(
    connection: Rc<Connection>,
    open: OpenStream,
    parts: Parts,
    body: Result<RequestBody, Cause>,
    sender: impl SendHalf,
) {
    let body = {
        let mut handling = pin!(request::handle(connection, parts, body));
        let mut interim_left = INTERIM_MAX;
        let response = poll_fn(|cx| {
            let polled = handling.as_mut().poll(cx);
            for head in open.take_interim().into_iter().take(interim_left) {
                interim_left -= 1;
                sender.send_response(&head, None, false);
            }
            match polled {
                Poll::Ready(response) => Poll::Ready(Some(response)),
                Poll::Pending => sender.poll_failure(cx).map(|()| None),
            }
        });
        let response = response.await;
        let Some(response) = response else { return };
        send_head(&sender, &open, response)
    };
    {
        let mut body = body;
        // In HTTP/3, a head can wait for the client's window too.
        let sent = poll_fn(|cx| {
            if sender.has_waited_for_others() {
                open.stream().restart_wait();
            }
            if let Some(body) = &mut body {
                ready!(body.poll(cx, &sender));
            }
            let sent = sender.poll_sent(cx);
            if sent.is_pending() {
                open.stream().end_waits();
            }
            sent
        });
        let is_lost = sent.await.is_err();
        if let Some(body) = body.as_mut().filter(|body| is_lost || body.has_piece()) {
            body.body().fail(Cause::DownstreamClosed);
        }
    }
    drop(open);
    if !sender.has_received_all() {
        let rest = poll_fn(|cx| sender.poll_received_all(cx));
        let _ = Box::pin(tokio::time::timeout(LINGER, rest)).await;
    }
}

/// Sends the head of a response. Returns its body, if one follows.
fn send_head(
    sender: &impl SendHalf,
    open: &OpenStream,
    response: Response<ResponseBody>,
) -> Option<BodySender<ResponseBody>> {
    let (mut head, body) = response.into_parts();
    if head.status == StatusCode::UNAUTHORIZED && continues_login(&head.headers) {
        // The login needs a connection for this client alone. Browsers and curl repeat the request with HTTP/1.1 (RFC 9113 section 7).
        sender.reset(Reason::HTTP_1_1_REQUIRED);
        return None;
    }
    let body = body.watched(open.stream());
    if !head.headers.contains_key(DATE) {
        head.headers.insert(DATE, date());
    }
    let is_complete = body.is_end_stream();
    let states_length = !is_complete && has_body(false, head.status);
    let length = body.size_hint().exact().filter(|_| states_length);
    sender.send_response(&head, length, is_complete);
    (!is_complete).then(|| BodySender::new(body))
}
