//! Fallbacks of routes in the committed state, so that the next leader continues to serve them. See [`Index::fallback`].
//!
//! [`Index::fallback`]: operator_index::Index::fallback

use api::RouteKey;
use api_snapshot::facts::Fallback;
use api_snapshot::{Fact, FactKey, RoutingSnapshot, decode};
use operator_objects::Unread;
use operator_objects::spec::Route;

use crate::delta;
use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// Makes the committed fallback of a route equal to that of the index. The plan also contains the rules of the route, so both change
    /// together.
    pub(crate) fn sync_fallback(
        &self,
        committed: &RoutingSnapshot,
        route: &RouteKey,
        plan: &mut Plan,
    ) {
        let key = FactKey::Fallback(route.clone());
        match self.index.fallback(route) {
            Some(fallback) => {
                let route = fallback.encode();
                plan.put(committed, &key, &Fact::Fallback(Fallback { route }));
            }
            None => delta::remove_fact(committed, &mut plan.delta.facts, &key),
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
    pub fn with_current_identity(&self, fact: &[u8]) -> Option<Fact> {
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
}
