//! The memory of the shards of each pool, and the limits that follow from it.

use std::collections::BTreeMap;

use api::{PoolKey, PoolName};
use operator_index::Index;
use serde_json::Value;

use super::ledger::Account;
use crate::{Settings, additional_pools, main_pool};

/// Each shard has at least this much memory.
const SHARD_BYTES_MIN: usize = 4 * 1024 * 1024;

/// The memory of one shard. The order is that of the limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Memory {
    /// An earlier leader may have known it, but no shard has reported it to this one.
    Awaited,
    Bytes(usize),
    Unlimited,
}

impl Memory {
    /// Returns the limit of one tenant. Its configuration and its endpoints together can have half
    /// of a shard, as all tables can in the placement. The rest is for connections.
    pub(super) fn limit(self, account: Account) -> usize {
        let bytes = match self {
            Self::Awaited => SHARD_BYTES_MIN,
            Self::Bytes(bytes) => bytes.max(SHARD_BYTES_MIN),
            Self::Unlimited => return usize::MAX,
        };
        match account {
            Account::Configuration => bytes / 8 * 3,
            Account::Endpoints => bytes / 8,
            Account::ClosedRoutes | Account::TrustBundles => bytes / 16,
        }
    }
}

/// The memory of the shards of all pools.
#[derive(Debug, Default)]
pub(super) struct PoolMemory {
    pools: BTreeMap<PoolName, Memory>,
    /// The name of the main pool for users.
    pub(super) main_name: String,
    /// The last report of each pool; `None` if its shards have no limit.
    pub(super) reported: BTreeMap<PoolName, Option<u64>>,
    /// Whether there is a committed state, for which an earlier leader may have refused objects.
    pub(super) has_history: bool,
}

impl PoolMemory {
    /// Reads the ShardPools. In a cluster, their limit comes before the reports, because each
    /// replica knows it from its start. In a folder it does not limit the shards, so the smaller one
    /// applies. Returns whether the memory of a pool has changed. Cost: O(pools × classes).
    pub(super) fn update(&mut self, view: &Index, settings: &Settings) -> bool {
        self.main_name = main_pool(view, settings).name.to_string();
        let additional = additional_pools(view, settings)
            .map(|pool| PoolName::Additional(pool.meta.name.as_str().into()));
        let pools = additional.chain([PoolName::Main]).map(|pool| {
            let of_bytes = |bytes: u64| Memory::Bytes(usize::try_from(bytes).unwrap_or(usize::MAX));
            let reported = match self.reported.get(&pool).copied() {
                Some(Some(bytes)) => of_bytes(bytes),
                None if self.has_history => Memory::Awaited,
                Some(None) | None => Memory::Unlimited,
            };
            let memory = match declared_bytes(view, settings, &pool).map(of_bytes) {
                Some(declared) if settings.pool.is_some() => declared,
                Some(declared) => declared.min(reported),
                None => reported,
            };
            (pool, memory)
        });
        let pools = pools.collect();
        std::mem::replace(&mut self.pools, pools) != self.pools
    }

    pub(super) fn of(&self, pool: &PoolName) -> Option<Memory> {
        self.pools.get(pool).copied()
    }

    pub(super) fn smallest(&self) -> Memory {
        let smallest = self.pools.values().min();
        smallest.copied().unwrap_or(Memory::Unlimited)
    }

    pub(super) fn largest(&self) -> Memory {
        let largest = self.pools.values().max();
        largest.copied().unwrap_or(Memory::Unlimited)
    }

    pub(super) fn is_uniform(&self) -> bool {
        self.pools.values().min() == self.pools.values().max()
    }
}

/// Returns the memory limit in a ShardPool. It also applies without a cluster, so that a folder
/// refuses the same objects as `shardway check` and as a cluster.
fn declared_bytes(view: &Index, settings: &Settings, pool: &PoolName) -> Option<u64> {
    let object = match pool {
        PoolName::Main => view.pool(&main_pool(view, settings)),
        PoolName::Additional(name) => view.pool(&PoolKey::new(settings.platform_namespace(), name)),
    };
    quantity(&object?.spec["resources"]["limits"]["memory"])
}

/// Parses a positive quantity of Kubernetes.
fn quantity(value: &Value) -> Option<u64> {
    const UNITS: [(&str, f64); 10] = [
        ("", 1.0),
        ("m", 1e-3),
        ("k", 1e3),
        ("M", 1e6),
        ("G", 1e9),
        ("T", 1e12),
        ("Ki", (1_u64 << 10) as f64),
        ("Mi", (1_u64 << 20) as f64),
        ("Gi", (1_u64 << 30) as f64),
        ("Ti", (1_u64 << 40) as f64),
    ];
    let with_unit = |(unit, factor): (&str, f64)| {
        let number: f64 = value.as_str()?.strip_suffix(unit)?.parse().ok()?;
        Some(number * factor)
    };
    let bytes = value
        .as_f64()
        .or_else(|| UNITS.into_iter().find_map(with_unit))?;
    (bytes >= 1.0).then_some(bytes as u64)
}
