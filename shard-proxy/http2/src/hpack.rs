//! HPACK, the compression of header fields (RFC 7541).
//!
//! The table of a peer holds fields that are already validated, so a field that a client repeats costs only its copy into the head.

pub(crate) mod decoder;
pub(crate) mod encoder;
mod entry;
mod field;
mod huffman;
mod static_table;

pub(crate) use self::decoder::{Decoder, Invalid, TABLE_BYTES_MAX};
pub(crate) use self::field::{Field, Kind, Pseudo, is_of_http1_connection, target};
