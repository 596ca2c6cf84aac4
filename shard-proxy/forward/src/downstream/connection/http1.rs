//! HTTP/1.1 on a client's connection: one request after the other.

mod passing;
mod respond;
mod upgrade;

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use futures::future::Either;
use http::{Method, StatusCode, Version};
use shard_proxy_table::head::AsValue;
use shard_proxy_table::head::Response;
use shard_proxy_table::head::request::Parts;
use tokio::io::AsyncWrite;

use self::respond::{RequestInfo, respond};
use super::phase_lasts;
use crate::base::cause::Cause;
use crate::base::reuse::{FreeList, ReusedFuture};
use crate::base::timer::Timer;
use crate::downstream::delivery::{Content, Delivery, QUIET};
use crate::protocol::http1::{Framing, HeadError, HeadLimits};
use crate::protocol::http1_connection::{Http1Connection, NoRequest};
use crate::protocol::request_body::RequestBody;
use crate::request;
use crate::request::log;
use crate::request::respond::failed;
use crate::request::response_body::ResponseBody;
use crate::state::context::{Connection, Hop, Phase};

/// While a connection closes, the time between two checks whether its last response has arrived.
const DELIVERY_CHECK: Duration = Duration::from_secs(1);

thread_local! {
    static REQUESTS: FreeList = const { FreeList::new() };
}

/// Serves a connection until it ends.
///
/// While the shard drains, responses contain `Connection: close`. Idle connections are closed only in the last phase, because a request may
/// already be on its way on them. After the Gateway was removed, running requests have a limited time.
pub(super) async fn serve(connection: Rc<Connection>, client: Rc<Http1Connection>) {
    let _close = CloseOnDrop(&connection, &client);
    let mut serving = pin!(serve_requests(&connection, &client));
    tokio::select! {
        biased;
        () = serving.as_mut() => return,
        () = connection.socket.reaches(Phase::Closing) => {}
    }
    let grace = connection.worker.config.removed_grace;
    // Boxed, because each idle connection would have room for its timer.
    let removed = Box::pin(phase_lasts(&connection.socket, Phase::Removed, grace));
    tokio::select! {
        biased;
        () = removed => connection.state.cut_off(),
        () = serving => {}
    }
}

/// Ends the body of the current request with the connection, however that ends.
struct CloseOnDrop<'a>(&'a Connection, &'a Http1Connection);

impl Drop for CloseOnDrop<'_> {
    fn drop(&mut self) {
        let Self(connection, client) = self;
        Delivery::report_cut_off(connection, || client.probe(), Content::Responses);
        client.close();
    }
}

async fn serve_requests(connection: &Rc<Connection>, client: &Rc<Http1Connection>) {
    let last = loop {
        // On the heap, so that idle connections do not need the memory of a request.
        let serving = match next_request(connection, client).await {
            Next::Request(parts) => match connection.for_request(&parts) {
                Some(view) => Either::Left(ReusedFuture::new(&REQUESTS, || {
                    serve_request(view, Rc::clone(client), parts)
                })),
                None => Either::Right(Box::pin(passing::serve(connection, client, parts))),
            },
            Next::Refused(cause) => break Err(cause),
            Next::None => {
                if connection.is_hop_with_requests() {
                    passing::end_idle_hop(client);
                }
                break Ok(must_wait(connection, client).then_some(Duration::ZERO));
            }
        };
        match serving.await {
            Ok(true) => {
                // One poll can answer dozens of pipelined requests, and no timer runs meanwhile.
                api_progress::beat();
                if let Some(mixed) = connection.state.mixed.get() {
                    mixed.end_request();
                }
                continue;
            }
            Ok(false) => {}
            Err(End::Switched(response)) => {
                return Box::pin(upgrade::serve(client, response)).await;
            }
            Err(End::Passed(hop)) => {
                return Box::pin(passing::relay(connection, client, hop)).await;
            }
            Err(End::Refused(cause)) => break Err(cause),
            // A close without the alert of TLS shows the client that the response is not complete.
            Err(End::Truncated) => break Ok(Some(Duration::ZERO)),
            Err(End::Aborted) => return,
        }
        break Ok(shut_down(connection, client).await);
    };
    let quiet = match last {
        Ok(quiet) => quiet,
        Err(cause) => Box::pin(refuse(connection, client, cause)).await,
    };
    if let Some(quiet) = quiet {
        deliver(connection, client, quiet).await;
    }
}

/// Answers a head that cannot be read, and continues as [`shut_down`].
async fn refuse(
    connection: &Rc<Connection>,
    client: &Http1Connection,
    cause: Cause,
) -> Option<Duration> {
    count_refusal(connection, client, cause);
    let response = respond(client, failed(cause), RequestInfo::REFUSED, None);
    response.await.ok()?;
    shut_down(connection, client).await
}

/// Counts a refused head for its host, so that the owner of the host sees the error.
#[cold]
fn count_refusal(connection: &Rc<Connection>, client: &Http1Connection, cause: Cause) {
    // Only the limits refuse the heads of real clients.
    let authority = client.refused_host();
    let Some(authority) = authority.filter(|_| cause == Cause::HeadTooLarge) else {
        return log::head_refused(connection, None, cause);
    };
    let mut parts = Parts::from(http::Request::new(()).into_parts().0);
    parts.headers.insert(&http::header::HOST, &authority);
    let view = connection.for_request(&parts);
    let host = crate::host::matched(authority.as_value());
    log::head_refused(view.as_ref().unwrap_or(connection), host.as_deref(), cause);
}

#[allow(clippy::large_enum_variant)] // a box would cost an allocation for each request
enum Next {
    Request(Parts),
    Refused(Cause),
    None,
}

