//! The head of a message: its bytes, and a small index of its lines.
//!
//! ```text
//!   text:   host: a.test\r\n  connection: close\r\n  accept: */*\r\n  x-forwarded-for: 10.0.0.1\r\n
//!   lines:  [0]               (removed)              [1]              [2] (added)
//! ```
//! A change only adds text and edits the index, so lines that nothing changes are forwarded with one copy. HTTP/1.1 and HTTP/2 use the same
//! form. `Parts` and `Response` mirror those of the crate `http`, with `Headers` for `HeaderMap`. Trailers and the shard's own requests use `http`.
//!
//! **Invariants**
//! - Each line of the index is `name: value\r\n`, with a token in lower case as its name, and a value without control characters other than
//!   the tab. So a peer cannot read a forwarded line in another way than the shard did.
//! - Lines keep their order.
//! - A thread reuses the memory of heads, so a usual head needs no allocation.

mod field;
mod headers;
mod message;
mod store;
#[cfg(test)]
mod tests;

pub use self::field::{AsName, AsValue, Name, NotText, Value, ValueCopy};
pub use self::headers::{Headers, ReceivedLine, Values};
pub use self::message::{Response, request, response};
