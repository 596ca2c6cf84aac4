//! Decodes the bodies of messages. RFC 9112 section 7.1.

use bytes::{Buf, Bytes, BytesMut};
use http::HeaderMap;
use http_body::Frame;

use super::Malformed;
use super::framing::Length;
use super::head::{self, Search};
use crate::base::buffers;

/// Maximum size of the trailers of a body, bytes.
const TRAILER_BYTES_MAX: usize = 16 * 1024;
/// Bytes by which the chunk extensions of a body can exceed its data.
const EXTENSION_BYTES_MAX: usize = 64 * 1024;
/// Maximum size of a line with a chunk size, bytes.
const LINE_BYTES_MAX: usize = 4 * 1024;
/// Maximum number of digits in a chunk size, without leading zeros; more could overflow.
const DIGITS_MAX: usize = 15;
/// Minimum room for a read, bytes.
const ROOM_BYTES_MIN: usize = 4096;

/// Finds the frames of a body in received bytes.
#[derive(Debug)]
pub(crate) struct Decoder {
    state: State,
    /// Bytes of the current size line that contain no line end.
    searched: usize,
    /// Bytes of chunk extensions and leading zeros that data has not made up for.
    extensions: usize,
    trailers: Search,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// This many bytes are missing.
    Known(u64),
    CloseDelimited,
    /// A line with the size of a chunk is next.
    Size,
    /// This many bytes of a chunk are missing.
    Chunk(u64),
    /// The line end after a chunk is next.
    ChunkEnd,
    Trailers,
    Ended,
    /// The end of the body is not known, so nothing after the error may be read as a request.
    Malformed(Malformed),
}

/// The next part of a body.
#[derive(Debug)]
pub(crate) enum Decoded {
    Frame(Frame<Bytes>),
    /// More bytes must be received first.
    Partial,
    End,
}

impl Decoder {
    pub(crate) fn new(length: Length) -> Self {
        Self {
            state: match length {
                Length::Known(0) => State::Ended,
                Length::Known(bytes) => State::Known(bytes),
                Length::Chunked => State::Size,
                Length::CloseDelimited => State::CloseDelimited,
            },
            searched: 0,
            extensions: 0,
            trailers: Search::default(),
        }
    }

    pub(crate) fn is_ended(&self) -> bool {
        self.state == State::Ended
    }

    /// The number of remaining bytes, if it is known.
    pub(crate) fn remaining(&self) -> Option<u64> {
        match self.state {
            State::Known(bytes) => Some(bytes),
            State::Ended => Some(0),
            _ => None,
        }
    }

    /// Counts bytes of a known length that were received without this decoder.
    pub(crate) fn spliced(&mut self, count: usize) {
        if let State::Known(missing) = self.state {
            self.state = match missing.saturating_sub(count as u64) {
                0 => State::Ended,
                missing => State::Known(missing),
            };
        }
    }

    /// The room that the next read should have, at most `max` bytes.
    pub(crate) fn room(&self, max: usize) -> usize {
        match self.state {
            // With one spare byte, Tokio knows after the read that the socket is empty, and saves a system call.
            State::Known(bytes) | State::Chunk(bytes) => usize::try_from(bytes)
                .map_or(max, |bytes| bytes.saturating_add(1))
                .clamp(ROOM_BYTES_MIN, max),
            _ => max,
        }
    }

    /// Takes the next part from `input`. Bytes after the body remain there.
    ///
    /// # Errors
    /// If the chunked coding is malformed or exceeds a limit. Then all further calls return the error too.
    #[inline(always)] // hops use it too, and as a call it costs each direct client
    pub(crate) fn decode(&mut self, input: &mut BytesMut) -> Result<Decoded, Malformed> {
        let decoded = self.decode_next(input);
        if let Err(error) = decoded {
            self.state = State::Malformed(error);
        }
        decoded
    }

