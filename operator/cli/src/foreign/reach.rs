//! What an object of an unknown kind applies to, by the shape of its fields. [pure]
//!
//! Each reference and each selector counts, unless the role of the object explains it.

use std::collections::{BTreeMap, BTreeSet};

use api::Kind;
use operator_ingress::other_gateways::{is_gateway_domain, names_restriction};
use operator_objects::Document;
use serde_json::Value;

use super::inventory::{Backend, Entry, Inventory};
use super::selector::Selector;

/// The listeners or rules of an object; `None` is the whole object.
pub(super) type Sections<'a> = Vec<Option<&'a str>>;

pub(super) struct Reach<'a> {
    document: &'a Document,
    references: Vec<Reference<'a>>,
    /// Those at the top of the spec that name no kind.
    selectors: Vec<Selector<'a>>,
}

pub(super) struct Reference<'a> {
    /// The end of the kinds, in lower case: `route` stands for each kind of route.
    kind: String,
    /// `None` for all namespaces.
    namespace: Option<&'a str>,
    name: Option<&'a str>,
    selector: Selector<'a>,
    pub(super) section: Option<&'a str>,
    /// Whether it is in a field for targets (GEP-713). Other fields name a Service to call it.
    is_target: bool,
}

/// What an object does with the objects that it names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// It collects metrics or logs.
    Observer,
    /// It fills a Secret, which is its target.
    SecretSource,
    /// It runs the pods that it selects.
    Workload,
    /// It applies manifests, among which a policy can be.
    Deployer,
    Unknown,
}

impl<'a> Reach<'a> {
    pub(super) fn of(document: &'a Document) -> Self {
        let (mut references, mut selectors) = (Vec::new(), Vec::new());
        let (role, namespace) = (Role::of(document), document.namespace.as_str());
        for (field, value) in specs(document).filter_map(Value::as_object).flatten() {
            add_references(field, value, namespace, 0, &mut references);
            let lower = field.to_ascii_lowercase();
            if lower.ends_with("selector")
                && !["node", "namespace"]
                    .iter()
                    .any(|start| lower.starts_with(start))
                && value.get("kind").is_none()
            {
                selectors.push(Selector::read(value));
            }
            if field == "host" && is_gateway_domain(&document.group) {
                references.extend(
                    value
                        .as_str()
                        .map(|host| Reference::to_host(host, namespace)),
                );
            }
        }
        references.retain(|reference| match role {
            Role::Unknown => true,
            Role::Deployer => reference.is_target,
            Role::Observer | Role::SecretSource | Role::Workload => false,
        });
        selectors.retain(|selector| role == Role::Unknown && !selector.is_empty());
        let labels = document.object["metadata"]["labels"].as_object();
        let mut labels = labels
            .filter(|_| role == Role::Unknown)
            .into_iter()
            .flatten();
        let gateway = labels.find(|(key, _)| key.ends_with(GATEWAY_NAME));
        let gateway = gateway.and_then(|(_, name)| name.as_str());
        references.extend(gateway.map(|name| Reference::by_name("gateway", namespace, name)));
        Self {
            document,
            references,
            selectors,
        }
    }

