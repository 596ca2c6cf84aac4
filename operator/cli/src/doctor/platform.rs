//! What an installation needs from the cluster: versions, CRDs, volumes and nodes. [pure]

use std::collections::BTreeSet;

use api::Kind;
use api::kind::Presence;
use operator_translate::is_tested_version;
use serde_json::Value;

use super::facts::{Facts, gateway_api_kinds};
use super::{Check, Finding, Level};
use crate::objects::{list, text};

/// The oldest minor version of Kubernetes 1.
const KUBERNETES_MIN: u32 = 33;
const INSTALL_CRDS: &str = "kubectl apply --server-side -f https://github.com/kubernetes-sigs/gateway-api/releases/download/v1.6.3/standard-install.yaml";
pub(super) const ZONE: &str = "topology.kubernetes.io/zone";

/// The numbers in a version such as `v1.33.4-eks-1`.
pub(super) fn numbers(version: &str) -> Vec<u32> {
    let parts = version.trim_start_matches('v').split(['.', '-', '+', '@']);
    parts.map_while(|part| part.parse().ok()).take(3).collect()
}

pub(super) fn kubernetes(facts: &Facts) -> Vec<Finding> {
    let (check, version) = (Check("Kubernetes"), &facts.version);
    vec![match numbers(version) >= vec![1, KUBERNETES_MIN] {
        true => check.ok(version),
        false => check.error(
            format!("{version} is too old"),
            format!("upgrade the cluster to 1.{KUBERNETES_MIN} or newer"),
        ),
    }]
}

pub(super) fn crds(facts: &Facts) -> Vec<Finding> {
    let check = Check("Gateway API");
    let crds = match &facts.crds {
        Ok(crds) => crds,
        Err(reason) => return vec![check.skipped(reason)],
    };
    let fix = crds_fix(crds);
    let (mut findings, mut missing) = (Vec::new(), Vec::new());
    for info in gateway_api_kinds() {
        let Some(crd) = crds
            .iter()
            .find(|crd| crd["spec"]["names"]["kind"] == info.kind)
        else {
            missing.extend((info.presence == Presence::Required).then_some(info.kind));
            continue;
        };
        let mut served = list(&crd["spec"]["versions"]).filter(|version| version["served"] == true);
        if !served.any(|version| info.versions.iter().any(|known| version["name"] == *known)) {
            let harm = if info.kind == Kind::BackendTlsPolicy.name() {
                ", and sends clear text to their backends"
            } else {
                ""
            };
            let message = format!(
                "{} has no version {}, so Shardway ignores these objects{harm}",
                info.kind, info.versions[0]
            );
            findings.push(check.warning(message, &fix));
        }
    }
    let version = |crd: &Value| {
        text(&crd["metadata"]["annotations"]["gateway.networking.k8s.io/bundle-version"])
    };
    let versions = BTreeSet::from_iter(crds.iter().map(version));
    let listed = Vec::from_iter(versions.iter().map(String::as_str)).join(", ");
    findings.push(if !missing.is_empty() {
        check.error(
            format!("the CRDs of {} are missing", missing.join(", ")),
            fix,
        )
    } else if versions.iter().all(|version| is_tested_version(version)) {
        check.ok(listed)
    } else {
        check.warning(
            format!(
                "the CRDs have the versions {listed}, and Shardway is not tested with all of them"
            ),
            fix,
        )
    });
    findings
}

/// A platform or a tool that has installed the CRDs would revert or refuse other ones.
fn crds_fix(crds: &[Value]) -> String {
    match crds.iter().find_map(manager) {
        Some(manager) => format!(
            "{manager} manages these CRDs, so update them through it or your platform; see docs/reference/installation.md#managed-crds"
        ),
        None => INSTALL_CRDS.into(),
    }
}

/// What has installed an object, unless it was a user with kubectl.
fn manager(object: &Value) -> Option<&str> {
    let metadata = &object["metadata"];
    // It runs kubectl, so the field managers do not show it.
    if metadata["labels"]
        .get("addonmanager.kubernetes.io/mode")
        .is_some()
    {
        return Some("the add-on manager of the cluster");
    }
    list(&metadata["managedFields"])
        .filter(|entry| entry["fieldsV1"]["f:spec"].get("f:versions").is_some())
        .filter_map(|entry| entry["manager"].as_str())
        .find(|manager| !manager.starts_with("kubectl"))
}

