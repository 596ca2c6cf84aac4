//! Valid objects that nothing would serve. The API defines no status for them.

use std::collections::BTreeSet;

use api::{GATEWAY_GROUP, Kind, ObjectKey};
use api::{Problem, problem};
use operator_objects::{Document, renamed_kind};
use operator_source::unattached;

use super::locator::Locator;
use crate::notes::{MissingParent, foreign_classes};
use crate::objects::list;

/// Largest number of classes that a message lists.
const CLASSES_MAX: usize = 5;

type Messages = Vec<(ObjectKey, Problem)>;

/// Warnings and notes about classes and parents that are not in the input, or not Shardway's.
pub(super) fn parents(
    documents: &[Document],
    missing: &[MissingParent<'_>],
    locator: &Locator<'_>,
) -> (Messages, Messages) {
    let classes = documents
        .iter()
        .filter(|of| Kind::GatewayClass.is(&of.group, &of.kind));
    let classes = BTreeSet::from_iter(classes.map(|class| class.name.as_str()));
    let classes = Vec::from_iter(classes.into_iter().take(CLASSES_MAX)).join(", ");
    let (mut warnings, mut notes) = (Vec::new(), Vec::new());
    for MissingParent { child, parent, .. } in missing {
        let (list, message) = match Kind::of(parent) {
            // The class usually belongs to the platform, and not to the repository of a Gateway.
            Some(Kind::GatewayClass) if classes.is_empty() => (
                &mut notes,
                problem!(
                    "spec.gatewayClassName",
                    "{parent} is not in the input; it is assumed to be Shardway's"
                ),
            ),
            Some(Kind::GatewayClass) => (
                &mut warnings,
                problem!(
                    "spec.gatewayClassName",
                    "{parent} is not in the input, which has {classes}; unless it exists elsewhere, nothing serves this Gateway"
                ),
            ),
            _ => (
                &mut warnings,
                Problem::invalid(format!(
                    "{parent} is not in the input, so the attachment is not checked{}",
                    locator.other_namespace(Some(parent))
                )),
            ),
        };
        list.push((child.clone(), message));
    }
    warnings.extend(foreign_classes(documents).map(|(class, message)| {
        (class, Problem::invalid(format!("{message}. Until then, these Gateways and their routes are not checked beyond their schemas")))
    }));
    (warnings, notes)
}

/// Why a route, a policy or an EndpointSlice has no effect. `exists` returns whether the input has an object.
pub(super) fn without_effect(document: &Document, locator: &Locator<'_>) -> Vec<Problem> {
    if let Some(message) = unattached(document) {
        return vec![message];
    }
    if Kind::EndpointSlice.is(&document.group, &document.kind) {
        return Vec::from_iter(unused_slice(document, locator));
    }
    let spec = &document.object["spec"];
    let parents = list(&spec["parentRefs"])
        .enumerate()
        .filter_map(|(position, parent)| {
            let renamed = renamed_kind(parent["group"].as_str()?, parent["kind"].as_str()?)?;
            Some(problem!("spec.parentRefs[{position}]", "{renamed}"))
        });
    let targets = list(&spec["targetRefs"]).enumerate().filter_map(|(position, target)| {
        let group = target["group"].as_str().unwrap_or(GATEWAY_GROUP);
        let kind = Kind::named(group, target["kind"].as_str()?)?;
        let namespace = if kind.is_namespaced() { &*document.namespace } else { "" };
        let target = kind.object(namespace, target["name"].as_str()?);
        (!locator.contains(&target)).then(|| {
            problem!("spec.targetRefs[{position}]", "{target} is not in the input; unless it exists elsewhere, the policy has no effect on it{}", locator.other_namespace(Some(&target)))
        })
    });
    parents.chain(targets).collect()
}

fn unused_slice(slice: &Document, locator: &Locator<'_>) -> Option<Problem> {
    let label = api::SERVICE_NAME_LABEL;
    let Some(name) = slice.object["metadata"]["labels"][label].as_str() else {
        return Some(problem!(
            "metadata.labels",
            "no Service uses these endpoints; add the label {label}"
        ));
    };
    let service = Kind::Service.object(&slice.namespace, name);
    (!locator.contains(&service)).then(|| {
        problem!("metadata.labels[{label}]", "{service} is not in the input; unless it exists elsewhere, nothing uses these endpoints{}", locator.other_namespace(Some(&service)))
    })
}
