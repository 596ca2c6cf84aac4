//! The datagrams in which shards agree on a refresh. Numbers are little-endian. [pure]
//!
//! ```text
//!   question: version u8 | gateway u64 | refresh 32 bytes | sender u32 | kind u8 | argument u32 | nonce 12 bytes | MAC 16 bytes
//!   answer:   kind u8 | content, sealed with AES-256-GCM-SIV under the nonce of its question
//! ```
//! Only the shards of the Gateway have its key. A repeated question can get another answer under the same nonce, which GCM-SIV tolerates.

use api::ShardId;
use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use bytes::{Buf, BufMut};

/// The datagrams of rate limits have version 1.
const VERSION: u8 = 2;
const SIGNED_BYTES: usize = 50 + NONCE_LEN;
const MAC_BYTES: usize = 16;
/// An answer passes each tunnel without fragments.
pub(super) const PIECE_BYTES: usize = 1100;
const NO_SHARD: u32 = u32::MAX;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Question {
    /// Its name in datagrams.
    pub(crate) gateway: u64,
    pub(super) refresh: blake3::Hash,
    pub(super) sender: ShardId,
    pub(super) ask: Ask,
    pub(super) nonce: [u8; NONCE_LEN],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ask {
    /// Asks which shard calls the issuer. The argument is an earlier caller that gave no result.
    Caller(Option<ShardId>),
    /// The piece of the result with this number.
    Piece(u32),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Answer {
    Caller(ShardId),
    /// The shard has no such refresh.
    Unknown,
    Running,
    /// The last one is shorter than [`PIECE_BYTES`].
    Piece(Vec<u8>),
}

impl Question {
    /// `None` for another kind of datagram. It is authentic only if [`Question::is_signed`].
    pub(crate) fn parse(mut bytes: &[u8]) -> Option<Self> {
        (bytes.len() == SIGNED_BYTES + MAC_BYTES && bytes.get_u8() == VERSION).then_some(())?;
        let gateway = bytes.get_u64_le();
        let (refresh, mut bytes) = bytes.split_first_chunk()?;
        let (sender, kind, argument) = (
            ShardId(bytes.get_u32_le()),
            bytes.get_u8(),
            bytes.get_u32_le(),
        );
        let ask = match kind {
            0 => Ask::Caller((argument != NO_SHARD).then_some(ShardId(argument))),
            1 => Ask::Piece(argument),
            _ => return None,
        };
        Some(Self {
            gateway,
            refresh: (*refresh).into(),
            sender,
            ask,
            nonce: *bytes.first_chunk()?,
        })
    }

    pub(super) fn signed(&self, key: &[u8; 32]) -> Vec<u8> {
        let (kind, argument) = match self.ask {
            Ask::Caller(failed) => (0, failed.map_or(NO_SHARD, |shard| shard.0)),
            Ask::Piece(number) => (1, number),
        };
        let mut bytes = vec![VERSION];
        bytes.put_u64_le(self.gateway);
        bytes.put_slice(self.refresh.as_bytes());
        bytes.put_u32_le(self.sender.0);
        bytes.put_u8(kind);
        bytes.put_u32_le(argument);
        bytes.put_slice(&self.nonce);
        let mac = blake3::keyed_hash(key, &bytes);
        bytes.put_slice(&mac.as_bytes()[..MAC_BYTES]);
        bytes
    }

    pub(super) fn is_signed(&self, datagram: &[u8], key: &[u8; 32]) -> bool {
        verify_slices_are_equal(&self.signed(key), datagram).is_ok()
    }

    pub(super) fn seal(&self, answer: &Answer, key: &[u8; 32]) -> Option<Vec<u8>> {
        let mut bytes = match answer {
            Answer::Caller(shard) => [&[0], &shard.0.to_le_bytes()[..]].concat(),
            Answer::Unknown => vec![1],
            Answer::Running => vec![2],
            Answer::Piece(piece) => [&[3], &piece[..]].concat(),
        };
        let nonce = Nonce::assume_unique_for_key(self.nonce);
        cipher(key)?
            .seal_in_place_append_tag(nonce, Aad::from(self.signed(key)), &mut bytes)
            .ok()?;
        Some(bytes)
    }

    /// `None` unless the datagram is the answer to this question.
    pub(super) fn open(&self, datagram: &mut [u8], key: &[u8; 32]) -> Option<Answer> {
        let nonce = Nonce::assume_unique_for_key(self.nonce);
        match &*cipher(key)?
            .open_in_place(nonce, Aad::from(self.signed(key)), datagram)
            .ok()?
        {
            [0, shard @ ..] => Some(Answer::Caller(ShardId(u32::from_le_bytes(
                shard.try_into().ok()?,
            )))),
            [1] => Some(Answer::Unknown),
            [2] => Some(Answer::Running),
            [3, piece @ ..] => Some(Answer::Piece(piece.to_vec())),
            _ => None,
        }
    }
}

fn cipher(key: &[u8; 32]) -> Option<LessSafeKey> {
    let key = blake3::derive_key("shardway refreshes", key);
    UnboundKey::new(&AES_256_GCM_SIV, &key)
        .ok()
        .map(LessSafeKey::new)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn only_a_shard_of_the_gateway_can_ask_and_read_the_answer() {
        let (key, secret) = ([1; 32], Answer::Piece(b"token".to_vec()));
        let question = Question {
            gateway: 1,
            refresh: [2; 32].into(),
            sender: ShardId(3),
            ask: Ask::Piece(4),
            nonce: [5; NONCE_LEN],
        };
        let is_accepted = |bytes: &[u8]| {
            Question::parse(bytes).is_some_and(|parsed| parsed.is_signed(bytes, &key))
        };
        let bytes = question.signed(&key);
        assert!(is_accepted(&bytes) && !is_accepted(&question.signed(&[2; 32])));
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(!is_accepted(&changed) && !is_accepted(&bytes[..at]), "{at}");
        }
        let sealed = question.seal(&secret, &key).unwrap();
        assert!(!sealed.windows(5).any(|part| part == b"token"));
        assert_eq!(question.open(&mut sealed.clone(), &key), Some(secret));
        assert_eq!(question.open(&mut sealed.clone(), &[2; 32]), None);
        assert_eq!(
            Question {
                ask: Ask::Piece(5),
                ..question
            }
            .open(&mut sealed.clone(), &key),
            None
        );
    }
}
