//! HTTP/2 (RFC 9113), for clients and for endpoints.
//!
//! ```text
//!              task of the connection                    tasks of the requests
//!   socket --> Driver --> Session: frames, HPACK, --> Receiver --> ReceivedBody
//!   socket <-- Driver <--          windows, limits <-- Sender   <-- BodySender
//! ```
//! Requests write their frames into one buffer of the session. The driver runs after them, so the frames of many streams leave in one write
//! and one TLS record.
//! The crate `shard-proxy-http2` has the session.

mod body;
mod driver;
mod link;
mod sender;

pub(crate) use shard_proxy_http2::{
    Error, Head, HeldBytes, PREFACE, Reason, Request, Role, Settings, list_bytes,
};

pub(crate) use self::body::ReceivedBody;
pub(crate) use self::driver::Driver;
pub(crate) use self::link::{Link, Receiver, Sender};
pub(crate) use self::sender::{BodySender, SendHalf};
