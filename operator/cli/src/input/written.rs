//! Reads manifests as they are written, as `kubectl apply -R -f` does.

use std::collections::BTreeSet;

use operator_objects::Unused;

use super::kustomization::{self, Build};
use super::tree::{File, Role, Tree, folders_with, is_documentation, is_in};
use super::{Input, Unread};

pub(super) fn read(tree: &Tree) -> anyhow::Result<Input> {
    let paths = tree.files()?;
    let kustomizations = folders_with(&paths, &kustomization::NAMES);
    let charts = folders_with(&paths, &["Chart.yaml"]);
    let (mut listed, mut transformed) = (BTreeSet::new(), BTreeSet::new());
    for inputs in kustomizations
        .iter()
        .map(|folder| Build::of(folder).inputs(tree))
    {
        let files = if inputs.transforms || inputs.stage.refusal.is_some() {
            &mut transformed
        } else {
            &mut listed
        };
        files.extend(inputs.stage.inputs);
    }
    let mut input = Input::default();
    let mut files: Vec<File> = tree.read_standard_input()?.into_iter().collect();
    for path in paths
        .iter()
        .filter(|path| tree.is_manifest(path) || !is_documentation(path))
    {
        if !tree.is_manifest(path) {
            let reason = "it is not a manifest, and a program may make manifests from it";
            input.unread.push(Unread::file(path, tree, reason));
            continue;
        }
        let mut file = tree.read(path)?;
        if is_in(path, &charts)
            || transformed.contains(path)
            || (is_in(path, &kustomizations) && !listed.contains(path))
        {
            file.role = Role::Template;
            input.unread.extend(template(&file));
        }
        files.push(file);
    }
    input.sources.insert(String::new(), files);
    Ok(input)
}

/// Returns `None` for a file with only Deployments and the like.
fn template(file: &File) -> Option<Unread> {
    let is_unrelated = file.documents.iter().all(|document| {
        document.as_ref().is_ok_and(|document| {
            !document.name.is_empty()
                && Unused::of(&document.group, &document.kind) == Some(Unused::Unrelated)
        })
    });
    (!is_unrelated).then(|| {
        Unread::manifests(
            file.name.clone(),
            file.shown.clone(),
            "Kustomize or Helm decides what becomes of it; pass --render".into(),
            blake3::hash(file.text.replace("\r\n", "\n").as_bytes()),
        )
    })
}
