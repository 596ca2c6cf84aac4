//! The list of tenants.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, TenantId};
use api_admin::{ListQuery, Page, Quota, TenantRow};
use api_pool::DEFAULT_TENANT;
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
    let (index, allocator) = (objects.index(), objects.planner.allocator());
    let (namespaces, status) = match id {
        TenantId::Namespace(name) => (vec![name], None),
        TenantId::Tenant(name) => (
            Vec::from_iter(
                index
                    .selected_namespaces(name)
                    .filter(|of| index.tenant_of(of) == *id),
            ),
            objects.statuses.get(&Kind::Tenant.object("", name)),
        ),
    };
    let settings = TenantSettings::of(index, id);
    let assignment = allocator
        .pools()
        .find_map(|(_, pool)| pool.tenants().get(id));
    let quotas = objects
        .translation()
        .used(id)
        .named()
        .into_iter()
        .zip(settings.quota().named());
    let quotas = quotas.map(|((name, used), (_, limit))| Quota {
        name: name.into(),
        used: used.max(0).cast_unsigned().into(),
        limit: limit.max(0).cast_unsigned().into(),
    });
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
        tier: format!("{:?}", assignment.map_or(settings.tier(), |of| of.tier)),
        shards: shards.iter().map(|shard| shard.0).collect(),
        tenants_on_all_shards: radius.all_shards,
        tenants_on_some_shards: radius.some_shards,
        quotas: quotas.collect(),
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

fn rates(objects: &Objects<'_>, id: &TenantId) -> PerSecond {
    let index = objects.index();
    let namespaces = match id {
        TenantId::Tenant(name) => Vec::from_iter(index.selected_namespaces(name)),
        TenantId::Namespace(name) => vec![name],
    };
    let gateways = namespaces.iter().flat_map(|of| {
        let gateways = index.gateways_with_listeners_in(of);
        BTreeSet::from_iter(gateways.filter(|gateway| gateway.namespace == **of))
    });
    gateways
        .map(|of| objects.planner.recent_requests().of_gateway(of))
        .sum()
}
