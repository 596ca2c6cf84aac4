//! The losses that a Rollback with `force` has accepted, as its pins store them.

use std::collections::{BTreeMap, BTreeSet};

use api::{ObjectKey, RouteKey};
use operator_effects::Comparison;

/// It marks a list of digests of losses. Pins of 0.2.0 have digests of sentences instead.
const MARK: u64 = 0;
/// Stands for all requests that could not be compared.
pub(super) const UNKNOWN_LOSS: u64 = 1;

/// Whether a pin of 0.2.0 has accepted losses, and is not converted yet.
pub(super) fn needs_conversion(accepted: &[u64]) -> bool {
    !accepted.is_empty() && !accepted.contains(&MARK)
}

/// All losses of a comparison.
#[derive(Default)]
pub(super) struct Accepted {
    /// By each route or Ingress that has the requests in either state.
    by_route: BTreeMap<ObjectKey, BTreeSet<u64>>,
    all: BTreeSet<u64>,
    has_unknown: bool,
}

impl Accepted {
    pub(super) fn of(comparison: &Comparison) -> Self {
        let mut accepted = Self {
            has_unknown: comparison
                .unknown
                .iter()
                .any(|unknown| unknown.can_hide_loss),
            ..Self::default()
        };
        for difference in &comparison.differences {
            for loss in &difference.losses {
                let guarded = loss.guarded.as_ref().map(|(route, _)| route.clone());
                for route in difference
                    .after
                    .route()
                    .map(RouteKey::object)
                    .into_iter()
                    .chain(guarded)
                {
                    accepted
                        .by_route
                        .entry(route.source())
                        .or_default()
                        .insert(loss.digest());
                }
                accepted
                    .by_route
                    .entry(loss.guard.source.source())
                    .or_default()
                    .insert(loss.digest());
                accepted.all.insert(loss.digest());
            }
        }
        accepted
    }

    /// The list for the pin of one object. An object that no loss names can have caused any of them, unless it is a route.
    pub(super) fn for_pin(&self, key: &ObjectKey) -> Vec<u64> {
        let own = self
            .by_route
            .get(key)
            .or(RouteKey::of(key).is_none().then_some(&self.all));
        let mut digests = Vec::from_iter(
            own.into_iter()
                .flatten()
                .copied()
                .chain(self.has_unknown.then_some(UNKNOWN_LOSS)),
        );
        digests.extend((!digests.is_empty()).then_some(MARK));
        digests
    }

    /// The list for a pin of 0.2.0. It keeps the old digests, because a replica of 0.2.0 can lead again during the upgrade.
    pub(super) fn converted(&self, key: &ObjectKey, old: Vec<u64>) -> Vec<u64> {
        Vec::from_iter(BTreeSet::from_iter(
            old.into_iter().chain(self.for_pin(key)).chain([MARK]),
        ))
    }
}