/// Waits for the next request, for the time of a head. Idle connections end in the phase [`Phase::Closing`].
async fn next_request(connection: &Connection, client: &Http1Connection) -> Next {
    let config = &connection.config;
    let limits = HeadLimits::of(config);
    let mut timer = Timer::after(config.idle_timeout());
    let mut restarts_at_first_byte = config.keep_alive_timeout.is_some();
    let (mut checks_delivery, mut was_delivering) = (false, false);
    poll_fn(move |cx| {
        if let Poll::Ready(head) = client.poll_head(cx, limits) {
            return Poll::Ready(match head {
                Ok(parts) => Next::Request(parts),
                Err(NoRequest::Ended) => Next::None,
                Err(NoRequest::Refused(HeadError::TooLarge)) => Next::Refused(Cause::HeadTooLarge),
                Err(NoRequest::Refused(HeadError::Malformed)) => Next::Refused(Cause::BadRequest),
            });
        }
        if restarts_at_first_byte && !client.is_idle() {
            restarts_at_first_byte = false;
            timer = Timer::after(config.head_timeout);
        }
        let is_over = Pin::new(&mut timer).poll(cx).is_ready();
        match client.is_idle() {
            true if connection.socket.has_reached(Phase::Closing)
                && (is_over || !checks_delivery) =>
            {
                // A response that began before the drain lacks `Connection: close`, so its client can send a request right after it.
                let is_delivering = client.probe().state().pending_bytes() > 0;
                if !was_delivering && !is_delivering {
                    return Poll::Ready(Next::None);
                }
                was_delivering = is_delivering;
                checks_delivery = true;
                restarts_at_first_byte = true;
                timer = Timer::after(DELIVERY_CHECK);
                cx.waker().wake_by_ref();
                Poll::Pending
            }
            true if is_over => Poll::Ready(Next::None),
            false if is_over => Poll::Ready(Next::Refused(Cause::ClientTimeout)),
            _ => Poll::Pending,
        }
    })
    .await
}

/// Why a connection carries no more HTTP.
enum End {
    /// The client has left, or its time is over.
    Aborted,
    /// The endpoint did not send the whole response.
    Truncated,
    /// The endpoint has switched to another protocol. The client does not have the response yet.
    Switched(Box<Response<ResponseBody>>),
    /// Another shard has switched to another protocol. The client has the response.
    Passed(Box<Hop>),
    /// A request that was passed on is malformed.
    Refused(Cause),
}

impl From<respond::Aborted> for End {
    fn from(aborted: respond::Aborted) -> Self {
        match aborted.0 {
            Cause::UpstreamTruncated => Self::Truncated,
            _ => Self::Aborted,
        }
    }
}

/// Serves one request. Returns whether another one can follow.
async fn serve_request(
    connection: Rc<Connection>,
    client: Rc<Http1Connection>,
    mut parts: Parts,
) -> Result<bool, End> {
    let client = &client;
    let framing = Framing::of_request(&mut parts.headers, parts.version);
    // CONNECT is refused, but the client may already have sent data for the tunnel, which must not be read as requests (RFC 9931 section 8).
    let can_persist = parts.method != Method::CONNECT;
    let mut info = RequestInfo {
        is_head: parts.method == Method::HEAD,
        is_http_1_0: parts.version == Version::HTTP_10,
        persistent: can_persist && framing.is_ok_and(|framing| framing.persistent),
    };
    let config = &connection.config;
    let body = framing
        .map(|framing| RequestBody::http1(client, framing.length, &parts.headers, config))
        .map_err(|_| Cause::BadRequest);
    let upload = body.as_ref().ok().and_then(RequestBody::progress);
    let mut handling = pin!(request::handle(Rc::clone(&connection), parts, body));
    let response = poll_fn(|cx| match handling.as_mut().poll(cx) {
        Poll::Ready(response) => Poll::Ready(Some(response)),
        Poll::Pending => client.poll_closed(cx).map(|()| None),
    });
    let response = response.await.ok_or(End::Aborted)?;
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        return Err(End::Switched(Box::new(response)));
    }
    info.persistent &= !connection.is_ending();
    Ok(respond(client, response, info, upload.as_deref()).await?)
}

/// Ends the last response. Returns how long the client must be silent before the socket closes; `None` if it can close now.
async fn shut_down(connection: &Connection, mut client: &Http1Connection) -> Option<Duration> {
    poll_fn(|cx| Pin::new(&mut client).poll_shutdown(cx))
        .await
        .ok()?;
    match client.has_received_all() {
        true => must_wait(connection, client).then_some(Duration::ZERO),
        false => Some(QUIET),
    }
}

/// Whether a connection whose client sends nothing must stay open. Most have sent their last bytes, and the kernel repeats those while the shard runs.
fn must_wait(connection: &Connection, client: &Http1Connection) -> bool {
    // The kernel sends so few bytes at once, and the probe would cost 3% of this connection's CPU.
    if client.is_in_first_window() && !connection.is_ending() {
        return false;
    }
    let state = client.probe().state();
    state.unsent_bytes() > 0 || state.pending_bytes() > 0 && connection.is_ending()
}

/// Boxed, because each idle connection would have room for it.
fn deliver<'c>(
    connection: &Connection,
    client: &'c Http1Connection,
    quiet: Duration,
) -> Pin<Box<impl Future<Output = ()> + use<'c>>> {
    let delivery = Delivery::new(connection.client(), client.probe(), Content::Responses);
    Box::pin(delivery.wait_and_discard(quiet, |cx| client.poll_discard(cx)))
}
