//! Frames of the log: `length u32 | crc u32 | sequence u64 | records`, little-endian. A record is
//! `type u8 | length u32 | body`.
//!
//! One append writes one frame, and one sync makes it durable. The checksum covers the complete frame. Its pages can
//! reach the disk in any order, but after a crash the frame is either intact or detected as damaged, and no intact
//! frame follows a damaged one. The checksum includes the log id, so the bytes of a proposal or of another log cannot
//! be mistaken for a frame.

const HEADER_BYTES: usize = 4 + 4 + 8;
const RECORD_HEADER_BYTES: usize = 1 + 4;

/// Records that become durable together, as one frame.
#[derive(Debug, Clone)]
pub struct Batch {
    buffer: Vec<u8>,
}

impl Default for Batch {
    fn default() -> Self {
        Self {
            buffer: vec![0; HEADER_BYTES],
        }
    }
}

impl Batch {
    /// Returns the maximum size on disk of a record with `body_bytes` bytes: it may need its own frame.
    pub const fn record_bytes(body_bytes: usize) -> usize {
        HEADER_BYTES + RECORD_HEADER_BYTES + body_bytes
    }

    /// Adds a record. `body` must be smaller than 4 GiB; the largest one is a raft entry of less than 1 MiB.
    pub fn push(&mut self, kind: u8, body: &[u8]) {
        self.buffer.push(kind);
        self.buffer
            .extend_from_slice(&(body.len() as u32).to_le_bytes());
        self.buffer.extend_from_slice(body);
    }

    /// Returns whether the batch has no records.
    pub fn is_empty(&self) -> bool {
        self.buffer.len() == HEADER_BYTES
    }

    /// Returns the size of the frame on disk.
    pub fn bytes(&self) -> u64 {
        self.buffer.len() as u64
    }

    /// Completes the header, and returns the bytes of the frame.
    pub(super) fn seal(&mut self, log_id: u64, sequence: u64) -> &[u8] {
        let length = (self.buffer.len() - HEADER_BYTES) as u32; // the store limits a batch to a few MiB
        self.buffer[8..HEADER_BYTES].copy_from_slice(&sequence.to_le_bytes());
        let crc = checksum(log_id, &self.buffer[8..]);
        self.buffer[..4].copy_from_slice(&length.to_le_bytes());
        self.buffer[4..8].copy_from_slice(&crc.to_le_bytes());
        &self.buffer
    }
}

/// An intact frame in a segment.
#[derive(Debug)]
pub(super) struct Frame<'a> {
    records: &'a [u8],
    /// Size including the header.
    pub(super) bytes: usize,
}

impl<'a> Frame<'a> {
    /// See [`records`].
    pub(super) fn records(&self) -> Option<Vec<(u8, &'a [u8])>> {
        records(self.records)
    }
}

/// Returns the type and the body of each record, or `None` if their lengths are inconsistent.
pub(super) fn records(mut bytes: &[u8]) -> Option<Vec<(u8, &[u8])>> {
    let mut records = Vec::new();
    while let Some((&kind, tail)) = bytes.split_first() {
        let (length, tail) = tail.split_first_chunk::<4>()?;
        let (body, tail) = tail.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        records.push((kind, body));
        bytes = tail;
    }
    Some(records)
}

/// Reads the frame at the start of `bytes`. Returns `None` if it is incomplete or damaged, or if `is_expected` returns
/// false for its sequence number.
///
/// Cost: O(frame) if the sequence number is expected, otherwise O(1).
pub(super) fn decode(
    bytes: &[u8],
    log_id: u64,
    is_expected: impl Fn(u64) -> bool,
) -> Option<Frame<'_>> {
    let (header, rest) = bytes.split_first_chunk::<HEADER_BYTES>()?;
    let length = u32::from_le_bytes([header[0], header[1], header[2], header[3]]) as usize;
    let crc = u32::from_le_bytes([header[4], header[5], header[6], header[7]]);
    let sequence = u64::from_le_bytes([
        header[8], header[9], header[10], header[11], header[12], header[13], header[14],
        header[15],
    ]);
    let records = rest.get(..length)?;
    if records.is_empty() || !is_expected(sequence) {
        return None;
    }
    let end = HEADER_BYTES + length;
    (checksum(log_id, &bytes[8..end]) == crc).then_some(Frame {
        records,
        bytes: end,
    })
}

fn checksum(log_id: u64, bytes: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&log_id.to_le_bytes());
    crc.update(bytes);
    crc.finalize()
}
