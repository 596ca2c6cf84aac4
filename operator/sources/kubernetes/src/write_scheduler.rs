//! Decides which statuses to write now and which can wait, so that a Gateway with a thousand routes is not written a
//! thousand times. [pure]

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use api::condition::Reason;
use api::{Backoff, Kind, ObjectKey, RoundRobin, TenantDirectory, TenantId};
use operator_status::Change;
use serde_json::Value;

use crate::merge::observed_generation;

/// Concurrent writes. Slow ones count too, but leave as many places to other tenants and kinds.
pub(crate) const CONCURRENCY: usize = 16;
/// Statuses selected per call. The others wait for the next call, so that urgent ones that arrive meanwhile overtake them.
const SELECTED_MAX: usize = 200;
/// Statuses that are parsed for one call. Those of 100,000 routes would need a gigabyte.
const SHORTLIST_MAX: usize = 5 * SELECTED_MAX;
/// Delays after the API server has refused the status of an object.
const REFUSAL_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// Shortest time between two writes of an object that differ only in messages, counts and the condition `shardway.dev/Degraded`.
const DETAILS_INTERVAL: Duration = Duration::from_secs(2);
/// How long a status with a pending condition waits for the final one.
const PENDING_DELAY: Duration = Duration::from_millis(500);
/// Fields whose changes are not urgent.
const DETAILS: [&str; 3] = ["message", "attachedRoutes", "lastTransitionTime"];

/// The last write of each object. Times are relative to any fixed point. Memory: O(objects with a status).
#[derive(Debug, Default)]
pub(crate) struct WriteScheduler {
    pub(crate) tenants: TenantDirectory,
    written: HashMap<ObjectKey, Write>,
    /// Since when the status of an object has had a pending condition.
    pending_since: HashMap<ObjectKey, Duration>,
    /// The number of refusals in a row, and the time of the next attempt.
    refused: HashMap<ObjectKey, (u32, Duration)>,
    /// For each object whose last write failed: the number of successful writes at its first failure.
    failing: HashMap<ObjectKey, u64>,
    /// Objects whose write continues in the background.
    slow: HashMap<ObjectKey, Lane>,
    /// Objects whose write has failed in the background. They return to the backlog.
    returned: Vec<ObjectKey>,
}

/// Writes that the same admission webhooks probably get.
type Lane = (TenantId, Option<Kind>);

#[derive(Debug)]
struct Write {
    at: Duration,
    /// Hash of the status without [`DETAILS`] and `shardway.dev/Degraded`.
    essence: u64,
    generation: Option<i64>,
}

impl WriteScheduler {
    /// Takes the candidates for [`WriteScheduler::select`] out of a backlog. Tenants take turns; within one, routes come last.
    pub(crate) fn shortlist(
        &mut self,
        backlog: &mut Vec<ObjectKey>,
        now: Duration,
    ) -> Vec<ObjectKey> {
        for object in std::mem::take(&mut self.returned) {
            if !backlog.contains(&object) {
                backlog.push(object);
            }
        }
        let is_due = |object: &mut ObjectKey| {
            self.refused.get(object).is_none_or(|(_, at)| *at <= now) && self.may_start(object, 0)
        };
        let mut due = Vec::from_iter(backlog.extract_if(.., is_due));
        if due.len() <= SHORTLIST_MAX {
            return due;
        }
        due.sort_by_cached_key(is_route);
        let mut turns = RoundRobin::default();
        for object in due {
            turns.push(self.tenants.tenant_of(&object.namespace), object);
        }
        let mut ordered = std::iter::from_fn(|| turns.pop());
        let shortlist = ordered.by_ref().take(SHORTLIST_MAX).collect();
        backlog.extend(ordered);
        shortlist
    }

    /// Keeps an object out of the shortlist for a time that grows with each refusal.
    pub(crate) fn refused(&mut self, object: &ObjectKey, now: Duration) {
        let (count, at) = self.refused.entry(object.clone()).or_default();
        *at = now + REFUSAL_BACKOFF.delay(*count);
        *count = count.saturating_add(1);
    }

    pub(crate) fn forget_all_refusals(&mut self) {
        self.refused.clear();
        self.failing.clear();
    }

    pub(crate) fn forget_refusals(&mut self, object: &ObjectKey) {
        self.refused.remove(object);
        self.failing.remove(object);
    }

