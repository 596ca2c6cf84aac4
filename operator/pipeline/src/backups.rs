//! The backups that reach the pipeline.

use std::path::PathBuf;

use api_snapshot::backup::Backup;
use tokio::sync::{mpsc, oneshot};

/// Where backups come from.
#[derive(Debug)]
pub struct Backups {
    /// The file in which a recovery has left the state of the lost cluster, if it exists.
    pub recovered: PathBuf,
    /// Whether a new history waits for a request, unless that file exists.
    pub is_awaited: bool,
    /// Backups of users.
    pub requests: mpsc::Receiver<RestoreRequest>,
}

/// A backup of this installation, and the receiver of the result: `Err` has the reason why nothing was restored.
pub type RestoreRequest = (Backup, oneshot::Sender<Result<(), String>>);
