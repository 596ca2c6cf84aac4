//! Translates the listeners of a Gateway or of one ListenerSet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::condition::types;
use api::{CertificateKey, PoolName, Transport};
use api_snapshot::facts::Certificate;
use operator_index::Index;
use operator_objects::spec::{Gateway, Protocol};

use super::admission::Admission;
use super::client_validation::add_client_validation;
use super::closed::{Outcome, remove_needless_closed, with_closed};
use super::conditions::{listener_conditions, not_served};
use super::filters::add_filters;
use super::group::ListenerGroup;
use super::{AttachableListener, OwnListeners};
use crate::certificate::Certificates;
use crate::client_policy::AddressRole;
use crate::conflicts::{PortCount, conflicts};
use crate::listener::{CertificateResolver, ListenerSource, ValidatedListener};
use crate::overlap::overlaps;
use crate::problem::Problem;
use crate::siblings::Siblings;
use crate::status::{Condition, ListenerStatus};
use crate::{Settings, client_policy};

/// What the listeners of an object depend on, apart from their siblings.
#[derive(Clone, Copy)]
pub(super) struct ListenerContext<'a> {
    pub(super) view: &'a Index,
    pub(super) settings: &'a Settings,
    pub(super) gateway: &'a Gateway,
    /// The pool that the Gateway is in, or is moving to.
    pub(super) pool: Option<&'a PoolName>,
    /// Why the Gateway serves no listener.
    pub(super) all_refused: Option<&'a Problem>,
    pub(super) admission: &'a Admission<'a>,
}

#[derive(Debug, Default)]
pub(super) struct Listeners {
    pub(super) group: ListenerGroup,
    pub(super) own: OwnListeners,
}

pub(super) fn translate_listeners(
    context: ListenerContext<'_>,
    source: &ListenerSource<'_>,
    cache: &mut Certificates,
    siblings: &mut Siblings<'_>,
) -> Listeners {
    let ListenerContext {
        view,
        settings,
        gateway,
        all_refused,
        admission,
        ..
    } = context;
    let mut result = Listeners::with_capacity(source.listeners.len());
    let specs = source.listeners.iter();
    let mut listeners = Vec::from_iter(specs.map(|spec| ValidatedListener::new(source, spec)));
    result.group.admitted = admission.admit(&mut listeners);
    let mut resolver = CertificateResolver {
        view,
        cache,
        secrets: BTreeSet::new(),
        certificates: BTreeMap::new(),
    };
    for listener in &mut listeners {
        resolver.add_certificates(listener);
    }
    let certificates = resolver.certificates;
    result.group.secrets = resolver.secrets;
    result.group.trust_bundles = add_client_validation(view, gateway, &mut listeners);
    let mut invalid_filters = add_filters(view, settings, &mut listeners);
    let mut overlaps = overlaps(&listeners, &certificates, siblings);
    let has_common_http3 = siblings.is_guest()
        && source
            .listeners
            .iter()
            .any(|spec| spec.port_key().transport == Transport::Udp)
        && client_policy::has_common_http3(view, settings, gateway, context.pool);
    let conflicts = conflicts(&listeners, has_common_http3, siblings);
    let mut ports = PortCount::new(&gateway.meta.namespace);
    let mut outcomes = Vec::with_capacity(listeners.len());
    for (at, (listener, conflict)) in listeners.iter().zip(conflicts).enumerate() {
        let is_displaced = listener.is_unentitled && !listener.closes_foreign_name
            || conflict.as_ref().is_some_and(|conflict| conflict.is_lost);
        let mut conflict = conflict.map(|conflict| conflict.problem);
        let generation = listener.source.generation;
        let problem = listener.refused.clone().or_else(|| conflict.clone());
        // HTTP/3 of a newer object can take a UDP port from a guest. If that changed the room for the
        // newer object's ports, the two translations could alternate forever.
        let counts_in_conflict = siblings.is_guest()
            && listener.refused.is_none()
            && listener.spec.port_key().transport == Transport::Udp;
        let too_many = (problem.is_none() || counts_in_conflict)
            .then(|| ports.add(listener, siblings))
            .flatten();
        let mut problem = problem.or(too_many);
        let refused = all_refused.or(problem.as_ref());
        let mut not_served = not_served(listener, refused);
        // After a restart, the last valid version of a Secret is only in the committed state.
        let needs_lost_secret = listener.has_lost_secret && not_served.is_some();
        let waits = refused.is_none() && (!listener.unread.is_empty() || needs_lost_secret);
        let mut outcome = match listener.protocol {
            _ if is_displaced => Outcome::Displaced,
            Some(protocol) if waits => Outcome::Waiting(protocol),
            Some(protocol) if not_served.is_none() => Outcome::Served(protocol),
            _ => Outcome::Unserved,
        };
        if let Outcome::Served(protocol) | Outcome::Waiting(protocol) = outcome
            && let Err(lost) = listener.check_proxy_protocol(view, settings, gateway, siblings)
        {
            outcome = Outcome::Unprotected(protocol);
            not_served = Some(lost.to_string());
            (conflict, problem) = (Some(lost.clone()), Some(lost));
        }
        let not_accepted = problem.clone().or(invalid_filters.remove(&at));
        let mut conditions = listener_conditions(
            listener,
            not_accepted.as_ref(),
            conflict.as_ref(),
            generation,
        );
        conditions.extend(overlaps.remove(&at).map(|overlap| {
            let (type_, reason) = (types::OVERLAPPING_TLS_CONFIG, overlap.reason);
            Condition::yes(type_, reason, overlap.to_string(), generation)
        }));
        outcomes.push((listener, outcome));
        result.add(listener, not_served, outcome, conditions, &certificates);
        let invalid = not_accepted.map(|problem| (listener.spec.name.clone(), problem));
        result.own.invalid.extend(invalid);
    }
    result.set_entries(context, &outcomes, siblings);
    result
}

