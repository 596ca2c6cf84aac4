//! One tenant, as far as a reader sees its namespaces.

use std::collections::BTreeSet;

use api::{TenantId, Timestamp};
use api_admin::Scope;
use api_admin::overview::{TenantDetail, TenantRateLimit, TenantTotals, UsageDay};
use api_pool::DEFAULT_TENANT;
use operator_index::Index;
use operator_slo::DAY_SECONDS;
use operator_slo::usage::KEPT_DAYS;
use operator_translate::TenantSettings;

use super::summary::traffic_of;
use crate::inspector::{Busy, Inspector, Objects};
use crate::traffic;

/// Namespaces that the view names.
const NAMESPACES_MAX: usize = 64;

impl Inspector {
    /// One tenant; `None` if it does not exist, or if the reader sees none of its namespaces.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn tenant(
        &self,
        scope: &Scope,
        has_installation: bool,
        id: &str,
        now: Timestamp,
    ) -> Result<Option<TenantDetail>, Busy> {
        let Some((id, visible)) = self.find_tenant(scope, id)? else {
            return Ok(None);
        };
        let tenant = self.summary(&id, &visible, has_installation)?;
        self.inspect(move |objects| {
            let index = objects.index();
            let all = super::namespaces(index, &id);
            let is_whole = all.into_iter().all(|name| visible.contains(name));
            let own = match &id {
                TenantId::Tenant(name) => index.tenant(name),
                TenantId::Namespace(_) => None,
            };
            let mut settings = own.into_iter().chain(index.tenant(DEFAULT_TENANT));
            let shards = objects.planner.allocator().serving(&id);
            Some(TenantDetail {
                tenant,
                namespaces: visible.iter().take(NAMESPACES_MAX).cloned().collect(),
                namespace_count: visible.len(),
                hostnames: own
                    .map(|own| own.spec.hostnames.clone())
                    .unwrap_or_default(),
                contact: settings.find_map(|tenant| tenant.spec.contact.clone()),
                tier: super::tier(objects, &id),
                shards: shards.iter().map(|shard| shard.0).collect(),
                traffic: traffic_of(objects, &Scope::Namespaces(visible)),
                rate_limits: rate_limits(objects, &id, is_whole),
                totals: is_whole.then(|| totals(objects, &id, now)),
            })
        })
    }

    /// The part of a scope that belongs to a tenant; all of it without `id`.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn narrow_to_tenant(&self, scope: &Scope, id: Option<&str>) -> Result<Scope, Busy> {
        let Some(id) = id else {
            return Ok(scope.clone());
        };
        let visible = self.find_tenant(scope, id)?.map(|(_, visible)| visible);
        Ok(Scope::Namespaces(visible.unwrap_or_default()))
    }

    /// The tenant `tenant/NAME` or `namespace/NAME`, with those of its namespaces that are in the scope.
    fn find_tenant(
        &self,
        scope: &Scope,
        id: &str,
    ) -> Result<Option<(TenantId, BTreeSet<String>)>, Busy> {
        let id = match id.split_once('/') {
            Some(("tenant", name)) => TenantId::Tenant(name.to_owned()),
            Some(("namespace", name)) => TenantId::Namespace(name.to_owned()),
            _ => return Ok(None),
        };
        let scope = scope.clone();
        self.inspect(move |objects| {
            let index = objects.index();
            let all = super::namespaces(index, &id).into_iter();
            let visible: BTreeSet<_> = all.filter(|name| scope.contains(name)).cloned().collect();
            let is_found = exists(index, &id) && (scope == Scope::All || !visible.is_empty());
            is_found.then_some((id, visible))
        })
    }
}

fn exists(index: &Index, id: &TenantId) -> bool {
    match id {
        TenantId::Tenant(name) => name != DEFAULT_TENANT && index.tenant(name).is_some(),
        TenantId::Namespace(name) => {
            index.tenant_of(name) == *id && index.namespace_names().any(|known| known == name)
        }
    }
}

fn rate_limits(objects: &Objects<'_>, id: &TenantId, has_use: bool) -> Vec<TenantRateLimit> {
    let key = super::object(id).filter(|_| has_use);
    let status = key.and_then(|key| objects.statuses.get(&key));
    let status = status.unwrap_or_default();
    let budget = TenantSettings::of(objects.index(), id).budget();
    let limits = budget.limits_by_field().into_iter();
    let limits = limits.filter_map(|(name, limit)| {
        let mut uses = status["budget"].as_array().into_iter().flatten();
        let used = uses.find(|used| used["name"] == name);
        Some(TenantRateLimit {
            name: name.to_owned(),
            limit: limit?,
            used_percent: used.and_then(|used| used["usedPercent"].as_u64()),
        })
    });
    limits.collect()
}

fn totals(objects: &Objects<'_>, id: &TenantId, now: Timestamp) -> TenantTotals {
    let today = now.0 / DAY_SECONDS;
    let history = objects.planner.usage().get(id).into_iter();
    let days = history.flat_map(|history| history.days(today + 1 - KEPT_DAYS..=today));
    let usage = days.map(|(day, counts)| UsageDay {
        at: day * DAY_SECONDS,
        requests: counts.requests,
        received_bytes: counts.received_bytes,
        sent_bytes: counts.sent_bytes,
        cpu_seconds: (counts.cpu_micros / 1000) as f64 / 1000.0,
    });
    let budgets = objects.planner.error_budgets();
    TenantTotals {
        quotas: super::quotas(objects, id),
        budget: budgets.tenants.get(id).map(traffic::budget),
        usage: usage.collect(),
    }
}
