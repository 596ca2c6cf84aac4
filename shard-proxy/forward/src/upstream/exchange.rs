//! One request and its response on a connection to an HTTP/1.1 endpoint.
//!
//! Both run in the future of the request, without a task or a channel. Only if the response begins before the whole request was sent, a
//! task sends the rest.

mod switch;

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::task::{Context, Poll, Waker, ready};
use std::thread::LocalKey;

use bytes::{Bytes, BytesMut};
use http::{Method, StatusCode, Version};
use http_body::Frame;
use shard_proxy_table::head::{request, response};
use tokio::task::AbortHandle;

use super::endpoint::InFlight;
use super::keep_alive;
use super::pool::EndpointConnection;
use super::pool::login::{Login, Logins};
use crate::base::buffers::{poll_receive, release};
use crate::base::reuse::{FreeList, Reusable, ReusedRc};
use crate::headers::KEEP_ALIVE;
use crate::protocol::http1::{
    BodyError, Decoder, Framing, HeadError, HeadLimits, Length, Malformed, MessageWriter, Search,
    WriteError, has_body, parse_response, write_request,
};
use crate::protocol::pipe::Pipe;
use crate::protocol::receive::poll_body;
use crate::protocol::request_body::{Progress, RequestBody};

pub(crate) use self::switch::SwitchedEndpoint;
pub(super) use self::switch::switch;

/// Room for the head of a response, bytes. Most responses fit.
const HEAD_ROOM_BYTES: usize = 16 * 1024;

/// An exchange. Dropping it closes the connection; [`Exchange::finish`] keeps it for the next request.
pub(super) struct Exchange {
    connection: EndpointConnection,
    in_flight: InFlight,
    /// `None` when it is sent.
    request: Option<MessageWriter<RequestBody>>,
    /// Set if the client did not send the whole request.
    failed_upload: Option<FailedUpload>,
    /// Waits for the response while another task sends the request.
    receiver: Option<Waker>,
    input: BytesMut,
    head: Search,
    is_head: bool,
    body: Decoder,
    /// Whether the connection can be used again after the response.
    persistent: bool,
}

thread_local! {
    static EXCHANGES: FreeList = const { FreeList::new() };
}

/// Its request and the body of its response both refer to an exchange.
pub(super) type SharedExchange = ReusedRc<RefCell<Exchange>>;

impl Reusable for RefCell<Exchange> {
    const FREE: &'static LocalKey<FreeList> = &EXCHANGES;
}

#[derive(Clone, Copy)]
enum FailedUpload {
    Broken,
    Stalled,
}

impl From<FailedUpload> for BodyError {
    fn from(failed: FailedUpload) -> Self {
        match failed {
            FailedUpload::Broken => Self::RequestBroken,
            FailedUpload::Stalled => Self::RequestStalled,
        }
    }
}

/// The head of a response.
pub(super) enum Head {
    /// Another response to the same request follows.
    Interim(response::Parts),
    Final(response::Parts),
    /// The endpoint has switched to another protocol. No other response follows (RFC 9110 section 15.2.2).
    Switched(response::Parts),
}

