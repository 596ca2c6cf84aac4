//! The HTTP/1.1 client of the command line and the console, over any stream.
//!
//! No function has a type parameter: the stream is boxed and all requests have one type of body,
//! so hyper's client is compiled once, in this crate. The caller connects, and limits the time.

use futures::future::BoxFuture;
use http::header::{HOST, HeaderValue};
use http::uri::{Scheme, Uri};
use http::{Request, Response};
use http_body_util::{BodyExt, Either, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::AbortHandle;

/// The body of a request: one that is passed on while it arrives, or one in memory.
pub type Body = Either<Incoming, Full<Bytes>>;

/// The reason why a body cannot be read.
pub type BodyError = Box<dyn std::error::Error + Send + Sync>;

/// A stream of bytes in both directions, with or without TLS.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// Creates a body from bytes in memory.
pub fn full(bytes: Bytes) -> Body {
    Either::Right(Full::new(bytes))
}

/// Moves the host of a request's URL to the header `Host`, as a server expects it that is not a
/// proxy (RFC 9112, section 3.2.1).
///
/// # Errors
/// If the host is not a valid value of a header.
pub fn to_origin_form(request: &mut Request<Body>) -> Result<(), http::Error> {
    let url = std::mem::take(request.uri_mut());
    let is_tls = url.scheme() == Some(&Scheme::HTTPS);
    let default_port = if is_tls { 443 } else { 80 };
    let host = url.host().unwrap_or_default();
    let host = match url.port_u16().filter(|port| *port != default_port) {
        Some(port) => HeaderValue::try_from(format!("{host}:{port}"))?,
        None => HeaderValue::try_from(host)?,
    };
    request.headers_mut().insert(HOST, host);
    *request.uri_mut() = url
        .path_and_query()
        .cloned()
        .map(Uri::from)
        .unwrap_or_default();
    Ok(())
}

/// Sends one request as it is, and returns the response as soon as its head has arrived.
///
/// The stream is closed when the body of the response is read or dropped, or when this future is
/// dropped before. After status 101, [`hyper::upgrade::on`] returns the stream.
///
/// # Errors
/// If no valid head of a response arrives.
pub fn send_once(
    stream: Box<dyn Stream>,
    request: Request<Body>,
) -> BoxFuture<'static, hyper::Result<Response<Incoming>>> {
    // The code of an `async fn` would be compiled in the crate of each caller.
    Box::pin(async move {
        let (mut sender, _) = start(stream).await?;
        sender.send_request(request).await
    })
}

/// Reads the whole body of a response.
///
/// # Errors
/// If it is incomplete, or has more than `bytes_max` bytes. The latter is a
/// [`LengthLimitError`](http_body_util::LengthLimitError).
pub fn read_body(body: Incoming, bytes_max: usize) -> BoxFuture<'static, Result<Bytes, BodyError>> {
    Box::pin(async move { Ok(Limited::new(body, bytes_max).collect().await?.to_bytes()) })
}

/// Starts the task that drives a connection. Dropping the returned handle does not end it.
pub(crate) fn start(
    stream: Box<dyn Stream>,
) -> BoxFuture<'static, hyper::Result<(SendRequest<Body>, AbortHandle)>> {
    Box::pin(async move {
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let driver = tokio::task::spawn(connection.with_upgrades());
        Ok((sender, driver.abort_handle()))
    })
}
