//! Turns a repository into the manifests that would be applied.
//!
//! It starts at the *roots*: the Kustomizations, charts and manifests that nothing else includes.
//! From their output, it follows the objects of Flux and Argo CD to further folders.

mod expansion;
mod roots;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use operator_objects::Document;

use super::deployers::Content;
use super::programs::{Job, Programs};
use super::pruning::Pruning;
use super::tree::{Tree, folders_with, is_documentation, is_in};
use super::{Applied, Input, Unread, kustomization, resource_sets, stalls};

struct Renderer<'a> {
    tree: &'a Tree,
    programs: &'a mut Programs,
    /// The ConfigMaps, the Secrets and the sources of Flux in the repository, as written.
    written: Vec<Document>,
    /// The folders that the deployers in the repository name, as written.
    deployed: BTreeSet<PathBuf>,
    /// The roots that a deployer names too.
    cycle_starts: BTreeSet<PathBuf>,
    /// The files that a Kustomization reads, whether or not anything applies it.
    included: BTreeSet<PathBuf>,
    /// The folders with templates of Flux's own objects.
    templates: BTreeSet<PathBuf>,
    /// The names of the GitRepositories that are this repository and nothing more.
    own_sources: BTreeSet<String>,
    /// The states before this one, the newest first. With `None`, no deployer counts as stalled.
    earlier: Option<&'a [&'a Input]>,
    stalls: stalls::Stalls,
    count: usize,
}

