//! Committed listeners that stay as they are, until all their Secrets are read.

use std::collections::{BTreeMap, BTreeSet};

use api::{CertificateKey, GatewayKey, ListenerKey, ListenerOwner, PortKey};
use api_snapshot::config::{ClientSetting, ListenerSpec};
use api_snapshot::{GatewayEntry, GatewayEntryKey, RoutingSnapshot};
use operator_translate::{hostname, permits_certificate};

use super::facts::KeptFacts;
use super::hostnames::{conflict, remove_displaced};
use super::kept::Kept;
use crate::committed::committed_listener;

impl Kept<'_> {
    /// Committed listeners that stay as they are, because a Secret of theirs has not been read yet, or because their ListenerSet cannot be
    /// read. Only certificates to which their owner may still refer stay in use.
    pub fn kept_listeners(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
    ) -> Vec<(ListenerKey, ListenerSpec)> {
        let unreadable = self.last_good.listeners.get(gateway).into_iter().flatten();
        let keys = self
            .translation
            .waiting_listeners(gateway)
            .chain(unreadable);
        keys.filter_map(|key| Some((key.clone(), self.kept_listener(committed, gateway, key)?)))
            .collect()
    }

    /// A shard reads the settings of a port from any of its listeners, so a kept one follows those
    /// that are translated.
    fn kept_listener(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        key: &ListenerKey,
    ) -> Option<ListenerSpec> {
        let mut kept = self.committed_if_kept(committed, gateway, key)?;
        let port = kept.port_key();
        if let Some(other) = self.translation.listener_on(gateway, &key.owner, port) {
            copy_port_settings(other, &mut kept);
        }
        Some(kept)
    }

    fn committed_if_kept(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        key: &ListenerKey,
    ) -> Option<ListenerSpec> {
        if self.translation.is_waiting(gateway, key) {
            let listener = committed_listener(committed, gateway, key)?;
            let has_hostname = |name: &String| {
                self.translation
                    .can_keep_hostname(gateway, &key.owner, name)
            };
            // Translate decides about closed listeners.
            let stays = !listener.is_closed && listener.hostname.as_ref().is_none_or(has_hostname);
            return self
                .with_permitted_certificates(gateway, key, listener)
                .filter(|_| stays);
        }
        let unreadable = self.last_good.listeners.get(gateway)?.get(key)?;
        let listener = committed_listener(committed, gateway, unreadable)?;
        let own = self
            .translation
            .listeners_of(gateway, &ListenerOwner::Gateway);
        if own.iter().any(|(_, own)| conflict(own, &listener)) {
            return None;
        }
        let permitted = self.with_permitted_certificates(gateway, key, listener.clone());
        permitted.or_else(|| self.closed(gateway, listener))
    }

    /// Whether unreadable objects have listeners at the address of a Gateway, which can displace its own.
    pub fn has_kept_hostnames(&self, gateway: &GatewayKey) -> bool {
        !self.kept_beside(gateway).is_empty()
    }

    fn kept_beside(&self, gateway: &GatewayKey) -> &[(GatewayKey, ListenerSpec)] {
        self.last_good
            .hostnames
            .beside(gateway, self.translation.sharing(gateway))
    }

    /// Merges the translated entries of a Gateway with the committed ones that stay, except the listeners on `excluded` ports.
    pub fn add_kept_entries(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        excluded: &BTreeSet<PortKey>,
        entries: &mut BTreeMap<GatewayEntryKey, GatewayEntry>,
    ) {
        remove_displaced(entries, gateway, self.kept_beside(gateway));
        let kept = self.kept_listeners(committed, gateway).into_iter();
        let kept = kept.filter(|(_, listener)| !excluded.contains(&listener.port_key()));
        entries.extend(kept.map(|(key, listener)| {
            (
                GatewayEntryKey::Listener(key),
                GatewayEntry::Listener(listener),
            )
        }));
        self.keep_derived_client_settings(committed, gateway, entries);
        self.last_good.add_to(gateway, self.index, entries);
    }

    /// Replaces the changes of kept listeners by their committed versions.
    pub fn keep_listeners(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        ops: &mut [(GatewayEntryKey, Option<GatewayEntry>)],
    ) {
        for (key, entry) in ops {
            if let GatewayEntryKey::Listener(key) = key
                && let Some(listener) = self.kept_listener(committed, gateway, key)
            {
                *entry = Some(GatewayEntry::Listener(listener));
            }
        }
    }

    /// `None` if the listener loses all its certificates.
    fn with_permitted_certificates(
        &self,
        gateway: &GatewayKey,
        key: &ListenerKey,
        mut listener: ListenerSpec,
    ) -> Option<ListenerSpec> {
        let had_certificates = !listener.certificates.is_empty();
        let permitted = |secret: &CertificateKey| {
            permits_certificate(self.index, gateway, &key.owner, secret)
                || operator_translate::is_platform_certificate(self.index, gateway, secret)
        };
        listener.certificates.retain(permitted);
        (!had_certificates || !listener.certificates.is_empty()).then_some(listener)
    }

    /// The closed form of a committed listener, if another listener would get its clients.
    fn closed(&self, gateway: &GatewayKey, listener: ListenerSpec) -> Option<ListenerSpec> {
        let wider = Vec::from_iter(hostname::wider(listener.hostname.as_deref()?));
        let is_wider = |(_, other): &(ListenerKey, ListenerSpec)| {
            other.port_key() == listener.port_key() && wider.contains(&other.hostname)
        };
        let is_needed = self.translation.generated_name(gateway).is_some()
            || self.translation.listeners(gateway).any(is_wider);
        let protocol = listener.protocol.port_protocol();
        let closed = ListenerSpec::closed(listener.port, protocol, listener.hostname)?;
        is_needed.then_some(ListenerSpec {
            client_settings: listener.client_settings,
            ..closed
        })
    }

    /// While Ingresses wait, their ClientPolicy is missing. The listeners of their successor then keep its committed settings.
    fn keep_derived_client_settings(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        entries: &mut BTreeMap<GatewayEntryKey, GatewayEntry>,
    ) {
        if !self.ingresses.has_waiting() {
            return;
        }
        let is_missing =
            |policy| self.index.is_derived(&policy) && self.index.extension(&policy).is_none();
        for entry in entries {
            if let (GatewayEntryKey::Listener(key), GatewayEntry::Listener(listener)) = entry
                && let Some(old) = committed_listener(committed, gateway, key)
                && old
                    .client_settings
                    .iter()
                    .any(|setting| is_missing(setting.policy.clone()))
            {
                listener.client_settings = old.client_settings;
            }
        }
    }

    /// Facts that entries of [`Kept::kept_listeners`] and of unreadable objects use. Cost: O(Gateways, kept entries).
    pub fn kept_facts(&self, committed: &RoutingSnapshot) -> KeptFacts {
        let mut facts = KeptFacts::default();
        self.last_good.add_facts(committed, &mut facts);
        let unreadable = self.last_good.listeners.keys();
        for gateway in self.translation.waiting_gateways().chain(unreadable) {
            for (_, listener) in self.kept_listeners(committed, gateway) {
                facts.add(&GatewayEntry::Listener(listener));
            }
        }
        facts
    }
}

/// Equal settings keep their positions, so that the entry stays equal too.
fn copy_port_settings(from: &ListenerSpec, to: &mut ListenerSpec) {
    let is_of_port = |setting: &&ClientSetting| setting.field.kind().is_of_port();
    let new = from.client_settings.iter().filter(is_of_port);
    if !new.clone().eq(to.client_settings.iter().filter(is_of_port)) {
        let settings = &mut to.client_settings;
        settings.retain(|setting| !is_of_port(&setting));
        settings.extend(new.cloned());
    }
}
