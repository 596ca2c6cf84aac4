//! ShardPool and CustomResourceDefinition.

use std::collections::BTreeMap;

use api::Kind;
use serde_json::Value;

use super::meta::Meta;

/// A Rollback.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rollback {
    /// Metadata.
    pub meta: Meta,
    /// `spec`.
    pub spec: api_pool::rollback::RollbackSpec,
}

/// ShardPool (`shardway.dev/v1alpha1`).
#[derive(Debug, Clone, PartialEq)]
pub struct ShardPool {
    /// Metadata.
    pub meta: Meta,
    /// `spec`, not decoded: an invalid pool must still get a status.
    pub spec: Value,
    /// Whether its deletion waits for a finalizer.
    pub is_terminating: bool,
}

impl ShardPool {
    /// If it allows HTTP/3: the time until its load balancers forward a new UDP port, seconds.
    pub fn http3_delay_secs(&self) -> Option<u16> {
        let default = api_pool::LOAD_BALANCER_DELAY.as_secs();
        let seconds = self.spec["loadBalancerDelaySeconds"].as_u64();
        (self.spec["http3"] == "Allowed").then(|| seconds.unwrap_or(default).clamp(1, 600) as u16)
    }

    /// `sharedAddress.sharded`.
    pub fn has_sharded_fronts(&self) -> bool {
        self.spec["sharedAddress"]["sharded"] == true
    }

    /// Why `spec.service` is invalid, if it can be decoded.
    pub fn service_problem(&self) -> Option<&'static str> {
        let service: api_pool::ServiceSettings =
            serde::Deserialize::deserialize(self.spec.get("service")?).ok()?;
        service.check().err()
    }

    /// `externalAuthHeaders`, if it is set.
    pub fn external_auth_headers(&self) -> Option<api_pool::ExternalAuthHeaders> {
        serde::Deserialize::deserialize(self.spec.get("externalAuthHeaders")?).ok()
    }
}

/// CustomResourceDefinition of a Gateway API kind: the fields that its objects may have in this cluster.
#[derive(Debug, Clone, PartialEq)]
pub struct Crd {
    /// Metadata; the name is `PLURAL.GROUP`.
    pub meta: Meta,
    /// The defined kind.
    pub kind: Kind,
    /// Annotation `gateway.networking.k8s.io/bundle-version`, `v1.6.3`.
    pub bundle_version: Option<String>,
    /// Annotation `gateway.networking.k8s.io/channel`, `standard` or `experimental`.
    pub channel: Option<String>,
    /// Fields of each served version, by the version's name.
    pub versions: BTreeMap<String, Fields>,
}

impl Crd {
    /// States that the API server serves a built-in kind that a feature gate can disable.
    pub fn of_gated(kind: Kind) -> Self {
        Self {
            meta: Meta {
                name: format!("{}.{}", kind.info().plural, kind.info().group),
                ..Meta::default()
            },
            kind,
            bundle_version: None,
            channel: None,
            versions: BTreeMap::new(),
        }
    }
}

/// The fields that a structural schema declares, without the constraints on their values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fields {
    /// A scalar, or an object whose unknown fields are preserved.
    Any,
    /// Only these fields.
    Object(BTreeMap<String, Fields>),
    /// A list of items with these fields.
    List(Box<Fields>),
}

impl Fields {
    /// The fields that a schema declares.
    ///
    /// Source: Kubernetes, structural schemas, "Field pruning".
    pub fn of(schema: &Value) -> Self {
        if schema["x-kubernetes-preserve-unknown-fields"] == Value::Bool(true) {
            return Self::Any;
        }
        if let Some(items) = schema.get("items") {
            return Self::List(Box::new(Self::of(items)));
        }
        match schema.get("properties").and_then(Value::as_object) {
            Some(fields) => Self::Object(
                fields
                    .iter()
                    .map(|(name, schema)| (name.clone(), Self::of(schema)))
                    .collect(),
            ),
            None => Self::Any,
        }
    }

    /// Whether a field is declared: `["spec", "rules", "name"]`. A path does not contain positions in lists.
    pub fn has(&self, path: &[&str]) -> bool {
        match (self, path) {
            (_, []) | (Self::Any, _) => true,
            (Self::List(items), path) => items.has(path),
            (Self::Object(fields), [first, rest @ ..]) => {
                fields.get(*first).is_some_and(|field| field.has(rest))
            }
        }
    }

    /// The fields of one field; `None` if it is not declared.
    pub fn field(&self, name: &str) -> Option<&Self> {
        match self {
            Self::Object(fields) => fields.get(name),
            _ => None,
        }
    }

    /// Removes undeclared fields from a value, as the API server does on a write. Cost: O(size of the value).
    pub fn prune(&self, value: &mut Value) {
        match (self, value) {
            (Self::Object(declared), Value::Object(fields)) => {
                fields.retain(|name, _| declared.contains_key(name));
                for (name, value) in fields {
                    if let Some(declared) = declared.get(name) {
                        declared.prune(value);
                    }
                }
            }
            (Self::List(items), Value::Array(values)) => {
                for value in values {
                    items.prune(value);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn undeclared_fields_are_pruned() {
        let fields = Fields::of(&json!({"properties": {
            "conditions": {"items": {"properties": {"type": {"type": "string"}}}},
            "labels": {"additionalProperties": {"type": "string"}},
            "free": {"properties": {"a": {}}, "x-kubernetes-preserve-unknown-fields": true},
        }}));
        let mut status = json!({
            "conditions": [{"type": "Accepted", "new": 1}, {"type": "Programmed"}],
            "labels": {"a": "b"},
            "free": {"b": 1},
            "later": [],
        });
        fields.prune(&mut status);
        assert_eq!(
            status,
            json!({
                "conditions": [{"type": "Accepted"}, {"type": "Programmed"}],
                "labels": {"a": "b"},
                "free": {"b": 1},
            })
        );
        assert!(fields.has(&["conditions", "type"]) && !fields.has(&["conditions", "new"]));
        assert!(fields.has(&[]) && !fields.has(&["later"]));
    }
}
