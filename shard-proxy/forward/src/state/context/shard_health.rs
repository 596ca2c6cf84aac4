//! What a worker has learned about the shards to which it passes connections on. [pure]

use std::cell::RefCell;
use std::time::{Duration, Instant};

use api::ShardId;
use foldhash::HashMap;

/// Time for which a shard that was slow, failed or drains is tried last.
const AVOIDED_FOR: Duration = Duration::from_secs(3);
/// Attempts that can wait for a shard whose last attempt has timed out.
const WAITING_MAX: u32 = 32;

/// Bound: the shards that have been in the fact `Peers`.
#[derive(Default)]
pub(crate) struct ShardHealth(RefCell<HashMap<ShardId, Health>>);

#[derive(Default)]
struct Health {
    avoided_until: Option<Instant>,
    has_timed_out: bool,
    is_in_other_zone: bool,
    waiting: u32,
}

/// An attempt that waits for a shard, until it is dropped.
pub(crate) struct Waiting<'a>(&'a ShardHealth, ShardId);

impl ShardHealth {
    /// Sorts shards for one connection: those of this zone, then the others, then the avoided
    /// ones. The order within each group is random.
    pub(crate) fn sort(&self, shards: &mut [ShardId], now: Instant, random: impl Fn() -> u64) {
        let mut all = self.0.borrow_mut();
        shards.sort_by_cached_key(|shard| {
            let rank = all.get(shard).map_or((false, false), |health| {
                (health.avoided_until > Some(now), health.is_in_other_zone)
            });
            (rank, random())
        });
        // One connection finds out whether the shard has recovered. The others need not wait.
        if let Some(health) = shards.first().and_then(|shard| all.get_mut(shard))
            && health.avoided_until.is_some()
        {
            health.avoided_until = Some(now + AVOIDED_FOR);
        }
    }

    /// Whether a shard has accepted no hop since it was slow, failed or drained.
    pub(crate) fn is_avoided(&self, shard: ShardId) -> bool {
        self.change(shard, |health| health.avoided_until.is_some())
    }

    /// Begins an attempt. `None` if the shard hangs, and too many attempts wait for it already.
    pub(crate) fn begin(&self, shard: ShardId) -> Option<Waiting<'_>> {
        self.change(shard, |health| {
            let has_room = !health.has_timed_out || health.waiting < WAITING_MAX;
            health.waiting += u32::from(has_room);
            has_room.then(|| Waiting(self, shard))
        })
    }

    pub(crate) fn avoid(&self, shard: ShardId, now: Instant) {
        self.change(shard, |health| {
            health.avoided_until = Some(now + AVOIDED_FOR);
        });
    }

    pub(crate) fn timed_out(&self, shard: ShardId) {
        self.change(shard, |health| health.has_timed_out = true);
    }

    pub(crate) fn accepted(&self, shard: ShardId, is_in_other_zone: bool) {
        self.change(shard, |health| {
            *health = Health {
                avoided_until: None,
                has_timed_out: false,
                is_in_other_zone,
                waiting: health.waiting,
            };
        });
    }

    fn change<T>(&self, shard: ShardId, change: impl FnOnce(&mut Health) -> T) -> T {
        change(self.0.borrow_mut().entry(shard).or_default())
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.change(self.1, |health| health.waiting -= 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_own_zone_is_first_and_one_connection_probes_an_avoided_shard() {
        let (health, start) = (ShardHealth::default(), Instant::now());
        let order = |now| {
            let mut shards = [0, 1, 2].map(ShardId);
            health.sort(&mut shards, now, || 0);
            shards.map(|shard| shard.0)
        };
        health.avoid(ShardId(0), start);
        health.accepted(ShardId(1), true);
        assert_eq!(order(start), [2, 1, 0]);
        assert_eq!(order(start + AVOIDED_FOR), [0, 2, 1]);
        assert_eq!(order(start + AVOIDED_FOR), [2, 1, 0]);
        health.accepted(ShardId(0), false);
        assert_eq!(order(start + AVOIDED_FOR), [0, 2, 1]);
    }

    #[test]
    fn few_attempts_wait_for_a_shard_that_hangs() {
        let (health, shard) = (ShardHealth::default(), ShardId(0));
        let waiting = || -> Vec<_> { (0..100).filter_map(|_| health.begin(shard)).collect() };
        assert_eq!(waiting().len(), 100);
        health.timed_out(shard);
        assert_eq!(waiting().len(), WAITING_MAX as usize);
        health.accepted(shard, false);
        assert_eq!(waiting().len(), 100);
    }
}
