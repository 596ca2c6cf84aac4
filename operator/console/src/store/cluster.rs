//! The objects of a cluster. Each request is the user's, so RBAC, admission and the audit log apply.

use api::{Kind, ObjectKey};
use api_admin::{Document, SavedObject};
use http::{Method, StatusCode};
use operator_client::with_query;
use serde_json::{Value, json};

use super::text::{digest, to_yaml};
use super::{Change, NewVersion, Refusal, Written, has_health, is_editable, managers, messages};
use crate::access::User;
use crate::api_server::{Answer, AsUser, collection, path};
use crate::failure::{Failure, Result};
use crate::metrics::Limit;

/// The API server drops comments, so this annotation keeps the text: the digest of the object that it has produced, a line feed, and the YAML.
const SOURCE_ANNOTATION: &str = "shardway.dev/console-source";
/// All annotations of an object have at most 256 KiB.
const SOURCE_BYTES_MAX: usize = 64 * 1024;
/// It is hidden from the user, and kept for the next `kubectl apply`.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// Metadata that the API server assigns.
const ASSIGNED: [&str; 6] = [
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "managedFields",
    "selfLink",
];
/// Tries of a write. A new status between the read and the write is no conflict.
const TRIES_MAX: usize = 4;
const MANAGER_BYTES_MAX: usize = 128;

/// How a change is sent.
#[derive(Clone, Copy)]
enum Run<'a> {
    Dry,
    /// With the field manager.
    Real(&'a str),
}

pub(super) async fn read(api: AsUser<'_>, kind: Kind, key: &ObjectKey) -> Result<Option<Document>> {
    let Some(object) = fetch(api, kind, key).await? else {
        return Ok(None);
    };
    let may_update = api.may_for("update", kind, key).await?;
    let refusal = || {
        format!(
            "you may not change {} here; ask for the right to update them",
            kind.info().plural
        )
    };
    Ok(Some(Document {
        read_only: (!may_update).then(refusal),
        ..document(key, &object)
    }))
}

pub(super) async fn check(
    api: AsUser<'_>,
    change: &mut Change,
    is_in_new_namespace: bool,
) -> Result<Option<Refusal>> {
    let mut tried = change.clone();
    // Admission refuses an object in a namespace that does not exist yet, but only after the user's right is checked.
    if is_in_new_namespace
        && change.base.is_none()
        && api
            .may("create", change.kind, &change.key.namespace)
            .await?
    {
        let answer = send(api, &tried, None, Run::Dry).await?;
        if answer.status == StatusCode::NOT_FOUND {
            // Its schema and defaults are the same in each namespace, but the user may lack the right there.
            tried.key.namespace = "default".into();
            if let Some(new) = &mut tried.new {
                new.object["metadata"]["namespace"] = json!("default");
            }
            let answer = send(api, &tried, None, Run::Dry).await?;
            return Ok(match answer.status {
                StatusCode::UNPROCESSABLE_ENTITY | StatusCode::BAD_REQUEST => {
                    Some(invalid(change, &answer))
                }
                _ => None,
            });
        }
    }
    match apply(api, change, Run::Dry).await? {
        Ok(admitted) => {
            if let Some(new) = &mut change.new {
                new.admitted = Some(editable(&admitted));
            }
            Ok(None)
        }
        Err(refusal) => Ok(Some(refusal)),
    }
}

pub(super) async fn write(api: AsUser<'_>, user: &User, change: &Change) -> Result<Written> {
    // The history shows the field manager as the author.
    let mut manager = format!(
        "shardway-console:{}",
        user.name.as_deref().unwrap_or_default()
    );
    manager.retain(|c| c.is_ascii_graphic() || c.is_alphanumeric() || c == ' ');
    manager.truncate(manager.floor_char_boundary(MANAGER_BYTES_MAX));
    let written = apply(api, change, Run::Real(&manager)).await?;
    Ok(written.map(|object| {
        let exists = change.new.is_some();
        let generation = object["metadata"]["generation"]
            .as_i64()
            .filter(|_| exists && has_health(change.kind));
        vec![SavedObject {
            object: (&change.key).into(),
            document: (exists && is_editable(change.kind)).then(|| document(&change.key, &object)),
            receipt: generation.map(|generation| generation.to_string()),
        }]
    }))
}

