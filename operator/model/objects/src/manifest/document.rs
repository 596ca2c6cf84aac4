//! One document of a manifest, and how it identifies its object.

use api::{GATEWAY_GROUP, Kind, ObjectKey, Timestamp};
use serde_json::Value;

use crate::abridge::abridge;
use crate::hint::hint;
use crate::unused::{Unused, renamed_kind};

/// Largest length of a name in Kubernetes, bytes.
const NAME_BYTES_MAX: usize = 253;
/// Largest length of a message, which can quote names of any length, bytes.
const MESSAGE_BYTES_MAX: usize = 1024;

/// An object as it is written in a manifest.
#[derive(Debug, Clone, PartialEq)]
pub struct Document {
    /// First line of the object in the file, from 1.
    pub line: usize,
    /// API group.
    pub group: String,
    /// API version without the group.
    pub version: String,
    /// Kind. If the manifest misspells it, the kind that was probably meant: then `decode` rejects that object.
    pub kind: String,
    /// Namespace; by default `default`. Empty for cluster-scoped kinds.
    pub namespace: String,
    /// Name. It is not validated for a kind that Shardway does not use, and can then be empty.
    pub name: String,
    /// All fields.
    pub object: Value,
}

/// Metadata that an API server assigns and a manifest does not contain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Provenance {
    /// `uid`, if the manifest has none.
    pub uid: String,
    /// `generation`.
    pub generation: i64,
    /// `creationTimestamp`, if the manifest has none.
    pub created_at: Timestamp,
}

/// A document that cannot be read or does not identify an object.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct ManifestError {
    /// Line in the file, from 1.
    pub line: usize,
    /// Cause and fix.
    pub message: String,
    /// The readable part. `None` after a syntax error: then the end of the document is also unknown.
    pub fragment: Option<Box<Fragment>>,
}

/// A document with a valid syntax that does not identify an object.
#[derive(Debug, Clone, PartialEq)]
pub struct Fragment {
    /// Kind; may be empty.
    pub kind: String,
    /// Namespace; empty if it is missing or invalid.
    pub namespace: String,
    /// Name; empty if it is missing or invalid.
    pub name: String,
    /// All fields.
    pub object: Value,
}

impl Fragment {
    pub(super) fn new(object: Value) -> Self {
        let text = |pointer: &str| {
            let text = object.pointer(pointer).and_then(Value::as_str);
            text.unwrap_or_default().to_owned()
        };
        let name = |pointer: &str| Some(text(pointer)).filter(|name| is_dns_subdomain(name));
        let (group, _) = group_version(&text("/apiVersion"));
        Self {
            kind: Some(correct_kind(&group, text("/kind")))
                .filter(|kind| Kind::ALL.iter().any(|known| known.name() == kind))
                .unwrap_or_default(),
            namespace: name("/metadata/namespace").unwrap_or_default(),
            name: name("/metadata/name").unwrap_or_default(),
            object,
        }
    }

    /// Whether the document is the configuration of a tool, such as `values.yaml` or `docker-compose.yml`.
    pub fn is_of_another_tool(&self) -> bool {
        let has = |field: &str| self.object.get(field).is_some();
        self.kind.is_empty() && !has("metadata") && !has("spec")
    }

    /// Whether the document can be meant to define this object: no field contradicts it.
    pub fn may_be(&self, key: &ObjectKey) -> bool {
        let agrees = |own: &str, of: &str| own.is_empty() || own == of;
        agrees(&self.kind, &key.kind)
            && agrees(&self.namespace, &key.namespace)
            && agrees(&self.name, &key.name)
    }
}

impl Document {
    /// Identifies the object of a document that begins at `line`.
    pub(super) fn new(line: usize, object: Value) -> Result<Self, ManifestError> {
        match Identity::of(&object) {
            Ok(of) => Ok(Self {
                line,
                group: of.group,
                version: of.version,
                kind: of.kind,
                namespace: of.namespace,
                name: of.name,
                object,
            }),
            Err(message) => Err(ManifestError {
                line,
                message: abridge(&message, MESSAGE_BYTES_MAX).into_owned(),
                fragment: Some(Box::new(Fragment::new(object))),
            }),
        }
    }

    /// The key of the object.
    pub fn key(&self) -> ObjectKey {
        ObjectKey::new(&self.group, &self.kind, &self.namespace, &self.name)
    }
}

struct Identity {
    group: String,
    version: String,
    kind: String,
    namespace: String,
    name: String,
}

