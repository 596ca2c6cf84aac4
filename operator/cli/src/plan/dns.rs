//! The annotations with which a Gateway asks for a DNS record of its address. [pure]
//!
//! Any other annotation of its Service can make a load balancer public. A name for an address does
//! not change which clients can connect to it.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use serde_json::Value;

use crate::input::Input;

type Annotations = Vec<(String, Value)>;

/// Removes them from `spec.infrastructure`, and returns a note for each Gateway that changes them.
pub(super) fn set_aside(sides: [&mut Input; 2]) -> Vec<String> {
    let mut records = BTreeMap::<ObjectKey, [Option<Annotations>; 2]>::new();
    for (side, input) in sides.into_iter().enumerate() {
        let files = input.sources.values_mut().flatten();
        let documents = files.flat_map(|file| file.documents.iter_mut().flatten());
        for gateway in documents.filter(|object| Kind::Gateway.is(&object.group, &object.kind)) {
            let own = records.entry(gateway.key()).or_default()[side].get_or_insert_default();
            let annotations = gateway
                .object
                .pointer_mut("/spec/infrastructure/annotations");
            if let Some(Value::Object(annotations)) = annotations {
                let (names, others): (Vec<_>, Vec<_>) = std::mem::take(annotations)
                    .into_iter()
                    .partition(|(name, _)| is_about_record(name));
                own.extend(names);
                annotations.extend(others);
            }
        }
    }
    records.retain(|_, [old, new]| old.is_some() && new.is_some() && old != new);
    let notes = records.keys().map(|gateway| {
        format!("{gateway} asks for other DNS records; --ignore-unrelated assumes that they have no effect")
    });
    notes.collect()
}

fn is_about_record(annotation: &str) -> bool {
    annotation.split_once('/').is_some_and(|(project, name)| {
        project.starts_with("external-dns.")
            && ["hostname", "internal-hostname", "ttl"].contains(&name)
    })
}
