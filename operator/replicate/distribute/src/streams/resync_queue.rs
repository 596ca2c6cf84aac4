//! Gateways and facts to send completely, with the time when they are due. [pure]
//!
//! A shard that repeats a request soon after the answer would get the same answer again. The delay doubles each time.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use api::{Backoff, GatewayKey, ShardId};

/// Delay between two answers to the same request.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(10));
/// The back-off of a request is reset after this time without the request.
const RESET_AFTER: Duration = Duration::from_secs(30);

/// One Gateway of a shard, or (`None`) all its facts.
pub(crate) type Resync = (ShardId, Option<GatewayKey>);

/// The queue. Bounded by the Gateways that are placed on connected shards.
#[derive(Debug, Default)]
pub(crate) struct ResyncQueue {
    due: BTreeMap<Resync, Duration>,
    requests: HashMap<Resync, Request>,
}

/// The last request of a kind.
#[derive(Debug)]
struct Request {
    answered_at: Duration,
    /// Requests since the last reset, without the first.
    repeated: u32,
}

impl ResyncQueue {
    /// Adds an item without a delay, on behalf of the operator.
    pub(crate) fn add(&mut self, resync: Resync, now: Duration) {
        self.due.insert(resync, now);
    }

    /// Adds an item on request of a shard. Returns whether it is delayed.
    pub(crate) fn request(&mut self, resync: Resync, now: Duration) -> bool {
        if self.due.contains_key(&resync) {
            return false; // it is in the queue already
        }
        let at = match self.requests.get_mut(&resync) {
            Some(request) if now < request.answered_at + RESET_AFTER => {
                let at = now.max(request.answered_at + BACKOFF.delay(request.repeated));
                request.repeated = request.repeated.saturating_add(1);
                request.answered_at = at;
                at
            }
            _ => {
                let request = Request {
                    answered_at: now,
                    repeated: 0,
                };
                self.requests.insert(resync.clone(), request);
                now
            }
        };
        self.due.insert(resync, at);
        at > now
    }

    /// Whether an item waits. Until it is sent, the shard must not receive deltas that build on it.
    pub(crate) fn contains(&self, shard: ShardId, gateway: Option<&GatewayKey>) -> bool {
        !self.due.is_empty() && self.due.contains_key(&(shard, gateway.cloned()))
    }

    /// If the facts of a shard wait, adds the Gateway after them, because a delta can refer to these facts. Returns whether it
    /// did.
    pub(crate) fn defer_to_facts(&mut self, shard: ShardId, gateway: &GatewayKey) -> bool {
        let Some(facts_at) = self.due.get(&(shard, None)).copied() else {
            return false;
        };
        let at = self.due.entry((shard, Some(gateway.clone())));
        let at = at.or_insert(facts_at);
        *at = facts_at.max(*at);
        true
    }

    /// Whether an item is due.
    pub(crate) fn is_due(&self, now: Duration) -> bool {
        self.due.values().any(|at| *at <= now)
    }

    /// Whether no item waits.
    pub(crate) fn is_empty(&self) -> bool {
        self.due.is_empty()
    }

    /// Takes the items that are due. The facts of a shard come before its Gateways.
    pub(crate) fn take(&mut self, now: Duration) -> Vec<Resync> {
        let later = self.due.iter().filter(|(_, at)| **at > now);
        let facts = later.filter(|((_, gateway), _)| gateway.is_none());
        let without_facts: Vec<ShardId> = facts.map(|((shard, _), _)| *shard).collect();
        let due = self.due.extract_if(.., |(shard, _), at| {
            *at <= now && !without_facts.contains(shard)
        });
        due.map(|(resync, _)| resync).collect()
    }

    /// Removes a Gateway that is no longer placed on a shard.
    pub(crate) fn remove(&mut self, shard: ShardId, gateway: &GatewayKey) {
        let resync = (shard, Some(gateway.clone()));
        self.due.remove(&resync);
        self.requests.remove(&resync);
    }

    /// Removes all items of a shard: its next stream begins with the complete difference.
    pub(crate) fn disconnected(&mut self, shard: ShardId) {
        self.due.retain(|(of, _), _| *of != shard);
        self.requests.retain(|(of, _), _| *of != shard);
    }

    /// Removes requests whose back-off is reset.
    pub(crate) fn remove_old(&mut self, now: Duration) {
        self.requests
            .retain(|_, request| now < request.answered_at + RESET_AFTER);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn repeated_requests_are_delayed_more_each_time_until_they_stop() {
        let mut queue = ResyncQueue::default();
        let resync = (ShardId(0), Some(GatewayKey::new("team-a", "web")));
        let mut now = MS * 1000;
        assert!(!queue.request(resync.clone(), now));
        assert_eq!(queue.take(now), vec![resync.clone()]);
        let mut delays = Vec::new();
        for _ in 0..9 {
            assert!(queue.request(resync.clone(), now));
            assert!(!queue.request(resync.clone(), now), "it is in the queue");
            let requested = now;
            while queue.take(now).is_empty() {
                now += MS * 50;
            }
            delays.push((now - requested).as_millis());
        }
        assert_eq!(
            delays,
            [100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000]
        );
        now += RESET_AFTER;
        assert!(!queue.request(resync.clone(), now));
        queue.disconnected(ShardId(0));
        assert!(!queue.is_due(now));
        assert!(!queue.request(resync, now), "a new stream has no back-off");
    }
}
