//! Policies of other gateways whose targets Shardway serves. They restrict nothing there.

use std::collections::{BTreeMap, BTreeSet};

use api::condition::types;
use api::{GatewayKey, Kind, ObjectKey, Problem, RouteKey};
use operator_objects::Document;
use operator_translate::Translation;
use serde_json::Value;

use crate::objects::{is_true, list, own_entries, text};
use crate::query::{Id, Query};
use crate::store::Store;

/// Groups, versions, kinds and plurals of policies that can refuse requests.
#[rustfmt::skip] // a table
const RESTRICTIONS: [(&str, &str, &str, &str); 7] = [
    ("gateway.envoyproxy.io", "v1alpha1", "SecurityPolicy",        "securitypolicies"),
    ("gateway.envoyproxy.io", "v1alpha1", "EnvoyExtensionPolicy",  "envoyextensionpolicies"),
    ("security.istio.io",     "v1",       "AuthorizationPolicy",   "authorizationpolicies"),
    ("security.istio.io",     "v1",       "RequestAuthentication", "requestauthentications"),
    ("kuadrant.io",           "v1",       "AuthPolicy",            "authpolicies"),
    ("kuadrant.io",           "v1",       "RateLimitPolicy",       "ratelimitpolicies"),
    ("gateway.kgateway.dev",  "v1alpha1", "TrafficPolicy",         "trafficpolicies"),
];

pub(crate) fn can_restrict(document: &Document) -> bool {
    let mut all = RESTRICTIONS.iter();
    all.any(|(group, _, kind, _)| *group == document.group && *kind == document.kind)
}

/// A warning for each served Gateway or route among `documents` that one of the `policies` targets.
pub(crate) fn in_manifests(
    policies: &[Document],
    documents: &[Document],
    translation: &Translation,
) -> Vec<(ObjectKey, Problem)> {
    if policies.is_empty() {
        return Vec::new();
    }
    let gateways = Vec::from_iter(translation.gateways());
    let is_served = |key: &ObjectKey| match RouteKey::of(key) {
        Some(route) => translation
            .route_status(&route)
            .is_some_and(|status| status.parents.iter().any(|parent| parent.served)),
        None => {
            Kind::of(key) == Some(Kind::Gateway)
                && gateways
                    .binary_search(&&GatewayKey::new(&key.namespace, &key.name))
                    .is_ok()
        }
    };
    let objects = documents.iter().map(|one| (one.key(), &one.object));
    let found = unprotected(policies, objects.filter(|(key, _)| is_served(key)));
    Vec::from_iter(
        found
            .into_iter()
            .map(|(key, message)| (key, Problem::invalid(message))),
    )
}

/// The same as messages, for what an installation serves and the user can list.
///
/// During a migration, both gateways serve a route. So a policy does not count if Shardway has one with the same name.
pub(crate) async fn in_installation(store: &Store<'_>) -> anyhow::Result<Vec<String>> {
    let documents = store.documents().await?.iter();
    let mut policies = Vec::from_iter(documents.filter(|one| can_restrict(one)).cloned());
    if let Some(cluster) = store.client.cluster() {
        let lists = RESTRICTIONS.map(async |(group, version, kind, plural)| {
            let url = format!("/apis/{group}/{version}/{plural}?");
            // Most clusters lack these kinds.
            cluster
                .documents(group, kind, &url)
                .await
                .unwrap_or_default()
        });
        policies.extend(futures::future::join_all(lists).await.into_iter().flatten());
    }
    let namespaces = BTreeSet::from_iter(policies.iter().map(|one| one.namespace.as_str()));
    let kinds = [Kind::Gateway, Kind::SecurityPolicy].into_iter();
    let kinds = kinds.chain(
        Kind::ALL
            .iter()
            .copied()
            .filter(|kind| kind.route().is_some()),
    );
    let queries = kinds.flat_map(|kind| {
        let query = move |namespace: &&str| Query::new(kind, Some(namespace)).optional();
        namespaces.iter().map(query)
    });
    let classes = (!policies.is_empty()).then(|| Query::new(Kind::GatewayClass, None).optional());
    let objects = store
        .find(Query::merged(queries.chain(classes)))
        .await?
        .objects;
    let is_ours = |gateway: &Value| {
        let name = text(&gateway["spec"]["gatewayClassName"]);
        let class = objects.get(&Id::new(Kind::GatewayClass.into(), "", &name));
        // `up` supplies a missing class.
        class.map_or(store.client.cluster().is_none(), |class| {
            class["spec"]["controllerName"] == api::controller_name()
        })
    };
    policies.retain(|policy| {
        let converted = Id::new(Kind::SecurityPolicy.into(), &policy.namespace, &policy.name);
        !objects.contains_key(&converted)
    });
    let served = objects.iter().filter(|(id, object)| {
        let status = &object["status"];
        match id.is(Kind::Gateway) {
            true => is_ours(object) && is_true(status, types::ACCEPTED),
            false => own_entries(status).any(|entry| is_true(entry, types::ACCEPTED)),
        }
    });
    let found = unprotected(&policies, served.map(|(id, object)| (id.key(), object)));
    Ok(Vec::from_iter(
        found
            .into_iter()
            .map(|(key, message)| format!("{key}: {message}")),
    ))
}

fn unprotected<'a>(
    policies: &[Document],
    served: impl Iterator<Item = (ObjectKey, &'a Value)>,
) -> Vec<(ObjectKey, String)> {
    let mut by_namespace = BTreeMap::<_, Vec<_>>::new();
    for (key, object) in served {
        by_namespace
            .entry(key.namespace.to_string())
            .or_default()
            .push((key, object));
    }
    let found = policies.iter().flat_map(|policy| {
        let served = by_namespace.get(&policy.namespace).into_iter().flatten();
        served.filter(|(key, object)| targets(&policy.object["spec"], key, object)).map(|(key, _)| {
            let message = format!(
                "{} {} of {} does not protect it, because Shardway does not read that kind; write a SecurityPolicy of shardway.dev for it, and remove the other one",
                policy.kind, policy.name, policy.group
            );
            (key.clone(), message)
        })
    });
    found.collect()
}

/// A selector with `matchExpressions` may match, so it counts.
fn targets(spec: &Value, key: &ObjectKey, object: &Value) -> bool {
    let is_of_kind = |reference: &&Value| text(&reference["kind"]) == *key.kind;
    let has_labels = |selector: &Value| {
        let mut wanted = selector["matchLabels"].as_object().into_iter().flatten();
        wanted.all(|(name, value)| object["metadata"]["labels"].get(name) == Some(value))
    };
    let mut named = list(&spec["targetRefs"])
        .chain([&spec["targetRef"]])
        .filter(is_of_kind);
    named.any(|reference| text(&reference["name"]) == *key.name)
        || list(&spec["targetSelectors"])
            .filter(is_of_kind)
            .any(has_labels)
}
