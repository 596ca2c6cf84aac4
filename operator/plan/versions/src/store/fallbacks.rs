//! Fallbacks of routes in the committed state, so that the next leader continues to serve them.
//! See [`Index::fallback`].

use std::collections::BTreeSet;
use std::sync::Arc;

use api::{ObjectKey, RouteKey};
use api_snapshot::facts::Fallback;
use api_snapshot::{Fact, FactKey, RoutingSnapshot, decode};
use operator_index::Index;
use operator_objects::Unread;
use operator_objects::spec::Route;

use super::Store;

impl Store {
    /// Makes the next translation serve the live versions of these routes.
    pub(crate) fn end_fallbacks(&mut self, routes: &BTreeSet<RouteKey>) {
        for route in routes {
            self.model.index.remove_fallback(route);
            self.outdated.routes.insert(route.clone());
        }
    }

    /// Removes the fallbacks of routes that were deleted while no operator ran. Those of unread and
    /// rejected routes stay. Returns all routes that have a fallback, or a committed one.
    pub(crate) fn reconcile_fallbacks(
        &mut self,
        committed: &RoutingSnapshot,
        unread: &Unread,
    ) -> BTreeSet<RouteKey> {
        let index = &mut self.model.index;
        let mut routes: BTreeSet<_> = index.fallbacks().map(|(route, _)| route.clone()).collect();
        for route in &routes {
            let object = route.object();
            if !index.has_route(route)
                && index.rejected(&object).is_none()
                && !unread.contains(&object)
            {
                index.remove_fallback(route);
            }
        }
        routes.extend(stored(committed).map(|(route, _)| route));
        routes
    }

    /// The index keeps the previous version of a route as its fallback. After a step back, that is
    /// the version that must not be served. `returning` has the fallbacks from before a stage.
    pub(crate) fn reset_fallbacks(
        &mut self,
        is_held: impl Fn(&ObjectKey) -> bool,
        returning: Vec<Arc<Route>>,
    ) {
        let index = &mut self.model.index;
        let newer = index.fallbacks().filter(|(key, fallback)| {
            let is_older = |served: Arc<Route>| served.meta.generation < fallback.meta.generation;
            is_held(&key.object()) && index.route(key).is_some_and(is_older)
        });
        for key in newer.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            index.remove_fallback(&key);
        }
        for fallback in returning {
            if is_held(&fallback.key().object()) {
                index.restore_fallback(Arc::unwrap_or_clone(fallback));
            }
        }
    }
}

pub(crate) fn fact(fallback: &Route) -> Fact {
    Fact::Fallback(Fallback {
        route: fallback.encode(),
    })
}

/// Takes over the fallbacks of the last leader. Returns whether the index has changed.
pub(super) fn restore(index: &mut Index, committed: &RoutingSnapshot) -> bool {
    let routes = stored(committed).filter_map(|(_, fact)| route_in(fact));
    routes.fold(false, |has_changed, route| {
        index.restore_fallback(route) | has_changed
    })
}

pub(crate) fn from_backup(index: &Index, saved: &[u8]) -> Option<Fact> {
    let mut fallback = route_in(saved)?;
    let newest = &index.route(&fallback.key())?.meta;
    (fallback.meta.uid, fallback.meta.created_at) = (newest.uid.clone(), newest.created_at);
    Some(fact(&fallback))
}

/// Cost: O(facts).
fn stored(committed: &RoutingSnapshot) -> impl Iterator<Item = (RouteKey, &[u8])> {
    let facts = committed.facts().iter();
    facts.filter_map(|(key, value)| match decode("fact key", key) {
        Ok(FactKey::Fallback(route)) => Some((route, value)),
        _ => None,
    })
}

/// `None` also if another release has written fields that this one does not know. Then only the
/// valid rules of the newest version are served.
fn route_in(fact: &[u8]) -> Option<Route> {
    match decode("fact", fact) {
        Ok(Fact::Fallback(fallback)) => Route::decode(&fallback.route).ok(),
        _ => None,
    }
}
