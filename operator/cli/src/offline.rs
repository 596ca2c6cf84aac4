//! Loads manifests into an index without an operator, with the objects that are derived from their Ingresses.

use std::collections::BTreeMap;

use api::ObjectKey;
use operator_index::{Dirty, Index};
use operator_ingress::{ClassSettings, Served, Settings};
use operator_objects::spec::{Event, Object};
use operator_objects::{Document, Problem};
use operator_source::{Manifests, placeholder_shared_address};
use operator_status::{Defect, ingress_defects};
use operator_translate::Translation;
use serde_json::json;

pub(crate) struct Loaded {
    pub(crate) index: Index,
    pub(crate) ingresses: Served,
    pub(crate) problems: Vec<Problem>,
    /// Whether the settings name the classes that are served.
    pub(crate) has_chosen_classes: bool,
}

impl Loaded {
    pub(crate) fn new(manifests: Manifests) -> Self {
        Self::with(manifests, Vec::new(), ingress_settings())
    }

    /// Also loads objects that the manifests lack.
    pub(crate) fn with(manifests: Manifests, assumed: Vec<Object>, settings: Settings) -> Self {
        let (batch, has_chosen_classes) = (manifests.load(), settings.chooses_classes());
        let (mut ingresses, mut index) = Served::with_empty_index(settings);
        for event in assumed.into_iter().map(Event::Apply).chain(batch.events) {
            index.apply(event);
        }
        ingresses.update(&mut index, &mut Dirty::default());
        Self {
            index,
            ingresses,
            problems: batch.problems,
            has_chosen_classes,
        }
    }

    /// The problems of one Ingress.
    pub(crate) fn defects(&self, ingress: &ObjectKey, translation: &Translation) -> Vec<Defect> {
        let report = self
            .ingresses
            .report(&self.index, ingress)
            .unwrap_or_default();
        ingress_defects(&self.index, translation, &report, |object| {
            Some(json!(translation.status(object)?))
        })
    }
}

/// The settings of `shardway up`. Its operator reads the same variable.
pub(crate) fn ingress_settings() -> Settings {
    let firewall = std::env::var("SHARDWAY_INGRESS_FIREWALL").ok();
    Settings {
        firewall: firewall.and_then(|text| text.parse().ok()),
        ..Settings::local()
    }
}

/// Adds a shared address if `documents` have an Ingress, but not the class for it. Returns that class if it was added.
pub(crate) fn add_shared_address(
    manifests: &mut Manifests,
    documents: &[Document],
) -> Option<ObjectKey> {
    add_addresses(manifests, documents, &[]).pop()
}

/// As [`add_shared_address`], also for the IngressClasses with their own addresses.
pub(crate) fn add_addresses(
    manifests: &mut Manifests,
    documents: &[Document],
    classes: &[ClassSettings],
) -> Vec<ObjectKey> {
    let (mut objects, mut added) = (BTreeMap::new(), Vec::new());
    let has_ingress = documents.iter().any(operator_ingress::is_ingress);
    let separate = classes.iter().map(|class| Some(class.name.as_str()));
    for class in [None].into_iter().chain(separate).filter(|_| has_ingress) {
        let address = placeholder_shared_address(class);
        let [.., (gateway_class, _)] = &address;
        if documents
            .iter()
            .all(|document| document.key() != *gateway_class)
        {
            added.push(gateway_class.clone());
            objects.extend(address);
        }
    }
    if !objects.is_empty() {
        let texts = objects.values().map(|object| format!("---\n{object}\n"));
        manifests.add_text("(shared address)", texts.collect());
    }
    added
}
