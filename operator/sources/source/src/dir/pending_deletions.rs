//! Files that are missing or empty, but whose deletion is not confirmed yet: some editors remove or truncate a file before they
//! write the new version.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

/// Time for which a file must be missing or empty before its objects are deleted. A premature deletion would stop the traffic
/// of their routes and give them new uids.
const CONFIRM_AFTER: Duration = Duration::from_millis(100);

/// These files, with the time at which their deletion is confirmed. Bounded by the number of files.
#[derive(Debug)]
pub(super) struct PendingDeletions {
    confirm_at: BTreeMap<Arc<Path>, Instant>,
    pub(super) confirm_after: Duration,
}

impl Default for PendingDeletions {
    fn default() -> Self {
        Self {
            confirm_at: BTreeMap::new(),
            confirm_after: CONFIRM_AFTER,
        }
    }
}

impl PendingDeletions {
    /// Whether the deletion of a file is confirmed. If so, it is no longer pending.
    ///
    /// Must be called each time that the file is found missing or empty.
    pub(super) fn is_confirmed(&mut self, path: &Arc<Path>) -> bool {
        let now = Instant::now();
        match self.confirm_at.get(path) {
            Some(at) if *at <= now => {
                self.confirm_at.remove(path);
                true
            }
            Some(_) => false,
            None => {
                let at = now + self.confirm_after;
                self.confirm_at.insert(Arc::clone(path), at);
                false
            }
        }
    }

    /// The file has content again.
    pub(super) fn cancel(&mut self, path: &Path) {
        self.confirm_at.remove(path);
    }

    pub(super) fn cancel_all(&mut self) {
        self.confirm_at.clear();
    }

    pub(super) fn contains(&self, path: &Path) -> bool {
        self.confirm_at.contains_key(path)
    }

    /// The time at which the next file must be checked again.
    pub(super) fn next(&self) -> Option<Instant> {
        self.confirm_at.values().min().copied()
    }

    /// Files that must be checked again now.
    pub(super) fn due(&self) -> Vec<Arc<Path>> {
        let now = Instant::now();
        let due = self.confirm_at.iter().filter(|(_, at)| **at <= now);
        due.map(|(path, _)| Arc::clone(path)).collect()
    }
}
