//! Routes with the text that a search reads.

use std::ops::Bound;
use std::sync::Arc;

use api::{Kind, RouteKey};
use operator_objects::spec::Route;

use crate::Index;

/// The newest valid version of a route.
#[derive(Debug, Clone)]
pub struct IndexedRoute {
    /// Its spec.
    pub route: Arc<Route>,
    /// Its namespace, name, hostnames and the names of its backends, with spaces between them. In the spec they are in a dozen
    /// allocations, and a search of all routes would wait for each.
    pub names: Box<str>,
}

impl IndexedRoute {
    pub(crate) fn new(route: Route) -> Self {
        let backends = route.backend_refs().map(|backend| &backend.name);
        let own = [&route.meta.namespace, &route.meta.name];
        let all = own.into_iter().chain(&route.hostnames).chain(backends);
        let mut names = Vec::from_iter(all.map(String::as_str));
        names.sort_unstable();
        names.dedup();
        Self {
            names: names.join(" ").into(),
            route: Arc::new(route),
        }
    }
}

impl Index {
    /// As [`Index::route`].
    pub fn indexed_route(&self, key: &RouteKey) -> Option<&IndexedRoute> {
        self.routes.get(key)
    }

    /// The routes that follow a key, by key.
    pub fn indexed_routes_after(
        &self,
        key: Option<&RouteKey>,
    ) -> impl Iterator<Item = (&RouteKey, &IndexedRoute)> {
        let start = key.map_or(Bound::Unbounded, Bound::Excluded);
        self.routes.range((start, Bound::Unbounded))
    }

    /// The routes of a namespace.
    pub fn indexed_routes_in(
        &self,
        namespace: &str,
    ) -> impl Iterator<Item = (&RouteKey, &IndexedRoute)> {
        let kinds = Kind::ALL.iter().filter_map(|kind| kind.route());
        kinds.flat_map(move |kind| {
            let routes = self.routes.range(RouteKey::new(kind, namespace, "")..);
            routes.take_while(move |(key, _)| key.kind == kind && key.namespace == namespace)
        })
    }
}
