//! The processes under test. [pure]

use std::fmt;
use std::ops::RangeInclusive;

/// The number of the operator's replicas.
pub(crate) const OPERATORS: u8 = 3;
/// The sizes of the pool.
pub(crate) const POOL_SIZES: RangeInclusive<u8> = 2..=4;
/// The size of the pool at the start.
pub(crate) const FIRST_POOL_SIZE: u8 = 3;
/// The number of shards that serve each Gateway.
pub(crate) const SHARDS_PER_GATEWAY: usize = 2;

/// A process with its own address, disk and clock. It keeps this name when it restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Process {
    Etcd,
    Operator(u8),
    Shard(u8),
}

impl Process {
    pub(crate) fn operators() -> impl Iterator<Item = Self> + Clone {
        (0..OPERATORS).map(Self::Operator)
    }

    /// The shards of the largest pool.
    pub(crate) fn shards() -> impl Iterator<Item = Self> + Clone {
        (0..*POOL_SIZES.end()).map(Self::Shard)
    }

    pub(crate) fn all() -> impl Iterator<Item = Self> {
        let others = Self::operators().chain(Self::shards());
        [Self::Etcd].into_iter().chain(others)
    }
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Etcd => write!(f, "etcd"),
            Self::Operator(number) => write!(f, "operator-{number}"),
            Self::Shard(number) => write!(f, "shard-{number}"),
        }
    }
}
