//! Collects objects, and gives them names.

use std::collections::{BTreeMap, BTreeSet};

use api::expression::{Expression, ROUTE_BYTES_MAX};
use api::{GATEWAY_GROUP, Kind, ObjectKey};
use operator_objects::spec::{Object, RouteFilter};
use operator_objects::{Decoded, Document, Provenance, decode};
use serde_json::{Value, json};

use crate::names::Naming;
use crate::services::items;
use crate::values::Parsed;

/// An object that stands for a part of an Ingress.
#[derive(Debug, Clone, PartialEq)]
pub struct Generated {
    /// The Ingress, or the policy of another gateway. If several share the object, the first one.
    pub ingress: ObjectKey,
    /// The object.
    pub document: Document,
}

pub(crate) struct Output<'a> {
    pub(super) naming: Naming<'a>,
    validate: &'a mut dyn FnMut(&Generated) -> Parsed<()>,
    /// The positions of the objects that `validate` has accepted.
    validated: BTreeSet<usize>,
    objects: Vec<Generated>,
    keys: BTreeSet<ObjectKey>,
    /// The names of the RouteFilters with `sessionCookie`.
    session_filters: BTreeSet<String>,
    /// For a referring kind and namespace and a target: the Ingress that needs the reference.
    references: BTreeMap<(Kind, String, ObjectKey), ObjectKey>,
}

impl<'a> Output<'a> {
    pub(crate) fn new(
        naming: Naming<'a>,
        validate: &'a mut dyn FnMut(&Generated) -> Parsed<()>,
    ) -> Self {
        Self {
            naming,
            validate,
            validated: BTreeSet::new(),
            objects: Vec::new(),
            keys: BTreeSet::new(),
            session_filters: BTreeSet::new(),
            references: BTreeMap::new(),
        }
    }

    /// Adds an object in the namespace of an Ingress, and returns its name. That is `name`, if it is short enough and free.
    pub(super) fn add(
        &mut self,
        ingress: &ObjectKey,
        kind: Kind,
        name: &str,
        spec: Value,
    ) -> String {
        self.add_in(&ingress.namespace, ingress, kind, name, spec)
    }

    /// As [`Output::add`], for an object whose name stands for its spec.
    pub(super) fn add_once(
        &mut self,
        ingress: &ObjectKey,
        kind: Kind,
        wanted: &str,
        spec: Value,
    ) -> String {
        let name = self.naming.name(ingress, kind, wanted, &spec);
        match self.keys.contains(&kind.object(&ingress.namespace, &name)) {
            true => name,
            false => self.add(ingress, kind, wanted, spec),
        }
    }

    pub(super) fn add_in(
        &mut self,
        namespace: &str,
        ingress: &ObjectKey,
        kind: Kind,
        wanted: &str,
        mut spec: Value,
    ) -> String {
        prune(&mut spec);
        let (mut name, mut number) = (self.naming.name(ingress, kind, wanted, &spec), 1);
        while !self.keys.insert(kind.object(namespace, &name)) {
            number += 1;
            let next = self
                .naming
                .name(ingress, kind, &format!("{wanted}-{number}"), &spec);
            // The name comes from the content, so the object is there already.
            if next == name {
                return name;
            }
            name = next;
        }
        let group = kind.info().group;
        let version = if [GATEWAY_GROUP, ""].contains(&group) {
            "v1"
        } else {
            "v1alpha1"
        };
        let mut document = document(&kind.object(namespace, &name), version, json!({}));
        document.object["spec"] = spec;
        if kind == Kind::Gateway {
            document.object["metadata"]["labels"] = json!({api::ingress::HOST_LABEL: "true"});
        }
        if document.object["spec"].get("sessionCookie").is_some() {
            self.session_filters.insert(document.name.clone());
        }
        let has_session = |rule: &Value| {
            let filters = items(&rule["filters"]).iter();
            let mut names = filters.filter_map(|filter| filter["extensionRef"]["name"].as_str());
            rule.get("sessionPersistence").is_some()
                || names.any(|name| self.session_filters.contains(name))
        };
        if items(&document.object["spec"]["rules"])
            .iter()
            .any(has_session)
        {
            document.object["metadata"]["labels"] =
                json!({api::ingress::SHARED_SESSIONS_LABEL: "true"});
        }
        self.objects.push(Generated {
            ingress: ingress.clone(),
            document,
        });
        name
    }

    /// Adds a policy with the name of its target, unless it has no field.
    pub(super) fn add_policy(
        &mut self,
        ingress: &ObjectKey,
        kind: Kind,
        (target_kind, target): (Kind, &str),
        mut fields: Value,
    ) {
        if prune(&mut fields) {
            fields["targetRefs"] = target_refs(target_kind, target);
            self.add(ingress, kind, target, fields);
        }
    }

