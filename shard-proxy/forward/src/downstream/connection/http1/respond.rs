//! Sends responses to HTTP/1.1 clients.

use std::future::poll_fn;
use std::task::{Context, Poll};

use http::header::{CONNECTION, CONTENT_LENGTH, DATE, TRAILER, UPGRADE};
use http::{HeaderValue, StatusCode};
use http_body::Body;
use shard_proxy_table::head::{Headers, Response};

use crate::base::cause::Cause;
use crate::protocol::http1::{
    BodyError, Length, MessageWriter, WriteError, has_body, write_response,
};
use crate::protocol::http1_connection::Http1Connection;
use crate::protocol::request_body::Progress;
use crate::request::respond::date;
use crate::request::response_body::ResponseBody;

/// A response was not sent completely. The connection must be dropped without a regular close.
#[derive(Debug)]
pub(super) struct Aborted(pub(super) Cause);

/// The properties of a request that its response depends on.
#[derive(Debug, Clone, Copy)]
pub(super) struct RequestInfo {
    pub(super) is_head: bool,
    pub(super) is_http_1_0: bool,
    /// Whether another request can follow.
    pub(super) persistent: bool,
}

impl RequestInfo {
    /// Of a request whose head was refused.
    pub(super) const REFUSED: Self = Self {
        is_head: false,
        is_http_1_0: false,
        persistent: false,
    };
}

/// Sends a response. Returns whether another request can follow.
pub(super) async fn respond(
    client: &Http1Connection,
    response: Response<ResponseBody>,
    request: RequestInfo,
    upload: Option<&Progress>,
) -> Result<bool, Aborted> {
    let (mut head, body) = response.into_parts();
    let length = length(&mut head.headers, head.status, &body, request);
    let can_follow = client.has_reader() || poll_fn(|cx| client.poll_body_end(cx)).await;
    let persistent = request.persistent && length != Length::CloseDelimited && can_follow;
    if !persistent || request.is_http_1_0 {
        // `Upgrade` must also be a connection option (RFC 9110 section 7.8).
        let value = match (persistent, head.headers.contains_key(UPGRADE)) {
            (true, false) => "keep-alive",
            (true, true) => "keep-alive, upgrade",
            (false, false) => "close",
            (false, true) => "close, upgrade",
        };
        let value = HeaderValue::from_static(value);
        head.headers.insert(CONNECTION, value);
    }
    if !persistent {
        client.set_last_response();
    }
    if !head.headers.contains_key(DATE) {
        head.headers.insert(DATE, date());
    }
    let mut message = MessageWriter::new(length, body, |text| {
        write_response(&head, length, text);
    });
    drop(head);
    let mut has_failed = false;
    poll_fn(|cx| poll_send(cx, client, &mut message, &mut has_failed))
        .await
        .map_err(|cause| {
            if let Some(body) = message.body() {
                body.fail(cause);
            }
            if length == Length::CloseDelimited {
                client.reset_on_close();
            }
            Aborted(cause)
        })?;
    if !persistent {
        return Ok(false);
    }
    // An endpoint can respond before it has received the whole request.
    let body_end = poll_fn(|cx| client.poll_body_end(cx));
    Ok(match upload {
        Some(upload) => tokio::select! {
            biased;
            has_ended = body_end => has_ended,
            () = upload.stalls() => false,
        },
        None => body_end.await,
    })
}

/// Ready when the whole response is sent. The error is the cause of a failure. After the body `has_failed`, the client
/// still gets the bytes so far.
fn poll_send(
    cx: &mut Context<'_>,
    mut client: &Http1Connection,
    message: &mut MessageWriter<ResponseBody>,
    has_failed: &mut bool,
) -> Poll<Result<(), Cause>> {
    let written = match *has_failed {
        false => message.poll(cx, &mut client),
        true => message
            .poll_rest(cx, &mut client)
            .map_err(WriteError::Stream),
    };
    match written {
        Poll::Ready(Ok(())) if *has_failed => return Poll::Ready(Err(Cause::UpstreamTruncated)),
        Poll::Ready(Ok(())) => return Poll::Ready(Ok(())),
        Poll::Ready(Err(WriteError::Body(BodyError::TimedOut))) => {
            return Poll::Ready(Err(Cause::UpstreamTruncated));
        }
        Poll::Ready(Err(WriteError::Body(_))) => {
            *has_failed = true;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(Err(WriteError::Stream(_))) => {}
        Poll::Pending => {
            let body = message.body();
            if body.is_some_and(|body| body.poll_deadline(cx).is_ready()) {
                return Poll::Ready(Err(Cause::UpstreamTimeout));
            }
            if client.poll_closed(cx).is_pending() {
                return Poll::Pending;
            }
        }
    }
    Poll::Ready(Err(Cause::DownstreamClosed))
}

/// The length of a response's body. Adds the header if it is missing.
fn length(
    headers: &mut Headers,
    status: StatusCode,
    body: &ResponseBody,
    request: RequestInfo,
) -> Length {
    if status == StatusCode::NO_CONTENT {
        headers.remove(CONTENT_LENGTH); // RFC 9110 section 8.6
    }
    if !has_body(request.is_head, status) {
        return Length::Known(0);
    }
    // Only the chunked coding has trailers.
    let has_trailers =
        body.is_from_http2() && headers.contains_key(TRAILER) && !request.is_http_1_0;
    match body.size_hint().exact().filter(|_| !has_trailers) {
        Some(bytes) => {
            if !headers.contains_key(CONTENT_LENGTH) {
                headers.insert(CONTENT_LENGTH, HeaderValue::from(bytes));
            }
            Length::Known(bytes)
        }
        None => {
            headers.remove(CONTENT_LENGTH);
            if request.is_http_1_0 {
                Length::CloseDelimited
            } else {
                Length::Chunked
            }
        }
    }
}
