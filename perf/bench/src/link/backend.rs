//! A backend for HTTP/1.1 and HTTP/2 whose bodies a client can verify.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use tokio::net::TcpListener;

/// A window of HTTP/2 that does not limit the link.
pub(super) const LARGE_WINDOW: u32 = 16 << 20;
/// A prime, so that a lost or repeated buffer changes the following bytes.
const PERIOD: usize = 251;

static PIECE: LazyLock<Bytes> =
    LazyLock::new(|| (0..PERIOD * 256).map(|at| (at % PERIOD) as u8).collect());

/// A body with this number of bytes left.
pub(super) struct Pattern(pub(super) usize);

impl Pattern {
    /// Whether each body has these bytes at this offset.
    pub(super) fn matches(offset: usize, bytes: &[u8]) -> bool {
        let expected = &PIECE[offset % PERIOD..];
        let mut parts = bytes.chunks(PIECE.len() - PERIOD);
        parts.all(|part| expected.starts_with(part))
    }
}

impl Body for Pattern {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let length = self.0.min(PIECE.len());
        self.0 -= length;
        Poll::Ready((length > 0).then(|| Ok(Frame::data(PIECE.slice(..length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.0 == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.0 as u64)
    }
}

/// Reads the body of a request for `/BYTES`, and then answers with a [`Pattern`] of this size.
pub(super) struct Backend {
    /// It listens on all addresses.
    pub(super) port: u16,
    uploaded: Arc<AtomicU64>,
}

impl Backend {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind("0.0.0.0:0").await?;
        let backend = Self {
            port: listener.local_addr()?.port(),
            uploaded: Arc::default(),
        };
        let uploaded = Arc::clone(&backend.uploaded);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let _ = stream.set_nodelay(true);
                let uploaded = Arc::clone(&uploaded);
                let service = hyper::service::service_fn(move |request| {
                    answer(request, Arc::clone(&uploaded))
                });
                tokio::spawn(async move {
                    let mut server = auto::Builder::new(TokioExecutor::new());
                    let mut http2 = server.http2();
                    http2.initial_stream_window_size(LARGE_WINDOW);
                    http2.initial_connection_window_size(LARGE_WINDOW);
                    let _ = server.serve_connection(TokioIo::new(stream), service).await;
                });
            }
        });
        Ok(backend)
    }

    /// The bytes of all bodies of requests so far.
    pub(super) fn uploaded(&self) -> u64 {
        self.uploaded.load(Relaxed)
    }
}

async fn answer(
    request: Request<Incoming>,
    uploaded: Arc<AtomicU64>,
) -> hyper::Result<Response<Pattern>> {
    let bytes = request.uri().path()[1..].parse().unwrap_or(0);
    let mut body = request.into_body();
    while let Some(frame) = body.frame().await {
        uploaded.fetch_add(frame?.data_ref().map_or(0, Bytes::len) as u64, Relaxed);
    }
    Ok(Response::new(Pattern(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shifted_or_changed_byte_does_not_match() {
        let mut bytes = Vec::from_iter((7..200_000).map(|at| (at % PERIOD) as u8));
        assert!(Pattern::matches(7, &bytes));
        assert!(!Pattern::matches(8, &bytes));
        bytes[150_000] ^= 1;
        assert!(!Pattern::matches(7, &bytes));
    }
}
