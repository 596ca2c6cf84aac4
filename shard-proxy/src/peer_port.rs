//! Remembers the peer port that the shard has selected. The other shards learn a new one only from
//! an operator, so they could not reach a shard that restarts during its outage.

use std::path::Path;

const FILE: &str = "peer.port";

/// The port of the last process with this data folder.
pub(crate) fn last(folder: &Path) -> Option<u16> {
    let text = std::fs::read_to_string(folder.join(FILE)).ok()?;
    text.parse().ok()
}

/// Without the file, the next process selects another port.
pub(crate) fn remember(folder: &Path, port: u16) {
    let _ = std::fs::write(folder.join(FILE), port.to_string());
}
