//! The writes that keep failing, for statuses and Events. [pure]

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use api::condition::Reason;
use k8s_openapi::api::core::v1::ObjectReference;

use crate::observed::Problem;
use crate::requests::Failure;

/// Time after which a failure that is not a refusal is reported. A retry ends most conflicts and
/// lost connections sooner, and they would only make statuses flap.
const REPORT_AFTER: Duration = Duration::from_secs(1);
/// Longest message. It is the limit of an Event's note.
const MESSAGE_BYTES_MAX: usize = 1024;

/// A failed write that the status of the ShardPool reports.
#[derive(Debug, Clone, PartialEq)]
pub struct FailedWrite {
    /// The object, and the message of the API server.
    pub(crate) message: String,
    /// An object that gets the Event too, because its owner may not see the ShardPool.
    pub(crate) owner: Option<ObjectReference>,
}

impl FailedWrite {
    /// Creates a failed write whose Event only the ShardPool gets.
    pub(crate) fn new(message: &str) -> Self {
        Self {
            message: message.to_owned(),
            owner: None,
        }
    }
}

/// The writes whose last attempt has failed. Bound: the objects that the owner writes.
#[derive(Debug)]
pub(crate) struct Failures<K>(BTreeMap<K, Failing>);

#[derive(Debug)]
struct Failing {
    /// Start of the first failed attempt.
    since: Instant,
    /// End of the last failed attempt.
    last_at: Instant,
    /// `None` until the failure is reported.
    problem: Option<Problem>,
}

impl<K> Default for Failures<K> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<K: Ord> Failures<K> {
    /// Records an attempt that has lasted from `began` to `now`. Returns whether it is reported.
    pub(crate) fn record(
        &mut self,
        key: K,
        failure: &Failure,
        began: Instant,
        now: Instant,
    ) -> bool {
        let failing = self.0.entry(key).or_insert(Failing {
            since: began,
            last_at: now,
            problem: None,
        });
        failing.last_at = now;
        let has_lasted = now >= failing.since + REPORT_AFTER;
        if failure.refusal.is_some() || has_lasted || failing.problem.is_some() {
            let end = failure.error.floor_char_boundary(MESSAGE_BYTES_MAX);
            failing.problem = Some(Problem {
                reason: failure.refusal.unwrap_or(Reason::WriteFailed),
                message: failure.error[..end].to_owned(),
            });
        }
        failing.problem.is_some()
    }

    /// Forgets a write that has succeeded or is no longer needed. Returns whether it had failed.
    pub(crate) fn remove(&mut self, key: &K) -> bool {
        self.0.remove(key).is_some()
    }

    pub(crate) fn retain(&mut self, keep: impl Fn(&K) -> bool) {
        self.0.retain(|key, _| keep(key));
    }

    /// Forgets the writes that were not tried again for this time.
    pub(crate) fn expire(&mut self, after: Duration, now: Instant) {
        self.0.retain(|_, failing| now < failing.last_at + after);
    }

    /// Whether the last attempt has failed, also if that is not reported yet.
    pub(crate) fn contains(&self, key: &K) -> bool {
        self.0.contains_key(key)
    }

    /// Returns the reported failure of a write.
    pub(crate) fn problem(&self, key: &K) -> Option<&Problem> {
        self.0.get(key)?.problem.as_ref()
    }

    /// Returns all reported failures.
    pub(crate) fn problems(&self) -> impl Iterator<Item = (&K, &Problem)> {
        let all = self.0.iter();
        all.filter_map(|(key, failing)| Some((key, failing.problem.as_ref()?)))
    }
}
