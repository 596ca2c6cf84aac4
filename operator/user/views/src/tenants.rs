//! The list of tenants, the overview, and one tenant.

mod detail;
mod overview;
mod summary;

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, TenantId};
use api_admin::{ListQuery, Page, Quota, TenantRow};
use api_pool::DEFAULT_TENANT;
use operator_index::Index;
use operator_placement::{Assignments, BlastRadius};
use operator_slo::{ErrorBudget, PerSecond};
use operator_status::verdict::own_conditions;
use operator_translate::TenantSettings;

use crate::inspector::{Busy, Inspector, Objects};
use crate::search::Search;
use crate::traffic;

/// Namespaces in a row.
const NAMESPACES_MAX: usize = 8;

/// What a row needs, but an inspection should not compute.
struct Tenant {
    id: TenantId,
    budget: Option<ErrorBudget>,
    radius: BlastRadius,
}

impl Inspector {
    /// Tenants, and namespaces with Gateways; the smallest remaining budget first. Cost: O(tenants).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn tenants(
        &self,
        pools: &[&Assignments],
        query: &ListQuery,
    ) -> Result<Page<TenantRow>, Busy> {
        let (declared, budgets) = self.inspect(|objects| {
            let index = objects.index();
            let names = index.tenants().map(|tenant| &tenant.meta.name);
            let declared = names.filter(|name| *name != DEFAULT_TENANT).map(|name| {
                let namespaces = Vec::from_iter(index.selected_namespaces(name).cloned());
                (TenantId::Tenant(name.clone()), namespaces)
            });
            (
                BTreeMap::from_iter(declared),
                objects.planner.error_budgets(),
            )
        })?;
        let placed = pools
            .iter()
            .flat_map(|pool| pool.tenants())
            .filter(|(_, of)| of.gateways > 0);
        let ids = BTreeSet::from_iter(placed.map(|(id, _)| id).chain(declared.keys()));
        let search = Search::new(query.q.as_deref());
        let selected = ids.into_iter().filter(|id| {
            search.matches_text(|| {
                format!(
                    "{id} {}",
                    declared.get(id).map(|of| of.join(" ")).unwrap_or_default()
                )
            })
        });
        let remaining = |id| {
            budgets
                .tenants
                .get(id)
                .map_or(1.0, ErrorBudget::least_remaining)
        };
        let mut selected = Vec::from_iter(selected.map(|id| (remaining(id), id)));
        selected.sort_by(|a, b| a.0.total_cmp(&b.0));
        let radii = operator_placement::sum_blast_radii(pools.iter().copied());
        let ids = Vec::from_iter(selected.into_iter().map(|(_, id)| id.clone()));
        let rates = self.sort_values(query, &ids, rates)?;
        let page = query.sorted_page(rates.into_iter().zip(&ids).collect(), |_, a, b| {
            a.0.total_cmp(&b.0).then_with(|| name(a.1).cmp(name(b.1)))
        });
        let page = page.filter_map(|(_, id)| {
            Some(Tenant {
                id: id.clone(),
                budget: budgets.tenants.get(id).copied(),
                radius: radii.get(id).copied().unwrap_or_default(),
            })
        });
        self.page(page, |objects, tenant| Some(row(objects, &tenant)))
    }
}

fn row(objects: &Objects<'_>, Tenant { id, budget, radius }: &Tenant) -> TenantRow {
    let allocator = objects.planner.allocator();
    let namespaces = namespaces(objects.index(), id);
    let status = object(id).and_then(|key| objects.statuses.get(&key));
    let failed = status
        .iter()
        .flat_map(own_conditions)
        .filter(|condition| condition["status"] == "False");
    let messages = failed.filter_map(|condition| Some(condition["message"].as_str()?.to_owned()));
    // The status of a Tenant reports its shortage. A namespace has no status.
    let pools = allocator.pools().filter(|_| status.is_none());
    let shortages = pools.filter_map(|(number, pool)| {
        let shortage = pool.tenants().get(id)?.shortage?;
        let name = objects.planner.pool_name(number);
        Some(format!("{shortage} (pool {name})"))
    });
    let shards = allocator.serving(id);
    TenantRow {
        id: id.to_string(),
        namespaces: namespaces
            .iter()
            .take(NAMESPACES_MAX)
            .map(|of| (*of).clone())
            .collect(),
        namespace_count: namespaces.len(),
        tier: tier(objects, id),
        shards: shards.iter().map(|shard| shard.0).collect(),
        tenants_on_all_shards: radius.all_shards,
        tenants_on_some_shards: radius.some_shards,
        quotas: quotas(objects, id),
        budget: budget.as_ref().map(traffic::budget),
        exhausted_gateways: budget.map_or(0, |of| of.exhausted_gateways),
        rates: traffic::rates(rates(objects, id)),
        problems: messages.chain(shortages).collect(),
    }
}

fn name(id: &TenantId) -> &str {
    match id {
        TenantId::Tenant(name) | TenantId::Namespace(name) => name,
    }
}

/// `None` for a namespace that no Tenant selects.
fn object(id: &TenantId) -> Option<ObjectKey> {
    match id {
        TenantId::Tenant(name) => Some(Kind::Tenant.object("", name)),
        TenantId::Namespace(_) => None,
    }
}

/// The namespaces that belong to a tenant. An older Tenant can own some that it selects.
fn namespaces<'a>(index: &'a Index, id: &'a TenantId) -> Vec<&'a String> {
    let mut names = match id {
        TenantId::Tenant(name) => index.selected_namespaces(name).collect(),
        TenantId::Namespace(name) => vec![name],
    };
    names.retain(|name| index.tenant_of(name) == *id);
    names
}

/// The tier in effect.
fn tier(objects: &Objects<'_>, id: &TenantId) -> String {
    let mut pools = objects.planner.allocator().pools();
    let assigned = pools.find_map(|(_, pool)| Some(pool.tenants().get(id)?.tier));
    let tier = assigned.unwrap_or_else(|| TenantSettings::of(objects.index(), id).tier());
    format!("{tier:?}")
}

fn quotas(objects: &Objects<'_>, id: &TenantId) -> Vec<Quota> {
    let limits = TenantSettings::of(objects.index(), id).quota().named();
    let used = objects.translation().used(id).named().into_iter();
    let quotas = used.zip(limits).map(|((name, used), (_, limit))| Quota {
        name: name.into(),
        used: used.max(0).cast_unsigned().into(),
        limit: limit.max(0).cast_unsigned().into(),
    });
    quotas.collect()
}

fn rates(objects: &Objects<'_>, id: &TenantId) -> PerSecond {
    let recent = objects.planner.recent_requests();
    let namespaces = namespaces(objects.index(), id).into_iter();
    namespaces.map(|name| recent.of_namespace(name)).sum()
}
