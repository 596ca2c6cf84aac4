//! What Ingresses get from their controller, and not from their own manifests: its ConfigMap, and an
//! address that only some clients can reach.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use operator_ingress::{Settings, header_maps, is_ingress};
use operator_objects::spec::Ingress;
use operator_objects::{Document, Problem};
use operator_source::Manifests;

use crate::nginx::{address_limits, releases_in};
use crate::offline::Loaded;

/// Adds the ConfigMaps that the settings name from the Helm values of ingress-nginx. Returns an error
/// for each one that is still missing, because the Ingresses would wait for it.
pub(super) fn add_config_maps(
    manifests: &mut Manifests,
    documents: &[Document],
    settings: &Settings,
) -> Vec<Problem> {
    let of_classes = settings.classes.iter().map(|class| &class.config_map);
    let named = of_classes.chain([&settings.config_map]).flatten();
    let is_missing = |key: &ObjectKey| documents.iter().all(|own| own.key() != *key);
    let mut missing: BTreeSet<ObjectKey> = named.filter(|key| is_missing(key)).cloned().collect();
    if missing.is_empty() {
        return Vec::new();
    }
    for release in releases_in(manifests) {
        let mut made = release.documents().unwrap_or_default();
        let own = made.iter().filter(|map| missing.remove(&map.key()));
        let wanted: Vec<_> = own
            .flat_map(|map| header_maps(map).into_iter().chain([map.key()]))
            .collect();
        made.retain(|map| wanted.contains(&map.key()) && is_missing(&map.key()));
        if !made.is_empty() {
            let texts = made.iter().map(|map| format!("---\n{}\n", map.object));
            manifests.add_text(&format!("({})", release.origin), texts.collect());
        }
    }
    let problem = |key| {
        Problem {
        origin: None,
        object: Some(key),
        message: "the settings name it, and no Ingress is checked without it; add it or the Helm values of ingress-nginx, and pass --render if Kustomize or Helm sets their namespace".into(),
        is_error: true,
    }
    };
    missing.into_iter().map(problem).collect()
}

/// Warns about Ingresses that would get other clients than they have, or none.
pub(super) fn warnings(
    documents: &[Document],
    loaded: &Loaded,
    settings: &Settings,
) -> Vec<(ObjectKey, api::Problem)> {
    let mut first_of_class = BTreeMap::new();
    for ingress in documents.iter().filter(|own| is_ingress(own)) {
        first_of_class
            .entry(Ingress::class_of(&ingress.object))
            .or_insert_with(|| ingress.key());
    }
    let mut warnings = Vec::new();
    let mut warn =
        |key: &ObjectKey, text: String| warnings.push((key.clone(), api::Problem::invalid(text)));
    let (served, unserved): (Vec<_>, Vec<_>) = first_of_class
        .iter()
        .partition(|(_, key)| loaded.ingresses.serves_class_of(&loaded.index, key));
    for (class, key) in unserved.into_iter().filter(|_| !settings.is_local) {
        let class = class.map_or("no class".into(), |name| format!("the class {name}"));
        warn(
            key,
            format!("the settings do not serve Ingresses with {class}, so these are not checked"),
        );
    }
    let shared: Vec<_> = served
        .into_iter()
        .filter(|(class, _)| settings.separate_class(**class).is_none())
        .collect();
    let adopted: Vec<(&str, &ObjectKey)> = shared
        .iter()
        .filter_map(|(class, key)| {
            Some((class.filter(|_| is_adoptable(**class, documents))?, *key))
        })
        .collect();
    if let Some(((first, _), others)) = adopted
        .split_first()
        .filter(|_| !settings.wants_one_address)
    {
        for (class, key) in others {
            warn(
                key,
                format!(
                    "the classes {first} and {class} would have one address, so each client could reach the hosts of both; \
                 pass the values of `shardway survey` with --settings, or --set ingress.oneAddress=true"
                ),
            );
        }
    }
    for service in documents.iter().filter(|_| !shared.is_empty()) {
        let limits = address_limits(service);
        if !limits.is_empty() {
            warn(
                &service.key(),
                format!(
                    "the address of Shardway would lack {}; pass the values of `shardway survey` with --settings",
                    limits.join(", ")
                ),
            );
        }
    }
    warnings
}

/// Whether a class belongs to another controller than Shardway.
fn is_adoptable(class: Option<&str>, documents: &[Document]) -> bool {
    let is_named = |own: &&Document| {
        Kind::IngressClass.is(&own.group, &own.kind) && Some(own.name.as_str()) == class
    };
    match documents.iter().find(is_named) {
        Some(known) => known.object["spec"]["controller"] != api::controller_name(),
        None => class != Some("shardway"),
    }
}