    /// Records an error of the server, after `successes` writes of any objects. Returns whether it
    /// concerns only this object, because others were written since it began to fail.
    pub(crate) fn fails_alone(&mut self, object: &ObjectKey, successes: u64) -> bool {
        *self.failing.entry(object.clone()).or_insert(successes) < successes
    }

    /// Whether the write of an object can start beside the slow ones and `running` others.
    pub(crate) fn may_start(&self, object: &ObjectKey, running: usize) -> bool {
        let writes = running + self.slow.len();
        if self.slow.contains_key(object) || running >= CONCURRENCY || writes >= 2 * CONCURRENCY {
            return false;
        }
        writes < CONCURRENCY || {
            let lane = self.lane(object);
            self.slow.values().all(|slow| *slow != lane)
        }
    }

    /// Records that a write continues in the background.
    pub(crate) fn slow_write_began(&mut self, object: &ObjectKey) {
        self.slow.insert(object.clone(), self.lane(object));
    }

    pub(crate) fn slow_write_ended(&mut self, object: ObjectKey, must_repeat: bool) {
        self.slow.remove(&object);
        if must_repeat {
            self.written.remove(&object);
            self.returned.push(object);
        }
    }

    fn lane(&self, object: &ObjectKey) -> Lane {
        (self.tenants.tenant_of(&object.namespace), Kind::of(object))
    }

    /// Splits changes into those to write now, in order, and objects whose status can wait.
    ///
    /// Tenants take turns. Within a tenant, statuses of a new generation come first, and GatewayClasses and Gateways before routes: users wait for them.
    pub(crate) fn select(
        &mut self,
        changes: Vec<Change>,
        now: Duration,
    ) -> (Vec<Change>, Vec<ObjectKey>) {
        let (mut selected, mut waiting) = (Vec::new(), Vec::new());
        for change in changes {
            let Some(status) = &change.status else {
                self.pending_since.remove(&change.object);
                selected.push((true, change, None));
                continue;
            };
            if is_pending(status) {
                let object = change.object.clone();
                let since = *self.pending_since.entry(object).or_insert(now);
                if now < since + PENDING_DELAY {
                    waiting.push(change.object);
                    continue;
                }
            } else {
                self.pending_since.remove(&change.object);
            }
            let essence = essence(status);
            let generation = observed_generation(status);
            let last = self.written.get(&change.object);
            if last.is_some_and(|last| last.essence == essence && now < last.at + DETAILS_INTERVAL)
            {
                waiting.push(change.object);
                continue;
            }
            let is_new = last.is_none_or(|last| last.generation != generation);
            let write = Write {
                at: now,
                essence,
                generation,
            };
            selected.push((is_new, change, Some(write)));
        }
        selected.sort_by_key(|(is_new, change, _)| (!is_new, is_route(&change.object)));
        let mut turns = RoundRobin::default();
        for item in selected {
            turns.push(self.tenants.tenant_of(&item.1.object.namespace), item);
        }
        let mut selected: Vec<_> = std::iter::from_fn(|| turns.pop()).collect();
        let later = selected.split_off(selected.len().min(SELECTED_MAX));
        waiting.extend(later.into_iter().map(|(_, change, _)| change.object));
        let selected = selected.into_iter().map(|(_, change, write)| {
            match write {
                Some(write) => self.written.insert(change.object.clone(), write),
                None => self.written.remove(&change.object),
            };
            change
        });
        (selected.collect(), waiting)
    }

    /// Records that the last write of these objects failed, so that the next one is not delayed.
    pub(crate) fn write_failed<'o>(&mut self, objects: impl Iterator<Item = &'o ObjectKey>) {
        for object in objects {
            self.written.remove(object);
        }
    }
}

fn is_route(object: &ObjectKey) -> bool {
    Kind::of(object).is_some_and(|kind| kind.route().is_some())
}

/// Whether a condition has a reason that will soon be replaced.
fn is_pending(status: &Value) -> bool {
    match status {
        Value::Object(fields) => {
            matches!(Reason::of(status), Some(Reason::Waiting | Reason::Pending))
                || fields.values().any(is_pending)
        }
        Value::Array(items) => items.iter().any(is_pending),
        _ => false,
    }
}

