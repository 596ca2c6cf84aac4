//! Sends a request on an HTTP/2 connection that it shares with others.

mod connection;

use std::future::poll_fn;
use std::rc::Rc;
use std::sync::Arc;

use http::{Method, StatusCode};
use http_body::Body;
use shard_proxy_table::head::{request, response};

use super::connect_error::{ConnectError, OpenError};
use super::endpoint::{Endpoint, InFlight};
use super::outcome::{EndpointBody, EndpointResponse, Received, SendError};
use super::pool::login::logs_in;
use super::pool::{Pools, Reuse};
use super::shared::{SharedConnection, StreamPermit, WINDOW_BYTES_MIN};
use super::upload::Upload;
use crate::config::RESPONSE_LINES_MAX;
use crate::headers;
use crate::http1::{HeadError, Length};
use crate::http2::{Error, Head, Reason, ReceivedBody, Receiver};
use crate::request_body::RequestBody;

impl Pools {
    /// Sends on a shared connection. Takes `body` when it begins to send.
    pub(super) async fn send_http2(
        self: &Rc<Self>,
        in_flight: InFlight,
        request: &request::Parts,
        body: &mut Option<RequestBody>,
        reuse: Reuse,
        on_interim: impl Fn(response::Parts),
    ) -> Result<EndpointResponse, SendError> {
        let length = body.as_ref().map_or(Length::Known(0), RequestBody::length);
        let window = match length {
            Length::Known(bytes) => bytes.min(WINDOW_BYTES_MIN),
            Length::Chunked | Length::CloseDelimited => WINDOW_BYTES_MIN,
        };
        let endpoint = &in_flight.endpoint;
        // A login could be valid for the whole connection, so this one ends with its request.
        let is_private = logs_in(&request.headers);
        let is_first = is_private || reuse == Reuse::NotEvenShared;
        let found = match is_first {
            true => None,
            false => self.with_shared(endpoint, |shared| shared.choose(endpoint, window)),
        };
        let reused = found.is_some();
        let shared = match found {
            Some(shared) => shared,
            None if is_first => Box::pin(self.open_own(endpoint, is_private)).await?,
            None => Box::pin(self.open_shared(endpoint, window)).await?,
        };
        let is_complete = body.as_ref().is_none_or(Body::is_end_stream);
        let permit = Rc::new(StreamPermit::new(Rc::clone(&shared.streams)));
        let stated = stated_length(&request.method, length);
        let sending = shared
            .streams
            .link
            .send_request(request, stated, is_complete);
        let Some((stream, response)) = sending.await else {
            let error = None;
            return Err(SendError::Unsent { error, reused });
        };
        let upload = Upload::start(stream, body.take().filter(|_| !is_complete), &permit).await;
        let broken = |error, received| SendError::Broken {
            error,
            reused,
            received,
        };
        let head = receive_head(&response, on_interim).await;
        let Head {
            parts: mut head,
            length,
        } = head.map_err(|error| broken(error.into(), classify(error)))?;
        in_flight.answered();
        let config = self.config();
        if headers::from_http2(&mut head.headers) > config.head_bytes_max
            || head.headers.len() > RESPONSE_LINES_MAX
        {
            return Err(broken(HeadError::TooLarge.into(), Received::Malformed));
        }
        let body = EndpointBody::Http2 {
            body: ReceivedBody::new(response, length),
            upload,
            _stream: permit,
            _in_flight: in_flight,
        };
        Ok(EndpointResponse { head, body })
    }

    /// Opens a connection without waiting for other requests. They can use it later, unless it `is_private`.
    async fn open_own(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
        is_private: bool,
    ) -> Result<SharedConnection, OpenError> {
        let opened = self.open_http2(endpoint).await?;
        if !is_private {
            self.with_shared(endpoint, |all| all.connections.push(opened.clone()));
        }
        Ok(opened)
    }

    /// Opens one more shared connection, or waits for the request that opens it.
    async fn open_shared(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
        window: u64,
    ) -> Result<SharedConnection, OpenError> {
        let (opening, failed) = self.with_shared(endpoint, |shared| {
            (Rc::clone(&shared.opening), shared.failed)
        });
        let _held = opening.lock().await;
        let (found, failed) = self.with_shared(endpoint, |shared| {
            (shared.choose(endpoint, window), shared.failed > failed)
        });
        if let Some(shared) = found {
            return Ok(shared);
        }
        if failed {
            // Otherwise, the requests for an endpoint that is gone would each wait for a connect of their own, in turn.
            return Err(ConnectError::Waited.into());
        }
        let opened = self.open_http2(endpoint).await;
        self.with_shared(endpoint, |all| match &opened {
            Ok(shared) => all.connections.push(shared.clone()),
            Err(_) => all.failed += 1,
        });
        opened
    }
}

/// The value for `content-length` (RFC 9110 section 8.6).
fn stated_length(method: &Method, length: Length) -> Option<u64> {
    let expects_body = matches!(*method, Method::POST | Method::PUT | Method::PATCH);
    match length {
        Length::Known(bytes) if bytes > 0 || expects_body => Some(bytes),
        _ => None,
    }
}

async fn receive_head(
    response: &Receiver,
    on_interim: impl Fn(response::Parts),
) -> Result<Head, Error> {
    loop {
        let head = poll_fn(|cx| response.poll_head(cx)).await?;
        match head.parts.status {
            // HTTP/2 has no status 101, and an HTTP/1.1 client would take it for a switch (RFC 9113 section 8.6).
            StatusCode::SWITCHING_PROTOCOLS => {}
            status if status.is_informational() => on_interim(head.parts),
            _ => return Ok(head),
        }
    }
}

/// What an error says about the endpoint's response.
fn classify(error: Error) -> Received {
    // The endpoint has not looked at a stream that it refuses (RFC 9113 section 8.7), or at one above the last that a graceful GOAWAY
    // names (section 6.8). A GOAWAY with an error also ends streams that it did see.
    match error {
        Error::Reset(Reason::REFUSED_STREAM) => Received::Refusal,
        Error::GoAway(Reason::NO_ERROR) => Received::GoAway,
        Error::Limit(_) => Received::OverLimit,
        Error::Malformed(_) => Received::Malformed,
        _ => Received::Nothing,
    }
}
