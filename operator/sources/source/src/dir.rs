//! Watches a folder of manifests: file events make it fast, and regular scans make it reliable.

mod events;
mod files;
mod load;
mod pending_deletions;
mod scanner;
mod writers;

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use api_atomic_file::{Access, Durability, Options, Temporary};
use operator_objects::spec::Event;
use operator_objects::{Batch, Problem};
use tokio::time::Instant;

use self::events::{Events, RESCAN_WITHOUT_EVENTS};
pub use self::load::{Manifests, OpenError, load_folder};
use self::scanner::Scanner;
use crate::folder::Folder;
use crate::placeholders::{ADDITIONS_FILE, Additions, EARLIER_ADDITIONS_FILE, Placeholders};
use crate::records::{self, ObjectRecords, Records};

/// A change of a single file is processed at once if the last batch is older than this. Otherwise it is part of a burst.
const SINGLE_AFTER: Duration = Duration::from_millis(1);
/// A burst ends after this time without events ...
const QUIET: Duration = Duration::from_millis(2);
/// ... or this long after its first event.
const BURST_MAX: Duration = Duration::from_millis(50);
/// Interval at which the source asks whether the thread for a large file has finished.
const DECODING_CHECK: Duration = Duration::from_millis(5);
/// Interval at which the folder's path is checked: it can contain symbolic links that change.
const ROOT_CHECK: Duration = Duration::from_secs(1);
/// The same interval while the folder is missing.
const MISSING_ROOT_CHECK: Duration = Duration::from_millis(50);

/// A watched folder of manifests.
pub struct DirSource {
    /// The path as configured; it can contain symbolic links.
    path: PathBuf,
    /// Device and inode of the folder that is watched.
    root_id: Option<(u64, u64)>,
    root_check_at: Instant,
    events: Events,
    scanner: Scanner,
    /// Time of the last regular scan.
    scanned_at: Instant,
    /// Time of the last check of single files.
    checked_at: Instant,
    /// Shortest time between regular scans.
    scan_pause_min: Duration,
    /// Problems in the last batch.
    reported: Vec<Problem>,
    /// Time of the first event that is not processed yet. A field, so that a cancelled call of `next` does not lose it.
    event_at: Option<Instant>,
    /// Time of the last event, for the same reason.
    last_event_at: Instant,
    /// Time of the last batch.
    batch_at: Option<Instant>,
    additions_file: PathBuf,
    /// The content of that file.
    additions: Option<Additions>,
}

impl DirSource {
    /// Opens a folder. Saves the records of its objects in the folder `data`.
    ///
    /// # Errors
    /// [`OpenError`] if the folder cannot be listed.
    pub fn open(path: &Path, data: &Path) -> Result<Self, OpenError> {
        let root = fs::canonicalize(path);
        let root = root.map_err(|error| OpenError::new(path, error))?;
        fs::read_dir(&root).map_err(|error| OpenError::new(path, error))?;
        let events = Events::watch(&root);
        let folder = Folder::new(Records::open(records::path(data)));
        Ok(Self {
            path: path.to_owned(),
            root_id: id(&root),
            root_check_at: Instant::now() + ROOT_CHECK,
            scanned_at: Instant::now(),
            checked_at: Instant::now(),
            scan_pause_min: RESCAN_WITHOUT_EVENTS,
            events,
            scanner: Scanner::new(root, folder),
            reported: Vec::new(),
            event_at: None,
            last_event_at: Instant::now(),
            batch_at: None,
            additions_file: data.join(ADDITIONS_FILE),
            additions: None,
        })
    }

    /// Completes the manifests with placeholders and with echo backends on `echo_port`, and lists both in [`ADDITIONS_FILE`].
    /// With `is_loopback_only`, other addresses of Gateways are ignored. Each of the
    /// `separate_classes` of Ingresses gets its own address, and an Ingress counts as a reference
    /// to the `default_certificates`.
    pub fn add_placeholders(
        &mut self,
        echo_port: u16,
        is_loopback_only: bool,
        separate_classes: Vec<String>,
        default_certificates: Vec<api::ObjectKey>,
    ) {
        let mut placeholders = Placeholders::new(echo_port, is_loopback_only);
        placeholders.separate_classes = separate_classes;
        placeholders.default_certificates = default_certificates;
        let earlier = fs::read(self.additions_file.with_file_name(EARLIER_ADDITIONS_FILE));
        if let Ok(earlier) = serde_json::from_slice(&earlier.unwrap_or_default()) {
            placeholders.continue_from(&earlier);
        }
        self.scanner.folder.placeholders = Some(placeholders);
    }

    /// The folder's path as configured.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The records of all objects. The source keeps them up to date.
    pub fn records(&self) -> ObjectRecords {
        self.scanner.folder.records.shared()
    }

    /// All problems that exist now.
    pub fn problems(&self) -> Vec<Problem> {
        self.scanner.folder.problems()
    }

    /// As [`DirSource::read_all`], with all events in the result.
    pub fn initial(&mut self) -> Batch {
        let mut events = Vec::new();
        let mut batch = self.read_all(|of_file| events.extend(of_file));
        batch.changed.extend(events.iter().map(Event::key));
        batch.events.splice(..0, events);
        batch
    }

