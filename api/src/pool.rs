//! Pools, and the numbers of their shards (`operator/design/0040-pools.md`).
//!
//! The *main* pool is the one that the installation began with. Each other one is *additional*.

use std::ops::Range;

use minicbor::{Decode, Encode};
use serde::Serialize;

use crate::{Name, ShardId};

/// The pool that a GatewayClass names.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum PoolName {
    /// The main pool.
    Main,
    /// Another ShardPool in the namespace of the main one.
    Additional(Name),
}

/// The number of a pool. Pool N has the shards from 1000 × N, so the number of a shard, and with it
/// its certificate, tells its pool.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize,
)]
#[cbor(transparent)]
pub struct PoolNumber(#[n(0)] pub u32);

impl PoolNumber {
    /// The main pool.
    pub const MAIN: Self = Self(0);
    /// Maximum number of shards in a pool.
    pub const SHARDS_MAX: u32 = 1000;

    /// Returns the shard at a position in this pool, from 0.
    pub fn shard(self, position: u32) -> ShardId {
        ShardId(
            self.0
                .saturating_mul(Self::SHARDS_MAX)
                .saturating_add(position),
        )
    }

    /// Returns the shards of this pool while it has `size` of them.
    pub fn shards(self, size: u32) -> impl DoubleEndedIterator<Item = ShardId> + Clone + use<> {
        (0..size.min(Self::SHARDS_MAX)).map(move |position| self.shard(position))
    }

    /// Returns all numbers that the shards of this pool can have.
    pub fn range(self) -> Range<ShardId> {
        self.shard(0)..self.shard(Self::SHARDS_MAX)
    }
}

impl ShardId {
    /// Returns the pool of this shard.
    pub fn pool(self) -> PoolNumber {
        PoolNumber(self.0 / PoolNumber::SHARDS_MAX)
    }

    /// Returns the position of this shard in its pool, from 0.
    pub fn position(self) -> u32 {
        self.0 % PoolNumber::SHARDS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_shard_is_in_two_pools() {
        for pool in [0, 1, 12].map(PoolNumber) {
            let shards: Vec<ShardId> = pool.shards(u32::MAX).collect();
            assert_eq!(shards.len(), 1000);
            for (position, shard) in (0..).zip(shards) {
                assert_eq!((shard.pool(), shard.position()), (pool, position));
                assert!(pool.range().contains(&shard));
            }
        }
        assert_eq!(PoolNumber::MAIN.shard(7), ShardId(7));
    }
}
