//! The manifests of one folder or one run of a renderer, and the deployers among them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use operator_objects::Document;

use crate::input::application_sets::generate;
use crate::input::chart::Release;
use crate::input::deployers::{Part, Surroundings, deployment, is_source};
use crate::input::programs::{Failure, Job, Output};
use crate::input::pruning::Pruning;
use crate::input::tree::{File, Role, Tree};
use crate::input::{Applied, Followed, Unread, resource_sets, stalls, variables};

/// The result of one [`Part`].
#[derive(Default)]
pub(super) struct Source {
    pub(super) name: String,
    pub(super) folder: PathBuf,
    pub(super) is_kustomization: bool,
    pub(super) files: Vec<File>,
    /// The files whose effect `files` show.
    pub(super) consumed: BTreeSet<PathBuf>,
    /// The files that configure its deployers.
    pub(super) settings: BTreeSet<PathBuf>,
    pub(super) followed: Vec<Followed>,
    /// The providers whose values its ResourceSets have used.
    pub(super) providers: Vec<Document>,
    pub(super) bootstraps: Vec<String>,
    pub(super) unread: Vec<Unread>,
    pub(super) omitted: Vec<(String, String)>,
    pub(super) failure: Option<String>,
    /// Whether it has failed, and may apply further files of the repository.
    pub(super) hides_inputs: bool,
    /// `None` for a root.
    pub(super) applied: Option<Applied>,
}

impl Source {
    pub(super) fn pruning(&self) -> Pruning {
        let applied = self.applied.as_ref();
        applied.map_or(Pruning::Always, |applied| applied.pruning)
    }

    /// Replaces ResourceSets by their objects. Returns those of them that a deployer can read.
    pub(super) fn expand_resource_sets(&mut self, around: Surroundings<'_>) -> Vec<Document> {
        let mut sources = Vec::new();
        let files = self.files.iter_mut();
        for file in files.filter(|file| file.role == Role::Applied) {
            for document in std::mem::take(&mut file.documents) {
                let set = document.as_ref().ok();
                let Some(generated) = set.and_then(|set| resource_sets::expand(set, around)) else {
                    file.documents.push(document);
                    continue;
                };
                let objects = generated.objects.iter();
                sources.extend(objects.filter(|object| is_source(object)).cloned());
                file.documents.extend(generated.objects.into_iter().map(Ok));
                self.followed.push(generated.set);
                self.providers.extend(generated.providers);
            }
        }
        sources
    }

    /// Replaces ApplicationSets by their Applications.
    pub(super) fn generate_applications(&mut self, tree: &Tree) {
        for file in self
            .files
            .iter_mut()
            .filter(|file| file.role == Role::Applied)
        {
            for document in std::mem::take(&mut file.documents) {
                let set = document
                    .as_ref()
                    .ok()
                    .and_then(|set| Some((set, generate(set, tree)?)));
                let Some((set, generated)) = set else {
                    file.documents.push(document);
                    continue;
                };
                let applications = generated.applications.into_iter();
                let line = set.line;
                file.documents.extend(applications.map(|application| {
                    Ok(Document {
                        line,
                        ..application
                    })
                }));
                self.settings.extend(generated.files);
                self.followed.push(Followed {
                    document: set.clone(),
                    rest: generated.rest,
                    source: None,
                    archive: None,
                });
            }
        }
    }

    /// Returns the parts that its deployers apply, each with a name, except those that contain
    /// `own`. Any other deployer stays among the objects only with the sources that are not rendered.
    pub(super) fn follow(
        &mut self,
        own: Option<&Path>,
        around: Surroundings<'_>,
        own_sources: &BTreeSet<String>,
    ) -> Vec<(String, Part, Applied)> {
        let above = self.pruning();
        let mut parts = Vec::new();
        for file in &mut self.files {
            file.documents.retain_mut(|document| {
                let Ok(document) = document else { return true };
                let Some(mut found) = deployment(document, around) else {
                    return true;
                };
                let is_own = |part: &Part| own.is_some_and(|own| own.starts_with(&part.folder));
                let is_bootstrap = found.parts.iter().any(is_own);
                found.parts.retain(|part| !is_own(part));
                if is_bootstrap && found.unrendered.is_none() {
                    self.bootstraps.push(document.key().to_string());
                }
                self.settings.extend(found.files);
                if !found.parts.is_empty() {
                    self.followed.push(Followed {
                        document: document.clone(),
                        rest: found.rest,
                        source: found.source,
                        archive: found.archive,
                    });
                }
                // An Application can have one chart several times.
                let mut counts = BTreeMap::<PathBuf, usize>::new();
                for part in found.parts {
                    let count = counts.entry(part.folder.clone()).or_default();
                    *count += 1;
                    let number = if *count > 1 {
                        format!(" ({count})")
                    } else {
                        String::new()
                    };
                    let folder = around.tree.name(&part.folder);
                    let applied = Applied::by(
                        document,
                        above,
                        stalls::has_same_files(document, own_sources),
                    );
                    parts.push((
                        format!("{folder}{number} for {}", applied.deployer),
                        part,
                        applied,
                    ));
                }
                let unrendered = found.unrendered.filter(|_| !is_bootstrap);
                unrendered
                    .map(|spec| document.object["spec"] = spec)
                    .is_some()
                    || is_bootstrap
            });
        }
        parts
    }

