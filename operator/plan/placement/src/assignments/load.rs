//! The load of tenants, and the resources that they can lack.

use std::fmt;
use std::num::NonZeroU64;

use api::TenantId;

use super::Assignments;

/// What a shard has a limited amount of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Resource {
    /// CPU time.
    Cpu,
    /// Open connections of clients.
    Connections,
    /// Memory for routing tables.
    Memory,
}

impl Resource {
    /// All resources.
    pub const ALL: [Self; 3] = [Self::Cpu, Self::Connections, Self::Memory];

    /// The name in metrics and in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Cpu => "cpu",
            Self::Connections => "connections",
            Self::Memory => "memory",
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Cpu => "CPU",
            Self::Connections | Self::Memory => self.as_str(),
        })
    }
}

/// A tenant saturates its shards, and cannot get more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shortage {
    /// What it lacks.
    pub resource: Resource,
    /// Why it gets no more shards.
    pub limit: Limit,
}

/// Why a tenant gets no more shards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// It has `maxShardsPerGateway`.
    ShardsPerGateway,
    /// The pool has no autoscaling.
    FixedSize,
    /// The pool has `autoscaling.maxShards`.
    ShardsMax,
    /// The main pool of a folder has all shards of `--shards`.
    Flag,
    /// The pool has grown, but its new shards do not report.
    NewShards,
}

impl fmt::Display for Shortage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fix = match self.limit {
            Limit::ShardsPerGateway => {
                "raise spec.maxShardsPerGateway of the ShardPool, or in a cluster spec.resources"
            }
            Limit::FixedSize => {
                "raise spec.shards of the ShardPool, or in a cluster spec.resources"
            }
            Limit::ShardsMax => {
                "raise spec.autoscaling.maxShards of the ShardPool, or in a cluster spec.resources"
            }
            Limit::Flag => {
                "the pool is limited by --shards; raise that flag, and spec.shards if a ShardPool has fewer"
            }
            Limit::NewShards => "check why the new shards of the pool have not started",
        };
        let resource = self.resource;
        write!(
            formatter,
            "its shards lack {resource}, and it cannot get more of them; {fix}"
        )
    }
}

impl Assignments {
    /// Sets the capacity of a shard, so that tables count for their part of it. `table_bytes_max` is
    /// `None` without a limit of memory. Cost of a change: O(tenants).
    pub fn set_capacity(&mut self, cpu_millis: u32, table_bytes_max: Option<u64>) {
        self.cpu_millis = cpu_millis;
        let unit =
            table_bytes_max.and_then(|bytes| NonZeroU64::new(bytes / u64::from(cpu_millis.max(1))));
        if std::mem::replace(&mut self.table_bytes_per_load, unit) == unit {
            return;
        }
        self.loads.clear();
        for assignment in self.tenants.values() {
            for shard in &assignment.shards {
                *self.loads.entry(*shard).or_default() += assignment.load(unit);
            }
        }
    }

    /// Sets [`Assignment::traffic`](super::Assignment::traffic), for later assignments.
    pub fn set_traffic(&mut self, tenant: &TenantId, traffic: u32) {
        self.change(tenant, |assignment| assignment.traffic = traffic);
    }

    /// Sets the size of the tables of all tenants, for later assignments. Cost: O(tenants).
    pub fn set_table_bytes(&mut self, bytes_of: impl Fn(&TenantId) -> u64) {
        let changed = self.tenants.iter().filter_map(|(tenant, assignment)| {
            let bytes = bytes_of(tenant);
            (bytes != assignment.table_bytes).then(|| (tenant.clone(), bytes))
        });
        for (tenant, bytes) in changed.collect::<Vec<_>>() {
            self.change(&tenant, |assignment| assignment.table_bytes = bytes);
        }
    }

    /// Sets [`Assignment::shortage`](super::Assignment::shortage).
    pub fn set_shortage(&mut self, tenant: &TenantId, shortage: Option<Shortage>) {
        if let Some(assignment) = self.tenants.get_mut(tenant) {
            assignment.shortage = shortage;
        }
    }

    /// Returns the tenants that saturate their shards and cannot get more. Cost: O(tenants).
    pub fn shortages(&self) -> impl Iterator<Item = (&TenantId, Shortage)> {
        let all = self.tenants.iter();
        all.filter_map(|(tenant, assignment)| Some((tenant, assignment.shortage?)))
    }
}
