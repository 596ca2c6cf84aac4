//! The running trials, and the objects that wait for one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use api::{BackendKey, GatewayKey, Name, ObjectKey, RouteKey, ShardId, TenantId};
use api_admin::rollout::{StageReport, StageState};
use api_snapshot::SetHash;
use api_snapshot::stage::Stage;
use operator_objects::spec::Route;
use operator_scaling::ShardReports;
use operator_slo::stage::Changed;

use super::Spec;

#[derive(Debug, Default)]
pub(crate) struct Trials {
    pub(crate) queues: BTreeMap<Name, Queue>,
    /// Queued objects that are in no queue, because they have a new mistake: when it was found, and its text.
    pub(crate) with_mistakes: BTreeMap<ObjectKey, (Duration, String)>,
    /// A trial whose first plan is being made. Only that plan tells which Gateways it affects.
    pub(crate) starting: Option<(TenantId, Trial)>,
    pub(crate) running: BTreeMap<TenantId, Trial>,
    /// A copy of the facts.
    pub(crate) stages: BTreeMap<GatewayKey, Stage>,
    /// Newest first.
    pub(crate) results: VecDeque<StageReport>,
    pub(crate) counts: BTreeMap<StageState, u64>,
    /// The canaries of interrupted trials. Another one would be a second shard with the same change.
    pub(crate) interrupted: BTreeMap<GatewayKey, ShardId>,
    /// For each queued object, [`Trial::clean_seconds`] of its interrupted trial.
    pub(crate) clean_seconds: BTreeMap<ObjectKey, u64>,
    /// The shards that stop as planned, such as in the drain of a node.
    pub(crate) stopping: BTreeSet<ShardId>,
    /// The last ones, to choose a canary with traffic.
    pub(crate) reports: ShardReports,
}

/// The queued objects of a namespace.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    pub(crate) objects: BTreeSet<ObjectKey>,
    /// Those that have arrived since the last look.
    pub(crate) new: Vec<ObjectKey>,
    /// The first and the last arrival.
    pub(crate) times: Option<(Duration, Duration)>,
    /// The Gateways that are known to be affected. The trial waits for their stages.
    pub(crate) gateways: BTreeSet<GatewayKey>,
}

#[derive(Debug)]
pub(crate) struct Trial {
    pub(crate) objects: BTreeSet<ObjectKey>,
    /// The tried versions of the objects that were edited meanwhile. The canary serves them until the trial has ended.
    pub(crate) superseded: BTreeMap<ObjectKey, Spec>,
    pub(crate) gateways: BTreeMap<GatewayKey, Canary>,
    /// The other shards still need the endpoints of the replaced rules.
    pub(crate) old_backends: BTreeMap<RouteKey, BTreeSet<BackendKey>>,
    /// After a failure: the objects that have caused it. Empty if that is unknown.
    pub(crate) culprits: BTreeSet<ObjectKey>,
    /// The time for which interrupted trials have served these versions without a sign of harm.
    pub(crate) earlier_seconds: u64,
    /// That time together with the time of this trial, or 0 after a sign of harm. `None` before the first look.
    pub(crate) clean_seconds: Option<u64>,
    /// Those of the committed routes.
    pub(crate) fallbacks: Vec<Arc<Route>>,
    pub(crate) report: StageReport,
}

/// The part of a trial for one Gateway.
#[derive(Debug)]
pub(crate) struct Canary {
    pub(crate) stage: Stage,
    /// Of the entries that are tried.
    pub(crate) hash: SetHash,
    pub(crate) changed: Changed,
    /// The age of the stage in the last report of the shard, and when that age has last grown.
    pub(crate) progress: (u64, Duration),
}

impl Trial {
    pub(crate) fn set_result(&mut self, state: StageState, message: String) {
        if self.report.state == StageState::Running {
            (self.report.state, self.report.message) = (state, message);
        }
    }
}

impl Trials {
    pub(crate) fn enqueue(&mut self, key: &ObjectKey) {
        let queue = self.queues.entry(key.namespace.clone()).or_default();
        queue.objects.insert(key.clone());
        queue.new.push(key.clone());
    }

    pub(crate) fn dequeue(&mut self, key: &ObjectKey) {
        self.clean_seconds.remove(key);
        self.with_mistakes.remove(key);
        if let Some(queue) = self.queues.get_mut(&key.namespace) {
            queue.objects.remove(key);
        }
    }

    pub(crate) fn inherit_results(&mut self, earlier: Self) {
        (self.results, self.counts) = (earlier.results, earlier.counts);
    }

    pub(crate) fn of(&self, key: &ObjectKey) -> Option<&Trial> {
        self.running
            .values()
            .find(|trial| trial.objects.contains(key))
    }

    /// Remembers the version that a canary still serves.
    pub(crate) fn supersede(&mut self, key: &ObjectKey, tried: &Spec) {
        for trial in self
            .running
            .values_mut()
            .filter(|trial| trial.objects.contains(key))
        {
            trial.superseded.insert(key.clone(), tried.clone());
        }
    }

    pub(crate) fn interrupt_for(&mut self, key: &ObjectKey) {
        for trial in self
            .running
            .values_mut()
            .filter(|trial| trial.objects.contains(key))
        {
            trial.set_result(
                StageState::Interrupted,
                format!("{key} has changed, or cannot wait"),
            );
        }
    }

    /// The rules of the other shards are not translated during a trial, so they would miss a revoked grant.
    pub(crate) fn interrupt_users_of(&mut self, namespace: &Name) {
        for trial in self.running.values_mut() {
            if trial
                .old_backends
                .values()
                .flatten()
                .any(|backend| backend.namespace == *namespace)
            {
                trial.set_result(
                    StageState::Interrupted,
                    "the access to a backend has changed".into(),
                );
            }
        }
    }

    /// Returns false if the object is in no trial.
    pub(crate) fn fail_for(&mut self, key: &ObjectKey, cause: &str) -> bool {
        let trial = self
            .running
            .values_mut()
            .find(|trial| trial.objects.contains(key));
        trial.is_some_and(|trial| {
            trial.culprits.insert(key.clone());
            trial.set_result(StageState::Reverted, cause.to_owned());
            true
        })
    }
}
