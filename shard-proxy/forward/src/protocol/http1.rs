//! HTTP/1.1 messages: reads and writes heads and bodies. It opens no connections and has no timers.
//!
//! ```text
//!   received bytes -> head::parse_* -> Parts -> Framing -> Decoder -> frames
//!   Parts -> head::write_* -> MessageWriter <- Encoder <- frames
//! ```
//!
//! **Invariants**
//! - [`Framing`] is the only place that decides where a body ends. A message whose end is ambiguous is an error.
//! - A head is written from its start line and its validated lines. So a message that servers could read differently is not forwarded.
//! - Heads, trailers and chunk extensions have size limits. Input that arrives in pieces is not parsed again before it may be complete.

mod body_error;
mod decoder;
mod encoder;
mod framing;
mod head;
#[cfg(test)]
mod oracle;
mod output;
mod spelling;
mod writer;

pub(crate) use shard_proxy_table::message::length::{expects_body, has_body};

pub(crate) use self::body_error::BodyError;
pub(crate) use self::decoder::{Decoded, Decoder};
pub(crate) use self::framing::{Framing, Length};
pub(crate) use self::head::{
    Search, parse_request, parse_response, write_request, write_request_unchanged, write_response,
};
pub(crate) use self::output::Output;
pub(crate) use self::spelling::Spelling;
pub(crate) use self::writer::{MessageBody, MessageStream, MessageWriter, WriteError};
use crate::base::config::ForwardConfig;

/// A message violates RFC 9112.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("malformed message: {0}")]
pub(crate) struct Malformed(pub(crate) &'static str);

/// A head was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum HeadError {
    #[error("the head exceeds a limit")]
    TooLarge,
    #[error("the head is malformed")]
    Malformed,
}

/// Maximum size of a head, and what is kept of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HeadLimits {
    pub(crate) bytes_max: usize,
    pub(crate) lines_max: usize,
    /// Whether the parsed head gets a [`Spelling`].
    pub(crate) keeps_spelling: bool,
}

impl HeadLimits {
    /// Returns the limits that `config` sets.
    pub(crate) fn of(config: &ForwardConfig) -> Self {
        Self {
            bytes_max: config.head_bytes_max,
            lines_max: config.headers_max,
            keeps_spelling: config.preserves_header_case,
        }
    }
}
