//! Collects objects, and gives them names.

use std::collections::{BTreeMap, BTreeSet};

use api::{GATEWAY_GROUP, Kind, ObjectKey};
use operator_objects::spec::{Object, RouteFilter};
use operator_objects::{Decoded, Document, Provenance, decode};
use serde_json::{Value, json};

use crate::values::Parsed;

/// Names are also values of labels.
const NAME_BYTES_MAX: usize = 63;

/// An object that stands for a part of an Ingress.
#[derive(Debug, Clone, PartialEq)]
pub struct Generated {
    /// The Ingress. If several share the object, the first one.
    pub ingress: ObjectKey,
    /// The object.
    pub document: Document,
}

#[derive(Default)]
pub(super) struct Output {
    objects: Vec<Generated>,
    keys: BTreeSet<ObjectKey>,
    /// For a referring kind and namespace and a target: the Ingress that needs the reference.
    references: BTreeMap<(Kind, String, ObjectKey), ObjectKey>,
}

impl Output {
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

    fn add_in(
        &mut self,
        namespace: &str,
        ingress: &ObjectKey,
        kind: Kind,
        wanted: &str,
        mut spec: Value,
    ) -> String {
        let (mut name, mut number) = (shortened(wanted), 1);
        while !self.keys.insert(kind.object(namespace, &name)) {
            number += 1;
            name = shortened(&format!("{wanted}-{number}"));
        }
        prune(&mut spec);
        let group = kind.info().group;
        let version = if group == GATEWAY_GROUP {
            "v1"
        } else {
            "v1alpha1"
        };
        let document = Document {
            line: 1,
            group: group.into(),
            version: version.into(),
            kind: kind.name().into(),
            namespace: namespace.into(),
            name: name.clone(),
            object: json!({
                "apiVersion": format!("{group}/{version}"),
                "kind": kind.name(),
                "metadata": {"namespace": namespace, "name": name},
                "spec": spec,
            }),
        };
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
            fields["targetRefs"] = json!([{"group": target_kind.info().group, "kind": target_kind.name(), "name": target}]);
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
        let namespace =
            (target.namespace != ingress.namespace).then(|| target.namespace.to_string())?;
        self.references
            .entry((from, ingress.namespace.to_string(), target))
            .or_insert_with(|| ingress.clone());
        Some(namespace)
    }

    /// Keeps the objects of `add` only if all are valid.
    pub(super) fn all_or_none(&mut self, add: impl FnOnce(&mut Self) -> Parsed<()>) -> Parsed<()> {
        let first = self.objects.len();
        let result = add(self).and_then(|()| {
            self.objects[first..]
                .iter()
                .try_for_each(|one| validate(&one.document))
        });
        if result.is_err() {
            for removed in self.objects.drain(first..) {
                self.keys.remove(&removed.document.key());
            }
        }
        result
    }

    /// Returns the objects and the ReferenceGrants.
    pub(super) fn finish(mut self) -> (Vec<Generated>, Vec<Generated>) {
        let mut objects = std::mem::take(&mut self.objects);
        // kubectl applies them in order, and a route must not be served before its policies.
        objects.sort_by_key(|object| object.document.kind.ends_with("Route"));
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

fn validate(document: &Document) -> Parsed<()> {
    let mistake = match decode(document, &Provenance::default()) {
        Decoded::Rejected(rejected) => rejected.message,
        Decoded::Object(Object::RouteFilter(RouteFilter {
            mistake: Some(message),
            ..
        }))
        | Decoded::Ignored { message, .. } => message,
        Decoded::Object(_) => return Ok(()),
    };
    Err(format!("the {} would be invalid: {mistake}", document.kind))
}

fn shortened(name: &str) -> String {
    if name.len() <= NAME_BYTES_MAX {
        return name.to_owned();
    }
    let hash = &blake3::hash(name.as_bytes()).to_hex()[..8];
    let start = &name[..name.floor_char_boundary(NAME_BYTES_MAX - hash.len() - 1)];
    format!("{}-{hash}", start.trim_end_matches(['.', '-']))
}

/// Removes the fields that are null or have no content. Returns whether content remains.
pub(super) fn prune(value: &mut Value) -> bool {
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
