//! Atomic replacement of small files.

use std::io;
use std::path::Path;

use api_atomic_file::{Access, Durability, Options, Temporary};

/// Replaces a file. After a crash it has its old or its new content. The new content is durable when this returns.
pub(super) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let options = Options {
        temporary: Temporary::RemoveIfPresent(path.with_extension("new")),
        access: Access::Umask,
        durability: Durability::FileAndFolderSynced,
    };
    api_atomic_file::replace(path, bytes, options)
}
