//! Splits large proposals into several entries, and reassembles them.
//!
//! The first byte of an entry's data is its type: a complete proposal, or a chunk. A chunk has the header
//! `id u64 | number u32 | total u32`. A leader appends the chunks of a proposal without other entries in between, so at
//! most one proposal is incomplete. Only a change of leaders leaves one incomplete. The first entry of the new leader is
//! empty and discards its chunks.

use std::borrow::Cow;

/// Maximum size of the data of one entry.
pub(crate) const ENTRY_DATA_MAX: usize = if cfg!(test) { 8 * 1024 } else { 960 * 1024 };
/// Maximum number of chunks of a proposal. Part of the format, because all replicas must discard the same entries.
const CHUNKS_MAX: usize = 1024;
/// Maximum size of a proposal.
pub(crate) const PROPOSAL_BYTES_MAX: usize = CHUNKS_MAX * (ENTRY_DATA_MAX - CHUNK_HEADER);

const COMPLETE: u8 = 0;
const CHUNK: u8 = 1;
const CHUNK_HEADER: usize = 1 + 8 + 4 + 4;

/// Returns the data of the entries that carry a proposal of at most [`PROPOSAL_BYTES_MAX`]. `id` must be unique among
/// the proposals of a term.
pub(crate) fn split(id: u64, data: &[u8]) -> Vec<Vec<u8>> {
    if data.len() < ENTRY_DATA_MAX {
        let mut entry = Vec::with_capacity(data.len() + 1);
        entry.push(COMPLETE);
        entry.extend_from_slice(data);
        return vec![entry];
    }
    let pieces = data.chunks(ENTRY_DATA_MAX - CHUNK_HEADER);
    let total = pieces.len() as u32; // at most CHUNKS_MAX
    pieces
        .zip(0_u32..)
        .map(|(piece, number)| {
            let mut entry = Vec::with_capacity(piece.len() + CHUNK_HEADER);
            entry.push(CHUNK);
            entry.extend_from_slice(&id.to_le_bytes());
            entry.extend_from_slice(&number.to_le_bytes());
            entry.extend_from_slice(&total.to_le_bytes());
            entry.extend_from_slice(piece);
            entry
        })
        .collect()
}

#[derive(Debug)]
struct Incomplete {
    id: u64,
    next: u32,
    total: u32,
    data: Vec<u8>,
}

/// Reassembles proposals from committed entries. Memory is bounded by [`PROPOSAL_BYTES_MAX`].
#[derive(Debug, Default)]
pub(crate) struct Assembly {
    incomplete: Option<Incomplete>,
}

impl Assembly {
    /// Adds the data of one committed entry. Returns the proposal if the entry completes it.
    ///
    /// # Panics
    /// If the entry has an unknown type: ignoring it would let replicas diverge.
    pub(crate) fn push<'a>(&mut self, entry: &'a [u8]) -> Option<Cow<'a, [u8]>> {
        // If the entry does not continue the incomplete proposal, the rest of that proposal will never arrive.
        let incomplete = self.incomplete.take();
        match entry.split_first() {
            None => None,
            Some((&COMPLETE, data)) => Some(Cow::Borrowed(data)),
            Some((&CHUNK, rest)) => {
                let (id, rest) = rest.split_first_chunk::<8>()?;
                let (number, rest) = rest.split_first_chunk::<4>()?;
                let (total, data) = rest.split_first_chunk::<4>()?;
                self.push_chunk(
                    incomplete,
                    u64::from_le_bytes(*id),
                    u32::from_le_bytes(*number),
                    u32::from_le_bytes(*total),
                    data,
                )
            }
            Some((kind, _)) => {
                panic!("raft entry has the unknown type {kind}; run the version that wrote it")
            }
        }
    }

    fn push_chunk(
        &mut self,
        incomplete: Option<Incomplete>,
        id: u64,
        number: u32,
        total: u32,
        data: &[u8],
    ) -> Option<Cow<'static, [u8]>> {
        let mut incomplete = match incomplete {
            _ if total as usize > CHUNKS_MAX => return None,
            _ if number == 0 => Incomplete {
                id,
                next: 0,
                total,
                data: Vec::new(),
            },
            // A chunk without its predecessors is discarded.
            Some(incomplete)
                if (incomplete.id, incomplete.next, incomplete.total) == (id, number, total) =>
            {
                incomplete
            }
            _ => return None,
        };
        incomplete.data.extend_from_slice(data);
        incomplete.next += 1;
        if incomplete.next == total {
            return Some(Cow::Owned(incomplete.data));
        }
        self.incomplete = Some(incomplete);
        None
    }

    /// Returns whether no proposal is incomplete. A snapshot does not contain chunks, so its index must be one at which
    /// this is true: a node that starts from the snapshot gets all chunks of a proposal from the log.
    pub(crate) fn is_empty(&self) -> bool {
        self.incomplete.is_none()
    }

    /// Discards the chunks of an incomplete proposal.
    pub(crate) fn clear(&mut self) {
        self.incomplete = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn large() -> Vec<u8> {
        (0..3 * ENTRY_DATA_MAX).map(|n| n as u8).collect()
    }

    #[test]
    fn a_large_proposal_is_complete_only_at_its_last_chunk() {
        let data = large();
        let entries = split(7, &data);
        assert_eq!(entries.len(), 4);
        assert!(entries.iter().all(|entry| entry.len() <= ENTRY_DATA_MAX));
        let mut assembly = Assembly::default();
        for entry in &entries[..3] {
            assert_eq!(assembly.push(entry), None);
            assert!(!assembly.is_empty());
        }
        assert_eq!(assembly.push(&entries[3]).as_deref(), Some(&data[..]));
        assert!(assembly.is_empty());
    }

    #[test]
    fn sizes_around_the_limit_survive() {
        for len in [
            0,
            1,
            ENTRY_DATA_MAX - 1,
            ENTRY_DATA_MAX,
            2 * (ENTRY_DATA_MAX - CHUNK_HEADER),
            2 * (ENTRY_DATA_MAX - CHUNK_HEADER) + 1,
        ] {
            let data = vec![9; len];
            let entries = split(1, &data);
            let mut assembly = Assembly::default();
            let (last, before) = entries.split_last().expect("there is always one entry");
            assert!(before.iter().all(|entry| assembly.push(entry).is_none()));
            assert_eq!(assembly.push(last).as_deref(), Some(&data[..]), "{len}");
        }
    }

    #[test]
    fn the_first_entry_of_a_new_leader_discards_an_incomplete_proposal() {
        let entries = split(7, &large());
        let mut assembly = Assembly::default();
        assembly.push(&entries[0]);
        assert_eq!(assembly.push(&[]), None);
        assert!(assembly.is_empty());
        assert_eq!(assembly.push(&entries[1]), None);
        assert_eq!(
            assembly.push(&split(8, b"small")[0]).as_deref(),
            Some(&b"small"[..])
        );
    }

    #[test]
    fn a_second_leader_with_the_same_id_does_not_continue_the_first() {
        let (one, two) = (split(1, &large()), split(1, &vec![5; 2 * ENTRY_DATA_MAX]));
        let mut assembly = Assembly::default();
        assembly.push(&one[0]);
        assembly.push(&[]);
        let proposals: Vec<_> = two
            .iter()
            .filter_map(|entry| assembly.push(entry).map(Cow::into_owned))
            .collect();
        assert_eq!(proposals, [vec![5; 2 * ENTRY_DATA_MAX]]);
    }
}
