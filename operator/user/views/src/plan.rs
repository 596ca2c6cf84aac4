//! Compares what the shards do with requests now with what they would do after unsaved changes.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ObjectKey};
use api_admin::Scope;
use api_admin::plan::{NotCompared, Plan, PlanProblem};
use operator_effects::{Areas, Change, Excerpt, Problems, State};
use operator_neighbourhood::Model;
use operator_objects::spec::Event;
use operator_objects::version::Version;
use operator_status::status_problems;
use operator_translate::{FilterMistakes, MeantFilter};

use crate::draft::{Drafts, Translated};
use crate::edits::add_edits;
use crate::exposure::Exposures;
use crate::inspector::{Busy, Inspector};

impl Inspector {
    /// Cost: O(the drafts' neighbourhood + the entries of their Gateways).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn plan(&self, scope: &Scope, drafts: &Drafts) -> Result<Plan, Busy> {
        let Translated {
            mut scratch,
            events,
            rejected,
            problems,
            is_partial,
        } = self.translate(drafts)?;
        let objects = BTreeSet::from_iter(events.iter().map(Event::key));
        let objects =
            BTreeSet::from_iter(objects.into_iter().chain(drafts.secrets.iter().cloned()));
        let before = problems_in(&scratch, &BTreeSet::new());
        let released_names = events.iter().filter(|event| {
            let new = match event {
                Event::Apply(object) => Some(object),
                _ => None,
            };
            scratch
                .index
                .copy_of(&event.key())
                .is_some_and(|old| old.releases_names(new))
        });
        let released_names = Vec::from_iter(released_names.map(Event::key));
        let drafted = events.iter().map(|event| match event {
            Event::Apply(object) => (event.key(), object.meta().stored.0.clone()),
            _ => (event.key(), None),
        });
        let drafted: BTreeMap<_, _> = drafted.collect();
        let exposures =
            |scratch: &Model| Exposures::of(&scratch.index, &scratch.translation, &|_| false);
        let exposed_before = exposures(&scratch);
        let mistakes_before = FilterMistakes::find(&scratch.index, &scratch.state());
        let held = self.notes_about_holds(events.clone())?;
        let changes = scratch.apply(events).gateways;
        let mut after = problems_in(&scratch, &objects);
        problems
            .into_iter()
            .for_each(|(key, problem)| after.entry(key).or_default().push(problem));

        let snapshot = self.inspect(|objects| objects.snapshot.clone())?;
        let (mut states, mut is_partial) = ([State::new(), State::new()], is_partial);
        let mut add = |states: &mut [State; 2], gateway: &GatewayKey, areas| {
            let committed = snapshot
                .gateway(gateway)
                .map(|chain| chain.tip_entries())
                .unwrap_or_default();
            let ops = changes.get(gateway).map_or(Some(&[][..]), |change| {
                (!change.removed).then_some(&change.ops)
            });
            let excerpt = Excerpt::of(&committed, ops, areas);
            is_partial |= excerpt.is_partial;
            states[0].insert(gateway.clone(), excerpt.before);
            states[1].insert(gateway.clone(), excerpt.after);
        };
        changes
            .keys()
            .for_each(|gateway| add(&mut states, gateway, Areas::default()));
        let (covering, mut states) = self.inspect(move |objects| {
            (
                objects
                    .planner
                    .versions()
                    .model()
                    .members_covering_changed_hosts(&states),
                states,
            )
        })?;
        covering
            .into_iter()
            .for_each(|(gateway, areas)| add(&mut states, &gateway, areas));
        let mut states = self.inspect(move |objects| {
            objects
                .planner
                .versions()
                .model()
                .set_host_owners(&mut states);
            states
        })?;
        // The repair of a mistake shows what a missing RouteFilter stands for.
        mistakes_before.mark(&mut states[0], |missing| {
            MeantFilter::like(missing.meant_in(&scratch.index))
        });
        FilterMistakes::find(&scratch.index, &states[1])
            .mark(&mut states[1], |_| MeantFilter::Unknown);
        let mut plan = Change {
            objects: &objects,
            states: states.each_ref(),
            problems: [&before, &after],
            released_names: &released_names,
        }
        .plan(scope);
        let is_served = |gateway: &GatewayKey| snapshot.gateway(gateway).is_some();
        exposed_before.add_changes(&exposures(&scratch), &is_served, scope, &mut plan);
        let versions = |key: &ObjectKey| {
            let old = Version::of(
                snapshot
                    .specs()
                    .value(&api_snapshot::encode(key))
                    .as_deref(),
            );
            let new = drafted.get(key).map(|spec| Version::of(spec.as_deref()));
            [old.clone(), new.unwrap_or(old)]
        };
        add_edits(&mut plan, &objects, &versions, scope);
        plan.errors.extend(
            rejected
                .iter()
                .map(|(key, problem)| PlanProblem::of(key, problem)),
        );
        plan.notes.extend(held);
        plan.unknown.extend(is_partial.then(|| NotCompared {
            message: "the change affects too many routes or Gateways to compare them all".into(),
            can_hide_loss: true,
        }));
        Ok(plan)
    }
}

/// `written` are the objects that the user wants this installation to serve.
fn problems_in(scratch: &Model, written: &BTreeSet<ObjectKey>) -> Problems {
    let mut problems = status_problems(&scratch.index, &scratch.ingresses, &scratch.translation);
    for key in written {
        if let Some(problem) = crate::draft::unserved(scratch, key) {
            problems.entry(key.clone()).or_default().push(problem);
        }
    }
    problems
}
