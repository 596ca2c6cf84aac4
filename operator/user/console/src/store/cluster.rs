//! The objects of a cluster. Each request is the user's, so RBAC, admission and the audit log apply.

use api::{Kind, ObjectKey};
use api::{Problem, problem};
use api_admin::{Document, SavedObject};
use http::{Method, StatusCode};
use operator_client::with_query;
use operator_objects::schema;
use serde_json::{Value, json};

use super::cluster_document::{body, document, editable, version};
use super::{Change, Refusal, Written, has_health, is_editable, messages};
use crate::access::User;
use crate::api_server::{Answer, AsUser, collection, path};
use crate::failure::{Failure, Result};
use crate::metrics::Limit;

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
    // The API server refuses each object of a namespace that does not exist yet, so our copy of the schema validates it.
    if is_in_new_namespace
        && change.base.is_none()
        && api
            .may("create", change.kind, &change.key.namespace)
            .await?
        && send(api, change, None, Run::Dry).await?.status == StatusCode::NOT_FOUND
        && let Some(new) = &mut change.new
    {
        let mut object = editable(&new.object);
        let admitted = schema::admit(change.kind.name(), &new.version, &mut object);
        new.admitted = Some(object);
        return Ok(admitted.err().map(|problems| change.invalid(&problems)));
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
    Ok(Err(change.invalid(&[Problem::invalid("its status changes all the time, or the cluster lacks its apiVersion; check that, and save again")])))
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

fn invalid(change: &Change, answer: &Answer) -> Refusal {
    let problem = match (answer.status, answer.body["details"]["kind"].as_str()) {
        (StatusCode::NOT_FOUND, None) => problem!(
            "apiVersion",
            "the cluster does not serve {} in this version; check it, or install the CRD",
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
    change.invalid(&[problem])
}
