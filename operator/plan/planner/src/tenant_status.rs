//! The status of a Tenant.

use std::collections::BTreeMap;

use api::condition::{Reason, types};
use api::{ShardId, TenantId};
use api_pool::{Counts, DEFAULT_TENANT};
use api_snapshot::slo::Sli;
use api_snapshot::tenancy::Tier;
use operator_objects::spec::Tenant;
use operator_placement::BlastRadius;
use operator_translate::TenantSettings;
use operator_translate::status::Condition;
use serde_json::{Value, json};

use crate::planner::Planner;

/// The reason and the message of a condition with status False.
type Failure = (Reason, String);

/// The status of a Tenant. The leader compares all of these statuses every few seconds, and JSON would cost much more.
#[derive(Debug, Clone, PartialEq)]
pub struct TenantStatus {
    conditions: Vec<Condition>,
    /// `None` for the Tenant with the defaults.
    figures: Option<Figures>,
}

#[derive(Debug, Clone, PartialEq)]
struct Figures {
    tier: Tier,
    namespaces: usize,
    used: Counts,
    quota: Counts,
    budget: Vec<BudgetUse>,
    availability_remaining_percent: u32,
    latency_remaining_percent: u32,
    exhausted_gateways: usize,
    shards: Vec<ShardId>,
    radius: BlastRadius,
}

#[derive(Debug, Clone, PartialEq)]
struct BudgetUse {
    field: &'static str,
    limit: u64,
    used_percent: u32,
}

/// A count of `blastRadius` is written again when it differs by more than this fraction.
const RADIUS_STEPS: usize = 32;

impl TenantStatus {
    /// Whether this status must replace the written one. Each new tenant changes the blast radius of
    /// many others, so a small difference of a large count causes no write.
    pub fn replaces(mut self, written: &Self) -> bool {
        if let Some((new, old)) = self.figures.as_mut().zip(written.figures.as_ref()) {
            let is_close = |new: usize, old: usize| new.abs_diff(old) <= old / RADIUS_STEPS;
            if is_close(new.radius.all_shards, old.radius.all_shards)
                && is_close(new.radius.some_shards, old.radius.some_shards)
            {
                new.radius = old.radius;
            }
        }
        self != *written
    }

    /// The field `status` of the object.
    pub fn to_json(&self) -> Value {
        let Some(figures) = &self.figures else {
            return json!({"conditions": self.conditions});
        };
        let budget = figures.budget.iter();
        let budget = budget
            .map(|of| json!({"name": of.field, "limit": of.limit, "usedPercent": of.used_percent}));
        json!({
            "tier": figures.tier,
            "namespaces": figures.namespaces,
            "used": figures.used,
            "quota": figures.quota,
            "budget": Vec::from_iter(budget),
            "errorBudget": {
                "availabilityRemainingPercent": figures.availability_remaining_percent,
                "latencyRemainingPercent": figures.latency_remaining_percent,
                "exhaustedGateways": figures.exhausted_gateways,
            },
            "shards": figures.shards,
            "blastRadius": {"allShards": figures.radius.all_shards, "someShards": figures.radius.some_shards},
            "conditions": self.conditions,
        })
    }
}

