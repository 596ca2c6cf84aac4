//! Completes manifests that were written for a cluster or for another gateway, so that `shardway up` can serve them unchanged.
//!
//! | the folder has | it is served with |
//! |---|---|
//! | a GatewayClass of another controller | our controller name, without parameters |
//! | a Service without endpoints | an echo backend |
//! | a Gateway with addresses that other machines can reach | only its loopback addresses, unless the user permits others |
//! | an Ingress | a shared address, and one for each class that has its own, unless the folder has their GatewayClasses |
//! | no GatewayClass, Gateway, Service or Secret at all | a placeholder for each one that is referred to |
//!
//! A kind gets no placeholders while the folder has an object of it, and never again after such an object was in use. So a mistyped name or
//! a deleted Secret stays a problem.

mod documents;
mod echo;
mod listeners;
mod objects;
mod problems;
mod references;
mod secret;

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use operator_objects::{Document, FileLine, Problem};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::documents::unattached;
use self::documents::{adopt_class, remove_public_addresses, unknown_annotation};
pub use self::echo::EchoBackend;
use self::echo::EchoBackends;
pub use self::listeners::{ParentReference, placeholder_listeners};
pub use self::objects::placeholder_shared_address;
use self::references::{Reference, references};
pub use self::secret::placeholder_secret;

/// Name of the file that defines the placeholders. It exists only in memory.
pub(crate) const FILE: &str = "(placeholders)";
/// Marks an object that `shardway up` supplies because a manifest refers to it and the folder lacks it. The object exists only in the
/// operator.
///
/// - Label on: placeholder GatewayClass, Gateway, Service or Secret
/// - Set by: Shardway
/// - Value: `"true"`
pub const PLACEHOLDER_LABEL: &str = "shardway.dev/placeholder";
/// Name of the file with [`Additions`] in the operator's data folder.
pub const ADDITIONS_FILE: &str = "placeholders.json";
/// Name of the [`ADDITIONS_FILE`] of the last run.
pub const EARLIER_ADDITIONS_FILE: &str = "placeholders.earlier.json";
/// Largest number of placeholders. Further references stay unresolved.
const PLACEHOLDERS_MAX: usize = 400;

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
    /// The objects in the folder, by kind.
    present: BTreeMap<Kind, BTreeSet<ObjectKey>>,
    /// Kinds of which an object in the folder has been referred to.
    used: BTreeSet<Kind>,
    /// For each object, its position and the objects that it refers to.
    references_of: BTreeMap<ObjectKey, (FileLine, Vec<ObjectKey>)>,
    /// The references to each object, by the object that contains them.
    referrers: BTreeMap<ObjectKey, BTreeMap<ObjectKey, Vec<Reference>>>,
    /// Problems and notes that depend on a single object.
    object_problems: BTreeMap<ObjectKey, Problem>,
    /// The parents that were missing when all files could last be parsed.
    missing_parents: BTreeSet<ObjectKey>,
    echo_backends: EchoBackends,
    is_loopback_only: bool,
    /// It stays true, because the output of `migrate` must keep the address of the Ingresses.
    has_had_ingress: bool,
    /// The IngressClasses with their own addresses.
    pub(crate) separate_classes: Vec<String>,
    /// The Secrets that an Ingress can need although it does not name them.
    pub(crate) default_certificates: Vec<ObjectKey>,
    objects: BTreeMap<ObjectKey, Value>,
    /// The placeholder Services of the last run. No file has defined them, so they stay beside a broken one.
    earlier_services: BTreeSet<ObjectKey>,
}

impl Placeholders {
    /// Echo backends listen on `echo_port`, each on its own loopback address.
    pub(crate) fn new(echo_port: u16, is_loopback_only: bool) -> Self {
        Self {
            present: BTreeMap::new(),
            used: BTreeSet::new(),
            references_of: BTreeMap::new(),
            referrers: BTreeMap::new(),
            object_problems: BTreeMap::new(),
            missing_parents: BTreeSet::new(),
            echo_backends: EchoBackends::new(echo_port),
            is_loopback_only,
            has_had_ingress: false,
            separate_classes: Vec::new(),
            default_certificates: Vec::new(),
            objects: BTreeMap::new(),
            earlier_services: BTreeSet::new(),
        }
    }

    /// The stored specs stand in for the other placeholders of the last run, but a Service also needs its echo backend.
    pub(crate) fn continue_from(&mut self, earlier: &Additions) {
        let services = earlier
            .objects
            .iter()
            .filter(|one| one["kind"] == "Service");
        self.earlier_services = BTreeSet::from_iter(services.filter_map(|service| {
            let [namespace, name] =
                ["namespace", "name"].map(|field| service["metadata"][field].as_str());
            Some(Kind::Service.object(namespace?, name?))
        }));
    }

