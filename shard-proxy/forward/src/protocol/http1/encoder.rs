//! Encodes the bodies of messages. RFC 9112 section 7.1.

use std::fmt::Write as _;

use bytes::Bytes;
use http_body::Frame;
use shard_proxy_table::head::Headers;

use super::Malformed;
use super::framing::Length;
use super::output::Output;

/// Writes the frames of a body.
#[derive(Debug)]
pub(crate) struct Encoder {
    length: Length,
    has_trailers: bool,
}

impl Encoder {
    pub(crate) fn new(length: Length) -> Self {
        Self {
            length,
            has_trailers: false,
        }
    }

    /// Adds a frame to `output`. Only the chunked coding can transfer trailers; otherwise they are dropped.
    ///
    /// # Errors
    /// If the body is longer than its head states.
    #[inline(always)] // hops use it too, and as a call it costs each direct client
    pub(crate) fn encode(
        &mut self,
        frame: Frame<Bytes>,
        output: &mut Output,
    ) -> Result<(), Malformed> {
        let data = match frame.into_data() {
            Ok(data) => data,
            Err(frame) => {
                if let (Length::Chunked, Ok(trailers)) = (self.length, frame.into_trailers()) {
                    self.has_trailers = true;
                    let buffer = output.buffer();
                    buffer.extend_from_slice(b"0\r\n");
                    Headers::from(&trailers).write_lines(buffer);
                    buffer.extend_from_slice(b"\r\n");
                }
                return Ok(());
            }
        };
        match &mut self.length {
            Length::Known(missing) => {
                let rest = missing.checked_sub(data.len() as u64);
                *missing = rest.ok_or(Malformed("the body is too long"))?;
                output.data(data, b"");
            }
            Length::CloseDelimited => output.data(data, b""),
            // An empty chunk would end the body.
            Length::Chunked if data.is_empty() => {}
            Length::Chunked => {
                // Writing to a buffer never fails.
                let _ = write!(output.buffer(), "{:x}\r\n", data.len());
                output.data(data, b"\r\n");
            }
        }
        Ok(())
    }

    /// The number of bytes that are missing, if the length is known.
    pub(crate) fn missing(&self) -> Option<u64> {
        match self.length {
            Length::Known(missing) => Some(missing),
            Length::Chunked | Length::CloseDelimited => None,
        }
    }

    /// Counts data of a known length that is sent without `output`.
    pub(crate) fn spliced(&mut self, count: usize) {
        if let Length::Known(missing) = &mut self.length {
            *missing = missing.saturating_sub(count as u64);
        }
    }

    /// Ends the body.
    ///
    /// # Errors
    /// If it is shorter than its head states.
    pub(crate) fn end(&self, output: &mut Output) -> Result<(), Malformed> {
        match self.length {
            Length::Known(1..) => return Err(Malformed("the body is too short")),
            Length::Chunked if !self.has_trailers => {
                output.buffer().extend_from_slice(b"0\r\n\r\n");
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use http::{HeaderMap, HeaderValue};

    use super::super::decoder::tests::decode;
    use super::*;

    #[test]
    fn a_body_must_have_the_stated_length() {
        let data = |text: &'static str| Frame::data(Bytes::from_static(text.as_bytes()));
        let mut output = Output::default();
        let mut encoder = Encoder::new(Length::Known(3));
        encoder.encode(data("ab"), &mut output).unwrap();
        assert!(encoder.end(&mut output).is_err());
        assert!(encoder.encode(data("cd"), &mut output).is_err());
    }

    /// The size of a chunk can take the last room before its data.
    #[test]
    fn chunks_of_each_size_can_fill_the_output() {
        for size in 1..40 {
            let mut output = Output::default();
            let mut encoder = Encoder::new(Length::Chunked);
            while output.has_room() {
                let chunk = Frame::data(Bytes::from(vec![b'x'; size]));
                encoder.encode(chunk, &mut output).unwrap();
            }
        }
    }

    #[test]
    fn what_is_encoded_is_decoded_again() {
        let mut trailers = HeaderMap::new();
        trailers.insert("x-sum", HeaderValue::from_static("7"));
        let large = vec![b'z'; 5000];
        let mut encoder = Encoder::new(Length::Chunked);
        let mut written = Vec::new();
        let frames = [
            Frame::data(Bytes::from_static(b"hello")),
            Frame::data(Bytes::new()),
            Frame::data(large.clone().into()),
            Frame::trailers(trailers.clone()),
        ];
        let mut output = Output::default();
        let mut write = |output: &mut Output| {
            let mut cx = std::task::Context::from_waker(std::task::Waker::noop());
            assert!(output.poll_write(&mut cx, &mut written).is_ready());
        };
        for frame in frames {
            encoder.encode(frame, &mut output).unwrap();
            write(&mut output);
        }
        encoder.end(&mut output).unwrap();
        write(&mut output);
        let expected = [&b"hello"[..], &large].concat();
        assert_eq!(
            decode(Length::Chunked, &[&written]),
            Some((expected, trailers, Vec::new()))
        );
    }
}
