//! Copies the compiled dependencies of a profile into the cache, and from there into a new target folder.
//!
//! Cargo still compares the compiler, the flags and the features of each copied unit. Our own crates are never copied, and checkouts
//! share no target folder: Cargo compares only the times of their sources, and so could test the code of another checkout.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::workspace::root;

/// The folders of a profile that have files of units. Cargo trusts a unit that has a fingerprint, so these are copied last.
const PARTS: [&str; 3] = ["deps", "build", ".fingerprint"];

/// The file of an entry that lists its units. It is written last, so an entry without it is incomplete.
const UNITS: &str = "units";

/// The file in the folder of a profile that says that its first build has begun.
const USED: &str = ".used-by-xtask";

/// The hashes with which Cargo ends the names of the files of each compilation and each run of a build script.
pub(crate) type Units = BTreeSet<String>;

/// Fills the folder of a profile before its first build. A failure only costs time.
pub(crate) fn restore(profile: &Path) {
    match restore_from(&entry(profile), profile) {
        Ok(0) => {}
        Ok(count) => eprintln!("xtask: took {count} compiled units of dependencies from the cache"),
        Err(error) => eprintln!("xtask: cannot take dependencies from the cache: {error}"),
    }
}

/// Stores `units` of the folder of a profile, unless the cache has them. A failure only costs time.
pub(crate) fn save(profile: &Path, units: &Units) {
    if let Err(error) = save_to(&entry(profile), profile, units) {
        eprintln!("xtask: cannot store dependencies in the cache: {error}");
    }
    super::trim();
}

/// The unit of a name such as `libserde-0123456789abcdef.rlib`.
pub(crate) fn unit_of(name: &str) -> Option<&str> {
    let (_, hash) = name.split('.').next()?.rsplit_once('-')?;
    (hash.len() == 16 && hash.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(hash)
}

fn entry(profile: &Path) -> PathBuf {
    let read = |name: &str| fs::read_to_string(root().join(name)).unwrap_or_default();
    let lock = read("Cargo.lock");
    let checksums = Vec::from_iter(lock.lines().filter(|line| line.starts_with("checksum")));
    // Cargo does not notice another C library, and containers can share a cache.
    let system = fs::read("/etc/os-release").unwrap_or_default();
    // `.ci/run` sets this variable, which changes the build of aws-lc, but not the hash of that unit.
    let entropy = std::env::var_os("AWS_LC_SYS_NO_JITTER_ENTROPY");
    super::entry(
        &profile.file_name().unwrap_or_default().to_string_lossy(),
        (checksums, read("rust-toolchain.toml"), system, entropy),
    )
}

/// Returns the number of copied units.
fn restore_from(entry: &Path, profile: &Path) -> io::Result<usize> {
    if profile.join(USED).exists() {
        return Ok(0);
    }
    let _locks = lock(entry, profile)?;
    let units = units_in(entry);
    if !units.is_empty() {
        copy_units(entry, profile, &units)?;
    }
    File::create(profile.join(USED))?;
    Ok(units.len())
}

fn save_to(entry: &Path, profile: &Path, units: &Units) -> io::Result<()> {
    if units.is_subset(&units_in(entry)) {
        return Ok(());
    }
    let _locks = lock(entry, profile)?;
    fs::write(entry.join(UNITS), "")?;
    for part in PARTS.iter().filter(|part| entry.join(part).exists()) {
        fs::remove_dir_all(entry.join(part))?;
    }
    copy_units(profile, entry, units)?;
    let lines = units.iter().map(|unit| format!("{unit}\n"));
    fs::write(entry.join(UNITS), String::from_iter(lines))
}

/// Keeps Cargo out of the profile's folder, and other commands out of the entry.
fn lock(entry: &Path, profile: &Path) -> io::Result<[File; 2]> {
    fs::create_dir_all(profile)?;
    fs::create_dir_all(entry)?;
    let locks = [
        File::create(profile.join(".cargo-lock"))?,
        File::open(entry)?,
    ];
    locks.iter().try_for_each(File::lock)?;
    Ok(locks)
}

fn units_in(entry: &Path) -> Units {
    let text = fs::read_to_string(entry.join(UNITS)).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

fn copy_units(from: &Path, to: &Path, units: &Units) -> io::Result<()> {
    // Cargo compiles a unit again if a dependency is newer. So all copies get the same time, and older units that use them are compiled again.
    let now = SystemTime::now();
    for part in PARTS {
        fs::create_dir_all(to.join(part))?;
        for file in fs::read_dir(from.join(part))? {
            let file = file?;
            let name = file.file_name();
            if unit_of(&name.to_string_lossy()).is_some_and(|unit| units.contains(unit)) {
                copy(&file.path(), &to.join(part).join(name), now)?;
            }
        }
    }
    Ok(())
}

fn copy(from: &Path, to: &Path, time: SystemTime) -> io::Result<()> {
    if from.is_dir() {
        fs::create_dir_all(to)?;
        for file in fs::read_dir(from)? {
            let file = file?;
            copy(&file.path(), &to.join(file.file_name()), time)?;
        }
    } else {
        // The file can exist with a valid fingerprint, so a full disk must not truncate it.
        let partial = to.with_added_extension("partial");
        fs::copy(from, &partial)?;
        fs::rename(partial, to)?;
    }
    File::open(to)?.set_modified(time)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    const OF_SERDE: [&str; 3] = [
        "deps/libserde-00000000000000aa.rlib",
        "build/serde-00000000000000aa/out/private.rs",
        ".fingerprint/serde-00000000000000aa/lib-serde",
    ];
    const OURS: &str = "deps/libapi-00000000000000bb.rlib";

    /// Returns an entry with the files of serde.
    fn saved(folder: &Path) -> PathBuf {
        let (first, entry) = (folder.join("first"), folder.join("entry"));
        for file in OF_SERDE.into_iter().chain([OURS]) {
            fs::create_dir_all(first.join(file).parent().unwrap()).unwrap();
            fs::write(first.join(file), file).unwrap();
        }
        save_to(&entry, &first, &["00000000000000aa".into()].into()).unwrap();
        entry
    }

    #[test]
    fn a_new_folder_gets_only_dependencies_once_and_with_one_time() {
        let folder = tempfile::tempdir().unwrap();
        let (entry, second) = (saved(folder.path()), folder.path().join("second"));
        assert_eq!(restore_from(&entry, &second).unwrap(), 1);
        let times = OF_SERDE.map(|file| {
            assert_eq!(fs::read_to_string(second.join(file)).unwrap(), file);
            second.join(file).metadata().unwrap().modified().unwrap()
        });
        assert_eq!(times, [times[0]; 3]);
        assert!(!second.join(OURS).exists());
        assert_eq!(restore_from(&entry, &second).unwrap(), 0);
    }

    #[test]
    fn an_interrupted_save_is_not_used() {
        let folder = tempfile::tempdir().unwrap();
        let (entry, first) = (saved(folder.path()), folder.path().join("first"));
        fs::remove_dir_all(first.join(".fingerprint")).unwrap();
        save_to(&entry, &first, &["00000000000000bb".into()].into()).unwrap_err();
        let second = folder.path().join("second");
        assert_eq!(restore_from(&entry, &second).unwrap(), 0);
    }
}
