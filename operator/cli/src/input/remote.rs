//! The archives of charts that are not in the repository.
//!
//! They come from a folder of the user, or from the repositories that the user allows. Without
//! these flags, no chart is found and nothing is downloaded.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use tempfile::TempDir;

use super::process::output_of;

/// Downloads for one command.
const PULLS_MAX: usize = 500;

/// One version of a chart.
pub(super) struct Chart {
    /// A URL, without the name of the chart.
    pub(super) repository: String,
    pub(super) name: String,
    pub(super) version: String,
}

/// Finds archives for both sides. A *user* is a name that a release has on both.
#[derive(Default)]
pub(super) struct Charts {
    folder: Option<PathBuf>,
    /// The starts of the URLs from which Helm may pull.
    allowed: Vec<String>,
    record: RefCell<Record>,
    _temporary: Option<TempDir>,
}

#[derive(Default)]
struct Record {
    rendered: BTreeSet<String>,
    unrendered: BTreeSet<String>,
    excluded: BTreeSet<String>,
    /// Each download, with its error.
    pulls: BTreeMap<String, Option<String>>,
}

impl Charts {
    pub(super) fn new(folder: Option<&Path>, allowed: &[String]) -> anyhow::Result<Self> {
        let needs_folder = folder.is_none() && !allowed.is_empty();
        let temporary = needs_folder.then(tempfile::tempdir).transpose()?;
        let folder = folder.or(temporary.as_ref().map(TempDir::path));
        if let Some(folder) = folder {
            ensure!(
                folder.is_dir(),
                "--charts {}: it is not a folder; create it",
                folder.display()
            );
        }
        Ok(Self {
            folder: folder.map(Path::canonicalize).transpose()?,
            allowed: allowed.to_vec(),
            record: RefCell::default(),
            _temporary: temporary,
        })
    }

    /// Returns the archive for a user. `chart` is `None` if the user cannot be rendered anyway.
    pub(super) fn archive(&self, user: &str, chart: Option<&Chart>) -> Option<PathBuf> {
        let folder = self.folder.as_ref()?;
        let record = &mut *self.record.borrow_mut();
        let chart = chart.filter(|chart| chart.is_exact() && !record.excluded.contains(user));
        let archive = chart.and_then(|chart| self.find(chart, folder, record));
        let users = if archive.is_some() {
            &mut record.rendered
        } else {
            &mut record.unrendered
        };
        users.insert(user.to_owned());
        archive
    }

    /// Gives no more archives to the users that have got one on only one side, because all their
    /// objects would look new or deleted. Returns whether both sides must be read again.
    pub(super) fn exclude_partly_rendered(&self) -> bool {
        let record = &mut *self.record.borrow_mut();
        let count = record.excluded.len();
        record
            .excluded
            .extend(&record.rendered & &record.unrendered);
        record.excluded.len() > count
    }

    /// The charts that could not be pulled, with the message of Helm.
    pub(super) fn failures(&self) -> Vec<(String, String)> {
        let pulls = self.record.borrow().pulls.clone().into_iter();
        pulls
            .filter_map(|(chart, error)| Some((chart, error?)))
            .collect()
    }

    fn find(&self, chart: &Chart, folder: &Path, record: &mut Record) -> Option<PathBuf> {
        let (name, version) = (&chart.name, chart.version.trim_start_matches('v'));
        let url = chart.url();
        // Two repositories can have charts with equal names.
        let digest = blake3::hash(url.as_bytes()).to_hex();
        let pulled = folder.join(format!("{name}-{version}-{}.tgz", &digest[..12]));
        let own = ["", "v"].map(|prefix| folder.join(format!("{name}-{prefix}{version}.tgz")));
        let label = format!("the chart {url} {}", chart.version);
        if let Some(file) = [&pulled, &own[0], &own[1]]
            .into_iter()
            .find(|file| file.is_file())
        {
            return Some(file.clone());
        }
        let is_allowed = self.allowed.iter().any(|start| is_below(&url, start));
        if !is_allowed || record.pulls.contains_key(&label) || record.pulls.len() >= PULLS_MAX {
            return None;
        }
        let error = chart.pull(&pulled, folder).err();
        let found = error.is_none().then_some(pulled);
        record
            .pulls
            .insert(label, error.map(|error| format!("{error:#}")));
        found
    }
}

impl Chart {
    /// Whether it is no range of versions, and can be a part of a file's name.
    fn is_exact(&self) -> bool {
        let is_plain = |text: &str| {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.+".contains(c);
            text.starts_with(|first: char| first.is_ascii_alphanumeric())
                && text.chars().all(is_allowed)
        };
        let release = self
            .version
            .trim_start_matches('v')
            .split(['-', '+'])
            .next();
        let numbers: Vec<&str> = release.unwrap_or_default().split('.').collect();
        is_plain(&self.name)
            && is_plain(&self.version)
            && numbers.len() == 3
            && numbers.iter().all(|number| number.parse::<u64>().is_ok())
    }

    fn url(&self) -> String {
        format!("{}/{}", self.repository.trim_end_matches('/'), self.name)
    }

    fn pull(&self, archive: &Path, folder: &Path) -> anyhow::Result<()> {
        // In the same folder, so that no other run sees half an archive.
        let scratch = tempfile::tempdir_in(folder)?;
        let mut command = Command::new("helm");
        command.args(["pull", &format!("--version={}", self.version)]);
        if self.repository.starts_with("oci://") {
            command.arg(self.url());
        } else {
            command.args([&format!("--repo={}", self.repository), &self.name]);
        }
        output_of(&mut command, scratch.path())?.context("the PATH has no helm; install it")?;
        let file = fs::read_dir(scratch.path())?.next();
        Ok(fs::rename(
            file.context("helm has written no archive")??.path(),
            archive,
        )?)
    }
}

/// Whether a URL is below `start`, however a server reads it.
fn is_below(url: &str, start: &str) -> bool {
    let rest = url.strip_prefix(start.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        && ["https://", "http://", "oci://"]
            .iter()
            .any(|scheme| url.starts_with(scheme))
        && !url.contains(['%', '\\', '?', '#', '@'])
        && !url.contains("..")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_allowed_start_covers_only_its_own_paths() {
        assert!(is_below("oci://a.test/shop/app", "oci://a.test/shop/"));
        for url in [
            "oci://a.test/shopping/app",
            "oci://a.test/shop/../other/app",
            "oci://a.test/shop/%2e%2e/app",
        ] {
            assert!(!is_below(url, "oci://a.test/shop"), "{url}");
        }
        assert!(!is_below("https://a.test.b.test/app", "https://a.test"));
        assert!(!is_below("file:///app", ""));
    }
}