impl Identity {
    fn of(object: &Value) -> Result<Self, String> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let (api_version, kind) = (text(&object["apiVersion"]), text(&object["kind"]));
        // Some tools, such as Perses, have kinds without versions.
        let used_kinds = Kind::ALL
            .iter()
            .map(|of| of.name())
            .chain(["Endpoints", "List"]);
        if kind.is_empty() || api_version.is_empty() && hint(&kind, used_kinds).is_some() {
            return Err("apiVersion and kind are required".into());
        }
        let (group, version) = group_version(&api_version);
        let kind = correct_kind(&group, kind);
        let name = text(&object["metadata"]["name"]);
        if let Some(message) = misspelt(&group, &api_version, &kind) {
            return Err(format!("{kind} {name}: {message}"));
        }
        let mut namespace = text(&object["metadata"]["namespace"]);
        if is_cluster_scoped(&group, &kind) {
            namespace.clear();
        } else if namespace.is_empty() {
            "default".clone_into(&mut namespace);
        }
        // Each kind has its own rules for names: those of roles can contain colons.
        if Unused::of(&group, &kind).is_some() {
            let short = |text: &str| abridge(text, NAME_BYTES_MAX).into_owned();
            return Ok(Self {
                group: short(&group),
                version,
                kind: short(&kind),
                namespace: short(&namespace),
                name: short(&name),
            });
        }
        for field in ["name", "namespace"] {
            let value = object.get("metadata").and_then(|of| of.get(field));
            if let Some(value) = value.filter(|value| !value.is_string() && !value.is_null()) {
                return Err(format!(
                    "{kind}: metadata.{field} must be a string, but is {value}; put it in quotes"
                ));
            }
        }
        if name.is_empty() {
            let fix = match object.pointer("/metadata/generateName") {
                Some(_) => "; `kubectl apply` does not accept generateName either",
                None => "",
            };
            return Err(format!("{kind}: metadata.name is required{fix}"));
        }
        if namespace.contains('.') || namespace.len() > 63 {
            return Err(format!(
                "{kind} {name}: metadata.namespace {namespace:?} is not a valid namespace; use at most 63 lower-case letters, digits and '-'"
            ));
        }
        for (field, value) in [("name", &name), ("namespace", &namespace)] {
            if !value.is_empty() && !is_dns_subdomain(value) {
                return Err(format!(
                    "{kind} {name}: metadata.{field} {value:?} is not a valid DNS name; use at most 253 lower-case letters, digits, '-' and '.'"
                ));
            }
        }
        Ok(Self {
            group,
            version,
            kind,
            namespace,
            name,
        })
    }
}

fn group_version(api_version: &str) -> (String, String) {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    (group.to_owned(), version.to_owned())
}

/// Why no API has this kind, if so: it is not one of the Gateway API's kinds, or the group in `apiVersion` is wrong. The document
/// may be meant to define an object that is served, which must not be deleted because of the mistake.
fn misspelt(group: &str, api_version: &str, kind: &str) -> Option<String> {
    if renamed_kind(group, kind).is_some() {
        return None;
    }
    if group == GATEWAY_GROUP && Kind::named(group, kind).is_none() {
        return Some(format!("unknown kind; {GATEWAY_GROUP} has no kind {kind}"));
    }
    let info = Kind::ALL.iter().find(|of| of.name() == kind)?.info();
    // No group of Kubernetes has the same kind as another one. The groups of other projects can.
    let is_of_kubernetes = !group.contains('.') || group.ends_with(".k8s.io");
    let is_similar = is_of_kubernetes || hint(group, [info.group].into_iter()).is_some();
    if info.group == group || !is_similar {
        return None;
    }
    let version = info.versions.first().copied().unwrap_or("v1");
    let correct = match info.group {
        "" => version.to_owned(),
        group => format!("{group}/{version}"),
    };
    Some(format!(
        "apiVersion: {api_version} has no kind {kind}; use {correct}"
    ))
}

fn correct_kind(group: &str, name: String) -> String {
    similar_kind(group, &name).map_or(name, |kind| kind.name().to_owned())
}

/// The kind that a misspelt name probably means; `None` for a correct name, and if no kind of the group is similar.
pub(crate) fn similar_kind(group: &str, name: &str) -> Option<Kind> {
    if Kind::named(group, name).is_some() || renamed_kind(group, name).is_some() {
        return None;
    }
    let kinds = || Kind::ALL.iter().filter(|kind| kind.info().group == group);
    let similar = hint(name, kinds().map(|kind| kind.name()))?;
    Kind::named(group, similar)
}

fn is_cluster_scoped(group: &str, kind: &str) -> bool {
    if let Some(kind) = Kind::named(group, kind) {
        return !kind.is_namespaced();
    }
    matches!((group, kind), ("", "Node" | "PersistentVolume"))
        || group == "apiextensions.k8s.io"
        || group == "admissionregistration.k8s.io"
        || kind.starts_with("Cluster")
}

/// Whether a name is a DNS subdomain. Source: Kubernetes, "Object Names and IDs"; RFC 1123.
pub fn is_dns_subdomain(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && name.split('.').all(|label| {
            !label.is_empty()
                && label
                    .bytes()
                    .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
                && !label.starts_with('-')
                && !label.ends_with('-')
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_kind_is_recognised_and_another_kind_is_not_misspelt() {
        let gateway = api::GATEWAY_GROUP;
        for (group, name, expected) in [
            (gateway, "HttpRoute", Some(Kind::HttpRoute)),
            (gateway, "GateWays", Some(Kind::Gateway)),
            (gateway, "HTTPRoute", None),
            (gateway, "Frobnicator", None),
            ("", "service", Some(Kind::Service)),
            ("", "Confgmap", Some(Kind::ConfigMap)),
            ("apps", "Service", None),
        ] {
            assert_eq!(similar_kind(group, name), expected, "{name}");
        }
        // All kinds of the core group that Shardway does not read.
        for name in [
            "Binding",
            "ComponentStatus",
            "Endpoints",
            "Event",
            "LimitRange",
            "Node",
            "PersistentVolume",
            "PersistentVolumeClaim",
            "Pod",
            "PodTemplate",
            "ReplicationController",
            "ResourceQuota",
            "ServiceAccount",
        ] {
            assert_eq!(similar_kind("", name), None, "{name}");
        }
    }
}
