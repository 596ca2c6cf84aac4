//! What the decoders of SecurityPolicy, TrafficPolicy and BackendPolicy share. Any mistake rejects a policy, so its last valid version stays.

use std::collections::BTreeSet;
use std::net::IpAddr;

use api::{Kind, ObjectKey, RouteKind};
use api::{Problem, problem};
use api_pool::policy::ConfigMapRef;
use api_snapshot::config::{AddressRange, Merging, PolicyField};
use api_snapshot::policy_facts::{DataContent, PolicyDataKey};
use ipnet::IpNet;
use serde::Deserialize;
use serde_json::{Value, json};

use super::duration::milliseconds;
use super::fields::port;
use super::metadata::check_label;
use super::tls::target_refs;
use crate::spec::{
    BackendRef, GroupKind, LabelSelector, Meta, Object, PolicyBackend, PolicyIntent,
    PolicyTargetRef, RequestPolicy,
};

/// Largest size of the encoded fields. Each Gateway below a target has a copy.
const FIELDS_BYTES_MAX: usize = 128 * 1024;
const TARGETS_MAX: usize = 16;
const SELECTOR_VALUES_MAX: usize = 64;

pub(super) fn request_policy(
    object: &Value,
    meta: Meta,
    kind: Kind,
    fields: Vec<PolicyField>,
    backends: Vec<PolicyBackend>,
) -> Result<Object, Problem> {
    let spec = &object["spec"];
    let disabled = spec["disable"].as_array().into_iter().flatten();
    let disabled = Vec::from_iter(disabled.filter_map(Value::as_str).map(str::to_owned));
    let mut names = fields.iter().map(PolicyField::name);
    if let Some(name) = names.find(|name| disabled.iter().any(|other| other == name)) {
        return Err(problem!(
            "spec.disable",
            "this policy also sets {name}; remove one of the two"
        ));
    }
    let bytes = api_snapshot::encode(&fields).len();
    if bytes > FIELDS_BYTES_MAX {
        return Err(problem!(
            "spec",
            "needs {bytes} bytes; the maximum is {FIELDS_BYTES_MAX}: shorten its lists"
        ));
    }
    let mut targets = target_refs(object);
    for (position, target) in target_selectors(spec).into_iter().enumerate() {
        check_selector(position, &target)?;
        targets.extend((!targets.contains(&target)).then_some(target));
    }
    Ok(Object::RequestPolicy(Box::new(RequestPolicy {
        meta,
        kind,
        own_target_count: targets.len(),
        former_targets: 0,
        targets,
        merging: Merging {
            overrides: spec["strategy"] == "Overrides",
            disabled,
            needs_only_one: spec["satisfy"] == "Any",
            is_additive: spec["strategy"] == "Additive",
        },
        fields,
        backends,
    })))
}

/// Reads an invalid policy. Its targets must not stay open because of a mistake in the reference, so this ignores the group and the case
/// of the kind, and also reads `targetRef`, which the policies of other gateways have.
pub(super) fn intent(object: &Value) -> PolicyIntent {
    let written = ["targetRefs", "targetRef"].map(|field| one_or_more(&object["spec"][field]));
    let targets = written.into_iter().flatten().filter_map(|target| {
        let kind = target["kind"].as_str()?;
        let kind = Kind::ALL
            .iter()
            .find(|known| known.name().eq_ignore_ascii_case(kind))?;
        Some(PolicyTargetRef {
            kind: (*kind).into(),
            selector: None,
            name: target["name"].as_str()?.to_owned(),
            section_name: target["sectionName"].as_str().map(str::to_owned),
        })
    });
    let mut seen = BTreeSet::new();
    let targets = targets
        .chain(target_selectors(&intended_selectors(
            &object["spec"]["targetSelectors"],
        )))
        .filter(|target| seen.insert(target.clone()));
    let mut fields = object["spec"].as_object().into_iter().flatten();
    PolicyIntent {
        // More than the schema permits, because too many targets can be the mistake.
        targets: targets.take(4 * TARGETS_MAX).collect(),
        has_tls: fields.any(|(name, _)| name.eq_ignore_ascii_case("tls")),
    }
}

/// A spec with the selectors of an invalid policy, as they were probably meant. A mistake must neither open the objects that they were
/// meant for, nor close all others.
fn intended_selectors(written: &Value) -> Value {
    let text = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), |text| text.trim().to_owned())
    };
    let requirement = |one: &Value| {
        let values = Vec::from_iter(
            one_or_more(&one["values"])
                .iter()
                .filter(|value| !value.is_null())
                .map(text),
        );
        let written = text(&one["operator"]).replace([' ', '-', '_'], "");
        let known = ["In", "NotIn", "DoesNotExist"]
            .into_iter()
            .find(|known| known.eq_ignore_ascii_case(&written));
        let operator = known
            .filter(|known| *known != "In" || !values.is_empty())
            .unwrap_or("Exists");
        Some(json!({"key": one["key"].as_str()?.trim(), "operator": operator, "values": values}))
    };
    let selectors = one_or_more(written).iter().map(|selector| {
        // Its only mapping and its only list can have wrong names.
        let mut fields = selector
            .as_object()
            .into_iter()
            .flat_map(|all| all.values());
        let labels = fields
            .clone()
            .find_map(Value::as_object)
            .into_iter()
            .flatten();
        let labels =
            labels.filter(|(_, value)| !value.is_object() && !value.is_array() && !value.is_null());
        let expressions = fields.find_map(Value::as_array).into_iter().flatten();
        json!({
            "kind": selector["kind"],
            "matchLabels": Value::from_iter(labels.map(|(key, value)| (key.trim(), text(value)))),
            "matchExpressions": Value::from_iter(expressions.filter_map(requirement)),
        })
    });
    json!({"targetSelectors": Value::from_iter(selectors)})
}

