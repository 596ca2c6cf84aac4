//! Objects from the operator's folder or cluster, with their statuses.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::{Value, json};

use crate::client::Client;

/// Kind, namespace, name.
pub(crate) type Id = (Kind, String, String);

/// Finds a kind by any name that kubectl accepts.
pub(crate) fn kind(name: &str) -> anyhow::Result<Kind> {
    let supported = |kind: &Kind| kind.is_read();
    // As in kubectl, the group can follow the name.
    let (short, group) = name.split_once('.').unwrap_or((name, ""));
    Kind::by_any_name(short)
        .filter(|kind| kind.info().group.starts_with(group))
        .filter(supported)
        .with_context(|| {
            let kinds = Kind::ALL.iter().copied().filter(supported);
            let names: Vec<String> = kinds.map(|kind| kind.name().to_lowercase()).collect();
            format!("unknown kind {name:?}; use one of {}", names.join(", "))
        })
}

/// The Gateway or ListenerSet that a parentRef names. `namespace` is that of the object with the reference.
pub(crate) fn parent_key(reference: &Value, namespace: &str) -> Option<ObjectKey> {
    let field = |name: &str| reference[name].as_str();
    let kind = Kind::named(
        field("group").unwrap_or(api::GATEWAY_GROUP),
        field("kind").unwrap_or(Kind::Gateway.name()),
    )?;
    let key = kind.object(field("namespace").unwrap_or(namespace), field("name")?);
    matches!(kind, Kind::Gateway | Kind::ListenerSet).then_some(key)
}

/// Path of one object in the admin API.
pub(crate) fn path(key: &ObjectKey) -> String {
    let or = |part: &str, other: &str| if part.is_empty() { other } else { part }.to_owned();
    format!(
        "/api/v1/objects/{}/{}/{}/{}",
        or(&key.group, "core"),
        key.kind,
        or(&key.namespace, "-"),
        key.name
    )
}

/// Documents in the operator's folder. Empty in a cluster.
pub(crate) async fn documents(client: &Client) -> anyhow::Result<Vec<Document>> {
    if client.cluster().is_some() {
        return Ok(Vec::new());
    }
    let info: Value = client.json("/api/v1/info").await?;
    let folder = info["source"]
        .as_str()
        .context("the operator does not read a folder")?;
    let mut documents = operator_source::documents(Path::new(folder))?;
    documents.extend(placeholders(&info).unwrap_or_default());
    Ok(documents)
}

/// The objects that the operator of `up` serves in addition to its folder.
fn placeholders(info: &Value) -> Option<Vec<Document>> {
    let data = info["data"]
        .as_str()
        .filter(|_| info["placeholders"] == true)?;
    let text = std::fs::read(Path::new(data).join(operator_source::ADDITIONS_FILE)).ok()?;
    let additions: operator_source::Additions = serde_json::from_slice(&text).ok()?;
    let documents = additions
        .objects
        .iter()
        .flat_map(|object| operator_objects::manifest::parse(&object.to_string()));
    Some(documents.flatten().collect())
}

/// Objects of these kinds with their statuses, without the data of Secrets. `with_metadata` adds the metadata that an API server
/// would add.
pub(crate) async fn objects(
    client: &Client,
    kinds: &[Kind],
    with_metadata: bool,
) -> anyhow::Result<BTreeMap<Id, Value>> {
    if let Some(cluster) = client.cluster() {
        let mut objects = BTreeMap::new();
        for kind in kinds {
            for object in cluster.list(*kind).await? {
                let part = |name: &str| text(&object["metadata"][name]);
                let id = (*kind, part("namespace"), part("name"));
                objects.insert(id, object);
            }
        }
        return Ok(objects);
    }
    let documents = documents(client).await?;
    let mut statuses = statuses(client).await?;
    let seen = if with_metadata {
        seen(client).await?
    } else {
        BTreeMap::new()
    };
    let mut objects = BTreeMap::new();
    for document in documents {
        let key = document.key();
        let Some(kind) = Kind::of(&key).filter(|kind| kinds.contains(kind)) else {
            continue;
        };
        let mut object = document.object;
        let id = (kind, document.namespace, document.name);
        if let Some(fields) = object.as_object_mut() {
            for secret in ["data", "stringData"] {
                if kind == Kind::Secret {
                    fields.remove(secret);
                }
            }
            if let Some(metadata) = fields.get_mut("metadata").and_then(Value::as_object_mut) {
                if !id.1.is_empty() {
                    metadata.insert("namespace".into(), json!(id.1));
                }
                if let Some(seen) = seen.get(&key) {
                    add_metadata(metadata, seen);
                }
            }
            if let Some(status) = statuses.remove(&id) {
                fields.insert("status".into(), status);
            }
        }
        objects.entry(id).or_insert(object);
    }
    Ok(objects)
}

