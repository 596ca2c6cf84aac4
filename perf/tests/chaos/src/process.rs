//! The processes under test. [pure]

use std::fmt;
use std::ops::{Range, RangeInclusive};

/// The number of the operator's replicas.
pub(crate) const OPERATORS: u8 = 3;
/// The sizes of the main pool.
pub(crate) const POOL_SIZES: RangeInclusive<u8> = 2..=4;
/// The size of the main pool at the start.
pub(crate) const FIRST_POOL_SIZE: u8 = 3;
/// The number of shards that serve each Gateway.
pub(crate) const SHARDS_PER_GATEWAY: usize = 2;
/// The shards of the second pool, whose size does not change.
pub(crate) const INTERNAL_SHARDS: Range<u16> = 1000..1002;

/// A ShardPool with its GatewayClass.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pool {
    Main,
    Internal,
}

impl Pool {
    pub(crate) fn of_shard(number: u16) -> Self {
        if INTERNAL_SHARDS.contains(&number) {
            Self::Internal
        } else {
            Self::Main
        }
    }

    pub(crate) fn other(self) -> Self {
        match self {
            Self::Main => Self::Internal,
            Self::Internal => Self::Main,
        }
    }

    /// The name of the ShardPool, and of the GatewayClass.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Main => "default",
            Self::Internal => "internal",
        }
    }
}

/// A process with its own address, disk and clock. It keeps this name when it restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Process {
    Etcd,
    Operator(u8),
    Shard(u16),
}

impl Process {
    pub(crate) fn operators() -> impl Iterator<Item = Self> + Clone {
        (0..OPERATORS).map(Self::Operator)
    }

    /// The shards of both pools at their largest size.
    pub(crate) fn shards() -> impl Iterator<Item = Self> + Clone {
        (0..u16::from(*POOL_SIZES.end()))
            .chain(INTERNAL_SHARDS)
            .map(Self::Shard)
    }

    /// `None` unless it is a shard.
    pub(crate) fn pool(self) -> Option<Pool> {
        match self {
            Self::Shard(number) => Some(Pool::of_shard(number)),
            Self::Etcd | Self::Operator(_) => None,
        }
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
