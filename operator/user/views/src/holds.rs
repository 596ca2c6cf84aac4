//! Predicts whether an edit would wait, or would end a pin, skip its stage or leave its batch.
//!
//! It applies the two rules of the review to the drafts' neighbourhood. The *mixture* has the
//! drafts that take effect at once, and the *live* state has all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::ObjectKey;
use api_admin::version::{Cause, VersionCause};
use api_snapshot::hold::Pin;
use api_snapshot::{Fact, FactKey};
use operator_effects::{Difference, Interruption, State, Subject, Violation};
use operator_objects::spec::Event;
use operator_objects::version::Version;
use operator_planner::committed_fact;
use operator_translate::{FilterMistakes, MeantFilter};

use crate::draft::{Drafts, Translated};
use crate::inspector::{Busy, Inspector, Objects};

/// The stored spec of each changed object, or `None` for a deleted one.
type Drafted = BTreeMap<ObjectKey, Option<Arc<[u8]>>>;

/// What would hold an edit, unless one of the two rules ends that.
enum Wait {
    Pin {
        rollback: String,
        /// The digests of the losses that `force` has accepted.
        accepted: Vec<u64>,
    },
    /// The edit is the version that has failed.
    Reverted,
    Batch,
    Stage,
}

/// The hold of an object before its edit, and the one after it.
struct Holds {
    now: Option<VersionCause>,
    next: Option<Wait>,
    /// Whether the weights of the edit take effect, although the hold stays.
    shifts_weights: bool,
}

impl Inspector {
    /// Returns a note for each changed object that is held, or would be.
    pub(crate) fn notes_about_holds(
        &self,
        drafts: &Drafts,
        drafted: &Drafted,
    ) -> Result<Vec<String>, Busy> {
        let drafted = drafted.clone();
        let holds: BTreeMap<_, _> = self.inspect(move |objects| {
            let holds = drafted.into_iter().map(|(key, spec)| {
                let holds = Holds::of(objects, &key, &Version::of(spec.as_deref()));
                (key, holds)
            });
            holds.collect()
        })?;
        let waiting: BTreeMap<_, _> = holds
            .iter()
            .filter_map(|(key, holds)| Some((key, holds.next.as_ref()?)))
            .collect();
        let mut ended = if waiting.is_empty() {
            BTreeMap::new()
        } else {
            violations(self.translate(drafts)?, &waiting)
        };
        let notes = holds
            .iter()
            .filter_map(|(key, holds)| Some(format!("{key}: {}", holds.note(ended.remove(key))?)));
        Ok(notes.collect())
    }
}

impl Holds {
    fn of(objects: &Objects<'_>, key: &ObjectKey, new: &Version) -> Self {
        let records = objects.planner.records();
        let now = records.hold(key).map(|hold| hold.cause);
        let shifts_weights = records.serves_weights_of(key, new);
        let next = match committed_fact(objects.snapshot, &FactKey::Pin(key.clone())) {
            _ if !new.exists() => None,
            Some(Fact::Pin(Pin::Rollback { name, accepted, .. }, _)) => Some(Wait::Pin {
                rollback: name,
                accepted,
            }),
            Some(Fact::Pin(Pin::Reverted { digest, .. }, _))
                if shifts_weights || digest == new.digest() =>
            {
                Some(Wait::Reverted)
            }
            _ => match records.hold_of_edit(objects.snapshot, key, new) {
                Some(Cause::BatchIncomplete) => Some(Wait::Batch),
                Some(_) => Some(Wait::Stage),
                None => None,
            },
        };
        Self {
            now,
            next,
            shifts_weights,
        }
    }

