//! The result of sending a request to an endpoint.

use std::error::Error;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Frame, SizeHint};
use rustls::AlertDescription as Alert;
use shard_proxy_table::head::response;

use super::connect_error::{ConnectError, OpenError};
use super::endpoint::InFlight;
use super::exchange::{ExchangeBody, ExchangeError, SwitchedEndpoint};
use super::shared::StreamPermit;
use super::upload::Upload;
use crate::base::cause::Cause;
use crate::protocol::http1::{BodyError, HeadError};
use crate::protocol::http2::{HeldBytes, ReceivedBody};
use crate::protocol::pipe::Pipe;

/// The response of an endpoint. Its body is still being received.
pub(crate) struct EndpointResponse {
    pub(crate) head: response::Parts,
    pub(crate) body: EndpointBody,
}

/// The body of an endpoint's response, with its connection. Dropping it before its end closes the connection or the stream.
pub(crate) enum EndpointBody {
    Http1(ExchangeBody),
    Http2 {
        body: ReceivedBody,
        upload: Upload,
        _stream: Rc<StreamPermit>,
        _in_flight: InFlight,
    },
}

impl EndpointBody {
    /// Receives the next frame.
    pub(crate) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        match self {
            Self::Http1(body) => body.poll_frame(cx),
            Self::Http2 { body, .. } => body.poll_frame(cx),
        }
    }

    /// Whether its next bytes can come through a pipe.
    pub(crate) fn can_splice(&self) -> bool {
        matches!(self, Self::Http1(body) if body.can_splice())
    }

    /// Receives the next bytes into an empty pipe. Only if [`EndpointBody::can_splice`].
    pub(crate) fn poll_splice(
        &mut self,
        cx: &mut Context<'_>,
        pipe: &mut Pipe,
    ) -> Poll<Result<usize, BodyError>> {
        match self {
            Self::Http1(body) => body.poll_splice(cx, pipe),
            Self::Http2 { .. } => Poll::Ready(Ok(0)),
        }
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        match self {
            Self::Http1(body) => body.is_end_stream(),
            Self::Http2 { body, .. } => body.is_end_stream(),
        }
    }

    pub(crate) fn size_hint(&self) -> SizeHint {
        let remaining = match self {
            Self::Http1(body) => body.remaining(),
            Self::Http2 { body, .. } => body.remaining(),
        };
        remaining.map_or_else(SizeHint::new, SizeHint::with_exact)
    }

    /// Adds it to the bodies of a client, if its data can wait in memory.
    #[inline]
    pub(crate) fn count_in(&self, held: &HeldBytes) {
        if let Self::Http2 { body, .. } = self {
            body.count_in(held);
        }
    }

    /// The connection, if its endpoint has switched to another protocol.
    pub(crate) fn into_switched(self) -> Option<SwitchedEndpoint> {
        match self {
            Self::Http1(body) => body.into_switched(),
            Self::Http2 { .. } => None,
        }
    }

    /// Receives the rest, so that the connection can be used again. If the rest is longer than `bytes_max`, the connection closes.
    ///
    /// # Errors
    /// If the rest does not arrive completely.
    pub(crate) async fn discard(mut self, bytes_max: usize) -> Result<(), BodyError> {
        let mut received = 0;
        while !self.is_end_stream() {
            let Some(frame) = poll_fn(|cx| self.poll_frame(cx)).await else {
                break;
            };
            received += frame?.data_ref().map_or(0, Bytes::len);
            if received > bytes_max {
                return Ok(());
            }
        }
        self.finish();
        Ok(())
    }

    /// Passes the connection on to the next request. Only valid at the end of the body.
    pub(crate) fn finish(self) {
        match self {
            Self::Http1(body) => body.finish(),
            Self::Http2 { upload, .. } => upload.detach(),
        }
    }
}

/// There is no response.
pub(crate) enum SendError {
    /// Nothing was sent, and the body of the request is still available.
    Unsent {
        /// `None` if a connection for several requests closed.
        error: Option<ConnectError>,
        reused: bool,
    },
    /// The connection broke after at least a part of the request was sent.
    Broken {
        error: Box<dyn Error + Send + Sync>,
        /// Whether the connection had served other requests before.
        reused: bool,
        received: Received,
    },
    /// Too many connections to the endpoint.
    Overflow,
}

