//! One Gateway, from its listeners to its endpoints.

use std::collections::BTreeSet;

use api::{BackendKey, GatewayKey, Kind, Transport};
use api_admin::{
    BackendNode, GatewayDetail, ListQuery, ListenerResponses, ObjectRef, RouteNode, Scope,
};
use operator_slo::Subject;
use operator_translate::status::gateway_object;

use crate::inspector::{Busy, Inspector, Objects};
use crate::marks::Marks;
use crate::{attachments, gateways, outages, responses, routes, traffic};

/// Routes whose rates one inspection looks up.
const RATES_MAX: usize = 4096;
/// Listeners whose responses are listed.
const LISTENERS_MAX: usize = 16;

impl Inspector {
    /// `None` if the Gateway does not exist, or the reader cannot see it. Cost: O(its routes).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn gateway(
        &self,
        scope: &Scope,
        key: &GatewayKey,
        query: &ListQuery,
    ) -> Result<Option<GatewayDetail>, Busy> {
        if self
            .visible_gateways(scope)?
            .is_some_and(|visible| !visible.contains(key))
        {
            return Ok(None);
        }
        let selected = self.select_routes(scope, query, Some(key))?;
        let mut ranked = Vec::new();
        for some in selected.chunks(RATES_MAX) {
            let some = Vec::from_iter(
                some.iter()
                    .map(|(is_failing, route)| (*is_failing, route.key().clone())),
            );
            let key = key.clone();
            ranked.extend(self.inspect(move |objects| {
                let recent = objects.planner.recent_requests();
                // By magnitude, so that routes with similar rates do not swap their places all the time.
                let magnitude = |route: &_| {
                    (recent.of_route(route, Some(&key)).total * 100.0 + 1.0).log10() as i32
                };
                Vec::from_iter(
                    some.into_iter()
                        .map(|(is_failing, route)| (!is_failing, -magnitude(&route), route)),
                )
            })?);
        }
        ranked.sort_by_key(|(is_healthy, rank, _)| (*is_healthy, *rank));
        let (own, gateway) = (scope.clone(), key.clone());
        let routes = self.page(query.page(ranked), move |objects, (.., route)| {
            let parts = crate::references::parts(objects.index(), &route);
            let listeners = BTreeSet::from_iter(
                parts
                    .iter()
                    .flat_map(|part| attachments::serving_listeners(objects, &gateway, part)),
            );
            Some(RouteNode {
                route: routes::row(objects, &own, &route, Some(&gateway))?,
                listeners: listeners.iter().map(ToString::to_string).collect(),
            })
        })?;
        let (scope, key) = (scope.clone(), key.clone());
        self.inspect(move |objects| {
            let (index, object) = (objects.index(), gateway_object(&key));
            objects
                .translation()
                .gateway_status(&key)
                .map(drop)
                .or(index.rejected(&object).map(drop))?;
            let budgets = objects.planner.error_budgets();
            let budget = budgets.gateways.iter().find(|(own, ..)| *own == key);
            let marks = Marks::of(objects, &scope);
            let backends = routes.items.iter().flat_map(|node| &node.route.backends);
            let backends = BTreeSet::from_iter(backends.map(|of| (&of.object, of.port)));
            let mut detail = GatewayDetail {
                gateway: gateways::row(
                    objects,
                    &scope,
                    &marks,
                    &key,
                    budget.map(|(.., budget)| *budget),
                ),
                backends: Vec::from_iter(
                    backends
                        .into_iter()
                        .map(|(of, port)| backend(objects, &scope, &marks, of, port)),
                ),
                routes,
                class: None,
                shards: Vec::new(),
                policies: Vec::new(),
                history: Vec::new(),
                responses: listener_responses(objects, &scope, &key),
            };
            if scope.contains(&key.namespace) {
                let shards = objects.planner.allocator().shards(&key).unwrap_or_default();
                detail.class = index
                    .gateway(&key)
                    .map(|gateway| gateway.class_name.clone());
                detail.shards = shards.iter().map(|shard| shard.0).collect();
                detail.policies = routes::policies(index, &object);
                detail.history =
                    traffic::samples(objects.planner.recent_requests().history_of_gateway(&key));
            }
            Some(detail)
        })
    }
}

/// Listeners with only successful handshakes are left out.
fn listener_responses(
    objects: &Objects<'_>,
    scope: &Scope,
    key: &GatewayKey,
) -> Vec<ListenerResponses> {
    let recent = objects.planner.recent_responses();
    let has_more_than_handshakes = |subject: &Subject| {
        let mut outcomes = recent.last_minute(subject).outcomes.into_iter();
        outcomes.any(|(outcome, _)| outcome.is_error() || !outcome.is_connection())
    };
    let mut subjects = outages::listeners(objects, scope, key);
    subjects.retain(has_more_than_handshakes);
    // Samples outlive the counts, so that a past error can still be examined.
    let tenant = objects.index().tenant_of(&key.namespace);
    let is_own = |subject: &Subject| {
        matches!(subject, Subject::Listener(table, _) if table == key)
            && scope.contains(subject.namespace())
    };
    for sample in recent.samples(&tenant, is_own) {
        if !subjects.contains(&sample.subject) {
            subjects.push(sample.subject.clone());
        }
    }
    let listed = subjects.iter().take(LISTENERS_MAX).filter_map(|subject| {
        let Subject::Listener(_, listener) = subject else {
            return None;
        };
        Some(ListenerResponses {
            listener: listener.as_ref().map(ToString::to_string),
            responses: responses::of(objects, scope, subject),
        })
    });
    listed.collect()
}

fn backend(
    objects: &Objects<'_>,
    scope: &Scope,
    marks: &Marks,
    object: &ObjectRef,
    port: Option<u16>,
) -> BackendNode {
    let mut node = BackendNode {
        object: object.clone(),
        port,
        // The health of the route reports a reference that does not resolve. Here it would tell whether a foreign Service exists.
        resolved: true,
        ready_endpoints: None,
        endpoints: None,
        is_failing: false,
    };
    if !scope.contains(&object.namespace) {
        return node;
    }
    let key = BackendKey::new(&object.namespace, &object.name, port.unwrap_or_default());
    let keys = match object.kind == Kind::XBackend.name() {
        true => vec![key.of_xbackend()],
        false => vec![key.clone(), key.with(Transport::Udp)],
    };
    let fact = keys
        .iter()
        .find_map(|key| objects.translation().backend(key));
    let endpoints = fact.map_or(&[][..], |fact| &fact.endpoints);
    node.resolved = fact.is_some();
    node.is_failing = keys.iter().any(|key| marks.failing_backends.contains(key));
    node.endpoints = Some(endpoints.len());
    node.ready_endpoints = Some(endpoints.iter().filter(|endpoint| endpoint.ready).count());
    node
}
