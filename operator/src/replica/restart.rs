//! Restarts this process without its Raft log, so that it joins its group with a new id.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use api_atomic_file::{Access, Durability, Options, Temporary};

/// The exit code of a replica that must not use its Raft id again.
const REPLACED: i32 = 3;
/// This path also works after an installation has replaced the file.
const RUNNING_PROGRAM: &str = "/proc/self/exe";
/// Time for the last log lines to be written.
const LOG_DELAY: Duration = Duration::from_millis(200);

/// The folder with the data of the last Raft id.
pub(super) fn replaced_folder(data: &Path) -> PathBuf {
    data.join("replaced")
}

/// The file in which a survivor leaves its state for the next process.
pub(crate) fn recovered_file(data: &Path) -> PathBuf {
    data.join("recovered.backup")
}

/// Writes [`recovered_file`]. It is durable and complete when this returns.
pub(super) fn save_recovered(data: &Path, backup: &[u8]) -> io::Result<()> {
    let options = Options {
        temporary: Temporary::RemoveIfPresent(data.join("recovered.new")),
        access: Access::Owner,
        durability: Durability::FileAndFolderSynced,
    };
    api_atomic_file::replace(&recovered_file(data), backup, options)
}

/// Sets the Raft data aside. If the replica `is_wanted`, this program starts again at once: a kubelet would wait for up to five minutes.
pub(super) async fn without_log(data: &Path, is_wanted: bool) -> ! {
    tokio::time::sleep(LOG_DELAY).await;
    if let Err(error) = set_aside(data) {
        tracing::error!(%error, folder = %data.display(), "move the content of this replica's data folder aside, then restart it");
    } else if is_wanted {
        let mut arguments = std::env::args_os();
        // The file can be `shardway`, which is the operator only under the name that started it.
        let name = arguments.next().unwrap_or_default();
        let error = Command::new(RUNNING_PROGRAM)
            .arg0(name)
            .args(arguments)
            .exec();
        tracing::error!(%error, "this replica cannot restart itself");
    }
    std::process::exit(REPLACED)
}

/// Moves the Raft log and the record of its id, if there are any.
pub(super) fn set_aside(data: &Path) -> io::Result<()> {
    let names = Vec::from_iter(
        ["raft", "member.json"]
            .into_iter()
            .filter(|name| data.join(name).exists()),
    );
    if names.is_empty() {
        return Ok(());
    }
    let aside = replaced_folder(data);
    match fs::remove_dir_all(&aside) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => fs::create_dir_all(&aside)?,
    }
    // The log first: a log without the record of its id would look like that of a new disk.
    for name in names {
        fs::rename(data.join(name), aside.join(name))?;
    }
    Ok(())
}
