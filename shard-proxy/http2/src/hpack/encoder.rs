//! Encodes fields without the dynamic table and without Huffman's code.
//!
//! That takes the least CPU and has no state. Requests of different clients share a connection to an endpoint, and with a table their sizes
//! would show whether one client has guessed a header of another one (RFC 7541 section 7.1.2).

use bytes::{BufMut, BytesMut};

use super::static_table::{self, FIELDS};

/// Tells a peer that the table stays empty. A peer that has asked for a smaller table needs this (section 4.2).
pub(crate) fn empty_table(block: &mut BytesMut) {
    block.put_u8(0x20);
}

/// A pseudo-header field. The static table has the usual methods, schemes and statuses with their values.
#[inline]
pub(crate) fn pseudo(block: &mut BytesMut, name: &str, value: &str) {
    let first = static_table::index_of(name.as_bytes()).unwrap_or(1);
    let same_name = FIELDS[first - 1..]
        .iter()
        .take_while(|field| field.0 == name);
    match same_name
        .map(|field| field.1)
        .position(|known| known == value)
    {
        Some(at) => integer(block, 0x80, 7, first + at),
        None => field(block, name.as_bytes(), value.as_bytes(), false),
    }
}

/// `is_sensitive`: no later hop may put it into a table (section 7.1.3).
#[inline]
pub(crate) fn field(block: &mut BytesMut, name: &[u8], value: &[u8], is_sensitive: bool) {
    let index = static_table::index_of(name);
    let kind = if is_sensitive { 0x10 } else { 0 };
    integer(block, kind, 4, index.unwrap_or(0));
    if index.is_none() {
        string(block, name);
    }
    string(block, value);
}

#[inline]
pub(crate) fn string(block: &mut BytesMut, text: &[u8]) {
    integer(block, 0, 7, text.len());
    block.extend_from_slice(text);
}

/// Section 5.1. `kind` has the bits above the prefix.
#[inline]
pub(crate) fn integer(block: &mut BytesMut, kind: u8, prefix_bits: u32, value: usize) {
    let prefix_max = (1 << prefix_bits) - 1;
    block.extend_from_slice(&[kind | value.min(prefix_max) as u8]);
    let Some(mut rest) = value.checked_sub(prefix_max) else {
        return;
    };
    while rest >= 0x80 {
        block.extend_from_slice(&[rest as u8 | 0x80]);
        rest >>= 7;
    }
    block.extend_from_slice(&[rest as u8]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_have_the_forms_of_the_specification() {
        let mut block = BytesMut::new();
        pseudo(&mut block, ":method", "POST");
        pseudo(&mut block, ":status", "404");
        pseudo(&mut block, ":path", "/sample/path");
        field(&mut block, b"password", b"secret", true);
        field(&mut block, b"accept-charset", b"", false);
        integer(&mut block, 0, 5, 1337);
        let expected =
            b"\x83\x8d\x04\x0c/sample/path\x10\x08password\x06secret\x0f\x00\x00\x1f\x9a\x0a";
        assert_eq!(*block, *expected);
    }
}