/// Returns the object as the API server has it afterwards.
async fn apply(
    api: AsUser<'_>,
    change: &Change,
    run: Run<'_>,
) -> Result<std::result::Result<Value, Refusal>> {
    for _ in 0..TRIES_MAX {
        let current = match &change.base {
            None => None,
            Some(base) => match fetch(api, change.kind, &change.key).await? {
                Some(current) if version(&current) == *base => Some(current),
                other => {
                    return Ok(Err(
                        change.conflict(other.map(|object| document(&change.key, &object)))
                    ));
                }
            },
        };
        let answer = send(api, change, current.as_ref(), run).await?;
        match (answer.status, &current) {
            (status, _) if status.is_success() => return Ok(Ok(answer.body)),
            (StatusCode::CONFLICT | StatusCode::NOT_FOUND, Some(_)) => {}
            (StatusCode::CONFLICT, None) if is_editable(change.kind) => {
                let existing = fetch(api, change.kind, &change.key).await.ok().flatten();
                return Ok(Err(
                    change.conflict(existing.map(|object| document(&change.key, &object)))
                ));
            }
            (StatusCode::CONFLICT, None) => return Ok(Err(change.conflict(None))),
            _ => return Ok(Err(invalid(change, &answer))),
        }
    }
    api.server.metrics.reached(Limit::Retries);
    Ok(Err(change.invalid("its status changes all the time, or the cluster lacks its apiVersion; check that, and save again")))
}

async fn send(
    api: AsUser<'_>,
    change: &Change,
    current: Option<&Value>,
    run: Run<'_>,
) -> Result<Answer> {
    let Change { kind, key, .. } = change;
    let Some(new) = &change.new else {
        let metadata = current.map_or(&Value::Null, |current| &current["metadata"]);
        let mut options = json!({"preconditions": {"uid": metadata["uid"], "resourceVersion": metadata["resourceVersion"]}});
        // With a body, the API server ignores the options in the query.
        if let Run::Dry = run {
            options["dryRun"] = json!(["All"]);
        }
        let served = current.and_then(|current| current["apiVersion"].as_str()?.rsplit('/').next());
        return api
            .send(
                Method::DELETE,
                &path(*kind, served.unwrap_or(kind.info().versions[0]), key),
                Some(&options),
            )
            .await;
    };
    let (method, target) = match current {
        Some(_) => (Method::PUT, path(*kind, &new.version, key)),
        None => (
            Method::POST,
            collection(*kind, &new.version, &key.namespace),
        ),
    };
    let option = match run {
        Run::Dry => ("dryRun", "All"),
        Run::Real(manager) => ("fieldManager", manager),
    };
    let target = with_query(&target, [("fieldValidation", "Strict"), option]);
    api.send(method, &target, Some(&body(*kind, new, current)))
        .await
}

/// The new version with what the document hides.
fn body(kind: Kind, new: &NewVersion, current: Option<&Value>) -> Value {
    let mut object = editable(&new.object);
    let mut annotations = Vec::new();
    if let Some(current) = current {
        object["metadata"]["resourceVersion"] = current["metadata"]["resourceVersion"].clone();
        annotations.extend(
            current["metadata"]["annotations"]
                .get(LAST_APPLIED)
                .map(|value| (LAST_APPLIED, value.clone())),
        );
    }
    // The text of a Secret must not get into metadata, which more users can read.
    let keeps_source =
        is_editable(kind) && new.yaml.contains('#') && new.yaml.len() <= SOURCE_BYTES_MAX;
    if let Some(admitted) = new.admitted.as_ref().filter(|_| keeps_source) {
        annotations.push((
            SOURCE_ANNOTATION,
            json!(format!("{}\n{}", digest(&admitted.to_string()), new.yaml)),
        ));
    }
    // Anything else is the user's mistake, which the API server reports.
    if matches!(
        object["metadata"]["annotations"],
        Value::Null | Value::Object(_)
    ) {
        for (name, value) in annotations {
            object["metadata"]["annotations"][name] = value;
        }
    }
    object
}

