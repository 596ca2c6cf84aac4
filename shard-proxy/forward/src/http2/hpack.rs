//! HPACK, the compression of header fields (RFC 7541). [pure]
//!
//! The table of a peer holds fields that are already validated, so a field that a client repeats costs only its copy into the head.

mod decoder;
pub(super) mod encoder;
mod entry;
mod field;
mod huffman;
mod static_table;

pub(super) use self::decoder::{Decoder, Invalid, TABLE_BYTES_MAX};
pub(super) use self::field::{Field, Pseudo, is_of_http1_connection, target};
