//! Errors of message bodies.

use std::error::Error;

use super::Malformed;

/// A body was not forwarded completely. Its connections are closed, so that no receiver mistakes a part for the whole.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error("the body broke off")]
    Broken(#[source] Box<dyn Error + Send + Sync>),
    /// The message violates RFC 9112.
    #[error("the body is malformed")]
    Malformed(#[from] Malformed),
    #[error("the body stalled")]
    TimedOut,
    /// The client did not send the whole request, so its response cannot be valid.
    #[error("the body of the request is not complete")]
    RequestBroken,
    /// As [`BodyError::RequestBroken`], but the client is still connected.
    #[error("the body of the request stalled")]
    RequestStalled,
    #[error("the shard closed the HTTP/2 connection at one of its limits")]
    Http2Limit,
}

impl BodyError {
    pub(crate) fn broken(error: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self::Broken(error.into())
    }
}
