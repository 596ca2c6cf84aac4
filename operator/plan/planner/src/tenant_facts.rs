//! Plans the facts of tenants and of the pool.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, TenantId};
use api_snapshot::tenancy::TenantFact;
use api_snapshot::{Fact, FactKey, RoutingSnapshot};
use operator_placement::Assignments;
use operator_scaling::{Sleepers, budget_shares};
use operator_slo::usage::UsageLedger;
use operator_translate::TenantSettings;

use crate::guests::Guests;
use crate::plan::Plan;
use crate::planner::Planner;
use crate::tenancy::Demands;
use operator_versions::{ChangedTenants, committed_fact};

/// The result of [`Planner::take_changed_owners`].
#[derive(Debug, PartialEq, Eq)]
pub enum ChangedOwners {
    /// The owner of each namespace that a Tenant selects, for a new leader.
    All(BTreeMap<String, TenantId>),
    /// The namespaces with another owner.
    Some(BTreeMap<String, TenantId>),
}

impl Planner {
    /// The keys of all Tenants.
    pub fn tenant_objects(&self) -> impl Iterator<Item = ObjectKey> {
        self.versions
            .index()
            .tenants()
            .map(|tenant| Kind::Tenant.object("", &tenant.meta.name))
    }

    /// The namespaces that have another owner than at the last call. Cost: O(result).
    pub fn take_changed_owners(&mut self) -> ChangedOwners {
        let mut namespaces = std::mem::take(&mut self.tenancy.moved_namespaces);

        let (index, is_complete) = (
            self.versions.index(),
            std::mem::take(&mut self.tenancy.owners_changed),
        );
        if is_complete {
            let tenants = index.tenants();
            let selected = tenants.flat_map(|tenant| index.selected_namespaces(&tenant.meta.name));
            namespaces = selected.cloned().collect();
        }
        let owners = namespaces.into_iter().map(|namespace| {
            let owner = index.tenant_of(&namespace);
            (namespace, owner)
        });
        if is_complete {
            ChangedOwners::All(owners.collect())
        } else {
            ChangedOwners::Some(owners.collect())
        }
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
        self.sync_sharding(committed);
        self.divide_gateways(committed, plan);
        self.put_sharded_fronts(committed, plan);
        let ChangedTenants {
            names: objects,
            moved_namespaces: moved,
        } = std::mem::take(&mut self.tenancy.changed);
        if !self.tenancy.owners_changed {
            self.tenancy.moved_namespaces.extend(moved.iter().cloned());
        }
        let concerns_all = std::mem::take(&mut self.tenancy.settings_changed)
            || objects.contains(api_pool::DEFAULT_TENANT);
        self.parts.tenants_changed |= concerns_all || !moved.is_empty();
        let mut changed = BTreeSet::from_iter(objects.into_iter().map(TenantId::Tenant));
        let (guests, mut attachments) = (&mut self.tenancy.guests, BTreeSet::new());
        plan.delta
            .gateways
            .iter()
            .for_each(|delta| guests.follow(delta, &mut attachments));
        if concerns_all {
            let pools = self.allocator.pools();
            changed.extend(pools.flat_map(|(_, pool)| pool.tenants().keys().cloned()));
            attachments.extend(guests.attachments().cloned());
        } else {
            attachments.extend(
                moved
                    .iter()
                    .flat_map(|namespace| guests.related_to(namespace)),
            );
        }
        for tenant in changed
            .iter()
            .filter(|tenant| !self.versions.kept().keeps_tenant(tenant))
        {
            let tier = TenantSettings::of(self.versions.index(), tenant).tier();
            for pool in self.allocator.pools_mut() {
                pool.set_tier(tenant, tier);
            }
        }
        let gained = self.assign_guests(committed, attachments, plan);
        changed.extend(
            self.allocator
                .pools_mut()
                .flat_map(Assignments::take_changed),
        );
        changed.append(&mut self.tenancy.left_closed_pools);
        changed.extend(demands.keys().chain(gained.keys()).cloned());
        for tenant in changed {
            let fact = self.tenant_fact(committed, &tenant, demands.get(&tenant));
            let key = FactKey::Tenant(tenant.clone());
            if self.allocator.has_tenant(&tenant) {
                plan.put(committed, &key, &Fact::Tenant(Box::new(fact.clone())));
            } else if committed_fact(committed, &key).is_some() {
                plan.unreferenced.insert(key);
            }
            self.put_guest(
                committed,
                &tenant,
                fact,
                gained.get(&tenant).map_or(&[], Vec::as_slice),
                plan,
            );
        }
        // In the same revision, because the shards of tenants are only valid together with the usable shards.
        self.put_pools(committed, plan);
    }

    fn tenant_fact(
        &self,
        committed: &RoutingSnapshot,
        tenant: &TenantId,
        demands: Option<&Demands>,
    ) -> TenantFact {
        let assignments = self
            .allocator
            .pools()
            .filter_map(|(_, pool)| pool.tenants().get(tenant));
        let before = match committed_fact(committed, &FactKey::Tenant(tenant.clone())) {
            Some(Fact::Tenant(fact)) => Some(*fact),
            _ => self.committed_guest_limits(committed, tenant),
        };
        let serving = self.shards_of_tenant(tenant);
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
        let kept = before.filter(|_| self.versions.kept().keeps_tenant(tenant));
        let (weight, budget, latency_ms) = kept.map_or(
            (settings.weight(), settings.budget(), settings.latency_ms()),
            |fact| (fact.weight, fact.budget, fact.latency_ms),
        );
        TenantFact {
            weight,
            budget,
            shares: serving.into_iter().zip(shares).collect(),
            tier: assignments
                .clone()
                .next()
                .map(|own| own.tier)
                .unwrap_or_default(),
            latency_ms,
            shards: assignments
                .flat_map(|own| own.shards.iter().copied())
                .collect(),
        }
    }

    /// Takes over the usage, the error budgets and the guests of tenants.
    pub(crate) fn restore_tenancy(&mut self, committed: &RoutingSnapshot) {
        self.restore_error_budgets(committed);
        let tenancy = &mut self.tenancy;
        tenancy.guests = Guests::restored(committed);
        tenancy.usage = UsageLedger::restored(committed.facts().iter());
        tenancy.sleepers = Sleepers::default();
        tenancy.demands = self
            .allocator
            .pools()
            .flat_map(|(_, pool)| pool.tenants().keys())
            .map(|tenant| (tenant.clone(), Demands::new()))
            .collect();
        (tenancy.settings_changed, tenancy.owners_changed) = (true, true);
    }
}
