//! Translates one ListenerSet: whether its Gateway allows it, its listeners and its status.

use api::condition::{Reason, types};
use api::{GatewayKey, ListenerOwner, ListenerSetKey};
use api_snapshot::config::ListenerSpec;
use operator_index::Index;

use super::admission::Admission;
use super::conditions::accepted_listeners;
use super::group::ListenerGroup;
use super::listeners::{ListenerContext, Listeners, translate_listeners};
use super::{GatewayOutput, ParentContext, add_policy_affected_conditions, set_superseded};
use crate::certificate::Certificates;
use crate::listener::ListenerSource;
use crate::selector::allows_namespace;
use crate::siblings::Siblings;
use crate::status::{Condition, ListenerSetStatus, condition, is_true, listener_set_object};

/// The result of translating a ListenerSet.
#[derive(Debug)]
pub(crate) struct ListenerSetOutput {
    pub(crate) group: ListenerGroup,
    /// `attached_routes` is 0, because [`crate::Translation`] counts the routes.
    pub(crate) status: ListenerSetStatus,
}

/// Translates a ListenerSet of a translated Gateway. Returns `None` if the ListenerSet gets no status.
pub(crate) fn translate_listener_set(
    context: ParentContext<'_>,
    key: &ListenerSetKey,
    parent: &GatewayOutput,
    cache: &mut Certificates,
    siblings: Siblings<'_>,
) -> Option<ListenerSetOutput> {
    let mut output = translate(context, key, parent, cache, siblings)?;
    add_policy_affected_conditions(
        context.view,
        &listener_set_object(key),
        &mut output.status.conditions,
    );
    Some(output)
}

/// Source: gateway-api v1 `GatewaySpec.allowedListeners`.
fn translate(
    context: ParentContext<'_>,
    key: &ListenerSetKey,
    parent: &GatewayOutput,
    cache: &mut Certificates,
    mut siblings: Siblings<'_>,
) -> Option<ListenerSetOutput> {
    let ParentContext {
        view,
        settings,
        gateway: gateway_key,
        taken,
    } = context;
    let gateway = view.gateway(gateway_key)?;
    let refused = |reason, message, generation| {
        Some(ListenerSetOutput::refused(
            gateway_key,
            reason,
            message,
            generation,
        ))
    };
    let rejected = view.rejected(&listener_set_object(key));
    let Some(set) = view.listener_set(key) else {
        return refused(Reason::Invalid, rejected?.message(), rejected?.generation);
    };
    let (namespace, generation) = (&set.meta.namespace, set.meta.generation);
    if !allows_namespace(
        &gateway.allowed_listeners,
        &gateway_key.namespace,
        namespace,
        view,
    ) {
        let message = format!(
            "Gateway {gateway_key} does not allow ListenerSets from namespace {namespace}; see its spec.allowedListeners"
        );
        return refused(Reason::NotAllowed, message, generation);
    }
    // The Gateway's own message can contain names of objects in its namespace.
    let see_parent = || format!("Gateway {gateway_key} is not accepted; see its status");
    let Some(acceptance) = &parent.acceptance else {
        return refused(Reason::ParentNotAccepted, see_parent(), generation);
    };
    let owner = ListenerOwner::ListenerSet(key.clone());
    let admission =
        &Admission::new(view, gateway_key, owner.clone(), gateway, settings, taken).ok()?;
    let source = ListenerSource {
        owner,
        namespace,
        name: &set.meta.name,
        generation,
        listeners: &set.listeners,
    };
    let context = ListenerContext {
        view,
        settings,
        gateway,
        pool: parent.pool.as_ref(),
        all_refused: acceptance.all_refused.as_deref(),
        admission,
    };
    let Listeners { mut group, own } = translate_listeners(context, &source, cache, &mut siblings);
    group.link_backends(None, parent.attachable.client_certificate.as_ref());
    group.summarize(&mut siblings);
    group.record = siblings.into_record();
    let accepted = match acceptance.is_refused {
        true => Condition::no(
            types::ACCEPTED,
            Reason::ParentNotAccepted,
            see_parent(),
            generation,
        ),
        false => accepted_listeners(&own, is_valid, generation),
    };
    let mut status = ListenerSetStatus {
        gateway: gateway_key.clone(),
        conditions: vec![accepted],
        listeners: own.statuses,
    };
    if let Some(rejected) = rejected {
        set_superseded(&mut status.conditions, &mut status.listeners, rejected);
    }
    Some(ListenerSetOutput { group, status })
}

impl ListenerSetOutput {
    /// The output for a ListenerSet whose translation panicked. It keeps the hostnames of its `last` result with closed listeners, so that
    /// no wildcard gets their requests.
    pub(crate) fn quarantined(
        view: &Index,
        gateway: &GatewayKey,
        key: &ListenerSetKey,
        last: Option<&ListenerGroup>,
        message: String,
    ) -> Self {
        let generation = view.listener_set(key).map_or(0, |set| set.meta.generation);
        let mut output = Self::refused(gateway, Reason::Quarantined, message, generation);
        if let Some(last) = last {
            let closed = last.entries.iter().filter_map(|(key, listener)| {
                let closed = ListenerSpec::closed(
                    listener.port,
                    listener.protocol.port_protocol(),
                    listener.hostname.clone(),
                )?;
                Some((
                    key.clone(),
                    ListenerSpec {
                        client_settings: listener.client_settings.clone(),
                        ..closed
                    },
                ))
            });
            output.group.entries = closed.collect();
            output.group.record.clone_from(&last.record);
        }
        output
    }

    fn refused(gateway: &GatewayKey, reason: Reason, message: String, generation: i64) -> Self {
        let conditions = vec![Condition::no(types::ACCEPTED, reason, message, generation)];
        Self {
            group: ListenerGroup::default(),
            status: ListenerSetStatus {
                gateway: gateway.clone(),
                conditions,
                listeners: Vec::new(),
            },
        }
    }
}

/// Whether a listener makes its ListenerSet valid. A listener whose Secret does not exist yet does: cert-manager creates the Secret only
/// after the listener for its challenge works. One that may not refer to its Secret does not.
fn is_valid(listener: &crate::status::ListenerStatus) -> bool {
    let refs = condition(&listener.conditions, types::RESOLVED_REFS);
    let is_forbidden = refs.is_some_and(|refs| refs.reason == Reason::RefNotPermitted);
    is_true(&listener.conditions, types::ACCEPTED) && (listener.servable || !is_forbidden)
}
