//! Atomic replacement of small files.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Replaces a file. After a crash it has its old or its new content. The new content is durable when this returns.
pub(super) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_extension("new");
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&temporary, path)?;
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty());
    File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
}
