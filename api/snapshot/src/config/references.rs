//! What entries refer to, and what the rules of all kinds of routes have in common.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

use api::{BackendKey, GatewayKey};

use super::{
    Attachment, BackendTarget, BackendTls, Filter, GatewayEntry, GatewaySpec, PolicyField, RuleSpec,
};
use crate::FactKey;

impl BackendTarget {
    /// The backend; `None` for an invalid reference.
    pub fn key(&self) -> Option<&BackendKey> {
        match self {
            Self::Backend(key) | Self::Tls(key, _) => Some(key),
            Self::Invalid => None,
        }
    }

    /// The TLS settings for connections to the backend; `None` without TLS.
    pub fn tls(&self) -> Option<&BackendTls> {
        match self {
            Self::Tls(_, tls) => Some(tls),
            Self::Backend(_) | Self::Invalid => None,
        }
    }
}

impl super::GatewayEntryKey {
    /// The namespace of a route or a ListenerSet, unless it is that of the Gateway.
    pub fn foreign_namespace(&self, gateway: &GatewayKey) -> Option<&api::Name> {
        let namespace = match self {
            Self::Rule(route, _) => &route.namespace,
            Self::Listener(api::ListenerKey {
                owner: api::ListenerOwner::ListenerSet(set),
                ..
            }) => &set.namespace,
            Self::Gateway | Self::Listener(_) | Self::Policy(..) => return None,
        };
        (*namespace != gateway.namespace).then_some(namespace)
    }
}

impl GatewayEntry {
    /// The facts that a shard needs for this entry of a Gateway, in no particular order. A fact can occur several times.
    pub fn facts(&self, gateway: &GatewayKey) -> Vec<FactKey> {
        let mut facts = self.shared_facts();
        if let Self::Listener(listener) = self {
            let ports = listener.bound_ports();
            facts.extend(ports.map(|port| FactKey::Binding(gateway.clone(), port)));
            if listener.http3_port().is_some() {
                // A shard must end these connections while it still gets their packets.
                facts.push(FactKey::Placement(gateway.clone()));
            }
        }
        if self.needs_gateway_secret() {
            // The shards of a Gateway find each other with the last two.
            let own = [FactKey::GatewaySecret, FactKey::Placement].map(|key| key(gateway.clone()));
            facts.extend(own.into_iter().chain([FactKey::Peers]));
        }
        facts
    }

    /// Whether it is a policy that needs the secret of its Gateway.
    pub fn needs_gateway_secret(&self) -> bool {
        self.policy_fields()
            .iter()
            .any(PolicyField::needs_gateway_secret)
    }

    /// The fields of a policy; none for other entries.
    pub fn policy_fields(&self) -> &[PolicyField] {
        match self {
            Self::Policy(policy) => &policy.fields,
            Self::Gateway(_) | Self::Listener(_) | Self::Rule(_) | Self::StreamRule(_) => &[],
        }
    }

    /// As [`GatewayEntry::facts`], but only those to which the entries of other Gateways can refer, too.
    pub fn shared_facts(&self) -> Vec<FactKey> {
        let mut facts = Vec::new();
        if let Self::Gateway(gateway) = self {
            facts.push(FactKey::Tenant(gateway.tenant.clone()));
        }
        if let Self::Listener(listener) = self {
            let certificates = listener.certificates.iter().cloned();
            facts.extend(certificates.map(FactKey::Certificate));
            let validation = listener.client_validation.iter();
            let trust = validation.flat_map(|of| &of.trust).cloned();
            facts.extend(trust.map(FactKey::TrustBundle));
        }
        let data = self.policy_fields().iter().flat_map(PolicyField::data);
        facts.extend(data.cloned().map(FactKey::PolicyData));
        for target in self.targets() {
            facts.extend(target.key().cloned().map(FactKey::Backend));
            let Some(tls) = target.tls() else { continue };
            let trust = tls.trust.bundles().iter().cloned();
            facts.extend(trust.map(FactKey::TrustBundle));
            facts.extend(tls.client_certificate.clone().map(FactKey::Certificate));
        }
        facts
    }

