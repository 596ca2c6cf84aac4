//! Connects the limit for the size of a tenant with the shards and with the placement.

use std::collections::BTreeMap;

use api::{PoolName, TenantId};
use operator_scaling::ShardReports;

use crate::planner::Planner;

impl Planner {
    /// Gives placement the size of each tenant's tables. Cost: O(tenants).
    pub fn measure_tables(&mut self) {
        let sizes: BTreeMap<&TenantId, usize> = self.versions.translation().table_bytes().collect();
        for pool in self.allocator.pools_mut() {
            pool.set_table_bytes(|tenant| sizes.get(tenant).map_or(0, |bytes| *bytes as u64));
        }
    }

    /// Gives the translation the memory of the smallest shard of each pool. A pool without a report
    /// keeps its last one.
    pub(crate) fn read_memory(&mut self, reports: &ShardReports) {
        let known = &mut self.tenancy.reported_memory;
        let pools = self.pools.open.iter().filter_map(|(number, pool)| {
            let name = pool.name().cloned();
            let name = name.map_or(PoolName::Main, PoolName::Additional);
            let limits = reports.range(number.range());
            let limits = limits.map(|(_, report)| report.memory_bytes_max);
            let smallest = limits.min_by_key(|bytes| bytes.unwrap_or(u64::MAX));
            let memory = smallest.or_else(|| known.get(&name).copied())?;
            Some((name, memory))
        });
        let pools: BTreeMap<PoolName, Option<u64>> = pools.collect();
        if pools != *known {
            known.clone_from(&pools);
            self.versions.environment().set_reported_memory(pools);
        }
    }
}
