//! The targets of a policy, and the objects of the input behind them.

use std::collections::BTreeSet;

use api::{GATEWAY_GROUP, Kind, ObjectKey};
use operator_ingress::{Verdict, prune};
use operator_objects::Document;
use serde_json::{Value, json};

use crate::spec::Spec;

/// The kinds that our policies can target.
const KINDS: [&str; 4] = ["Gateway", "ListenerSet", "HTTPRoute", "GRPCRoute"];

/// How specific a target is, from the least to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Depth {
    Gateway,
    ListenerSet,
    Listener,
    Route,
    Rule,
}

/// The items of `targetRefs` and `targetSelectors`, in the form of our policies.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Targets {
    pub(crate) references: Vec<Value>,
    pub(crate) selectors: Vec<Value>,
}

impl Targets {
    pub(crate) fn read(spec: &mut Spec, namespace: &str, documents: &[Document]) -> Self {
        let reference = |item: &mut Spec| {
            let is_local = item
                .text("namespace")
                .is_none_or(|other| other == namespace);
            let name = item.text("name");
            let target = json!({"name": name, "sectionName": item.take("sectionName")});
            let is_route = |one: &&Document| {
                one.kind == "TCPRoute" && one.namespace == namespace && target["name"] == one.name
            };
            let is_tcp = is_local && item.peek("kind") == "TCPRoute";
            if let Some(listener) = documents
                .iter()
                .filter(|_| is_tcp)
                .find(is_route)
                .and_then(|route| only_listener(route, documents))
            {
                item.take("group");
                item.take("kind");
                return Some(listener);
            }
            with_kind(item, target, is_local && name.is_some())
        };
        let mut references = spec.each("targetRef", reference);
        references.extend(spec.each("targetRefs", reference));
        let selectors = spec.each("targetSelectors", |item| {
            let namespaces = item.take("namespaces");
            let selector = json!({"matchLabels": item.take("matchLabels"), "matchExpressions": item.take("matchExpressions")});
            with_kind(item, selector, namespaces.is_null() || namespaces["from"] == "Same")
        });
        if references.is_empty() && selectors.is_empty() {
            spec.remark("targetRefs", Verdict::Omitted, "the policy has no target");
        }
        Self {
            references: references.into_iter().flatten().collect(),
            selectors: selectors.into_iter().flatten().collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.references.is_empty() && self.selectors.is_empty()
    }

    /// That of its most general target.
    pub(crate) fn depth(&self) -> Option<Depth> {
        let depth = |target: &Value| match (target["kind"].as_str(), target.get("sectionName")) {
            (Some("Gateway"), None) => Depth::Gateway,
            (Some("ListenerSet"), None) => Depth::ListenerSet,
            (Some("Gateway" | "ListenerSet"), Some(_)) => Depth::Listener,
            (_, None) => Depth::Route,
            (_, Some(_)) => Depth::Rule,
        };
        self.references
            .iter()
            .chain(&self.selectors)
            .map(depth)
            .min()
    }

    /// The same targets, with the names of the objects of the input in place of the selectors.
    pub(crate) fn by_name(&self, namespace: &str, documents: &[Document]) -> Self {
        let selected = documents.iter().filter(|one| {
            one.group == GATEWAY_GROUP
                && one.namespace == namespace
                && self.selectors.iter().any(|selector| selects(selector, one))
        });
        let mut references = self.references.clone();
        for one in selected {
            let reference = json!({"group": GATEWAY_GROUP, "kind": one.kind, "name": one.name});
            if !references.contains(&reference) {
                references.push(reference);
            }
        }
        Self {
            references,
            selectors: Vec::new(),
        }
    }

    /// Whether one of its references or selectors certainly names a target of `other`.
    pub(crate) fn overlap(&self, other: &Self) -> bool {
        let takes_all = |selector: &&Value| {
            selector.get("matchLabels").is_none() && selector.get("matchExpressions").is_none()
        };
        let has_kind = |selector: &Value| {
            let mut targets = other.references.iter().chain(&other.selectors);
            targets.any(|target| {
                target["kind"] == selector["kind"] && target.get("sectionName").is_none()
            })
        };
        self.references
            .iter()
            .any(|target| other.references.contains(target))
            || self
                .selectors
                .iter()
                .any(|selector| other.selectors.contains(selector))
            || self.selectors.iter().filter(takes_all).any(has_kind)
    }

    /// The rules of the input that get the requests of these targets, each with its route.
    pub(crate) fn rules<'d>(
        &self,
        namespace: &str,
        documents: &'d [Document],
    ) -> Vec<(&'d Document, &'d Value)> {
        let references = self.by_name(namespace, documents).references;
        let routes = documents
            .iter()
            .filter(|one| one.group == GATEWAY_GROUP && one.kind.ends_with("Route"));
        let rules = routes
            .flat_map(|route| items(&route.object["spec"]["rules"]).map(move |rule| (route, rule)));
        rules
            .filter(|(route, rule)| {
                references
                    .iter()
                    .any(|target| covers(target, namespace, route, rule))
            })
            .collect()
    }

