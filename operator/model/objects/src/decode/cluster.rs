//! Kinds that configure an installation: ShardPool, Tenant, Rollback and CustomResourceDefinition.

use std::collections::BTreeMap;

use api::Kind;
use api::{Problem, problem};
use api_pool::TenantSpec;
use serde_json::Value;

use crate::manifest::Document;
use crate::spec::{Crd, Fields, LabelRequirement, LabelSelector, Meta, Object, ShardPool, Tenant};

/// Annotations of the Gateway API's CRDs.
///
/// Source: gateway-api `pkg/consts`.
const BUNDLE_VERSION: &str = "gateway.networking.k8s.io/bundle-version";
const CHANNEL: &str = "gateway.networking.k8s.io/channel";

pub(super) fn pool(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec = object.get("spec").cloned().unwrap_or_default();
    let is_terminating = !object["metadata"]["deletionTimestamp"].is_null();
    Ok(Object::ShardPool(ShardPool {
        meta,
        spec,
        is_terminating,
    }))
}

pub(super) fn rollback(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec = serde_json::from_value(object["spec"].clone())
        .map_err(|error| problem!("spec", "{error}"))?;
    Ok(Object::Rollback(crate::spec::Rollback { meta, spec }))
}

pub(super) fn tenant(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec = serde_json::from_value(object["spec"].clone());
    let mut spec: TenantSpec = spec.map_err(|error| problem!("spec", "{error}"))?;
    let selector = spec.namespaces.take().map(|selector| {
        let requirements =
            selector
                .match_expressions
                .into_iter()
                .map(|requirement| LabelRequirement {
                    key: requirement.key,
                    operator: requirement.operator,
                    values: requirement.values,
                });
        LabelSelector {
            match_labels: selector.match_labels,
            match_expressions: requirements.collect(),
        }
    });
    Ok(Object::Tenant(Box::new(Tenant {
        meta,
        selector,
        spec,
    })))
}

pub(super) fn crd(document: &Document, meta: Meta) -> Result<Object, Problem> {
    let object = &document.object;
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str);
    let (group, kind) = (text("/spec/group"), text("/spec/names/kind"));
    let kind = Kind::named(group.unwrap_or_default(), kind.unwrap_or_default());
    let versions = object.pointer("/spec/versions").and_then(Value::as_array);
    let served = versions
        .into_iter()
        .flatten()
        .filter(|version| version["served"] != Value::Bool(false));
    let versions: BTreeMap<String, Fields> = served
        .filter_map(|version| {
            let schema = version.pointer("/schema/openAPIV3Schema")?;
            Some((version["name"].as_str()?.to_owned(), Fields::of(schema)))
        })
        .collect();
    let annotation = |name: &str| {
        let value = object.get("metadata")?.get("annotations")?.get(name)?;
        value.as_str().map(str::to_owned)
    };
    Ok(Object::Crd(Crd {
        meta,
        kind: kind
            .ok_or_else(|| problem!("spec.names.kind", "is not a kind that Shardway supports"))?,
        bundle_version: annotation(BUNDLE_VERSION),
        channel: annotation(CHANNEL),
        versions,
    }))
}
