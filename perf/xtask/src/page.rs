//! Builds the console's page, which the program `shardway` embeds.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::npm;
use crate::workspace::{root, run, target};

/// The folder of its sources in the checkout.
pub(crate) const FOLDER: &str = "operator/console/web";

/// Folders in [`FOLDER`] that a build does not read, and that change often.
const UNREAD: &[&str] = &["node_modules", "tests"];

/// Builds the page, unless it is the result of the current sources. A needless build would make cargo link `shardway` again.
pub(crate) fn build() -> Result<(), String> {
    let (folder, stamp) = (root().join(FOLDER), target().join("page-stamp"));
    let failed = |error| format!("build the page in {FOLDER}: {error}");
    if fs::read_to_string(&stamp).ok() == Some(fingerprint(&folder).map_err(failed)?) {
        return Ok(());
    }
    eprintln!("xtask: building the console's page");
    let mut command = script("build")?;
    // Standard output belongs to the program that runs next.
    command.stdout(io::stderr());
    run(command)?;
    fs::create_dir_all(target())
        .and_then(|()| fs::write(stamp, fingerprint(&folder)?))
        .map_err(failed)
}

/// Like [`build`], for tasks that are useful without the page.
pub(crate) fn build_or_note() {
    if let Err(error) = build() {
        eprintln!("xtask: note: the console's page is missing or outdated: {error}");
    }
}

/// Installs the packages of the page if necessary, and returns its folder.
pub(crate) fn install() -> Result<PathBuf, String> {
    let folder = root().join(FOLDER);
    npm::install(&folder, &folder)?;
    Ok(folder)
}

/// The command for a script of the page's `package.json`.
pub(crate) fn script(name: &str) -> Result<Command, String> {
    let mut command = Command::new("npm");
    command
        .args(["run", "--silent", name])
        .current_dir(install()?);
    Ok(command)
}

/// A hash of the sources and of the result, so that a deleted or replaced result is also built again.
fn fingerprint(folder: &Path) -> io::Result<String> {
    let mut hasher = DefaultHasher::new();
    let mut pending = vec![folder.to_owned()];
    while let Some(path) = pending.pop() {
        path.hash(&mut hasher);
        if !path.is_dir() {
            fs::read(path)?.hash(&mut hasher);
            continue;
        }
        let entries = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
        let mut entries = entries.collect::<io::Result<Vec<_>>>()?;
        entries.retain(|entry| !UNREAD.iter().any(|name| *entry == folder.join(name)));
        entries.sort();
        pending.extend(entries);
    }
    Ok(format!("{:016x}", hasher.finish()))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn only_sources_and_the_result_change_the_fingerprint() {
        let folder = tempfile::tempdir().unwrap();
        let is_changed_by = |file: &str, text: &str| {
            let (before, file) = (fingerprint(folder.path()), folder.path().join(file));
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
            before.unwrap() != fingerprint(folder.path()).unwrap()
        };
        assert!(is_changed_by("src/main.ts", "a"));
        assert!(!is_changed_by("src/main.ts", "a"));
        assert!(is_changed_by("src/main.ts", "b"));
        assert!(is_changed_by("dist/page/index.html", ""));
        assert!(!is_changed_by("tests/routes.test.ts", ""));
        assert!(!is_changed_by("node_modules/.vite/cache", ""));
    }
}
