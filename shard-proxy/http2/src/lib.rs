//! The state of an HTTP/2 connection (RFC 9113) with HPACK (RFC 7541), for clients and for endpoints. [`qpack`] is its counterpart in HTTP/3. [pure]
//!
//! ```text
//!   bytes of the peer --> Session::receive --> requests, heads, pieces of bodies
//!   bytes for the peer <-- Session::unsent <-- Session::send_*
//! ```
//!
//! **Invariants**
//! - The window of a connection holds those of all its streams, so a stream that is not read delays no other one (RFC 9113 section 5.2.2).
//! - A peer that stays within its windows is not disconnected for the size of its frames. Their data is merged, so a stream needs about as
//!   much memory as its window.
//! - The window of a stream grows only while its reader keeps up, and only with bytes from the [`Memory`].
//! - A malformed message ends only its stream.
//! - A peer that does not read is not read either, once the answers to its frames have piled up.
//! - An idle connection has no buffer.
//!
//! It deliberately does not know: sockets, clocks, and what happens to a request.

mod error;
mod frame;
mod hpack;
mod inbox;
mod message;
#[cfg(test)]
mod oracle;
pub mod qpack;
mod session;

pub use self::error::{Error, Reason};
pub use self::frame::PREFACE;
pub use self::inbox::HeldBytes;
pub use self::message::{Head, Request, list_bytes};
pub use self::session::{Accepted, Memory, Role, Session, Settings, Slot};