pub(super) fn storage(facts: &Facts) -> Vec<Finding> {
    const FIX: &str =
        "set operator.storage.className, or operator.storage.persistent=false for a trial";
    let check = Check("volumes");
    if let Some(installation) = &facts.installation {
        let claims = match &installation.claims {
            Ok(claims) => claims,
            Err(reason) => return vec![check.skipped(reason)],
        };
        return vec![match claims
            .iter()
            .find(|claim| claim["status"]["phase"] != "Bound")
        {
            Some(claim) => check.error(
                format!("claim {} has no volume", text(&claim["metadata"]["name"])),
                format!("read its Events; to change the class, uninstall and {FIX}"),
            ),
            None if claims.is_empty() => check.warning(
                "the operator has no volumes",
                "for production, install again with operator.storage.persistent=true",
            ),
            None => check.ok(format!("{0} of {0} claims are bound", claims.len())),
        }];
    }
    let classes = match &facts.storage_classes {
        Ok(classes) => classes,
        Err(reason) => return vec![check.skipped(reason)],
    };
    let name = |class: &Value| text(&class["metadata"]["name"]);
    let is_default = |class: &&Value| {
        class["metadata"]["annotations"]["storageclass.kubernetes.io/is-default-class"] == "true"
    };
    vec![match classes.iter().find(is_default) {
        None if classes.is_empty() => check.error("the cluster has no StorageClass", FIX),
        None => check.warning(format!("none of the StorageClasses is the default: {}", Vec::from_iter(classes.iter().map(name)).join(", ")), FIX),
        Some(class) if class["volumeBindingMode"] != "WaitForFirstConsumer" => check.warning(
            format!("StorageClass {} creates volumes before their pods have nodes, so all replicas can end up in one zone", name(class)),
            "set operator.storage.className to a class with volumeBindingMode: WaitForFirstConsumer",
        ),
        Some(class) => check.ok(format!("the default StorageClass is {}", name(class))),
    }]
}

/// The nodes that accept ordinary pods for Linux.
pub(super) fn usable(nodes: &[Value]) -> impl Iterator<Item = &Value> + Clone {
    nodes.iter().filter(|node| {
        let system = node["metadata"]["labels"]["kubernetes.io/os"].as_str();
        system.is_none_or(|system| system == "linux")
            && list(&node["spec"]["taints"]).all(|taint| taint["effect"] == "PreferNoSchedule")
    })
}

pub(super) fn nodes(facts: &Facts) -> Vec<Finding> {
    let check = Check("nodes");
    let nodes = match &facts.nodes {
        Ok(nodes) => usable(nodes),
        Err(reason) => return vec![check.skipped(reason)],
    };
    let zones = BTreeSet::from_iter(
        nodes
            .clone()
            .filter_map(|node| node["metadata"]["labels"][ZONE].as_str()),
    );
    let (count, zones) = (nodes.count(), zones.len());
    let message = format!("{count} accept pods, in {zones} zones");
    vec![match count < 3 {
        true => check.warning(
            format!("{message}; the loss of one can stop all changes"),
            "uncordon drained nodes; for production, use at least three",
        ),
        false => check.ok(message),
    }]
}

/// The API server does not know for which architectures an image exists.
pub(super) fn architectures(facts: &Facts) -> Vec<Finding> {
    let nodes = usable(facts.nodes.as_deref().unwrap_or_default());
    let found: BTreeSet<&str> = nodes
        .filter_map(|node| node["metadata"]["labels"]["kubernetes.io/arch"].as_str())
        .collect();
    if found.len() < 2 {
        return Vec::new();
    }
    let found: Vec<&str> = found.into_iter().collect();
    vec![Check("nodes").finding(
        Level::Note,
        format!("they have the architectures {}, and pods can run on each", found.join(", ")),
        Some("copy the images with `skopeo copy --all`, or set kubernetes.io/arch in operator.nodeSelector, pool.nodeSelector and console.nodeSelector".into()),
    )]
}
