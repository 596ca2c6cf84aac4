//! Parts of schemas that cannot be derived.

use schemars::{Schema, SchemaGenerator, json_schema};

/// Source: GEP-2257.
pub(crate) const DURATION: &str = "^([0-9]{1,5}(h|m|s|ms)){1,4}$";
pub(crate) const CIDR: &str = "^[0-9a-fA-F:.]{2,45}/[0-9]{1,3}$";
pub(crate) const ADDRESS_OR_CIDR: &str = "^[0-9a-fA-F:.]{2,45}(/[0-9]{1,3})?$";
pub(crate) const HOSTNAME: &str = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$";
pub(crate) const PATH: &str = "^/[-A-Za-z0-9/._~!$&'()*+,;=:@%]*$";
pub(crate) const URL: &str = "^https?://[!-~]+$";
pub(crate) const HEADER_NAME: &str = "^[-A-Za-z0-9_.]{1,256}$";
pub(crate) const HEADER_VALUE: &str = "^[!-~]([ -~]*[!-~])?$";

/// Only requests and limits. The API server validates the quantities when it creates the pods.
pub(crate) fn resources(_: &mut SchemaGenerator) -> Schema {
    let quantities = json_schema!({
        "type": "object",
        "additionalProperties": {"x-kubernetes-int-or-string": true},
    });
    json_schema!({
        "description": "Resource requests and limits of each shard, as in a container.",
        "type": "object",
        "properties": {"limits": quantities, "requests": quantities},
    })
}

pub(crate) fn any(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "object", "x-kubernetes-preserve-unknown-fields": true})
}

pub(crate) fn any_list(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "array",
        "items": {"type": "object", "x-kubernetes-preserve-unknown-fields": true},
    })
}

/// A list with the key `type`, so that several writers can each apply their own conditions.
pub(crate) fn conditions(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "array",
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["type"],
        "items": {
            "type": "object",
            "required": ["type", "status", "reason", "message", "lastTransitionTime"],
            "properties": {
                "type": {"type": "string", "maxLength": 316},
                "status": {"type": "string", "enum": ["True", "False", "Unknown"]},
                "observedGeneration": {"type": "integer", "format": "int64", "minimum": 0},
                "lastTransitionTime": {"type": "string", "format": "date-time"},
                "reason": {"type": "string", "minLength": 1, "maxLength": 1024},
                "message": {"type": "string", "maxLength": 32768},
            },
        },
    })
}

/// Source: gateway-api v1 `PolicyStatus.ancestors`.
pub(crate) fn ancestors(generator: &mut SchemaGenerator) -> Schema {
    let text = json_schema!({"type": "string", "maxLength": 253});
    json_schema!({
        "type": "array",
        "maxItems": 16,
        "items": {
            "type": "object",
            "required": ["ancestorRef", "controllerName"],
            "properties": {
                "ancestorRef": {
                    "type": "object",
                    "properties": {"group": text, "kind": text, "namespace": text, "name": text, "sectionName": text},
                },
                "controllerName": text,
                "conditions": conditions(generator),
            },
        },
    })
}
