//! Fields that all kinds of routes have in common.

use api::GATEWAY_GROUP;
use api::Problem;
use serde_json::Value;

use super::fields::{list, try_list};
use crate::spec::{GroupKind, ParentRef};

/// `spec.parentRefs` of a route, or `spec.parentRef` of a ListenerSet. Skips those without a name, so that it can also read an invalid
/// object.
pub(super) fn parent_refs(object: &Value) -> Vec<ParentRef> {
    let refs = object.pointer("/spec/parentRefs").and_then(Value::as_array);
    let refs = refs
        .into_iter()
        .flatten()
        .chain(object.pointer("/spec/parentRef"));
    let refs = refs.filter_map(|parent| {
        let text = |name: &str| parent.get(name).and_then(Value::as_str);
        let port = parent.get("port").and_then(Value::as_u64);
        Some(ParentRef {
            kind: GroupKind::new(
                text("group").unwrap_or(GATEWAY_GROUP),
                text("kind").unwrap_or("Gateway"),
            ),
            namespace: text("namespace").map(str::to_owned),
            name: text("name")?.to_owned(),
            section_name: text("sectionName").map(str::to_owned),
            port: port.and_then(|port| u16::try_from(port).ok()),
        })
    });
    let mut refs: Vec<ParentRef> = refs.collect();
    refs.shrink_to_fit();
    refs
}

/// Fields of the spec that are set but not supported yet.
pub(super) fn unsupported<T>(use_default_gateways: Option<T>) -> Vec<String> {
    let fields = use_default_gateways.map(|_| "spec.useDefaultGateways".to_owned());
    fields.into_iter().collect()
}

/// `spec.hostnames`.
pub(super) fn hostnames(hostnames: Option<Vec<String>>) -> Vec<String> {
    list(hostnames, |host| host.to_ascii_lowercase())
}

/// Converts a generated backendRef. A macro, because each kind of route has a generated type of its own with these fields.
macro_rules! backend_ref {
    ($of:expr) => {
        $crate::spec::BackendRef {
            kind: $crate::spec::GroupKind::new(
                $of.group.as_deref().unwrap_or_default(),
                $of.kind.as_deref().unwrap_or("Service"),
            ),
            namespace: $of.namespace,
            name: $of.name,
            port: $of.port.map($crate::decode::fields::port),
            weight: $of
                .weight
                .map_or(1, |weight| u32::try_from(weight).unwrap_or_default()),
        }
    };
}
pub(super) use backend_ref;

/// Converts `spec.rules`. `convert` also gets each rule as JSON, for the fields whose syntax depends on the version.
pub(super) fn rules<S, T>(
    object: &Value,
    rules: Option<Vec<S>>,
    convert: fn(S, &Value) -> Result<T, Problem>,
) -> Result<Vec<T>, Problem> {
    let mut as_json = object["spec"]["rules"].as_array().into_iter().flatten();
    try_list(rules, |rule| {
        convert(rule, as_json.next().unwrap_or_default())
    })
}
