//! The settings that determine the size of a pool, and the resulting size.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::pool::{SHARDS_MAX, ShardPoolSpec};

/// The fields of a ShardPool that the planner needs, with defaults.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sizing {
    /// `shards`; at least 1.
    pub shards: u32,
    /// Whether `shards` is 0 in the spec, so that the pool has no shards while it has no Gateway.
    pub scales_to_zero: bool,
    /// `autoscaling.maxShards`; `None` without autoscaling.
    pub shards_max: Option<u32>,
    /// Whether it may use all shards of `--shards`, so that the spec alone cannot enlarge it. Only
    /// for the main pool without a cluster.
    pub is_limited_by_flag: bool,
    /// `autoscaling.targetPercent`.
    pub target_percent: u32,
    /// `autoscaling.scaleInAfterSeconds`.
    pub scale_in_after: Duration,
    /// `shardsPerGateway`.
    pub shards_per_gateway: u32,
    /// `maxShardsPerGateway`.
    pub shards_per_gateway_max: u32,
    /// `rollout`.
    pub rollout: crate::rollback::RolloutMode,
    /// The positions of the `drainedShards` in the pool.
    pub drained: BTreeSet<u32>,
    /// `rebalance`.
    pub rebalance: Option<i64>,
}

impl Sizing {
    /// The target load, 0 to 1.
    pub fn target(&self) -> f64 {
        f64::from(self.target_percent) / 100.0
    }

    /// Returns what follows the advice to raise a number of shards in the spec.
    pub fn note_on_flag(&self) -> &'static str {
        if self.is_limited_by_flag {
            "; the pool is also limited by --shards"
        } else {
            ""
        }
    }

    /// A pool without autoscaling.
    pub fn fixed(shards: u32, shards_per_gateway: u32) -> Self {
        Self {
            shards: shards.max(1),
            scales_to_zero: false,
            shards_max: None,
            is_limited_by_flag: false,
            target_percent: 60,
            scale_in_after: Duration::from_secs(300),
            shards_per_gateway: shards_per_gateway.max(1),
            shards_per_gateway_max: 8,
            rollout: Default::default(),
            drained: BTreeSet::new(),
            rebalance: None,
        }
    }

    /// Reads a spec. Limits the numbers, because an outdated CRD may not do so.
    pub fn of(spec: &ShardPoolSpec) -> Self {
        let limited = |count: i32| u32::try_from(count).unwrap_or(1).clamp(1, SHARDS_MAX);
        let scales_to_zero = spec.shards == 0;
        let shards = if scales_to_zero {
            spec.shards_per_gateway
        } else {
            spec.shards
        };
        let fixed = Self::fixed(limited(shards), limited(spec.shards_per_gateway));
        let autoscaling = spec.autoscaling.unwrap_or_default();
        let seconds = |seconds: i32| Duration::from_secs(seconds.unsigned_abs().into());
        Self {
            scales_to_zero,
            shards_max: spec
                .autoscaling
                .map(|autoscaling| limited(autoscaling.max_shards)),
            target_percent: autoscaling
                .target_percent
                .map_or(fixed.target_percent, |percent| {
                    percent.clamp(20, 70).unsigned_abs()
                }),
            scale_in_after: autoscaling
                .scale_in_after_seconds
                .map_or(fixed.scale_in_after, seconds),
            shards_per_gateway_max: spec
                .max_shards_per_gateway
                .map_or(fixed.shards_per_gateway_max, limited),
            rollout: spec.rollout.unwrap_or_default(),
            drained: spec
                .drained_shards
                .iter()
                .map(|shard| shard.unsigned_abs() % SHARDS_MAX)
                .collect(),
            rebalance: spec.rebalance,
            ..fixed
        }
    }
}

/// The size that a pool must have, for its StatefulSet and its status.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PoolSize {
    /// Number of shards.
    pub shards: u32,
    /// CPU that the common shards use or lack, in percent of their capacity.
    pub load_percent: u32,
    /// Why it has this size.
    pub reason: String,
    /// Why it is smaller than necessary, and the fix.
    pub shortage: Option<String>,
    /// Whether the pool is above its minimum, and the load of the last window is unknown.
    pub is_scale_in_delayed: bool,
    /// A field of the spec that has no effect yet, with the cause and the fix.
    pub unapplied: Option<String>,
}
