//! The folders that Flux or Argo CD applies, and that the input of a survey lacks. [pure]

use operator_objects::Document;

use super::Decisions;
use crate::input::File;
use crate::objects::list;

/// Names each deployer with a folder that contains none of `files`. Rendering has replaced the
/// deployers that it could follow by their output.
pub(super) fn examine(files: &[&File], decisions: &mut Decisions) {
    let is_read = |folder: &&str| {
        let folder = segments(folder);
        let is_in = |file: &&File| {
            let path = segments(&file.shown);
            folder.is_empty() || path.windows(folder.len()).any(|part| part == folder)
        };
        files.iter().any(is_in)
    };
    let deployers = files.iter().flat_map(|file| file.objects());
    let missing = deployers.filter(|deployer| !folders(deployer).iter().all(is_read));
    let missing: Vec<String> = missing.map(|deployer| deployer.key().to_string()).collect();
    if !missing.is_empty() {
        decisions.ask(format!(
            "the input lacks the folders of these objects, so their Ingresses are not examined: {}; add the folders, or survey the cluster",
            missing.join(", ")
        ));
    }
}

fn folders(deployer: &Document) -> Vec<&str> {
    let spec = &deployer.object["spec"];
    match (deployer.group.as_str(), deployer.kind.as_str()) {
        ("kustomize.toolkit.fluxcd.io", "Kustomization") => {
            spec["path"].as_str().into_iter().collect()
        }
        ("argoproj.io", "Application") => {
            let sources = list(&spec["sources"]).chain(spec.get("source"));
            sources
                .filter_map(|source| source["path"].as_str())
                .collect()
        }
        _ => Vec::new(),
    }
}

fn segments(path: &str) -> Vec<&str> {
    let all = path.split('/');
    all.filter(|segment| !["", "."].contains(segment)).collect()
}
