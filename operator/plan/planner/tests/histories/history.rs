//! The steps of a history, and the checks after each one.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use api::condition::Reason;
use api::rollout::can_be_held;
use api::{GatewayKey, Kind, ObjectKey, Revision};
use api_snapshot::GatewayEntry;
use api_snapshot::backup::Backup;
use api_snapshot::config::PolicyField;
use operator_effects::Entries;
use operator_objects::Unread;
use operator_objects::spec::Event;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

use crate::leader::Leader;
use crate::manifests::{
    Extra, INGRESS_HOST, Manifest, OWNED_HOST, ROUTES, Route, Rule, any_manifest, object,
};
use crate::objects::{Objects, References};
use crate::plan;
use crate::shard::{Answer, Answers, Request};

/// A number selects one of the existing objects to which the step can apply.
#[derive(Debug, Clone)]
pub(crate) enum Step {
    Apply(Manifest),
    /// Several objects arrive at once.
    Save(Vec<Manifest>),
    /// Two of these steps complete a batch.
    ApplyInBatch(Manifest),
    Delete(usize),
    Rename(usize, &'static str),
    /// A route with a canary gets this path for its first rule, or else the opposite weights.
    EditCanary(usize, Option<&'static str>),
    /// The object gets a version that its schema refuses.
    Spoil(usize),
    /// To the state before this number of steps.
    Rollback {
        steps: usize,
        force: bool,
    },
    Release,
    FinishStages {
        does_canary_fail: bool,
    },
    Restart,
    /// The file of the object has a syntax error, so the new process cannot tell which objects it lacks.
    RestartWithUnread(usize),
    /// A new history begins with the state of the last replica, or with an exported backup.
    Recover {
        is_exported: bool,
    },
}

impl Step {
    fn manifests(&self) -> &[Manifest] {
        match self {
            Self::Apply(manifest) | Self::ApplyInBatch(manifest) => std::slice::from_ref(manifest),
            Self::Save(manifests) => manifests,
            _ => &[],
        }
    }
}

pub(crate) fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        12 => any_manifest().prop_map(Step::Apply),
        2 => proptest::collection::vec(any_manifest(), 2).prop_map(Step::Save),
        3 => any_manifest().prop_map(Step::ApplyInBatch),
        3 => (0..12_usize).prop_map(Step::Delete),
        2 => (0..3_usize, select(ROUTES)).prop_map(|(number, name)| Step::Rename(number, name)),
        3 => (0..3_usize, select(&[None, None, Some("/admin"), Some("/billing")][..])).prop_map(|(number, path)| Step::EditCanary(number, path)),
        1 => (0..12_usize).prop_map(Step::Spoil),
        4 => (1..5_usize, proptest::bool::weighted(0.2)).prop_map(|(steps, force)| Step::Rollback { steps, force }),
        1 => Just(Step::Release),
        3 => any::<bool>().prop_map(|does_canary_fail| Step::FinishStages { does_canary_fail }),
        1 => Just(Step::Restart),
        1 => (0..12_usize).prop_map(Step::RestartWithUnread),
        1 => any::<bool>().prop_map(|is_exported| Step::Recover { is_exported }),
    ]
}

pub(crate) struct History {
    objects: Objects,
    pub(crate) leader: Leader,
    unread: Option<ObjectKey>,
    /// The revision before each step.
    revisions: Vec<Revision>,
    batch_members: usize,
    references: Rc<References>,
    /// See [`Leader::shards`].
    pub(crate) shards: [Answers; 2],
    /// Whether a Rollback with `force` exists.
    is_forced: bool,
}

impl History {
    pub(crate) fn new() -> Self {
        let mut objects = Objects::initial();
        let mut leader = Leader::new(objects.events(None));
        leader.settle();
        Self {
            references: objects.references(),
            shards: leader.shards(),
            objects,
            leader,
            unread: None,
            revisions: Vec::new(),
            batch_members: 0,
            is_forced: false,
        }
    }

