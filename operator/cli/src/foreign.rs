//! Warns about the objects and annotations of other projects that concern what Shardway serves.
//! Shardway does not enforce them, and what it does not know counts as a restriction.
//!
//! ```text
//!   foreign object --> Reach: its references and selectors --\
//!                                                             +--> warnings, unless it is replaced
//!   own objects -----> Inventory: served objects, backends --/
//! ```

mod annotations;
mod discovery;
mod inventory;
mod network;
mod reach;
mod replacement;
mod selector;

use std::collections::BTreeSet;

use api::condition::types;
use api::{GatewayKey, Kind, ObjectKey, Problem, RouteKey};
use operator_objects::{Document, Unused};
use operator_translate::Translation;
use serde_json::Value;

pub(crate) use self::discovery::{Kinds, list_policies};
use self::inventory::Inventory;
use self::reach::{Reach, is_network_policy};
use self::replacement::{is_replaced, only_tunes};
use crate::objects::{is_true, own_entries, text};
use crate::query::{Id, Query};
use crate::store::Store;

/// Ends the warnings of `check`, `migrate` and `status` about an object that Shardway does not enforce.
///
/// - Annotation on: NetworkPolicy, or an object of another project
/// - Set by: user
/// - Value: `"true"`
const REVIEWED_ANNOTATION: &str = "shardway.dev/reviewed";

/// What a foreign object means for one served object.
struct Warning {
    object: ObjectKey,
    message: String,
    /// Whether the foreign object names or selects this one, and may restrict its requests.
    is_direct_loss: bool,
}

/// The warnings for the served objects among `documents`. `others` have the kinds that Shardway does not read.
pub(crate) fn warnings_for_manifests(
    others: &[Document],
    documents: &[Document],
    translation: &Translation,
) -> Vec<(ObjectKey, Problem)> {
    let gateways: BTreeSet<_> = translation.gateways().collect();
    let is_served = |key: &ObjectKey, _: &Value| match (RouteKey::of(key), Kind::of(key)) {
        (Some(route), _) => translation
            .route_status(&route)
            .is_some_and(|status| status.parents.iter().any(|parent| parent.served)),
        (_, Some(Kind::Gateway)) => gateways.contains(&GatewayKey::new(&key.namespace, &key.name)),
        (_, Some(Kind::ListenerSet)) => translation.status(key).is_some(),
        (_, kind) => kind == Some(Kind::Ingress),
    };
    let objects = documents.iter().map(|one| (one.key(), &one.object));
    let inventory = Inventory::new(objects, others, is_served);
    let found = warnings(others, &inventory).into_iter();
    found
        .map(|warning| (warning.object, Problem::invalid(warning.message)))
        .chain(annotations::warnings(&inventory))
        .collect()
}

/// The warnings for the objects that `migrate` converts. Its findings have the annotations of Ingresses.
pub(crate) fn warnings_for_conversion(
    documents: Vec<Document>,
    is_converted: impl Fn(Kind) -> bool,
) -> Vec<String> {
    let (own, others): (Vec<_>, Vec<_>) = documents
        .into_iter()
        .partition(|one| Unused::of(&one.group, &one.kind).is_none());
    let objects = own.iter().map(|one| (one.key(), &one.object));
    let inventory = Inventory::new(objects, &others, |key, _| {
        Kind::of(key).is_some_and(&is_converted)
    });
    let annotated = annotations::warnings(&inventory).into_iter();
    let annotated = annotated.filter(|(key, _)| Kind::of(key) != Some(Kind::Ingress));
    let found = warnings(&others, &inventory).into_iter();
    found
        .map(|warning| format!("{}: {}", warning.object, warning.message))
        .chain(annotated.map(|(key, problem)| format!("{key}: {problem}")))
        .collect()
}