fn one_or_more(value: &Value) -> &[Value] {
    value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// `targetSelectors`.
pub(crate) fn target_selectors(spec: &Value) -> Vec<PolicyTargetRef> {
    let written = one_or_more(&spec["targetSelectors"]);
    let targets = written.iter().filter_map(|selector| {
        let kind = selector["kind"].as_str()?;
        let kinds = [
            Kind::Gateway,
            Kind::ListenerSet,
            Kind::HttpRoute,
            Kind::GrpcRoute,
        ];
        Some(PolicyTargetRef {
            kind: kinds
                .into_iter()
                .find(|known| known.name().eq_ignore_ascii_case(kind))?
                .into(),
            name: String::new(),
            section_name: None,
            selector: Some(Box::new(LabelSelector {
                match_labels: Deserialize::deserialize(&selector["matchLabels"])
                    .unwrap_or_default(),
                match_expressions: Deserialize::deserialize(&selector["matchExpressions"])
                    .unwrap_or_default(),
            })),
        })
    });
    targets.collect()
}

/// Source: Kubernetes, `ValidateLabelSelectorRequirement`.
fn check_selector(position: usize, target: &PolicyTargetRef) -> Result<(), Problem> {
    let requirements = target
        .selector
        .iter()
        .flat_map(|selector| &selector.match_expressions);
    let labels = target
        .selector
        .iter()
        .flat_map(|selector| &selector.match_labels);
    let labels = labels.map(|(key, value)| (key, std::slice::from_ref(value)));
    for (key, values) in labels.chain(requirements.clone().map(|one| (&one.key, &one.values[..]))) {
        let field = format!("spec.targetSelectors[{position}]");
        let mut values = values.iter().map(String::as_str).chain([""]);
        values.try_for_each(|value| check_label(&format!("{field}[{key}]"), key, value))?;
    }
    for (at, requirement) in requirements.enumerate() {
        let (operator, count) = (&requirement.operator, requirement.values.len());
        let mistake = match matches!(operator.as_str(), "In" | "NotIn") {
            true if !(1..=SELECTOR_VALUES_MAX).contains(&count) => {
                format!("{operator} needs 1 to {SELECTOR_VALUES_MAX} values")
            }
            false if count > 0 => format!("{operator} takes no values; remove them"),
            _ => continue,
        };
        return Err(problem!(
            "spec.targetSelectors[{position}].matchExpressions[{at}].values",
            "{mistake}"
        ));
    }
    Ok(())
}

/// The backendRef in the field `at` below `spec`.
pub(super) fn policy_backend(
    at: &str,
    spec: api_pool::policy::BackendRef,
    protocol: RouteKind,
) -> PolicyBackend {
    let group = spec.group.unwrap_or_default();
    PolicyBackend {
        field: format!("spec.{at}.backendRef"),
        reference: BackendRef {
            kind: GroupKind::new(&group, spec.kind.as_deref().unwrap_or("Service")),
            namespace: spec.namespace,
            name: spec.name,
            port: spec.port.map(port),
            weight: 1,
        },
        protocol,
    }
}

/// Addresses and ranges. `field` is their path below `spec`.
pub(super) fn ranges(field: &str, texts: &[String]) -> Result<Vec<AddressRange>, Problem> {
    let range = |text: &String| {
        let parsed = text
            .parse::<IpNet>()
            .or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        let parsed = parsed.map_err(|_| {
            problem!(
                "spec.{field}",
                "{text} is not an address or a range; use for example 10.0.0.0/8"
            )
        })?;
        // Shards see the clients in such a range with their IPv4 addresses.
        let (address, prefix_bits) = match (parsed.addr().to_canonical(), parsed) {
            (address @ IpAddr::V4(_), IpNet::V6(range)) if range.prefix_len() >= 96 => {
                (address, range.prefix_len() - 96)
            }
            _ => (parsed.addr(), parsed.prefix_len()),
        };
        Ok(AddressRange {
            address,
            prefix_bits,
        })
    };
    texts.iter().map(range).collect()
}

/// A duration from `min` to `max`, in milliseconds. `field` is its path below `spec`.
pub(super) fn duration(field: &str, text: &str, [min, max]: [&str; 2]) -> Result<u32, Problem> {
    let allowed = milliseconds(min)..=milliseconds(max);
    let time = milliseconds(text).filter(|time| allowed.contains(&Some(*time)));
    time.and_then(|time| time.try_into().ok())
        .ok_or_else(|| problem!("spec.{field}", "{text} is out of range; use {min} to {max}"))
}

/// The key of a ConfigMap in the namespace of the policy.
pub(super) fn config_map_key(
    namespace: &str,
    reference: ConfigMapRef,
    content: fn(String) -> DataContent,
) -> PolicyDataKey {
    let object: ObjectKey = Kind::ConfigMap.object(namespace, &reference.name);
    PolicyDataKey {
        object,
        content: content(reference.key),
    }
}

/// The first value that occurs twice.
pub(super) fn duplicate<'a>(values: impl IntoIterator<Item = &'a String>) -> Option<&'a String> {
    let mut seen = BTreeSet::new();
    values.into_iter().find(|value| !seen.insert(*value))
}
