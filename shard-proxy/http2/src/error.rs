//! Why a stream or a connection has ended early.

use std::{fmt, io};

/// An error code of RST_STREAM and GOAWAY (RFC 9113 section 7).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reason(pub(crate) u32);

#[allow(missing_docs)] // the RFC describes them
impl Reason {
    pub const NO_ERROR: Self = Self(0);
    pub const PROTOCOL_ERROR: Self = Self(1);
    pub const INTERNAL_ERROR: Self = Self(2);
    pub const FLOW_CONTROL_ERROR: Self = Self(3);
    pub const STREAM_CLOSED: Self = Self(5);
    pub const FRAME_SIZE_ERROR: Self = Self(6);
    pub const REFUSED_STREAM: Self = Self(7);
    pub const CANCEL: Self = Self(8);
    pub const COMPRESSION_ERROR: Self = Self(9);
    pub const ENHANCE_YOUR_CALM: Self = Self(11);
    pub const HTTP_1_1_REQUIRED: Self = Self(13);
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NAMES: [&str; 14] = [
            "NO_ERROR",
            "PROTOCOL_ERROR",
            "INTERNAL_ERROR",
            "FLOW_CONTROL_ERROR",
            "SETTINGS_TIMEOUT",
            "STREAM_CLOSED",
            "FRAME_SIZE_ERROR",
            "REFUSED_STREAM",
            "CANCEL",
            "COMPRESSION_ERROR",
            "CONNECT_ERROR",
            "ENHANCE_YOUR_CALM",
            "INADEQUATE_SECURITY",
            "HTTP_1_1_REQUIRED",
        ];
        match NAMES.get(self.0 as usize) {
            Some(name) => formatter.write_str(name),
            None => write!(formatter, "code {}", self.0),
        }
    }
}

/// Why a stream or a connection has ended early.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs)] // see the texts
pub enum Error {
    #[error("the peer reset the stream with {0}")]
    Reset(Reason),
    #[error("the shard reset the stream with {0}")]
    Cancelled(Reason),
    #[error("the endpoint could end a shared connection because of the request's trailers")]
    RiskyTrailers,
    #[error("the stream violates HTTP/2: {0}")]
    Malformed(Reason),
    /// The stream is above the last one that the GOAWAY names.
    #[error("the peer ended the connection with {0}")]
    GoAway(Reason),
    #[error("the connection violates HTTP/2: {0}")]
    Protocol(Reason),
    /// The shard has ended the connection at the limit with this name.
    #[error("{0}")]
    Limit(&'static str),
    #[error("the connection ended: {0}")]
    Closed(io::ErrorKind),
}

impl Error {
    /// The code of the frame that ended the stream or the connection.
    pub fn reason(self) -> Option<Reason> {
        match self {
            Self::Reset(reason)
            | Self::Cancelled(reason)
            | Self::Malformed(reason)
            | Self::GoAway(reason)
            | Self::Protocol(reason) => Some(reason),
            Self::RiskyTrailers => Some(Reason::CANCEL),
            Self::Limit(_) => Some(Reason::ENHANCE_YOUR_CALM),
            Self::Closed(_) => None,
        }
    }
}