/// Adds the metadata that an API server would add. The manifest's uid and creationTimestamp take precedence, as in the operator; the
/// generation always comes from the operator.
fn add_metadata(metadata: &mut serde_json::Map<String, Value>, seen: &Value) {
    metadata.insert("generation".into(), seen["generation"].clone());
    let created = seen["created"].as_i64();
    let created = created.and_then(|at| jiff::Timestamp::from_second(at).ok());
    let created = created.map(|at| json!(at.to_string()));
    for (name, value) in [
        ("uid", Some(seen["uid"].clone())),
        ("creationTimestamp", created),
    ] {
        let is_given = metadata.get(name).is_some_and(|given| !given.is_null());
        if let (false, Some(value)) = (is_given, value) {
            metadata.insert(name.into(), value);
        }
    }
}

/// The operator's records of the objects in its folder.
pub(crate) async fn seen(client: &Client) -> anyhow::Result<BTreeMap<ObjectKey, Value>> {
    let all: Vec<Value> = client.json("/api/v1/objects").await?;
    let pairs = all.into_iter().map(|mut item| {
        let of = &item["object"];
        let part = |name: &str| of[name].as_str().unwrap_or_default();
        let key = ObjectKey::new(part("group"), part("kind"), part("namespace"), part("name"));
        (key, item["seen"].take())
    });
    Ok(pairs.collect())
}

async fn statuses(client: &Client) -> anyhow::Result<BTreeMap<Id, Value>> {
    let list: Vec<Value> = client.json("/api/v1/statuses").await?;
    let pairs = list.into_iter().filter_map(|mut item| {
        let status = item["status"].take();
        let part = |name: &str| text(&item[name]);
        let kind = Kind::named(&part("group"), &part("kind"))?;
        Some(((kind, part("namespace"), part("name")), status))
    });
    Ok(pairs.collect())
}

pub(crate) fn conditions(status: &Value) -> impl Iterator<Item = &Value> {
    list(&status["conditions"])
}

/// Whether a status, or one of its parents or listeners, has this condition with the status True.
pub(crate) fn is_true(status: &Value, type_: &str) -> bool {
    conditions(status).any(|condition| condition["type"] == type_ && condition["status"] == "True")
}

pub(crate) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Any value as a cell of a table.
pub(crate) fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn metadata_of_the_manifest_takes_precedence() {
        let seen = json!({"uid": "u-1", "generation": 3, "created": 1_700_000_000});
        let mut metadata = json!({"name": "a", "generation": 9, "creationTimestamp": null});
        add_metadata(metadata.as_object_mut().unwrap(), &seen);
        assert_eq!(
            metadata,
            json!({"name": "a", "generation": 3, "uid": "u-1", "creationTimestamp": "2023-11-14T22:13:20Z"})
        );
        let mut given = json!({"uid": "mine", "creationTimestamp": "2020-01-01T00:00:00Z"});
        add_metadata(given.as_object_mut().unwrap(), &seen);
        assert_eq!(
            given,
            json!({"uid": "mine", "generation": 3, "creationTimestamp": "2020-01-01T00:00:00Z"})
        );
    }

    #[test]
    fn the_path_of_an_object_contains_all_parts_of_its_key() {
        let of = |kind: Kind, namespace: &str| path(&kind.object(namespace, "a"));
        assert_eq!(
            of(Kind::GatewayClass, ""),
            "/api/v1/objects/gateway.networking.k8s.io/GatewayClass/-/a"
        );
        assert_eq!(
            of(Kind::Service, "team"),
            "/api/v1/objects/core/Service/team/a"
        );
    }
}