    /// Reads all files, and passes their events to `load`, file by file. The result has the remaining events. Removes the records of objects
    /// that were deleted before the start.
    pub fn read_all(&mut self, load: impl FnMut(Vec<Event>)) -> Batch {
        let writing = self.events.changes().writing.clone();
        let batch = self.scanner.read_all(&writing, load);
        self.scanned_at = Instant::now();
        self.reported.clone_from(&batch.problems);
        self.scanner.folder.remove_old_records();
        self.save();
        batch
    }

    /// Waits for changes. The returned batch has an event or another list of problems than the last one.
    ///
    /// Cancel safety: safe; the next call returns the changes.
    pub async fn next(&mut self) -> Batch {
        loop {
            let check_at = self.scan_at().min(self.root_check_at);
            let scanner = &self.scanner;
            let decoding_check_at = scanner
                .folder
                .is_decoding()
                .then_some(self.checked_at + DECODING_CHECK);
            let waiting = [
                scanner.deletions.next(),
                scanner.writers.next(),
                decoding_check_at,
            ];
            let file_at = waiting.into_iter().flatten().min();
            let check_at = file_at.map_or(check_at, |at| at.min(check_at));
            if self.event_at.is_none()
                && let Ok(()) = tokio::time::timeout_at(check_at, self.events.next()).await
            {
                self.last_event_at = Instant::now();
                self.event_at = Some(self.last_event_at);
            }
            let batch = if let Some(first) = self.event_at {
                if !self.is_single_change() {
                    self.burst_end(first).await;
                }
                self.event_at = None;
                self.check()
            } else if self.follow_path() || Instant::now() >= self.scan_at() {
                self.scan()
            } else if file_at.is_some_and(|at| at <= Instant::now()) {
                self.check()
            } else {
                continue;
            };
            if !batch.events.is_empty() || batch.problems != self.reported {
                self.reported.clone_from(&batch.problems);
                self.save();
                self.batch_at = Some(Instant::now());
                return batch;
            }
        }
    }

    fn scan_at(&self) -> Instant {
        let pause = self
            .scanner
            .pause
            .map_or(Duration::MAX, |pause| pause.max(self.scan_pause_min));
        self.scanned_at + pause.min(self.events.rescan)
    }

    fn scan(&mut self) -> Batch {
        let writing = self.events.changes().writing.clone();
        let batch = self.scanner.scan(&writing);
        self.scanned_at = Instant::now();
        batch
    }

    fn check(&mut self) -> Batch {
        let changes = self.events.changes().take();
        if changes.is_root_gone {
            self.root_check_at = Instant::now();
        }
        let batch = self.scanner.check(changes);
        self.checked_at = Instant::now();
        batch
    }

    /// Whether one file has changed, and not shortly after the last change.
    fn is_single_change(&self) -> bool {
        let changes = self.events.changes();
        changes.paths.len() <= 1 && self.batch_at.is_none_or(|at| at.elapsed() >= SINGLE_AFTER)
    }

    /// Waits until a burst of events ends. `first` is the time of the first event.
    ///
    /// It ends at the same time also if a busy caller cancels each wait.
    async fn burst_end(&mut self, first: Instant) {
        while first.elapsed() < BURST_MAX {
            if tokio::time::timeout_at(self.last_event_at + QUIET, self.events.next())
                .await
                .is_err()
            {
                return;
            }
            self.last_event_at = Instant::now();
        }
    }

    /// Watches another folder if the configured path leads to another one now. Returns whether it does.
    ///
    /// If the path does not exist, the old folder stays: the path may be about to be created again.
    fn follow_path(&mut self) -> bool {
        if Instant::now() < self.root_check_at {
            return false;
        }
        let Ok(root) = fs::canonicalize(&self.path) else {
            self.root_check_at = Instant::now() + MISSING_ROOT_CHECK;
            return false;
        };
        self.root_check_at = Instant::now() + ROOT_CHECK;
        let root_id = id(&root);
        let is_watched = !self.events.changes().is_root_gone;
        if is_watched && root == self.scanner.root() && root_id == self.root_id {
            return false;
        }
        tracing::info!(folder = %root.display(), "the path leads to another folder now");
        self.events = Events::watch(&root);
        self.root_id = root_id;
        self.scanner.set_root(root);
        true
    }

    fn save(&mut self) {
        if let Err(error) = self.scanner.folder.records.save() {
            tracing::error!(error = %error, "records of objects are not saved");
        }
        if let Err(error) = self.save_additions() {
            tracing::error!(error = %error, "the list of placeholders is not saved");
        }
    }

    fn save_additions(&mut self) -> std::io::Result<()> {
        let additions = self
            .scanner
            .folder
            .placeholders
            .as_ref()
            .map(Placeholders::additions);
        if additions == self.additions {
            return Ok(());
        }
        let options = Options {
            temporary: Temporary::RemoveIfPresent(self.additions_file.with_extension("new")),
            access: Access::Umask,
            durability: Durability::Unsynced,
        };
        let json = serde_json::to_vec(&additions)?;
        api_atomic_file::replace(&self.additions_file, &json, options)?;
        // Do not remove: this line wakes `shardway up`, which then starts the echo backends before shards serve their routes.
        tracing::info!("placeholders and echo backends changed");
        self.additions = additions;
        Ok(())
    }
}

/// Device and inode of a folder. A folder that was removed and created again can get the same ones.
fn id(path: &Path) -> Option<(u64, u64)> {
    fs::metadata(path).ok().map(|meta| (meta.dev(), meta.ino()))
}

#[cfg(test)]
mod tests;
