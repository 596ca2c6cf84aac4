//! `metadata`: validation, which an API server does without the CRD's schema, and decoding.
//!
//! Source: Kubernetes, `ObjectMeta`; "Labels and Selectors", syntax and character set; "Annotations".

use std::collections::BTreeMap;

use api::Timestamp;
use api::{Problem, problem};
use serde_json::{Map, Value};

use crate::hint::hint;
use crate::manifest::{Document, Provenance, is_dns_subdomain};
use crate::spec::{ChangedBy, Meta};

/// Fields of `ObjectMeta`.
const FIELDS: &[&str] = &[
    "annotations",
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "finalizers",
    "generateName",
    "generation",
    "labels",
    "managedFields",
    "name",
    "namespace",
    "ownerReferences",
    "resourceVersion",
    "selfLink",
    "uid",
];

/// Largest total size of an object's annotations, bytes.
const ANNOTATIONS_BYTES_MAX: usize = 256 * 1024;

/// Decodes the fields that the operator uses.
pub(super) fn metadata(document: &Document, provenance: &Provenance) -> Meta {
    let metadata = &document.object["metadata"];
    let text = |field: &str| metadata[field].as_str();
    let labels = metadata["labels"].as_object().into_iter().flatten();
    Meta {
        namespace: document.namespace.clone(),
        name: document.name.clone(),
        uid: text("uid").map_or_else(|| provenance.uid.clone(), str::to_owned),
        generation: provenance.generation,
        created_at: text("creationTimestamp")
            .and_then(timestamp)
            .unwrap_or(provenance.created_at),
        labels: labels
            .filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned())))
            .collect::<BTreeMap<_, _>>(),
        changed_by: changed_by(&document.object),
        ..Meta::default()
    }
}

/// The newest entry of `managedFields` that is not about the status.
fn changed_by(object: &Value) -> Option<ChangedBy> {
    let entries = object["metadata"]["managedFields"].as_array()?;
    let of_spec = entries
        .iter()
        .filter(|entry| entry["subresource"].as_str().unwrap_or_default().is_empty());
    let changes = of_spec.filter_map(|entry| {
        Some(ChangedBy {
            manager: entry["manager"].as_str()?.to_owned(),
            at: timestamp(entry["time"].as_str()?)?,
        })
    });
    changes.max_by_key(|change| change.at)
}

/// Reads a time in the form of RFC 3339.
pub fn timestamp(text: &str) -> Option<Timestamp> {
    let at = text.parse::<jiff::Timestamp>().ok()?;
    Some(Timestamp(at.as_second()))
}

/// Validates `metadata` as an API server does.
///
/// # Errors
/// The first invalid field.
pub(super) fn check(object: &Value) -> Result<(), Problem> {
    let Some(metadata) = object.get("metadata").and_then(Value::as_object) else {
        return Err(problem!("metadata", "must be of type object"));
    };
    for name in metadata.keys() {
        if !FIELDS.contains(&name.as_str()) {
            return Err(match hint(name, FIELDS.iter().copied()) {
                Some(similar) => {
                    problem!("metadata.{name}", "unknown field; did you mean {similar}?")
                }
                None => problem!("metadata.{name}", "unknown field"),
            });
        }
    }
    for (name, value) in strings(metadata, "labels")? {
        check_label(&format!("metadata.labels[{name}]"), name, value)?;
    }
    let mut bytes = 0;
    for (name, value) in strings(metadata, "annotations")? {
        // An API server validates their names in lower case.
        if !is_qualified(&name.to_ascii_lowercase()) {
            return Err(problem!(
                "metadata.annotations[{name}]",
                "is not a valid annotation name; use [prefix/]name of letters, digits, '-', '_' and '.'"
            ));
        }
        bytes += name.len() + value.len();
    }
    if bytes > ANNOTATIONS_BYTES_MAX {
        return Err(problem!(
            "metadata.annotations",
            "has {bytes} bytes; the maximum is {ANNOTATIONS_BYTES_MAX}"
        ));
    }
    match metadata.get("creationTimestamp") {
        None | Some(Value::Null) => Ok(()),
        Some(Value::String(text)) if text.parse::<jiff::Timestamp>().is_ok() => Ok(()),
        Some(other) => Err(problem!(
            "metadata.creationTimestamp",
            "{other} is not a time; use for example \"2026-01-31T12:00:00Z\""
        )),
    }
}

pub(super) fn check_label(field: &str, name: &str, value: &str) -> Result<(), Problem> {
    if !is_qualified(name) {
        return Err(problem!(
            "{field}",
            "is not a valid label name; use [prefix/]name of letters, digits, '-', '_' and '.'"
        ));
    }
    if !(value.is_empty() || is_word(value)) {
        return Err(problem!(
            "{field}",
            "{value:?} is not a valid label value; use at most 63 letters, digits, '-', '_' and '.', beginning and ending with a letter or digit"
        ));
    }
    Ok(())
}

/// The entries of a map of strings. Errors do not contain the values, which can be secret.
fn strings<'a>(
    metadata: &'a Map<String, Value>,
    name: &str,
) -> Result<Vec<(&'a str, &'a str)>, Problem> {
    let fields = match metadata.get(name) {
        None | Some(Value::Null) => return Ok(Vec::new()),
        Some(Value::Object(fields)) => fields,
        Some(_) => return Err(problem!("metadata.{name}", "must be of type object")),
    };
    fields
        .iter()
        .map(|(key, value)| match value {
            Value::String(text) => Ok((key.as_str(), text.as_str())),
            Value::Null => Ok((key.as_str(), "")),
            _ => Err(problem!(
                "metadata.{name}[{key}]",
                "must be of type string; put it in quotes"
            )),
        })
        .collect()
}

/// Whether a name has the form `[prefix/]name`, where the prefix is a DNS subdomain.
fn is_qualified(name: &str) -> bool {
    match name.split_once('/') {
        Some((prefix, name)) => is_dns_subdomain(prefix) && is_word(name),
        None => is_word(name),
    }
}

fn is_word(text: &str) -> bool {
    let is_outer = |byte: Option<u8>| byte.is_some_and(|b| b.is_ascii_alphanumeric());
    text.len() <= 63
        && is_outer(text.bytes().next())
        && is_outer(text.bytes().last())
        && text
            .bytes()
            .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.'))
}