    /// Records that the folder contains an object, also if it is invalid or a duplicate.
    pub(crate) fn record(&mut self, key: &ObjectKey) {
        if let Some(kind) = Kind::of(key) {
            self.present.entry(kind).or_default().insert(key.clone());
        }
    }

    /// Records the references of a document, and changes it as the table of this module says.
    pub(crate) fn complete(&mut self, document: &mut Document, origin: FileLine) {
        let key = document.key();
        // The release of its placeholder has removed the record.
        if origin.file != *FILE {
            self.record(&key);
        }
        self.remove_references(&key);
        self.has_had_ingress |= Kind::of(&key) == Some(Kind::Ingress)
            || document.object["metadata"]["labels"][api::ingress::HOST_LABEL] == "true";
        match Kind::of(&key) {
            Some(Kind::Service | Kind::XBackend) => {
                self.echo_backends.attach(&key, &mut document.object);
            }
            Some(Kind::EndpointSlice) => self.echo_backends.attach_slice(&key, &document.object),
            _ => {}
        }
        let note = match Kind::of(&key) {
            Some(Kind::GatewayClass) => adopt_class(document),
            Some(Kind::Gateway) if self.is_loopback_only => remove_public_addresses(document),
            Some(Kind::Service) => unknown_annotation(document),
            _ => None,
        };
        let error = unattached(document).map(|problem| problem.to_string());
        let is_error = error.is_some();
        if let Some(message) = error.or(note) {
            let (origin, object) = (Some(origin.clone()), Some(key.clone()));
            self.object_problems.insert(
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
        for reference in references(document, &self.default_certificates) {
            targets.push(reference.target.clone());
            let referrers = self.referrers.entry(reference.target.clone()).or_default();
            referrers.entry(key.clone()).or_default().push(reference);
        }
        self.references_of.insert(key, (origin, targets));
    }

    /// Records that no file defines an object any more.
    pub(crate) fn release(&mut self, key: &ObjectKey) {
        self.remove_references(key);
        self.echo_backends.detach(key);
        if let Some(present) = Kind::of(key).and_then(|kind| self.present.get_mut(&kind)) {
            present.remove(key);
        }
    }

    fn remove_references(&mut self, key: &ObjectKey) {
        self.object_problems.remove(key);
        for target in self
            .references_of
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

    /// The new text of [`FILE`], if the placeholders have changed.
    ///
    /// A file that cannot be parsed may define any object. So without `are_files_parsed`, no further object counts as missing.
    ///
    /// Cost: O(objects that are referred to + references to placeholders).
    pub(crate) fn update(&mut self, are_files_parsed: bool) -> Option<String> {
        if are_files_parsed {
            let targets = self.referrers.keys();
            let missing = targets.filter(|target| self.is_missing_parent(target));
            self.missing_parents = missing.cloned().collect();
            self.earlier_services.clear();
        }
        let is_present = |key: &&ObjectKey| {
            Kind::of(key)
                .and_then(|kind| self.present.get(&kind))
                .is_some_and(|all| all.contains(*key))
        };
        self.used.extend(
            self.referrers
                .keys()
                .filter(is_present)
                .filter_map(Kind::of),
        );
        let is_lacking = |kind: Kind| {
            !self.used.contains(&kind) && self.present.get(&kind).is_none_or(BTreeSet::is_empty)
        };
        let wanted = self.referrers.iter().filter(|(target, _)| {
            let is_lacking = Kind::of(target).is_some_and(is_lacking);
            // The class of placeholder Gateways is needed also if the folder has other classes.
            (is_lacking || **target == objects::own_class())
                && (are_files_parsed
                    || self.objects.contains_key(*target)
                    || self.earlier_services.contains(*target))
        });
        let objects = wanted.filter_map(|(target, referrers)| {
            let references = referrers.values().flatten();
            Some((
                target.clone(),
                objects::placeholder(target, references, self.objects.get(target))?,
            ))
        });
        let mut objects: BTreeMap<ObjectKey, Value> = objects.take(PLACEHOLDERS_MAX).collect();
        let separate = self.separate_classes.iter().map(|name| Some(name.as_str()));
        for class in [None].into_iter().chain(separate) {
            let address = placeholder_shared_address(class);
            let [.., (gateway_class, _)] = &address;
            // Also beside a broken file, because folders hardly ever define this class, and all Ingresses need it.
            if self.has_had_ingress && !is_present(&gateway_class) {
                objects.extend(address);
            }
        }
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

#[cfg(test)]
mod tests;