impl Planner {
    /// The status of a Tenant; `None` if it does not exist, or another installation writes it. `radii` must contain its own.
    pub fn tenant_status(
        &self,
        name: &str,
        radii: &BTreeMap<&TenantId, BlastRadius>,
    ) -> Option<TenantStatus> {
        let tenant = self.versions.index().tenant(name)?;
        if tenant
            .spec
            .controller_name
            .as_deref()
            .unwrap_or(api::CONTROLLER_NAME)
            != api::controller_name()
        {
            return None;
        }
        // The index has the last valid version of a rejected Tenant.
        let rejected = self
            .versions
            .index()
            .rejected(&api::Kind::Tenant.object("", name));
        let generation = rejected.map_or(tenant.meta.generation, |of| of.generation);
        let invalid = rejected.map(|of| {
            (
                Reason::UnsupportedValue,
                format!("{}; the last valid version is in effect", of.message()),
            )
        });
        let condition =
            |type_, reason, message: &'static str, failure: Option<Failure>| match failure {
                Some((reason, message)) => Condition::no(type_, reason, message, generation),
                None => Condition::yes(type_, reason, message, generation),
            };
        let accepted = condition(
            types::ACCEPTED,
            Reason::Accepted,
            "all fields are in effect",
            invalid.or_else(|| self.mistake(tenant)),
        );
        if name == DEFAULT_TENANT {
            return Some(TenantStatus {
                conditions: vec![accepted],
                figures: None,
            });
        }
        let id = TenantId::Tenant(name.to_owned());
        let settings = TenantSettings::of(self.versions.index(), &id);
        let mut pools = self.allocator.pools();
        let assignment = pools.find_map(|(_, pool)| pool.tenants().get(&id));
        let radius = radii.get(&id).copied().unwrap_or_default();
        let namespaces = self.versions.index().selected_namespaces(name);
        let budget = self.tenancy.error_budgets.tenants.get(&id);
        let remaining_percent = |sli| {
            budget.map_or(100, |of| {
                (100.0 * of.remaining(sli)).max(0.0).round() as u32
            })
        };
        let figures = Figures {
            tier: assignment.map_or(settings.tier(), |assignment| assignment.tier),
            namespaces: namespaces
                .filter(|namespace| self.index().tenant_of(namespace) == id)
                .count(),
            used: self.translation().used(&id),
            quota: settings.quota(),
            budget: self.budget_use(&id, settings),
            availability_remaining_percent: remaining_percent(Sli::Availability),
            latency_remaining_percent: remaining_percent(Sli::Latency),
            exhausted_gateways: budget.map_or(0, |budget| budget.exhausted_gateways),
            shards: self.shards_of_tenant(&id),
            radius,
        };
        let misplaced = self
            .lacks_shards(&id)
            .or_else(|| self.lacks_own_gateway(&id));
        let has_unsharded = self.allocator.pools().any(|(_, pool)| {
            let assignment = pool.tenants().get(&id);
            assignment.is_some_and(|assignment| pool.unsharded_members(assignment) > 0)
        });
        let is_reserved_in_vain = self.allocator.pools().any(|(_, pool)| {
            pool.tenants().get(&id).is_some_and(|assignment| {
                assignment.tier == Tier::Dedicated
                    && pool.unsharded_members(assignment) > 0
                    && !assignment.uses_own_shards()
            })
        });
        let placed = if is_reserved_in_vain {
            "its dedicated shards are reserved but empty: its Gateways are on the shared address, and it is not sharded, so they run on all common shards; set spec.sharedAddress.sharded of the ShardPool, or choose another tier"
        } else if has_unsharded {
            "the tier is in effect, except on the shared address: it is not sharded, so its Gateways run on all common shards"
        } else {
            "the tier is in effect"
        };
        let conditions = vec![
            accepted,
            condition(types::PLACED, Reason::Placed, placed, misplaced),
            condition(
                types::WITHIN_QUOTA,
                Reason::WithinQuota,
                "no object is refused",
                self.exceeds_quota(&id).or_else(|| self.exceeds_size(&id)),
            ),
            condition(
                types::WITHIN_BUDGET,
                Reason::WithinBudget,
                "no budget has limited traffic in the last minute",
                self.exceeds_budget(&id),
            ),
        ];
        Some(TenantStatus {
            conditions,
            figures: Some(figures),
        })
    }

    /// Each limit with its use. The use is rounded, so that steady traffic causes few writes.
    fn budget_use(&self, tenant: &TenantId, settings: TenantSettings<'_>) -> Vec<BudgetUse> {
        let demands = self.tenancy.budget_use.get(tenant);
        let limits = settings.budget().limits_by_field().into_iter();
        let limits = limits.filter_map(|(field, limit)| {
            let permille = demands.and_then(|demands| demands.get(field));
            Some(BudgetUse {
                field,
                limit: limit?,
                used_percent: permille.map_or(0, |of| (*of).min(1000) / 100 * 10),
            })
        });
        limits.collect()
    }

    /// A part of the spec that has no effect. The rest applies.
    fn mistake(&self, tenant: &Tenant) -> Option<Failure> {
        let name = tenant.meta.name.as_str();
        let overlap = self.versions.index().selected_namespaces(name).find_map(|namespace| {
            let other = self.versions.index().tenants_selecting(namespace).find(|other| *other != name)?;
            let owner = self.versions.index().tenants_selecting(namespace).next()?;
            let message = format!("spec.namespaces: Tenant {other} also selects namespace {namespace}, which belongs to the older Tenant, {owner}; change a selector or the labels");
            Some((Reason::Overlapping, message))
        });
        let conflict = tenant.spec.hostnames.iter().find_map(|hostname| {
            let other = self.versions.index().hostname_claimants(hostname).find(|other| *other != name)?;
            let owner = self.versions.index().hostname_owner(hostname)?;
            let message = format!("spec.hostnames: Tenant {other} also has {hostname}; on shared addresses, it belongs to the older Tenant {owner}, but served listeners stay; remove it from one of them");
            Some((Reason::HostnameConflict, message))
        });
        let zero = tenant.spec.budget.zero_field().map(|field| {
            let message =
                format!("spec.budget.{field}: 0 is ignored; remove the field or use at least 1");
            (Reason::UnsupportedValue, message)
        });
        let is_empty = !tenant.spec.hostnames.is_empty()
            && self
                .versions
                .index()
                .selected_namespaces(name)
                .next()
                .is_none();
        let empty = is_empty.then(|| {
let message = "spec.namespaces selects no namespace, so no Gateway can use spec.hostnames; correct the selector or the labels";
(Reason::UnsupportedValue, message.to_owned())
});
        overlap
            .or(conflict)
            .or(zero)
            .or(empty)
            .or_else(|| self.lacks_level(&TenantId::Tenant(name.to_owned())))
            .or_else(|| self.lacks_shared_address(tenant))
    }

    /// On a Gateway with its own address, the oldest ListenerSet gets a name without an owner, whichever tenant has used it first.
    fn lacks_shared_address(&self, tenant: &Tenant) -> Option<Failure> {
        tenant
            .spec
            .other_hostnames
            .filter(|names| *names == api_pool::OtherHostnames::FirstUse)?;
        let (index, id) = (self.index(), TenantId::Tenant(tenant.meta.name.clone()));
        let gateway = self.tenancy.guests.gateways_of(&id).find(|gateway| {
            self.translation().sharing(gateway).is_none()
                && index
                    .listener_sets_of(gateway)
                    .any(|set| index.tenant_of(&set.namespace) == id)
        })?;
        let message = format!(
            "spec.otherHostnames protects no name of the ListenerSets on Gateway {gateway}, which is not on the shared address; attach them to a Gateway there, or remove the field"
        );
        Some((Reason::UnsupportedValue, message))
    }

    fn lacks_level(&self, tenant: &TenantId) -> Option<Failure> {
        let gateway =
            self.tenancy.guests.gateways_of(tenant).next().filter(|_| {
                !self.tenancy.guests.are_counted_separately && self.has_limits(tenant)
            })?;
        Some((
            Reason::UnsupportedValue,
            format!(
                "spec.budget and spec.weight do not apply on Gateway {gateway} below format level 4; `shardway status` says why the level is not raised"
            ),
        ))
    }

    fn lacks_own_gateway(&self, tenant: &TenantId) -> Option<Failure> {
        let is_dedicated = TenantSettings::of(self.index(), tenant).tier()
            == api_snapshot::tenancy::Tier::Dedicated;
        let gateway = self
            .tenancy
            .guests
            .gateways_of(tenant)
            .next()
            .filter(|_| is_dedicated)?;
        Some((
            Reason::UnsupportedValue,
            format!(
                "spec.tier: the routes on Gateway {gateway} run on the shards of another tenant; attach them to a Gateway of this tenant"
            ),
        ))
    }

    fn lacks_shards(&self, tenant: &TenantId) -> Option<Failure> {
        self.allocator.pools().find_map(|(number, pool)| {
            let assignment = pool.tenants().get(tenant)?;
            let name = || self.pool_name(number);
            if assignment.tier == assignment.requested_tier {
                let shortage = assignment.shortage?;
                let message = format!("{shortage} (pool {})", name());
                return Some((Reason::NoResources, message));
            }
            let (needed, usable) = (pool.dedicated_needed() + pool.common_min(), pool.usable().len());
            let message = format!(
                "the tier Dedicated needs a pool of {needed} shards, but {usable} are usable, so the tier Shuffle applies; raise spec.shards or \
                 spec.autoscaling.maxShards of the ShardPool {}{}",
                name(),
                self.pool(number).and_then(|pool| pool.sizing()).map_or("", api_pool::Sizing::note_on_flag)
            );
            Some((Reason::NoResources, message))
        })
    }

    fn exceeds_quota(&self, tenant: &TenantId) -> Option<Failure> {
        let quota = TenantSettings::of(self.versions.index(), tenant)
            .quota()
            .named();
        let refused = self
            .versions
            .translation()
            .waiting_for_quota(tenant)
            .count();
        let counts = self
            .versions
            .translation()
            .used(tenant)
            .named()
            .into_iter()
            .zip(quota);
        let full = counts.filter(|((_, used), (_, max))| used > max || used == max && refused > 0);
        let full: Vec<String> = full
            .map(|((field, used), (_, max))| format!("{used} of {max} {field}"))
            .collect();
        let message = format!(
            "it uses {}; refused objects: {refused}; served objects stay; raise spec.quota or delete objects",
            full.join(", ")
        );
        (!full.is_empty()).then_some((Reason::QuotaExceeded, message))
    }

    fn exceeds_size(&self, tenant: &TenantId) -> Option<Failure> {
        let message = self.translation().size_warning(tenant)?;
        Some((Reason::LimitExceeded, message))
    }

    fn exceeds_budget(&self, tenant: &TenantId) -> Option<Failure> {
        let (field, _) = self.tenancy.limited.get(tenant)?;
        Some((
            Reason::BudgetExceeded,
            format!(
                "the tenant rate limit spec.budget.{field} has limited traffic in the last minute; see `shardway top`"
            ),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_pool_rewrites_a_status_a_few_times_for_each_doubling() {
        let status = |some_shards| TenantStatus {
            conditions: Vec::new(),
            figures: Some(Figures {
                tier: Tier::default(),
                namespaces: 1,
                used: Counts::default(),
                quota: Counts::default(),
                budget: Vec::new(),
                availability_remaining_percent: 100,
                latency_remaining_percent: 100,
                exhausted_gateways: 0,
                shards: Vec::new(),
                radius: BlastRadius {
                    all_shards: 0,
                    some_shards,
                },
            }),
        };
        let writes = |from: usize| {
            let mut written = status(from);
            let replaced = (from..=2 * from).filter(|count| {
                let replaces = status(*count).replaces(&written);
                if replaces {
                    written = status(*count);
                }
                replaces
            });
            replaced.count()
        };
        assert_eq!((writes(10), writes(4000)), (10, 22));
    }
}
