//! File names: `log-<sequence>` and `snapshot-<index>`, with 16 hexadecimal digits, so that names sort by number.

use super::disk::Disk;
use super::error::StoreError;

/// Prefix of the files of one kind. A number follows.
#[derive(Debug, Clone, Copy)]
pub(super) struct Prefix(&'static str);

/// Log segments. The number is the sequence number of the first frame.
pub(super) const LOG: Prefix = Prefix("log-");
/// Snapshots. The number is the index.
pub(super) const SNAPSHOT: Prefix = Prefix("snapshot-");

impl Prefix {
    pub(super) fn file_name(self, number: u64) -> String {
        format!("{}{number:016x}", self.0)
    }
}

/// Returns the name under which a file is written before it is renamed to `name`.
pub(super) fn temporary(name: &str) -> String {
    format!("{name}.new")
}

/// Returns the sorted numbers of all files with this prefix.
pub(super) fn list_numbers(disk: &dyn Disk, prefix: Prefix) -> Result<Vec<u64>, StoreError> {
    let mut numbers: Vec<u64> = list(disk)?
        .iter()
        .filter_map(|name| u64::from_str_radix(name.strip_prefix(prefix.0)?, 16).ok())
        .collect();
    numbers.sort_unstable();
    Ok(numbers)
}

/// Removes temporary files that a crash left behind.
pub(super) fn remove_temporary(disk: &mut dyn Disk) -> Result<(), StoreError> {
    for name in list(disk)?.iter().filter(|name| name.ends_with(".new")) {
        disk.remove(name)
            .map_err(StoreError::io(format!("remove temporary file {name}")))?;
    }
    Ok(())
}

fn list(disk: &dyn Disk) -> Result<Vec<String>, StoreError> {
    disk.list().map_err(StoreError::io("list the raft folder"))
}
