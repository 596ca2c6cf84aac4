//! The frames of a request: a head, data, and trailers (RFC 9114 section 4.1). [pure]

use bytes::Bytes;

use super::frame::{self, Code, FrameReader, Piece};

/// A part of a request.
#[derive(Debug, PartialEq)]
pub(super) enum Part {
    /// The fields of the head or of the trailers.
    Section(Bytes),
    /// Never empty.
    Data(Bytes),
    /// A section above the limit begins. The stream must not be read further.
    TooLarge,
}

#[derive(Debug, Default)]
pub(super) struct RequestReader {
    frames: FrameReader,
    /// The sections that have begun.
    sections: u8,
    /// The start of a section that spans packets.
    section: Vec<u8>,
}

impl RequestReader {
    /// `None` if `input` is used up.
    ///
    /// # Errors
    /// The code with which the connection must end.
    pub(super) fn next(
        &mut self,
        input: &mut Bytes,
        section_bytes_max: usize,
    ) -> Result<Option<Part>, Code> {
        while let Some(piece) = self.frames.next(input) {
            match piece {
                Piece::Head { kind, length } => {
                    self.begin(kind)?;
                    if kind == frame::HEADERS && length > section_bytes_max as u64 {
                        return Ok(Some(Part::TooLarge));
                    }
                }
                Piece::Payload {
                    kind: frame::DATA,
                    bytes,
                    ..
                } if !bytes.is_empty() => {
                    return Ok(Some(Part::Data(bytes)));
                }
                Piece::Payload {
                    kind: frame::HEADERS,
                    bytes,
                    is_last,
                } => {
                    if is_last && self.section.is_empty() {
                        return Ok(Some(Part::Section(bytes)));
                    }
                    self.section.extend_from_slice(&bytes);
                    if is_last {
                        return Ok(Some(Part::Section(
                            std::mem::take(&mut self.section).into(),
                        )));
                    }
                }
                Piece::Payload { .. } => {}
            }
        }
        Ok(None)
    }

    /// The stream has ended.
    ///
    /// # Errors
    /// If a frame is cut off.
    pub(super) fn end(&self) -> Result<(), Code> {
        match self.frames.is_within_frame() {
            true => Err(Code::FRAME_ERROR),
            false => Ok(()),
        }
    }

    fn begin(&mut self, kind: u64) -> Result<(), Code> {
        let is_expected = match kind {
            frame::DATA => self.sections == 1,
            frame::HEADERS => self.sections < 2,
            frame::SETTINGS => false,
            _ => {
                !frame::ONLY_FOR_CONTROL.contains(&kind)
                    && !frame::NEVER_FROM_CLIENTS.contains(&kind)
            }
        };
        if !is_expected {
            return Err(Code::FRAME_UNEXPECTED);
        }
        self.sections += u8::from(kind == frame::HEADERS);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(bytes: &'static [u8]) -> Result<Vec<Part>, Code> {
        crate::protocol::http3::fuzz(bytes);
        let (mut reader, mut input) = (RequestReader::default(), Bytes::from_static(bytes));
        let parts = std::iter::from_fn(|| reader.next(&mut input, 100).transpose());
        let parts = parts.collect::<Result<_, _>>()?;
        reader.end().map(|()| parts)
    }

    #[test]
    fn unknown_and_empty_frames_are_skipped() {
        let found = parts(b"\x21\x02xx\x01\x40\x01h\x00\x00\x00\x02ab\x40\x40\x00\x01\x01t");
        let expected = [
            Part::Section("h".into()),
            Part::Data("ab".into()),
            Part::Section("t".into()),
        ];
        assert_eq!(found, Ok(expected.into()));
    }

    #[test]
    fn frames_out_of_order_end_the_connection() {
        let streams: [&[u8]; 6] = [
            b"\x00\x00",
            b"\x01\x00\x01\x00\x00\x00",
            b"\x01\x00\x01\x00\x01\x00",
            b"\x04\x00",
            b"\x01\x00\x07\x01\x00",
            b"\x01\x00\x09\x00",
        ];
        for stream in streams {
            assert_eq!(parts(stream), Err(Code::FRAME_UNEXPECTED), "{stream:?}");
        }
        for stream in [&b"\x40"[..], b"\x01", b"\x01\x00\x00\x02a"] {
            assert_eq!(parts(stream), Err(Code::FRAME_ERROR), "{stream:?}");
        }
    }

    #[test]
    fn a_large_section_is_refused_by_its_length() {
        let mut input = Bytes::from_static(b"\x01\x40\x65");
        assert_eq!(
            RequestReader::default().next(&mut input, 100),
            Ok(Some(Part::TooLarge))
        );
    }
}
