//! The first rule: no earlier version keeps a restriction of the live objects from a request.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey, RouteKey};
use operator_effects::{Comparison, Difference, Loss};

use super::accepted::{self, UNKNOWN_LOSS};
use super::{Comparer, Violation, Violations};
use crate::holds::Hold;

impl Comparer<'_> {
    /// The objects whose earlier versions violate the rule. In each difference, `before` is the
    /// live state, and `after` is the mixture.
    pub(super) fn culprits(
        &self,
        group: &BTreeSet<ObjectKey>,
        comparison: &Comparison,
    ) -> Violations {
        let accepted = accepted::by_pins(self.holds, group);
        let mut culprits = Violations::new();
        for difference in &comparison.differences {
            for loss in difference
                .losses
                .iter()
                .filter(|loss| !loss.is_among(&accepted))
            {
                let suspects = self.suspects(group, difference, loss);
                // The restriction belongs to a backend that gets these requests only with the whole
                // batch.
                let live: Vec<_> = difference.before.backends().collect();
                let has_other_backend = !live.is_empty()
                    && difference
                        .after
                        .backends()
                        .all(|backend| !live.contains(&backend));
                let can_wait = |key: &ObjectKey| {
                    self.holds.has(key, &Hold::Batch)
                        && has_other_backend
                        && difference.before.rule != difference.after.rule
                };
                if !suspects.iter().all(can_wait) {
                    for key in suspects {
                        culprits
                            .entry(key)
                            .or_insert_with(|| Violation::LostRestriction(loss.guard.name()));
                    }
                }
            }
        }
        for unknown in comparison
            .unknown
            .iter()
            .filter(|unknown| unknown.can_hide_loss && !accepted.contains(&UNKNOWN_LOSS))
        {
            let near = self.footprints.near(&unknown.gateway);
            let near: BTreeSet<_> = near
                .map(|(key, _)| key)
                .filter(|key| group.contains(key))
                .cloned()
                .collect();
            for key in if near.is_empty() { group.clone() } else { near } {
                culprits.entry(key).or_insert(Violation::NotCompared);
            }
        }
        culprits
    }

    /// The object that most probably causes a loss, or all that can.
    pub(super) fn suspects(
        &self,
        group: &BTreeSet<ObjectKey>,
        difference: &Difference,
        loss: &Loss,
    ) -> Vec<ObjectKey> {
        let guarded = loss.guarded.as_ref().map(|(route, _)| route.source());
        let exposing = difference
            .after
            .route()
            .map(|route| route.object().source());
        let filters = guarded
            .iter()
            .chain(&exposing)
            .filter_map(|route| self.footprints.get(route));
        let filters = filters
            .flat_map(|footprint| footprint.of_kind(Kind::RouteFilter))
            .cloned();
        let mut likely = vec![
            Some(loss.guard.source.source()),
            guarded.clone(),
            exposing.clone(),
        ];
        // If another rule gets the request, the routes are more likely than the restriction's
        // source.
        if difference.before.rule != difference.after.rule {
            likely.rotate_left(1);
        }
        if let Some(first) = likely
            .into_iter()
            .flatten()
            .chain(filters)
            .find(|key| group.contains(key))
        {
            return vec![first];
        }
        // A RouteFilter, a BackendPolicy, a policy with an exemption, or another Ingress of the
        // host.
        let others: Vec<_> = group
            .iter()
            .filter(|key| RouteKey::of(key).is_none())
            .cloned()
            .collect();
        if others.is_empty() {
            group.iter().cloned().collect()
        } else {
            others
        }
    }
}
