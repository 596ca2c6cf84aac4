//! Renders a root, and level by level the folders that its deployers apply.

use std::collections::BTreeSet;

use anyhow::ensure;
use operator_objects::Document;

use super::Renderer;
use super::source::Source;
use crate::input::deployers::{Content, Part, Surroundings, is_source, missing_part};
use crate::input::programs::{Failure, Job};
use crate::input::stalls::{self, Stall};
use crate::input::tree::{File, Role};
use crate::input::{Applied, variables};
use crate::objects::{lacks_namespace, place};

/// Folders that are rendered for one side. Objects that name each other would never end.
const SOURCES_MAX: usize = 20_000;

impl Renderer<'_> {
    /// Returns the source of a root, and then those that its objects apply.
    pub(super) fn expand(&mut self, root: Part) -> anyhow::Result<Vec<Source>> {
        let (origin, root_folder) = (self.tree.name(&root.folder), root.folder.clone());
        let (mut sources, mut seen) = (Vec::<Source>::new(), BTreeSet::new());
        let mut waiting = vec![(origin.clone(), root, None)];
        let mut rendered = Vec::new();
        let named_objects = |source: &Source| -> Vec<Document> {
            let objects = source.files.iter().flat_map(File::objects);
            objects
                .filter(|object| is_source(object))
                .cloned()
                .collect()
        };
        while !waiting.is_empty() {
            // A release can take its values or its chart from any folder of its level.
            let first = sources.len();
            for (name, part, applied) in std::mem::take(&mut waiting) {
                self.count += 1;
                ensure!(
                    self.count <= SOURCES_MAX,
                    "the input has more than {SOURCES_MAX} folders to render; pass fewer with -f"
                );
                let source = self.render(name, part, applied, &origin, &sources)?;
                rendered.extend(named_objects(&source));
                sources.push(source);
            }
            for source in &mut sources[first..] {
                let around = Surroundings {
                    tree: self.tree,
                    rendered: Some(&rendered),
                    written: &self.written,
                };
                let generated = source.expand_resource_sets(around);
                rendered.extend(generated);
                self.follow_missing_paths(source, &origin, &mut waiting);
            }
            for source in &mut sources[first..] {
                // Its own objects are the nearest.
                let shared = rendered.len();
                rendered.extend(named_objects(source));
                let around = Surroundings {
                    tree: self.tree,
                    rendered: Some(&rendered),
                    written: &self.written,
                };
                source.generate_applications(self.tree);
                // The object of `flux bootstrap` applies the folder that it is in.
                let own = (first == 0).then(|| source.folder.clone());
                for (name, part, applied) in
                    source.follow(own.as_deref(), around, &self.own_sources)
                {
                    let name = format!("{name} from {origin}");
                    let closes_cycle =
                        part.folder == root_folder && self.cycle_starts.contains(&root_folder);
                    if !closes_cycle && seen.insert(name.clone()) {
                        waiting.push((name, part, Some(applied)));
                    }
                }
                rendered.truncate(shared);
            }
        }
        Ok(sources)
    }

    /// Replaces each Kustomization of Flux whose path does not exist by a source that fails, if
    /// it is known what Flux keeps.
    fn follow_missing_paths(
        &mut self,
        source: &mut Source,
        origin: &str,
        waiting: &mut Vec<(String, Part, Option<Applied>)>,
    ) {
        let above = source.pruning();
        let files = source.files.iter_mut();
        for file in files.filter(|file| file.role == Role::Applied) {
            file.documents.retain(|document| {
                let Ok(document) = document else { return true };
                let Some(part) = missing_part(document, self.tree)
                    .filter(|_| stalls::has_same_files(document, &self.own_sources))
                else {
                    return true;
                };
                let folder = self.tree.name(&part.folder);
                let error = format!("the path {folder} does not exist");
                let digest = blake3::hash(error.as_bytes());
                let applied = Applied::by(document, above, true);
                let is_replaced = self.stall(&applied, origin, &error, digest).is_some();
                let name = format!("{folder} for {} from {origin}", applied.deployer);
                waiting.extend(is_replaced.then_some((name, part, Some(applied))));
                !is_replaced
            });
        }
    }

    /// Records that a deployer fails, and returns the manifests that it has applied before.
    fn stall(
        &mut self,
        applied: &Applied,
        origin: &str,
        error: &str,
        digest: blake3::Hash,
    ) -> Option<String> {
        let deployer = (applied.deployer.clone(), origin.to_owned());
        let kept = stalls::last_applied(&deployer, self.earlier?);
        let stall = Stall {
            error: error.to_owned(),
            is_replaced: kept.is_some(),
            digest,
        };
        self.stalls.insert(deployer, stall);
        kept.map(str::to_owned)
    }

    /// `earlier` can have the ConfigMaps with its variables.
    fn render(
        &mut self,
        name: String,
        part: Part,
        applied: Option<Applied>,
        origin: &str,
        earlier: &[Source],
    ) -> anyhow::Result<Source> {
        let tree = self.tree;
        let mut source = Source {
            name,
            folder: part.folder,
            is_kustomization: matches!(part.content, Content::Rendered(Job::Kustomize(_))),
            applied,
            ..Source::default()
        };
        match &part.content {
            Content::Files(paths) => {
                source.files = paths
                    .iter()
                    .map(|path| tree.read(path))
                    .collect::<anyhow::Result<_>>()?;
                source.consumed = paths.iter().cloned().collect();
            }
            Content::Missing => {
                let kept = source.applied.as_ref().and_then(|applied| {
                    let deployer = (applied.deployer.clone(), origin.to_owned());
                    stalls::last_applied(&deployer, self.earlier?)
                });
                source.add_text(kept.unwrap_or_default().to_owned(), tree);
            }
            Content::Rendered(job) => {
                let mut output = self.programs.run(job, tree);
                // The variables also go into all that the output lacks.
                let settings = format!("{}{}", output.digest, part.variables);
                output.digest = blake3::hash(settings.as_bytes());
                for lacking in &mut output.omitted {
                    lacking.settings["postBuild"] = part.variables.clone();
                }
                let rendered = earlier
                    .iter()
                    .flat_map(|source| &source.files)
                    .flat_map(File::objects);
                let values = variables::Values::of(&part.variables, rendered, &self.written);
                let mut asked = variables::names_in(output.text.as_deref().unwrap_or_default());
                asked.retain(|name| part.variables["substitute"][name].is_null());
                let failure = output.text.as_ref().err();
                let stalled = failure.zip(source.applied.as_ref());
                let kept = stalled
                    .filter(|(failure, applied)| {
                        applied.fails_with_plan && is_certain(failure, job)
                    })
                    .and_then(|(failure, applied)| {
                        self.stall(applied, origin, &failure.message, output.digest)
                    });
                if let Some(text) = kept {
                    source.consumed = output.inputs;
                    source.add_text(text, tree);
                } else {
                    source.add_output(job, output, &values, tree);
                }
                if let Some(applied) = &mut source.applied {
                    let texts = source.files.iter().map(|file| &file.text);
                    let open: BTreeSet<_> =
                        texts.flat_map(|text| variables::names_in(text)).collect();
                    let has_value = |name: String| (name.clone(), !open.contains(&name));
                    applied.variables = asked.into_iter().map(has_value).collect();
                }
            }
        }
        if let Some(namespace) = &part.namespace {
            let documents = source
                .files
                .iter_mut()
                .flat_map(|file| file.documents.iter_mut().flatten());
            for document in documents.filter(|document| lacks_namespace(document)) {
                place(std::slice::from_mut(document), namespace);
            }
        }
        Ok(source)
    }
}

/// Whether a job also fails in a cluster.
fn is_certain(failure: &Failure, job: &Job) -> bool {
    failure.is_in_input
        && match job {
            Job::Kustomize(_) => true,
            Job::Helm(release) => !stalls::may_work_in_cluster(release, &failure.message),
        }
}
