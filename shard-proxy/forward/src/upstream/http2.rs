//! Sends a request on an HTTP/2 connection that it shares with others.

mod connection;

use std::future::poll_fn;
use std::rc::Rc;
use std::sync::Arc;

use http::{Method, StatusCode};
use http_body::Body;
use shard_proxy_table::head::{request, response};
use tokio::sync::OwnedSemaphorePermit;

use super::connect_error::{ConnectError, OpenError};
use super::endpoint::InFlight;
use super::opening::outliving;
use super::outcome::{EndpointBody, EndpointResponse, Received, SendError};
use super::pool::login::logs_in;
use super::pool::{Pools, Reuse};
use super::shared::{Needs, OPENINGS_MAX, StreamPermit, WINDOW_BYTES_MIN};
use super::upload::Upload;
use crate::base::config::RESPONSE_LINES_MAX;
use crate::headers;
use crate::protocol::grpc::cause_of_reset;
use crate::protocol::http1::{HeadError, Length, expects_body};
use crate::protocol::http2::{Error, Head, Reason, ReceivedBody, Receiver, list_bytes};
use crate::protocol::request_body::RequestBody;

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
        let (endpoint, list_bytes) = (&in_flight.endpoint, list_bytes(request));
        let can_stall = body.as_ref().is_some_and(RequestBody::can_stall);
        let needs = Needs {
            window,
            list_bytes,
            can_stall,
        };
        // A login could be valid for the whole connection, so this one ends with its request.
        let is_private = logs_in(&request.headers);
        let needs_new_connection = is_private || reuse == Reuse::NotEvenShared;
        let found = match needs_new_connection {
            true => None,
            false => self.with_shared(endpoint, |shared| shared.choose(endpoint, needs)),
        };
        let reused = found.is_some();
        let permit = Rc::new(match found {
            Some(permit) => permit,
            None if needs_new_connection => {
                Box::pin(self.open_for(&in_flight, needs, !is_private, None)).await?
            }
            None => Box::pin(self.open_shared(&in_flight, needs)).await?,
        });
        let is_complete = body.as_ref().is_none_or(Body::is_end_stream);
        let stated = stated_length(&request.method, length);
        let sending = permit.link().send_request(request, stated, is_complete);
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
        } = head.map_err(|error| {
            if error == Error::GoAway(Reason::INTERNAL_ERROR) {
                permit.connection_failed(endpoint);
            }
            broken(
                error.into(),
                classify(error, permit.link().is_risky_head(list_bytes)),
            )
        })?;
        in_flight.answered();
        permit.answered(endpoint, &head.headers);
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

    /// Opens one more shared connection, or waits for the request that opens it.
    async fn open_shared(
        self: &Rc<Self>,
        in_flight: &InFlight,
        needs: Needs,
    ) -> Result<StreamPermit, OpenError> {
        let endpoint = &in_flight.endpoint;
        let (opening, failed) = self.with_shared(endpoint, |shared| {
            (Arc::clone(&shared.opening), shared.failed)
        });
        let mut permits = OPENINGS_MAX;
        loop {
            let turn = Arc::clone(&opening).acquire_many_owned(permits).await.ok();
            let (found, has_failed, opens_in_parallel) = self.with_shared(endpoint, |shared| {
                let found = shared.choose(endpoint, needs);
                // Free streams did not help, so the new connection will not help the other requests that wait.
                let opens_in_parallel = shared
                    .connections
                    .iter()
                    .any(|other| other.has_stream(endpoint));
                (found, shared.failed > failed, opens_in_parallel)
            });
            match found {
                Some(permit) => return Ok(permit),
                // Otherwise, the requests for an endpoint that is gone would each wait for a connect of their own, in turn.
                None if has_failed => return Err(ConnectError::Waited.into()),
                None if opens_in_parallel && permits > 1 => permits = 1,
                None => return self.open_for(in_flight, needs, true, turn).await,
            }
        }
    }

    /// Opens a connection for a request. Later requests can use it if it `is_shared`. `turn` lasts until then.
    async fn open_for(
        self: &Rc<Self>,
        in_flight: &InFlight,
        needs: Needs,
        is_shared: bool,
        turn: Option<OwnedSemaphorePermit>,
    ) -> Result<StreamPermit, OpenError> {
        let (pools, endpoint) = (Rc::clone(self), Arc::clone(&in_flight.endpoint));
        let opening = async move {
            let opened = pools.open_http2(&endpoint).await;
            let opened = opened.inspect_err(|_| {
                pools.with_shared(&endpoint, |all| all.failed += u64::from(turn.is_some()));
            })?;
            let permit = StreamPermit::new(Rc::clone(&opened.streams), needs);
            if is_shared {
                pools.with_shared(&endpoint, |all| all.connections.push(opened));
            }
            // The requests that wait must see the window that this one leaves.
            Ok((permit, turn))
        };
        let (permit, _turn) = outliving(in_flight, opening, drop).await?;
        Ok(permit)
    }
}

/// The value for `content-length` (RFC 9110 section 8.6).
fn stated_length(method: &Method, length: Length) -> Option<u64> {
    match length {
        Length::Known(bytes) if bytes > 0 || expects_body(method) => Some(bytes),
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
fn classify(error: Error, is_risky_head: bool) -> Received {
    // The endpoint has not looked at a stream that it refuses (RFC 9113 section 8.7), or at one above the last that a graceful GOAWAY
    // names (section 6.8). A GOAWAY with an error also ends streams that it did see.
    match error {
        Error::GoAway(Reason::NO_ERROR) => Received::GoAway,
        Error::GoAway(_) | Error::Reset(Reason::PROTOCOL_ERROR | Reason::FRAME_SIZE_ERROR)
            if is_risky_head =>
        {
            Received::LargeHeadRefusal
        }
        Error::RiskyTrailers => Received::LargeHeadRefusal,
        Error::Reset(reason) => cause_of_reset(reason).map_or(Received::Refusal, Received::Reset),
        Error::Limit(_) => Received::OverLimit,
        Error::Malformed(_) => Received::Malformed,
        _ => Received::Nothing,
    }
}