/// A warning for each served Gateway or route that a foreign policy targets, among the objects that the user can list.
///
/// `has_notes` tells whether the operator has notes. It has one for each foreign object in its folder.
pub(crate) async fn warnings_for_installation(
    store: &Store<'_>,
    namespace: Option<&str>,
    has_notes: bool,
) -> anyhow::Result<Vec<String>> {
    let mut policies = match store.client.cluster() {
        // The user may lack the permission for any list.
        Some(cluster) => {
            list_policies(cluster, namespace, Kinds::LikelyPolicies)
                .await
                .documents
        }
        None => {
            let may_exist = has_notes || namespace.is_some();
            store
                .foreign_documents(namespace, may_exist)
                .await?
                .into_owned()
        }
    };
    policies.retain(|policy| {
        is_examined(policy)
            && !is_network_policy(policy)
            && namespace.is_none_or(|name| name == policy.namespace)
    });
    let mut namespaces = BTreeSet::new();
    for policy in &policies {
        namespaces.extend(Reach::of(policy).namespaces().map(str::to_owned));
    }
    let kinds = [Kind::Gateway, Kind::SecurityPolicy, Kind::TrafficPolicy].into_iter();
    let kinds = kinds.chain(
        Kind::ALL
            .iter()
            .copied()
            .filter(|kind| kind.route().is_some()),
    );
    let queries = kinds.flat_map(|kind| {
        let query = move |namespace: &String| Query::new(kind, Some(namespace)).optional();
        namespaces.iter().map(query)
    });
    let classes = (!namespaces.is_empty()).then(|| Query::new(Kind::GatewayClass, None).optional());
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
    let is_served = |key: &ObjectKey, object: &Value| {
        let status = &object["status"];
        if Kind::of(key) == Some(Kind::Gateway) {
            is_ours(object) && is_true(status, types::ACCEPTED)
        } else {
            RouteKey::of(key).is_some()
                && own_entries(status).any(|entry| is_true(entry, types::ACCEPTED))
        }
    };
    let objects = objects.iter().map(|(id, object)| (id.key(), object));
    let inventory = Inventory::new(objects, &[], is_served);
    let found = warnings(&policies, &inventory).into_iter();
    Ok(found
        .filter(|warning| warning.is_direct_loss)
        .map(|warning| format!("{}: {}", warning.object, warning.message))
        .collect())
}

/// The kinds of Kubernetes itself do not restrict requests, except NetworkPolicy.
fn is_examined(document: &Document) -> bool {
    let is_foreign = Unused::of(&document.group, &document.kind) == Some(Unused::Foreign);
    (is_foreign || is_network_policy(document))
        && !document.name.is_empty()
        && document.object["metadata"]["annotations"][REVIEWED_ANNOTATION] != "true"
}

/// Cost: O(f · s) for f foreign and s served objects of one namespace.
fn warnings(others: &[Document], inventory: &Inventory<'_>) -> Vec<Warning> {
    let (networks, policies): (Vec<_>, Vec<_>) = others
        .iter()
        .filter(|one| is_examined(one) || is_network_policy(one))
        .partition(|one| is_network_policy(one));
    let mut found = network::warnings(&networks, inventory);
    let used = std::cell::LazyCell::new(|| reach::used_names(others, inventory));
    for policy in policies {
        let reach = Reach::of(policy);
        let mut warn = |object: &ObjectKey, effect: &str, is_direct_loss| {
            found.push(Warning::new(object, policy, effect, is_direct_loss));
        };
        let targets = reach.targets(inventory);
        for (target, sections) in &targets {
            if is_replaced(policy, target, sections, inventory) {
                continue;
            }
            let is_loss = !only_tunes(policy);
            let effect = if is_loss {
                "does not protect it"
            } else {
                "has no effect on it"
            };
            let fix = fix_for(policy);
            let effect = format!("{effect}, because Shardway does not read that kind; {fix}");
            warn(&target.key, &effect, is_loss);
        }
        let backends = reach.backends(inventory);
        for backend in &backends {
            let effect = format!(
                "applies to its backend {}, but shards do not follow it, and may be refused by it; examine it",
                backend.key
            );
            warn(&backend.user, &effect, false);
        }
        if targets.is_empty()
            && backends.is_empty()
            && let Some(first) = reach.whole_scope(inventory, || &*used)
            && !is_replaced(policy, first, &[None], inventory)
        {
            let effect = format!(
                "may protect it, as a setting for a whole gateway or namespace, but Shardway does not read that kind; {}",
                fix_for(policy)
            );
            warn(&first.key, &effect, false);
        }
    }
    found
}

fn fix_for(policy: &Document) -> &'static str {
    if operator_envoy::is_policy(policy) {
        "convert it with `shardway migrate --from envoy-gateway`"
    } else if policy.kind.contains("RateLimit") {
        "write a TrafficPolicy of shardway.dev with the same name"
    } else {
        "write a SecurityPolicy of shardway.dev with the same name"
    }
}

impl Warning {
    fn new(object: &ObjectKey, foreign: &Document, effect: &str, is_direct_loss: bool) -> Self {
        let Document {
            kind,
            namespace,
            name,
            group,
            ..
        } = foreign;
        let place = if namespace.is_empty() || *object.namespace == **namespace {
            String::new()
        } else {
            format!("{namespace}/")
        };
        Self {
            object: object.clone(),
            message: format!(
                "{kind} {place}{name} of {group} {effect}, or give it the annotation {REVIEWED_ANNOTATION}: \"true\""
            ),
            is_direct_loss,
        }
    }
}
