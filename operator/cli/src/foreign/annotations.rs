//! The annotations of other gateways on served objects and their backends. [pure]

use api::ingress::{ANNOTATION_PREFIX, IGNORE_ANNOTATION};
use api::{Kind, ObjectKey, Problem, problem};
use operator_ingress::other_gateways::{is_for_other_gateway, is_gateway_domain};
use operator_objects::spec::Ingress;
use serde_json::Value;

use super::inventory::Inventory;

pub(super) fn warnings(inventory: &Inventory<'_>) -> Vec<(ObjectKey, Problem)> {
    let mut found = Vec::new();
    for entry in inventory.served(None) {
        // The conversion of an Ingress has a verdict for these.
        let has_verdict = |name: &str| {
            entry.is(Kind::Ingress)
                && (name.starts_with(ANNOTATION_PREFIX)
                    || name.starts_with("ingress.kubernetes.io/")
                    || Ingress::restricts_access(name))
        };
        let is_lost = |name: &str| is_for_other_gateway(name) && !has_verdict(name);
        found.extend(of_object(&entry.key, entry.object, is_lost));
    }
    // The other annotations of a Service are for its own load balancer.
    let is_lost = |name: &str| {
        name.split_once('/')
            .is_some_and(|(domain, name)| is_gateway_domain(domain) || name == "backend-config")
    };
    for backend in inventory.backends(None) {
        found.extend(of_object(&backend.key, backend.service, is_lost));
    }
    found
}

fn of_object(
    key: &ObjectKey,
    object: &Value,
    is_lost: impl Fn(&str) -> bool,
) -> Vec<(ObjectKey, Problem)> {
    let annotations = &object["metadata"]["annotations"];
    let accepted = annotations[IGNORE_ANNOTATION].as_str().unwrap_or_default();
    let names = annotations
        .as_object()
        .into_iter()
        .flat_map(|all| all.keys());
    names
        .filter(|name| is_lost(name) && accepted.split(',').all(|entry| entry.trim() != *name))
        .map(|name| {
            let problem = problem!(
                "metadata.annotations[{name}]",
                "is for another gateway, and has no effect; replace what it does, above all a restriction, and then remove it or list it in {IGNORE_ANNOTATION}"
            );
            (key.clone(), problem)
        })
        .collect()
}
