//! `spec.tls.frontend` of a Gateway: how the certificates of clients are validated on each port.

use std::collections::{BTreeMap, BTreeSet};

use api::condition::Reason;
use api::{Kind, ListenerOwner, TrustBundleKey};
use api_snapshot::config::{ClientValidation, ListenerProtocol};
use operator_index::Index;
use operator_objects::spec::Gateway;

use crate::grants::RefFrom;
use crate::listener::ValidatedListener;
use crate::problem::{Problem, join_problems};
use crate::trust::resolve_trust;

/// Adds the validation of clients to all listeners that terminate TLS, also those of ListenerSets and for TLSRoutes: a client must not avoid it by
/// choosing another host of the port. Returns the objects with the trusted certificates.
///
/// Source: gateway-api v1 `FrontendTLSConfig`, `FrontendTLSValidation`.
pub(super) fn add_client_validation(
    view: &Index,
    gateway: &Gateway,
    listeners: &mut [ValidatedListener<'_>],
) -> BTreeSet<TrustBundleKey> {
    let from = RefFrom::new(Kind::Gateway, &gateway.meta);
    let mut ports = BTreeMap::new();
    for listener in listeners {
        let is_terminated = listener
            .protocol
            .is_some_and(ListenerProtocol::terminates_tls);
        let port = listener.spec.port;
        let Some((validation, at)) = gateway.tls.validation(port).filter(|_| is_terminated) else {
            continue;
        };
        let trust = ports.entry(port).or_insert_with(|| {
            let invalid_kind = Reason::InvalidCACertificateKind;
            resolve_trust(view, from, &validation.ca_refs, &at, invalid_kind)
        });
        let is_own = listener.source.owner == ListenerOwner::Gateway;
        // The owner of a ListenerSet must not see the names of the Gateway's objects.
        let visible = |problem: &Problem| match is_own {
            true => problem.clone(),
            false => {
                let message =
                    "spec.tls.frontend of the Gateway has unresolved references; see its status";
                Problem::new(problem.reason, message)
            }
        };
        listener.unread.extend(trust.unread.iter().map(visible));
        if is_own {
            listener.partial.clone_from(&trust.partial);
        }
        let problems: Vec<Problem> = trust.problems.iter().map(visible).collect();
        if !trust.can_trust && listener.refused.is_none() {
            let problems = join_problems(&problems);
            let message = format!("no certificate of a client can be valid: {problems}");
            let problem = Problem::new(Reason::NoValidCACertificate, message);
            listener.refused = Some(problem);
        }
        // First, because a condition has the reason of the first problem.
        listener.unresolved.splice(0..0, problems);
        listener.client_validation = Some(ClientValidation {
            trust: trust.bundles.clone(),
            required: !validation.allows_insecure,
        });
    }
    let bundles = ports.into_values().flat_map(|trust| trust.bundles);
    bundles.collect()
}
