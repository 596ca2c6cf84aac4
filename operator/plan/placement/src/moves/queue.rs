//! The Gateways that wait for their move. Each pool has its own turn, so that a pool whose shards do
//! not start delays no other one.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, PoolNumber};

use crate::Allocator;

/// The Gateways by the pool that they move to. No set is empty.
#[derive(Debug, Default)]
pub(super) struct Queue(BTreeMap<PoolNumber, BTreeSet<GatewayKey>>);

impl Queue {
    pub(super) fn extend(
        &mut self,
        allocator: &Allocator,
        gateways: impl IntoIterator<Item = GatewayKey>,
    ) {
        for gateway in gateways {
            self.remove(&gateway);
            let pool = allocator.pool_of(&gateway).unwrap_or_default();
            self.0.entry(pool).or_default().insert(gateway);
        }
    }

    pub(super) fn contains(&self, gateway: &GatewayKey) -> bool {
        self.pool_of(gateway).is_some()
    }

    pub(super) fn pool_of(&self, gateway: &GatewayKey) -> Option<PoolNumber> {
        let mut pools = self.0.iter();
        pools.find_map(|(pool, gateways)| gateways.contains(gateway).then_some(*pool))
    }

    pub(super) fn has_pool(&self, pool: PoolNumber) -> bool {
        self.0.contains_key(&pool)
    }

    pub(super) fn len(&self) -> usize {
        self.0.values().map(BTreeSet::len).sum()
    }

    pub(super) fn remove(&mut self, gateway: &GatewayKey) {
        self.0.retain(|_, gateways| {
            gateways.remove(gateway);
            !gateways.is_empty()
        });
    }

    /// Returns the first Gateway of a pool that `has_room`.
    pub(super) fn first(&self, has_room: impl Fn(PoolNumber) -> bool) -> Option<&GatewayKey> {
        let mut pools = self.0.iter();
        pools.find(|(pool, _)| has_room(**pool))?.1.first()
    }
}