    /// # Panics
    /// If the step violates a property.
    pub(crate) fn take(&mut self, step: &Step) {
        self.revisions.push(self.leader.committed.revision());
        self.leader.commits.clear();
        self.perform(step);
        self.leader.settle();
        if self.has_stored_live_version(&Kind::RouteFilter.object("team", "filter")) {
            self.objects.note_stored_filter();
        }
        let before = std::mem::replace(&mut self.references, self.objects.references());
        let unreported = plan::unreported(&before, &self.references);
        self.expect_none(unreported.into_iter(), "the plan misses a change", step);

        let [earlier_canary, earlier] = std::mem::replace(&mut self.shards, self.leader.shards());
        // A step can need several commits. None of them may open a request.
        for (commit, has_batch) in &self.leader.commits {
            let opened = self.unprotected(commit, *has_batch).filter(|request| {
                earlier[request].backend().is_none() && earlier_canary[request].backend().is_none()
            });
            self.expect_none(opened, "a commit opens a protected request", step);
        }
        for shard in &self.shards {
            self.expect_none(
                self.unprotected(shard, self.leader.holds(Reason::BatchIncomplete)),
                "a protected request reaches a backend",
                step,
            );
        }
        let is_served = |answers: &Answers, request: &Request| answers[request].backend().is_some();
        let lost = self.shards[1].iter().filter(|(request, answer)| {
            matches!(
                answer,
                Answer::Unserved | Answer::NoBackend | Answer::Failed
            ) && [&earlier, &before.written, &self.references.written]
                .iter()
                .all(|answers| is_served(answers, request))
        });
        let edits_listeners = matches!(
            step,
            Step::Apply(Manifest::OwnListener(_) | Manifest::Office { .. })
        );
        let is_pinned = (self.leader.holds(Reason::Pinned) || self.leader.holds(Reason::Reverted))
            && !edits_listeners;
        let has_new_host_in_batch = self.batch_members > 0
            && (self.leader.holds(Reason::Staged) || self.leader.holds(Reason::BatchIncomplete))
            && self
                .leader
                .committed
                .gateway(&GatewayKey::new("team", INGRESS_HOST))
                .is_none();
        let edits_guest = step.manifests().iter().any(|manifest| {
            matches!(
                manifest,
                Manifest::Guest { .. } | Manifest::GuestListener(_)
            )
        });
        let has_left_guest = |request: &Request| {
            !edits_listeners
                && earlier[request].backend() == Some("guest")
                && (self.references.written[request].backend() != Some("guest")
                    || edits_guest
                        && matches!(self.shards[1][request], Answer::Failed | Answer::NoBackend))
        };
        let is_excepted = |request: &Request| {
            is_pinned
                || self.is_unread(Kind::ReferenceGrant)
                || has_left_guest(request)
                || self.is_closed_by_former_target(request)
                || has_new_host_in_batch && request.host == INGRESS_HOST
        };
        self.expect_none(
            lost.map(|(request, _)| *request)
                .filter(|request| !is_excepted(request)),
            "a request has lost its backend",
            step,
        );
    }

    /// Whether the live versions refuse a request because a policy keeps a former target. The
    /// references are new installations, which have no former targets.
    fn is_closed_by_former_target(&self, request: &Request) -> bool {
        let gateway = GatewayKey::new("team", request.gateway);
        let has_failed_policy = |entries: &Entries| {
            entries.values().any(|entry| matches!(entry, GatewayEntry::Policy(policy) if policy.fields.contains(&PolicyField::Failed)))
        };
        let planner = &self.leader.planner;
        let is_held = |key: ObjectKey| {
            planner
                .versions()
                .holds()
                .held_objects()
                .any(|(held, _)| *held == key)
        };
        let index = planner.index();
        let lacks_live_target = |key: &ObjectKey| {
            let policy = index.request_policy(key).unwrap();
            let mut own = policy.targets.iter().take(policy.own_target_count);
            !own.any(|target| is_held(target.key_in(&key.namespace)))
        };
        match self.shards[0][request] {
            Answer::Refused(_) => {
                has_failed_policy(&planner.translation().entries(&gateway))
                    && !self
                        .references
                        .state
                        .get(&gateway)
                        .is_some_and(has_failed_policy)
            }
            // A dropped rule with a restriction fails. No hold may be the reason for that target.
            Answer::Failed => index.policies_with_former_targets().any(lacks_live_target),
            Answer::Backend(_) | Answer::NoBackend | Answer::Unserved => false,
        }
    }

