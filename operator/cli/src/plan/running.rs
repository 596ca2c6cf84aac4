//! Asks the operator what manifests would change. The content of their Secrets stays on this machine.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::ensure;
use api::{Kind, ObjectKey};
use api_admin::plan::Plan;
use api_admin::{ObjectRef, Scope};
use operator_objects::spec::Event;
use operator_objects::stored;
use operator_objects::version::Version;
use operator_source::PLACEHOLDER_LABEL;

use crate::check;
use crate::client::{Client, with_query};

/// The limit of the operator for a query.
const QUERY_BYTES_MAX: usize = 4 << 20;

pub(super) async fn compare(
    client: &Client,
    paths: &[PathBuf],
    prunes: bool,
    scope: &Scope,
) -> anyhow::Result<Plan> {
    let batch = check::read(paths)?.load();
    if let Some(refused) = super::refused(&batch.problems) {
        return Ok(refused);
    }
    ensure!(
        !batch.events.is_empty(),
        "the input contains no objects that Shardway reads"
    );
    let written = BTreeSet::from_iter(
        batch
            .events
            .iter()
            .map(|event| event.key().namespace.to_string()),
    );
    if let Scope::Namespaces(selected) = scope {
        for name in selected.difference(&written) {
            let served = served_versions(client, &BTreeSet::from([name.clone()])).await?;
            ensure!(
                !served.is_empty(),
                "-n {name}: no manifest and no served object has this namespace"
            );
        }
    }
    // A few objects are sent at once. Otherwise, the list of the served ones saves more than it costs.
    let mut served = match prunes || batch.events.len() > 16 {
        true => served_versions(client, &written).await?,
        false => BTreeMap::new(),
    };
    let mut parameters = Vec::from_iter(scope.value().map(|value| (Scope::PARAMETER, value)));
    for event in &batch.events {
        let (key, Event::Apply(object)) = (event.key(), event) else {
            continue;
        };
        let spec = object.meta().stored.0.as_deref();
        let is_unchanged = served
            .remove(&key)
            .is_some_and(|old| old.is_like_with_labels(&Version::of(spec)));
        match spec.and_then(|bytes| stored::document(&key, bytes)) {
            _ if is_unchanged => {}
            _ if Kind::of(&key) == Some(Kind::Secret) => parameters.push(("secret", path_of(&key))),
            // The stored form has the defaults that an API server would add.
            Some((mut document, _)) => {
                // The stored form leaves the namespace to its key.
                if !key.namespace.is_empty() {
                    document.object["metadata"]["namespace"] = key.namespace.as_str().into();
                }
                parameters.push(("object", document.object.to_string()));
            }
            None => {}
        }
    }
    let is_placeholder =
        |version: &Version| !version.object()["metadata"]["labels"][PLACEHOLDER_LABEL].is_null();
    let deleted = served
        .iter()
        .filter(|(_, version)| prunes && !is_placeholder(version));
    parameters.extend(deleted.map(|(key, _)| ("delete", path_of(key))));
    let path = with_query(
        "/api/v1/plan",
        parameters
            .iter()
            .map(|(name, value)| (*name, value.as_str())),
    );
    ensure!(
        path.len() <= QUERY_BYTES_MAX,
        "the changed objects have {} KiB, and the operator compares at most {} KiB; pass fewer files, or compare two folders with --from",
        path.len() >> 10,
        QUERY_BYTES_MAX >> 10
    );
    client.view(&path).await
}

/// The objects that have a history, in these namespaces.
async fn served_versions(
    client: &Client,
    namespaces: &BTreeSet<String>,
) -> anyhow::Result<BTreeMap<ObjectKey, Version>> {
    let path = with_query(
        "/api/v1/specs",
        [(
            Scope::PARAMETER,
            &*Vec::from_iter(namespaces.iter().cloned()).join(","),
        )],
    );
    let served: Vec<(ObjectRef, String)> = client.view(&path).await?;
    Ok(served
        .iter()
        .filter_map(|(object, spec)| Some((object.key()?, Version::of(Some(spec.as_bytes())))))
        .collect())
}

fn path_of(key: &ObjectKey) -> String {
    let namespace = if key.namespace.is_empty() {
        "-"
    } else {
        &key.namespace
    };
    format!("{}/{namespace}/{}", key.kind, key.name)
}
