//! Fencing: the rollout of a Gateway continues without shards that miss its deadline, within limits. [pure]

use std::collections::BTreeSet;
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};

use super::progress::{Answers, Progress};
use super::{Effect, Rollout};
use crate::event::RolloutReport;

/// One kind of answer that a rollout waits for.
type Answer = fn(&Answers) -> Revision;

/// How many shards of a pool can be fenced, and how many withdrawn.
pub(super) fn pool_limit(shards: usize) -> usize {
    (shards / 4).max(1)
}

impl Rollout {
    /// Fences the shards that did not answer before the Gateway's deadline, or reports that too few shards answered.
    pub(super) fn fence(&mut self, gateway: &GatewayKey, now: Duration) -> Vec<Effect> {
        let Some(progress) = self.gateways.get(gateway) else {
            return Vec::new();
        };
        let Some((silent, answer, previous)) = self.overdue(progress, now) else {
            return Vec::new();
        };
        // Joining and leaving shards get no traffic, so they do not count.
        let endpoints = &progress.endpoint_shards;
        let answered = endpoints.iter().filter(|shard| {
            let answers = progress.shards.get(shard);
            !silent.contains(shard) && answers.is_some_and(|answers| answer(answers) > previous)
        });
        let (answered, total) = (answered.count(), endpoints.len());
        if self.may_fence(endpoints, &silent, answered) {
            return self.fence_shards(gateway, silent);
        }
        let revision = progress.committed;
        match self.gateways.get_mut(gateway) {
            Some(progress) if !progress.deadlines.waiting_reported => {
                progress.deadlines.waiting_reported = true;
                vec![Effect::Report(RolloutReport::Waiting {
                    gateway: gateway.clone(),
                    revision,
                    prepared: answered,
                    total,
                })]
            }
            _ => Vec::new(),
        }
    }

    /// Whether the limits permit to fence the `silent` shards, when `answered` of a Gateway's `endpoints` have answered.
    pub(super) fn may_fence(
        &self,
        endpoints: &BTreeSet<ShardId>,
        silent: &[ShardId],
        answered: usize,
    ) -> bool {
        let total = endpoints.len();
        let fenced = endpoints.intersection(&self.fenced).count();
        let missing = silent.iter().filter(|shard| endpoints.contains(shard));
        let fits_pool = |shard: &ShardId| {
            let pool = shard.pool().range();
            let silent = silent.iter().filter(|other| pool.contains(other)).count();
            self.fenced.range(pool.clone()).count() + silent
                <= pool_limit(self.live.range(pool).count())
        };
        answered > 0
            && answered * 2 >= total
            && fenced + missing.count() <= total / 2
            && silent.iter().all(fits_pool)
    }

    pub(super) fn fence_shards(
        &mut self,
        gateway: &GatewayKey,
        silent: Vec<ShardId>,
    ) -> Vec<Effect> {
        self.fenced.extend(silent.iter().copied());
        let report = |shard| {
            let gateway = gateway.clone();
            Effect::Report(RolloutReport::Fenced { shard, gateway })
        };
        silent.into_iter().map(report).collect()
    }

    /// Shards that missed a deadline, the missing answer, and the revision that all shards had reached before.
    fn overdue(
        &self,
        progress: &Progress,
        now: Duration,
    ) -> Option<(Vec<ShardId>, Answer, Revision)> {
        let deadlines = &progress.deadlines;
        let phases: [(_, Answer, _); 2] = [
            (deadlines.prepare, |a| a.prepared, progress.active),
            (
                deadlines.acknowledge,
                |a| a.acknowledged,
                progress.propagated,
            ),
        ];
        phases.into_iter().find_map(|(deadline, answer, previous)| {
            deadline.filter(|deadline| now >= *deadline)?;
            let silent = self.silent_shards(progress, answer, previous, now);
            (!silent.is_empty()).then_some((silent, answer, previous))
        })
    }

    /// Live shards without an answer for a revision after `previous`. A shard that answered for an older revision than the
    /// newest one is not silent, unless that revision was refused.
    fn silent_shards(
        &self,
        progress: &Progress,
        answer: Answer,
        previous: Revision,
        now: Duration,
    ) -> Vec<ShardId> {
        let shards = progress.shards.iter();
        shards
            .filter(|(shard, _)| self.live.contains(shard) && !self.fenced.contains(shard))
            .filter(|(_, answers)| {
                let has_refused = answers.refused > previous
                    && answers.refused >= answers.prepared.min(progress.active);
                let has_answered = answer(answers) > previous || has_refused;
                !has_answered || answers.next_answer_by.is_some_and(|until| now >= until)
            })
            .map(|(shard, _)| *shard)
            .collect()
    }
}
