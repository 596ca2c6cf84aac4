//! Reads the policies of Envoy Gateway, with the Gateways and routes that they target.

use anyhow::{Context, ensure};
use api::GATEWAY_GROUP;
use operator_envoy::{GROUP, KINDS, is_policy};
use operator_objects::Document;

use super::input::{Input, unique_keys};
use crate::cluster::Cluster;

const NOTES: [&str; 2] = [
    "a policy of a route replaces only the fields of the policies in the input; convert all policies of a Gateway in one run",
    "unlike Envoy Gateway, Shardway has no default limit of 15 s for a request, and passes on headers with _ in their names",
];

/// Keeps the routes of all namespaces, because they have the Services of a Gateway.
pub(super) fn select(
    mut documents: Vec<Document>,
    namespace: Option<&str>,
) -> anyhow::Result<Input> {
    documents.retain(|one| !is_policy(one) || namespace.is_none_or(|only| one.namespace == only));
    let keys = unique_keys(documents.iter().filter(|one| is_policy(one)))?;
    ensure!(!keys.is_empty(), "the input has no policy of {GROUP}");
    Ok(Input {
        documents,
        config_map: None,
        notes: NOTES.map(str::to_owned).into(),
    })
}

pub(super) async fn from_cluster(
    cluster: &Cluster,
    namespace: Option<&str>,
) -> anyhow::Result<Vec<Document>> {
    let scope = namespace.map_or_else(String::new, |name| format!("/namespaces/{name}"));
    let list_kind = async |group: &str, version: &str, kind: &str, plural: &str| {
        cluster
            .documents(
                group,
                kind,
                &format!("/apis/{group}/{version}{scope}/{plural}?"),
            )
            .await
    };
    let policies = KINDS.map(|(kind, plural)| (GROUP, "v1alpha1", kind, plural));
    let targets = [
        ("Gateway", "gateways"),
        ("HTTPRoute", "httproutes"),
        ("GRPCRoute", "grpcroutes"),
    ];
    let mut documents = Vec::new();
    for (group, version, kind, plural) in policies
        .into_iter()
        .chain(targets.map(|(kind, plural)| (GATEWAY_GROUP, "v1", kind, plural)))
    {
        let found = list_kind(group, version, kind, plural).await;
        documents.extend(found.with_context(|| format!("list {plural}.{group}"))?);
    }
    // Not each installation has this kind. Without it, the findings name the targets that stay open.
    let tcp_routes = list_kind(GATEWAY_GROUP, "v1alpha2", "TCPRoute", "tcproutes").await;
    documents.extend(tcp_routes.unwrap_or_default());
    // Without them, the findings name the Backends that are missing.
    for (group, version, kind, plural) in [
        (GROUP, "v1alpha1", "Backend", "backends"),
        (
            GATEWAY_GROUP,
            "v1",
            "BackendTLSPolicy",
            "backendtlspolicies",
        ),
    ] {
        let found = list_kind(group, version, kind, plural).await;
        let Ok(found) = found else {
            // A Backend without its BackendTLSPolicy would get calls in clear text.
            documents.retain(|one| one.kind != "Backend");
            break;
        };
        documents.extend(found);
    }
    Ok(documents)
}
