//! What the conversion learns about the ConfigMaps and Secrets that Ingresses name.

use std::collections::BTreeMap;

use api::ingress::ANNOTATION_PREFIX;
use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::Value;

use crate::values::{self, Parsed};

/// Their values name a ConfigMap with headers.
pub(crate) const MAP_ANNOTATIONS: [&str; 2] = ["custom-headers", "auth-proxy-set-headers"];

pub(crate) trait Stores {
    /// `None` if it does not exist.
    fn config_map(&self, key: &ObjectKey) -> Option<BTreeMap<String, String>>;

    /// Whether a Secret is known not to exist.
    fn lacks_secret(&self, key: &ObjectKey) -> bool;

    /// Whether a Secret is known to have no certificate for a host.
    fn lacks_certificate(&self, key: &ObjectKey, host: &str) -> bool;
}

/// Manifests seldom have Secrets, and their result must not depend on the state of one.
impl Stores for &[Document] {
    fn config_map(&self, key: &ObjectKey) -> Option<BTreeMap<String, String>> {
        let found = self
            .iter()
            .find(|one| one.name == *key.name && one.key() == *key)?;
        let data = found.object["data"].as_object().into_iter().flatten();
        Some(
            data.map(|(name, value)| (name.clone(), value.as_str().unwrap_or_default().to_owned()))
                .collect(),
        )
    }

    fn lacks_secret(&self, _: &ObjectKey) -> bool {
        false
    }

    fn lacks_certificate(&self, _: &ObjectKey, _: &str) -> bool {
        false
    }
}

/// The ConfigMaps that the annotations of an Ingress name.
pub fn config_maps_of(namespace: &str, ingress: &Value) -> Vec<ObjectKey> {
    let texts = MAP_ANNOTATIONS.map(|name| {
        ingress["metadata"]["annotations"][format!("{ANNOTATION_PREFIX}{name}")].as_str()
    });
    texts
        .into_iter()
        .filter_map(|text| config_map_key(text?.trim(), namespace).ok())
        .collect()
}

/// The values become public, so an Ingress cannot name a ConfigMap of another namespace.
pub(crate) fn config_map_key(text: &str, own: &str) -> Parsed<ObjectKey> {
    match text.split_once('/').unwrap_or((own, text)) {
        (namespace, name) if namespace == own => {
            Ok(Kind::ConfigMap.object(own, &values::object_name(name)?))
        }
        _ => Err(values::invalid(
            text,
            "a ConfigMap in the namespace of the Ingress",
        )),
    }
}
