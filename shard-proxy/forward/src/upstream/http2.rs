//! HTTP/2 connections to endpoints: shared by requests, opened one at a time, closed when no request uses them.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::{Request, request};
use hyper::client::conn::http2;
use hyper_util::rt::{TokioIo, TokioTimer};
use socket2::{SockRef, TcpKeepalive};

use super::connect_error::{ConnectError, OpenError};
use super::endpoint::{Endpoint, InFlight};
use super::outcome::{EndpointBody, EndpointResponse, Received, SendError};
use super::pool::Pools;
use super::shared::{STREAMS_MAX, SharedConnection, StreamPermit, Streams};
use super::tls::ApplicationProtocol;
use crate::executor::LocalExecutor;
use crate::http1::content_length;
use crate::request_body::RequestBody;
use crate::small_writes::SmallWrites;

/// gRPC servers close a connection after three PINGs in a row that come within 5 minutes of the previous one while they send nothing (gRFC
/// A8). That would end all streams that wait for an event.
const PING_INTERVAL: Duration = Duration::from_secs(310);
/// Until then, the kernel finds out whether the endpoint's machine still exists: within 35 s.
const PROBES: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(20))
    .with_interval(Duration::from_secs(5))
    .with_retries(3);

impl Pools {
    /// Sends on a shared connection. One that broke is no longer shared by the time its requests come back.
    pub(super) async fn send_http2(
        self: &Rc<Self>,
        in_flight: InFlight,
        request: &request::Parts,
        body: &mut Option<RequestBody>,
    ) -> Result<EndpointResponse, SendError> {
        let endpoint = in_flight.endpoint.id;
        let found = self.with_shared(&in_flight.endpoint, |shared| {
            shared.choose(&in_flight.endpoint)
        });
        let reused = found.is_some();
        let mut shared = match found {
            Some(shared) => shared,
            None => self.open_shared(&in_flight.endpoint).await?,
        };
        let Some(taken) = body.take() else {
            return Err(SendError::Unsent {
                error: None,
                reused,
            }); // the caller always passes a body
        };
        // The head is copied, because another attempt may need it.
        let request = Request::from_parts(request.clone(), taken);
        let stream = StreamPermit::new(Rc::clone(&shared.streams));
        let mut error = match shared.sender.try_send_request(request).await {
            Ok(response) => {
                in_flight.answered();
                let (mut head, body) = response.into_parts();
                let body = EndpointBody::Http2 {
                    body,
                    _stream: stream,
                    _in_flight: in_flight,
                };
                return match content_length(&mut head.headers) {
                    Ok(_) => Ok(EndpointResponse { head, body }),
                    Err(error) => Err(SendError::Broken {
                        error: error.into(),
                        reused,
                        received: Received::Malformed,
                    }),
                };
            }
            Err(error) => error,
        };
        *body = error.take_message().map(Request::into_body);
        let error = error.into_error();
        // A stream that was reset says nothing of the others'.
        if body.is_some() || shared.sender.is_closed() || error.is_closed() || is_goaway(&error) {
            self.with_endpoint(endpoint, |shared| shared.take_out(&stream.0));
        }
        Err(match body {
            Some(_) => SendError::Unsent {
                error: None,
                reused,
            },
            None => SendError::Broken {
                received: if is_unprocessed(&error) {
                    Received::Refusal
                } else {
                    Received::Nothing
                },
                error: error.into(),
                reused,
            },
        })
    }

    /// Opens one more shared connection, or waits for who is opening it.
    async fn open_shared(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
    ) -> Result<SharedConnection, OpenError> {
        let (opening, failed) = self.with_shared(endpoint, |shared| {
            (Rc::clone(&shared.opening), shared.failed)
        });
        let _held = opening.lock().await;
        let (found, failed) = self.with_shared(endpoint, |shared| {
            (shared.choose(endpoint), shared.failed > failed)
        });
        if let Some(shared) = found {
            return Ok(shared);
        }
        if failed {
            // Else those who wait for an endpoint that is gone would each wait out a connect of their own, in turn.
            return Err(ConnectError::Waited.into());
        }
        let opened = self.open_http2(endpoint).await;
        self.with_shared(endpoint, |all| match &opened {
            Ok(shared) => all.connections.push(shared.clone()),
            Err(_) => all.failed += 1,
        });
        opened
    }

    async fn open_http2(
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
        let config = self.config();
        let (sender, connection) = http2::Builder::new(LocalExecutor)
            .timer(TokioTimer::new())
            .max_header_list_size(u32::try_from(config.head_bytes_max).unwrap_or(u32::MAX))
            .keep_alive_interval(Some(PING_INTERVAL))
            .keep_alive_timeout(Duration::from_secs(10))
            .initial_stream_window_size(256 * 1024)
            .initial_connection_window_size(1024 * 1024)
            .handshake(TokioIo::new(SmallWrites(stream)))
            .await
            .map_err(ConnectError::Http)?;
        open.established();
        let streams = Rc::new(Streams {
            in_flight: Cell::new(0),
            max: Cell::new(STREAMS_MAX),
            last_used: Cell::new(Instant::now()),
        });
        let seen = Rc::clone(&streams);
        crate::scheduler::spawn(async move {
            let mut connection = pin!(connection);
            let _ = poll_fn(|cx| {
                let ended = connection.as_mut().poll(cx);
                if ended.is_pending() {
                    seen.max.set(connection.current_max_send_streams());
                }
                ended
            })
            .await;
            drop(open);
        });
        Ok(SharedConnection {
            sender,
            tls,
            streams,
        })
    }
}

fn h2_error(error: &hyper::Error) -> Option<&h2::Error> {
    std::error::Error::source(error)?.downcast_ref()
}

fn is_goaway(error: &hyper::Error) -> bool {
    h2_error(error).is_some_and(h2::Error::is_go_away)
}

/// Whether the endpoint says that it has not looked at the request: a stream refused (RFC 9113 section 8.7), or one
/// above the last that a graceful GOAWAY names (section 6.8). One with an error also ends streams that it did see.
fn is_unprocessed(error: &hyper::Error) -> bool {
    h2_error(error).is_some_and(|error| {
        error.is_remote()
            && (error.is_reset() && error.reason() == Some(h2::Reason::REFUSED_STREAM)
                || error.is_go_away() && error.reason() == Some(h2::Reason::NO_ERROR))
    })
}
