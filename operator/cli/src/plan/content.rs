//! What the content of an unknown object or file says about routing. [pure]
//!
//! The plan has no schema for them. It relies on the words that Kubernetes and its charts use.

use api::Kind;
use operator_objects::Unused;
use serde_json::{Map, Value};

use crate::objects::{list, text};

/// Parts of the names of kinds and fields that publish something.
#[rustfmt::skip] // a list
const ROUTING: [&str; 8] = [
    "route", "routing", "ingress", "gateway", "listener", "expos", "parentref", "virtualhost",
];
/// Ends of such names.
#[rustfmt::skip] // a list
const ADDRESSES: [&str; 8] = [
    "host", "hosts", "hostname", "hostnames", "domain", "domains", "fqdn", "public",
];
/// Fields that name manifests to install.
#[rustfmt::skip] // a list
const SOURCES: [&str; 7] = [
    "chart", "chartRef", "helmCharts", "repo", "repoURL", "sourceRef", "valuesContent",
];
/// Ends of the names of fields that charts and operators copy into pods and their volumes.
#[rustfmt::skip] // a list
const POD: [&str; 20] = [
    "image", "images", "imagetag", "pullpolicy", "pullsecrets", "replicas", "replicacount", "probe",
    "probes", "securitycontext", "nodeselector", "tolerations", "affinity", "spreadconstraints",
    "priorityclassname", "podannotations", "volumes", "volumemounts", "persistence", "envfrom",
];

/// Whether the name of a kind, a group or a field is about routing.
pub(super) fn is_routing_name(name: &str) -> bool {
    let name = name.to_lowercase();
    ROUTING.iter().any(|word| name.contains(word))
        || (!name.contains('/') && ADDRESSES.iter().any(|word| name.ends_with(word)))
}

