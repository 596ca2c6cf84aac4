//! Stages a chart, so that Helm downloads nothing.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use serde_json::{Value, json};

use super::remote::Chart;
use super::stage::{Omitted, Stage};
use super::tree::{Tree, parse_settings};
use crate::objects::{list, text};

/// The folders of a chart and of its dependencies. Links and dependencies can form cycles.
const FOLDERS_MAX: usize = 10_000;

/// The arguments of `helm template`.
#[derive(Default)]
pub(super) struct Release {
    /// A folder of the repository, or the place of `archive`.
    pub(super) chart: PathBuf,
    pub(super) archive: Option<PathBuf>,
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) value_files: Vec<PathBuf>,
    /// Whether the files replace the chart's `values.yaml`, as in Flux.
    pub(super) replaces_defaults: bool,
    /// The texts of further values, which override the files and each other.
    pub(super) values: Vec<String>,
    /// Flags such as `--set=NAME=VALUE`.
    pub(super) parameters: Vec<String>,
    /// The patches that Kustomize applies to the output.
    pub(super) patches: Vec<Value>,
}

/// A folder of the repository, and its place in the stage.
struct Folder {
    original: PathBuf,
    place: PathBuf,
    /// Whether it is a chart whose dependencies `helm dependency build` would get.
    is_built: bool,
}

impl Release {
    /// A release of a remote chart. Its place is equal for all versions.
    pub(super) fn of_archive(chart: &Chart, archive: PathBuf) -> Self {
        Self {
            chart: Path::new("/remote").join(&chart.name),
            archive: Some(archive),
            ..Self::default()
        }
    }

    pub(super) fn stage(&self, tree: &Tree) -> Stage {
        let (mut stage, mut names) = (Stage::default(), BTreeSet::new());
        if let Some(archive) = &self.archive {
            stage.archives.insert(self.chart.clone(), archive.clone());
        } else {
            let result = self.add_folders(&mut stage, &mut names, tree);
            stage.refuse_on(result);
        }
        if self.replaces_defaults {
            stage.add_settings(self.chart.join("values.yaml"), json!({}));
        }
        for file in &self.value_files {
            let result = stage.depend_on(file, tree);
            stage.refuse_on(result);
        }
        // A dependency can use the values and the named templates, but not the other templates.
        let templates = self.chart.join("templates");
        let is_shared = |file: &&PathBuf| {
            !file.starts_with(&templates)
                || tree.text(file).is_ok_and(|text| text.contains("define"))
        };
        if !names.is_empty() {
            let omitted = Omitted {
                names,
                settings: vec![self.settings(tree)],
                files: stage.inputs.iter().filter(is_shared).cloned().collect(),
            };
            stage.omitted.insert(self.chart.clone(), omitted);
        }
        stage
    }

    /// All but the content of its files.
    pub(super) fn settings(&self, tree: &Tree) -> Value {
        let files: Value = self
            .value_files
            .iter()
            .map(|file| tree.name(file))
            .collect();
        let values: Value = self
            .values
            .iter()
            .map(|text| parse_settings(text))
            .collect();
        json!({
            "chart": tree.name(&self.chart),
            "archive": self.archive,
            "name": self.name,
            "namespace": self.namespace,
            "valueFiles": files,
            "replacesDefaults": self.replaces_defaults,
            "values": values,
            "parameters": self.parameters,
            "patches": self.patches,
        })
    }

