//! Translates the next routes on a second thread, while the first thread stores the earlier ones.
//!
//! The result is that of one thread, because the first thread translates each route that depends on
//! the stored results: one with regular expressions, with dropped rules, or with several versions.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock};

use api::{GatewayKey, ListenerOwner, RouteKey};
use operator_index::{Index, Parallel, Parent};

use super::degraded::rule_without_backend;
use super::routes::UnstoredRoute;
use super::{Translation, Update};
use crate::Settings;
use crate::gateway::{Attachable, AttachableListener};
use crate::quarantine::guarded;
use crate::route::{Parents, RouteContext};

/// Two rounds are in memory together, with about 5 KiB for a usual route.
const ROUTES_PER_ROUND: usize = 256;

/// What routes read of the Gateways. It is a copy, because storing a route changes other parts of
/// its Gateways.
struct CopiedParents(BTreeMap<GatewayKey, CopiedGateway>);

struct CopiedGateway {
    attachable: Attachable,
    /// Sorted by the owner.
    listeners: Vec<(ListenerOwner, Vec<AttachableListener>)>,
}

impl Translation {
    /// Lets [`Translation::update_without_entries`] use a second thread. The result is the same.
    pub fn set_parallel(&mut self, parallel: Parallel) {
        self.parallel = Some(parallel);
    }

    /// Updates routes in this order.
    pub(super) fn update_routes(&mut self, view: &Index, keys: &[RouteKey], update: &mut Update) {
        // The copy costs O(Gateways), which only a translation of all objects can afford.
        let translates_all = update.omits_rules;
        // Only `update_route` injects the panic of a test.
        let may_use_thread = translates_all && self.panics_on.is_none();
        let is_large = keys.len() > ROUTES_PER_ROUND;
        let Some(run) = self.parallel.filter(|_| may_use_thread && is_large) else {
            return self.update_round(view, keys, Vec::new(), update);
        };
        let (parents, settings) = (self.copy_parents(), self.settings.clone());
        let translate = |key| translate_ahead(view, &parents, &settings, key);
        let (mut round, mut translated) = (&[][..], Vec::new());
        for next_round in keys.chunks(ROUTES_PER_ROUND) {
            let next = side_by_side(
                run,
                || self.update_round(view, round, translated, update),
                || next_round.iter().map(translate).collect(),
            );
            (round, translated) = (next_round, next.unwrap_or_default());
        }
        self.update_round(view, round, translated, update);
    }

    /// `translated` is empty, or has an item for each key.
    fn update_round(
        &mut self,
        view: &Index,
        keys: &[RouteKey],
        translated: Vec<Option<UnstoredRoute>>,
        update: &mut Update,
    ) {
        let mut translated = translated.into_iter();
        for key in keys {
            let only_known_expressions = self.exceeds_limit(&key.namespace);
            let route = translated.next().flatten();
            match route.filter(|_| !self.with_dropped_rules.contains_key(key)) {
                Some(route) => {
                    debug_assert_eq!(
                        route,
                        self.translate_route(view, key, only_known_expressions)
                    );
                    self.store_route(view, key, route, update);
                }
                None => self.update_route(view, key, only_known_expressions, update),
            }
        }
    }

    fn copy_parents(&self) -> CopiedParents {
        let gateways = self.gateways.iter().map(|(key, gateway)| {
            let own = (ListenerOwner::Gateway, &gateway.output.group);
            let sets = gateway.sets.outputs.iter();
            let sets = sets.map(|(key, set)| (ListenerOwner::ListenerSet(key.clone()), &set.group));
            let mut listeners: Vec<_> = (sets.chain([own]))
                .map(|(owner, group)| (owner, group.attachable.clone()))
                .collect();
            listeners.sort_by(|(one, _), (other, _)| one.cmp(other));
            let copy = CopiedGateway {
                attachable: gateway.output.attachable.clone(),
                listeners,
            };
            (key.clone(), copy)
        });
        CopiedParents(gateways.collect())
    }
}

/// Runs `required`, and `optional` on another thread. Returns `None` if `run` has skipped that job.
fn side_by_side<T: Send + Sync>(
    run: Parallel,
    required: impl FnOnce() + Send,
    optional: impl Fn() -> T + Sync,
) -> Option<T> {
    // A job is an `Fn`, so the `FnOnce` must be taken from a shared place.
    let required = Mutex::new(Some(required));
    let run_required = || {
        if let Some(required) = required.lock().ok().and_then(|mut slot| slot.take()) {
            required();
        }
    };
    let result = OnceLock::new();
    run(2, &|job| {
        if job == 0 {
            run_required();
        } else {
            result.get_or_init(&optional);
        }
    });
    // `run` can skip any job.
    run_required();
    result.into_inner()
}

/// Translates a route that has only one version and no regular expressions. Returns `None` for all
/// other routes, and if the translation panics.
fn translate_ahead(
    view: &Index,
    parents: &CopiedParents,
    settings: &Settings,
    key: &RouteKey,
) -> Option<UnstoredRoute> {
    if view.fallback(key).is_some() || view.rejected(&key.object()).is_some() {
        return None;
    }
    let context = RouteContext {
        view,
        parents,
        settings,
        expressions: None,
        // Only the first thread knows whether the namespace may compile more expressions.
        only_known_expressions: true,
        inherits_restrictions: false,
    };
    // `Index::route` would decode it under a lock that the first thread needs.
    let route = view.indexed_route(key)?.unpack();
    let output = guarded(|| context.translate(&route)).ok()?;
    let has_expressions = output.has_unknown_expressions || output.expressions.is_some();
    (!has_expressions).then(|| UnstoredRoute {
        output: Some(output),
        rule_without_backend: rule_without_backend(&route.rules),
    })
}

impl Parents for CopiedParents {
    fn attachable(&self, key: &GatewayKey) -> Option<&Attachable> {
        Some(&self.0.get(key)?.attachable)
    }

    fn listeners(&self, key: &GatewayKey, parent: &Parent) -> &[AttachableListener] {
        let groups = self
            .0
            .get(key)
            .map_or(&[][..], |gateway| &gateway.listeners);
        let wanted = parent.owner();
        let found = groups.binary_search_by(|(owner, _)| owner.cmp(&wanted));
        found.map_or(&[], |at| &groups[at].1)
    }
}
