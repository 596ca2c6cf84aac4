//! The list of routes, and one route.

use std::collections::HashSet;
use std::sync::Arc;

use api::{GatewayKey, ObjectKey, RouteKey, RouteKind};
use api_admin::{ListQuery, ObjectRef, Page, RouteBackend, RouteDetail, RouteRow, Scope};
use operator_index::Index;
use operator_objects::spec::{BackendRef, GroupKind, Route, RouteRules};

use crate::inspector::{Busy, Inspector, Objects};
use crate::marks::Marks;
use crate::search::Search;
use crate::{health, traffic};

/// Routes that one inspection takes from the index.
const SCAN_MAX: usize = 8192;
/// Backends in a row.
const BACKENDS_MAX: usize = 16;

/// A route in a search. A copy of each key would take longer than the search.
pub(crate) enum Listed {
    Valid(Arc<Route>),
    /// It never had a valid version.
    Rejected(RouteKey),
}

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
            .filter_map(|(_, route)| Some(route.key()));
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
            let status = objects.translation().route_status(&key);
            let parents = status.iter().flat_map(|status| &status.parents);
            let mut gateways = Vec::from_iter(
                parents
                    .filter(|of| of.served)
                    .map(|of| (&of.gateway).into()),
            );
            gateways.dedup();
            Some(RouteDetail {
                gateways,
                route: row(objects, &scope, &key, None)?,
                history: traffic::samples(history),
            })
        })
    }

    /// Each route with whether it has a problem, in the order of the list.
    pub(crate) fn select_routes(
        &self,
        scope: &Scope,
        query: &ListQuery,
        gateway: Option<&GatewayKey>,
    ) -> Result<Vec<(bool, Listed)>, Busy> {
        let scope = query.narrow(scope);
        let Marks {
            failing_routes,
            routes_of_others,
            ..
        } = self.marks(&scope)?;
        let [failing, of_others] = [&failing_routes, &routes_of_others]
            .map(|keys| HashSet::<_>::from_iter(keys.iter().map(identity)));
        let search = Search::new(query.q.as_deref());
        let mut selected = Vec::new();
        for route in self.scan_routes(&scope, gateway)? {
            let is_failing = failing.contains(&route.identity());
            if (is_failing || query.failing != Some(true))
                && !of_others.contains(&route.identity())
                && search.matches(|| route.texts())
                && (query.object.is_none() || query.selects(&(&route.key()).into()))
            {
                selected.push((is_failing, route));
            }
        }
        selected.sort_by(|a, b| (!a.0, a.1.identity()).cmp(&(!b.0, b.1.identity())));
        // A route can have several parents in one Gateway, and a change between two inspections shifts the others.
        selected.dedup_by(|a, b| a.1.identity() == b.1.identity());
        Ok(selected)
    }

    fn scan_routes(
        &self,
        scope: &Scope,
        gateway: Option<&GatewayKey>,
    ) -> Result<Vec<Listed>, Busy> {
        let (scope, gateway) = (Arc::new(scope.clone()), gateway.cloned());
        let mut all = Vec::new();
        loop {
            let (scope, gateway, offset) = (Arc::clone(&scope), gateway.clone(), all.len());
            let some = self
                .inspect(move |objects| scan(objects.index(), &scope, gateway.as_ref(), offset))?;
            let is_last = some.len() < SCAN_MAX;
            all.extend(some);
            if is_last {
                return Ok(all);
            }
        }
    }
}

/// Up to [`SCAN_MAX`] routes from a position.
fn scan(index: &Index, scope: &Scope, gateway: Option<&GatewayKey>, offset: usize) -> Vec<Listed> {
    let listed = |key: &RouteKey| match index.route(key) {
        Some(route) => Listed::Valid(Arc::clone(route)),
        None => Listed::Rejected(key.clone()),
    };
    if let Some(gateway) = gateway {
        let keys = index.routes_of_gateway(gateway);
        let keys = keys.filter(|key| scope.contains(&key.namespace));
        return keys.skip(offset).take(SCAN_MAX).map(listed).collect();
    }
    let valid: Box<dyn Iterator<Item = _>> = match scope {
        Scope::All => Box::new(index.routes()),
        Scope::Namespaces(names) => Box::new(names.iter().flat_map(|name| index.routes_in(name))),
    };
    let rejected = index.rejections().filter_map(|of| RouteKey::of(&of.key));
    let rejected =
        rejected.filter(|key| scope.contains(&key.namespace) && index.route(key).is_none());
    let all = valid.map(|(_, route)| Ok(route)).chain(rejected.map(Err));
    let some = all.skip(offset).take(SCAN_MAX);
    Vec::from_iter(
        some.map(|route| route.map_or_else(Listed::Rejected, |of| Listed::Valid(Arc::clone(of)))),
    )
}

