//! When a Gateway may change its pool.
//!
//! In a cluster, its Service gets the settings of the new pool first. Until the API server has
//! accepted them, the Gateway counts for its old pool and is placed as if its class were unchanged.
//! So the old pool keeps scaling and updating for it, and no other move waits for it.

use api::{GatewayKey, PoolName, PoolNumber};
use api_snapshot::RoutingSnapshot;

use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// The pool whose settings the Service of a Gateway must have; `None` if it is not placed.
    pub fn service_pool(&self, gateway: &GatewayKey) -> Option<PoolNumber> {
        let current = self.allocator.pool_of(gateway)?;
        let translation = self.translation();
        let wanted = match translation.pool(gateway) {
            _ if translation.stays_in_pool(gateway) => None,
            Some(PoolName::Main) => Some(PoolNumber::MAIN),
            Some(PoolName::Additional(name)) => self.pools.numbers.get(name).copied(),
            None => None,
        };
        Some(wanted.unwrap_or(current))
    }

    /// Lets the Gateways change their pool whose Services have got its settings. `written` returns
    /// the pool whose settings a Service has. Cost: O(waiting Gateways).
    pub fn follow_services(
        &mut self,
        committed: &RoutingSnapshot,
        written: impl Fn(&GatewayKey) -> Option<PoolNumber>,
    ) -> Option<Plan> {
        let mut plan = None;
        for gateway in std::mem::take(&mut self.pools.waiting_for_service) {
            let wanted = self.service_pool(&gateway);
            if wanted == self.allocator.pool_of(&gateway) {
                continue;
            }
            if wanted == written(&gateway) {
                self.place_in(committed, &gateway, wanted, plan.get_or_insert_default());
            } else {
                self.pools.waiting_for_service.insert(gateway);
            }
        }
        let mut plan = plan?;
        self.put_tenants(committed, &mut plan);
        Some(plan)
    }

    /// The pool that a Gateway may be placed in now; `None` if it must stay where it is.
    pub(crate) fn permitted_pool(&mut self, gateway: &GatewayKey) -> Option<PoolNumber> {
        let current = self.allocator.pool_of(gateway);
        if current.is_some() && self.translation().stays_in_pool(gateway) {
            return None;
        }
        let wanted = self.open_wanted_pool(gateway)?;
        // A member of a shared address has no Service, and follows its front.
        let has_service = self.has_services && self.translation().generated_name(gateway).is_none();
        if has_service && current.is_some_and(|current| current != wanted) {
            self.pools.waiting_for_service.insert(gateway.clone());
            return None;
        }
        Some(wanted)
    }
}