    fn decode_next(&mut self, input: &mut BytesMut) -> Result<Decoded, Malformed> {
        loop {
            match self.state {
                State::Ended => return Ok(Decoded::End),
                State::Malformed(error) => return Err(error),
                _ if input.is_empty() => return Ok(Decoded::Partial),
                State::CloseDelimited => return Ok(data(input, u64::MAX).0),
                State::Known(missing) => {
                    let (decoded, missing) = data(input, missing);
                    self.state = match missing {
                        0 => State::Ended,
                        missing => State::Known(missing),
                    };
                    return Ok(decoded);
                }
                State::Chunk(missing) => {
                    let (decoded, missing) = data(input, missing);
                    self.state = match missing {
                        0 => State::ChunkEnd,
                        missing => State::Chunk(missing),
                    };
                    return Ok(decoded);
                }
                State::ChunkEnd => {
                    if input.len() < 2 {
                        return Ok(Decoded::Partial);
                    }
                    if !input.starts_with(b"\r\n") {
                        return Err(Malformed("end of a chunk"));
                    }
                    input.advance(2);
                    self.state = State::Size;
                }
                State::Size => match self.chunk_size(input)? {
                    None => return Ok(Decoded::Partial),
                    Some(0) => self.state = State::Trailers,
                    Some(size) => self.state = State::Chunk(size),
                },
                State::Trailers => {
                    let Some(trailers) = self.trailers(input)? else {
                        return Ok(Decoded::Partial);
                    };
                    self.state = State::Ended;
                    if !trailers.is_empty() {
                        return Ok(Decoded::Frame(Frame::trailers(trailers)));
                    }
                }
            }
        }
    }

    /// Handles the end of the connection.
    ///
    /// # Errors
    /// If the body is not complete.
    pub(crate) fn connection_ended(&mut self) -> Result<(), Malformed> {
        match self.state {
            State::Ended | State::CloseDelimited => {
                self.state = State::Ended;
                Ok(())
            }
            _ => Err(Malformed("the body is too short")),
        }
    }

    /// The size in the line at the start of `input`, which it takes. `None` if the line is not complete.
    fn chunk_size(&mut self, input: &mut BytesMut) -> Result<Option<u64>, Malformed> {
        const INVALID: Malformed = Malformed("chunk size");
        let new = &input[self.searched..];
        let Some(end) = new.iter().position(|byte| *byte == b'\n') else {
            self.searched = input.len();
            return if input.len() > LINE_BYTES_MAX {
                Err(INVALID)
            } else {
                Ok(None)
            };
        };
        let line = input.split_to(self.searched + end + 1);
        self.searched = 0;
        let line = line.strip_suffix(b"\r\n").ok_or(INVALID)?;
        let digit = |byte: &u8| char::from(*byte).to_digit(16);
        let digits = line.iter().map_while(digit).count();
        let zeros = line.iter().take_while(|byte| **byte == b'0').count();
        let (size, extension) = line.split_at(digits);
        let is_extension = matches!(extension.trim_ascii_start().first(), None | Some(b';'));
        // Other servers could end the line at a control character.
        let is_text = |byte: &u8| *byte == b'\t' || !byte.is_ascii_control();
        let is_number = digits > 0 && digits - zeros <= DIGITS_MAX;
        if !is_number
            || line.len() > LINE_BYTES_MAX
            || !is_extension
            || !extension.iter().all(is_text)
        {
            return Err(INVALID);
        }
        self.extensions += extension.len() + digits.saturating_sub(DIGITS_MAX + 1);
        if self.extensions > EXTENSION_BYTES_MAX {
            return Err(Malformed("chunk extensions are too long"));
        }
        let size = size.iter().filter_map(digit);
        let size = size.fold(0, |size, digit| size << 4 | u64::from(digit));
        let data = usize::try_from(size).unwrap_or(usize::MAX);
        self.extensions = self.extensions.saturating_sub(data);
        Ok(Some(size))
    }

    /// The trailers at the start of `input`, which it takes. `None` if they are not complete.
    fn trailers(&mut self, input: &mut BytesMut) -> Result<Option<HeaderMap>, Malformed> {
        if input.starts_with(b"\r\n") {
            input.advance(2);
            return Ok(Some(HeaderMap::new()));
        }
        head::parse_trailers(input, &mut self.trailers, TRAILER_BYTES_MAX)
            .map_err(|_| Malformed("trailers"))
    }
}

/// Takes at most `missing` bytes from `input`. Returns how many are still missing.
fn data(input: &mut BytesMut, missing: u64) -> (Decoded, u64) {
    let count = usize::try_from(missing).unwrap_or(usize::MAX);
    let count = input.len().min(count);
    let data = if count <= buffers::SMALL_BYTES_MAX {
        let data = buffers::copy_small(&input[..count]);
        input.advance(count);
        data
    } else {
        input.split_to(count).freeze()
    };
    (Decoded::Frame(Frame::data(data)), missing - count as u64)
}