/// `values` are files of values for the charts among the roots. Each one that a chart has is
/// removed from `unused_values`. A deployer that certainly fails keeps its manifests of the
/// `earlier` states.
pub(super) fn read(
    tree: &Tree,
    values: &[PathBuf],
    unused_values: &mut Vec<PathBuf>,
    programs: &mut Programs,
    earlier: Option<&[&Input]>,
) -> anyhow::Result<Input> {
    let paths = tree.files()?;
    let mut renderer = Renderer {
        tree,
        programs,
        written: Vec::new(),
        deployed: BTreeSet::new(),
        cycle_starts: BTreeSet::new(),
        included: BTreeSet::new(),
        templates: BTreeSet::new(),
        own_sources: BTreeSet::new(),
        earlier,
        stalls: BTreeMap::new(),
        count: 0,
    };
    let mut trees = Vec::new();
    for mut root in renderer.roots(&paths)? {
        if let Content::Rendered(Job::Helm(release)) = &mut root.content {
            let files = values
                .iter()
                .filter_map(|name| root.folder.join(name).canonicalize().ok());
            release.value_files = files.collect();
            unused_values.retain(|name| !root.folder.join(name).exists());
        }
        trees.push(renderer.expand(root)?);
    }
    // Only the output of a chart shows which folders its Applications name.
    for position in 0..trees.len() {
        let others = trees
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != position);
        let mut deployed = others.flat_map(|(_, sources)| sources.iter().skip(1));
        if deployed.any(|source| trees[position][0].folder == source.folder) {
            trees[position].clear();
        }
    }
    let by_programs = trees.iter().flat_map(|sources| sources.iter().skip(1));
    let by_programs: BTreeSet<String> = by_programs
        .flat_map(|source| &source.consumed)
        .map(|path| tree.name(path))
        .collect();
    let settings = trees.iter().flatten().flat_map(|source| &source.settings);
    let settings: BTreeSet<String> = settings.map(|path| tree.name(path)).collect();

    let built = trees
        .iter()
        .flatten()
        .filter(|source| source.is_kustomization);
    let built: BTreeSet<PathBuf> = built.map(|source| source.folder.clone()).collect();

    let hides_inputs = trees.iter().flatten().any(|source| source.hides_inputs);
    let charts = folders_with(&paths, &["Chart.yaml"]);

    let (mut input, mut consumed) = (Input::default(), BTreeSet::new());
    let mut providers = Vec::new();
    for sources in trees {
        if let Some(first) = sources.first() {
            let root = input.roots.entry(first.name.clone()).or_default();
            root.sources
                .extend(sources.iter().map(|source| source.name.clone()));
            root.hides_deployers |= sources.iter().any(|source| source.hides_inputs);
            root.has_deployers |= sources.iter().any(|source| {
                let mut followed = source.followed.iter();
                !source.bootstraps.is_empty()
                    || followed.any(|followed| followed.document.kind != "HelmRelease")
            });
        }
        for (position, mut source) in sources.into_iter().enumerate() {
            if position == 0 && source.failure.is_none() {
                // Such as the values of an Application.
                source.files.retain(|file| {
                    let has_objects = file.objects().any(|object| !object.name.is_empty());
                    !by_programs.contains(&file.name)
                        && (has_objects || !settings.contains(&file.name))
                });
            }
            consumed.extend(source.consumed);
            consumed.extend(source.settings);
            input.followed.extend(source.followed);
            providers.extend(source.providers);
            input
                .deployments
                .extend(source.applied.map(|applied| (source.name.clone(), applied)));
            input.bootstraps.extend(source.bootstraps);
            input.unread.extend(source.unread);
            input.omitted.extend(source.omitted);
            input
                .failures
                .extend(source.failure.map(|error| (source.name.clone(), error)));
            input
                .sources
                .entry(source.name)
                .or_default()
                .extend(source.files);
        }
    }
    resource_sets::remove_providers(&mut input, &providers);
    input.stalls = std::mem::take(&mut renderer.stalls);
    input
        .stalls
        .retain(|(_, root), _| input.roots.contains_key(root));
    if let Some(piped) = tree.read_standard_input()? {
        input.sources.insert("stdin".into(), vec![piped]);
    }
    input
        .sources
        .values_mut()
        .flatten()
        .for_each(|file| file.is_rendered = true);
    // Another release can use the file that one release of a chart leaves out.
    let is_consumed = |unread: &Unread| {
        unread
            .file
            .as_ref()
            .is_some_and(|file| consumed.contains(file))
    };
    input.unread.retain(|unread| !is_consumed(unread));
    let listed: BTreeSet<PathBuf> = input
        .unread
        .iter()
        .filter_map(|unread| unread.file.clone())
        .collect();
    for path in (&paths | &tree.hidden_manifests()?)
        .difference(&consumed)
        .filter(|path| !listed.contains(*path) && !is_documentation(path))
    {
        let reason = "nothing that the plan renders uses it, but another program may";
        let is_managed = is_in(path, &renderer.deployed)
            || path.parent().and_then(kustomization::file_in).is_some();
        let is_archived =
            tree.name(path).starts_with(".archive") && !is_in(path, &renderer.deployed);
        // Flux also reads hidden files, and a release that is not rendered can use a chart.
        let is_switched_off = is_managed
            && is_in(path, &built)
            && !hides_inputs
            && paths.contains(path)
            && !is_in(path, &charts)
            && tree.text(path).is_ok_and(|text| {
                let has_objects = text.lines().any(|line| line.starts_with("apiVersion:"));
                ((has_objects && tree.is_manifest(path)) || renderer.included.contains(path))
                    && !text.contains("{%")
            });
        let is_template = tree.is_manifest(path) && renderer.is_template(path);
        input.unread.push(Unread {
            is_switched_off: is_switched_off || (is_template && !hides_inputs),
            is_archived,
            ..Unread::file(path, tree, reason)
        });
    }
    input.consumed = consumed
        .into_iter()
        .map(|path| (tree.name(&path), path))
        .collect();
    Ok(input)
}

impl Applied {
    fn by(deployer: &Document, above: Pruning, fails_with_plan: bool) -> Self {
        Self {
            deployer: deployer.key(),
            fails_with_plan,
            pruning: Pruning::of(deployer, above),
            is_suspended: deployer.object["spec"]["suspend"] == true,
            variables: BTreeMap::new(),
        }
    }
}
