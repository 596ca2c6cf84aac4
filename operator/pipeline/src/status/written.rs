//! Parts of the written statuses. A new leader keeps them until shards and Services have reported.

use api::ObjectKey;
use api::condition::types;
use operator_status::{StatusAddress, Statuses};
use operator_translate::status::{AncestorStatus, ParentStatus};
use serde_json::Value;

/// The addresses in the written status of a Gateway.
pub(super) fn addresses(statuses: &Statuses, gateway: &ObjectKey) -> Vec<StatusAddress> {
    let status = statuses.get(gateway).unwrap_or_default();
    let addresses = status["addresses"].as_array().into_iter().flatten();
    let addresses = addresses.filter_map(|address| {
        let kind = match address["type"].as_str()? {
            "Hostname" => "Hostname",
            _ => "IPAddress",
        };
        let value = address["value"].as_str()?.to_owned();
        Some(StatusAddress {
            kind,
            value,
            routability: address["routability"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
        })
    });
    addresses.collect()
}

/// The condition `Propagated` in the written status of a route's parent.
pub(super) fn propagated(
    statuses: &Statuses,
    object: &ObjectKey,
    parent: &ParentStatus,
) -> Option<Value> {
    let list = |value: &Value, field: &str| value[field].as_array().cloned().unwrap_or_default();
    let parents = list(&statuses.get(object)?, "parents");
    let parent_ref = serde_json::to_value(parent).ok()?["parentRef"].take();
    let parent = parents.iter().find(|other| {
        other["parentRef"] == parent_ref && other["controllerName"] == parent.controller_name
    })?;
    let mut condition = list(parent, "conditions")
        .into_iter()
        .find(|condition| condition["type"] == types::PROPAGATED)?;
    // `Statuses::set` takes the time from the written status.
    condition.as_object_mut()?.remove("lastTransitionTime");
    Some(condition)
}

/// The messages of `shardway.dev/Degraded` in the written status of a route, separated by spaces.
pub(super) fn degraded_messages(statuses: &Statuses, route: &ObjectKey) -> String {
    let status = statuses.get(route).unwrap_or_default();
    let parents = status["parents"].as_array().into_iter().flatten();
    let conditions = parents
        .filter_map(|parent| parent["conditions"].as_array())
        .flatten();
    let degraded = conditions.filter(|condition| condition["type"] == types::DEGRADED);
    let messages = degraded.filter_map(|condition| condition["message"].as_str());
    Vec::from_iter(messages).join(" ")
}

/// The condition `Programmed` of a Gateway or ListenerSet.
pub(super) fn programmed(statuses: &Statuses, object: &ObjectKey) -> Option<Value> {
    statuses.get(object)?["conditions"]
        .as_array()?
        .iter()
        .find(|condition| condition["type"] == types::PROGRAMMED)
        .cloned()
}

/// Whether the written status of a policy says that this generation is programmed for a target.
pub(super) fn is_programmed(
    statuses: &Statuses,
    policy: &ObjectKey,
    ancestor: &AncestorStatus,
    generation: i64,
) -> bool {
    let (status, wanted) = (
        statuses.get(policy).unwrap_or_default(),
        serde_json::json!(ancestor),
    );
    let written = status["ancestors"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|other| other["ancestorRef"] == wanted["ancestorRef"]);
    let mut conditions = written
        .filter_map(|ancestor| ancestor["conditions"].as_array())
        .flatten();
    conditions.any(|condition| {
        condition["type"] == types::PROGRAMMED
            && condition["status"] == "True"
            && condition["observedGeneration"] == generation
    })
}
