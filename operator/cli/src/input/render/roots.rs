//! Finds the Kustomizations, charts and manifests that nothing else includes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use operator_objects::Document;
use serde_json::Value;

use super::Renderer;
use crate::input::application_sets::generate;
use crate::input::chart::Release;
use crate::input::cycles::{Edge, deployed_folders};
use crate::input::deployers::{Content, Part, Surroundings, deployment, is_source};
use crate::input::kustomization::{self, Build};
use crate::input::programs::Job;
use crate::input::resource_sets;
use crate::input::tree::{folders_with, is_in};
use crate::objects::text;

impl Renderer<'_> {
    pub(super) fn roots(&mut self, paths: &BTreeSet<PathBuf>) -> anyhow::Result<Vec<Part>> {
        let tree = self.tree;
        let charts = folders_with(paths, &["Chart.yaml"]);
        let kustomizations = folders_with(paths, &kustomization::NAMES);
        // The files and the folders that a Kustomization uses.
        let (mut included, mut edges) = (BTreeSet::new(), Vec::new());
        for folder in &kustomizations {
            let mut inputs = Build::of(folder).inputs(tree);
            inputs.folders.remove(folder);
            included.extend(inputs.folders);
            included.extend(inputs.stage.inputs);
        }
        let manifests = paths
            .iter()
            .filter(|path| tree.is_manifest(path) && !is_in(path, &charts));
        let mut open_sources = Vec::new();
        // A pipe can be read only once.
        for path in manifests.clone().filter(|path| path.is_file()) {
            for document in tree.read(path)?.documents.into_iter().flatten() {
                let around = Surroundings {
                    tree,
                    rendered: None,
                    written: &[],
                };
                let generated = generate(&document, tree)
                    .map(|set| set.applications)
                    .or_else(|| Some(resource_sets::generate(&document, around)?.objects));
                for deployer in generated.iter().flatten().chain([&document]) {
                    for part in deployment(deployer, around).unwrap_or_default().parts {
                        let source = &deployer.object["spec"]["sourceRef"];
                        self.own_sources.insert(text(&source["name"]));
                        edges.extend((!path.starts_with(&part.folder)).then(|| Edge {
                            file: path.clone(),
                            folder: part.folder,
                        }));
                    }
                }
                if document.kind == "GitRepository" && has_open_url(&document) {
                    open_sources.push((path, document.key()));
                }
                if is_source(&document) {
                    self.written.push(document);
                }
            }
        }
        for source in &self.written {
            if !source.object["spec"]["include"].is_null() {
                self.own_sources.remove(&source.name);
            }
        }
        // Flux substitutes nothing in a root, so a program has made the other object from this one.
        for (path, key) in open_sources {
            let mut others = self.written.iter();
            if others.any(|other| other.key() == key && !has_open_url(other))
                && !included.contains(path)
                && !is_in(path, &kustomizations)
                && edges.iter().all(|edge| !path.starts_with(&edge.folder))
            {
                self.templates.extend(path.parent().map(Path::to_owned));
            }
        }
        edges.retain(|edge| !self.is_template(&edge.file));
        let mut deployed = deployed_folders(&edges);
        let named = edges.into_iter().map(|edge| edge.folder);
        self.cycle_starts = named.filter(|folder| !deployed.contains(folder)).collect();
        let is_root = |folder: &&PathBuf| {
            !included.contains(*folder)
                && !is_in(folder, &deployed)
                && !folder.parent().is_some_and(|above| is_in(above, &charts))
        };
        let part = |folder: &Path, content| Part {
            folder: folder.to_owned(),
            content,
            namespace: None,
            variables: Value::Null,
        };
        let mut roots = Vec::new();
        for folder in kustomizations.difference(&charts).filter(is_root) {
            if !kustomization::is_component(folder, tree) {
                roots.push(part(
                    folder,
                    Content::Rendered(Job::Kustomize(Build::of(folder))),
                ));
            }
        }
        for chart in charts.iter().filter(is_root) {
            let settings = tree.settings(&chart.join("Chart.yaml")).unwrap_or_default();
            let release = Release {
                chart: chart.clone(),
                name: settings["name"]
                    .as_str()
                    .unwrap_or("release")
                    .to_lowercase(),
                namespace: "default".into(),
                ..Release::default()
            };
            if settings["type"] != "library" {
                roots.push(part(chart, Content::Rendered(Job::Helm(release))));
            }
        }
        let mut loose: BTreeMap<&Path, Vec<PathBuf>> = BTreeMap::new();
        for path in manifests.filter(|path| !self.is_template(path)) {
            if !included.contains(path) && !is_in(path, &kustomizations) && !is_in(path, &deployed)
            {
                loose
                    .entry(path.parent().unwrap_or(path))
                    .or_default()
                    .push(path.clone());
            }
        }
        roots.extend(
            loose
                .into_iter()
                .map(|(folder, files)| part(folder, Content::Files(files))),
        );
        // The root is nearly always that of another repository.
        deployed.retain(|folder| Some(folder) != tree.root.as_ref());
        self.deployed = deployed;
        self.included = included;
        Ok(roots)
    }

    pub(super) fn is_template(&self, file: &Path) -> bool {
        let folder = file.parent();
        folder.is_some_and(|folder| self.templates.contains(folder))
    }
}

/// Whether the URL of a source is a variable.
fn has_open_url(source: &Document) -> bool {
    text(&source.object["spec"]["url"]).starts_with("${")
}
