//! Translates the listeners of a Gateway and its ListenerSets together.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::condition::types;
use api::{CertificateKey, ListenerKey, ListenerOwner, TrustBundleKey};
use api_snapshot::config::ListenerSpec;
use api_snapshot::facts::Certificate;
use operator_index::Index;
use operator_objects::spec::{Gateway, Protocol};

use super::admission::{Admission, Admitted};
use super::client_validation::add_client_validation;
use super::closed::{Outcome, with_closed};
use super::conditions::{listener_conditions, not_served};
use super::filters::add_filters;
use super::{Attachable, AttachableListener, OwnListeners};
use crate::Settings;
use crate::certificate::Certificates;
use crate::conflicts::{ListenerCount, conflicts};
use crate::listener::{ListenerSource, SECRETS_MAX, ValidatedListener, Validator};
use crate::overlap::overlaps;
use crate::problem::Problem;
use crate::shares::Shares;
use crate::status::{Condition, ListenerStatus};

/// The result. The first fields are those of [`super::GatewayOutput`].
#[derive(Debug, Default)]
pub(super) struct Listeners {
    pub(super) entries: Vec<(ListenerKey, ListenerSpec)>,
    pub(super) waiting: BTreeSet<ListenerKey>,
    pub(super) attachable: Attachable,
    pub(super) certificates: BTreeMap<CertificateKey, Arc<Certificate>>,
    pub(super) secrets: BTreeSet<CertificateKey>,
    pub(super) trust_bundles: BTreeSet<TrustBundleKey>,
    pub(super) by_owner: BTreeMap<ListenerOwner, OwnListeners>,
    pub(super) admitted: Admitted,
}

/// Translates the listeners of all `sources`: the Gateway, then its ListenerSets in the order of their precedence. With `all_refused`, none
/// of them is served.
pub(super) fn translate_listeners(
    view: &Index,
    settings: &Settings,
    cache: &mut Certificates,
    gateway: &Gateway,
    sources: &[ListenerSource<'_>],
    all_refused: Option<&Problem>,
    admission: &Admission<'_>,
) -> Listeners {
    let mut validator = Validator {
        view,
        cache,
        secrets: BTreeSet::new(),
        secret_shares: Shares::new(SECRETS_MAX, &gateway.meta.namespace),
        certificates: BTreeMap::new(),
    };
    let specs = sources
        .iter()
        .flat_map(|source| source.listeners.iter().map(move |spec| (source, spec)));
    let mut listeners: Vec<_> = specs
        .map(|(source, spec)| validator.validate(source, spec))
        .collect();
    let Validator {
        secrets,
        certificates,
        ..
    } = validator;
    let mut result = Listeners {
        secrets,
        trust_bundles: add_client_validation(view, gateway, &mut listeners),
        admitted: admission.admit(&mut listeners),
        ..Listeners::default()
    };
    let mut invalid_filters = add_filters(view, settings, &mut listeners);
    let mut overlaps = overlaps(&listeners, &certificates);
    let mut count = ListenerCount::new(&gateway.meta.namespace);
    let mut outcomes = Vec::with_capacity(listeners.len());
    for (at, (listener, conflict)) in listeners.iter().zip(conflicts(&listeners)).enumerate() {
        let is_displaced = listener.is_unentitled || conflict.as_ref().is_some_and(|of| of.is_lost);
        let conflict = conflict.map(|conflict| conflict.problem);
        let generation = listener.source.generation;
        let problem = listener.refused.clone().or_else(|| conflict.clone());
        let problem =
            problem.or_else(|| count.add(listener.spec.port_key(), listener.source.namespace));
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
        let refused = all_refused.or(problem.as_ref());
        let not_served = not_served(listener, refused);
        // After a restart, the last valid version of a Secret is only in the committed state.
        let needs_lost_secret = listener.has_lost_secret && not_served.is_some();
        let waits = refused.is_none() && (!listener.unread.is_empty() || needs_lost_secret);
        let outcome = match listener.protocol {
            _ if is_displaced => Outcome::Displaced,
            Some(protocol) if waits => Outcome::Waiting(protocol),
            Some(protocol) if not_served.is_none() => Outcome::Served(protocol),
            _ => Outcome::Unserved,
        };
        outcomes.push((listener, outcome));
        result.add(listener, not_served, outcome, conditions, &certificates);
        let own = result.by_owner.entry(listener.source.owner.clone());
        let invalid = not_accepted.map(|problem| (listener.spec.name.clone(), problem));
        own.or_default().invalid.extend(invalid);
    }
    result.entries = with_closed(&outcomes, admission.generated_name().is_some());
    result
}

impl Listeners {
    /// Adds a listener. `not_served` is the reason if shards do not serve it.
    fn add(
        &mut self,
        listener: &ValidatedListener<'_>,
        not_served: Option<String>,
        outcome: Outcome,
        conditions: Vec<Condition>,
        certificates: &BTreeMap<CertificateKey, Arc<Certificate>>,
    ) {
        let spec = listener.spec;
        let key = listener.key();
        let waits = matches!(outcome, Outcome::Waiting(_));
        if waits {
            self.waiting.insert(key.clone());
        } else if let Outcome::Served(_) = outcome {
            for key in &listener.certificates {
                let certificate = certificates.get(key).cloned();
                let certificate = certificate.map(|certificate| (key.clone(), certificate));
                self.certificates.extend(certificate);
            }
        }
        let own = self.by_owner.entry(key.owner.clone()).or_default();
        own.statuses.push(ListenerStatus {
            name: spec.name.clone(),
            supported_kinds: listener.route_kinds.clone(),
            attached_routes: 0,
            conditions,
            servable: not_served.is_none(),
            port: spec.port_key(),
        });
        self.attachable.listeners.push(AttachableListener {
            key,
            port: spec.port,
            is_tls: spec.protocol == Protocol::Tls,
            hostname: spec.hostname.clone(),
            route_kinds: listener.route_kinds.clone(),
            namespaces: spec.allowed_namespaces.clone(),
            // Its routes stay too.
            not_served: not_served.filter(|_| !waits),
        });
    }
}