    /// The field `namespace` of a reference by an object of an Ingress: `None` within one namespace. Otherwise, the reference gets a grant.
    pub(super) fn refer(
        &mut self,
        ingress: &ObjectKey,
        from: Kind,
        target: ObjectKey,
    ) -> Option<String> {
        self.refer_from(&ingress.namespace, ingress, from, target)
    }

    /// As [`Output::refer`], for an object in the namespace `own`.
    pub(super) fn refer_from(
        &mut self,
        own: &str,
        ingress: &ObjectKey,
        from: Kind,
        target: ObjectKey,
    ) -> Option<String> {
        let namespace = (target.namespace != own).then(|| target.namespace.to_string())?;
        self.references
            .entry((from, own.to_owned(), target))
            .or_insert_with(|| ingress.clone());
        Some(namespace)
    }

    /// Keeps the objects of `add` only if all are valid.
    pub(super) fn all_or_none(&mut self, add: impl FnOnce(&mut Self) -> Parsed<()>) -> Parsed<()> {
        let first = self.objects.len();
        let result = add(self).and_then(|()| {
            let mut new = (first..self.objects.len()).filter(|at| self.validated.insert(*at));
            new.try_for_each(|at| (self.validate)(&self.objects[at]))
        });
        if result.is_err() {
            self.validated.split_off(&first);
            for removed in self.objects.drain(first..) {
                self.keys.remove(&removed.document.key());
            }
        }
        result
    }

    /// Returns the objects and the ReferenceGrants.
    pub(super) fn finish(mut self) -> (Vec<Generated>, Vec<Generated>) {
        let mut objects = std::mem::take(&mut self.objects);
        // kubectl applies them in order, and a route or a Gateway must not be served before its policies.
        objects.sort_by_key(|Generated { document, .. }| {
            (document.kind.ends_with("Route"), document.kind == "Gateway")
        });
        for ((from, namespace, target), ingress) in std::mem::take(&mut self.references) {
            let spec = json!({
                "from": [{"group": from.info().group, "kind": from.name(), "namespace": namespace}],
                "to": [{"group": target.group, "kind": target.kind, "name": target.name}],
            });
            let name = format!("{}-for-{namespace}", target.name);
            self.add_in(
                &target.namespace,
                &ingress,
                Kind::ReferenceGrant,
                &name,
                spec,
            );
        }
        (objects, self.objects)
    }
}

impl Generated {
    /// The object as the operator reads it.
    ///
    /// # Errors
    /// If the operator would not serve all of it.
    pub fn decode(&self) -> Result<Object, String> {
        let mistake = match decode(&self.document, &Provenance::default()) {
            Decoded::Rejected(rejected) => rejected.message(),
            Decoded::Object(Object::RouteFilter(RouteFilter {
                mistake: Some(message),
                ..
            }))
            | Decoded::Ignored { message, .. } => message,
            Decoded::Object(_) if self.has_too_large_expressions() => {
                "its regular expressions are too large; use fewer or simpler ones".into()
            }
            Decoded::Object(object) => return Ok(object),
        };
        Err(format!(
            "the {} would be invalid: {mistake}",
            self.document.kind
        ))
    }

    /// Translate would drop the last rules that forward, and other rules would get their requests.
    fn has_too_large_expressions(&self) -> bool {
        let rules = items(&self.document.object["spec"]["rules"]).iter();
        let matches = rules
            .filter(|rule| rule.get("backendRefs").is_some())
            .flat_map(|rule| items(&rule["matches"]));
        let parts = matches.flat_map(|one| items(&one["headers"]).iter().chain([&one["path"]]));
        let texts = BTreeSet::from_iter(
            parts
                .filter(|part| part["type"] == "RegularExpression")
                .filter_map(|part| part["value"].as_str()),
        );
        texts.len() > 1
            && texts
                .iter()
                .map(|text| Expression::weighed(text).1)
                .sum::<usize>()
                >= ROUTE_BYTES_MAX
    }
}

/// The document of an object with these other fields.
pub fn document(key: &ObjectKey, version: &str, mut object: Value) -> Document {
    object["apiVersion"] = json!(format!("{}/{version}", key.group).trim_start_matches('/'));
    object["kind"] = json!(key.kind);
    object["metadata"]["namespace"] = json!(key.namespace);
    object["metadata"]["name"] = json!(key.name);
    Document {
        line: 1,
        group: key.group.to_string(),
        version: version.into(),
        kind: key.kind.to_string(),
        namespace: key.namespace.to_string(),
        name: key.name.to_string(),
        object,
    }
}

pub(super) fn target_refs(kind: Kind, name: &str) -> Value {
    json!([{"group": kind.info().group, "kind": kind.name(), "name": name}])
}

/// Removes the fields that are null or have no content. Returns whether content remains.
pub fn prune(value: &mut Value) -> bool {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| prune(field));
            !fields.is_empty()
        }
        Value::Array(items) => {
            items.retain_mut(prune);
            !items.is_empty()
        }
        other => !other.is_null(),
    }
}
