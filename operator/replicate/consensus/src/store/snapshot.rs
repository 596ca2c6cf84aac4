//! Snapshot files: header, then `crc u32 | term u64 | members | state`.

use std::io::{self, Write};

use super::disk::Disk;
use super::error::StoreError;
use super::header::{self, HEADER_BYTES, Identity};
use super::names;
use crate::members::Members;
use crate::state_machine::FrozenState;

/// Number of retained snapshots. If the newest one is damaged, a node can start from the previous one.
const SNAPSHOTS_MAX: usize = 2;

/// Size after which the written part of a snapshot is synced. A sync of the log can have to wait for all unsynced data.
const SYNC_BYTES: usize = 4 * 1024 * 1024;

/// The state machine at an index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SavedSnapshot<S = Vec<u8>> {
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) members: Members,
    pub(crate) state: S,
}

/// Saves a snapshot on another thread than that of the log.
pub(crate) struct SnapshotWriter {
    pub(super) disk: Box<dyn Disk>,
    pub(super) identity: Identity,
}

impl SnapshotWriter {
    /// Returns the size of the state, bytes. Call [`Store::remove_covered_log`](super::Store::remove_covered_log) next.
    pub(crate) fn save(mut self, snapshot: SavedSnapshot<FrozenState>) -> Result<u64, StoreError> {
        let SavedSnapshot {
            index,
            term,
            members,
            state,
        } = snapshot;
        save(
            self.disk.as_mut(),
            self.identity,
            (index, term, &members),
            state,
        )
    }
}

/// The part of a file that contains the state.
struct StateFile<'a> {
    disk: &'a mut dyn Disk,
    name: &'a str,
    offset: u64,
    crc: crc32fast::Hasher,
    unsynced: usize,
}

impl Write for StateFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.disk.write_at(self.name, self.offset, bytes)?;
        self.crc.update(bytes);
        self.offset += bytes.len() as u64;
        self.unsynced += bytes.len();
        if self.unsynced >= SYNC_BYTES {
            self.disk.sync(self.name)?;
            self.unsynced = 0;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes a snapshot to a temporary file, syncs and renames it, and removes the oldest snapshots. Returns the size of the state.
pub(super) fn save(
    disk: &mut dyn Disk,
    identity: Identity,
    (index, term, members): (u64, u64, &Members),
    state: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<u64, StoreError> {
    let name = names::SNAPSHOT.file_name(index);
    let temporary = names::temporary(&name);
    let header = header::encode(header::SNAPSHOT, identity, index);
    let mut metadata = term.to_le_bytes().to_vec();
    metadata.extend_from_slice(&members.encode());
    let start = (header.len() + size_of::<u32>() + metadata.len()) as u64;
    let write = || {
        disk.create(&temporary, 0)?;
        let mut file = StateFile {
            disk,
            name: &temporary,
            offset: start,
            crc: checksum(identity, index, &metadata),
            unsynced: 0,
        };
        state(&mut file)?;
        let (crc, end) = (file.crc.finalize().to_le_bytes(), file.offset);
        disk.write_at(&temporary, 0, &[&header[..], &crc, &metadata].concat())?;
        disk.sync(&temporary)?;
        disk.rename(&temporary, &name)?;
        disk.sync_folder()?;
        Ok(end - start)
    };
    let bytes = write().map_err(|source| {
        let _ = disk.remove(&temporary);
        StoreError::io(format!("write {name}"))(source)
    })?;
    let indices = names::list_numbers(disk, names::SNAPSHOT)?;
    for index in indices.iter().rev().skip(SNAPSHOTS_MAX) {
        let old = names::SNAPSHOT.file_name(*index);
        disk.remove(&old)
            .map_err(StoreError::io(format!("remove {old}")))?;
    }
    Ok(bytes)
}

/// Returns the newest readable snapshot, and a text that lists newer damaged ones.
pub(super) fn read_newest(
    disk: &dyn Disk,
    identity: Identity,
) -> Result<(Option<SavedSnapshot>, String), StoreError> {
    let mut unreadable = String::new();
    for index in names::list_numbers(disk, names::SNAPSHOT)?
        .into_iter()
        .rev()
    {
        let name = names::SNAPSHOT.file_name(index);
        let bytes = disk
            .read(&name)
            .map_err(StoreError::io(format!("read {name}")))?;
        match decode(&name, &bytes, identity, index) {
            Ok(snapshot) => return Ok((Some(snapshot), unreadable)),
            Err(StoreError::Damaged { .. }) => {
                tracing::error!(
                    file = name,
                    "raft snapshot is damaged; using the previous one"
                );
                unreadable.push_str(&format!(" ({name} is damaged)"));
            }
            Err(other) => return Err(other),
        }
    }
    Ok((None, unreadable))
}

fn decode(
    name: &str,
    bytes: &[u8],
    identity: Identity,
    index: u64,
) -> Result<SavedSnapshot, StoreError> {
    let (found, number) = header::decode(header::SNAPSHOT, name, bytes)?;
    header::check_identity(name, found, identity)?;
    let snapshot = decode_body(&bytes[HEADER_BYTES..], identity, number);
    let snapshot = snapshot.filter(|found| found.index == index);
    snapshot.ok_or_else(|| StoreError::damaged(name, HEADER_BYTES, "the checksum is wrong"))
}

fn decode_body(bytes: &[u8], identity: Identity, index: u64) -> Option<SavedSnapshot> {
    let (crc, body) = bytes.split_first_chunk::<4>()?;
    if checksum(identity, index, body).finalize() != u32::from_le_bytes(*crc) {
        return None;
    }
    let (term, rest) = body.split_first_chunk::<8>()?;
    let (members, state) = Members::decode(rest)?;
    Some(SavedSnapshot {
        index,
        term: u64::from_le_bytes(*term),
        members,
        state: state.to_vec(),
    })
}

fn checksum(identity: Identity, index: u64, bytes: &[u8]) -> crc32fast::Hasher {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&identity.log_id.to_le_bytes());
    crc.update(&index.to_le_bytes());
    crc.update(bytes);
    crc
}
