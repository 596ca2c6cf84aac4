//! The parameters, filters, backends and policies of another gateway. [pure]
//!
//! Shardway would refuse an object that refers to one, and so hide each edit of it. The plan compares
//! the object without them. That is valid as long as each request keeps the extensions that it has.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use api_admin::plan::{Destination, Plan};
use operator_objects::version::referent;
use operator_objects::{Document, Unused};
use serde_json::{Value, json};

use crate::input::{File, Loaded, Role};
use crate::objects::{list, text};

/// The extensions in the old and in the new state of one environment.
#[derive(Default)]
pub(super) struct Extensions {
    sides: [BTreeMap<ObjectKey, Extended>; 2],
    /// The kinds of the policies that can be for more than routes.
    shared_kinds: BTreeSet<String>,
    /// The Services that take the place of other backends.
    pub(super) backends: BTreeSet<ObjectKey>,
}

/// The extensions of one Gateway or route.
#[derive(Default)]
struct Extended {
    parameters: Value,
    /// The filters of each rule.
    filters: Vec<Vec<Value>>,
    /// The kind and the settings of each policy, by its name.
    policies: BTreeMap<String, Value>,
    /// Whether a policy can be for single rules.
    has_sections: bool,
}

/// Whether the input gives no sign that Shardway serves it.
pub(super) fn lacks_shardway<'a>(mut documents: impl Iterator<Item = &'a Document>) -> bool {
    !documents.any(|document| {
        let spec = &document.object["spec"];
        document.group == api::POOL_GROUP
            || spec["controllerName"] == api::controller_name()
            || text(&spec["gatewayClassName"]).contains("shardway")
    })
}

/// The routes to which a policy of another project is attached. Returns `None` for any other
/// object, and for a policy that can have further targets.
pub(super) fn target_routes(policy: &Document) -> Option<BTreeSet<ObjectKey>> {
    let spec = &policy.object["spec"];
    let targets = targets(policy);
    let count = list(&spec["targetRefs"])
        .chain(spec.get("targetRef"))
        .count();
    let has_only_routes = targets.len() == count && targets.iter().all(is_route);
    let mut fields = spec.as_object()?.keys();
    let has_selector = fields.any(|name| name.to_lowercase().contains("selector"));
    (policy.kind.ends_with("Policy") && count > 0 && has_only_routes && !has_selector)
        .then(|| targets.into_iter().collect())
}

/// The spec of a policy without its targets.
pub(super) fn policy_settings(policy: &Document) -> Value {
    let fields = policy.object["spec"].as_object().into_iter().flatten();
    let settings = fields.filter(|(name, _)| !name.starts_with("targetRef"));
    Value::Object(
        settings
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect(),
    )
}

impl Extensions {
    /// Records the policies in `files`. With `is_foreign`, it also takes the references to other
    /// projects out of the objects. Their manifests stay as they are.
    pub(super) fn detach(
        files: &[Vec<&File>; 2],
        loaded: &mut [Loaded; 2],
        is_foreign: bool,
    ) -> Self {
        let mut all = Self::default();
        for (side, loaded) in loaded.iter_mut().enumerate() {
            let applied = files[side].iter().filter(|file| file.role == Role::Applied);
            for policy in applied.flat_map(|file| file.objects()) {
                all.add_policy(side, policy);
            }
            let keys = loaded.documents.keys().filter(|key| {
                is_foreign && (is_route(key) || Kind::of(key) == Some(Kind::Gateway))
            });
            for key in keys.cloned().collect::<Vec<_>>() {
                let mut content = loaded.documents[&key].object.clone();
                all.take_references(side, &key, &mut content);
                if content != loaded.documents[&key].object {
                    loaded.decode_as(&key, content);
                }
            }
        }
        all
    }

    /// The changes after which a request may have other extensions.
    pub(super) fn unknown(&self, loaded: &[Loaded; 2], plan: &Plan) -> Vec<String> {
        let mut messages = BTreeSet::new();
        let none = Extended::default();
        let of = |side: usize, key: &ObjectKey| self.sides[side].get(key).unwrap_or(&none);
        for (key, old) in &loaded[0].documents {
            let Some(new) = loaded[1].documents.get(key) else {
                continue;
            };
            let (before, after) = (of(0, key), of(1, key));
            let has_same_rules = old.object["spec"]["rules"] == new.object["spec"]["rules"];
            if before.parameters != after.parameters {
                messages.insert(format!(
                    "{key} has other parameters, which only its own controller reads"
                ));
            } else if !has_same_rules && !before.has_uniform_rules(after) {
                messages.insert(format!(
                    "{key} has changed, and its requests may get other filters or policies of another project"
                ));
            }
        }
        let route = |destination: &Destination| destination.route.as_ref()?.key();
        let changes = &plan.request_changes;
        let mut moves: Vec<_> = changes.iter().map(|own| (&own.from, &own.to)).collect();
        // A route can also be replaced by one at another address.
        for lost in changes.iter().filter(|change| change.loses_route()) {
            let successors = changes.iter().filter(|new| {
                let mut backends = new.to.backends.iter();
                new.from.route.is_none()
                    && (new.requests.host == lost.requests.host
                        || backends.any(|backend| lost.from.backends.contains(backend)))
            });
            moves.extend(successors.map(|new| (&lost.from, &new.to)));
        }
        if plan.omitted > 0 && !self.sides[0].values().all(Extended::is_plain) {
            messages.insert(
                "too many requests change to check their filters and policies of another project"
                    .into(),
            );
        }
        // A request that reaches no backend needs no restriction.
        for (from, to) in moves.into_iter().filter(|(_, to)| !to.backends.is_empty()) {
            let Some((from, to)) = route(from).zip(route(to)) else {
                continue;
            };
            let (before, after) = (of(0, &from), of(1, &to));
            if from != to && !self.keeps_extensions(before, after) {
                messages.insert(format!(
                    "requests move from {from} to {to}, which has other filters or policies of another project"
                ));
            }
        }
        messages.into_iter().collect()
    }