    /// The namespaces in which it names or selects objects.
    pub(super) fn namespaces(&self) -> impl Iterator<Item = &'a str> {
        let own = (!self.selectors.is_empty()).then_some(self.document.namespace.as_str());
        let named = self
            .references
            .iter()
            .filter_map(|reference| reference.namespace);
        named.chain(own).filter(|name| !name.is_empty())
    }

    /// The served objects that it names or selects.
    pub(super) fn targets<'i, 'o>(
        &self,
        inventory: &'i Inventory<'o>,
    ) -> Vec<(&'i Entry<'o>, Sections<'a>)> {
        let mut found = BTreeMap::new();
        let mut add = |entry: &'i Entry<'o>, section| {
            let (_, sections) = found.entry(&entry.key).or_insert((entry, Vec::new()));
            sections.push(section);
        };
        for reference in &self.references {
            let namespace = reference
                .namespace
                .filter(|_| reference.kind != "gatewayclass");
            for entry in inventory
                .served(namespace)
                .filter(|entry| reference.names(entry))
            {
                add(entry, reference.section);
            }
        }
        for selector in &self.selectors {
            // A chart gives its routes the labels of its pods.
            let is_for_pods = self.selects_backend(selector, inventory);
            for entry in inventory.served(self.scope()) {
                let has_labels = || {
                    let of_pods = &entry.object["spec"]["infrastructure"]["labels"];
                    let own = &entry.object["metadata"]["labels"];
                    !is_for_pods
                        && [own, of_pods]
                            .iter()
                            .any(|labels| labels.is_object() && selector.matches(labels))
                };
                if names_gateway(selector, entry).unwrap_or_else(has_labels) {
                    add(entry, None);
                }
            }
        }
        found.into_values().collect()
    }

    /// The backends that it targets, or whose pods it selects.
    pub(super) fn backends<'i, 'o>(&self, inventory: &'i Inventory<'o>) -> Vec<&'i Backend<'o>> {
        let mut found = BTreeMap::new();
        let targets = self
            .references
            .iter()
            .filter(|reference| reference.is_target && reference.kind == "service");
        for reference in targets {
            let named = inventory.backends(reference.namespace);
            let named =
                named.filter(|backend| reference.accepts(&backend.key.name, backend.service));
            found.extend(named.map(|backend| (&backend.key, backend)));
        }
        for selector in &self.selectors {
            let selected = inventory.backends(self.scope());
            let selected = selected.filter(|backend| backend.has_pods_of(selector));
            found.extend(selected.map(|backend| (&backend.key, backend)));
        }
        found.into_values().collect()
    }

    /// The first served object, if it can restrict all requests of a namespace or of another
    /// gateway. `used` returns the [`used_names`].
    pub(super) fn whole_scope<'i, 'o, 'u>(
        &self,
        inventory: &'i Inventory<'o>,
        used: impl FnOnce() -> &'u BTreeSet<(String, String)>,
    ) -> Option<&'i Entry<'o>> {
        let Document {
            group, kind, name, ..
        } = self.document;
        if let Some(target) = self
            .references
            .iter()
            .find(|reference| reference.is_target && reference.kind == "namespace")
        {
            return inventory.served(target.name).next();
        }
        let mut fields = specs(self.document).filter_map(Value::as_object).flatten();
        let can_restrict = ["Policy", "Plugin", "Filter"]
            .iter()
            .any(|end| kind.ends_with(end))
            || names_restriction(kind)
            || fields.any(|(field, _)| names_restriction(field));
        if can_restrict && self.selectors.iter().any(is_for_other_gateway) {
            return inventory.served(None).next();
        }
        let is_unbound = self.selectors.is_empty()
            && !self.references.iter().any(|reference| reference.is_target);
        let applies = can_restrict
            && is_unbound
            && is_gateway_domain(group)
            && !used().contains(&(kind.to_ascii_lowercase(), name.clone()));
        inventory.served(self.scope()).next().filter(|_| applies)
    }

    fn selects_backend(&self, selector: &Selector<'_>, inventory: &Inventory<'_>) -> bool {
        let mut backends = inventory.backends(self.scope());
        backends.any(|backend| backend.has_pods_of(selector))
    }

    fn scope(&self) -> Option<&'a str> {
        scope(self.document)
    }
}

/// The end of the labels with which gateways mark the pods of a Gateway.
const GATEWAY_NAME: &str = "gateway-name";

/// The namespace of an object, or `None` if it can apply to all: it has none, or is in that of a gateway or a mesh.
pub(super) fn scope(document: &Document) -> Option<&str> {
    let is_global = document.namespace.is_empty()
        || ["Cluster", "Global"]
            .iter()
            .any(|word| document.kind.contains(word))
        || is_gateway_domain(&document.namespace) && !is_network_policy(document);
    (!is_global).then_some(&document.namespace)
}

/// Whether a selector is for the pods of this object. `None` if it has no label with the name of a Gateway.
pub(super) fn names_gateway(selector: &Selector<'_>, entry: &Entry<'_>) -> Option<bool> {
    Some(selector.accepts(GATEWAY_NAME, &entry.key.name)? && entry.is(Kind::Gateway))
}

/// Whether a selector is for the pods of a gateway that it does not name, as `istio: ingressgateway`.
pub(super) fn is_for_other_gateway(selector: &Selector<'_>) -> bool {
    let mentions = |parts: &[&str]| {
        selector
            .words()
            .any(|word| parts.iter().any(|part| word.contains(part)))
    };
    mentions(&["gateway", "ingress", "traefik", "envoy"]) && !mentions(&["shardway", GATEWAY_NAME])
}

/// Whether it is a policy of Kubernetes or of a network plugin.
pub(super) fn is_network_policy(document: &Document) -> bool {
    document.kind.ends_with("NetworkPolicy")
}

/// Cilium can have several specs in one object.
pub(super) fn specs(document: &Document) -> impl Iterator<Item = &Value> {
    let object = &document.object;
    object
        .get("spec")
        .into_iter()
        .chain(crate::objects::list(&object["specs"]))
}

/// The references of one of our policies.
pub(super) fn references<'a>(policy: &'a Entry<'_>) -> Vec<Reference<'a>> {
    let mut references = Vec::new();
    add_references(
        "spec",
        &policy.object["spec"],
        &policy.key.namespace,
        0,
        &mut references,
    );
    references
}