    /// The references of a rule, a listener or a policy to backends, or that of a Gateway to its collector; none for other entries.
    pub fn targets(&self) -> impl Iterator<Item = &BackendTarget> {
        let (requests, connections, filters, collector) = match self {
            Self::Gateway(gateway) => (None, &[][..], &[][..], gateway.collector()),
            Self::Listener(listener) => (None, &[][..], listener.filters.as_slice(), None),
            Self::Rule(rule) => (Some(rule), &[][..], &[][..], None),
            Self::StreamRule(rule) => (None, rule.backends.as_slice(), &[][..], None),
            Self::Policy(_) => (None, &[][..], &[][..], None),
        };
        let requests = requests.into_iter().flat_map(RuleSpec::targets);
        requests
            .chain(connections.iter().map(|of| &of.target))
            .chain(collector)
            .chain(filters.iter().filter_map(Filter::target))
            .chain(self.policy_fields().iter().flat_map(PolicyField::targets))
    }

    /// The backends to which a rule refers; none for other entries. A backend can occur several times.
    pub fn backends(&self) -> impl Iterator<Item = &BackendKey> {
        self.targets().filter_map(BackendTarget::key)
    }

    /// Calls `change` for the target of each reference of a rule to a backend.
    pub fn change_targets(&mut self, change: impl FnMut(&mut BackendTarget)) {
        match self {
            Self::Rule(rule) => rule.change_targets(change),
            Self::StreamRule(rule) => {
                let targets = rule.backends.iter_mut().map(|backend| &mut backend.target);
                targets.for_each(change);
            }
            Self::Gateway(_) | Self::Listener(_) | Self::Policy(_) => {}
        }
    }

    /// The listeners and hosts of a rule; empty for other entries.
    pub fn attachments(&self) -> &[Attachment] {
        match self {
            Self::Rule(rule) => &rule.attachments,
            Self::StreamRule(rule) => &rule.attachments,
            Self::Gateway(_) | Self::Listener(_) | Self::Policy(_) => &[],
        }
    }

    /// Replaces the listeners and hosts of a rule.
    pub fn attach(&mut self, attachments: Vec<Attachment>) {
        match self {
            Self::Rule(rule) => rule.attachments = attachments,
            Self::StreamRule(rule) => rule.attachments = attachments,
            Self::Gateway(_) | Self::Listener(_) | Self::Policy(_) => {}
        }
    }
}

impl GatewaySpec {
    /// The backend that gets its spans.
    pub fn collector(&self) -> Option<&BackendTarget> {
        self.tracing.as_ref()?.collector.as_ref()
    }
}

impl RuleSpec {
    /// The references of backendRefs and of filters.
    fn targets(&self) -> impl Iterator<Item = &BackendTarget> {
        let of_backends = self.backends.iter().flat_map(|backend| &backend.filters);
        let filters = self.filters.iter().chain(of_backends);
        let targets = self.backends.iter().map(|backend| &backend.target);
        targets.chain(filters.filter_map(Filter::target))
    }

    fn change_targets(&mut self, mut change: impl FnMut(&mut BackendTarget)) {
        let mut filters: Vec<&mut Filter> = self.filters.iter_mut().collect();
        for backend in &mut self.backends {
            change(&mut backend.target);
            filters.extend(&mut backend.filters);
        }
        let targets = filters.into_iter().filter_map(Filter::target_mut);
        targets.for_each(change);
    }
}

impl Filter {
    /// The backend to which the filter refers.
    pub fn target(&self) -> Option<&BackendTarget> {
        match self {
            Self::Mirror(mirror) => Some(&mirror.target),
            Self::ExternalAuth(auth) => Some(&auth.target),
            Self::RequestHeaders(_)
            | Self::ResponseHeaders(_)
            | Self::Redirect(_)
            | Self::Rewrite(_)
            | Self::Fail(_)
            | Self::Cors(_)
            | Self::SessionPersistence(_)
            | Self::BodyMatch(_)
            | Self::BodyLimit(_)
            | Self::DirectResponse(_)
            | Self::PathRewrite { .. }
            | Self::WhileAsleep { .. }
            | Self::Actions(_) => None,
        }
    }

    /// As [`Filter::target`].
    pub fn target_mut(&mut self) -> Option<&mut BackendTarget> {
        match self {
            Self::Mirror(mirror) => Some(&mut mirror.target),
            Self::ExternalAuth(auth) => Some(&mut auth.target),
            Self::RequestHeaders(_)
            | Self::ResponseHeaders(_)
            | Self::Redirect(_)
            | Self::Rewrite(_)
            | Self::Fail(_)
            | Self::Cors(_)
            | Self::SessionPersistence(_)
            | Self::BodyMatch(_)
            | Self::BodyLimit(_)
            | Self::DirectResponse(_)
            | Self::PathRewrite { .. }
            | Self::WhileAsleep { .. }
            | Self::Actions(_) => None,
        }
    }
}
