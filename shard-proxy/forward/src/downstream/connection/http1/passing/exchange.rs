//! One request and its response on a hop with HTTP/1.1. The serving shard has all time limits.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes, BytesMut};
use http::header::{CONNECTION, TRANSFER_ENCODING, UPGRADE};
use http::{HeaderValue, Method, StatusCode};
use http_body::{Body, Frame};
use shard_proxy_table::head::{request, response};
use tokio::io::AsyncWriteExt;

use crate::base::buffers::{self, poll_receive};
use crate::base::config::RESPONSE_LINES_MAX;
use crate::downstream::connection::http1::End;
use crate::protocol::http1::{
    BodyError, Decoder, Framing, HeadLimits, Length, MessageBody, MessageWriter, Search,
    WriteError, has_body, parse_response, write_response,
};
use crate::protocol::http1_connection::{ClientBody, Http1Connection};
use crate::protocol::receive::poll_body;
use crate::protocol::tcp_state::TcpProbe;
use crate::protocol::transport::Transport;
use crate::state::context::Connection;

/// From the serving shard: it serves the request, so the body can follow.
pub(super) const ACCEPTED: u8 = 0x06;
/// From the serving shard: it has not begun the request, and closes the hop.
pub(super) const NOT_READ: u8 = 0x15;

/// Room for the head of a response, bytes. Most responses fit.
const HEAD_ROOM_BYTES: usize = 16 * 1024;

/// How an exchange has ended.
pub(super) enum Outcome {
    /// The request can be sent again.
    NotRead,
    /// The client has the response, and can send another request.
    Answered { is_reusable: bool },
    /// The client has the last response of its connection.
    Last,
    /// The client has the response with status 101.
    Switched,
    /// The body of the request is malformed. The client has no response yet.
    Malformed,
}

pub(super) struct Exchange<'a> {
    connection: &'a Connection,
    client: &'a Rc<Http1Connection>,
    hop: &'a mut Transport,
    input: BytesMut,
    upload: Upload,
}

/// The body of the request.
enum Upload {
    /// It waits for [`ACCEPTED`].
    Withheld(Length),
    Running(Box<MessageWriter<ClientBody>>),
    Complete,
    /// The serving shard has not taken all of it.
    Refused,
}

/// The body of the response.
struct Download<'a, 'b> {
    exchange: &'b RefCell<Exchange<'a>>,
    decoder: Decoder,
}

impl<'a> Exchange<'a> {
    /// `withheld` is the length of a body that has not been taken from the client.
    pub(super) fn new(
        connection: &'a Connection,
        client: &'a Rc<Http1Connection>,
        hop: &'a mut Transport,
        withheld: Option<Length>,
    ) -> Self {
        Self {
            connection,
            client,
            hop,
            input: BytesMut::new(),
            upload: withheld.map_or(Upload::Complete, Upload::Withheld),
        }
    }

    /// Sends `message`, which has the head of `request` and any body that was taken, and passes
    /// the response to the client. If the hop breaks, so does the connection of the client.
    pub(super) async fn run(
        self,
        message: BytesMut,
        request: &request::Parts,
    ) -> Result<Outcome, End> {
        let silence_max = self.connection.worker.config.tunnel_peer_timeout;
        let disappears = TcpProbe::of(self.hop.socket()).acknowledgements_stop(silence_max);
        tokio::select! {
            biased;
            outcome = self.transfer(message, request.method == Method::HEAD) => outcome,
            () = disappears => Err(End::Aborted),
        }
    }

    async fn transfer(mut self, message: BytesMut, is_head: bool) -> Result<Outcome, End> {
        // After an error, the hop can still have the reason for its end.
        let _ = self.hop.write_all(&message).await;
        let _ = self.hop.flush().await;
        buffers::release(message);
        let (mut search, mut has_begun) = (Search::default(), false);
        let head = poll_fn(|cx| self.poll_head(cx, &mut search, &mut has_begun));
        match head.await {
            Ok(head) if head.status == StatusCode::SWITCHING_PROTOCOLS => self.switch(head).await,
            Ok(head) => self.respond(head, is_head).await,
            Err(ended) => ended,
        }
    }

    /// Receives the final head, and passes interim ones on. `has_begun`: the serving shard has
    /// sent something for this request.
    fn poll_head(
        &mut self,
        cx: &mut Context<'_>,
        search: &mut Search,
        has_begun: &mut bool,
    ) -> Poll<Result<response::Parts, Result<Outcome, End>>> {
        const ABORTED: Result<Outcome, End> = Err(End::Aborted);
        let config = &self.connection.config;
        // The serving shard has checked the head of the backend, and added lines to it.
        let limits = HeadLimits {
            bytes_max: 4 * self.connection.worker.config.head_bytes_max,
            lines_max: 2 * RESPONSE_LINES_MAX,
            keeps_spelling: config.preserves_header_case,
        };
        loop {
            if !self.input.is_empty() && !std::mem::replace(has_begun, true) {
                match (self.input[0], &self.upload) {
                    (NOT_READ, _) => return Poll::Ready(Err(Ok(Outcome::NotRead))),
                    (ACCEPTED, &Upload::Withheld(length)) => {
                        self.input.advance(1);
                        let writer = MessageWriter::new(length, self.client.body(length), |_| {});
                        self.upload = Upload::Running(Box::new(writer));
                    }
                    _ => {}
                }
            }
            match self.poll_upload(cx) {
                Ok(()) => {}
                Err(BodyError::Malformed(_)) => return Poll::Ready(Err(Ok(Outcome::Malformed))),
                Err(_) => return Poll::Ready(Err(ABORTED)),
            }
            match parse_response(&mut self.input, search, limits).map_err(|_| ABORTED)? {
                Some(head) if is_interim(head.status) => {
                    self.client.queue_interim(&head);
                    continue;
                }
                Some(head) => return Poll::Ready(Ok(head)),
                None => {}
            }
            match poll_receive(cx, self.hop, &mut self.input, HEAD_ROOM_BYTES) {
                Poll::Ready(Ok(1..)) => {}
                // Without its body, the request was not complete.
                Poll::Ready(_) if !*has_begun && matches!(self.upload, Upload::Withheld(_)) => {
                    return Poll::Ready(Err(Ok(Outcome::NotRead)));
                }
                Poll::Ready(_) => return Poll::Ready(Err(ABORTED)),
                Poll::Pending => return self.client.poll_closed(cx).map(|()| Err(ABORTED)),
            }
        }
    }