/// The kinds, in lower case, and the names that specs refer to. Such an object applies only there.
pub(super) fn used_names(
    others: &[Document],
    inventory: &Inventory<'_>,
) -> BTreeSet<(String, String)> {
    fn add(field: &str, value: &Value, found: &mut BTreeSet<(String, String)>) {
        if let Some(name) = value["name"].as_str() {
            let kind = value["kind"]
                .as_str()
                .unwrap_or(field.trim_end_matches('s'));
            found.insert((kind.to_ascii_lowercase(), name.to_owned()));
        }
        match value {
            Value::Array(items) => items.iter().for_each(|item| add(field, item, found)),
            Value::Object(fields) => fields
                .iter()
                .for_each(|(field, value)| add(field, value, found)),
            _ => {}
        }
    }
    let mut found = BTreeSet::new();
    let served = inventory.served(None).map(|entry| entry.object);
    for object in others.iter().map(|other| &other.object).chain(served) {
        add("", &object["spec"], &mut found);
    }
    found
}

fn add_references<'a>(
    field: &str,
    value: &'a Value,
    namespace: &'a str,
    depth: usize,
    found: &mut Vec<Reference<'a>>,
) {
    if let Value::Array(items) = value {
        for item in items {
            add_references(field, item, namespace, depth, found);
        }
        return;
    }
    let lower = field.to_ascii_lowercase();
    let singular = lower.trim_end_matches('s');
    // That is the template of a route, which Shardway reads when it exists.
    if depth > 0 && ["parentref", "gatewayref"].contains(&singular) {
        return;
    }
    let is_target = ["targetref", "targetselector"].contains(&singular);
    let noun = singular.trim_end_matches("ref").trim_end_matches("name");
    let implied = match noun {
        _ if depth > 0 && !is_target => None,
        "target" => Some(""),
        "parent" | "gateway" => Some("gateway"),
        "ingres" | "ingress" => Some("ingress"),
        _ => noun.ends_with("route").then_some("route"),
    };
    if let Some((kind, text)) = implied.zip(value.as_str()) {
        let (namespace, name) = text.split_once('/').unwrap_or((namespace, text));
        found.push(Reference::by_name(kind, namespace, name));
    }
    let name = value["name"].as_str();
    let selector = Selector::read(value.get("selector").unwrap_or(value));
    if let Some(kind) = value["kind"]
        .as_str()
        .or(implied.filter(|_| name.is_some()))
        && (name.is_some() || is_target || !selector.is_empty())
    {
        let is_everywhere = namespace.is_empty() || value.get("namespaces").is_some();
        found.push(Reference {
            kind: kind.to_ascii_lowercase(),
            namespace: value["namespace"]
                .as_str()
                .or((!is_everywhere).then_some(namespace)),
            name,
            selector,
            section: value["sectionName"].as_str(),
            is_target,
        });
    }
    for (field, value) in value.as_object().into_iter().flatten() {
        add_references(field, value, namespace, depth + 1, found);
    }
}

impl<'a> Reference<'a> {
    fn by_name(kind: &str, namespace: &'a str, name: &'a str) -> Self {
        Self {
            kind: kind.to_owned(),
            namespace: Some(namespace).filter(|name| !name.is_empty()),
            name: Some(name),
            selector: Selector::default(),
            section: None,
            is_target: false,
        }
    }

    /// `NAME`, or `NAME.NAMESPACE` with any suffix.
    fn to_host(host: &'a str, namespace: &'a str) -> Self {
        let mut labels = host.split('.');
        let name = labels.next().unwrap_or_default();
        Self {
            name: Some(name).filter(|name| *name != "*"),
            is_target: true,
            ..Self::by_name("service", labels.next().unwrap_or(namespace), name)
        }
    }

    /// The caller selects the namespace.
    pub(super) fn names(&self, entry: &Entry<'_>) -> bool {
        if self.kind == "gatewayclass" {
            return self
                .name
                .is_some_and(|name| entry.object["spec"]["gatewayClassName"] == name);
        }
        self.accepts(&entry.key.name, entry.object)
            && entry.key.kind.to_ascii_lowercase().ends_with(&self.kind)
    }

    fn accepts(&self, name: &str, object: &Value) -> bool {
        self.name.map_or_else(
            || self.selector.matches(&object["metadata"]["labels"]),
            |own| own == name,
        )
    }
}

impl Role {
    fn of(document: &Document) -> Self {
        let has = |fields: &[&str]| {
            fields
                .iter()
                .any(|field| document.object["spec"].get(field).is_some())
        };
        let ends = ["Monitor", "Monitoring", "Scrape", "Probe", "Logs"];
        if ends.iter().any(|end| document.kind.ends_with(end))
            || ["monitoring", "grafana"]
                .iter()
                .any(|word| document.group.contains(word))
        {
            Self::Observer
        } else if document.kind.ends_with("Policy") || is_gateway_domain(&document.group) {
            Self::Unknown
        } else if document.kind.ends_with("Secret") {
            Self::SecretSource
        } else if has(&[
            "source",
            "sources",
            "sourceRef",
            "chart",
            "chartRef",
            "generators",
        ]) {
            Self::Deployer
        } else if has(&["template", "workloadRef", "scaleTargetRef"]) {
            Self::Workload
        } else {
            Self::Unknown
        }
    }
}
