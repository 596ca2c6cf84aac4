//! The target of the last write from each directory, in a file below `XDG_STATE_HOME`.
//!
//! One entry for all directories would cause a question at each change between a terminal with `up` and one with a cluster.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

use api_atomic_file::{Access, Durability, Options, Temporary};
use serde::{Deserialize, Serialize};

/// Beyond it, the directory with the oldest write is forgotten.
const DIRECTORIES_MAX: usize = 100;

/// The newest write is last.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct LastWrites(Vec<LastWrite>);

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LastWrite {
    pub(super) directory: String,
    pub(super) target: String,
    /// See [`crate::up::stopped_runs`].
    pub(super) stopped_ups: Vec<String>,
}

impl LastWrites {
    /// A missing or damaged file is empty.
    pub(super) fn read() -> Self {
        let bytes = path().and_then(|path| fs::read(path).ok());
        serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default()
    }

    /// The last write from this directory, or else from any: the context of a kubeconfig changes for all directories at once.
    pub(super) fn last(&self, directory: &str) -> Option<&LastWrite> {
        let own = self.0.iter().find(|write| write.directory == directory);
        own.or(self.0.last())
    }

    pub(super) fn save_with(mut self, write: LastWrite) -> io::Result<()> {
        self.0.retain(|old| old.directory != write.directory);
        self.0.push(write);
        self.0.drain(..self.0.len().saturating_sub(DIRECTORIES_MAX));
        let path = path().ok_or(io::ErrorKind::NotFound)?;
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(path.with_file_name(""))?;
        let temporary = path.with_extension(format!("{}.new", std::process::id()));
        let options = Options {
            temporary: Temporary::RemoveIfPresent(temporary),
            access: Access::Umask,
            durability: Durability::Unsynced,
        };
        api_atomic_file::replace(&path, &serde_json::to_vec_pretty(&self)?, options)
    }
}

/// Source: XDG Base Directory Specification, which ignores relative paths.
fn path() -> Option<PathBuf> {
    let set = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from);
    let usual = || Some(std::env::home_dir()?.join(".local/state"));
    let state = set.filter(|path| path.is_absolute()).or_else(usual)?;
    Some(state.join("shardway/targets.json"))
}
