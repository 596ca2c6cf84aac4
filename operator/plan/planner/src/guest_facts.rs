//! Plans the facts by which shards count traffic for the guests of a Gateway.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, ShardId, TenantId};
use api_pool::DEFAULT_TENANT;
use api_snapshot::tenancy::{Budget, DEFAULT_WEIGHT, GuestFact, TenantFact, Tier};
use api_snapshot::{Fact, FactKey, Level, RoutingSnapshot};
use operator_scaling::ShardReports;
use operator_translate::{TenantSettings, class_of_other_pool};
use operator_versions::{committed_fact, committed_gateway};

use crate::guests::ForeignNamespace;
use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// An object that needs more than this format level.
    pub fn object_above(&self, level: Level) -> Option<ObjectKey> {
        let limited_guest = || {
            let guest = self
                .tenancy
                .guests
                .all()
                .find(|guest| self.has_limits(guest))?;
            Some(Kind::Tenant.object(
                "",
                match guest {
                    TenantId::Tenant(name) => name,
                    TenantId::Namespace(_) => DEFAULT_TENANT,
                },
            ))
        };
        self.versions
            .object_above(level)
            .cloned()
            .or_else(|| (level < Level::GUESTS).then(limited_guest)?)
            .or_else(|| self.pool_above(level))
            .or_else(|| self.sharded_pool_above(level))
            .or_else(|| self.former_member_above(level))
    }

    /// A GatewayClass whose Gateways a release of this format level would serve in the main pool,
    /// although the class names another one. If that pool is missing, a higher level does not help.
    pub fn class_above(&self, level: Level) -> Option<ObjectKey> {
        let class = class_of_other_pool(self.index(), self.translation().settings())?;
        (level < Level::POOLS).then(|| Kind::GatewayClass.object("", class))
    }

    /// Whether a tenant has a budget or a weight.
    pub(crate) fn has_limits(&self, tenant: &TenantId) -> bool {
        let settings = TenantSettings::of(self.index(), tenant);
        (settings.budget(), settings.weight()) != (Budget::default(), DEFAULT_WEIGHT)
    }

    /// Finds the guests of the `changed` attachments again. Returns the tenants that gain or lose one, with those that they gain.
    pub(crate) fn assign_guests(
        &mut self,
        committed: &RoutingSnapshot,
        changed: BTreeSet<ForeignNamespace>,
        plan: &mut Plan,
    ) -> BTreeMap<TenantId, Vec<ForeignNamespace>> {
        self.tenancy.guests.are_counted_separately = committed.level() >= Level::GUESTS;
        let mut gained: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for attachment in changed {
            let guest = self.guest_of(committed, &attachment);
            if let Some(former) = self.tenancy.guests.set_tenant(&attachment, guest.as_ref()) {
                gained.entry(former).or_default();
                plan.unreferenced
                    .extend(guest.is_none().then(|| key_of(&attachment)));
            }
            if let Some(guest) = guest {
                gained.entry(guest).or_default().push(attachment);
            }
        }
        gained
    }

    fn guest_of(
        &self,
        committed: &RoutingSnapshot,
        attachment: &ForeignNamespace,
    ) -> Option<TenantId> {
        let (gateway, namespace) =
            Some(attachment).filter(|attachment| self.tenancy.guests.exists(attachment))?;
        if let Some(kept) = committed_guest(committed, attachment)
            .filter(|fact| self.versions.kept().keeps_tenant(&fact.tenant))
        {
            return Some(kept.tenant);
        }
        let is_gateway_tenant_unread = || {
            self.versions.kept().keeps_gateway(gateway)
                && committed_gateway(committed, gateway)
                    .is_some_and(|spec| self.versions.kept().keeps_tenant(&spec.tenant))
        };
        Some(self.index().tenant_of(namespace)).filter(|tenant| {
            *tenant != self.index().tenant_of(&gateway.namespace) && !is_gateway_tenant_unread()
        })
    }

    /// The guests of the Gateways whose shards have changed. Cost without a change: O(Gateways with guests).
    pub(crate) fn take_moved_guests(&mut self) -> Vec<TenantId> {
        let hosts = self.tenancy.guests.shards_by_gateway.iter();
        let moved = Vec::from_iter(hosts.filter_map(|(gateway, before)| {
            let shards = self.shards_of(gateway);
            (shards != *before).then(|| (gateway.clone(), shards))
        }));
        let guests = moved
            .iter()
            .flat_map(|(gateway, _)| self.tenancy.guests.on(gateway))
            .cloned()
            .collect();
        self.tenancy.guests.shards_by_gateway.extend(moved);
        guests
    }

    fn shards_of(&self, gateway: &GatewayKey) -> Vec<ShardId> {
        self.allocator
            .shards(gateway)
            .map(|shards| shards.to_vec())
            .unwrap_or_default()
    }

    /// The shards that count traffic for a tenant, in ascending order.
    pub(crate) fn shards_of_tenant(&self, tenant: &TenantId) -> Vec<ShardId> {
        let (own, guests) = (
            self.allocator.serving(tenant).into_iter(),
            &self.tenancy.guests,
        );
        let of_hosts = guests
            .gateways_of(tenant)
            .filter(|_| guests.are_counted_separately)
            .flat_map(|gateway| self.shards_of(gateway));
        Vec::from_iter(BTreeSet::from_iter(own.chain(of_hosts)))
    }

    /// The limits that shards have for a guest.
    pub(crate) fn committed_guest_limits(
        &self,
        committed: &RoutingSnapshot,
        tenant: &TenantId,
    ) -> Option<TenantFact> {
        let mut facts = self
            .tenancy
            .guests
            .attachments_of(tenant)
            .iter()
            .filter_map(|attachment| committed_guest(committed, attachment));
        Some(facts.find(|fact| fact.tenant == *tenant)?.limits)
    }

    /// Plans the facts of the attachments that a guest has `gained`, or of all if its limits have changed.
    pub(crate) fn put_guest(
        &self,
        committed: &RoutingSnapshot,
        tenant: &TenantId,
        mut limits: TenantFact,
        gained: &[ForeignNamespace],
        plan: &mut Plan,
    ) {
        if !self.tenancy.guests.are_counted_separately {
            return;
        }
        (limits.tier, limits.shards) = (Tier::default(), Vec::new());
        if limits.budget == Budget::default() {
            limits.shares.clear();
        }
        let is_current = self.committed_guest_limits(committed, tenant).as_ref() == Some(&limits);
        let fact = Fact::Guest(Box::new(GuestFact {
            tenant: tenant.clone(),
            limits,
        }));
        for attachment in if is_current {
            gained
        } else {
            self.tenancy.guests.attachments_of(tenant)
        } {
            plan.put(committed, &key_of(attachment), &fact);
        }
    }

    /// For each guest in the reports: the tenant that needs more shards if the guest saturates one of them.
    pub(crate) fn gateway_tenants_of_guests(
        &self,
        reports: &ShardReports,
    ) -> BTreeMap<(ShardId, TenantId), TenantId> {
        let active = reports.iter().flat_map(|(shard, report)| {
            report
                .tenants
                .iter()
                .map(move |usage| (*shard, &usage.tenant))
        });
        let hosts = active.filter_map(|(shard, guest)| {
            let gateway = self
                .tenancy
                .guests
                .gateways_of(guest)
                .find(|gateway| self.shards_of(gateway).contains(&shard))?;
            Some((
                (shard, guest.clone()),
                self.index().tenant_of(&gateway.namespace),
            ))
        });
        hosts.collect()
    }
}

fn key_of((gateway, namespace): &ForeignNamespace) -> FactKey {
    FactKey::Guest(gateway.clone(), namespace.clone())
}

fn committed_guest(
    committed: &RoutingSnapshot,
    attachment: &ForeignNamespace,
) -> Option<Box<GuestFact>> {
    match committed_fact(committed, &key_of(attachment))? {
        Fact::Guest(fact) => Some(fact),
        _ => None,
    }
}
