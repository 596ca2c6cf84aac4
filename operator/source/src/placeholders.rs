//! Completes manifests that were written for a cluster or for another gateway, so that `shardway up` can serve them unchanged.
//!
//! | the folder has | it is served with |
//! |---|---|
//! | a GatewayClass of another controller | our controller name, without parameters |
//! | a Service without endpoints | an echo backend |
//! | no GatewayClass, Gateway, Service or Secret at all | a placeholder for each one that is referred to |
//!
//! A kind gets no placeholders after the folder has contained one object of it. So a mistyped name or a deleted Secret stays a problem.

mod echo;
mod objects;
mod references;

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use operator_objects::{Document, FileLine, Problem};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub use self::echo::EchoBackend;
use self::echo::EchoBackends;
use self::references::{Reference, references};

/// Name of the file that defines the placeholders. It exists only in memory.
pub(crate) const FILE: &str = "(placeholders)";
/// Name of the file with [`Additions`] in the operator's data folder.
pub const ADDITIONS_FILE: &str = "placeholders.json";
/// Largest number of placeholders. Further references stay unresolved.
const PLACEHOLDERS_MAX: usize = 400;
/// Largest number of problems about missing parents.
const PROBLEMS_MAX: usize = 100;
/// Largest number of placeholders that the note names.
const NAMES_MAX: usize = 6;

/// What the operator serves in addition to a folder.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Additions {
    /// The placeholders, without the data of Secrets.
    pub objects: Vec<Value>,
    /// The backends that `shardway up` must run.
    pub echo_backends: Vec<EchoBackend>,
}

/// The references of a folder's objects, and the placeholders for them.
#[derive(Debug)]
pub(crate) struct Placeholders {
    /// Kinds that the folder has contained.
    seen: BTreeSet<Kind>,
    /// For each object, its position and the objects that it refers to.
    targets: BTreeMap<ObjectKey, (FileLine, Vec<ObjectKey>)>,
    /// The references to each object, by the object that contains them.
    referrers: BTreeMap<ObjectKey, BTreeMap<ObjectKey, Vec<Reference>>>,
    /// Problems and notes that depend on a single object.
    remarks: BTreeMap<ObjectKey, Problem>,
    echo_backends: EchoBackends,
    objects: BTreeMap<ObjectKey, Value>,
}

impl Placeholders {
    /// Echo backends listen on `echo_port`, each on its own loopback address.
    pub(crate) fn new(echo_port: u16) -> Self {
        Self {
            seen: BTreeSet::new(),
            targets: BTreeMap::new(),
            referrers: BTreeMap::new(),
            remarks: BTreeMap::new(),
            echo_backends: EchoBackends::new(echo_port),
            objects: BTreeMap::new(),
        }
    }

    /// Records that the folder contains an object, also if it is invalid or a duplicate.
    pub(crate) fn see(&mut self, key: &ObjectKey) {
        self.seen.extend(Kind::of(key));
    }

    /// Records the references of a document, and changes it as the table of this module says.
    pub(crate) fn complete(&mut self, document: &mut Document, origin: FileLine) {
        let key = document.key();
        self.remove_references(&key);
        if matches!(Kind::of(&key), Some(Kind::Service | Kind::XBackend)) {
            self.echo_backends.attach(&key, &mut document.object);
        }
        if let Some((message, is_error)) = adopt_class(document).or_else(|| unattached(document)) {
            let (origin, object) = (Some(origin.clone()), Some(key.clone()));
            self.remarks.insert(
                key.clone(),
                Problem {
                    origin,
                    object,
                    message,
                    is_error,
                },
            );
        }
        let mut targets = Vec::new();
        for reference in references(document) {
            targets.push(reference.target.clone());
            let referrers = self.referrers.entry(reference.target.clone()).or_default();
            referrers.entry(key.clone()).or_default().push(reference);
        }
        self.targets.insert(key, (origin, targets));
    }

    /// Records that no file defines an object any more.
    pub(crate) fn release(&mut self, key: &ObjectKey) {
        self.remove_references(key);
        self.echo_backends.detach(key);
    }

    fn remove_references(&mut self, key: &ObjectKey) {
        self.remarks.remove(key);
        for target in self
            .targets
            .remove(key)
            .into_iter()
            .flat_map(|(_, targets)| targets)
        {
            if let Some(referrers) = self.referrers.get_mut(&target) {
                referrers.remove(key);
                if referrers.is_empty() {
                    self.referrers.remove(&target);
                }
            }
        }
    }

