//! Finds the policies of other projects in a cluster, whatever their kinds are.

use futures::{StreamExt, stream};
use operator_ingress::other_gateways::{is_gateway_domain, names_restriction};
use operator_objects::{Document, Unused};
use operator_write::Collection;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::objects::{list, text};

/// With it, one request lists the kinds of all groups (KEP-3352).
const AGGREGATED: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,\
    application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList";
const REQUESTS_MAX: usize = 16;

#[derive(Default)]
pub(crate) struct Policies {
    pub(crate) documents: Vec<Document>,
    /// What could not be listed.
    pub(crate) unread: Vec<String>,
}

/// Which kinds of other projects are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kinds {
    /// Each kind, and network policies. An object of any kind can restrict requests, so a move needs all.
    All,
    /// The kinds of other gateways, and those whose names say that they are policies (GEP-713) or
    /// restrictions. A cluster can have hundreds of others, which is too slow for a routine command.
    LikelyPolicies,
}

#[derive(Debug, PartialEq)]
struct Resource {
    group: String,
    version: String,
    kind: String,
    plural: String,
    is_namespaced: bool,
}

pub(crate) async fn list_policies(
    cluster: &Cluster,
    namespace: Option<&str>,
    kinds: Kinds,
) -> Policies {
    let mut policies = Policies::default();
    let groups = async {
        let request = http::Request::get("/apis").header(http::header::ACCEPT, AGGREGATED);
        cluster.send(request.body(Vec::new())?).await
    };
    let discovery = groups.await.unwrap_or_default();
    if list(&discovery["items"]).next().is_none() {
        policies.unread.push("the kinds of the cluster".into());
    }
    let kinds = resources(&discovery, kinds);
    let read = |resource: Resource| async move {
        let Resource {
            group,
            version,
            kind,
            plural,
            is_namespaced,
        } = &resource;
        let collection =
            Collection::new(group, version, plural, namespace.filter(|_| *is_namespaced));
        let listed = cluster
            .documents(group, kind, &format!("{}?", collection.path()))
            .await;
        listed.map_err(|_| format!("{plural}.{group}"))
    };
    let mut lists = stream::iter(kinds).map(read).buffered(REQUESTS_MAX);
    while let Some(listed) = lists.next().await {
        match listed {
            Ok(documents) => policies.documents.extend(documents),
            Err(name) => policies.unread.push(name),
        }
    }
    policies
}

impl Kinds {
    fn contain(self, group: &str, kind: &str) -> bool {
        let is_network_policy = kind.ends_with("NetworkPolicy");
        let is_foreign =
            Unused::of(group, kind) == Some(Unused::Foreign) && !group.ends_with(".k8s.io");
        match self {
            Self::All => is_foreign || is_network_policy,
            Self::LikelyPolicies => {
                let is_policy =
                    kind.ends_with("Policy") || is_gateway_domain(group) || names_restriction(kind);
                is_foreign && is_policy && !is_network_policy
            }
        }
    }
}

/// Each has its preferred version.
fn resources(discovery: &Value, kinds: Kinds) -> Vec<Resource> {
    let mut found: Vec<Resource> = Vec::new();
    for item in list(&discovery["items"]) {
        let group = text(&item["metadata"]["name"]);
        for version in list(&item["versions"]) {
            for resource in list(&version["resources"]) {
                let kind = text(&resource["responseKind"]["kind"]);
                if kinds.contain(&group, &kind)
                    && list(&resource["verbs"]).any(|verb| verb == "list")
                    && !found
                        .iter()
                        .any(|known| known.group == group && known.kind == kind)
                {
                    found.push(Resource {
                        group: group.clone(),
                        version: text(&version["version"]),
                        kind,
                        plural: text(&resource["resource"]),
                        is_namespaced: resource["scope"] == "Namespaced",
                    });
                }
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn policies_are_found_in_each_version_of_each_group() {
        let group = |name: &str, versions: &[(&str, &[&str])]| {
            let versions = versions.iter().map(|(version, kinds)| {
                let resource = |kind| json!({"resource": "all", "responseKind": {"kind": kind}, "scope": "Namespaced", "verbs": ["list"]});
                json!({"version": version, "resources": kinds.iter().map(resource).collect::<Value>()})
            });
            json!({"metadata": {"name": name}, "versions": versions.collect::<Value>()})
        };
        let discovery = json!({"items": [
            group("networking.istio.io", &[("v1", &["Sidecar"]), ("v1alpha3", &["Sidecar", "EnvoyFilter"])]),
            group("example.com", &[("v1", &["ShieldPolicy", "Database"])]),
            group("networking.k8s.io", &[("v1", &["Ingress", "NetworkPolicy"])]),
            group("admissionregistration.k8s.io", &[("v1", &["ValidatingAdmissionPolicy"])]),
            group("policy.networking.k8s.io", &[("v1alpha1", &["AdminNetworkPolicy"])]),
            group("shardway.dev", &[("v1alpha1", &["SecurityPolicy"])]),
        ]});
        let found = |kinds| {
            let found = resources(&discovery, kinds).into_iter();
            let names = found.map(|resource| format!("{}/{}", resource.version, resource.kind));
            names.collect::<Vec<_>>().join(" ")
        };
        let likely = "v1/Sidecar v1alpha3/EnvoyFilter v1/ShieldPolicy";
        assert_eq!(found(Kinds::LikelyPolicies), likely);
        let others = "v1/Database v1/NetworkPolicy v1alpha1/AdminNetworkPolicy";
        assert_eq!(found(Kinds::All), format!("{likely} {others}"));
    }
}
