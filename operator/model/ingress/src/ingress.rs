//! The spec of an Ingress.

use std::collections::BTreeMap;

use api::ObjectKey;
use operator_objects::Document;
use serde_json::Value;

use crate::finding::{Finding, Findings, Verdict};
use crate::services::{Backend, Services, items};
use crate::values::{self, Parsed};

/// Whether a document is an Ingress of Kubernetes.
pub fn is_ingress(document: &Document) -> bool {
    api::Kind::Ingress.is(&document.group, &document.kind)
}

pub(crate) struct Ingress<'a> {
    pub(crate) key: ObjectKey,
    pub(crate) metadata: &'a Value,
    /// The paths of each host. The empty name stands for all other hosts.
    pub(crate) hosts: BTreeMap<String, Vec<Path>>,
    pub(crate) default_backend: Option<Path>,
    tls: &'a [Value],
}

pub(crate) struct Path {
    pub(crate) field: String,
    pub(crate) text: String,
    pub(crate) type_: PathType,
    pub(crate) backend: Parsed<Backend>,
    /// Whether its backend is another object than a Service.
    pub(crate) has_resource: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PathType {
    Exact,
    Prefix,
    ImplementationSpecific,
}

impl<'a> Ingress<'a> {
    /// Leaves out the parts without a valid name or host, and reports them. An API server refuses such an Ingress.
    pub(crate) fn read(
        document: &'a Document,
        only_host: Option<&str>,
        services: &Services<'_>,
        findings: &mut Findings,
    ) -> Option<Self> {
        let (key, spec) = (document.key(), &document.object["spec"]);
        let mut omit = |field: &str, message: &str| {
            findings.insert(Finding::new(&key, field, Verdict::Omitted, message));
        };
        if let Err(error) =
            values::object_name(&document.name).and(values::object_name(&document.namespace))
        {
            omit("metadata", &error);
            return None;
        }
        let resolve = |backend: &Value| services.resolve(&document.namespace, backend);
        let mut hosts = BTreeMap::<_, Vec<_>>::new();
        for (index, rule) in items(&spec["rules"]).iter().enumerate() {
            if only_host.is_some_and(|only| rule["host"].as_str().unwrap_or_default() != only) {
                continue;
            }
            let field = format!("spec.rules[{index}]");
            let paths = items(&rule["http"]["paths"]).iter().enumerate();
            let paths = paths.map(|(index, path)| {
                Path::read(
                    format!("{field}.http.paths[{index}]"),
                    path,
                    resolve(&path["backend"]),
                )
            });
            if paths.len() == 0 && !rule["http"].is_null() {
                omit(&field, "http.paths must be a list of paths");
            }
            match host_of(rule) {
                Ok(host) => hosts.entry(host).or_default().extend(paths),
                Err(error) => omit(&field, &error),
            }
        }
        let default_backend = spec
            .get("defaultBackend")
            .filter(|backend| !backend.is_null());
        let default_backend = default_backend.map(|backend| {
            Path::read("spec.defaultBackend".into(), &Value::Null, resolve(backend))
        });
        match (items(&spec["rules"]), &default_backend) {
            ([], None) => omit("spec", "set rules or defaultBackend"),
            ([], Some(_)) => drop(hosts.insert(String::new(), Vec::new())),
            _ => {}
        }
        if let Err(error) = known_fields(
            spec,
            &["rules", "tls", "defaultBackend", "ingressClassName"],
        ) {
            omit("spec", &error);
        }
        Some(Self {
            key,
            metadata: &document.object["metadata"],
            hosts,
            default_backend,
            tls: items(&spec["tls"]),
        })
    }

    /// The order in which Ingresses win conflicts. A manifest that was never applied is the youngest.
    pub(crate) fn seniority(&self) -> (bool, Option<&str>, &ObjectKey) {
        let created = self.metadata["creationTimestamp"].as_str();
        (created.is_none(), created, &self.key)
    }

    pub(crate) fn has_tls(&self) -> bool {
        !self.tls.is_empty()
    }

    /// The Secret of the entry in `spec.tls` that lists a host, or else its wildcard, or else no host.
    pub(crate) fn listed_secret(&self, host: &str) -> Option<&'a str> {
        let wildcard = format!("*.{}", host.split_once('.').unwrap_or_default().1);
        let listing = |name: &str| {
            self.tls
                .iter()
                .find(|entry| items(&entry["hosts"]).iter().any(|listed| listed == name))
        };
        let general = || {
            self.tls
                .iter()
                .find(|entry| items(&entry["hosts"]).is_empty())
        };
        let entry = listing(host)
            .or_else(|| listing(&wildcard))
            .or_else(general)?;
        entry["secretName"]
            .as_str()
            .filter(|name| values::object_name(name).is_ok())
    }

    /// The Secrets of all entries in `spec.tls`, unless one lists the host or its wildcard. ingress-nginx then searches their certificates for it.
    pub(crate) fn candidate_secrets(&self, host: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let wildcard = format!("*.{}", host.split_once('.').unwrap_or_default().1);
        let mut listed = self.tls.iter().flat_map(|entry| items(&entry["hosts"]));
        let entries = if host.is_empty() || listed.any(|name| *name == host || *name == wildcard) {
            &[]
        } else {
            self.tls
        };
        entries
            .iter()
            .filter_map(|entry| entry["secretName"].as_str())
            .filter(|name| values::object_name(name).is_ok())
    }

    pub(crate) fn finding(&self, field: &str, verdict: Verdict, message: &str) -> Finding {
        Finding::new(&self.key, field, verdict, message)
    }
}

impl Path {
    fn read(field: String, path: &Value, backend: Parsed<Backend>) -> Self {
        let type_ = match path["pathType"].as_str() {
            Some("Exact") => Ok(PathType::Exact),
            Some("Prefix") => Ok(PathType::Prefix),
            Some("ImplementationSpecific") | None => Ok(PathType::ImplementationSpecific),
            Some(other) => Err(values::invalid(
                other,
                "Exact, Prefix or ImplementationSpecific",
            )),
        };
        let is_valid = known_fields(path, &["path", "pathType", "backend"]).and(type_.clone());
        let text = match &path["path"] {
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        let is_absolute = values::checked(
            &text,
            text.is_empty() || text.starts_with('/'),
            "a path that begins with /",
        );
        Self {
            field,
            has_resource: path["backend"]["resource"].is_object(),
            text: format!("/{}", text.strip_prefix('/').unwrap_or(&text)),
            type_: type_.unwrap_or(PathType::ImplementationSpecific),
            backend: is_valid.and(is_absolute).and(backend),
        }
    }
}

fn host_of(rule: &Value) -> Parsed<String> {
    // With a misspelt `host`, the rule would apply to all hosts.
    known_fields(rule, &["host", "http"])?;
    match &rule["host"] {
        Value::Null => Ok(String::new()),
        Value::String(host) if host.is_empty() => Ok(String::new()),
        Value::String(host) => values::hostname(host),
        other => Err(values::invalid(&other.to_string(), "a hostname")),
    }
}

fn known_fields(object: &Value, known: &[&str]) -> Parsed<()> {
    let mut names = object
        .as_object()
        .into_iter()
        .flat_map(|fields| fields.keys());
    match names.find(|name| !known.contains(&name.as_str())) {
        Some(name) => Err(format!("unknown field {name:?}; use {}", known.join(", "))),
        None => Ok(()),
    }
}
