//! The layout of frames (RFC 9113 sections 4 and 6).

use bytes::BytesMut;

use super::error::{Error, Reason};

/// What a client sends first (section 3.4).
pub const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
pub(crate) const HEAD_BYTES: usize = 9;
/// Each peer accepts this size. The shard neither sends nor permits a larger one.
pub(crate) const PAYLOAD_BYTES_MAX: usize = 16 * 1024;
/// The largest identifier of a stream, and the largest window.
pub(crate) const U31_MAX: u32 = (1 << 31) - 1;

pub(crate) const DATA: u8 = 0;
pub(crate) const HEADERS: u8 = 1;
pub(crate) const PRIORITY: u8 = 2;
pub(crate) const RST_STREAM: u8 = 3;
pub(crate) const SETTINGS: u8 = 4;
pub(crate) const PUSH_PROMISE: u8 = 5;
pub(crate) const PING: u8 = 6;
pub(crate) const GOAWAY: u8 = 7;
pub(crate) const WINDOW_UPDATE: u8 = 8;
pub(crate) const CONTINUATION: u8 = 9;

// Flags.
pub(crate) const END_STREAM: u8 = 0x01;
pub(crate) const ACK: u8 = 0x01;
pub(crate) const END_HEADERS: u8 = 0x04;
pub(crate) const PADDED: u8 = 0x08;
pub(crate) const HAS_PRIORITY: u8 = 0x20;

// Settings.
pub(crate) const HEADER_TABLE_SIZE: u16 = 1;
pub(crate) const ENABLE_PUSH: u16 = 2;
pub(crate) const MAX_CONCURRENT_STREAMS: u16 = 3;
pub(crate) const INITIAL_WINDOW_SIZE: u16 = 4;
pub(crate) const MAX_FRAME_SIZE: u16 = 5;
pub(crate) const MAX_HEADER_LIST_SIZE: u16 = 6;

/// A whole frame.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Frame<'a> {
    pub(crate) kind: u8,
    pub(crate) flags: u8,
    pub(crate) stream: u32,
    pub(crate) payload: &'a [u8],
}

impl<'a> Frame<'a> {
    /// The frame at the start of `input`. `None` while a part of it is missing.
    #[inline]
    pub(crate) fn first(input: &'a [u8]) -> Result<Option<Self>, Error> {
        let Some((&[a, b, c, kind, flags, stream @ ..], rest)) =
            input.split_first_chunk::<HEAD_BYTES>()
        else {
            return Ok(None);
        };
        let length = u32::from_be_bytes([0, a, b, c]) as usize;
        if length > PAYLOAD_BYTES_MAX {
            return Err(Error::Protocol(Reason::FRAME_SIZE_ERROR));
        }
        Ok(rest.get(..length).map(|payload| Self {
            kind,
            flags,
            stream: u31(stream),
            payload,
        }))
    }

    pub(crate) fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    /// The payload of DATA or HEADERS without its padding.
    #[inline]
    pub(crate) fn unpadded(&self) -> Result<&'a [u8], Error> {
        if !self.has(PADDED) {
            return Ok(self.payload);
        }
        let parts = self.payload.split_first();
        let content = parts
            .and_then(|(padding, rest)| rest.get(..rest.len().checked_sub(usize::from(*padding))?));
        content.ok_or(Error::Protocol(Reason::PROTOCOL_ERROR))
    }

    /// The payload of a frame whose size is fixed.
    pub(crate) fn fixed<const BYTES: usize>(&self) -> Result<[u8; BYTES], Error> {
        let payload = self.payload.try_into();
        payload.map_err(|_| Error::Protocol(Reason::FRAME_SIZE_ERROR))
    }
}

/// A number without its reserved bit.
pub(crate) fn u31(bytes: [u8; 4]) -> u32 {
    u32::from_be_bytes(bytes) & U31_MAX
}

#[inline]
pub(crate) fn write(output: &mut BytesMut, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    output.reserve(HEAD_BYTES + payload.len());
    output.extend_from_slice(&head(kind, flags, stream, payload.len()));
    output.extend_from_slice(payload);
}

/// Writes HEADERS with the block that `encode` appends, and CONTINUATION for what does not fit.
#[inline]
pub(crate) fn write_block(
    output: &mut BytesMut,
    stream: u32,
    is_last: bool,
    encode: impl FnOnce(&mut BytesMut),
) {
    let (start, flags) = (output.len(), if is_last { END_STREAM } else { 0 });
    output.extend_from_slice(&[0; HEAD_BYTES]);
    encode(output);
    let length = output.len() - start - HEAD_BYTES;
    if length <= PAYLOAD_BYTES_MAX {
        let head = head(HEADERS, flags | END_HEADERS, stream, length);
        return output[start..][..HEAD_BYTES].copy_from_slice(&head);
    }
    let block = output[start + HEAD_BYTES..].to_vec();
    output.truncate(start);
    let mut fragments = block.chunks(PAYLOAD_BYTES_MAX).peekable();
    let (mut kind, mut flags) = (HEADERS, flags);
    while let Some(fragment) = fragments.next() {
        if fragments.peek().is_none() {
            flags |= END_HEADERS;
        }
        write(output, kind, flags, stream, fragment);
        (kind, flags) = (CONTINUATION, 0);
    }
}

#[inline]
fn head(kind: u8, flags: u8, stream: u32, length: usize) -> [u8; HEAD_BYTES] {
    debug_assert!(length <= PAYLOAD_BYTES_MAX);
    let ([_, a, b, c], [d, e, f, g]) = ((length as u32).to_be_bytes(), stream.to_be_bytes());
    [a, b, c, kind, flags, d, e, f, g]
}
