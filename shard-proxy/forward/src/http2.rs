//! HTTP/2 (RFC 9113), for clients and for endpoints.
//!
//! ```text
//!              task of the connection                    tasks of the requests
//!   socket --> Driver --> Session: frames, HPACK, --> Receiver --> ReceivedBody
//!   socket <-- Driver <--          windows, limits <-- Sender   <-- BodySender
//! ```
//! Requests write their frames into one buffer of the session. The driver runs after them, so the frames of many streams leave in one write
//! and one TLS record.
//!
//! **Invariants**
//! - The window of a connection holds those of all its streams, so a stream that is not read delays no other one (RFC 9113 section 5.2.2).
//! - A peer that stays within its windows is not disconnected for the size of its frames. Their data is merged, so a stream needs about as
//!   much memory as its window.
//! - The window of a stream grows only while its reader keeps up, and only with memory that the namespace gets.
//! - A malformed message ends only its stream.
//! - A peer that does not read is not read either, once the answers to its frames have piled up.
//! - An idle connection has no buffer.

mod body;
mod driver;
mod error;
mod frame;
mod hpack;
mod inbox;
mod link;
mod message;
#[cfg(test)]
mod oracle;
mod sender;
mod session;

pub(crate) use self::body::ReceivedBody;
pub(crate) use self::driver::Driver;
pub(crate) use self::error::{Error, Reason};
pub(crate) use self::frame::PREFACE;
pub(crate) use self::inbox::HeldBytes;
pub(crate) use self::link::{Link, Receiver, Sender};
pub(crate) use self::message::{Head, Request, list_bytes};
pub(crate) use self::sender::BodySender;
pub(crate) use self::session::{Role, Settings, WindowMemory};