    /// Names the changed routes that are compared without some of their filters.
    pub(super) fn notes(&self, changed: &BTreeSet<&ObjectKey>) -> Vec<String> {
        let routes = self.sides[1].iter().filter(|(key, extended)| {
            changed.contains(key) && extended.filters.iter().any(|rule| !rule.is_empty())
        });
        let notes = routes
            .map(|(key, _)| format!("{key} is compared without its filters of another project"));
        notes.collect()
    }

    /// Whether a request that moves between two routes keeps each extension.
    fn keeps_extensions(&self, from: &Extended, to: &Extended) -> bool {
        let has =
            |route: &Extended, policy: &Value| route.policies.values().any(|own| own == policy);
        let mut added = to.policies.values().filter(|policy| !has(from, policy));
        // The policy of a route can replace that of its Gateway.
        let replaces = added.any(|policy| self.shared_kinds.contains(&text(&policy[0])));
        let has_no_filter = from.filters.iter().all(Vec::is_empty) && !from.has_sections;
        (has_no_filter || from.has_uniform_rules(to))
            && from.policies.values().all(|policy| has(to, policy))
            && !replaces
    }

    fn add_policy(&mut self, side: usize, policy: &Document) {
        if Unused::of(&policy.group, &policy.kind) != Some(Unused::Foreign) {
            return;
        }
        if target_routes(policy).is_none() {
            self.shared_kinds.insert(policy.kind.clone());
        }
        let spec = &policy.object["spec"];
        let references = list(&spec["targetRefs"]).chain(spec.get("targetRef"));
        let sections: Vec<&Value> = references
            .filter_map(|own| own.get("sectionName"))
            .collect();
        for target in targets(policy).into_iter().filter(is_route) {
            // The settings can name objects of the policy's namespace.
            let settings = json!([
                policy.kind,
                policy.namespace,
                policy_settings(policy),
                sections
            ]);
            let extended = self.sides[side].entry(target).or_default();
            extended.has_sections |= !sections.is_empty();
            extended.policies.insert(policy.key().to_string(), settings);
        }
    }

    fn take_references(&mut self, side: usize, key: &ObjectKey, content: &mut Value) {
        let extended = self.sides[side].entry(key.clone()).or_default();
        if let Some(Value::Object(fields)) = content.pointer_mut("/spec/infrastructure") {
            extended.parameters = fields.remove("parametersRef").unwrap_or_default();
        }
        for rule in items_mut(content.pointer_mut("/spec/rules")) {
            let mut filters = Vec::new();
            if let Some(Value::Array(all)) = rule.get_mut("filters") {
                let foreign = all.extract_if(.., |filter| is_foreign(&filter["extensionRef"]));
                filters.extend(foreign.map(|filter| json!([key.namespace, filter])));
            }
            extended.filters.push(filters);
            let backends = items_mut(rule.get_mut("backendRefs"));
            for backend in backends.filter(|backend| is_foreign(backend)) {
                let name = format!("{}-{}", text(&backend["kind"]), text(&backend["name"]));
                let name = name.to_lowercase().replace('.', "-");
                let namespace = backend["namespace"].as_str().unwrap_or(&key.namespace);
                self.backends.insert(Kind::Service.object(namespace, &name));
                backend["group"] = "".into();
                backend["kind"] = "Service".into();
                backend["name"] = name.into();
                backend["port"] = backend["port"].as_u64().unwrap_or(80).into();
            }
        }
    }
}

impl Extended {
    fn is_plain(&self) -> bool {
        self.policies.is_empty() && self.filters.iter().all(Vec::is_empty)
    }

    /// Whether it makes no difference which rule of either route gets a request, except for the
    /// policies of whole routes.
    fn has_uniform_rules(&self, other: &Self) -> bool {
        let mut rules = self.filters.iter().chain(&other.filters);
        let first = rules.next();
        !self.has_sections && rules.all(|filters| Some(filters) == first)
    }
}

pub(super) fn targets(policy: &Document) -> Vec<ObjectKey> {
    let spec = &policy.object["spec"];
    let references = list(&spec["targetRefs"]).chain(spec.get("targetRef"));
    references
        .filter_map(|reference| referent(reference, Kind::Gateway, &policy.namespace))
        .collect()
}

fn is_route(key: &ObjectKey) -> bool {
    Kind::of(key).is_some_and(|kind| kind.route().is_some())
}

fn is_foreign(reference: &Value) -> bool {
    let (group, kind) = (text(&reference["group"]), text(&reference["kind"]));
    group != api::POOL_GROUP && Unused::of(&group, &kind) == Some(Unused::Foreign)
}

fn items_mut(list: Option<&mut Value>) -> impl Iterator<Item = &mut Value> {
    list.and_then(Value::as_array_mut).into_iter().flatten()
}
