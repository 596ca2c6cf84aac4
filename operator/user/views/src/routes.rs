//! The list of routes, and one route.

mod select;

use api::{GatewayKey, ObjectKey, RouteKey};
use api_admin::{ListQuery, ObjectRef, Page, RouteBackend, RouteDetail, RouteRow, Scope};
use operator_index::Index;
use operator_objects::spec::{BackendRef, GroupKind, Route, RouteRules};

use crate::inspector::{Busy, Inspector, Objects};
use crate::{health, traffic};

/// Backends in a row.
const BACKENDS_MAX: usize = 16;

impl Inspector {
    /// The routes that a query selects, those with a problem first. Cost: O(routes in the scope).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn routes(&self, scope: &Scope, query: &ListQuery) -> Result<Page<RouteRow>, Busy> {
        let gateway = query.gateway.as_deref().map(|gateway| {
            let (namespace, name) = gateway.split_once('/').unwrap_or_default();
            GatewayKey::new(namespace, name)
        });
        let selected = self.select_routes(scope, query, gateway.as_ref())?;
        let page = query
            .page(selected)
            .filter_map(|(_, route)| Some(route.key().clone()));
        let scope = scope.clone();
        self.page(page, move |objects, key| row(objects, &scope, &key, None))
    }

    /// One route; `None` outside the scope, and if it does not exist.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn route(&self, scope: &Scope, key: RouteKey) -> Result<Option<RouteDetail>, Busy> {
        let scope = scope.only(&key.namespace);
        self.inspect(move |objects| {
            let history = objects.planner.recent_requests().history_of_route(&key);
            let parts = parts(objects.index(), &key);
            let parents = parts
                .iter()
                .filter_map(|part| objects.translation().route_status(part))
                .flat_map(|status| &status.parents);
            let mut gateways = Vec::from_iter(
                parents
                    .filter(|of| of.served)
                    .map(|of| ObjectRef::from(&of.gateway)),
            );
            gateways.sort();
            gateways.dedup();
            Some(RouteDetail {
                gateways,
                route: row(objects, &scope, &key, None)?,
                history: traffic::samples(history),
            })
        })
    }
}

/// With `gateway`, the rates are those on this Gateway.
pub(crate) fn row(
    objects: &Objects<'_>,
    scope: &Scope,
    key: &RouteKey,
    gateway: Option<&GatewayKey>,
) -> Option<RouteRow> {
    let (index, object) = (objects.index(), key.object());
    let object = object.source();
    let health = health::of(objects, &object).filter(|_| scope.contains(&key.namespace))?;
    let routes = Vec::from_iter(
        parts(index, key)
            .iter()
            .filter_map(|part| index.route(part)),
    );
    let rejected = index.rejected(&object).filter(|_| routes.is_empty());
    let parents = routes
        .iter()
        .flat_map(|route| &route.parent_refs)
        .chain(rejected.iter().flat_map(|rejected| &rejected.parents));
    let mut seen = std::collections::BTreeSet::new();
    let hostnames = routes
        .iter()
        .flat_map(|route| &route.hostnames)
        .filter(|name| seen.insert(*name));
    let mut parents =
        Vec::from_iter(parents.map(|of| named(&of.kind, of.namespace.as_deref(), &of.name, key)));
    parents.sort();
    parents.dedup();
    Some(RouteRow {
        object: key.into(),
        hostnames: hostnames.cloned().collect(),
        parents,
        backends: backends(&routes, key),
        policies: policies(index, &object),
        health,
        rates: traffic::rates(objects.planner.recent_requests().of_route(key, gateway)),
    })
}

/// The routes in the row of a route: itself, or all of its Ingress.
pub(crate) fn parts(index: &Index, key: &RouteKey) -> Vec<RouteKey> {
    match key.object().source_ingress() {
        Some(ingress) => index.routes_of_ingress(&ingress).cloned().collect(),
        None => vec![key.clone()],
    }
}

/// The policies that target an object. They are in its namespace.
pub(crate) fn policies(index: &Index, target: &ObjectKey) -> Vec<ObjectRef> {
    let policies = index.inherited_policies_of(target);
    policies
        .iter()
        .filter(|policy| !index.is_derived(policy))
        .map(ObjectRef::from)
        .collect()
}

fn named(kind: &GroupKind, namespace: Option<&str>, name: &str, from: &RouteKey) -> ObjectRef {
    ObjectRef {
        kind: kind.kind().into(),
        namespace: namespace.unwrap_or(&from.namespace).into(),
        name: name.into(),
    }
}

fn backends(routes: &[std::sync::Arc<Route>], key: &RouteKey) -> Vec<RouteBackend> {
    let mut all: Vec<RouteBackend> = Vec::new();
    for rule in routes
        .iter()
        .flat_map(|route| backends_by_rule(&route.rules))
    {
        let total: f64 = rule.iter().map(|backend| f64::from(backend.weight)).sum();
        for backend in &rule {
            let object = named(
                &backend.kind,
                backend.namespace.as_deref(),
                &backend.name,
                key,
            );
            let percent =
                (rule.len() > 1).then(|| 100.0 * f64::from(backend.weight) / total.max(1.0));
            let port = backend.port;
            match all
                .iter_mut()
                .find(|of| of.object == object && of.port == port)
            {
                Some(known) => known.percent = percent.or(known.percent),
                None => all.push(RouteBackend {
                    object,
                    port,
                    percent,
                }),
            }
        }
    }
    all.truncate(BACKENDS_MAX);
    all
}

fn backends_by_rule(rules: &RouteRules) -> Vec<Vec<&BackendRef>> {
    fn plain(backends: &[operator_objects::spec::HttpBackendRef]) -> Vec<&BackendRef> {
        backends.iter().map(|of| &of.backend_ref).collect()
    }
    match rules {
        RouteRules::Http(rules) => rules.iter().map(|of| plain(&of.backend_refs)).collect(),
        RouteRules::Grpc(rules) => rules.iter().map(|of| plain(&of.backend_refs)).collect(),
        RouteRules::Tls(rules) | RouteRules::Tcp(rules) | RouteRules::Udp(rules) => {
            Vec::from_iter(rules.iter().map(|of| of.backend_refs.iter().collect()))
        }
    }
}