#[cfg(test)]
pub(super) mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    /// The body, its trailers, and the bytes after it. `None` if it is malformed or not complete.
    pub(in crate::protocol::http1) fn decode(
        length: Length,
        pieces: &[&[u8]],
    ) -> Option<(Vec<u8>, HeaderMap, Vec<u8>)> {
        let mut decoder = Decoder::new(length);
        let (mut body, mut trailers) = (Vec::new(), HeaderMap::new());
        let mut input = BytesMut::new();
        for piece in pieces {
            input.extend_from_slice(piece);
            while let Decoded::Frame(frame) = decoder.decode(&mut input).ok()? {
                match frame.into_data() {
                    Ok(data) => body.extend_from_slice(&data),
                    Err(frame) => trailers = frame.into_trailers().unwrap(),
                }
            }
        }
        decoder.is_ended().then(|| (body, trailers, input.to_vec()))
    }

    #[test]
    fn a_body_is_the_same_wherever_its_bytes_are_split() {
        for (length, text) in [
            (Length::Known(5), &b"hello NEXT"[..]),
            (
                Length::Chunked,
                b"2;a=\"b\"\r\nhe\r\n003\r\nllo\r\n0 ;x\r\n\r\n NEXT",
            ),
            (
                Length::Chunked,
                b"5 \r\nhello\r\n0\r\nx-sum: 7\r\nx: y\r\n\r\n NEXT",
            ),
        ] {
            let whole = decode(length, &[text]).unwrap();
            assert_eq!((&whole.0[..], &whole.2[..]), (&b"hello"[..], &b" NEXT"[..]));
            for first in 0..text.len() {
                for second in first..text.len() {
                    let pieces = [&text[..first], &text[first..second], &text[second..]];
                    assert_eq!(decode(length, &pieces).as_ref(), Some(&whole));
                }
            }
            let bytes: Vec<&[u8]> = text.chunks(1).collect();
            assert_eq!(decode(length, &bytes), Some(whole));
        }
    }

    #[test]
    fn malformed_chunks_are_refused() {
        let long = format!("1;{}\r\na\r\n0\r\n\r\n", "x".repeat(LINE_BYTES_MAX));
        // Each extension is short, but all of them together are not.
        let many = format!(
            "{}0\r\n\r\n",
            "1;abcdefgh\r\na\r\n".repeat(EXTENSION_BYTES_MAX / 8 + 1)
        );
        let trailers = format!("0\r\nx: {}\r\n\r\n", "y".repeat(TRAILER_BYTES_MAX));
        for text in [
            "+1\r\na\r\n0\r\n\r\n",
            "-1\r\na\r\n0\r\n\r\n",
            " 1\r\na\r\n0\r\n\r\n",
            "0x1\r\na\r\n0\r\n\r\n",
            "1_0\r\na\r\n0\r\n\r\n",
            "\r\na\r\n0\r\n\r\n",
            ";x\r\n\r\n",
            "1\na\r\n0\r\n\r\n",
            "1\rXa\r\n0\r\n\r\n",
            "1;x\n1\r\na\r\n0\r\n\r\n",
            "1;\0\r\na\r\n0\r\n\r\n",
            "1\r\nab\r\n0\r\n\r\n",
            "1\r\na\n0\r\n\r\n",
            "1\r\na0\r\n\r\n",
            "10000000000000001\r\na\r\n0\r\n\r\n",
            "001000000000000001\r\na\r\n0\r\n\r\n",
            "0\r\n\n",
            "0\r\nbad trailer\r\n\r\n",
            &long,
            &many,
            &trailers,
        ] {
            let mut input = BytesMut::from(text);
            let mut decoder = Decoder::new(Length::Chunked);
            let error = loop {
                match decoder.decode(&mut input) {
                    Ok(Decoded::Frame(_)) => {}
                    Ok(other) => panic!("{text:.40?}: {other:?}"),
                    Err(error) => break error,
                }
            };
            assert!(!error.0.is_empty());
            // What follows is neither a part of the body nor another request.
            input.extend_from_slice(b"0\r\n\r\n");
            assert!(decoder.decode(&mut input).is_err(), "{text:.40?}");
        }
    }

    #[test]
    fn a_connection_that_ends_within_a_body_is_an_error() {
        for (length, missing) in [
            (Length::Known(3), true),
            (Length::Chunked, true),
            (Length::CloseDelimited, false),
        ] {
            let mut decoder = Decoder::new(length);
            let _ = decoder.decode(&mut BytesMut::from("1\r")).unwrap();
            assert_eq!(decoder.connection_ended().is_err(), missing, "{length:?}");
        }
    }
}
