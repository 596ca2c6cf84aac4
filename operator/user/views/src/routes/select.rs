//! Selects and orders the routes of a list. With 100,000 routes, the time goes to cache misses, so the scan reads each route once.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::ingress::is_derived_name;
use api::{GatewayKey, RouteKey};
use api_admin::{ListQuery, Scope};
use operator_index::{Index, IndexedRoute};

use crate::inspector::{Busy, Inspector, SCAN_MAX};
use crate::search::Search;

/// A route in a list.
pub(crate) enum Listed {
    Valid(Arc<IndexedRoute>),
    /// It never had a valid version.
    Rejected(RouteKey),
}

/// What a list asks for.
struct Selector {
    scope: Scope,
    gateway: Option<GatewayKey>,
    query: ListQuery,
    search: Search,
    /// Both are sorted.
    failing: Vec<RouteKey>,
    of_others: Vec<RouteKey>,
}

/// The place at which the next inspection continues.
#[derive(Default)]
struct Position {
    read: usize,
    last: Option<RouteKey>,
    is_at_end: bool,
}

impl Inspector {
    /// Each route with whether it has a problem, in the order of the list: those with a problem, then by kind, namespace and name.
    pub(crate) fn select_routes(
        &self,
        scope: &Scope,
        query: &ListQuery,
        gateway: Option<&GatewayKey>,
    ) -> Result<Vec<(bool, Listed)>, Busy> {
        let scope = query.narrow(scope);
        let marks = self.marks(&scope)?;
        let selector = Arc::new(Selector {
            scope,
            gateway: gateway.cloned(),
            query: query.clone(),
            search: Search::new(query.q.as_deref()),
            failing: Vec::from_iter(marks.failing_routes),
            of_others: Vec::from_iter(marks.routes_of_others),
        });
        let (mut failing, mut healthy) = (Vec::new(), Vec::new());
        let mut position = Position::default();
        while !position.is_at_end {
            let selector = Arc::clone(&selector);
            let (some, next) =
                self.inspect(move |objects| selector.scan(objects.index(), &position))?;
            position = next;
            for (is_failing, route) in some {
                let part = if is_failing {
                    &mut failing
                } else {
                    &mut healthy
                };
                part.push((is_failing, route));
            }
        }
        put_in_order(&mut failing);
        if !selector.reads_by_key() {
            put_in_order(&mut healthy);
        }
        failing.append(&mut healthy);
        // An Ingress has one row.
        let mut ingresses = BTreeSet::new();
        failing.retain(|(_, route)| {
            !is_derived_name(&route.key().name)
                || ingresses.insert(route.key().listed().into_owned())
        });
        Ok(failing)
    }
}

/// A route can have several parents in one Gateway, and a change between two inspections can shift the others, so it can occur twice.
fn put_in_order(routes: &mut Vec<(bool, Listed)>) {
    routes.sort_by(|a, b| a.1.key().cmp(b.1.key()));
    routes.dedup_by(|a, b| a.1.key() == b.1.key());
}

impl Selector {
    fn reads_by_key(&self) -> bool {
        self.gateway.is_none() && self.scope == Scope::All
    }

    /// The selected routes among the next [`SCAN_MAX`].
    fn scan(&self, index: &Index, from: &Position) -> (Vec<(bool, Listed)>, Position) {
        let (mut selected, mut read, mut last) = (Vec::new(), 0, None);
        for (key, route) in self.candidates(index, from).take(SCAN_MAX) {
            selected.extend(self.select(key, route));
            (read, last) = (read + 1, Some(key));
        }
        let is_at_end = read < SCAN_MAX;
        if is_at_end && self.gateway.is_none() {
            let rejected = index.rejections().filter_map(|of| RouteKey::of(&of.key));
            let rejected =
                rejected.filter(|key| self.scope.contains(&key.namespace) && !index.has_route(key));
            selected.extend(rejected.filter_map(|key| self.select(&key, None)));
        }
        let next = Position {
            read: from.read + read,
            last: last.cloned(),
            is_at_end,
        };
        (selected, next)
    }

    fn candidates<'a>(
        &'a self,
        index: &'a Index,
        from: &'a Position,
    ) -> Box<dyn Iterator<Item = (&'a RouteKey, Option<&'a Arc<IndexedRoute>>)> + 'a> {
        let valid = |(key, route)| (key, Some(route));
        match (&self.gateway, &self.scope) {
            (None, Scope::All) => Box::new(index.routes_after(from.last.as_ref()).map(valid)),
            (None, Scope::Namespaces(names)) => {
                let routes = names.iter().flat_map(|name| index.routes_in(name));
                Box::new(routes.skip(from.read).map(valid))
            }
            (Some(gateway), scope) => {
                let keys = index.routes_of_gateway(gateway);
                let keys = keys.filter(|key| scope.contains(&key.namespace));
                Box::new(
                    keys.skip(from.read)
                        .map(|key| (key, index.indexed_route(key))),
                )
            }
        }
    }

    fn select(&self, key: &RouteKey, route: Option<&Arc<IndexedRoute>>) -> Option<(bool, Listed)> {
        let is_failing = route.is_none() || self.failing.binary_search(key).is_ok();
        let is_selected = (is_failing || self.query.failing != Some(true))
            && self.of_others.binary_search(key).is_err()
            && self.search.matches_route(texts(key, route))
            && (self.query.object.is_none() || self.query.selects(&key.into()));
        is_selected.then(|| match route {
            Some(of) => (is_failing, Listed::Valid(Arc::clone(of))),
            None => (is_failing, Listed::Rejected(key.clone())),
        })
    }
}

/// The texts that a search reads.
fn texts<'a>(key: &'a RouteKey, route: Option<&'a Arc<IndexedRoute>>) -> [&'a str; 2] {
    route.map_or([&key.namespace, &key.name], |route| [&route.names, ""])
}

impl Listed {
    pub(crate) fn key(&self) -> &RouteKey {
        match self {
            Self::Valid(route) => &route.key,
            Self::Rejected(key) => key,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use operator_objects::spec::{Event, Meta, Object, PolicyIntent, Rejected, RouteRules};
    use operator_placement::AddressMode;
    use operator_planner::{Planner, Settings};

    use operator_objects::spec::Route;

    use super::*;
    use crate::Objects;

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
            ingress: None,
            key: RouteKey::http("b", "z").object(),
            uid: None,
            generation: 1,
            problems: vec![api::Problem::invalid("invalid")],
            parents: Vec::new(),
            policy: PolicyIntent::default(),
        });
        planner.versions_mut().load(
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
                has_planned: &|_, _| true,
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