    /// The new text of [`FILE`], if the placeholders have changed. Without `may_add`, no new ones are created.
    ///
    /// Cost: O(objects that are referred to + references to placeholders).
    pub(crate) fn update(&mut self, may_add: bool) -> Option<String> {
        let wanted = self.referrers.iter().filter(|(target, _)| {
            let is_unseen = Kind::of(target).is_some_and(|kind| !self.seen.contains(&kind));
            // The class of placeholder Gateways is needed also if the folder has other classes.
            (is_unseen || **target == objects::own_class())
                && (may_add || self.objects.contains_key(*target))
        });
        let objects = wanted.filter_map(|(target, referrers)| {
            let references = referrers.values().flatten();
            Some((
                target.clone(),
                objects::placeholder(target, references, self.objects.get(target))?,
            ))
        });
        let objects: BTreeMap<ObjectKey, Value> = objects.take(PLACEHOLDERS_MAX).collect();
        if objects == self.objects {
            return None;
        }
        self.objects = objects;
        Some(
            self.objects
                .values()
                .map(|object| format!("---\n{object}\n"))
                .collect(),
        )
    }

    /// Objects that no Gateway serves, and notes about the additions. The API defines no status for them.
    pub(crate) fn problems(&self) -> impl Iterator<Item = Problem> {
        let missing = self.referrers.iter().filter(|(target, _)| {
            let is_parent = matches!(
                Kind::of(target),
                Some(Kind::GatewayClass | Kind::Gateway | Kind::ListenerSet)
            );
            is_parent && !self.targets.contains_key(*target)
        });
        let missing = missing.flat_map(move |(target, referrers)| {
            referrers.keys().map(move |referrer| Problem {
                origin: self.targets.get(referrer).map(|(origin, _)| origin.clone()),
                object: Some(referrer.clone()),
                message: format!(
                    "{target} does not exist; add it, or correct the name and namespace"
                ),
                is_error: true,
            })
        });
        missing
            .chain(self.remarks.values().cloned())
            .take(PROBLEMS_MAX)
            .chain(self.note())
    }

    fn note(&self) -> Option<Problem> {
        let mut names: Vec<String> = self
            .objects
            .keys()
            .take(NAMES_MAX)
            .map(ToString::to_string)
            .collect();
        if self.objects.len() > NAMES_MAX {
            names.push(format!("and {} more", self.objects.len() - NAMES_MAX));
        }
        (!names.is_empty()).then(|| Problem {
            origin: None,
            object: None,
            message: format!(
                "placeholders replace kinds that the folder lacks: {}",
                names.join(", ")
            ),
            is_error: false,
        })
    }

    pub(crate) fn additions(&self) -> Additions {
        let mut objects: Vec<Value> = self.objects.values().cloned().collect();
        for fields in objects.iter_mut().filter_map(Value::as_object_mut) {
            fields.remove("stringData");
        }
        Additions {
            objects,
            echo_backends: self.echo_backends.all(),
        }
    }
}

/// Gives a class of another controller our name. Returns the note about it.
fn adopt_class(document: &mut Document) -> Option<(String, bool)> {
    if !Kind::GatewayClass.is(&document.group, &document.kind) {
        return None;
    }
    let ours = api::controller_name();
    let spec = document.object.get_mut("spec")?.as_object_mut()?;
    let other = spec
        .get("controllerName")?
        .as_str()
        .filter(|name| *name != ours)?
        .to_owned();
    spec.insert("controllerName".into(), json!(ours));
    spec.remove("parametersRef");
    Some((
        format!(
            "is served although it belongs to {other}; in a cluster, set controllerName: {ours}"
        ),
        false,
    ))
}

/// The problem of a route that names no Gateway.
fn unattached(document: &Document) -> Option<(String, bool)> {
    Kind::named(&document.group, &document.kind)?.route()?;
    let parents = references::list(&document.object["spec"]["parentRefs"]);
    let mut kinds = parents
        .map(|parent| parent["kind"].as_str().unwrap_or("Gateway"))
        .peekable();
    let message = match kinds.peek().copied() {
        None => "spec.parentRefs: is empty, so no Gateway serves this route; add [{name: GATEWAY}]"
            .to_owned(),
        Some(_)
            if kinds
                .clone()
                .any(|kind| ["Gateway", "ListenerSet"].contains(&kind)) =>
        {
            return None;
        }
        Some(kind) => format!(
            "spec.parentRefs: kind {kind} is not supported, because Shardway is not a service mesh; refer to a Gateway"
        ),
    };
    Some((message, true))
}

#[cfg(test)]
mod tests;
