//! Plans the facts of tenants and of the pool.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey, TenantId};
use api_snapshot::tenancy::TenantFact;
use api_snapshot::{Fact, FactKey, RoutingSnapshot};
use operator_scaling::{PoolScaler, Sleepers, budget_shares};
use operator_translate::TenantSettings;

use crate::plan::Plan;
use crate::planner::Planner;
use crate::tenancy::Demands;
use operator_versions::committed_fact;

impl Planner {
    /// The keys of all Tenants.
    pub fn tenant_objects(&self) -> impl Iterator<Item = ObjectKey> {
        self.versions
            .index()
            .tenants()
            .map(|tenant| Kind::Tenant.object("", &tenant.meta.name))
    }

    /// The owner of each namespace that a Tenant selects, if one has changed since the last call.
    pub fn take_changed_owners(&mut self) -> Option<BTreeMap<String, TenantId>> {
        (self.versions.take_owners_changed() | std::mem::take(&mut self.tenancy.owners_changed))
            .then(|| {
                let namespaces = self.versions.index().tenants().flat_map(|tenant| {
                    self.versions.index().selected_namespaces(&tenant.meta.name)
                });
                namespaces
                    .map(|namespace| {
                        (
                            namespace.clone(),
                            self.versions.index().tenant_of(namespace),
                        )
                    })
                    .collect()
            })
    }

    /// Plans the facts of the tenants that have changed.
    pub(crate) fn put_tenants(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        self.put_tenants_with(committed, &BTreeMap::new(), plan);
    }

    /// Plans the facts of the changed tenants and of the pool, and divides the budgets of the tenants in `demands` again.
    pub(crate) fn put_tenants_with(
        &mut self,
        committed: &RoutingSnapshot,
        demands: &BTreeMap<TenantId, Demands>,
        plan: &mut Plan,
    ) {
        let mut tenants: Vec<TenantId> = demands.keys().cloned().collect();
        if self.versions.take_tenants_changed() | std::mem::take(&mut self.tenancy.settings_changed)
        {
            tenants = self
                .allocator
                .assignments()
                .tenants()
                .keys()
                .cloned()
                .collect();
            for tenant in tenants
                .iter()
                .filter(|tenant| !self.versions.keeps_tenant(tenant))
            {
                let tier = TenantSettings::of(self.versions.index(), tenant).tier();
                self.allocator.assignments_mut().set_tier(tenant, tier);
            }
        }
        let mut changed = self.allocator.assignments_mut().take_changed();
        changed.extend(tenants);
        for tenant in changed {
            let fact = self.tenant_fact(committed, &tenant, demands.get(&tenant));
            plan.put_or_release(
                committed,
                FactKey::Tenant(tenant),
                fact.map(Box::new).map(Fact::Tenant),
            );
        }
        // In the same revision, because the shards of tenants are only valid together with the usable shards.
        if self.pool_size().is_some() {
            let pool = self.tenancy.scaler.fact(self.allocator.assignments());
            plan.put(committed, &FactKey::Pool, &Fact::Pool(pool));
        }
    }

    fn tenant_fact(
        &self,
        committed: &RoutingSnapshot,
        tenant: &TenantId,
        demands: Option<&Demands>,
    ) -> Option<TenantFact> {
        let assignments = self.allocator.assignments();
        let assignment = assignments.tenants().get(tenant)?;
        let before = match committed_fact(committed, &FactKey::Tenant(tenant.clone())) {
            Some(Fact::Tenant(fact)) => Some(fact),
            _ => None,
        };
        let serving = assignments.serving(assignment);
        let (shards, shares): (Vec<_>, Vec<_>) = before
            .iter()
            .flat_map(|fact| fact.shares.iter().copied())
            .unzip();
        let current = (shards == serving).then_some(shares);
        let shares = match (current, demands) {
            (Some(current), None) => current,
            (current, demands) => {
                // On new shards, the budget follows the traffic, which is still on the old ones.
                let demands = demands.or(self.tenancy.demands.get(tenant));
                let demands = serving
                    .iter()
                    .map(|shard| demands.and_then(|all| all.get(shard)).copied().unwrap_or(0));
                budget_shares(current.as_deref(), &Vec::from_iter(demands))
            }
        };
        let settings = TenantSettings::of(self.versions.index(), tenant);
        let kept = before.filter(|_| self.versions.keeps_tenant(tenant));
        let (weight, budget, latency_ms) = kept.map_or(
            (settings.weight(), settings.budget(), settings.latency_ms()),
            |fact| (fact.weight, fact.budget, fact.latency_ms),
        );
        Some(TenantFact {
            weight,
            budget,
            shares: serving.into_iter().zip(shares).collect(),
            tier: assignment.tier,
            latency_ms,
            shards: assignment.shards.clone(),
        })
    }

    /// Takes over the size of the pool.
    pub(crate) fn restore_tenancy(&mut self, committed: &RoutingSnapshot) {
        self.restore_error_budgets(committed);
        let tenancy = &mut self.tenancy;
        tenancy.scaler = match committed_fact(committed, &FactKey::Pool) {
            Some(Fact::Pool(pool)) => PoolScaler::restored(&pool),
            _ => PoolScaler::default(),
        };
        tenancy.sleepers = Sleepers::default();
        tenancy.demands = self
            .allocator
            .assignments()
            .tenants()
            .keys()
            .map(|tenant| (tenant.clone(), Demands::new()))
            .collect();
        (tenancy.settings_changed, tenancy.owners_changed) = (true, true);
    }
}
