//! The body of a request on a connection with several streams.

use std::task::Context;

use super::PolledFrame;
use crate::protocol::{http2, http3};

pub(crate) enum StreamBody {
    Http2(http2::ReceivedBody),
    Http3(Box<http3::ReceivedBody>),
}

impl StreamBody {
    #[inline]
    pub(super) fn poll_frame(&mut self, cx: &Context<'_>) -> PolledFrame {
        match self {
            Self::Http2(body) => body.poll_frame(cx),
            Self::Http3(body) => body.poll_frame(cx),
        }
    }

    pub(super) fn is_end_stream(&self) -> bool {
        match self {
            Self::Http2(body) => body.is_end_stream(),
            Self::Http3(body) => body.is_end_stream(),
        }
    }

    /// Whether all of it is known to be in the shard. quinn tells that only to a reader.
    pub(super) fn has_arrived(&self) -> bool {
        match self {
            Self::Http2(body) => body.has_arrived(),
            Self::Http3(body) => body.is_end_stream(),
        }
    }
}
