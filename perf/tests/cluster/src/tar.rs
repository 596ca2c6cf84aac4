//! Writes reproducible tar archives (POSIX ustar), with one time for all entries and without owners.

use std::collections::BTreeSet;

use anyhow::Context;
use tar::{EntryType, Header};

/// An archive under construction. Its entries keep the order in which they are added.
pub struct Tar {
    builder: tar::Builder<Vec<u8>>,
    folders: BTreeSet<String>,
    modified_secs: u32,
}

impl Default for Tar {
    fn default() -> Self {
        Self::modified_at(0)
    }
}

impl Tar {
    /// An archive whose entries have a time, in seconds since 1970. The default is 0.
    #[must_use]
    pub fn modified_at(modified_secs: u32) -> Self {
        Self {
            builder: tar::Builder::new(Vec::new()),
            folders: BTreeSet::new(),
            modified_secs,
        }
    }

    /// Adds a folder, and its parents if they are missing.
    ///
    /// # Errors
    /// Returns an error if the path is too long, or contains `..`.
    pub fn folder(&mut self, path: &str, mode: u32) -> anyhow::Result<()> {
        let path = path.trim_matches('/');
        if path.is_empty() || !self.folders.insert(path.to_owned()) {
            return Ok(());
        }
        let header = header(EntryType::Directory, mode);
        self.append(&format!("{path}/"), header, &[])
    }

    /// Adds a file, and its parent folders if they are missing.
    ///
    /// # Errors
    /// As for [`Tar::folder`].
    pub fn file(&mut self, path: &str, mode: u32, content: &[u8]) -> anyhow::Result<()> {
        self.append(path, header(EntryType::Regular, mode), content)
    }

    /// Adds a symbolic link, and its parent folders if they are missing. A relative `target`
    /// starts at the folder of the link.
    ///
    /// # Errors
    /// As for [`Tar::folder`], and if `target` has more than 100 bytes.
    pub fn symlink(&mut self, path: &str, target: &str) -> anyhow::Result<()> {
        let mut header = header(EntryType::Symlink, 0o777);
        header
            .set_link_name(target)
            .with_context(|| format!("link {path} to {target} in a tar archive"))?;
        self.append(path, header, &[])
    }

    /// Returns the complete archive.
    #[must_use]
    pub fn finish(self) -> Vec<u8> {
        self.builder.into_inner().expect("a Vec takes each write")
    }

    fn append(&mut self, path: &str, mut header: Header, content: &[u8]) -> anyhow::Result<()> {
        let path = path.trim_start_matches('/');
        if let Some((parent, _)) = path.trim_end_matches('/').rsplit_once('/') {
            self.folder(parent, 0o755)?;
        }
        let failed = || format!("add {path} to a tar archive");
        // `Builder::append_data` would store a long path in an extension of GNU tar.
        header.set_path(path).with_context(failed)?;
        header.set_size(content.len() as u64);
        header.set_mtime(self.modified_secs.into());
        header.set_cksum();
        self.builder.append(&header, content).with_context(failed)
    }
}

/// Creates the header of an entry that belongs to root.
fn header(kind: EntryType, mode: u32) -> Header {
    let mut header = Header::new_ustar();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_uid(0);
    header.set_gid(0);
    header
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::process::Command;

    use super::*;
    use crate::run::filter;

    #[test]
    fn the_systems_tar_can_read_an_archive() {
        let deep = format!("{}/{}", "d".repeat(90), "f".repeat(90));
        let mut tar = Tar::default();
        tar.folder("/tmp", 0o1777).unwrap();
        tar.file("/usr/bin/a", 0o755, b"content").unwrap();
        tar.file(&deep, 0o600, &[7; 513]).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.tar");
        std::fs::write(&file, tar.finish()).unwrap();
        let output = Command::new("tar").arg("-tvf").arg(&file).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let list = String::from_utf8(output.stdout).unwrap();
        let rows: Vec<(&str, &str)> = list
            .lines()
            .map(|line| (&line[..10], line.rsplit(' ').next().unwrap()))
            .collect();
        let parent = format!("{}/", "d".repeat(90));
        assert_eq!(
            rows,
            [
                ("drwxrwxrwt", "tmp/"),
                ("drwxr-xr-x", "usr/"),
                ("drwxr-xr-x", "usr/bin/"),
                ("-rwxr-xr-x", "usr/bin/a"),
                ("drwxr-xr-x", &parent),
                ("-rw-------", &deep),
            ]
        );
    }

    #[test]
    fn each_kind_of_entry_has_the_given_time_and_belongs_to_root() {
        let mut tar = Tar::modified_at(86_400);
        tar.file("bin/a", 0o755, b"content").unwrap();
        tar.symlink("bin/b", "a").unwrap();
        let mut list = Command::new("tar");
        list.args(["--utc", "--numeric-owner", "-tv"]);
        let list = String::from_utf8(filter(&mut list, &tar.finish()).unwrap()).unwrap();
        let rows: Vec<String> = list
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "))
            .collect();
        assert_eq!(
            rows,
            [
                "drwxr-xr-x 0/0 0 1970-01-02 00:00 bin/",
                "-rwxr-xr-x 0/0 7 1970-01-02 00:00 bin/a",
                "lrwxrwxrwx 0/0 0 1970-01-02 00:00 bin/b -> a",
            ]
        );
    }

    #[test]
    fn a_path_that_is_too_long_is_an_error() {
        assert!(Tar::default().file(&"x".repeat(101), 0o644, b"").is_err());
    }
}
