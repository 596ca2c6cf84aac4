//! Records the state of the machine before the first cluster starts. When the last cluster is down, the state is restored.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::Context;
use serde_json::{Value, json};

use crate::{Cluster, kernel, mounts, network};

/// The state of the machine without clusters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Baseline {
    pub(crate) network: network::Baseline,
    /// Folders that did not exist. They are created as mount points.
    pub(crate) folders: Vec<PathBuf>,
    /// Names and values of kernel settings.
    pub(crate) settings: BTreeMap<String, String>,
}

impl Baseline {
    /// Writes the current state to a file for [`Baseline::restore`], unless another cluster has done that.
    pub(crate) fn record(cluster: &Cluster) -> anyhow::Result<()> {
        let file = file(cluster);
        if file.exists() {
            return Ok(());
        }
        let now = Self {
            network: network::Baseline::now()?,
            folders: mounts::missing(),
            settings: kernel::settings(),
        };
        let new = file.with_extension("new");
        fs::write(&new, now.write()).with_context(|| format!("write {}", new.display()))?;
        // With a rename, the file is never incomplete.
        fs::rename(&new, &file)?;
        Ok(())
    }

    /// Removes the name of the cluster's network. If this was the last cluster, it also restores the recorded state.
    pub(crate) fn restore(cluster: &Cluster) -> anyhow::Result<()> {
        network::remove(cluster.name())?;
        let file = file(cluster);
        let others = fs::read_dir(cluster.home().join("state"))
            .into_iter()
            .flatten()
            .flatten()
            .any(|entry| entry.path().is_dir() && entry.path() != cluster.state());
        let Ok(text) = fs::read_to_string(&file) else {
            return Ok(());
        };
        if others {
            return Ok(());
        }
        let baseline = Self::read(&text).with_context(|| format!("parse {}", file.display()))?;
        network::restore(baseline.network)?;
        mounts::remove(&baseline.folders);
        kernel::restore(&baseline.settings)?;
        fs::remove_file(&file).with_context(|| format!("remove {}", file.display()))
    }

    fn write(&self) -> String {
        let value = json!({
            "networkFolder": self.network.folder,
            "networkMount": self.network.mount,
            "folders": self.folders,
            "settings": self.settings,
        });
        format!("{value:#}\n")
    }

    fn read(text: &str) -> anyhow::Result<Self> {
        let value: Value = serde_json::from_str(text)?;
        let texts = |value: &Value| value.as_str().map(str::to_owned);
        Ok(Self {
            network: network::Baseline {
                folder: value["networkFolder"].as_bool().unwrap_or(true),
                mount: value["networkMount"].as_bool().unwrap_or(true),
            },
            folders: value["folders"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|folder| Some(texts(folder)?.into()))
                .collect(),
            settings: value["settings"]
                .as_object()
                .into_iter()
                .flatten()
                .filter_map(|(name, value)| Some((name.clone(), texts(value)?)))
                .collect(),
        })
    }
}

fn file(cluster: &Cluster) -> PathBuf {
    cluster.home().join("state").join("baseline.json")
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn a_written_baseline_can_be_read() {
        let baseline = Baseline {
            network: network::Baseline {
                folder: true,
                mount: false,
            },
            folders: vec!["/var/lib/cni".into()],
            settings: BTreeMap::from([("kernel/panic".to_owned(), "0".to_owned())]),
        };
        assert_eq!(Baseline::read(&baseline.write()).unwrap(), baseline);
    }
}
