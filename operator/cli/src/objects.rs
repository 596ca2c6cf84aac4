//! Reads the fields of objects and statuses. [pure]

use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::Value;

/// Whether the manifest leaves its namespace to kubectl or Kustomize.
pub(crate) fn lacks_namespace(document: &Document) -> bool {
    !document.namespace.is_empty() && text(&document.object["metadata"]["namespace"]).is_empty()
}

/// Sets the namespace of the manifests without one, as `kubectl --namespace` does.
pub(crate) fn place(documents: &mut [Document], namespace: &str) {
    let objects = documents
        .iter_mut()
        .filter(|one| one.object["metadata"].is_object());
    for document in objects.filter(|one| lacks_namespace(one)) {
        namespace.clone_into(&mut document.namespace);
        document.object["metadata"]["namespace"] = namespace.into();
    }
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

/// Whether objects of a kind attach to others with `targetRefs` (GEP-713, which requires this suffix).
pub(crate) fn is_policy(kind: Kind) -> bool {
    kind.name().ends_with("Policy")
}

/// The entries of a route's or policy's status that Shardway has written.
pub(crate) fn own_entries(status: &Value) -> impl Iterator<Item = &Value> {
    let entries = list(&status["parents"]).chain(list(&status["ancestors"]));
    entries.filter(|entry| {
        entry["controllerName"]
            .as_str()
            .is_none_or(|name| name == api::controller_name())
    })
}

/// `True` if all these entries have the condition Accepted with that status, `Unknown` if there are none, otherwise `False`.
pub(crate) fn accepted<'v>(entries: impl Iterator<Item = &'v Value>) -> &'static str {
    match entries
        .map(|entry| is_true(entry, api::condition::types::ACCEPTED))
        .min()
    {
        Some(true) => "True",
        Some(false) => "False",
        None => "Unknown",
    }
}
