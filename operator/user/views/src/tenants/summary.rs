//! The health and the traffic of some namespaces.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use api::{ObjectKey, TenantId};
use api_admin::overview::{ObjectHealth, TenantHealth, TenantSummary, Traffic};
use api_admin::{ListQuery, Scope, State};
use operator_translate::status::gateway_object;

use crate::inspector::{Busy, Inspector, Objects};
use crate::{gateways, health, traffic};

/// The Gateways of a tenant whose health a view reads, and as many routes. Each parses a status.
const CHECKED_MAX: usize = 500;
/// Objects that a summary names.
const WORST_MAX: usize = 8;

impl Inspector {
    /// The part of a tenant that is in these namespaces. Only an administrator gets the health of
    /// the Tenant itself, because its conditions can name other Tenants.
    pub(super) fn summary(
        &self,
        id: &TenantId,
        namespaces: &BTreeSet<String>,
        has_installation: bool,
    ) -> Result<TenantSummary, Busy> {
        let scope = Scope::Namespaces(namespaces.clone());
        let routes = self.select_routes(&scope, &ListQuery::default(), None)?;
        let namespaces = namespaces.clone();
        let (gateways, rates) = self.inspect(move |objects| {
            let recent = objects.planner.recent_requests();
            let rates = recent.of_namespaces(Some(&namespaces));
            (own_gateways(objects, &scope), rates)
        })?;
        let route_keys = routes
            .iter()
            .map(|(_, route)| route.key().object().source());
        let checked = (super::object(id).filter(|_| has_installation).into_iter())
            .chain(gateways.iter().take(CHECKED_MAX).cloned())
            .chain(route_keys.take(CHECKED_MAX));
        let checked = self.rows(checked.collect(), |objects, key| {
            Some(ObjectHealth {
                health: health::of(objects, &key)?,
                object: (&key).into(),
            })
        })?;
        let unchecked = |count: usize| count.saturating_sub(CHECKED_MAX);
        Ok(TenantSummary {
            id: id.to_string(),
            gateways: gateways.len(),
            routes: routes.len(),
            health: combine(checked, unchecked(gateways.len()) + unchecked(routes.len())),
            rates: traffic::rates(rates),
        })
    }
}

/// The Gateways in a scope, without the foreign ones that serve its routes.
pub(super) fn own_gateways(objects: &Objects<'_>, scope: &Scope) -> Vec<ObjectKey> {
    let visible = gateways::visible(objects, scope).into_iter();
    let own = visible.filter(|(key, _)| scope.contains(&key.namespace));
    own.map(|(key, _)| gateway_object(&key)).collect()
}

pub(super) fn traffic_of(objects: &Objects<'_>, scope: &Scope) -> Traffic {
    let names = match scope {
        Scope::All => None,
        Scope::Namespaces(names) => Some(names),
    };
    let recent = objects.planner.recent_requests();
    Traffic {
        rates: traffic::rates(recent.of_namespaces(names)),
        history: traffic::samples(recent.history_of_namespaces(names)),
        day: traffic::samples(recent.day_of_namespaces(names)),
    }
}

fn combine(mut checked: Vec<ObjectHealth>, unchecked: usize) -> TenantHealth {
    checked
        .sort_by_key(|object| Reverse((object.health.is_failing, severity(object.health.state))));
    let worst = checked.first().map(|object| object.health.state);
    checked.retain(|object| object.health.state != State::Live);
    TenantHealth {
        state: worst.filter(|state| *state != State::Live || unchecked == 0),
        affected: checked.len(),
        unchecked,
        worst: checked.into_iter().take(WORST_MAX).collect(),
    }
}

fn severity(state: State) -> u8 {
    match state {
        State::Live => 0,
        State::Pending => 1,
        State::Degraded => 2,
        State::Failed => 3,
    }
}

#[cfg(test)]
mod tests {
    use api::Kind;
    use api_admin::Health;

    use super::*;

    #[test]
    fn a_tenant_is_live_only_if_each_object_is_known_to_be() {
        use State::{Degraded, Failed, Live, Pending};
        for (states, unchecked, expected) in [
            (&[][..], 0, (None, 0)),
            (&[Live, Live], 0, (Some(Live), 0)),
            (&[Live, Live], 1, (None, 0)),
            (&[Live, Pending], 1, (Some(Pending), 1)),
            (&[Pending, Failed, Live, Degraded], 0, (Some(Failed), 3)),
        ] {
            let checked = states.iter().map(|state| ObjectHealth {
                object: (&Kind::Gateway.object("a", "web")).into(),
                health: Health::new(*state, ""),
            });
            let health = combine(checked.collect(), unchecked);
            assert_eq!((health.state, health.affected), expected, "{states:?}");
        }
    }
}
