//! Fallbacks of routes in the committed state, so that the next leader continues to serve them. See [`Index::fallback`].
//!
//! [`Index::fallback`]: operator_index::Index::fallback

use std::collections::BTreeSet;
use std::sync::Arc;

use api::{ObjectKey, RouteKey};
use api_snapshot::facts::Fallback;
use api_snapshot::{Fact, FactKey, RoutingSnapshot, decode};
use operator_objects::Unread;
use operator_objects::spec::Route;

use crate::versions::Versions;

impl Versions {
    /// The next plan makes the committed fallbacks of these routes equal to those of the index. It also contains their rules, so both
    /// change together.
    pub(crate) fn store_fallbacks(&mut self, routes: BTreeSet<RouteKey>) {
        for route in routes {
            let fact = self.index.fallback(&route).map(|fallback| {
                Fact::Fallback(Fallback {
                    route: fallback.encode(),
                })
            });
            self.holds.facts.insert(FactKey::Fallback(route), fact);
        }
    }

    /// Takes over the fallbacks that the last leader served. Cost: O(facts).
    pub(crate) fn restore_fallbacks(&mut self, committed: &RoutingSnapshot) {
        for (key, value) in committed.facts().iter() {
            let Ok(FactKey::Fallback(_)) = decode("fact key", key) else {
                continue;
            };
            let Ok(Fact::Fallback(fallback)) = decode("fact", value) else {
                continue;
            };
            // If another version of the operator wrote fields that this one does not know, only the valid rules of the newest version are
            // served.
            if let Ok(route) = Route::decode(&fallback.route) {
                self.is_translated &= !self.index.restore_fallback(route);
            }
        }
    }

    /// A fallback from a backup, as an earlier version of the route that has its name now. `None` for other facts, and without that route.
    pub fn fallback_from_backup(&self, fact: &[u8]) -> Option<Fact> {
        let Ok(Fact::Fallback(saved)) = decode("fact", fact) else {
            return None;
        };
        let mut fallback = Route::decode(&saved.route).ok()?;
        let newest = self.index.route(&fallback.key())?;
        (fallback.meta.uid, fallback.meta.created_at) =
            (newest.meta.uid.clone(), newest.meta.created_at);
        Some(Fact::Fallback(Fallback {
            route: fallback.encode(),
        }))
    }

    /// Removes the fallbacks of routes that were deleted while no operator ran. Those of unread and rejected routes stay.
    pub(crate) fn remove_deleted_fallbacks(&mut self, unread: &Unread) {
        let is_deleted = |route: &RouteKey| {
            let object = route.object();
            !self.index.has_route(route)
                && self.index.rejected(&object).is_none()
                && !unread.contains(&object)
        };
        let fallbacks = self.index.fallbacks().map(|(route, _)| route);
        let deleted: Vec<RouteKey> = fallbacks
            .filter(|route| is_deleted(route))
            .cloned()
            .collect();
        for route in deleted {
            self.index.remove_fallback(&route);
        }
    }

    /// The fallbacks of some routes, before a stage tries their live versions. A valid live version removes them from the index.
    pub(crate) fn fallbacks_of<'a>(
        &self,
        keys: impl IntoIterator<Item = &'a ObjectKey>,
    ) -> Vec<Arc<Route>> {
        keys.into_iter()
            .filter_map(|key| self.index.fallback(&RouteKey::of(key)?).cloned())
            .collect()
    }

    /// The index keeps the previous version of a route as its fallback. After a step back, that is the version that must not be served.
    pub(crate) fn reset_held_fallbacks(&mut self) {
        let returning = std::mem::take(&mut self.holds.fallbacks_to_restore);
        if self.holds.held.is_empty() {
            return;
        }
        let newer = self.index.fallbacks().filter(|(key, fallback)| {
            self.is_held(&key.object())
                && self
                    .index
                    .route(key)
                    .is_some_and(|served| served.meta.generation < fallback.meta.generation)
        });
        for key in Vec::from_iter(newer.map(|(key, _)| key.clone())) {
            self.index.remove_fallback(&key);
        }
        for fallback in returning {
            if self.is_held(&fallback.key().object()) {
                self.index.restore_fallback(Arc::unwrap_or_clone(fallback));
            }
        }
    }
}