    fn note(&self, violation: Option<Violation>) -> Option<String> {
        if let (Some(wait), Some(violation)) = (&self.next, violation) {
            let event = match wait {
                Wait::Pin { rollback, .. } => format!("ends the pin of Rollback {rollback}"),
                Wait::Batch => "leaves its batch".into(),
                Wait::Reverted | Wait::Stage => "skips its stage".into(),
            };
            return Some(format!(
                "this edit {event}, so all shards get it at once: with the earlier version, {violation}"
            ));
        }
        let next = match (&self.next, &self.now) {
            _ if self.shifts_weights => "changes only weights, which take effect at once",
            (Some(Wait::Pin { .. }), _) => "keeps the pin, so it has no effect yet",
            (Some(Wait::Reverted), _) => "stays reverted",

            (Some(Wait::Batch), _) => "waits for its batch",
            (Some(Wait::Stage), _) => "waits for a stage",
            (None, Some(_)) => "takes effect at once",
            (None, None) => return None,
        };
        Some(match &self.now {
            Some(now) => format!(
                "an earlier version is served now: {}. This edit {next}",
                now.message
            ),
            None => format!("this edit {next}"),
        })
    }
}

/// Returns the waiting objects whose earlier versions break one of the two rules, with the cause.
fn violations(
    translated: Translated,
    waiting: &BTreeMap<&ObjectKey, &Wait>,
) -> BTreeMap<ObjectKey, Violation> {
    let Translated {
        mut scratch,
        events,
        ..
    } = translated;
    let (later, at_once): (Vec<Event>, Vec<Event>) = events
        .into_iter()
        .partition(|event| waiting.contains_key(&event.key()));
    let committed = scratch.state();
    scratch.apply(at_once);
    let mut mixture = scratch.state();
    FilterMistakes::find(&scratch.index, &mixture).mark(&mut mixture, |_| MeantFilter::Unknown);
    let earlier: Vec<_> = later
        .iter()
        .filter_map(|event| scratch.index.copy_of(&event.key()))
        .collect();
    scratch.apply(later);
    let mut live: State = scratch.state();
    let mistakes = FilterMistakes::find(&scratch.index, &live);
    // Only the earlier version of a route shows what a mistyped name of a RouteFilter stands for.
    scratch.apply(earlier.into_iter().map(Event::Apply));
    mistakes.mark(&mut live, |missing| {
        MeantFilter::like(missing.meant_in(&scratch.index))
    });
    let comparison = Subject {
        third: Some(&committed),
        ..Subject::new(&live, &mixture)
    }
    .compare_with_live();

    let held: BTreeSet<_> = waiting.keys().copied().cloned().collect();
    let mut found = BTreeMap::new();
    for difference in &comparison.differences {
        for (key, violation) in violations_of(difference, waiting, &held) {
            found.entry(key).or_insert(violation);
        }
    }
    if comparison.unknown.iter().any(|part| part.can_hide_loss) {
        for key in waiting.keys() {
            found
                .entry((*key).clone())
                .or_insert(Violation::NotCompared);
        }
    }
    found
}

fn violations_of(
    difference: &Difference,
    waiting: &BTreeMap<&ObjectKey, &Wait>,
    held: &BTreeSet<ObjectKey>,
) -> Vec<(ObjectKey, Violation)> {
    let (live, mixture) = (&difference.before, &difference.after);
    let routes = live.route().into_iter().chain(mixture.route());
    let routes: Vec<_> = routes.map(|route| route.object().source()).collect();
    let mut found = Vec::new();
    for loss in &difference.losses {
        let suspects = difference.suspects(loss, held, |_| Vec::new());
        let ends = |key: &&ObjectKey| match waiting[*key] {
            Wait::Pin { accepted, .. } => {
                !loss.is_among(&accepted.iter().copied().collect::<BTreeSet<_>>())
            }
            Wait::Batch => !difference.guards_other_backends(),
            Wait::Reverted | Wait::Stage => true,
        };
        let violation = Violation::LostRestriction(loss.guard.name());
        let ended = suspects.into_iter().filter(ends);
        found.extend(ended.map(|key| (key.clone(), violation.clone())));
    }
    let committed = difference.third.as_ref();
    if let Some(interruption) = committed.and_then(|old| Interruption::of(old, live, mixture)) {
        let ends = |key: &&ObjectKey| match waiting.get(*key) {
            Some(Wait::Pin { .. } | Wait::Reverted) => interruption == Interruption::Unserved,
            Some(Wait::Batch | Wait::Stage) => interruption != Interruption::Settings,
            None => false,
        };

        let ended = routes.iter().find(ends);
        found.extend(ended.map(|key| (key.clone(), Violation::Interruption)));
    }
    found
}