/// There is no response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ExchangeError {
    /// The connection ended before the first byte of the response.
    #[error("the connection ended without a response")]
    NoResponse(#[source] Option<io::Error>),
    #[error("the connection ended within the head of the response")]
    Truncated(#[source] Option<io::Error>),
    #[error("malformed response")]
    Head(#[from] HeadError),
    #[error("the endpoint answers with TLS")]
    Tls,
    #[error("the endpoint answers with HTTP/2")]
    Http2,
    #[error("the endpoint does not answer with HTTP")]
    NoHttp,
    #[error("malformed response")]
    Framing(#[from] Malformed),
    #[error("the endpoint switched to a protocol that was not requested")]
    Protocol,
    #[error("the body of the request is not complete")]
    Upload(#[source] BodyError),
}

/// Recognizes the first bytes of a server that speaks another protocol.
#[cold]
fn refused_head(error: HeadError, input: &[u8]) -> ExchangeError {
    const ALERT: u8 = 21;
    const SETTINGS: u8 = 4;
    const GOAWAY: u8 = 7;
    match input {
        [ALERT, 3, ..] => ExchangeError::Tls,
        [0, _, _, SETTINGS | GOAWAY, ..] => ExchangeError::Http2,
        _ if error == HeadError::Malformed && !input.trim_ascii_start().starts_with(b"HTTP") => {
            ExchangeError::NoHttp
        }
        _ => ExchangeError::Head(error),
    }
}

impl Exchange {
    /// Nothing is sent before [`Exchange::poll_head`] is polled.
    pub(super) fn new(
        connection: EndpointConnection,
        in_flight: InFlight,
        request: &request::Parts,
        body: RequestBody,
    ) -> SharedExchange {
        let length = body.length();
        let head = |text: &mut BytesMut| write_request(request, length, text);
        ReusedRc::new(RefCell::new(Self {
            connection,
            in_flight,
            request: Some(MessageWriter::new(length, body, head)),
            failed_upload: None,
            receiver: None,
            input: BytesMut::new(),
            head: Search::default(),
            is_head: request.method == Method::HEAD,
            body: Decoder::new(Length::CloseDelimited),
            persistent: true,
        }))
    }

    /// Receives the next head. The caller polls again after an interim response.
    ///
    /// Cancel safe.
    pub(super) fn poll_head(
        &mut self,
        cx: &mut Context<'_>,
        limits: HeadLimits,
    ) -> Poll<Result<Head, ExchangeError>> {
        if let Poll::Ready(Err(error)) = self.poll_upload(cx) {
            return Poll::Ready(Err(ExchangeError::Upload(error)));
        }
        loop {
            if !self.input.is_empty()
                && let Some(mut parts) = parse_response(&mut self.input, &mut self.head, limits)
                    .map_err(|error| refused_head(error, &self.input))?
            {
                if parts.status.is_informational() {
                    return Poll::Ready(Ok(match parts.status {
                        StatusCode::SWITCHING_PROTOCOLS => Head::Switched(parts),
                        _ => Head::Interim(parts),
                    }));
                }
                self.frame(&mut parts)?;
                self.in_flight.answered();
                return Poll::Ready(Ok(Head::Final(parts)));
            }
            let stream = &mut self.connection.stream;
            let error = match ready!(poll_receive(cx, stream, &mut self.input, HEAD_ROOM_BYTES)) {
                Ok(0) => None,
                Ok(_) => continue,
                Err(error) => Some(error),
            };
            return Poll::Ready(Err(if self.input.is_empty() {
                ExchangeError::NoResponse(error)
            } else {
                ExchangeError::Truncated(error)
            }));
        }
    }

    /// Determines the body of the final response.
    fn frame(&mut self, parts: &mut response::Parts) -> Result<(), Malformed> {
        let has_body = has_body(self.is_head, parts.status);
        let framing = Framing::of_response(&mut parts.headers, parts.version, has_body)?;
        self.body = Decoder::new(framing.length);
        // Another request could have a body without a length, which HTTP/1.0 cannot transfer.
        self.persistent &= framing.persistent && parts.version == Version::HTTP_11;
        if parts.headers.contains_key(&KEEP_ALIVE) {
            self.connection.keep_alive = keep_alive::announced(&parts.headers);
        }
        Ok(())
    }

    /// Reserves the connection for the client of the request.
    pub(super) fn carry_login(&mut self, owner: Option<&Logins>) {
        let login = Login::new(owner, &self.in_flight.endpoint);
        self.connection.login = Some(Box::new(login));
    }

    /// Receives the next frame of the response's body.
    fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        if let Some(failed) = self.failed_upload {
            return Poll::Ready(Some(Err(failed.into())));
        }
        let stream = &mut self.connection.stream;
        let frame = poll_body(cx, stream, &mut self.input, &mut self.body);
        if frame.is_pending() && self.request.is_some() {
            self.receiver = Some(cx.waker().clone());
        }
        frame
    }

    /// Whether the next bytes of the response's body can come through a pipe.
    fn can_splice(&self) -> bool {
        self.connection.stream.can_splice()
            && self.input.is_empty()
            && matches!(self.body.remaining(), Some(1..))
    }

    /// Receives the next bytes of the response's body into an empty pipe. Only if [`Exchange::can_splice`].
    fn poll_splice(
        &mut self,
        cx: &mut Context<'_>,
        pipe: &mut Pipe,
    ) -> Poll<Result<usize, BodyError>> {
        if let Some(failed) = self.failed_upload {
            return Poll::Ready(Err(failed.into()));
        }
        let remaining = self.body.remaining().unwrap_or(0);
        let socket = self.connection.stream.for_splice();
        let received = pipe.poll_fill(cx, socket.map_err(BodyError::broken)?, remaining);
        if received.is_pending() && self.request.is_some() {
            self.receiver = Some(cx.waker().clone());
        }
        let count = ready!(received).map_err(BodyError::broken)?;
        if count == 0 {
            self.body.connection_ended().map_err(BodyError::broken)?;
        }
        self.body.spliced(count);
        Poll::Ready(Ok(count))
    }

    /// Continues to send the request. Ready when it is sent, or when the endpoint does not accept the rest.
    ///
    /// # Errors
    /// If the client did not send all of it. The endpoint must not mistake what it has received for the whole request.
    fn poll_upload(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), BodyError>> {
        let Some(request) = &mut self.request else {
            return Poll::Ready(Ok(()));
        };
        let sent = ready!(request.poll(cx, &mut self.connection.stream));
        self.request = None;
        Poll::Ready(match sent {
            Ok(()) => Ok(()),
            Err(WriteError::Stream(error)) => {
                // It may have responded without reading everything.
                let endpoint = &*self.in_flight.endpoint.label;
                tracing::debug!(endpoint, %error, "request was not sent completely");
                self.persistent = false;
                Ok(())
            }
            Err(WriteError::Body(error)) => {
                self.persistent = false;
                Err(error)
            }
        })
    }

    fn upload_progress(&mut self) -> Option<ReusedRc<Progress>> {
        self.request.as_mut()?.body()?.progress()
    }

    fn abandon_upload(&mut self) {
        self.request = None;
        self.persistent = false;
    }

    /// Keeps the connection for another request, unless its state is in doubt.
    fn finish(self) {
        let is_clean = self.request.is_none() && self.body.is_ended() && self.input.is_empty();
        release(self.input);
        if self.persistent && is_clean {
            self.connection.keep();
        }
    }
}

/// The body of the response. Dropping it before its end closes the connection.
pub(crate) struct ExchangeBody {
    exchange: SharedExchange,
    /// The task that sends the rest of the request.
    upload: Option<AbortHandle>,
}

impl ExchangeBody {
    /// An endpoint can respond before it has received the whole request. Then a task sends the rest: the client may not read the response
    /// before that, and the endpoint may need the rest after its response.
    pub(super) fn new(exchange: SharedExchange, status: StatusCode) -> Self {
        let progress = exchange.borrow_mut().upload_progress();
        if let Some(progress) = &progress
            && progress.expects_continue()
        {
            // After an error, clients do not send the body for which they wanted a `100 Continue`. After another response, most of them do.
            // If another attempt follows the error, the client still waits.
            if status.as_u16() >= 400 {
                exchange.borrow_mut().abandon_upload();
            } else {
                progress.continued();
            }
        }
        let is_sent = exchange.borrow().request.is_none();
        let upload = (!is_sent).then(|| {
            let upload = complete_upload(exchange.clone(), progress);
            crate::tenancy::scheduler::spawn(upload).abort_handle()
        });
        Self { exchange, upload }
    }

    /// Receives the next frame.
    pub(super) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        self.exchange.borrow_mut().poll_frame(cx)
    }

    pub(super) fn can_splice(&self) -> bool {
        self.exchange.borrow().can_splice()
    }

    /// Receives the next bytes into an empty pipe. Only if [`ExchangeBody::can_splice`].
    pub(super) fn poll_splice(
        &mut self,
        cx: &mut Context<'_>,
        pipe: &mut Pipe,
    ) -> Poll<Result<usize, BodyError>> {
        self.exchange.borrow_mut().poll_splice(cx, pipe)
    }

    pub(super) fn is_end_stream(&self) -> bool {
        self.exchange.borrow().body.is_ended()
    }

    /// The number of bytes that are missing, if it is known.
    pub(super) fn remaining(&self) -> Option<u64> {
        self.exchange.borrow().body.remaining()
    }

    /// Keeps the connection for another request. If the request is not sent yet, its task does this later.
    pub(super) fn finish(mut self) {
        self.upload = None;
        let exchange = self.exchange.clone();
        drop(self);
        finish(exchange);
    }
}

impl Drop for ExchangeBody {
    fn drop(&mut self) {
        if let Some(upload) = &self.upload {
            upload.abort();
        }
    }
}

/// Finishes an exchange if neither the request nor the response needs it any more.
fn finish(exchange: SharedExchange) {
    if let Some(exchange) = exchange.into_inner() {
        exchange.into_inner().finish();
    }
}

/// Sends the rest of a request, within the time limits of request bodies.
async fn complete_upload(exchange: SharedExchange, progress: Option<ReusedRc<Progress>>) {
    let sending = poll_fn(|cx| exchange.borrow_mut().poll_upload(cx));
    let sent = match &progress {
        Some(progress) => tokio::select! {
            biased;
            sent = sending => sent,
            () = progress.stalls() => Err(BodyError::TimedOut),
        },
        None => sending.await,
    };
    if let Err(error) = sent {
        let mut exchange = exchange.borrow_mut();
        exchange.failed_upload = Some(match error {
            BodyError::TimedOut => FailedUpload::Stalled,
            _ => FailedUpload::Broken,
        });
        if let Some(receiver) = exchange.receiver.take() {
            receiver.wake();
        }
    }
    finish(exchange);
}
