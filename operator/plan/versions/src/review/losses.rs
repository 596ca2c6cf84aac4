//! The restrictions that earlier versions would lose, before they are served again.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, Revision};

use api_snapshot::protection::Fate;
use operator_effects::{Comparison, Difference, Interruption, Loss, describe};

use super::Comparer;
use super::accepted::{self, UNKNOWN_LOSS};
use super::assessment::VersionSet;
use crate::footprint::Footprint;

/// The result of [`Comparer::losses_with`].
#[derive(Debug, Default)]
pub(crate) struct Losses {
    /// The losses that no pin has accepted yet, for users.
    pub(crate) lines: BTreeSet<String>,
    /// The comparison with the live objects. It has only the losses that these versions cause.
    pub(crate) comparison: Comparison,
}

impl Comparer<'_> {
    /// Returns the restrictions that requests would lose if these versions were served. With their
    /// `revision`, a request that gets a route again must also have the restrictions that it had
    /// then.
    pub(crate) fn losses_with(&self, earlier: &VersionSet, revision: Option<Revision>) -> Losses {
        let footprints: BTreeMap<_, _> = earlier
            .iter()
            .map(|(key, spec)| (key, Footprint::of(self.context, self.holds, key, spec)))
            .collect();
        let policies_then = revision
            .map(|revision| self.policies_at(revision, footprints.values()))
            .unwrap_or_default();
        if policies_then.is_empty()
            && !footprints
                .values()
                .any(|footprint| self.footprints.may_be_restricted(self.context, footprint))
        {
            return Losses::default();
        }
        let group =
            self.footprints
                .with_related(self.context, &earlier.keys().cloned().collect(), |key| {
                    footprints.get(key)
                });
        let [mut live, now] = self.versions_of(&group);
        live.extend(self.live_versions(earlier));
        let result: VersionSet = now.clone().into_iter().chain(earlier.clone()).collect();
        let assessment = self.assess(&group, [&live, &result], None);
        let mut losses = Losses {
            comparison: assessment.compare(&assessment.mixture, None),
            ..Losses::default()
        };
        let accepted = accepted::by_pins(self.holds, &group);
        let namespaces: BTreeSet<_> = earlier.keys().map(|key| key.namespace.as_str()).collect();
        for difference in &mut losses.comparison.differences {
            let is_own = |loss: &Loss| {
                self.suspects(&group, difference, loss)
                    .iter()
                    .any(|key| earlier.contains_key(key))
            };
            let mut own = difference.losses.clone();
            // The pins must not accept the loss that another held object causes. The review ends
            // that hold.
            own.retain(|loss| loss.is_among(&accepted) || is_own(loss));
            let new = own.iter().filter(|loss| !loss.is_among(&accepted));
            losses
                .lines
                .extend(new.map(|loss| line(difference, loss, &namespaces)));
            difference.losses = own;
        }
        let unknown = losses
            .comparison
            .unknown
            .iter()
            .filter(|unknown| unknown.can_hide_loss && !accepted.contains(&UNKNOWN_LOSS));
        losses.lines.extend(unknown.map(|unknown| {
            format!(
                "not known for Gateway {}: {}",
                unknown.gateway,
                unknown.cause.text()
            )
        }));
        if !policies_then.is_empty() {
            let group: BTreeSet<_> = group
                .into_iter()
                .chain(policies_then.keys().cloned())
                .collect();
            let then: VersionSet = result.clone().into_iter().chain(policies_then).collect();
            let assessment = self.assess(&group, [&then, &result], Some(&now));
            let served_now = assessment.alternative.as_ref();
            for difference in assessment
                .compare(&assessment.mixture, served_now)
                .differences
            {
                // The users have removed the restriction on purpose from the requests that are
                // served now.
                let is_revived = difference.third.as_ref().is_some_and(|now| {
                    now.route() != difference.after.route() || !now.has_content()
                });
                let removed = difference.losses.iter().filter(|loss| {
                    is_revived && loss.fate == Fate::Removed && !loss.guard.refuses_all()
                });
                losses
                    .lines
                    .extend(removed.map(|loss| line(&difference, loss, &namespaces)));
            }
        }
        losses
    }

    /// The requests that were served at a revision and are served now, and that these versions
    /// would not serve. A Rollback does not bring back the listeners of that revision.
    pub(crate) fn unserved_with(&self, earlier: &VersionSet, revision: Revision) -> Vec<String> {
        let changed = self.context.committed.history().at(revision, |_| true);
        let mut then: VersionSet = changed
            .into_iter()
            .filter(|(key, _)| matches!(Kind::of(key), Some(Kind::Gateway | Kind::ListenerSet)))
            .map(|(key, spec)| (key.clone(), spec.map(Into::into)))
            .collect();
        if then.is_empty() {
            return Vec::new();
        }
        then.extend(earlier.clone());
        let group = earlier.keys().cloned().collect();
        let live = self.live_versions(earlier);
        let states = self.assess(&group, [&live, earlier], Some(&then));
        let comparison = states.compare_served(&states.mixture, states.alternative.as_ref());
        let lines = comparison.differences.iter().filter_map(|difference| {
            let (live, then) = (&difference.before, difference.third.as_ref()?);
            let route = then.route()?.object().source();
            let is_unserved = Interruption::of(then, live, &difference.after)
                == Some(Interruption::Unserved);
            (is_unserved && earlier.contains_key(&route)).then(|| format!(
                "{route} would not serve its requests, because a Gateway or a ListenerSet has changed since; restore that too, with `shardway manifest`"
            ))
        });
        lines.collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn live_versions(&self, earlier: &VersionSet) -> VersionSet {
        let live_spec = |key| self.holds.live_spec(self.context.store, key);
        earlier
            .keys()
            .map(|key| (key.clone(), live_spec(key)))
            .collect()
    }

    /// The SecurityPolicies that can apply to these objects, and have changed since a revision. A
    /// Rollback does not bring them back.
    fn policies_at<'a>(
        &self,
        revision: Revision,
        footprints: impl Iterator<Item = &'a Footprint>,
    ) -> VersionSet {
        let references = footprints.flat_map(|footprint| &footprint.references);
        let namespace_of = |key: &'a ObjectKey| {
            if key.namespace.is_empty() {
                key.name.as_str()
            } else {
                key.namespace.as_str()
            }
        };
        let namespaces: BTreeSet<_> = references.map(namespace_of).collect();
        let platform = self.context.translation.settings().platform_namespace();
        let changed = self.context.committed.history().at(revision, |namespace| {
            namespace == platform || namespaces.contains(namespace)
        });
        let policies = changed
            .into_iter()
            .filter(|(key, spec)| Kind::of(key) == Some(Kind::SecurityPolicy) && spec.is_some());
        policies
            .map(|(key, spec)| (key.clone(), spec.map(Into::into)))
            .collect()
    }
}

/// Describes a loss for a user of these namespaces. It leaves out the names and the matches of
/// others.
fn line(difference: &Difference, loss: &Loss, namespaces: &BTreeSet<&str>) -> String {
    let is_visible = |key: &ObjectKey| namespaces.contains(key.namespace.as_str());
    let source = match &loss.guard.source {
        source if is_visible(source) => source.to_string(),
        source => format!("a {} of another namespace", source.kind),
    };
    let outcomes = [&difference.before, &difference.after].into_iter();
    let own: Vec<_> = outcomes
        .filter(|outcome| {
            outcome
                .route()
                .is_some_and(|route| is_visible(&route.object()))
        })
        .collect();
    let matches: Vec<_> = own
        .iter()
        .filter_map(|outcome| Some(&outcome.matched.as_ref()?.1))
        .collect();
    let requests = if matches.is_empty() {
        format!("port {}", difference.request.port.port)
    } else {
        describe(&matches)
    };
    let has_own_host = own.len() == difference.routes().iter().flatten().count()
        && difference.request.hostname != "*";
    let host = if has_own_host {
        format!(" of {}", difference.request.hostname)
    } else {
        String::new()
    };
    format!("{source}: {} for {requests}{host}", loss.guard.name())
}
