//! Changes and checks of single documents. Each function returns a message for the user if it applies.

use std::net::IpAddr;

use api::Problem;
use api::{EXPERIMENTAL_GROUP, GATEWAY_GROUP, Kind, wake};
use operator_objects::{Document, renamed_kind};
use serde_json::{Value, json};

use super::references::list;

/// Gives a GatewayClass of another controller our name.
pub(super) fn adopt_class(class: &mut Document) -> Option<String> {
    let ours = api::controller_name();
    let spec = class.object.get_mut("spec")?.as_object_mut()?;
    let other = spec
        .get("controllerName")?
        .as_str()
        .filter(|name| *name != ours)?
        .to_owned();
    spec.insert("controllerName".into(), json!(ours));
    spec.remove("parametersRef");
    Some(format!(
        "is served although it belongs to {other}; in a cluster, set controllerName: {ours}"
    ))
}

/// Removes the IP addresses of a Gateway that are not loopback. With `0.0.0.0`, a foreign manifest could open local servers to the network.
pub(super) fn remove_public_addresses(gateway: &mut Document) -> Option<String> {
    let addresses = gateway
        .object
        .pointer_mut("/spec/addresses")?
        .as_array_mut()?;
    let before = addresses.len();
    addresses.retain(|address| {
        let ip = address["value"]
            .as_str()
            .and_then(|text| text.parse::<IpAddr>().ok());
        ip.is_none_or(|ip| ip.is_loopback())
    });
    (addresses.len() < before).then(|| "spec.addresses: ignored those that are not loopback; to use them, set --address-range to addresses of this machine".to_owned())
}

/// Finds a mistyped annotation of a Service. An echo backend would hide the mistake.
pub(super) fn unknown_annotation(service: &Document) -> Option<String> {
    let known = [
        api::ENDPOINTS_ANNOTATION,
        wake::WORKLOAD_ANNOTATION,
        wake::TIMEOUT_ANNOTATION,
        wake::IDLE_ANNOTATION,
    ];
    let mut names = service.object["metadata"]["annotations"]
        .as_object()?
        .keys();
    let unknown =
        names.find(|name| name.starts_with("shardway.") && !known.contains(&name.as_str()))?;
    Some(format!(
        "ignored: unknown annotation {unknown}; use one of {}",
        known.join(", ")
    ))
}

/// Why no Gateway can serve a route, if its `parentRefs` name none.
pub fn unattached(route: &Document) -> Option<Problem> {
    Kind::named(&route.group, &route.kind)?.route()?;
    let parents = &route.object["spec"]["parentRefs"];
    let mut problems = list(parents).map(parent_problem);
    let Some(first) = problems.next() else {
        return Some(
            Problem::invalid("is empty, so no Gateway serves this route; add [{name: GATEWAY}]")
                .at("spec.parentRefs"),
        );
    };
    let first = first.filter(|_| problems.all(|problem| problem.is_some()))?;
    Some(Problem::invalid(first).at("spec.parentRefs"))
}

fn parent_problem(parent: &Value) -> Option<String> {
    let group = parent["group"].as_str().unwrap_or(GATEWAY_GROUP);
    let kind = parent["kind"].as_str().unwrap_or("Gateway");
    match kind {
        "Gateway" | "ListenerSet" if group == GATEWAY_GROUP => None,
        "Gateway" | "ListenerSet" => Some(format!(
            "group {group:?} has no {kind} that Shardway serves; set group: {GATEWAY_GROUP}, or leave it out"
        )),
        _ => renamed_kind(EXPERIMENTAL_GROUP, kind).or_else(|| {
            Some(format!(
                "kind {kind} is not supported, because Shardway is not a service mesh; refer to a Gateway"
            ))
        }),
    }
}
