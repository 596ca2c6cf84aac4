//! Takes back the statuses of Gateways and ListenerSets that this controller no longer serves. [pure]
//!
//! A status does not name its controller, and a new leader reads those of all Gateways. So one is
//! withdrawn only with evidence that it is ours.

use api::condition::types;
use api::{GatewayKey, Kind, ListenerSetKey, ObjectKey};
use operator_objects::Unread;
use operator_planner::Planner;
use operator_status::{Statuses, accepted_generation, withdrawal};
use operator_translate::status::class_object;

/// Withdraws the status of an object for which none is rendered any more, if it is still ours.
pub(super) fn withdraw(
    planner: &Planner,
    unread: &Unread,
    statuses: &mut Statuses,
    object: &ObjectKey,
    now: &str,
) {
    let index = planner.index();
    let is_gateway = Kind::of(object) == Some(Kind::Gateway);
    let key = if is_gateway {
        Some(GatewayKey::new(&object.namespace, &object.name))
    } else if Kind::of(object) == Some(Kind::ListenerSet) {
        let set = index.listener_set(&ListenerSetKey::new(&object.namespace, &object.name));
        set.and_then(|set| set.gateway.clone())
    } else {
        return;
    };
    let Some((key, gateway)) = key
        .as_ref()
        .and_then(|key| Some((key, index.gateway(key)?)))
    else {
        return statuses.forget_withdrawal(object);
    };
    let class = &gateway.class_name;
    let may_be_served =
        unread.contains(&class_object(class)) || planner.versions().kept().keeps_gateway(key);
    let Some(last) = statuses.get(object).filter(|_| !may_be_served) else {
        return;
    };
    let is_unedited = is_gateway && accepted_generation(&last) >= Some(gateway.meta.generation);
    let message = if index.class(class).is_none() {
        // Each Gateway that was placed has this condition.
        let mut conditions = last["conditions"].as_array().into_iter().flatten();
        let is_ours = statuses.has_set(object)
            || conditions.any(|condition| condition["type"] == types::WITHIN_ERROR_BUDGET);
        is_ours.then(|| {
            format!(
                "GatewayClass {class} does not exist, so Gateway {key} is not served; correct its spec.gatewayClassName, or create the class"
            )
        })
    } else {
        // Another installation writes the same conditions, so they prove nothing here. Without an
        // edit, the writer could not tell whether the other controller has reported already.
        let is_ours = is_gateway && !is_unedited && statuses.has_set(object);
        is_ours.then(|| format!("waiting for the controller of GatewayClass {class}"))
    };
    if let Some(mut status) = message.and_then(|message| withdrawal(&last, &message, now)) {
        // Tools replace a class by deleting and creating it, and DNS records follow the addresses. So
        // only an edit of the Gateway itself ends them.
        if is_unedited && let Some(fields) = status.as_object_mut() {
            fields.remove("addresses");
        }
        statuses.withdraw(object, status);
    }
}

#[cfg(test)]
mod tests;
