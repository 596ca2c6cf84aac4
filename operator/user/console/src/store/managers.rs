//! Recognises objects that a tool applies from its own source, and would change back. [pure]

use api_admin::Manager;
use serde_json::Value;

/// Each tool with its labels and annotations, and its field managers. A tool that runs Helm precedes Helm.
const TOOLS: [(Manager, &[&str], &[&str]); 4] = [
    (Manager::Flagger, &[], &["flagger"]),
    (
        Manager::ArgoCd,
        &[
            "argocd.argoproj.io/tracking-id",
            "argocd.argoproj.io/instance",
        ],
        &["argocd-controller", "argocd-application-controller"],
    ),
    (
        Manager::Flux,
        &[
            "kustomize.toolkit.fluxcd.io/name",
            "helm.toolkit.fluxcd.io/name",
        ],
        &["kustomize-controller", "helm-controller"],
    ),
    (Manager::Helm, &["meta.helm.sh/release-name"], &["helm"]),
];

pub(super) fn of(object: &Value) -> Option<Manager> {
    let metadata = &object["metadata"];
    let list = |field: &str| metadata[field].as_array().into_iter().flatten();
    if list("ownerReferences").any(|owner| {
        owner["apiVersion"]
            .as_str()
            .is_some_and(|of| of.starts_with("flagger.app/"))
    }) {
        return Some(Manager::Flagger);
    }
    let is_marked = |name: &&str| {
        metadata["labels"]
            .get(name)
            .or(metadata["annotations"].get(name))
            .is_some()
    };
    let is_writer = |name: &&str| {
        list("managedFields")
            .any(|entry| entry["manager"] == *name && entry.get("subresource").is_none())
    };
    let mut tools = TOOLS.into_iter();
    let found = tools
        .find(|(_, marks, managers)| marks.iter().any(is_marked) || managers.iter().any(is_writer));
    // The output of `helm template` has only this label.
    let is_rendered = metadata["labels"]["app.kubernetes.io/managed-by"] == "Helm";
    found
        .map(|(tool, ..)| tool)
        .or(is_rendered.then_some(Manager::Helm))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_outermost_tool_is_the_manager() {
        let helm = json!({"app.kubernetes.io/managed-by": "Helm"});
        for (metadata, expected) in [
            (
                json!({"managedFields": [{"manager": "kubectl-edit"}], "labels": {"app.kubernetes.io/instance": "a"}}),
                None,
            ),
            (json!({"labels": helm}), Some(Manager::Helm)),
            (
                json!({"labels": helm, "managedFields": [{"manager": "argocd-controller"}]}),
                Some(Manager::ArgoCd),
            ),
            (
                json!({"labels": {"helm.toolkit.fluxcd.io/name": "a"}, "annotations": {"meta.helm.sh/release-name": "a"}}),
                Some(Manager::Flux),
            ),
            (
                json!({"labels": helm, "ownerReferences": [{"apiVersion": "flagger.app/v1beta1"}]}),
                Some(Manager::Flagger),
            ),
            (
                json!({"managedFields": [{"manager": "flagger", "subresource": "status"}]}),
                None,
            ),
        ] {
            assert_eq!(of(&json!({"metadata": metadata})), expected, "{metadata}");
        }
    }
}
