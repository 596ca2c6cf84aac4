//! Asks the API server whether the user can install the chart, or whether the operator has its rights.

use futures::future::join_all;
use serde_json::json;

use super::facts::{Facts, Installation, variable};
use super::{Check, Finding};
use crate::cluster::Cluster;
use crate::objects::text;

const CHECK: Check = Check("rights");
const GATEWAY_API: &str = api::GATEWAY_GROUP;
const RBAC: &str = "rbac.authorization.k8s.io";

/// Verb, group and resource.
type Right = [&'static str; 3];

const TO_INSTALL: &[Right] = &[
    [
        "create",
        "apiextensions.k8s.io",
        "customresourcedefinitions",
    ],
    ["create", RBAC, "clusterroles"],
    ["create", RBAC, "clusterrolebindings"],
    ["create", GATEWAY_API, "gatewayclasses"],
];
/// One right for each thing that the operator does.
const IN_CLUSTER: &[Right] = &[
    ["watch", GATEWAY_API, "gatewayclasses"],
    ["patch", GATEWAY_API, "gatewayclasses/status"],
    ["watch", "apiextensions.k8s.io", "customresourcedefinitions"],
    ["watch", api::POOL_GROUP, "tenants"],
    ["watch", "", "namespaces"],
    ["get", "", "nodes"],
    ["create", "authentication.k8s.io", "tokenreviews"],
];
const IN_WATCHED_NAMESPACES: &[Right] = &[
    ["watch", GATEWAY_API, "gateways"],
    ["patch", GATEWAY_API, "gateways/status"],
    ["watch", GATEWAY_API, "httproutes"],
    ["patch", GATEWAY_API, "httproutes/status"],
    ["watch", GATEWAY_API, "referencegrants"],
    ["watch", "", "secrets"],
    ["create", "", "services"],
    ["patch", "", "services"],
    ["create", "discovery.k8s.io", "endpointslices"],
    ["patch", "discovery.k8s.io", "endpointslices"],
];
const IN_OWN_NAMESPACE: &[Right] = &[
    ["patch", api::POOL_GROUP, "shardpools/status"],
    ["create", "apps", "statefulsets"],
    ["patch", "apps", "statefulsets"],
    ["patch", "", "pods"],
    ["delete", "", "pods"],
    ["patch", "", "pods/status"],
];
/// Watched namespaces that are checked.
const NAMESPACES_MAX: usize = 10;

pub(super) async fn check(cluster: &Cluster, facts: &Facts) -> Finding {
    if facts.unknown_installation.is_some() {
        return CHECK.skipped("it is not known whether Shardway is installed");
    }
    let (account, needed) = match &facts.installation {
        Some(installation) => {
            let name = text(&installation.operators[0]["spec"]["serviceAccountName"]);
            (
                Some((&*installation.namespace, name)),
                of_operator(installation),
            )
        }
        None => (
            None,
            Vec::from_iter(TO_INSTALL.iter().map(|right| (String::new(), *right))),
        ),
    };
    let reviews = needed
        .iter()
        .map(|(namespace, right)| review(cluster, account.as_ref(), namespace, *right));
    let missing: anyhow::Result<Vec<_>> = join_all(reviews)
        .await
        .into_iter()
        .filter_map(Result::transpose)
        .collect();
    match (missing.map(|all| all.join(", ")), account) {
        (Err(error), _) => CHECK.skipped(&format!("{error:#}")),
        (Ok(missing), None) if missing.is_empty() => CHECK.ok("you can create the CRDs and the roles of the chart"),
        (Ok(missing), None) => CHECK.error(format!("you cannot {missing}"), "install the chart as an administrator of the cluster"),
        (Ok(missing), Some(_)) if missing.is_empty() => CHECK.ok(format!("the operator has the {} rights that were checked", needed.len())),
        (Ok(missing), Some(_)) => CHECK.error(format!("the operator cannot {missing}"), "restore the roles of the chart with `helm upgrade`, or add these rights to your own roles"),
    }
}

/// Each right with its namespace; empty for all.
fn of_operator(installation: &Installation) -> Vec<(String, Right)> {
    let watched = variable(&installation.operators[0], "SHARDWAY_NAMESPACES");
    let watched = watched
        .split(',')
        .take(NAMESPACES_MAX)
        .map(|name| (name, IN_WATCHED_NAMESPACES));
    let groups = [
        ("", IN_CLUSTER),
        (&*installation.namespace, IN_OWN_NAMESPACE),
    ]
    .into_iter()
    .chain(watched);
    groups
        .flat_map(|(namespace, rights)| rights.iter().map(|right| (namespace.to_owned(), *right)))
        .collect()
}

/// Describes the right if it is missing. `account` is the namespace and the name of a ServiceAccount; `None` asks about the user.
async fn review(
    cluster: &Cluster,
    account: Option<&(&str, String)>,
    namespace: &str,
    [verb, group, path]: Right,
) -> anyhow::Result<Option<String>> {
    let (resource, subresource) = path.split_once('/').unwrap_or((path, ""));
    let mut spec = json!({"resourceAttributes": {"namespace": namespace, "verb": verb, "group": group, "resource": resource, "subresource": subresource}});
    let kind = match account {
        Some((own, name)) => {
            spec["user"] = json!(format!("system:serviceaccount:{own}:{name}"));
            spec["groups"] = json!([
                "system:authenticated",
                "system:serviceaccounts",
                format!("system:serviceaccounts:{own}")
            ]);
            "SubjectAccessReview"
        }
        None => "SelfSubjectAccessReview",
    };
    let body = json!({"apiVersion": "authorization.k8s.io/v1", "kind": kind, "spec": spec});
    let answer = cluster
        .request(
            &format!("/apis/authorization.k8s.io/v1/{}s", kind.to_lowercase()),
            Some(&body),
        )
        .await?;
    let place = if namespace.is_empty() {
        String::new()
    } else {
        format!(" in {namespace}")
    };
    Ok((answer["status"]["allowed"] != true).then(|| format!("{verb} {path}{place}")))
}
