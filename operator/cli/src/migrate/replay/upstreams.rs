//! The names that ingress-nginx gives its upstreams: `NAMESPACE-SERVICE-PORT`. [pure]
//!
//! Each part can contain dashes, so names are built from the input, and never split.

use std::collections::{BTreeSet, HashMap, HashSet};

use api::BackendKey;
use api::ingress::ANNOTATION_PREFIX;
use operator_ingress::is_ingress;
use operator_objects::Document;

use crate::objects::{list, plain, text};

#[derive(Default)]
pub(super) struct Upstreams {
    /// The hosts of the Ingresses that have each upstream. The empty name stands for all other hosts.
    hosts: HashMap<String, BTreeSet<String>>,
    /// For a name with the name of a port or with a target port, the name with the number of the port.
    aliases: HashMap<String, String>,
    rewriting_hosts: HashSet<String>,
}

impl Upstreams {
    pub(super) fn new(documents: &[Document]) -> Self {
        let mut upstreams = Self::default();
        for document in documents {
            if is_ingress(document) {
                upstreams.add_ingress(document);
            } else if api::Kind::Service.is(&document.group, &document.kind) {
                let name =
                    |port| format!("{}-{}-{}", document.namespace, document.name, plain(port));
                for port in list(&document.object["spec"]["ports"]) {
                    let others = ["name", "targetPort"]
                        .iter()
                        .filter_map(|field| port.get(field));
                    upstreams
                        .aliases
                        .extend(others.map(|other| (name(other), name(&port["port"]))));
                }
            }
        }
        upstreams
    }

    fn add_ingress(&mut self, ingress: &Document) {
        let spec = &ingress.object["spec"];
        let mut annotations = ingress.object["metadata"]["annotations"]
            .as_object()
            .into_iter()
            .flatten();
        let rewrites = annotations.any(|(name, value)| {
            name.starts_with(ANNOTATION_PREFIX)
                && (name.ends_with("/rewrite-target") || text(value).contains("rewrite "))
        });
        let without_rules = list(&spec["rules"])
            .next()
            .is_none()
            .then_some(&serde_json::Value::Null);
        for rule in list(&spec["rules"]).chain(without_rules) {
            let host = text(&rule["host"]);
            let backends = list(&rule["http"]["paths"]).map(|path| &path["backend"]);
            for service in backends
                .chain([&spec["defaultBackend"]])
                .filter_map(|backend| backend.get("service"))
            {
                let port = service["port"]
                    .get("number")
                    .unwrap_or(&service["port"]["name"]);
                let name = format!(
                    "{}-{}-{}",
                    ingress.namespace,
                    text(&service["name"]),
                    plain(port)
                );
                self.hosts.entry(name).or_default().insert(host.clone());
            }
            self.rewriting_hosts.extend(rewrites.then_some(host));
        }
    }

    pub(super) fn hosts(&self, upstream: &str) -> Option<&BTreeSet<String>> {
        self.hosts.get(upstream)
    }

    pub(super) fn has_rewrite(&self, host: &str) -> bool {
        self.rewriting_hosts.contains(host)
    }

    /// `own` is the [`name`] of a backend.
    pub(super) fn is_same(&self, upstream: &str, own: &str) -> bool {
        upstream == own || self.aliases.get(upstream).is_some_and(|name| name == own)
    }
}

pub(super) fn name(backend: &BackendKey) -> String {
    format!("{}-{}-{}", backend.namespace, backend.name, backend.port)
}
