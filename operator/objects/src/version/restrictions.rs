//! The parts of a version that can deny requests. No stage, batch or pin may keep one from being served.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use serde_json::Value;

use super::{Version, filters, items, items_or_any, match_text, plain, referent};
use crate::spec::Ingress;

/// A changed restriction counts as another one, because its effect cannot be compared in general.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Restriction {
    /// For users: `the filter ExternalAuth`.
    pub name: String,
    /// The digest of its fields.
    pub settings: u64,
    /// The requests or the object to which it applies.
    pub place: String,
}

impl Restriction {
    /// Identifies it.
    pub fn digest(&self) -> u64 {
        api_snapshot::hold::digest(&format!("{} {} {}", self.name, self.settings, self.place))
    }
}

/// `policies` are the SecurityPolicies of a route. `version_of` finds them and its RouteFilters.
pub fn restrictions(
    key: &ObjectKey,
    version: &Version,
    policies: &[ObjectKey],
    version_of: impl Fn(&ObjectKey) -> Version,
) -> BTreeSet<Restriction> {
    let (spec, mut all) = (version.spec(), BTreeSet::new());
    let mut add = |name: String, settings: &Value, places: &[String]| {
        let settings = api_snapshot::hold::digest(&settings.to_string());
        all.extend(places.iter().map(|place| Restriction {
            name: name.clone(),
            settings,
            place: place.clone(),
        }));
    };
    match Kind::of(key) {
        Some(Kind::Ingress) => {
            let places = Vec::from_iter(places(version));
            let restricts = |name: &str| {
                Ingress::restricts_access(name)
                    || [
                        "/auth-",
                        "/limit-",
                        "/satisfy",
                        "ssl-redirect",
                        "modsecurity",
                        "cors-allow",
                    ]
                    .iter()
                    .any(|part| name.contains(part))
            };
            for (name, value) in version.settings().filter(|(name, _)| restricts(name)) {
                add(format!("the annotation {name}"), value, &places);
            }
            for entry in items(&spec["tls"]) {
                add(
                    format!("the certificate {}", plain(&entry["secretName"])),
                    &Value::Null,
                    &Vec::from_iter(items_or_any(&entry["hosts"]).iter().map(plain)),
                );
            }
        }
        Some(Kind::RouteFilter) if denies(spec) => add(
            "its refusal of requests".into(),
            spec,
            &["its routes".into()],
        ),
        Some(Kind::TrafficPolicy | Kind::BackendPolicy) => {
            let places = Vec::from_iter(items(&spec["targetRefs"]).iter().map(target_text));
            for part in [spec, &spec["defaults"], &spec["overrides"]] {
                for field in ["rateLimits", "concurrency", "requestBody", "tls"]
                    .into_iter()
                    .filter(|field| !part[field].is_null())
                {
                    add(field.into(), &part[field], &places);
                }
            }
        }
        _ => {
            let policies =
                Vec::from_iter(policies.iter().map(|policy| (policy, version_of(policy))));
            for rule in version.rules() {
                let places = std::cell::LazyCell::new(|| places_of(spec, rule));
                let covers = |target: &Value| {
                    target["name"] == key.name.as_str()
                        && target
                            .get("sectionName")
                            .is_none_or(|section| *section == rule["name"])
                };
                for (policy, _) in policies.iter().filter(|(_, policy)| {
                    !policy.exists() || items(&policy.spec()["targetRefs"]).iter().any(covers)
                }) {
                    add(policy.to_string(), &Value::Null, &places);
                }
                for filter in filters(rule) {
                    // It denies nothing to other paths, so a change of the matches can be tried.
                    if filter["type"] == "CORS" {
                        add("the filter CORS".into(), filter, &["its rule".into()]);
                    }
                    // A missing RouteFilter can be a restriction that has not arrived yet.
                    let extension =
                        referent(&filter["extensionRef"], Kind::RouteFilter, &key.namespace)
                            .map(|key| version_of(&key));
                    if filter["type"] == "ExternalAuth"
                        || filter["requestRedirect"]["scheme"] == "https"
                        || extension.is_some_and(|one| !one.exists() || denies(one.spec()))
                    {
                        add(
                            format!("the filter {}", plain(&filter["type"])),
                            filter,
                            &places,
                        );
                    }
                }
            }
        }
    }
    all
}

fn denies(route_filter: &Value) -> bool {
    route_filter.get("bodyLimit").is_some()
        || matches!(
            route_filter["directResponse"]["statusCode"].as_u64(),
            Some(401 | 403 | 451)
        )
}

fn target_text(target: &Value) -> String {
    let parts = ["kind", "namespace", "name", "sectionName", "port"]
        .into_iter()
        .filter_map(|field| target.get(field));
    Vec::from_iter(parts.map(plain)).join("/")
}

/// One for each match. The parents and hosts are part of it, because their policies and routes differ.
fn places_of(spec: &Value, rule: &Value) -> Vec<String> {
    let scope = items(&spec["hostnames"])
        .iter()
        .map(plain)
        .chain(items(&spec["parentRefs"]).iter().map(target_text));
    let scope = Vec::from_iter(scope).join(", ");
    items_or_any(&rule["matches"])
        .iter()
        .map(|one| format!("{} ({scope})", match_text(one)))
        .collect()
}

/// The requests of a route or an Ingress, as in [`Restriction::place`].
pub fn places(version: &Version) -> BTreeSet<String> {
    let spec = version.spec();
    let of_rule = |rule: &Value| match rule.get("http") {
        Some(http) => items(&http["paths"])
            .iter()
            .map(|path| {
                format!(
                    "{}{} ({})",
                    plain(&rule["host"]),
                    plain(&path["path"]),
                    plain(&path["pathType"])
                )
            })
            .collect(),
        None => places_of(spec, rule),
    };
    let default = spec
        .get("defaultBackend")
        .map(|_| "the default backend".to_owned());
    version
        .rules()
        .iter()
        .flat_map(of_rule)
        .chain(default)
        .collect()
}