/// Whether settings switch on routing, or name a kind that a gateway serves.
pub(super) fn has_routing(settings: &Value) -> bool {
    match settings {
        Value::String(text) => is_routing_kind(text),
        Value::Array(items) => items.iter().any(has_routing),
        Value::Object(fields) => fields
            .iter()
            .any(|(name, value)| is_routing_field(name, value) || has_routing(value)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Whether settings contain manifests, or name a chart or a repository with some.
pub(super) fn installs(settings: &Value) -> bool {
    match settings {
        Value::String(text) => text.contains("apiVersion"),
        Value::Array(items) => items.iter().any(installs),
        Value::Object(fields) => {
            let (version, kind) = (text(&settings["apiVersion"]), text(&settings["kind"]));
            let group = version.rsplit_once('/').map_or("", |(group, _)| group);
            let is_manifest = !version.is_empty()
                && (fields.contains_key("metadata") || fields.contains_key("spec"))
                && Unused::of(group, &kind) != Some(Unused::Unrelated);
            is_manifest
                || kind.ends_with("Repository")
                || SOURCES
                    .iter()
                    .filter_map(|name| fields.get(*name))
                    .any(|source| !only_wraps_references(source))
                || fields.values().any(installs)
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Whether the text of a file in any language defines a routing object, or releases a chart.
pub(super) fn defines_routing(text: &str) -> bool {
    let has = |word: &str| text.contains(word);
    let has_field = |name: &str| {
        let mut lines = text.lines();
        lines.any(|line| {
            let line = line.trim_start_matches([' ', '\t', '-', '"']);
            let rest = line.strip_prefix(name).unwrap_or_default();
            rest.trim_start_matches(['"', ' ']).starts_with([':', '='])
        })
    };
    let groups = [
        "networking.k8s.io/v",
        "networking.x-k8s.io/v",
        api::POOL_GROUP,
    ];
    let fields = ["parentRefs", "targetRefs", "hostnames", "ingressClassName"];
    let is_routing_line = |line: &str| {
        let mut words = line.split(|c: char| !c.is_ascii_alphanumeric());
        words.any(|word| word == "kind") && words.any(is_routing_kind)
    };
    (groups.into_iter().any(has) && text.lines().any(is_routing_line))
        || fields
            .into_iter()
            .chain(SOURCES[..3].iter().copied())
            .any(has_field)
        || (text.lines().any(|line| line.trim() == "ingress:") && !has("NetworkPolicy"))
        || ["helm_release", "kubernetes_ingress"].into_iter().any(has)
}

/// The paths at which two versions differ, except in the settings of pods.
pub(super) fn differences(old: &Value, new: &Value) -> Vec<String> {
    let mut paths = Vec::new();
    add_differences(&without_pods(old), &without_pods(new), "", &mut paths);
    paths
}

/// Calls `visit` for each field at any depth.
pub(super) fn each_field<'a>(value: &'a Value, visit: &mut impl FnMut(&'a str, &'a Value)) {
    for (name, inner) in value.as_object().into_iter().flatten() {
        visit(name, inner);
        each_field(inner, visit);
    }
    list(value).for_each(|item| each_field(item, visit));
}

/// The value if it is a string, or the strings of a list.
pub(super) fn strings(value: &Value) -> impl Iterator<Item = &str> {
    list(value).chain([value]).filter_map(Value::as_str)
}

/// Whether a field names nothing by itself, as the `sourceRef` of a generated password.
fn only_wraps_references(value: &Value) -> bool {
    let fields = value.as_object();
    fields
        .is_some_and(|fields| !fields.is_empty() && fields.keys().all(|name| name.ends_with("Ref")))
}

fn is_routing_field(name: &str, value: &Value) -> bool {
    let is_off = value.is_null() || *value == false || value["enabled"] == false;
    // The address of a database or a cache.
    let is_internal = name.to_lowercase().ends_with("host")
        && value.as_str().is_some_and(|host| {
            !host.contains(['.', '$', '{'])
                || host.contains(".svc")
                || host.parse::<std::net::IpAddr>().is_ok()
        });
    let targets_routing = name.starts_with("targetRef")
        && list(value).chain([value]).any(|target| {
            let kind = text(&target["kind"]);
            Kind::ALL.iter().any(|own| own.name() == kind)
        });
    targets_routing || (is_routing_name(name) && !is_variable(name) && !is_off && !is_internal)
}

/// Accepts `HTTPRoute`, `httproutes`, and both after a group.
fn is_routing_kind(text: &str) -> bool {
    let name = text.rsplit('/').next().unwrap_or_default();
    let is_served =
        |kind: &&Kind| !kind.info().group.is_empty() && **kind != Kind::CustomResourceDefinition;
    Kind::ALL
        .iter()
        .filter(is_served)
        .any(|kind| name == kind.name() || name == kind.info().plural)
}

fn is_variable(name: &str) -> bool {
    !name.contains(|c: char| c.is_lowercase())
}

pub(super) fn without_pods(value: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(without_pods).collect(),
        Value::Object(fields) => {
            let kept = fields.iter().filter_map(|(name, value)| {
                // Below such a field, `image` can be the name of a route.
                if is_routing_name(name) && !is_variable(name) && !name.contains('.') {
                    return Some((name.clone(), value.clone()));
                }
                let rest = without_pods(value);
                // `auth: {}` can switch something on, so only the fields of pods leave no trace.
                let is_emptied = rest.as_object().is_some_and(Map::is_empty) && rest != *value;
                (!is_of_pods(name, value) && !is_emptied).then(|| (name.clone(), rest))
            });
            Value::Object(kept.collect())
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => value.clone(),
    }
}

fn is_of_pods(name: &str, value: &Value) -> bool {
    let name = name.to_lowercase();
    let has_only = |is_allowed: fn(&str) -> bool| {
        let fields = value.as_object();
        fields.is_some_and(|fields| fields.keys().all(|name| is_allowed(name)))
    };
    if name.ends_with("resources") {
        has_only(|name| name == "limits" || name == "requests")
    } else if ["env", "envs", "envvars"]
        .iter()
        .any(|end| name.ends_with(end))
    {
        // `env: production` can select hosts.
        let is_named = |item: &Value| item["name"].as_str().is_some_and(is_variable);
        has_only(is_variable) || (value.is_array() && list(value).all(is_named))
    } else {
        POD.iter().any(|end| name.ends_with(end)) && !has_routing(value)
    }
}

fn add_differences(old: &Value, new: &Value, path: &str, paths: &mut Vec<String>) {
    match (old, new) {
        _ if old == new => {}
        (Value::Object(before), Value::Object(after)) => {
            let added = after.keys().filter(|name| !before.contains_key(*name));
            for name in before.keys().chain(added) {
                let path = format!("{path}{}{name}", if path.is_empty() { "" } else { "." });
                // In values, `null` removes a default.
                if before.contains_key(name) == after.contains_key(name) {
                    add_differences(&old[name], &new[name], &path, paths);
                } else {
                    paths.push(path);
                }
            }
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            for (position, (old, new)) in before.iter().zip(after).enumerate() {
                add_differences(old, new, &format!("{path}[{position}]"), paths);
            }
        }
        _ => paths.push(path.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_settings_of_pods_are_no_difference() {
        let old = json!({"app": {"image": {"tag": 1}, "env": {"PUBLIC_HOST": "a"}}});
        let with = |name: &str, value: Value| {
            let mut new = old.clone();
            new[name] = value;
            differences(&old, &new)
        };
        assert_eq!(with("app", json!({"resources": {"limits": {}}})), [""; 0]);
        for (name, value) in [
            ("env", json!("production")),
            ("resources", json!([{"kind": "A"}])),
            ("routes", json!({"image": {"enabled": true}})),
            ("image", json!({"hostnames": ["a.test"]})),
            ("auth", json!({})),
            ("auth", json!(null)),
        ] {
            assert_eq!(with(name, value), [name]);
        }
    }
}
