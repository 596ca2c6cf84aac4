//! The backups that reach the pipeline.

use std::path::PathBuf;

use api_snapshot::Epoch;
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

impl Backups {
    /// Removes the recovered state when the next history has begun: a later loss must not bring it back. A file of the `current` history
    /// stays, because this process has just written it for its successor.
    pub(crate) fn remove_recovered_unless_needed(&self, current: Epoch) {
        if current != Epoch::NONE
            && let Ok(bytes) = std::fs::read(&self.recovered)
            && !Backup::from_bytes(&bytes).is_ok_and(|saved| saved.epoch == current)
        {
            let _ = std::fs::remove_file(&self.recovered);
        }
    }
}

/// A backup of this installation, and the receiver of the result: `Err` has the reason why nothing was restored.
pub type RestoreRequest = (Backup, oneshot::Sender<Result<(), String>>);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recovered_state_stays_until_the_next_history_has_begun() -> std::io::Result<()> {
        let folder = tempfile::tempdir()?;
        let backups = Backups {
            recovered: folder.path().join("recovered"),
            is_awaited: false,
            requests: mpsc::channel(1).1,
        };
        let saved = Backup {
            epoch: Epoch(7),
            ..Backup::default()
        };
        std::fs::write(&backups.recovered, saved.to_bytes())?;
        for (current, stays) in [(Epoch(7), true), (Epoch::NONE, true), (Epoch(8), false)] {
            backups.remove_recovered_unless_needed(current);
            assert_eq!(backups.recovered.exists(), stays, "{current:?}");
        }
        Ok(())
    }
}
