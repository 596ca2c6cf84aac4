//! Keeps the fallback of a held route as it was before its live version was tried.

use std::sync::Arc;

use api::{ObjectKey, RouteKey};
use operator_objects::spec::Route;

use crate::planner::Planner;

impl Planner {
    /// A valid live version removes them from the index.
    pub(super) fn fallbacks_of<'a>(
        &self,
        keys: impl IntoIterator<Item = &'a ObjectKey>,
    ) -> Vec<Arc<Route>> {
        keys.into_iter()
            .filter_map(|key| self.index.fallback(&RouteKey::of(key)?).cloned())
            .collect()
    }

    /// The index keeps the previous version of a route as its fallback. After a step back, that is the version that must not be served.
    pub(crate) fn reset_held_fallbacks(&mut self) {
        let returning = std::mem::take(&mut self.versions.fallbacks_to_restore);
        if self.versions.held.is_empty() {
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