    /// The requests that reach a backend, although the live objects refuse them, have no grant for it, or give their host to another tenant.
    fn unprotected<'a>(
        &'a self,
        served: &'a Answers,
        has_batch: bool,
    ) -> impl Iterator<Item = Request> + 'a {
        let grant = self
            .objects
            .manifest(&Kind::ReferenceGrant.object("other", "grant"));
        let has_grant = matches!(grant, Some(Manifest::Grant("team")));
        served.iter().filter_map(move |(request, answer)| {
            let backend = answer.backend()?;
            let meant = &self.references.meant[request];
            let has_failed = *meant == Answer::Failed;

            let expected = if has_failed {
                &self.references.with_last_filter[request]
            } else {
                meant
            };
            // A batch can wait for the filter.
            let lacks_unknown_filter = has_failed && self.objects.is_filter_unknown() && !has_batch;
            let is_closed = match expected {
                Answer::Refused(guarded) => !has_batch || guarded.as_deref() == Some(backend),
                Answer::Failed => true,
                Answer::Backend(_) | Answer::NoBackend | Answer::Unserved => lacks_unknown_filter,
            };
            let is_refused = is_closed && !self.is_forced;
            let is_foreign = backend == "guest" && request.host == OWNED_HOST;
            (is_refused || is_foreign || backend == "remote" && !has_grant).then_some(*request)
        })
    }

    fn expect_none(
        &self,
        mut requests: impl Iterator<Item = Request>,
        violation: &str,
        step: &Step,
    ) {
        if let Some(request) = requests.next() {
            let held = Vec::from_iter(
                self.leader
                    .planner
                    .versions()
                    .holds()
                    .held_objects()
                    .map(|(key, reason)| format!("{key}: {reason}")),
            );
            let live = [&self.references.written, &self.references.meant]
                .map(|answers| &answers[&request]);
            let served = self.shards.each_ref().map(|answers| &answers[&request]);
            panic!(
                "{violation}\nstep {}: {step:?}\n{request:?}\nlive: {live:?}, served: {served:?}, held: {held:?}",
                self.revisions.len()
            );
        }
    }

    fn perform(&mut self, step: &Step) {
        match step {
            Step::Apply(manifest) => self.change(|objects| vec![objects.write(manifest, None)]),
            Step::Save(manifests) => self.change(|objects| {
                let events = manifests
                    .iter()
                    .map(|manifest| objects.write(manifest, None));
                // A source reports only the last version of an object.
                let last: BTreeMap<_, _> = events.map(|event| (event.key(), event)).collect();
                last.into_values().collect()
            }),
            Step::ApplyInBatch(manifest) => {
                let id = self.batch_members / 2;
                self.batch_members += 1;
                self.change(|objects| vec![objects.write(manifest, Some(id))]);
            }
            Step::Delete(number) => self.change(|objects| {
                Vec::from_iter(
                    objects
                        .choose(*number, is_generated)
                        .map(|key| objects.delete(&key)),
                )
            }),
            Step::Rename(number, name) => self.change(|objects| {
                let key = objects
                    .choose(*number, |kind| kind == Kind::HttpRoute)
                    .filter(|key| key.name != *name);
                let Some((key, Some(Manifest::Route(route)))) =
                    key.map(|key| (key.clone(), objects.manifest(&key).cloned()))
                else {
                    return Vec::new();
                };
                vec![
                    objects.write(&Manifest::Route(Route { name, ..route }), None),
                    objects.delete(&key),
                ]
            }),
            Step::EditCanary(number, path) => self.change(|objects| {
                let edited = edited_canary(objects, *number, *path);
                edited
                    .iter()
                    .map(|route| objects.write(route, None))
                    .collect()
            }),
            Step::Spoil(number) => {
                let key = self
                    .objects
                    .choose(*number, is_generated)
                    .filter(|key| self.has_stored_live_version(key));
                self.change(|objects| Vec::from_iter(key.and_then(|key| objects.spoil(&key))));
            }
            Step::Rollback { steps, force } => {
                let revision = self.revisions[self.revisions.len().saturating_sub(steps + 1)];
                let spec = json!({"revision": revision.0, "epoch": self.leader.committed.epoch().to_string(), "force": force});
                self.is_forced |= force;
                self.change(|objects| {
                    vec![objects.write_json(&object(
                        Kind::Rollback,
                        "team",
                        "undo",
                        json!({"spec": spec}),
                    ))]
                });
            }
            Step::Release => {
                self.change(|objects| vec![objects.delete(&Kind::Rollback.object("team", "undo"))]);
                self.is_forced = false;
            }
            Step::FinishStages { does_canary_fail } => self.leader.finish_stages(*does_canary_fail),
            Step::Restart => self.restart(),
            Step::RestartWithUnread(number) => {
                let key = self.objects.choose(*number, |kind| {
                    is_generated(kind)
                        || matches!(kind, Kind::Gateway | Kind::ListenerSet | Kind::Secret)
                });
                self.unread = self
                    .unread
                    .take()
                    .or(key.filter(|key| self.has_stored_live_version(key)));
                self.restart();
            }
            Step::Recover { is_exported } => {
                let backup = match is_exported {
                    true => Backup::for_export(&self.leader.committed),
                    false => Backup::complete(&self.leader.committed),
                };
                self.unread = None;
                self.leader.recover(&backup, self.objects.events(None));
                self.revisions.fill(self.leader.committed.revision());
            }
        }
    }

    /// The step that deletes the first object of a kind.
    pub(crate) fn deletion_of(&self, kind: Kind) -> Step {
        self.deletion_of_object(&self.objects.choose(0, |other| other == kind).unwrap())
    }

    pub(crate) fn deletion_of_object(&self, key: &ObjectKey) -> Step {
        let mut numbers = 0..100;
        Step::Delete(
            numbers
                .find(|number| self.objects.choose(*number, is_generated).as_ref() == Some(key))
                .unwrap(),
        )
    }

    fn is_unread(&self, kind: Kind) -> bool {
        self.unread.as_ref().and_then(Kind::of) == Some(kind)
    }

    /// A version that waits for a stage or a batch is not stored, so a new leader cannot know it after it has become unreadable.
    fn has_stored_live_version(&self, key: &ObjectKey) -> bool {
        let mut held = self.leader.planner.versions().holds().held_objects();
        !held.any(|(other, reason)| {
            other == key && ![Reason::Pinned, Reason::Reverted].contains(&reason)
        })
    }

    fn change(&mut self, edit: impl FnOnce(&mut Objects) -> Vec<Event>) {
        let events = edit(&mut self.objects);
        let changed = BTreeSet::from_iter(events.iter().map(Event::key));
        self.unread.take_if(|key| changed.contains(key));
        self.leader.receive(events, self.unread_objects());
    }

    fn restart(&mut self) {
        self.leader.restart(
            self.objects.events(self.unread.as_ref()),
            self.unread_objects(),
        );
    }

    fn unread_objects(&self) -> Unread {
        self.unread
            .as_ref()
            .map_or_else(Unread::default, |_| Unread::any())
    }
}

fn edited_canary(objects: &Objects, number: usize, path: Option<&'static str>) -> Option<Manifest> {
    let mut routes = (number..number + ROUTES.len()).filter_map(|number| {
        match objects.manifest(&objects.choose(number, |kind| kind == Kind::HttpRoute)?)? {
            Manifest::Route(route) => Some(route),
            _ => None,
        }
    });
    let is_canary = |rule: &Rule| matches!(rule.extra, Extra::Canary { .. });
    let mut route = routes
        .find(|route| route.rules.iter().any(is_canary))?
        .clone();
    if let Some(path) = path {
        route.rules[0].path = path;
    } else {
        for rule in &mut route.rules {
            if let Extra::Canary { is_promoted } = &mut rule.extra {
                *is_promoted = !*is_promoted;
            }
        }
    }
    Some(Manifest::Route(route))
}

fn is_generated(kind: Kind) -> bool {
    can_be_held(&Kind::object(kind, "", ""))
        || matches!(kind, Kind::SecurityPolicy | Kind::ReferenceGrant)
}