    /// The Services of [`Targets::rules`].
    pub(crate) fn services(&self, namespace: &str, documents: &[Document]) -> BTreeSet<ObjectKey> {
        let rules = self.rules(namespace, documents).into_iter();
        rules
            .flat_map(|(route, rule)| {
                items(&rule["backendRefs"]).filter_map(|backend| service(backend, &route.namespace))
            })
            .collect()
    }

    /// Whether the input shows a listener of these targets that does not carry HTTP.
    pub(crate) fn have_stream_listener(&self, namespace: &str, documents: &[Document]) -> bool {
        self.by_name(namespace, documents)
            .references
            .iter()
            .any(|target| {
                let is_target = |one: &&Document| {
                    one.namespace == namespace
                        && target["kind"] == one.kind
                        && target["name"] == one.name
                };
                let mut listeners = documents
                    .iter()
                    .filter(is_target)
                    .flat_map(|one| items(&one.object["spec"]["listeners"]));
                listeners.any(|listener| {
                    ["TCP", "TLS"]
                        .iter()
                        .any(|name| listener["protocol"] == *name)
                        && target
                            .get("sectionName")
                            .is_none_or(|name| listener["name"] == *name)
                })
            })
    }
}

/// The Service of a backendRef in an object of this namespace.
pub(crate) fn service(backend: &Value, namespace: &str) -> Option<ObjectKey> {
    let name = backend["name"].as_str().filter(|_| {
        backend["kind"]
            .as_str()
            .is_none_or(|kind| kind == "Service")
    })?;
    Some(Kind::Service.object(backend["namespace"].as_str().unwrap_or(namespace), name))
}

/// The listener of a TCPRoute, if each has only the other one. Its policy can then replace that of the route.
fn only_listener(route: &Document, documents: &[Document]) -> Option<Value> {
    let [parent] = Vec::from_iter(items(&route.object["spec"]["parentRefs"]))[..] else {
        return None;
    };
    let is_local = parent
        .get("namespace")
        .is_none_or(|name| *name == route.namespace);
    let (kind, section) = (
        parent["kind"].as_str().unwrap_or("Gateway"),
        parent.get("sectionName")?,
    );
    let others = documents
        .iter()
        .filter(|one| one.kind == route.kind && one.key() != route.key());
    let is_shared = others
        .flat_map(|one| items(&one.object["spec"]["parentRefs"]))
        .any(|other| {
            other["name"] == parent["name"]
                && other.get("sectionName").is_none_or(|name| name == section)
        });
    (is_local && !is_shared).then(|| json!({"group": GATEWAY_GROUP, "kind": kind, "name": parent["name"], "sectionName": section}))
}

/// Completes a target. `None` if our policies cannot have it.
fn with_kind(item: &mut Spec, mut target: Value, is_usable: bool) -> Option<Value> {
    item.take("group");
    let kind = item
        .text("kind")
        .filter(|kind| is_usable && KINDS.contains(&kind.as_str()));
    if kind.is_none() {
        let message = "this target is open, because it gets no policy. A policy can target Gateways, their listeners, ListenerSets, HTTPRoutes and GRPCRoutes of its own namespace. For a TCPRoute, write a policy for its listener";
        item.remark("", Verdict::Omitted, message);
    }
    target["group"] = json!(GATEWAY_GROUP);
    target["kind"] = json!(kind?);
    prune(&mut target);
    Some(target)
}

/// Whether a target in this namespace is a rule, its route, or a parent of the route.
fn covers(target: &Value, namespace: &str, route: &Document, rule: &Value) -> bool {
    let section = target.get("sectionName");
    if target["kind"] == route.kind {
        return route.namespace == namespace
            && target["name"] == route.name
            && section.is_none_or(|name| rule["name"] == *name);
    }
    items(&route.object["spec"]["parentRefs"]).any(|parent| {
        target["kind"] == parent["kind"].as_str().unwrap_or("Gateway")
            && target["name"] == parent["name"]
            && namespace == parent["namespace"].as_str().unwrap_or(&route.namespace)
            && section
                .zip(parent.get("sectionName"))
                .is_none_or(|(own, other)| own == other)
    })
}

fn selects(selector: &Value, document: &Document) -> bool {
    let labels = &document.object["metadata"]["labels"];
    let holds = |expression: &Value| {
        let value = expression["key"].as_str().and_then(|key| labels.get(key));
        let is_listed = items(&expression["values"]).any(|one| Some(one) == value);
        match expression["operator"].as_str() {
            Some("In") => is_listed,
            Some("NotIn") => !is_listed,
            Some("Exists") => value.is_some(),
            _ => value.is_none(),
        }
    };
    let mut wanted = selector["matchLabels"].as_object().into_iter().flatten();
    selector["kind"] == document.kind
        && wanted.all(|(key, value)| labels.get(key) == Some(value))
        && items(&selector["matchExpressions"]).all(holds)
}

pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
