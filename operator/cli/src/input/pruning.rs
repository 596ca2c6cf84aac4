//! Whether a deployer deletes an object that leaves its manifests. [pure]

use operator_objects::Document;
use serde_json::Value;

use crate::objects::{list, text};

/// When a deployer deletes its objects, from the most cases to the fewest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pruning {
    Always,
    /// Its objects stay if the deployer itself is deleted.
    WhileDeployed,
    Never,
}

impl Pruning {
    /// `above` is that of the deployer that applies this one.
    pub(super) fn of(deployer: &Document, above: Self) -> Self {
        let (spec, metadata) = (&deployer.object["spec"], &deployer.object["metadata"]);
        let (keeps_removed, orphans) = if deployer.kind == "Application" {
            // A manual synchronization prunes everything at once, or nothing.
            let automated = &spec["syncPolicy"]["automated"];
            let mut finalizers = list(&metadata["finalizers"]).map(text);
            (
                automated.is_object() && automated["prune"] != true,
                !finalizers.any(|name| name.starts_with("resources-finalizer.")),
            )
        } else {
            (spec["prune"] == false, spec["deletionPolicy"] == "Orphan")
        };
        if keeps_removed {
            Self::Never
        } else if orphans || above != Self::Always || opts_out(&deployer.object) {
            Self::WhileDeployed
        } else {
            Self::Always
        }
    }
}

/// Whether an object tells Flux, Helm or Argo CD not to delete it.
pub(crate) fn opts_out(object: &Value) -> bool {
    let (labels, annotations) = (
        &object["metadata"]["labels"],
        &object["metadata"]["annotations"],
    );
    let options = text(&annotations["argocd.argoproj.io/sync-options"]);
    [labels, annotations]
        .iter()
        .any(|all| all["kustomize.toolkit.fluxcd.io/prune"] == "disabled")
        || annotations["helm.sh/resource-policy"] == "keep"
        || options.contains("Prune=false")
        || options.contains("Delete=false")
}
