//! The header of each file: its type and its owner.

use super::error::StoreError;

/// Format of segments and snapshots.
const VERSION: u32 = 2;
/// Size of a header: `magic 16 | version u32 | crc u32 | log id u64 | node u64 | number u64`.
pub(super) const HEADER_BYTES: usize = 16 + 4 + 4 + 8 + 8 + 8;
/// A segment. The number is the sequence number of its first frame.
pub(super) const SEGMENT: &[u8; 16] = b"shardway raftlog";
/// A snapshot. The number is its index.
pub(super) const SNAPSHOT: &[u8; 16] = b"shardway rftsnap";

/// Owner of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    /// Raft id of the node.
    pub node: u64,
    /// Random number that was generated when the log was created.
    pub log_id: u64,
}

pub(super) fn encode(magic: &[u8; 16], identity: Identity, number: u64) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEADER_BYTES);
    bytes.extend_from_slice(magic);
    bytes.extend_from_slice(&VERSION.to_le_bytes());
    bytes.extend_from_slice(&[0; 4]);
    bytes.extend_from_slice(&identity.log_id.to_le_bytes());
    bytes.extend_from_slice(&identity.node.to_le_bytes());
    bytes.extend_from_slice(&number.to_le_bytes());
    let crc = checksum(&bytes);
    bytes[20..24].copy_from_slice(&crc.to_le_bytes());
    bytes
}

/// Returns the owner and the number of a file.
///
/// # Errors
/// [`StoreError::Damaged`], or [`StoreError::Format`] if another version wrote the file.
pub(super) fn decode(
    magic: &[u8; 16],
    file: &str,
    bytes: &[u8],
) -> Result<(Identity, u64), StoreError> {
    let damaged = |reason| StoreError::damaged(file, 0, reason);
    let header = bytes
        .get(..HEADER_BYTES)
        .ok_or(damaged("the header is incomplete"))?;
    if header[..16] != *magic {
        return Err(damaged("the file type in the header is wrong"));
    }
    let version = u32::from_le_bytes([header[16], header[17], header[18], header[19]]);
    // Version 0 never existed: these are zeros that were not overwritten.
    if version != 0 && version != VERSION && !has_only_a_damaged_version(header) {
        return Err(StoreError::Format {
            file: file.to_owned(),
            found: version,
            expected: VERSION,
        });
    }
    if checksum(header).to_le_bytes() != header[20..24] {
        return Err(damaged("the checksum of the header is wrong"));
    }
    let number = |at: usize| {
        let mut number = [0; 8];
        number.copy_from_slice(&header[at..at + 8]);
        u64::from_le_bytes(number)
    };
    let identity = Identity {
        log_id: number(24),
        node: number(32),
    };
    Ok((identity, number(40)))
}

/// # Errors
/// [`StoreError::Foreign`] if the file has another owner.
pub(super) fn check_identity(
    file: &str,
    found: Identity,
    expected: Identity,
) -> Result<(), StoreError> {
    if found == expected {
        return Ok(());
    }
    Err(StoreError::Foreign {
        file: file.to_owned(),
        found: found.node,
        expected: expected.node,
    })
}

fn has_only_a_damaged_version(header: &[u8]) -> bool {
    let repaired = [&header[..16], &VERSION.to_le_bytes(), &header[20..]].concat();
    checksum(&repaired).to_le_bytes() == header[20..24]
}

fn checksum(header: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&header[..20]);
    crc.update(&header[24..HEADER_BYTES]);
    crc.finalize()
}