    /// `omitted` gets the dependencies that would need a download.
    fn add_folders(
        &self,
        stage: &mut Stage,
        omitted: &mut BTreeSet<String>,
        tree: &Tree,
    ) -> anyhow::Result<()> {
        let mut waiting = vec![Folder {
            original: self.chart.clone(),
            place: self.chart.clone(),
            is_built: true,
        }];
        for _ in 0..FOLDERS_MAX {
            let Some(folder) = waiting.pop() else { break };
            tree.ensure_contains(&folder.original)?;
            for entry in fs::read_dir(&folder.original)? {
                let name = entry?.file_name();
                let (original, place) = (folder.original.join(&name), folder.place.join(&name));
                if name == ".git" {
                    continue;
                } else if original.is_dir() {
                    waiting.push(Folder {
                        original: original.canonicalize()?,
                        place,
                        is_built: false,
                    });
                } else if original.is_file() {
                    let result = stage.copy(&original, place, tree);
                    stage.refuse_on(result);
                }
            }
            if folder.is_built {
                waiting.extend(dependencies(&folder, stage, omitted, tree)?);
            }
        }
        ensure!(
            waiting.is_empty(),
            "the chart has more than {FOLDERS_MAX} folders; check its links and dependencies"
        );
        Ok(())
    }
}

/// Returns the dependencies that are elsewhere in the repository. An empty chart takes the place of
/// each one that would need a download.
fn dependencies(
    chart: &Folder,
    stage: &mut Stage,
    omitted: &mut BTreeSet<String>,
    tree: &Tree,
) -> anyhow::Result<Vec<Folder>> {
    let mut all = Vec::new();
    for name in ["Chart.yaml", "requirements.yaml"] {
        let file = chart.original.join(name);
        if file.is_file() {
            all.extend(list(&tree.settings(&file)?["dependencies"]).cloned());
        }
    }
    let mut local = Vec::new();
    for (position, dependency) in all.iter().enumerate() {
        let name = text(&dependency["name"]);
        // A chart can be listed several times, with aliases.
        let is_repeated = all[..position].iter().any(|other| other["name"] == name);
        if is_repeated || is_included(&chart.original, &name) {
            continue;
        }
        let place = chart.place.join(format!("charts/dependency-{position}"));
        if let Some(path) = text(&dependency["repository"]).strip_prefix("file://") {
            local.push(Folder {
                original: chart.original.join(path).canonicalize()?,
                place,
                is_built: true,
            });
        } else if let Some(archive) = archive_of(dependency, &all, &chart.original, tree) {
            stage.archives.insert(place.with_extension("tgz"), archive);
        } else {
            let empty = json!({"apiVersion": "v2", "name": name, "version": "0.0.0"});
            stage.add_settings(place.join("Chart.yaml"), empty);
            omitted.insert(format!("the dependency {name}"));
        }
    }
    Ok(local)
}

fn archive_of(dependency: &Value, all: &[Value], chart: &Path, tree: &Tree) -> Option<PathBuf> {
    let mut remote = Chart {
        repository: text(&dependency["repository"]),
        name: text(&dependency["name"]),
        version: text(&dependency["version"]),
        digest: None,
    };
    let mut aliases = all.iter().filter(|other| other["name"] == remote.name);
    let has_one_version = aliases.all(|other| other["version"] == remote.version);
    if !remote.is_exact()
        && let Ok(lock) = tree.settings(&chart.join("Chart.lock"))
        && let Some(locked) = list(&lock["dependencies"]).find(|own| own["name"] == remote.name)
    {
        remote.version = text(&locked["version"]);
    }
    let user = format!("{} in {}", remote.name, tree.name(chart));
    tree.charts
        .archive(&user, has_one_version.then_some(&remote))
}

/// Whether the folder `charts` has a dependency, as `NAME` or as `NAME-VERSION.tgz`.
fn is_included(chart: &Path, name: &str) -> bool {
    let mut entries = fs::read_dir(chart.join("charts"))
        .into_iter()
        .flatten()
        .flatten();
    entries.any(|entry| {
        let file = entry.file_name().to_string_lossy().into_owned();
        let version = file
            .strip_prefix(name)
            .and_then(|rest| rest.strip_prefix('-'));
        file == name
            || version.is_some_and(|version| {
                let version = version.trim_start_matches('v');
                version.starts_with(|first: char| first.is_ascii_digit())
                    && version.ends_with(".tgz")
            })
    })
}
