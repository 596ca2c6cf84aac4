//! Decides whether the dropped rules of a route must keep their requests because of a policy above that route.
//!
//! The rule that would get these requests inherits the same policies, unless a policy on its own route replaces or disables one,
//! or its route is of another tenant. Only then is the dropped rule closed.
//! Otherwise, one policy on a GatewayClass would turn each invalid expression of each tenant into status 500.

use std::collections::{BTreeMap, BTreeSet};

use api::GatewayKey;
use api_snapshot::config::{PolicyField, PolicyTarget, Strategy};
use api_snapshot::protection::Restriction;
use operator_index::Index;

use super::policy_entries::GatewayPolicies;
use super::{Translation, Update};

impl Translation {
    /// Translates the routes with dropped rules again if the policies of their Gateways require that. Cost: O(1) without such routes.
    pub(super) fn close_dropped_rules(&mut self, view: &Index, update: &mut Update) {
        if !std::mem::take(&mut update.may_open_dropped_rules) {
            return;
        }
        let mut known = BTreeMap::new();
        let mut is_at_risk = |key: &GatewayKey| {
            // A comparison finds the exemptions and the guests itself, also those that this translation lacks.
            let is_for_comparison = self.settings.keeps_dropped_rules;
            let decide = || {
                self.gateways.get(key).is_some_and(|gateway| {
                    can_lose_restriction(&gateway.policies, is_for_comparison)
                        || restricts_some_tenants(&gateway.policies, is_for_comparison)
                })
            };
            *known.entry(key.clone()).or_insert_with(decide)
        };
        let mut changed = Vec::new();
        for (key, is_closed) in &mut self.with_dropped_rules {
            let mut parents = self
                .routes
                .get(key)
                .into_iter()
                .flat_map(|route| &route.attachment.status.parents);
            if *is_closed != parents.any(|parent| is_at_risk(&parent.gateway)) {
                *is_closed ^= true;
                changed.push(key.clone());
            }
        }
        for key in changed {
            self.update_route(view, &key, self.exceeds_limit(&key.namespace), update);
        }
    }
}

/// Whether a route of a Gateway can lack a restriction that the others inherit.
fn can_lose_restriction(policies: &GatewayPolicies, assumes_exemptions: bool) -> bool {
    let contents = |is_on_route| {
        policies
            .attached()
            .filter(move |one| one.target.route().is_some() == is_on_route)
            .map(|one| &one.content)
    };
    let inherited = contents(false).flat_map(|content| {
        let replaceable = content
            .fields
            .iter()
            .filter(|field| content.merging.strategy(field) == Strategy::Defaults);
        replaceable.filter(|field| refuses_requests(field))
    });
    let inherited = BTreeSet::from_iter(inherited.map(|field| field.name()));
    let mut claims = contents(true).flat_map(|content| content.claims());
    !inherited.is_empty()
        && (assumes_exemptions
            || claims
                .any(|(name, strategy)| strategy == Strategy::Defaults && inherited.contains(name)))
}

/// Whether a Gateway has guests, and a policy of a Tenant restricts only that tenant's routes.
fn restricts_some_tenants(policies: &GatewayPolicies, assumes_guests: bool) -> bool {
    let mut of_tenants = policies.attached().filter(|attached| {
        matches!(
            attached.target,
            PolicyTarget::Tenant(_) | PolicyTarget::Guest(..)
        )
    });
    let mut all = policies.attached();
    (assumes_guests || all.any(|attached| attached.target.guest().is_some()))
        && of_tenants.any(|attached| attached.content.fields.iter().any(refuses_requests))
}

fn refuses_requests(field: &PolicyField) -> bool {
    let mut restrictions = field.restrictions().into_iter();
    restrictions.any(|restriction| !matches!(restriction, Restriction::Cors(_)))
}