fn identity(key: &RouteKey) -> (&str, &str, RouteKind) {
    (&key.namespace, &key.name, key.kind)
}

impl Listed {
    pub(crate) fn key(&self) -> RouteKey {
        let (namespace, name, kind) = self.identity();
        RouteKey::new(kind, namespace, name)
    }

    fn identity(&self) -> (&str, &str, RouteKind) {
        match self {
            Self::Valid(route) => (&route.meta.namespace, &route.meta.name, route.kind()),
            Self::Rejected(key) => identity(key),
        }
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        let (namespace, name, _) = self.identity();
        let route = match self {
            Self::Valid(route) => Some(route),
            Self::Rejected(_) => None,
        };
        let hostnames = route.into_iter().flat_map(|route| &route.hostnames);
        let backends = route.into_iter().flat_map(|route| route.backend_refs());
        let others = hostnames.chain(backends.map(|backend| &backend.name));
        [namespace, name]
            .into_iter()
            .chain(others.map(String::as_str))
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
    let health = health::of(objects, &object).filter(|_| scope.contains(&key.namespace))?;
    let route = index.route(key);
    let parents = match route {
        Some(route) => &route.parent_refs,
        None => &index.rejected(&object)?.parents,
    };
    let parents = parents.iter();
    let mut parents =
        Vec::from_iter(parents.map(|of| named(&of.kind, of.namespace.as_deref(), &of.name, key)));
    parents.sort();
    parents.dedup();
    Some(RouteRow {
        object: key.into(),
        hostnames: route.map(|of| of.hostnames.clone()).unwrap_or_default(),
        parents,
        backends: route.map(|of| backends(of, key)).unwrap_or_default(),
        policies: policies(index, &object),
        health,
        rates: traffic::rates(objects.planner.recent_requests().of_route(key, gateway)),
    })
}

/// The policies that target an object. They are in its namespace.
pub(crate) fn policies(index: &Index, target: &ObjectKey) -> Vec<ObjectRef> {
    let policies = index.inherited_policies_of(target);
    policies.iter().map(ObjectRef::from).collect()
}

fn named(kind: &GroupKind, namespace: Option<&str>, name: &str, from: &RouteKey) -> ObjectRef {
    ObjectRef {
        kind: kind.kind().into(),
        namespace: namespace.unwrap_or(&from.namespace).into(),
        name: name.into(),
    }
}

fn backends(route: &Route, key: &RouteKey) -> Vec<RouteBackend> {
    let mut all: Vec<RouteBackend> = Vec::new();
    for rule in backends_by_rule(&route.rules) {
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use operator_objects::spec::{Event, Meta, Object, PolicyIntent, Rejected};
    use operator_placement::AddressMode;
    use operator_planner::{Planner, Settings};

    use super::*;

    #[test]
    fn a_search_sees_each_route_once_although_it_takes_several_inspections() {
        let mut planner = Planner::new(Settings {
            shards: 1,
            shards_per_gateway: 1,
            address_mode: AddressMode::Services,
            translate: operator_translate::Settings::default(),
        });
        let valid = (0..2 * SCAN_MAX).map(|at| Route {
            meta: Meta {
                namespace: ["a", "b", "c"][at % 3].into(),
                name: format!("r{at:05}"),
                ..Meta::default()
            },
            parent_refs: Vec::new(),
            hostnames: Vec::new(),
            rules: RouteRules::Http(Vec::new()),
            unsupported: Vec::new(),
        });
        let rejected = Event::Reject(Rejected {
            key: RouteKey::http("b", "z").object(),
            uid: None,
            generation: 1,
            message: "invalid".into(),
            parents: Vec::new(),
            policy: PolicyIntent::default(),
        });
        planner.load(
            valid
                .map(|route| Event::Apply(Object::Route(route)))
                .chain([rejected])
                .collect(),
        );
        let (inspector, mut inspections) = crate::inspections();
        let reader = std::thread::spawn(move || {
            [None, Some("a,b"), Some("c")].map(|scope| {
                let page = inspector
                    .routes(&Scope::parse(scope), &ListQuery::default())
                    .unwrap();
                (page.total, page.items[0].object.name.clone())
            })
        });
        let runtime = tokio::runtime::Builder::new_current_thread()
            .build()
            .unwrap();
        while let Some(inspection) = runtime.block_on(inspections.next()) {
            inspection.run(&Objects {
                planner: &planner,
                statuses: &operator_status::Statuses::default(),
                snapshot: &api_snapshot::RoutingSnapshot::default(),
                propagated: &|_| None,
            });
        }
        let third = 2 * SCAN_MAX / 3;
        let expected = [
            (2 * SCAN_MAX + 1, "z"),
            (2 * SCAN_MAX + 1 - third, "z"),
            (third, "r00002"),
        ];
        assert_eq!(
            reader.join().unwrap(),
            expected.map(|(total, name)| (total, name.to_owned()))
        );
    }
}
