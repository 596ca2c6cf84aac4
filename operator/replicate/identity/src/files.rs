//! Access to files, with errors that contain the path.

use std::fs;
use std::io;
use std::path::Path;

use crate::IdentityError;

/// Replaces a file atomically and durably. Only its owner can read it.
pub(crate) fn write_private(path: &Path, text: &str) -> Result<(), IdentityError> {
    api_atomic_file::write_private(path, text).map_err(file_error("write", path))
}

pub(crate) fn read(path: &Path) -> Result<String, IdentityError> {
    fs::read_to_string(path).map_err(file_error("read", path))
}

/// For `map_err`.
pub(crate) fn file_error(
    action: &'static str,
    path: &Path,
) -> impl FnOnce(io::Error) -> IdentityError {
    let path = path.to_owned();
    move |source| IdentityError::File {
        action,
        path,
        source,
    }
}
