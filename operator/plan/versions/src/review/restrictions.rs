//! The first rule: no earlier version keeps a restriction of the live objects from a request.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use operator_effects::{Comparison, Difference, Loss, Violation};

use super::accepted::{self, UNKNOWN_LOSS};
use super::{Comparer, Violations};
use crate::holds::Hold;

impl Comparer<'_> {
    /// The objects whose earlier versions violate the rule. In each difference, `before` is the
    /// live state, and `after` is the mixture.
    pub(super) fn causes_of_losses(
        &self,
        group: &BTreeSet<ObjectKey>,
        comparison: &Comparison,
    ) -> Violations {
        let accepted = accepted::by_pins(self.holds, group);
        let mut culprits = Violations::new();
        let mut blame = |keys: Vec<&ObjectKey>, violation: Violation| {
            for key in keys {
                culprits.entry(key.clone()).or_insert(violation.clone());
            }
        };
        for difference in &comparison.differences {
            for loss in difference
                .losses
                .iter()
                .filter(|loss| !loss.is_among(&accepted))
            {
                let suspects = self.suspects(group, difference, loss);
                let is_batch = suspects.iter().all(|key| self.holds.has(key, &Hold::Batch));
                if !(is_batch && difference.guards_other_backends()) {
                    blame(suspects, Violation::LostRestriction(loss.guard.name()));
                }
            }
        }
        for unknown in &comparison.unknown {
            if unknown.can_hide_loss && !accepted.contains(&UNKNOWN_LOSS) {
                let near = self.footprints.near(&unknown.gateway);
                let near: Vec<_> = near.filter_map(|(key, _)| group.get(key)).collect();
                let suspects = if near.is_empty() {
                    group.iter().collect()
                } else {
                    near
                };
                blame(suspects, Violation::NotCompared);
            }
        }
        culprits
    }

    /// The objects of the group whose earlier versions can cause a loss.
    pub(super) fn suspects<'g>(
        &self,
        group: &'g BTreeSet<ObjectKey>,
        difference: &Difference,
        loss: &Loss,
    ) -> Vec<&'g ObjectKey> {
        let held_filters = group.iter();
        let held_filters = held_filters.filter(|key| Kind::of(key) == Some(Kind::RouteFilter));
        difference.suspects(loss, group, |route| {
            let footprint = self.footprints.get(route).into_iter();
            let filters = footprint.flat_map(|footprint| footprint.of_kind(Kind::RouteFilter));
            // Only a route with two versions has a footprint.
            let used = held_filters.clone().filter(|filter| {
                let mut users = self.context.index.dependents(filter, None);
                users.any(|user| user == *route)
            });
            filters.chain(used).cloned().collect()
        })
    }
}
