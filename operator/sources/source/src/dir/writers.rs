//! Files that a process is still writing, as in `helm template . > app.yaml`. Their start would delete the other objects, and can
//! contain a route without its filters.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::files::Stamp;

/// Interval at which such a file is checked: its end gives no event if it is behind a link.
const CHECK_AGAIN: Duration = Duration::from_millis(500);
/// Time after the last write for which an event alone is believed. Setting the time of a file gives the same event, and no process closes it.
const EVENT_ALONE_MAX: Duration = Duration::from_secs(1);
/// Time after the last write at which a file is read although it is open. An empty file waits as long as its writer is visible.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// What indicates that a process is writing a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Evidence {
    /// Events cover the file, and report no writer.
    None,
    /// Events may not cover the file.
    Possible,
    /// An event has reported a write, and none its end.
    Event,
}

/// The files that are not read yet because of their writers. Bounded by the number of files.
#[derive(Debug, Default)]
pub(super) struct Writers {
    waiting: BTreeMap<Arc<Path>, Waiting>,
    /// The result of [`open_for_writing`] during one check of the folder.
    open: Option<BTreeSet<PathBuf>>,
}

#[derive(Debug)]
struct Waiting {
    stamp: Stamp,
    written_at: Instant,
    check_at: Instant,
    has_event: bool,
}

impl Writers {
    /// Whether a changed file must not be read yet.
    pub(super) fn must_wait(
        &mut self,
        root: &Path,
        path: &Arc<Path>,
        stamp: Stamp,
        evidence: Evidence,
    ) -> bool {
        let (now, before) = (Instant::now(), self.waiting.remove(path));
        let lacks_events = before.as_ref().is_some_and(|before| !before.has_event);
        if evidence == Evidence::None && !lacks_events {
            return false;
        }
        let unchanged = before.filter(|before| before.stamp == stamp);
        let written_at = unchanged.map_or(now, |before| before.written_at);
        let (pause, is_empty) = (now - written_at, stamp.size == 0);
        let has_event = evidence == Evidence::Event;
        // A writer outside this container, or of another user, is not visible.
        let event_max = if is_empty { PAUSE_MAX } else { EVENT_ALONE_MAX };
        let must_wait = has_event && pause < event_max
            || (is_empty || pause < PAUSE_MAX) && self.is_open(&root.join(path));
        if must_wait {
            let waiting = Waiting {
                stamp,
                written_at,
                check_at: now + CHECK_AGAIN,
                has_event,
            };
            self.waiting.insert(Arc::clone(path), waiting);
        }
        must_wait
    }

    fn is_open(&mut self, path: &Path) -> bool {
        let open = self.open.get_or_insert_with(open_for_writing);
        fs::canonicalize(path).is_ok_and(|path| open.contains(&path))
    }

    /// Must be called after each check of the folder.
    pub(super) fn end_check(&mut self) {
        self.open = None;
    }

    pub(super) fn remove(&mut self, path: &Path) {
        self.waiting.remove(path);
    }

    pub(super) fn retain(&mut self, exists: impl Fn(&Path) -> bool) {
        self.waiting.retain(|path, _| exists(path));
    }

    /// The time at which the next file must be checked again.
    pub(super) fn next(&self) -> Option<Instant> {
        self.waiting.values().map(|waiting| waiting.check_at).min()
    }

    /// Files that must be checked again now.
    pub(super) fn due(&self) -> Vec<Arc<Path>> {
        let now = Instant::now();
        let due = self.waiting.iter().filter(|(_, of)| of.check_at <= now);
        due.map(|(path, _)| Arc::clone(path)).collect()
    }
}

/// The files that visible processes have open for writing. Cost: O(their file descriptors).
///
/// Source: proc_pid_fd(5): the permissions of a link show the access mode.
fn open_for_writing() -> BTreeSet<PathBuf> {
    let entries = |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten();
    let is_process = |entry: &fs::DirEntry| {
        entry
            .file_name()
            .as_encoded_bytes()
            .iter()
            .all(u8::is_ascii_digit)
    };
    let is_writable = |link: &fs::DirEntry| {
        link.metadata()
            .is_ok_and(|meta| meta.permissions().mode() & 0o200 != 0)
    };
    let processes = entries(Path::new("/proc")).filter(is_process);
    let links = processes.flat_map(|process| entries(&process.path().join("fd")));
    let targets = links
        .filter(is_writable)
        .filter_map(|link| fs::read_link(link.path()).ok());
    targets.filter(|target| target.is_absolute()).collect()
}