/// What the endpoint sent before its connection broke.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Received {
    /// It stated that it did not process the request.
    Refusal,
    /// It ended its HTTP/2 connection regularly, before it saw the request.
    GoAway,
    Nothing,
    /// A part of a head.
    Part,
    Malformed,
    /// Something that made the shard close the HTTP/2 connection at one of its limits.
    OverLimit,
    /// It reset the HTTP/2 stream.
    Reset(Cause),
    /// It answered a head above its limit with an error of HTTP/2.
    LargeHeadRefusal,
}

impl SendError {
    /// Whether an endpoint that does not speak this version of HTTP would cause it: the first exchange on a connection has failed.
    pub(crate) fn suggests_other_http_version(&self) -> bool {
        match self {
            Self::Unsent {
                error: Some(error @ ConnectError::Tls(_)),
                ..
            } => !error.is_invalid_certificate(),
            Self::Broken { reused, .. } => !reused,
            Self::Unsent { .. } | Self::Overflow => false,
        }
    }

    /// What the response flag does not say about it.
    #[cold]
    pub(crate) fn describe(&self) -> Option<Box<str>> {
        match self {
            Self::Unsent { error, .. } => error.as_ref()?.describe().map(Into::into),
            Self::Broken {
                error,
                reused,
                received,
            } => {
                let is_silent = !reused && *received == Received::Nothing;
                let silence = is_silent.then_some("it closes new connections without a byte");
                describe_response(&**error).or(silence).map(Into::into)
            }
            Self::Overflow => None,
        }
    }

    pub(super) fn http1(error: ExchangeError, reused: bool) -> Self {
        let received = match &error {
            ExchangeError::NoResponse(_) => Received::Nothing,
            ExchangeError::Truncated(_) | ExchangeError::Upload(_) => Received::Part,
            ExchangeError::Head(_)
            | ExchangeError::Tls
            | ExchangeError::Http2
            | ExchangeError::NoHttp
            | ExchangeError::Framing(_)
            | ExchangeError::Protocol => Received::Malformed,
        };
        Self::Broken {
            error: error.into(),
            reused,
            received,
        }
    }
}

fn describe_response(error: &(dyn Error + 'static)) -> Option<&'static str> {
    const TOO_LARGE: &str = "its response headers are too large, for example because of cookies; the default limit is 64 KiB in 1,000 lines";
    if let Some(HeadError::TooLarge) = error.downcast_ref() {
        return Some(TOO_LARGE);
    }
    Some(match error.downcast_ref()? {
        ExchangeError::Head(HeadError::TooLarge) => TOO_LARGE,
        ExchangeError::Head(HeadError::Malformed) => "its response has an invalid status or header",
        ExchangeError::NoHttp => {
            "its answer is not HTTP, so the Service leads to the port of another kind of server"
        }
        ExchangeError::NoResponse(Some(error)) => match error.get_ref()?.downcast_ref()? {
            rustls::Error::AlertReceived(Alert::CertificateRequired) => {
                "it requires a client certificate, and the Gateway has none"
            }
            rustls::Error::AlertReceived(
                Alert::BadCertificate | Alert::UnknownCA | Alert::CertificateExpired,
            ) => "it refuses the client certificate of the Gateway",
            _ => return None,
        },
        ExchangeError::Tls => "it expects TLS, so its Service needs a BackendTLSPolicy",
        ExchangeError::Http2 => {
            "it speaks only HTTP/2, so the port of its Service needs appProtocol: kubernetes.io/h2c"
        }
        ExchangeError::Framing(_) => {
            "its response has an invalid Content-Length or Transfer-Encoding"
        }
        ExchangeError::Protocol => "it switches to a protocol that the client has not asked for",
        ExchangeError::Truncated(_) => "it closes the connection within its response headers",
        ExchangeError::NoResponse(None) | ExchangeError::Upload(_) => return None,
    })
}

impl From<OpenError> for SendError {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Overflow => Self::Overflow,
            OpenError::Connect(error) => Self::Unsent {
                error: Some(error),
                reused: false,
            },
        }
    }
}