    pub(super) fn add_output(
        &mut self,
        job: &Job,
        output: Output,
        values: &variables::Values,
        tree: &Tree,
    ) {
        let shown = tree.shown(&self.folder);
        self.consumed = output.inputs;
        let text = match output.text {
            Ok(text) => text,
            Err(Failure { message: error, .. }) => {
                // They still tell which objects the missing output is about.
                let manifests = self.consumed.iter().filter(|path| tree.is_manifest(path));
                self.files = manifests.filter_map(|path| tree.read(path).ok()).collect();
                self.files
                    .iter_mut()
                    .for_each(|file| file.role = Role::Unrendered);
                let reason = format!("it cannot be rendered: {error}");
                self.unread.push(Unread::manifests(
                    self.name.clone(),
                    shown,
                    reason,
                    output.digest,
                ));
                self.failure = Some(error);
                self.hides_inputs = output.is_incomplete || self.may_deploy(job, tree);
                return;
            }
        };
        for lacking in output.omitted {
            let (shown, text) = (tree.shown(&lacking.folder), lacking.settings.to_string());
            let name = format!("{}/ in {}", self.name, tree.name(&lacking.folder));
            let reason = format!("the plan renders it without {}", lacking.names);
            self.unread.push(Unread {
                settings: Some(lacking.settings),
                ..Unread::manifests(name, shown.clone(), reason, blake3::hash(text.as_bytes()))
            });
            self.omitted.push((shown, text));
        }
        if let Job::Helm(release) = job {
            self.leave_out_unused(release, &text, output.digest, tree);
        }
        self.add_text(values.substitute(&text), tree);
    }

    pub(super) fn add_text(&mut self, text: String, tree: &Tree) {
        let name = format!("{} (rendered)", self.name);
        let shown = format!("{} (rendered)", tree.shown(&self.folder));
        self.files.push(tree.parse(name, shown, text));
    }

    /// Whether the missing output of a job can have an object that applies a folder of the repository.
    fn may_deploy(&self, job: &Job, tree: &Tree) -> bool {
        if let Job::Helm(release) = job {
            let settings = release.settings(tree).to_string();
            return release.archive.is_none()
                || settings.contains("repoURL")
                || settings.contains("sourceRef");
        }
        let around = Surroundings {
            tree,
            rendered: None,
            written: &[],
        };
        self.files.iter().flat_map(File::objects).any(|object| {
            object.kind == "ApplicationSet"
                || deployment(object, around).is_some_and(|found| !found.parts.is_empty())
        })
    }

    /// The output does not show the effect of values that the release does not use, nor that of
    /// templates that its values switch off.
    fn leave_out_unused(
        &mut self,
        release: &Release,
        output: &str,
        digest: blake3::Hash,
        tree: &Tree,
    ) {
        let used: Vec<&Path> = output
            .lines()
            .filter_map(|line| line.strip_prefix("# Source: "))
            .map(Path::new)
            .collect();
        let has_own_values = !release.value_files.is_empty() || !release.values.is_empty();
        self.consumed.retain(|path| {
            let Ok(inner) = path.strip_prefix(&release.chart) else {
                return true;
            };
            let is_own = ["Chart.yaml", "values.yaml", "values.schema.json"]
                .iter()
                .any(|name| inner == Path::new(name));
            let is_part = inner.starts_with("charts")
                || inner.starts_with("crds")
                || inner.to_string_lossy().starts_with('.');
            if is_own || is_part || !tree.is_manifest(path) || release.value_files.contains(path) {
                return true;
            }
            let is_template = inner.starts_with("templates");
            if is_template && (has_own_values || used.iter().any(|source| source.ends_with(inner)))
            {
                return true;
            }
            let reason = if is_template {
                "the default values of its chart switch it off; pass --values"
            } else {
                "its chart is rendered without it; pass --values"
            };
            self.unread.push(Unread {
                is_unused: has_own_values && !tree.text(path).is_ok_and(|text| text.contains("{{")),
                context: (!is_template && !has_own_values).then_some(digest),
                ..Unread::file(path, tree, reason)
            });
            false
        });
    }
}
