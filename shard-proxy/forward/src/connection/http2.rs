//! HTTP/2 on a client's connection, served by hyper.

use std::convert::Infallible;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use http::Request;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};

use super::phase_lasts;
use crate::cause::ConnectionCause;
use crate::context::{Connection, Phase};
use crate::request_body::RequestBody;
use crate::stream::ClientStream;
use crate::streams::{StreamExecutor, Streams, Verdict};
use crate::{log, request};

/// Time for the answer to an HTTP/2 PING.
const H2_PING_TIMEOUT: Duration = Duration::from_secs(20);

/// Serves a connection until it ends. Ends it with GOAWAY (RFC 9113 section 6.8) when the shard drains, when the connection is idle for too
/// long, or when the Gateway is removed. After a removal, running requests have a limited time.
pub(super) async fn serve(connection: Rc<Connection>, streams: Rc<Streams>, stream: ClientStream) {
    let config = &connection.config;
    let mut builder = http2::Builder::new(StreamExecutor(Rc::clone(&streams)));
    builder
        .timer(TokioTimer::new())
        .max_concurrent_streams(config.h2_streams_max)
        .max_header_list_size(u32::try_from(config.head_bytes_max).unwrap_or(u32::MAX))
        .initial_stream_window_size(256 * 1024)
        .initial_connection_window_size(1024 * 1024)
        .max_send_buf_size(64 * 1024)
        .max_pending_accept_reset_streams(Some(20))
        .max_local_error_reset_streams(Some(256))
        .keep_alive_interval(Some(connection.worker.config.head_timeout))
        .keep_alive_timeout(H2_PING_TIMEOUT);
    let service = service_fn(|request: Request<Incoming>| {
        let (mut parts, body) = request.into_parts();
        let connection = connection.for_request(&parts);
        let stream = streams.begin();
        async move {
            let body = RequestBody::http2(body, &mut parts.headers, &connection.config);
            let response = request::handle(connection, parts, body).await;
            Ok::<_, Infallible>(response.map(|body| body.watched(stream)))
        }
    });
    let stream = TokioIo::new(stream.reporting_to(Rc::clone(&streams)));
    let mut serving = pin!(builder.serve_connection(stream, service));
    let socket = &connection.socket;
    // Until `ending`, the time to send GOAWAY; then the time to close the connection.
    let mut shutdown = pin!(phase_lasts(socket, Phase::Draining, Duration::ZERO));
    let mut ending = false;
    let ended = loop {
        let watch = streams.watch(config);
        tokio::select! {
            biased;
            ended = serving.as_mut() => break ended,
            () = shutdown.as_mut() => if ending {
                break Ok(());
            },
            verdict = watch => match verdict {
                Verdict::Retired => {}
                Verdict::Idle if !ending => {}
                // The client did not close it after GOAWAY.
                Verdict::Idle => break Ok(()),
                Verdict::Resets => {
                    log::connection_failed(
                        &connection.worker,
                        &connection.gateway,
                        connection.peer,
                        ConnectionCause::Resets,
                        None,
                    );
                    break Ok(());
                }
                Verdict::Unread => {
                    let Connection { worker, gateway, .. } = &*connection;
                    worker.limit_reached(gateway, connection.peer, ConnectionCause::Unread);
                    break Ok(());
                }
            },
        }
        ending = true;
        shutdown.set(phase_lasts(socket, Phase::Removed, config.removed_grace));
        streams.goaway();
        serving.as_mut().graceful_shutdown();
    };
    if let Err(error) = ended {
        tracing::debug!(gateway = connection.gateway.label, peer = %connection.peer, %error, "connection ended");
    }
}