/// `None` if the object or its kind does not exist.
async fn fetch(api: AsUser<'_>, kind: Kind, key: &ObjectKey) -> Result<Option<Value>> {
    for version in kind.info().versions {
        let answer = api
            .send(Method::GET, &path(kind, version, key), None)
            .await?;
        match answer.status {
            StatusCode::OK => return Ok(Some(answer.body)),
            StatusCode::NOT_FOUND => {}
            StatusCode::FORBIDDEN => {
                return Err(Failure::forbidden(format!(
                    "you may not read {} here",
                    kind.info().plural
                )));
            }
            _ => return Err(Failure::unavailable(answer.message())),
        }
    }
    Ok(None)
}

fn document(key: &ObjectKey, object: &Value) -> Document {
    let editable = editable(object);
    // After a change by another tool, the text is no longer that of the object. Each writer of the object can set the annotation, so the
    // text must also be a part of it: otherwise it could show the next user something that the object does not do.
    let source = object["metadata"]["annotations"][SOURCE_ANNOTATION]
        .as_str()
        .and_then(|source| source.split_once('\n'));
    let source = source.filter(|(of, yaml)| {
        let read = operator_objects::manifest::parse(yaml);
        *of == digest(&editable.to_string()) && matches!(&read[..], [Ok(read)] if is_part_of(&self::editable(&read.object), &editable))
    });
    Document {
        object: key.into(),
        yaml: source.map_or_else(|| to_yaml(&editable), |(_, yaml)| yaml.to_owned()),
        version: version(object),
        managed_by: managers::of(object),
        read_only: None,
        file: None,
    }
}

/// Whether two values differ only by fields that the API server can have added as defaults.
fn is_part_of(written: &Value, stored: &Value) -> bool {
    match (written, stored) {
        (Value::Object(fields), Value::Object(_)) => fields
            .iter()
            .all(|(name, value)| is_part_of(value, &stored[name])),
        (Value::Array(own), Value::Array(all)) => {
            own.len() == all.len() && own.iter().zip(all).all(|(own, of)| is_part_of(own, of))
        }
        _ => written.is_null() || written == stored,
    }
}

/// Unlike `resourceVersion`, it stays when the status changes.
fn version(object: &Value) -> String {
    let metadata = &object["metadata"];
    digest(
        &json!([
            metadata["uid"],
            metadata["annotations"][SOURCE_ANNOTATION],
            editable(object)
        ])
        .to_string(),
    )
}

/// The fields that a user edits.
fn editable(object: &Value) -> Value {
    let mut object = object.clone();
    if let Some(fields) = object.as_object_mut() {
        fields.remove("status");
    }
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|name, _| !ASSIGNED.contains(&name.as_str()));
        if let Some(annotations) = metadata
            .get_mut("annotations")
            .and_then(Value::as_object_mut)
        {
            annotations
                .retain(|name, _| ![LAST_APPLIED, SOURCE_ANNOTATION].contains(&name.as_str()));
            if annotations.is_empty() {
                metadata.remove("annotations");
            }
        }
    }
    object
}

fn invalid(change: &Change, answer: &Answer) -> Refusal {
    let message = match (answer.status, answer.body["details"]["kind"].as_str()) {
        (StatusCode::NOT_FOUND, None) => format!(
            "apiVersion: the cluster does not serve {} in this version; check it, or install the CRD",
            change.kind
        ),
        _ => {
            return Refusal::Invalid(messages::of_status(
                &change.key,
                &answer.body,
                &answer.message(),
            ));
        }
    };
    change.invalid(&message)
}
