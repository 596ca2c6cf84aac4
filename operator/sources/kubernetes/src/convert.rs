//! Converts objects of the API server to our own.

use std::hash::{DefaultHasher, Hash, Hasher};

use api::kind::StatusShape;
use api::{Kind, ObjectKey, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::ResourceExt;
use kube::core::DynamicObject;
use operator_objects::spec::Event;
use operator_objects::{Decoded, Document, Provenance, decode_admitted};
use serde_json::Value;

use crate::reflector::Item;

/// The key of an object.
pub(crate) fn key(kind: Kind, object: &DynamicObject) -> ObjectKey {
    let namespace = object.namespace().unwrap_or_default();
    kind.object(&namespace, &object.name_any())
}

/// The event for the index and the status of an object. An object that cannot be decoded becomes a rejection.
pub(crate) fn item(kind: Kind, version: &str, mut object: DynamicObject) -> Item {
    let key = key(kind, &object);
    let uid = object.uid().unwrap_or_default();
    let resource_version = object.resource_version().unwrap_or_default();
    let status = object
        .data
        .as_object_mut()
        .and_then(|fields| fields.remove("status"));
    let provenance = Provenance {
        uid: uid.clone(),
        generation: object.metadata.generation.unwrap_or_default(),
        created_at: Timestamp(0),
    };
    // Not part of the content: it also changes when only the status is written.
    object.metadata.resource_version = None;
    // The field lists are often most of an object, and unused. The last manager is used, but is not part of the content.
    let last_manager = last_manager(std::mem::take(object.managed_fields_mut()));
    let mut value = serde_json::to_value(&object).unwrap_or_default();
    let mut content = DefaultHasher::new();
    value.hash(&mut content);
    if let (Some(manager), Some(metadata)) = (last_manager, value["metadata"].as_object_mut()) {
        metadata.insert("managedFields".to_owned(), manager);
    }
    let document = Document {
        line: 0,
        group: key.group.to_string(),
        version: version.to_owned(),
        kind: key.kind.to_string(),
        namespace: key.namespace.to_string(),
        name: key.name.to_string(),
        object: value,
    };
    let event = match decode_admitted(&document, &provenance) {
        Decoded::Object(object) => Some(Event::Apply(object)),
        Decoded::Rejected(rejected) => Some(Event::Reject(rejected)),
        Decoded::Ignored { .. } => None,
    };
    Item {
        key,
        uid,
        resource_version,
        content: content.finish(),
        event,
        generation: object.metadata.generation,
        status: status
            .filter(|status| has_shared_status(kind) && !status.is_null())
            .map(|status| status.to_string().into()),
    }
}

fn has_shared_status(kind: Kind) -> bool {
    kind.info().status != StatusShape::None
}

/// The newest entry that does not belong to the status, without its field list.
fn last_manager(entries: Vec<ManagedFieldsEntry>) -> Option<Value> {
    let of_spec = entries
        .into_iter()
        .filter(|entry| entry.subresource.as_deref().unwrap_or_default().is_empty());
    let mut newest = of_spec.max_by_key(|entry| entry.time.as_ref().map(|time| time.0))?;
    newest.fields_v1 = None;
    serde_json::to_value([newest]).ok()
}

#[cfg(test)]
mod tests {
    use operator_objects::spec::Object;
    use serde_json::json;

    use super::*;

    fn gateway(manager: &str) -> Item {
        let entry = |manager: &str, time: &str, subresource: &str| {
            json!({"manager": manager, "operation": "Apply", "apiVersion": "v1", "time": time,
                "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {}}, "subresource": subresource})
        };
        let object = json!({
            "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
            "metadata": {"name": "web", "namespace": "team-a", "uid": "u", "resourceVersion": "7", "managedFields": [
                entry(manager, "2026-01-02T00:00:00Z", ""),
                entry("first", "2026-01-01T00:00:00Z", ""),
                entry("shardway", "2026-01-03T00:00:00Z", "status"),
            ]},
            "spec": {"gatewayClassName": "shardway", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]},
            "status": {"conditions": []},
        });
        item(
            Kind::Gateway,
            "v1",
            serde_json::from_value(object).unwrap_or_else(|_| panic!("invalid object")),
        )
    }

    #[test]
    fn the_last_manager_is_read_but_is_not_a_change() {
        let one = gateway("kubectl");
        let Some(Event::Apply(Object::Gateway(object))) = &one.event else {
            panic!("expected a Gateway: {one:?}");
        };
        let by = object.meta.changed_by.as_ref();
        assert_eq!(
            by.map(|by| (by.manager.as_str(), by.at)),
            Some(("kubectl", Timestamp(1_767_312_000)))
        );
        assert_eq!(one.content, gateway("argocd").content);
        assert_eq!(one.status.as_deref(), Some(r#"{"conditions":[]}"#));
    }
}
