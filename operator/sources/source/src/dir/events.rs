//! File events from the kernel, and the paths that they are about.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use notify::event::{AccessKind, AccessMode, EventKind, ModifyKind};
use notify::{RecursiveMode, Watcher};
use tokio::sync::mpsc;

use super::files::is_manifest;

/// Interval of rescans, in case an event was lost.
const RESCAN: Duration = Duration::from_secs(30);
/// Interval of rescans if the kernel does not send events.
pub(super) const RESCAN_WITHOUT_EVENTS: Duration = Duration::from_millis(500);
/// Largest number of changed paths that are stored. Beyond it, the whole folder is scanned.
const PATHS_MAX: usize = 4096;

/// The file events of one folder.
pub(super) struct Events {
    /// Has one message if there are events.
    wake: mpsc::Receiver<()>,
    /// Keeps `wake` open if there is no watcher.
    _sender: mpsc::Sender<()>,
    changes: Arc<Mutex<Changes>>,
    /// Stops watching when dropped.
    _watcher: Option<notify::RecommendedWatcher>,
    /// Interval at which the folder must be scanned in addition to the events.
    pub(super) rescan: Duration,
}

/// Changes since the last scan. Paths are relative to the folder.
#[derive(Debug, Default)]
pub(super) struct Changes {
    pub(super) paths: BTreeSet<Arc<Path>>,
    /// Files that a process has written and not closed yet, also before the last scan.
    pub(super) writing: BTreeSet<Arc<Path>>,
    /// Any file can have changed.
    pub(super) is_everything: bool,
    /// The folder itself was removed or moved, so that the watch has ended.
    pub(super) is_root_gone: bool,
}

impl Events {
    /// Starts watching a folder.
    pub(super) fn watch(root: &Path) -> Self {
        let (sender, wake) = mpsc::channel(1);
        let changes = Arc::new(Mutex::new(Changes::default()));
        let (noted, below, waker) = (Arc::clone(&changes), root.to_owned(), sender.clone());
        let watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
            let mut noted = noted.lock().unwrap_or_else(PoisonError::into_inner);
            if noted.add(&below, event) {
                let _ = waker.try_send(()); // full: a message is waiting already
            }
        });
        let watcher = watcher.and_then(|mut watcher| {
            watcher.watch(root, RecursiveMode::Recursive)?;
            Ok(watcher)
        });
        match watcher {
            Ok(watcher) => Self {
                wake,
                _sender: sender,
                changes,
                _watcher: Some(watcher),
                rescan: RESCAN,
            },
            Err(error) => {
                tracing::warn!(%error, interval = ?RESCAN_WITHOUT_EVENTS, "no file events from the kernel; the folder is scanned at intervals");
                Self::none(RESCAN_WITHOUT_EVENTS)
            }
        }
    }

    /// No events, only scans at an interval.
    pub(super) fn none(rescan: Duration) -> Self {
        let (sender, wake) = mpsc::channel(1);
        Self {
            wake,
            _sender: sender,
            changes: Arc::default(),
            _watcher: None,
            rescan,
        }
    }

    /// Waits for an event.
    ///
    /// Cancel safety: safe.
    pub(super) async fn next(&mut self) {
        let _ = self.wake.recv().await; // never closed
    }

    /// The changes that the events reported.
    pub(super) fn changes(&self) -> MutexGuard<'_, Changes> {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Changes {
    /// Returns the changes, and keeps what is still true afterwards.
    pub(super) fn take(&mut self) -> Self {
        let next = Self {
            writing: self.writing.clone(),
            is_root_gone: self.is_root_gone,
            ..Self::default()
        };
        std::mem::replace(self, next)
    }

    /// Adds an event. Returns false if it is not relevant.
    fn add(&mut self, root: &Path, event: notify::Result<notify::Event>) -> bool {
        let Ok(event) = event else {
            self.is_everything = true; // events were lost
            return true;
        };
        let is_closed = event.kind == EventKind::Access(AccessKind::Close(AccessMode::Write));
        if matches!(event.kind, EventKind::Access(_)) && !is_closed {
            return false;
        }
        let is_written = matches!(event.kind, EventKind::Modify(ModifyKind::Data(_)));
        let is_removed = matches!(
            event.kind,
            EventKind::Remove(_) | EventKind::Modify(ModifyKind::Name(_))
        );
        if event.need_rescan() {
            // Events about closed files may be lost too.
            self.writing.clear();
            self.is_everything = true;
        }
        let mut is_relevant = self.is_everything;
        for path in event.paths {
            let path: Arc<Path> = path.strip_prefix(root).unwrap_or(&path).into();
            self.is_root_gone |= is_removed && path.as_os_str().is_empty();
            match Visibility::of(&path) {
                Visibility::Hidden => continue,
                Visibility::ConfigMap => self.is_everything = true,
                Visibility::Visible => {
                    if is_closed || is_removed {
                        self.writing.remove(&path);
                    } else if is_written && is_manifest(&path) {
                        self.writing.insert(Arc::clone(&path));
                    }
                    self.paths.insert(path);
                }
            }
            is_relevant = true;
        }
        if self.paths.len() > PATHS_MAX || self.writing.len() > PATHS_MAX {
            self.paths.clear();
            self.writing.clear();
            self.is_everything = true;
        }
        is_relevant
    }
}

enum Visibility {
    Visible,
    /// A file of an editor or another tool.
    Hidden,
    /// Part of a mounted ConfigMap: its files are links that lead through the link `..data`. A change of that link changes all
    /// of them.
    ConfigMap,
}

impl Visibility {
    fn of(path: &Path) -> Self {
        for name in path {
            let name = name.as_encoded_bytes();
            if name.starts_with(b"..") {
                return Self::ConfigMap;
            }
            if name.starts_with(b".") {
                return Self::Hidden;
            }
        }
        Self::Visible
    }
}
