//! ListenerSets of a Gateway: which of them it allows, and their statuses.

use std::collections::BTreeMap;

use api::condition::{reasons, types};
use api::{GatewayKey, Kind, ListenerOwner, ListenerSetKey};
use operator_index::Index;
use operator_objects::spec::{Gateway, ListenerSet, Rejected};

use super::conditions::accepted_listeners;
use super::listeners::Listeners;
use super::set_superseded;
use crate::listener::ListenerSource;
use crate::problem::Problem;
use crate::selector::allows_namespace;
use crate::status::{Condition, ListenerSetStatus, condition, is_true};

/// The ListenerSets that refer to a Gateway.
pub(super) struct ListenerSets<'a> {
    gateway: &'a GatewayKey,
    /// In the order of their precedence.
    allowed: Vec<(&'a ListenerSet, Option<&'a Rejected>)>,
    /// Those that are not attached, and why.
    refused: BTreeMap<ListenerSetKey, Condition>,
}

impl<'a> ListenerSets<'a> {
    /// Source: gateway-api v1 `GatewaySpec.allowedListeners`, `ListenerSetSpec.listeners` for the precedence.
    pub(super) fn of(view: &'a Index, key: &'a GatewayKey, gateway: &Gateway) -> Self {
        let mut sets = Self {
            gateway: key,
            allowed: Vec::new(),
            refused: BTreeMap::new(),
        };
        for name in view.listener_sets_of(key) {
            let object = Kind::ListenerSet.object(&name.namespace, &name.name);
            let rejected = view.rejected(&object);
            let refusal = match (view.listener_set(name), rejected) {
                // The rejected version refers to this Gateway, but the last valid one belongs to another.
                (Some(set), _) if set.gateway.as_ref() != Some(key) => continue,
                (Some(set), _) => {
                    let allowed = &gateway.allowed_listeners;
                    if allows_namespace(allowed, &key.namespace, &name.namespace, view) {
                        sets.allowed.push((set, rejected));
                        continue;
                    }
                    let message = format!(
                        "Gateway {key} does not allow ListenerSets from namespace {}; see its spec.allowedListeners",
                        name.namespace
                    );
                    let generation = set.meta.generation;
                    Condition::no(types::ACCEPTED, reasons::NOT_ALLOWED, message, generation)
                }
                (None, Some(rejected)) => {
                    let message = rejected.message();
                    let (reason, generation) = (reasons::INVALID, rejected.generation);
                    Condition::no(types::ACCEPTED, reason, message, generation)
                }
                (None, None) => continue,
            };
            sets.refused.insert(name.clone(), refusal);
        }
        let age = |set: &ListenerSet| (set.meta.created_at, set.key());
        sets.allowed.sort_by_cached_key(|(set, _)| age(set));
        sets
    }

    /// The Gateway and the allowed ListenerSets, in the order of their precedence.
    pub(super) fn sources(&self, gateway: &'a Gateway) -> Vec<ListenerSource<'a>> {
        let own = ListenerSource {
            owner: ListenerOwner::Gateway,
            namespace: &gateway.meta.namespace,
            name: &gateway.meta.name,
            generation: gateway.meta.generation,
            listeners: &gateway.listeners,
        };
        let sets = self.allowed.iter().map(|(set, _)| ListenerSource {
            owner: ListenerOwner::ListenerSet(set.key()),
            namespace: &set.meta.namespace,
            name: &set.meta.name,
            generation: set.meta.generation,
            listeners: &set.listeners,
        });
        std::iter::once(own).chain(sets).collect()
    }

    /// The statuses of all ListenerSets. Takes the listeners out of `translated`. `parent_refused` is why the Gateway is not accepted.
    pub(super) fn statuses(
        self,
        translated: &mut Listeners,
        parent_refused: Option<&Problem>,
    ) -> BTreeMap<ListenerSetKey, ListenerSetStatus> {
        let refused = self.refused.into_iter().map(|(key, accepted)| {
            let status = ListenerSetStatus {
                gateway: self.gateway.clone(),
                conditions: vec![accepted],
                listeners: Vec::new(),
            };
            (key, status)
        });
        let mut statuses: BTreeMap<_, _> = refused.collect();
        for (set, rejected) in self.allowed {
            let key = set.key();
            let owner = ListenerOwner::ListenerSet(key.clone());
            let own = translated.by_owner.remove(&owner).unwrap_or_default();
            let generation = set.meta.generation;
            let accepted = match parent_refused {
                // Its message can contain names of objects in the Gateway's namespace.
                Some(_) => Condition::no(
                    types::ACCEPTED,
                    reasons::PARENT_NOT_ACCEPTED,
                    format!("Gateway {} is not accepted; see its status", self.gateway),
                    generation,
                ),
                None => accepted_listeners(&own, is_valid, generation),
            };
            let mut status = ListenerSetStatus {
                gateway: self.gateway.clone(),
                conditions: vec![accepted],
                listeners: own.statuses,
            };
            if let Some(rejected) = rejected {
                set_superseded(&mut status.conditions, &mut status.listeners, rejected);
            }
            statuses.insert(key, status);
        }
        statuses
    }
}

/// Whether a listener makes its ListenerSet valid. A listener whose Secret does not exist yet does: cert-manager creates the Secret only
/// after the listener for its challenge works. One that may not refer to its Secret does not.
fn is_valid(listener: &crate::status::ListenerStatus) -> bool {
    let refs = condition(&listener.conditions, types::RESOLVED_REFS);
    let is_forbidden = refs.is_some_and(|refs| refs.reason == reasons::REF_NOT_PERMITTED);
    is_true(&listener.conditions, types::ACCEPTED) && (listener.servable || !is_forbidden)
}