/// Hash of a status without [`DETAILS`] and `shardway.dev/Degraded`.
fn essence(status: &Value) -> u64 {
    let mut hasher = DefaultHasher::new();
    hash_essence(status, &mut hasher);
    hasher.finish()
}

fn hash_essence(value: &Value, hasher: &mut DefaultHasher) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                if !DETAILS.contains(&name.as_str()) {
                    name.hash(hasher);
                    hash_essence(value, hasher);
                }
            }
        }
        Value::Array(items) => {
            // A pod whose readiness flaps changes this condition in all routes of its Service.
            let items = items
                .iter()
                .filter(|item| item["type"] != api::condition::types::DEGRADED);
            items.clone().count().hash(hasher);
            items.for_each(|item| hash_essence(item, hasher));
        }
        other => other.hash(hasher),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn change(programmed: &str, attached: u32) -> Change {
        Change {
            object: Kind::Gateway.object("team-a", "web"),
            status: Some(json!({
                "conditions": [{"type": "Programmed", "status": programmed, "message": attached.to_string()}],
                "listeners": [{"name": "http", "attachedRoutes": attached}],
            })),
        }
    }

    #[test]
    fn a_pending_status_waits_for_the_final_one_for_a_limited_time() {
        let mut scheduler = WriteScheduler::default();
        let mut selected = |reason: Reason, ms| {
            let mut change = change("False", 0);
            change.status = Some(json!({"conditions": [{"type": "Programmed", "reason": reason}]}));
            let (selected, _) = scheduler.select(vec![change], Duration::from_millis(ms));
            selected.len()
        };
        assert_eq!(selected(Reason::Pending, 0), 0);
        assert_eq!(selected(Reason::Programmed, 20), 1, "one write is enough");
        assert_eq!(selected(Reason::Pending, 1000), 0);
        assert_eq!(selected(Reason::Pending, 1600), 1);
    }

    #[test]
    fn new_generations_and_gateways_come_first_and_each_call_has_a_limit() {
        let of = |kind: Kind, name: usize, generation: i64| Change {
            object: kind.object("team-a", &name.to_string()),
            status: Some(
                json!({"conditions": [{"type": "Accepted", "observedGeneration": generation}]}),
            ),
        };
        let mut scheduler = WriteScheduler::default();
        let now = Duration::ZERO;
        let mut left: Vec<Change> = (0..500).map(|name| of(Kind::HttpRoute, name, 1)).collect();
        let mut calls = Vec::new();
        while !left.is_empty() {
            let (selected, waiting) = scheduler.select(std::mem::take(&mut left), now);
            calls.push(selected.len());
            left.extend(waiting.into_iter().map(|object| Change {
                status: of(Kind::HttpRoute, 0, 1).status,
                object,
            }));
        }
        assert_eq!(calls, [200, 200, 100]);
        let mut next = vec![of(Kind::HttpRoute, 0, 1), of(Kind::HttpRoute, 1, 2)];
        next.push(of(Kind::Gateway, 0, 1));
        let (selected, waiting) = scheduler.select(next, now);
        let names: Vec<String> = selected.iter().map(|of| of.object.to_string()).collect();
        assert_eq!(names, ["Gateway team-a/0", "HTTPRoute team-a/1"]);
        assert_eq!(waiting.len(), 1, "its status has not changed");
    }

    #[test]
    fn changes_of_counts_wait_and_changes_of_conditions_do_not() {
        let mut scheduler = WriteScheduler::default();
        let mut selected = |programmed, attached, ms| {
            let changes = vec![change(programmed, attached)];
            let (selected, _) = scheduler.select(changes, Duration::from_millis(ms));
            selected.len()
        };
        assert_eq!(selected("False", 0, 0), 1);
        assert_eq!(selected("True", 0, 10), 1, "users wait for it");
        assert_eq!(selected("True", 1, 20), 0);
        assert_eq!(selected("True", 500, 1900), 0);
        assert_eq!(selected("True", 501, 2100), 1);
        assert_eq!(selected("True", 502, 2200), 0);
    }

    #[test]
    fn missing_endpoints_are_not_urgent() {
        let degraded =
            json!({"conditions": [{"type": api::condition::types::DEGRADED, "status": "True"}]});
        assert_eq!(essence(&degraded), essence(&json!({"conditions": []})));
    }
}
