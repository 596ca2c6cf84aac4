//! What the replicas know about each other's state: its hash, and its format level.
//!
//! Followers report through the relay. The leader compares each report with its own recent hashes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use api::Revision;
use api_snapshot::{Level, SetHash};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// Revisions whose hash is kept. A follower that is further behind is not compared.
const RECENT_MAX: usize = 1000;
/// A follower can apply an entry just before its leader, so only a lasting difference counts.
const DIVERGED_AFTER: Duration = Duration::from_secs(3);
/// An older report counts as missing.
const REPORT_AGE_MAX: Duration = Duration::from_secs(5);

/// The state of one replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReplicaState {
    /// Its newest revision with the root hash there; `None` if it has none or does not report it.
    pub position: Option<(Revision, SetHash)>,
    /// The highest level that it reads.
    pub level_max: Level,
    /// The level that a program needs to open its data.
    pub stored_level: Level,
}

/// The result of [`Replicas::compare`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Comparison {
    /// Followers whose state differs from the leader's.
    pub diverged: BTreeSet<u64>,
    /// Whether they are a majority, so that the fault is probably the leader's.
    pub is_outvoted: bool,
}

/// The states of this replica and, on the leader, of the followers by their ids.
#[derive(Debug, Default)]
pub struct Replicas {
    inner: Mutex<Inner>,
    expelled: Notify,
}

#[derive(Debug, Default)]
struct Inner {
    recent: VecDeque<(Revision, SetHash)>,
    stored_level: Level,
    followers: BTreeMap<u64, Report>,
    comparison: Comparison,
    /// Diverged followers without which a majority remains.
    must_rejoin: BTreeSet<u64>,
}

#[derive(Debug)]
struct Report {
    state: ReplicaState,
    at: Instant,
    is_equal: bool,
    differs_since: Option<Instant>,
}

impl Replicas {
    /// This replica has applied an entry, or has replaced its state.
    pub fn applied(&self, revision: Revision, root_hash: SetHash) {
        let recent = &mut self.inner.lock().recent;
        if recent.len() == RECENT_MAX {
            recent.pop_front();
        }
        recent.push_back((revision, root_hash));
    }

    /// Forgets the hashes, because a snapshot replaces the state.
    pub fn forget_hashes(&self) {
        self.inner.lock().recent.clear();
    }

    /// Sets [`ReplicaState::stored_level`] of this replica.
    pub fn set_stored_level(&self, level: Level) {
        self.inner.lock().stored_level = level;
    }

    /// The state of this replica.
    pub fn own(&self) -> ReplicaState {
        let inner = self.inner.lock();
        ReplicaState {
            position: inner.recent.back().copied(),
            level_max: Level::MAX,
            stored_level: inner.stored_level,
        }
    }

    /// Stores the report of a follower. Returns whether it must join again with an empty folder.
    pub fn report(&self, id: u64, state: ReplicaState, now: Instant) -> bool {
        let mut inner = self.inner.lock();
        let oldest = inner.recent.front().map(|(revision, _)| *revision);
        let comparable = state
            .position
            .filter(|(revision, _)| oldest.is_some_and(|oldest| oldest <= *revision));
        let is_equal = comparable.is_some_and(|position| inner.recent.contains(&position));
        let since = inner
            .followers
            .get(&id)
            .and_then(|report| report.differs_since);
        let differs_since = (comparable.is_some() && !is_equal).then(|| since.unwrap_or(now));
        inner.followers.insert(
            id,
            Report {
                state,
                at: now,
                is_equal,
                differs_since,
            },
        );
        differs_since.is_some() && inner.must_rejoin.contains(&id)
    }

    /// The state of a follower that has reported recently. One that runs a release without levels never does.
    pub fn follower(&self, id: u64) -> Option<ReplicaState> {
        self.inner
            .lock()
            .followers
            .get(&id)
            .map(|report| report.state)
    }

    /// Finds the diverged followers, and drops old reports. Call it each second, with the voters if this replica leads.
    pub fn compare(&self, voters: &[u64], now: Instant) -> Comparison {
        let mut inner = self.inner.lock();
        inner
            .followers
            .retain(|_, report| now < report.at + REPORT_AGE_MAX);
        let followers = || inner.followers.iter().filter(|_| !voters.is_empty());
        let is_diverged = |report: &Report| {
            report
                .differs_since
                .is_some_and(|since| report.at >= since + DIVERGED_AFTER)
        };
        let diverged = BTreeSet::from_iter(
            followers()
                .filter(|(_, of)| is_diverged(of))
                .map(|(id, _)| *id),
        );
        let equal = 1 + followers()
            .filter(|(id, of)| of.is_equal && voters.contains(id))
            .count();
        let is_outvoted =
            2 * voters.iter().filter(|id| diverged.contains(id)).count() > voters.len();
        inner.must_rejoin.clear();
        if 2 * equal > voters.len() {
            inner.must_rejoin.clone_from(&diverged);
        }
        inner.comparison = Comparison {
            diverged,
            is_outvoted,
        };
        inner.comparison.clone()
    }

    /// The last result of [`Replicas::compare`].
    pub fn comparison(&self) -> Comparison {
        self.inner.lock().comparison.clone()
    }

    /// The leader has found that this replica has diverged.
    pub fn expel(&self) {
        self.expelled.notify_one();
    }

    /// Waits for [`Replicas::expel`]. Cancel safety: safe.
    pub async fn expelled(&self) {
        self.expelled.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(revision: u64, content: &str) -> (Revision, SetHash) {
        (Revision(revision), SetHash::of(b"", content.as_bytes()))
    }

    /// Replica 1 leads. Returns the comparison after some seconds, and the followers that must join again.
    fn check(seconds: u64, followers: &[(u64, (Revision, SetHash))]) -> (Vec<u64>, bool, Vec<u64>) {
        let (replicas, start) = (Replicas::default(), Instant::now());
        for (revision, hash) in [position(5, "a"), position(7, "b")] {
            replicas.applied(revision, hash);
        }
        let mut rejoining = BTreeSet::new();
        for now in (0..seconds).map(|second| start + Duration::from_secs(second)) {
            for (id, position) in followers {
                let state = ReplicaState {
                    position: Some(*position),
                    ..ReplicaState::default()
                };
                rejoining.extend(replicas.report(*id, state, now).then_some(*id));
            }
            replicas.compare(&[1, 2, 3], now);
        }
        let Comparison {
            diverged,
            is_outvoted,
        } = replicas.comparison();
        (
            Vec::from_iter(diverged),
            is_outvoted,
            Vec::from_iter(rejoining),
        )
    }

    #[test]
    fn a_follower_joins_again_only_if_a_majority_has_another_state() {
        let (equal, none) = ((2, position(5, "a")), (vec![], false, vec![]));
        assert_eq!(check(9, &[equal, (3, position(4, "too old"))]), none);
        for other in [position(7, "x"), position(6, "a"), position(9, "b")] {
            assert_eq!(check(3, &[equal, (3, other)]), none);
            assert_eq!(check(9, &[equal, (3, other)]), (vec![3], false, vec![3]));
            assert_eq!(check(9, &[(3, other)]), (vec![3], false, vec![]));
            assert_eq!(
                check(9, &[(2, other), (3, other)]),
                (vec![2, 3], true, vec![])
            );
        }
    }
}
