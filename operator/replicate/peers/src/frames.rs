//! Splits a snapshot into frames with checksums, and joins them again. Pure.

use api_wire::peer::{
    Hello, SnapshotEnd, SnapshotFrame, SnapshotHead, SnapshotPart, snapshot_part,
};
use bytes::Bytes;

/// Largest frame in bytes of data.
pub(crate) const FRAME_BYTES_MAX: usize = 1024 * 1024;
/// Largest buffer that is allocated for an announced size before any data has arrived.
const INITIAL_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The received frames do not form a valid snapshot.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("the snapshot has {bytes} bytes; the limit is {max}")]
    TooLarge { bytes: u64, max: usize },
    /// A frame is missing, repeated or too long.
    #[error(
        "expected a frame at byte {expected}, received one at byte {offset} or one that is too long"
    )]
    Gap { offset: u64, expected: usize },
    #[error("wrong checksum at byte {offset}")]
    Checksum { offset: usize },
    #[error("the snapshot ended after {bytes} of {expected} bytes")]
    Short { bytes: usize, expected: usize },
}

/// Iterates over the parts of a snapshot: the head, the frames and the end. Does not copy the data.
pub(crate) struct FrameEncoder {
    hello: Option<Hello>,
    message: Bytes,
    offset: usize,
    crc: crc32fast::Hasher,
    ended: bool,
}

impl FrameEncoder {
    pub(crate) fn new(hello: Hello, message: Bytes) -> Self {
        Self {
            hello: Some(hello),
            message,
            offset: 0,
            crc: crc32fast::Hasher::new(),
            ended: false,
        }
    }
}

impl Iterator for FrameEncoder {
    type Item = SnapshotPart;

    fn next(&mut self) -> Option<SnapshotPart> {
        let part = if let Some(hello) = self.hello.take() {
            snapshot_part::Part::Head(SnapshotHead {
                hello: Some(hello),
                bytes: self.message.len() as u64,
            })
        } else if self.offset < self.message.len() {
            let end = self.message.len().min(self.offset + FRAME_BYTES_MAX);
            let data = self.message.slice(self.offset..end);
            self.crc.update(&data);
            let frame = SnapshotFrame {
                offset: self.offset as u64,
                crc: crc32fast::hash(&data),
                data,
            };
            self.offset = end;
            snapshot_part::Part::Frame(frame)
        } else if !self.ended {
            self.ended = true;
            snapshot_part::Part::End(SnapshotEnd {
                crc: self.crc.clone().finalize(),
            })
        } else {
            return None;
        };
        Some(SnapshotPart { part: Some(part) })
    }
}

/// Joins the received frames.
#[derive(Debug)]
pub(crate) struct FrameDecoder {
    expected: usize,
    message: Vec<u8>,
    crc: crc32fast::Hasher,
}

impl FrameDecoder {
    /// Starts a snapshot of `bytes` bytes.
    ///
    /// # Errors
    /// [`FrameError::TooLarge`].
    pub(crate) fn new(bytes: u64, max: usize) -> Result<Self, FrameError> {
        let expected = usize::try_from(bytes).ok().filter(|bytes| *bytes <= max);
        let expected = expected.ok_or(FrameError::TooLarge { bytes, max })?;
        Ok(Self {
            expected,
            message: Vec::with_capacity(expected.min(INITIAL_BYTES_MAX)),
            crc: crc32fast::Hasher::new(),
        })
    }

    /// Appends the next frame.
    ///
    /// # Errors
    /// [`FrameError::Gap`], [`FrameError::Checksum`].
    pub(crate) fn append(&mut self, frame: &SnapshotFrame) -> Result<(), FrameError> {
        let at = self.message.len();
        let is_valid_length = frame.data.len() <= FRAME_BYTES_MAX.min(self.expected - at);
        if frame.offset != at as u64 || !is_valid_length {
            return Err(FrameError::Gap {
                offset: frame.offset,
                expected: at,
            });
        }
        if crc32fast::hash(&frame.data) != frame.crc {
            return Err(FrameError::Checksum { offset: at });
        }
        self.crc.update(&frame.data);
        self.message.extend_from_slice(&frame.data);
        Ok(())
    }

    /// Verifies the checksum of the whole snapshot and returns it.
    ///
    /// # Errors
    /// [`FrameError::Short`], [`FrameError::Checksum`].
    pub(crate) fn finish(self, end: &SnapshotEnd) -> Result<Vec<u8>, FrameError> {
        if self.message.len() != self.expected {
            return Err(FrameError::Short {
                bytes: self.message.len(),
                expected: self.expected,
            });
        }
        if self.crc.finalize() != end.crc {
            return Err(FrameError::Checksum { offset: 0 });
        }
        Ok(self.message)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use proptest::prelude::*;

    use super::*;

    fn decode(
        parts: impl IntoIterator<Item = SnapshotPart>,
        max: usize,
    ) -> Result<Vec<u8>, FrameError> {
        let mut decoder = None;
        for part in parts {
            match part.part.unwrap() {
                snapshot_part::Part::Head(head) => {
                    decoder = Some(FrameDecoder::new(head.bytes, max)?);
                }
                snapshot_part::Part::Frame(frame) => decoder.as_mut().unwrap().append(&frame)?,
                snapshot_part::Part::End(end) => return decoder.unwrap().finish(&end),
            }
        }
        panic!("no end")
    }

    fn encode(message: &[u8]) -> FrameEncoder {
        FrameEncoder::new(Hello::default(), Bytes::copy_from_slice(message))
    }

    fn message(bytes: usize) -> Vec<u8> {
        (0..bytes).map(|at| (at * 7 % 251) as u8).collect()
    }

    #[test]
    fn a_snapshot_is_unchanged_after_encoding_and_decoding() {
        for bytes in [0, 1, FRAME_BYTES_MAX, FRAME_BYTES_MAX * 2 + 1] {
            let message = message(bytes);
            let parts: Vec<_> = encode(&message).collect();
            assert_eq!(parts.len(), 2 + bytes.div_ceil(FRAME_BYTES_MAX));
            assert_eq!(decode(parts, bytes).unwrap(), message);
        }
    }

    #[test]
    fn a_snapshot_over_the_limit_is_rejected_before_the_first_frame() {
        let parts = encode(&message(11));
        let expected = Err(FrameError::TooLarge { bytes: 11, max: 10 });
        assert_eq!(decode(parts, 10), expected);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]
        #[test]
        fn a_lost_repeated_moved_or_changed_frame_is_detected(
            frames in 1usize..5,
            at in any::<prop::sample::Index>(),
            how in 0..5,
        ) {
            let message = message(frames * FRAME_BYTES_MAX - 5);
            let mut parts: Vec<_> = encode(&message).collect();
            let at = 1 + at.index(frames);
            match how {
                0 => drop(parts.remove(at)),
                1 => parts.insert(at, parts[at].clone()),
                2 if frames > 1 => parts.swap(at, if at == 1 { 2 } else { 1 }),
                2 => return Ok(()),
                _ => {
                    let Some(snapshot_part::Part::Frame(frame)) = &mut parts[at].part else { unreachable!() };
                    let mut data = frame.data.to_vec();
                    data[0] ^= 1;
                    // The checksum of the whole snapshot detects a changed frame with a valid checksum.
                    if how == 4 {
                        frame.crc = crc32fast::hash(&data);
                    }
                    frame.data = data.into();
                }
            }
            prop_assert!(decode(parts, usize::MAX).is_err());
        }
    }
}
