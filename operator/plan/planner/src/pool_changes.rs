//! When a Gateway and its Service change their pool.
//!
//! In a cluster, the new shards serve the Gateway first, while its Service stays as it is. Then the
//! Service gets the settings of the new pool, and only after that do the new shards get clients.

use api::{GatewayKey, PoolName, PoolNumber};

use crate::planner::Planner;

impl Planner {
    /// The pool whose settings the Service of a Gateway must have; `None` if it is not placed.
    pub fn service_pool(&self, gateway: &GatewayKey) -> Option<PoolNumber> {
        if self.is_joining_pool(gateway) {
            self.allocator.serving_pool(gateway)
        } else {
            self.allocator.pool_of(gateway)
        }
    }

    /// Whether a Gateway moves to a pool that does not serve it yet.
    pub fn is_joining_pool(&self, gateway: &GatewayKey) -> bool {
        self.allocator.serving_pool(gateway).is_some()
            && !self.moves.waits_for_service(gateway, &self.allocator)
    }

    /// Lets the moves continue whose Services have got the settings of the new pool. `written`
    /// returns the pool whose settings a Service has. Returns the Gateways that were waiting for
    /// this. Cost: O(moves).
    pub fn follow_services(
        &mut self,
        written: impl Fn(&GatewayKey) -> Option<PoolNumber>,
    ) -> Vec<GatewayKey> {
        self.moves.follow_services(&self.allocator, written)
    }

    /// The pool that a Gateway must count for; `None` if that does not change.
    pub(crate) fn permitted_pool(&mut self, gateway: &GatewayKey) -> Option<PoolNumber> {
        if let Some(current) = self.allocator.pool_of(gateway)
            && self.translation().stays_in_pool(gateway)
        {
            // Its Service cannot follow, so a move that has begun is undone.
            let serving = self.allocator.serving_pool(gateway);
            let serving = serving.filter(|_| self.has_services);
            if let Some(pool) = self.pool(serving.unwrap_or(current)) {
                let name = pool.name().cloned();
                let name = name.map_or(PoolName::Main, PoolName::Additional);
                self.versions.environment().return_to_pool(gateway, name);
            }
            return serving;
        }
        self.open_wanted_pool(gateway)
    }
}
