//! The datagrams in which shards tell each other their counts. Numbers are little-endian. [pure]
//!
//! ```text
//!   version u8 | sender u32 | receiver u32 | sequence u64 | section...
//!   section: gateway u64 | number of counts u8 | (bucket u64, cost u64, requests u32)... | MAC of the head and the section, 16 bytes
//! ```
//! Each section has the MAC of its own Gateway, so a shard can change only the buckets of Gateways that it serves.

use api::ShardId;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use bytes::{Buf, BufMut};

use super::buckets::Count;

/// It passes each tunnel without fragments.
pub(super) const BYTES_MAX: usize = 1200;
/// Counts that fit into one section of an otherwise empty datagram.
pub(super) const COUNTS_MAX: usize = (BYTES_MAX - HEAD_BYTES - SECTION_BYTES) / COUNT_BYTES;
const VERSION: u8 = 1;
const HEAD_BYTES: usize = 17;
const MAC_BYTES: usize = 16;
const SECTION_BYTES: usize = 9 + MAC_BYTES;
const COUNT_BYTES: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Head {
    pub(super) sender: ShardId,
    pub(super) receiver: ShardId,
    pub(super) sequence: u64,
}

/// A datagram that is being written.
pub(super) struct Datagram(pub(super) Vec<u8>);

/// The counts of one Gateway, not authenticated yet.
pub(super) struct Section<'a> {
    pub(super) gateway: u64,
    head: &'a [u8],
    signed: &'a [u8],
    mac: &'a [u8],
}

impl Datagram {
    pub(super) fn new(head: Head) -> Self {
        let mut bytes = Vec::with_capacity(BYTES_MAX);
        bytes.put_u8(VERSION);
        bytes.put_u32_le(head.sender.0);
        bytes.put_u32_le(head.receiver.0);
        bytes.put_u64_le(head.sequence);
        Self(bytes)
    }

    pub(super) fn has_room(&self, counts: usize) -> bool {
        self.0.len() + SECTION_BYTES + counts * COUNT_BYTES <= BYTES_MAX
    }

    /// Adds a section of at most [`COUNTS_MAX`] counts.
    pub(super) fn add(&mut self, gateway: u64, key: &[u8; 32], counts: &[Count]) {
        let (start, bytes) = (self.0.len(), &mut self.0);
        bytes.put_u64_le(gateway);
        bytes.put_u8(counts.len() as u8);
        for count in counts {
            bytes.put_u64_le(count.bucket);
            bytes.put_u64_le(count.cost_nanos);
            bytes.put_u32_le(count.requests);
        }
        let mac = mac(key, &bytes[..HEAD_BYTES], &bytes[start..]);
        bytes.extend_from_slice(&mac.as_bytes()[..MAC_BYTES]);
    }
}

/// The head and the complete sections. `None` for another version.
pub(super) fn parse(bytes: &[u8]) -> Option<(Head, impl Iterator<Item = Section<'_>>)> {
    let (head, mut rest) = bytes
        .split_at_checked(HEAD_BYTES)
        .filter(|(head, _)| head[0] == VERSION)?;
    let sections = std::iter::from_fn(move || {
        let (signed, after) =
            rest.split_at_checked(9 + usize::from(*rest.get(8)?) * COUNT_BYTES)?;
        let mac;
        (mac, rest) = after.split_at_checked(MAC_BYTES)?;
        let gateway = (&signed[..]).get_u64_le();
        Some(Section {
            gateway,
            head,
            signed,
            mac,
        })
    });
    let mut fields = &head[1..];
    let head = Head {
        sender: ShardId(fields.get_u32_le()),
        receiver: ShardId(fields.get_u32_le()),
        sequence: fields.get_u64_le(),
    };
    Some((head, sections))
}

impl Section<'_> {
    /// The counts, if the sender has the key.
    pub(super) fn open(&self, key: &[u8; 32]) -> Option<impl Iterator<Item = Count>> {
        verify_slices_are_equal(
            &mac(key, self.head, self.signed).as_bytes()[..MAC_BYTES],
            self.mac,
        )
        .ok()?;
        Some(
            self.signed[9..]
                .chunks_exact(COUNT_BYTES)
                .map(|mut bytes| Count {
                    bucket: bytes.get_u64_le(),
                    cost_nanos: bytes.get_u64_le(),
                    requests: bytes.get_u32_le(),
                }),
        )
    }
}

fn mac(key: &[u8; 32], head: &[u8], section: &[u8]) -> blake3::Hash {
    blake3::Hasher::new_keyed(key)
        .update(head)
        .update(section)
        .finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opened(bytes: &[u8], key: &[u8; 32]) -> Vec<Count> {
        let sections = parse(bytes).into_iter().flat_map(|(_, sections)| sections);
        sections
            .flat_map(|section| section.open(key).map(Vec::from_iter))
            .flatten()
            .collect()
    }

    #[test]
    fn only_an_unchanged_section_with_the_key_of_its_gateway_counts() {
        let counts = [Count {
            bucket: 1,
            cost_nanos: 2,
            requests: 3,
        }; COUNTS_MAX];
        let mut datagram = Datagram::new(Head {
            sender: ShardId(1),
            receiver: ShardId(2),
            sequence: 3,
        });
        assert!(datagram.has_room(COUNTS_MAX) && !datagram.has_room(COUNTS_MAX + 1));
        datagram.add(9, &[1; 32], &counts);
        assert_eq!(opened(&datagram.0, &[1; 32]), counts);
        assert_eq!(opened(&datagram.0, &[2; 32]), []);
        for at in 0..datagram.0.len() {
            let mut changed = datagram.0.clone();
            changed[at] ^= 1;
            assert_eq!(opened(&changed, &[1; 32]), [], "{at}");
            assert_eq!(opened(&datagram.0[..at], &[1; 32]), [], "{at}");
        }
    }
}
