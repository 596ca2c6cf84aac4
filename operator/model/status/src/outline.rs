//! The parts of a status that relate its object to others. Reading only these is many times faster than parsing the status. [pure]

use api::condition::types;
use api::{GATEWAY_GROUP, Kind, ObjectKey};
use serde::Deserialize;

/// A parent in the status of a route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RouteParent {
    /// The object that the parentRef names.
    pub parent: ObjectKey,
    /// Its `sectionName`.
    pub section: Option<String>,
    /// Whether the parent has accepted the route.
    pub is_accepted: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Outline {
    parents: Vec<Parent>,
    addresses: Vec<Address>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Parent {
    parent_ref: Reference,
    conditions: Vec<Condition>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Reference {
    group: Option<String>,
    kind: Option<String>,
    namespace: Option<String>,
    name: String,
    section_name: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Condition {
    r#type: String,
    status: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Address {
    value: String,
}

pub(crate) fn parents(route: &ObjectKey, status: &str) -> Vec<RouteParent> {
    let parents = outline(status).parents.into_iter().map(|parent| {
        let (reference, mut conditions) = (parent.parent_ref, parent.conditions.iter());
        RouteParent {
            parent: ObjectKey::new(
                reference.group.as_deref().unwrap_or(GATEWAY_GROUP),
                reference.kind.as_deref().unwrap_or(Kind::Gateway.name()),
                reference.namespace.as_deref().unwrap_or(&route.namespace),
                &reference.name,
            ),
            section: reference.section_name,
            is_accepted: conditions.any(|of| of.r#type == types::ACCEPTED && of.status == "True"),
        }
    });
    parents.collect()
}

pub(crate) fn addresses(status: &str) -> Vec<String> {
    // The fields are sorted, so the rest of the text need not be scanned.
    let first = status.strip_prefix(r#"{"addresses":"#).and_then(|rest| {
        Vec::<Address>::deserialize(&mut serde_json::Deserializer::from_str(rest)).ok()
    });
    let addresses = first
        .unwrap_or_else(|| outline(status).addresses)
        .into_iter();
    addresses.map(|address| address.value).collect()
}

fn outline(status: &str) -> Outline {
    serde_json::from_str(status).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::addresses;

    #[test]
    fn the_addresses_are_found_at_any_position() {
        for status in [
            r#"{"addresses":[{"value":"a"},{"value":"b"}],"conditions":[]}"#,
            r#"{"conditions":[],"addresses":[{"value":"a"},{"value":"b"}]}"#,
        ] {
            assert_eq!(addresses(status), ["a", "b"], "{status}");
        }
        assert!(addresses(r#"{"conditions":[]}"#).is_empty());
    }
}
