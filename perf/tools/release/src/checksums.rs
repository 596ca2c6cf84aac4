//! Writes and verifies SHA256SUMS.

use std::path::Path;
use std::process::Command;

use anyhow::ensure;
use perf_cluster::run::output;

use crate::files;

const FILE: &str = "SHA256SUMS";

pub(crate) fn write(folder: &Path) -> anyhow::Result<()> {
    files::write(&folder.join(FILE), calculate(folder)?)
}

/// Checks that SHA256SUMS lists exactly the files of the folder, with their hashes.
pub(crate) fn verify(folder: &Path) -> anyhow::Result<()> {
    let (listed, found) = (files::read_text(&folder.join(FILE))?, calculate(folder)?);
    for (lines, others) in [(&listed, &found), (&found, &listed)] {
        for line in lines.lines() {
            let name = line.rsplit(' ').next().unwrap_or_default();
            ensure!(
                others.lines().any(|other| other == line),
                "{name} was changed, added or removed after {FILE} was written; build the release again"
            );
        }
    }
    Ok(())
}

fn calculate(folder: &Path) -> anyhow::Result<String> {
    let names = files::below(folder)?;
    let names = names.iter().filter(|name| *name != FILE);
    output(Command::new("sha256sum").current_dir(folder).args(names))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_changed_or_added_file_is_named() {
        for name in ["a", "new"] {
            let folder = tempfile::tempdir().unwrap();
            files::write(&folder.path().join("a"), "1").unwrap();
            write(folder.path()).unwrap();
            verify(folder.path()).unwrap();
            files::write(&folder.path().join(name), "2").unwrap();
            let error = verify(folder.path()).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{name} was changed")), "{error}");
        }
    }
}