    /// Sends what the client has provided of the body.
    fn poll_upload(&mut self, cx: &mut Context<'_>) -> Result<(), BodyError> {
        if let Upload::Running(writer) = &mut self.upload
            && let Poll::Ready(sent) = writer.poll(cx, self.hop)
        {
            self.upload = match sent {
                Ok(()) => Upload::Complete,
                Err(WriteError::Stream(_)) => Upload::Refused,
                Err(WriteError::Body(error)) => return Err(error),
            };
        }
        Ok(())
    }

    async fn switch(self, head: response::Parts) -> Result<Outcome, End> {
        if !matches!(self.upload, Upload::Complete) {
            return Err(End::Aborted);
        }
        let (mut bytes, mut client) = (BytesMut::new(), &**self.client);
        write_response(&head, Length::Known(0), &mut bytes);
        bytes.extend_from_slice(&self.input);
        client.write_all(&bytes).await.map_err(|_| End::Aborted)?;
        client.flush().await.map_err(|_| End::Aborted)?;
        Ok(Outcome::Switched)
    }

    async fn respond(self, mut head: response::Parts, is_head: bool) -> Result<Outcome, End> {
        let (connection, mut client) = (self.connection, &**self.client);
        let has_body = has_body(is_head, head.status);
        let framing = Framing::of_response(&mut head.headers, head.version, has_body);
        let Framing { length, persistent } = framing.map_err(|_| End::Aborted)?;
        let can_follow = matches!(self.upload, Upload::Running(_) | Upload::Complete);
        let is_last = !persistent || !can_follow || connection.is_ending();
        if is_last {
            // `Upgrade` must also be a connection option (RFC 9110 section 7.8).
            let has_upgrade = head.headers.contains_key(UPGRADE);
            let options = if has_upgrade {
                "close, upgrade"
            } else {
                "close"
            };
            head.headers
                .insert(CONNECTION, HeaderValue::from_static(options));
            client.set_last_response();
        }
        if length == Length::Chunked {
            head.headers.remove(TRANSFER_ENCODING); // the writer adds it
        }
        let exchange = RefCell::new(self);
        let body = Download {
            exchange: &exchange,
            decoder: Decoder::new(length),
        };
        let mut message = MessageWriter::new(length, body, |text| {
            write_response(&head, length, text);
        });
        drop(head);
        let sending = poll_fn(|cx| {
            let uploaded = exchange.borrow_mut().poll_upload(cx);
            uploaded.map_err(|_| End::Aborted)?;
            match message.poll(cx, &mut client) {
                Poll::Ready(Ok(())) => Poll::Ready(Ok(())),
                Poll::Ready(Err(WriteError::Body(_))) => Poll::Ready(Err(End::Truncated)),
                Poll::Ready(Err(WriteError::Stream(_))) => Poll::Ready(Err(End::Aborted)),
                Poll::Pending => client.poll_closed(cx).map(|()| Err(End::Aborted)),
            }
        });
        if let Err(end) = sending.await {
            if matches!(end, End::Truncated) {
                let _ = poll_fn(|cx| message.poll_rest(cx, &mut client)).await;
            }
            if length == Length::CloseDelimited {
                client.reset_on_close();
            }
            return Err(end);
        }
        drop(message);
        let mut exchange = exchange.into_inner();
        let is_complete = !is_last && poll_fn(|cx| exchange.poll_upload_end(cx)).await;
        let is_reusable = exchange.input.is_empty();
        buffers::release(exchange.input);
        Ok(if is_complete {
            Outcome::Answered { is_reusable }
        } else {
            Outcome::Last
        })
    }

    /// A backend can respond before it has the whole request. Returns whether it gets the rest.
    fn poll_upload_end(&mut self, cx: &mut Context<'_>) -> Poll<bool> {
        if self.poll_upload(cx).is_ok() && matches!(self.upload, Upload::Running(_)) {
            // The serving shard sends nothing more, except for the end of the hop.
            let _ = ready!(poll_receive(cx, self.hop, &mut self.input, 1));
        }
        Poll::Ready(matches!(self.upload, Upload::Complete))
    }
}

fn is_interim(status: StatusCode) -> bool {
    status.is_informational() && status != StatusCode::SWITCHING_PROTOCOLS
}

impl Body for Download<'_, '_> {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let exchange = &mut *self.exchange.borrow_mut();
        poll_body(cx, exchange.hop, &mut exchange.input, &mut self.decoder)
    }
}

impl MessageBody for Download<'_, '_> {}
