//! Decides which shards can have Gateways.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::ShardId;

use crate::{ShardReports, has_gap};

/// A shard without a report for this long is lost, and its Gateways move. A restart or an update of a pod is faster.
const LOST_AFTER: Duration = Duration::from_secs(120);
/// How long a new shard waits for the other new ones. If they joined one by one, many Gateways would move twice.
const JOIN_WAIT: Duration = Duration::from_secs(2);

/// Since when shards have been silent, and since when new ones have been waiting.
#[derive(Debug, Default)]
pub(crate) struct Presence {
    silent_since: BTreeMap<ShardId, Duration>,
    /// Shards that do not count as capacity until they report again.
    pub(crate) lost: BTreeSet<ShardId>,
    waiting_since: Option<Duration>,
    last_call: Duration,
}

impl Presence {
    /// The shards of `wanted` that can have Gateways. `usable` are those that could until now. Never empty.
    pub(crate) fn usable(
        &mut self,
        now: Duration,
        wanted: &BTreeSet<ShardId>,
        usable: &BTreeSet<ShardId>,
        reports: &ShardReports,
    ) -> BTreeSet<ShardId> {
        let is_silent = |shard: &ShardId| !reports.contains_key(shard);
        let mut next = wanted & usable;
        // If most shards are silent, the operator is probably the one that is cut off.
        let is_cut_off = 2 * next.iter().filter(|shard| is_silent(shard)).count() > next.len();
        let has_gap = has_gap(&mut self.last_call, now);
        self.silent_since.retain(|shard, _| {
            is_silent(shard) && wanted.contains(shard) && !is_cut_off && !has_gap
        });
        self.lost
            .retain(|shard| is_silent(shard) && wanted.contains(shard));
        // Shards after the last usable one have not started yet. More pods would wait for the same nodes.
        for shard in wanted
            .iter()
            .filter(|shard| is_silent(shard) && Some(*shard) <= usable.last())
        {
            if now >= *self.silent_since.entry(*shard).or_insert(now) + LOST_AFTER {
                self.lost.insert(*shard);
                next.remove(shard);
            }
        }

        let (starting, started): (Vec<ShardId>, Vec<ShardId>) = wanted
            .difference(usable)
            .partition(|shard| is_silent(shard));
        self.waiting_since = (!started.is_empty()).then(|| self.waiting_since.unwrap_or(now));
        if starting.is_empty()
            || self
                .waiting_since
                .is_some_and(|since| now >= since + JOIN_WAIT)
        {
            next.extend(started);
        }
        if next.is_empty() {
            usable.clone()
        } else {
            next
        }
    }
}
