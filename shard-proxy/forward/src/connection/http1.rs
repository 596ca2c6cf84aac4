//! HTTP/1.1 on a client's connection: one request after the other.

mod respond;
mod upgrade;

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use http::{Method, StatusCode, Version};
use shard_proxy_table::head::Response;
use shard_proxy_table::head::request::Parts;
use tokio::io::AsyncWrite;

use self::respond::{RequestInfo, respond};
use super::phase_lasts;
use crate::cause::Cause;
use crate::context::{Connection, Phase};
use crate::http1::{Framing, HeadError};
use crate::http1_connection::{Http1Connection, NoRequest};
use crate::request_body::RequestBody;
use crate::respond::failed;
use crate::response_body::ResponseBody;
use crate::reuse::{FreeList, ReusedFuture};
use crate::timer::Timer;
use crate::{log, request};

/// Maximum time for a client to close its connection after the last response.
const LINGER: Duration = Duration::from_secs(5);

thread_local! {
    static REQUESTS: FreeList = const { FreeList::new() };
}

/// Serves a connection until it ends.
///
/// While the shard drains, responses contain `Connection: close`. Idle connections are closed only in the last phase, because a request may
/// already be on its way on them. After the Gateway was removed, running requests have a limited time.
pub(super) async fn serve(connection: Rc<Connection>, client: Rc<Http1Connection>) {
    let _close = CloseOnDrop(&client);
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
        () = removed => {}
        () = serving => {}
    }
}

/// Ends the body of the current request with the connection, however that ends.
struct CloseOnDrop<'a>(&'a Http1Connection);

impl Drop for CloseOnDrop<'_> {
    fn drop(&mut self) {
        self.0.close();
    }
}

async fn serve_requests(connection: &Rc<Connection>, client: &Rc<Http1Connection>) {
    let refusing = loop {
        // On the heap, so that idle connections do not need the memory of a request.
        let serving = match next_request(connection, client).await {
            Next::Request(parts) => ReusedFuture::new(&REQUESTS, || {
                serve_request(connection.for_request(&parts), Rc::clone(client), parts)
            }),
            Next::Refused(cause) => break Box::pin(refuse(connection, client, cause)),
            Next::None => return,
        };
        match serving.await {
            Ok(true) => {}
            Ok(false) => return close(client).await,
            Err(End::Switched(response)) => {
                return Box::pin(upgrade::serve(client, response)).await;
            }
            // Dropping the connection shows the client that the response is not complete.
            Err(End::Aborted) => return,
        }
    };
    refusing.await;
}

/// Answers a head that cannot be read, and closes the connection.
async fn refuse(connection: &Connection, client: &Http1Connection, cause: Cause) {
    log::head_refused(connection, cause);
    let response = respond(client, failed(cause), RequestInfo::REFUSED, None);
    if response.await.is_ok() {
        close(client).await;
    }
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
    let limits = config.head_limits();
    let mut timer = Timer::after(config.idle_timeout());
    let mut restarts_at_first_byte = config.keep_alive_timeout.is_some();
    poll_fn(|cx| {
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
            true if is_over || connection.socket.has_reached(Phase::Closing) => {
                Poll::Ready(Next::None)
            }
            false if is_over => Poll::Ready(Next::Refused(Cause::ClientTimeout)),
            _ => Poll::Pending,
        }
    })
    .await
}

/// Why a connection carries no more HTTP.
enum End {
    /// The client did not get the whole response.
    Aborted,
    /// The endpoint has switched to another protocol. The client does not have the response yet.
    Switched(Box<Response<ResponseBody>>),
}

impl From<respond::Aborted> for End {
    fn from(_: respond::Aborted) -> Self {
        Self::Aborted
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

/// Closes the connection after the last response. If the client is still sending, it would otherwise get a reset, and could lose the response
/// (RFC 9112 section 9.6).
async fn close(mut client: &Http1Connection) {
    let is_shut_down = poll_fn(|cx| Pin::new(&mut client).poll_shutdown(cx)).await;
    if is_shut_down.is_err() || client.has_received_all() {
        return;
    }
    let mut timer = Timer::after(LINGER);
    poll_fn(|cx| match Pin::new(&mut timer).poll(cx) {
        Poll::Ready(()) => Poll::Ready(()),
        Poll::Pending => client.poll_discard(cx),
    })
    .await;
}
