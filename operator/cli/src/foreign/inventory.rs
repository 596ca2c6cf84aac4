//! What Shardway serves among some objects, and the backends behind it. [pure]

use std::collections::BTreeMap;

use api::ingress::ANNOTATION_PREFIX;
use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::Value;

use super::selector::Selector;
use crate::objects::list;

/// The objects of the kinds that Shardway reads, by their namespaces.
#[derive(Default)]
pub(super) struct Inventory<'a> {
    namespaces: BTreeMap<String, Namespace<'a>>,
}

#[derive(Default)]
pub(super) struct Namespace<'a> {
    /// Gateways come first.
    pub(super) served: Vec<Entry<'a>>,
    pub(super) policies: Vec<Entry<'a>>,
    pub(super) backends: BTreeMap<String, Backend<'a>>,
}

pub(super) struct Entry<'a> {
    pub(super) key: ObjectKey,
    pub(super) object: &'a Value,
}

/// A Service that gets requests.
pub(super) struct Backend<'a> {
    pub(super) key: ObjectKey,
    /// The first route or Ingress that uses it.
    pub(super) user: ObjectKey,
    /// Null if the input lacks it.
    pub(super) service: &'a Value,
    /// The templates of its pods, as far as the input has them.
    pub(super) pods: Vec<&'a Value>,
}

impl<'a> Inventory<'a> {
    /// `others` have the workloads.
    pub(super) fn new(
        objects: impl Iterator<Item = (ObjectKey, &'a Value)>,
        others: &'a [Document],
        is_served: impl Fn(&ObjectKey, &Value) -> bool,
    ) -> Self {
        let (mut inventory, mut services, mut users) =
            (Self::default(), BTreeMap::new(), BTreeMap::new());
        for (key, object) in objects {
            if is_served(&key, object) {
                for service in services_of(&key, object) {
                    users.entry(service).or_insert_with(|| key.clone());
                }
                inventory.entry(&key).served.push(Entry { key, object });
            } else if Kind::of(&key) == Some(Kind::Service) {
                services.insert(key, object);
            } else if Kind::of(&key).is_some_and(crate::objects::is_policy) {
                inventory.entry(&key).policies.push(Entry { key, object });
            }
        }
        let mut templates = BTreeMap::<_, Vec<_>>::new();
        for workload in others {
            let template = workload.object.pointer("/spec/template");
            templates
                .entry(&*workload.namespace)
                .or_default()
                .extend(template);
        }
        for (key, user) in users {
            let service = services.get(&key).copied().unwrap_or(&Value::Null);
            let selector = Selector::read(&service["spec"]["selector"]);
            let near = templates
                .get(&*key.namespace)
                .filter(|_| !selector.is_empty());
            let pods = near.into_iter().flatten().copied();
            let backend = Backend {
                pods: pods
                    .filter(|pod| selector.matches(&pod["metadata"]["labels"]))
                    .collect(),
                key: key.clone(),
                user,
                service,
            };
            inventory
                .entry(&key)
                .backends
                .insert(key.name.to_string(), backend);
        }
        for namespace in inventory.namespaces.values_mut() {
            let served = &mut namespace.served;
            served.sort_by_key(|entry| !entry.is(Kind::Gateway));
        }
        inventory
    }

    /// One namespace, or all for `None`.
    pub(super) fn within(
        &self,
        name: Option<&str>,
    ) -> impl Iterator<Item = &Namespace<'a>> + use<'_, 'a> {
        let all = name.is_none().then(|| self.namespaces.values());
        let one = name.and_then(|name| self.namespaces.get(name));
        all.into_iter().flatten().chain(one)
    }

    pub(super) fn served(
        &self,
        namespace: Option<&str>,
    ) -> impl Iterator<Item = &Entry<'a>> + use<'_, 'a> {
        self.within(namespace).flat_map(|contents| &contents.served)
    }

    pub(super) fn backends(
        &self,
        namespace: Option<&str>,
    ) -> impl Iterator<Item = &Backend<'a>> + use<'_, 'a> {
        self.within(namespace)
            .flat_map(|contents| contents.backends.values())
    }

    fn entry(&mut self, key: &ObjectKey) -> &mut Namespace<'a> {
        self.namespaces
            .entry(key.namespace.to_string())
            .or_default()
    }
}

impl Entry<'_> {
    pub(super) fn is(&self, kind: Kind) -> bool {
        Kind::of(&self.key) == Some(kind)
    }
}

impl Backend<'_> {
    pub(super) fn has_pods_of(&self, selector: &Selector<'_>) -> bool {
        let known = &self.service["spec"]["selector"];
        if self.pods.is_empty() {
            return known.is_object() && selector.may_match(known);
        }
        let mut pods = self.pods.iter();
        pods.any(|pod| selector.matches(&pod["metadata"]["labels"]))
    }
}

/// The Services that shards call for a route or an Ingress.
fn services_of(key: &ObjectKey, object: &Value) -> Vec<ObjectKey> {
    let spec = &object["spec"];
    let of_rules = || list(&spec["rules"]).flat_map(|rule| list(&rule["backendRefs"]));
    let filters = list(&spec["rules"])
        .chain(of_rules())
        .flat_map(|owner| list(&owner["filters"]));
    let of_filters = filters.flat_map(|filter| {
        ["externalAuth", "requestMirror"].map(|field| &filter[field]["backendRef"])
    });
    let of_routes = of_rules().chain(of_filters);
    let paths = list(&spec["rules"]).flat_map(|rule| list(&rule["http"]["paths"]));
    let of_ingresses = paths
        .map(|path| &path["backend"])
        .chain([&spec["defaultBackend"]]);
    of_routes
        .chain(of_ingresses.map(|backend| &backend["service"]))
        .filter(|reference| {
            reference["kind"]
                .as_str()
                .is_none_or(|kind| kind == "Service")
        })
        .filter_map(|reference| {
            let namespace = reference["namespace"].as_str().unwrap_or(&key.namespace);
            Some(Kind::Service.object(namespace, reference["name"].as_str()?))
        })
        .chain(annotated_services(key, &object["metadata"]["annotations"]))
        .collect()
}

/// The authorizer of an Ingress, and the Service with its error pages.
fn annotated_services(key: &ObjectKey, annotations: &Value) -> impl Iterator<Item = ObjectKey> {
    let annotation = |name: &str| annotations[format!("{ANNOTATION_PREFIX}{name}")].as_str();
    let authorizer = annotation("auth-url").and_then(|url| {
        let host = url.split_once("://")?.1.split(['/', ':', '?']).next()?;
        match host.split('.').collect::<Vec<_>>()[..] {
            [name, namespace, "svc", ..] => Some(Kind::Service.object(namespace, name)),
            _ => None,
        }
    });
    let pages =
        annotation("default-backend").map(|name| Kind::Service.object(&key.namespace, name.trim()));
    [authorizer, pages].into_iter().flatten()
}