impl Listeners {
    /// These lists stay in memory. A `Vec` that grows by itself would reserve at least four elements.
    fn with_capacity(listeners: usize) -> Self {
        let mut empty = Self::default();
        empty.own.statuses.reserve_exact(listeners);
        empty.group.attachable.reserve_exact(listeners);
        empty
    }

    fn set_entries(
        &mut self,
        context: ListenerContext<'_>,
        outcomes: &[(&ValidatedListener<'_>, Outcome)],
        siblings: &mut Siblings<'_>,
    ) {
        let group = &mut self.group;
        // Members need the ports of their front, also while its certificate is missing.
        let shares_address = context.admission.sharing.is_some();
        let mut entries = with_closed(outcomes, shares_address, siblings);
        let role = match context.admission.generated_name() {
            Some(_) => AddressRole::Member,
            None if shares_address => AddressRole::Front,
            None => AddressRole::Alone,
        };
        let mut applied = client_policy::apply(
            context.view,
            context.settings,
            context.gateway,
            context.pool,
            role,
            &mut entries,
            siblings,
        );
        group.policy_effects = applied.effects;
        for ((listener, _), status) in outcomes.iter().zip(&mut self.own.statuses) {
            match applied.http3.remove(&listener.key()) {
                Some(Err(problem)) => status.conditions.push(Condition::yes(
                    types::HTTP3_OMITTED,
                    problem.reason,
                    problem.text,
                    listener.source.generation,
                )),
                outcome => status.has_http3 = outcome.is_some(),
            }
        }
        let waiting = entries
            .iter()
            .filter(|(key, _)| group.waiting.contains(key));
        group.ports_of_waiting = waiting.map(|(_, spec)| spec.clone()).collect();
        remove_needless_closed(
            &mut entries,
            &group.waiting,
            &group.admitted.listeners,
            shares_address,
            siblings,
        );
        entries.shrink_to_fit();
        group.entries = entries;
    }

    /// Adds a listener. `not_served` is the reason if shards do not serve it.
    fn add(
        &mut self,
        listener: &ValidatedListener<'_>,
        not_served: Option<String>,
        outcome: Outcome,
        mut conditions: Vec<Condition>,
        certificates: &BTreeMap<CertificateKey, Arc<Certificate>>,
    ) {
        let spec = listener.spec;
        let key = listener.key();
        let waits = matches!(outcome, Outcome::Waiting(_));
        if waits {
            self.group.waiting.insert(key.clone());
        } else if let Outcome::Served(_) = outcome {
            for key in &listener.certificates {
                let certificate = certificates.get(key).cloned();
                let certificate = certificate.map(|certificate| (key.clone(), certificate));
                self.group.certificates.extend(certificate);
            }
        }
        conditions.shrink_to_fit();
        self.own.statuses.push(ListenerStatus {
            name: spec.name.clone(),
            supported_kinds: listener.route_kinds.clone(),
            attached_routes: 0,
            conditions,
            servable: not_served.is_none(),
            port: spec.port_key(),
            has_http3: false,
        });
        self.group.attachable.push(AttachableListener {
            key,
            port: spec.port,
            is_tls: spec.protocol == Protocol::Tls,
            hostname: spec.hostname.clone(),
            foreign_owner: listener.foreign_owner.clone(),
            route_kinds: listener.route_kinds.clone(),
            namespaces: spec.allowed_namespaces.clone(),
            // Its routes stay too.
            not_served: not_served.filter(|_| !waits),
        });
    }
}
