//! Updates one Gateway: its entries, its certificates, and the routes that must be translated again.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerKey, ListenerSetKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::Index;

use super::policy_targets::policies_of_gateway;
use super::{EntryChanges, TranslatedGateway, Translation, Update};
use crate::gateway::{GatewayOutput, Taken, translate_gateway};
use crate::listener::SECRETS_MAX;
use crate::quarantine::guarded;
use crate::quota::QuotaObject;
use crate::status::{gateway_object, listener_set_object};

impl Translation {
    pub(super) fn update_gateway(&mut self, view: &Index, key: &GatewayKey, update: &mut Update) {
        update.translated.insert(key.clone());
        update.guests_changed.insert(key.clone());
        update.policies.extend(policies_of_gateway(view, key));
        let mut output = self.translate_gateway(view, key);
        self.record_admission(view, key, output.as_mut(), update);
        let Some(mut output) = output else {
            return self.remove_gateway(view, key, update);
        };
        let (old, rules, with_restrictions, attached, policies, wide_routes) =
            match self.gateways.remove(key) {
                Some(old) => (
                    Some(old.output),
                    old.rules,
                    old.with_restrictions,
                    old.attached,
                    old.policies,
                    old.wide_routes,
                ),
                None => Default::default(),
            };
        let old = old.as_ref();
        if let Some(spec) = &mut output.spec {
            // They depend on the routes, so the end of the update decides about them.
            spec.host_owners = old.and_then(|old| old.spec.as_ref()?.host_owners.clone());
            update.removed.remove(key);
            let changes = update.entries.entry(key.clone()).or_default();
            compare_entries(old, &output, changes);
        } else if old.is_some_and(|old| old.spec.is_some()) {
            update.removed.insert(key.clone());
        }
        if old.map(|old| &old.attachable) != Some(&output.attachable) {
            update.routes.extend(view.routes_of_gateway(key).cloned());
        }
        let old_certificates = old.into_iter().flat_map(|old| old.certificates.keys());
        self.certificates
            .replace(old_certificates, output.certificates.keys());
        for (certificate, value) in &output.certificates {
            self.certificates.set(certificate, value);
        }
        let old_bundles = old.into_iter().flat_map(|old| &old.trust_bundles);
        self.trust_bundles
            .replace(old_bundles, output.trust_bundles.iter());
        if output.secrets.len() >= SECRETS_MAX {
            self.at_secrets_limit.insert(key.clone());
        } else {
            self.at_secrets_limit.remove(key);
        }
        for (listener, count) in &attached {
            // The listener may have been removed from the spec.
            if let Some(status) = output.listener_status(listener) {
                status.attached_routes = *count;
            }
        }
        self.unlisted_ancestors
            .set_condition(key, &mut output.status.conditions);
        if old.map(|old| &old.status) != Some(&output.status) {
            update.statuses.insert(gateway_object(key));
        }
        self.compare_backends(view, key, [old, Some(&output)], update);
        self.compare_listener_sets(key, old, Some(&output), update);
        output.listeners.shrink_to_fit();
        let gateway = TranslatedGateway {
            output,
            rules,
            with_restrictions,
            attached,
            policies,
            wide_routes,
        };
        self.gateways.insert(key.clone(), Box::new(gateway));
        self.attach_listener_policies(view, key, update);
    }

    fn translate_gateway(&mut self, view: &Index, key: &GatewayKey) -> Option<GatewayOutput> {
        let is_admitted = self
            .quotas
            .refresh(view, &QuotaObject::Gateway(key.clone()));
        let taken = Taken {
            quotas: &self.quotas,
            claims: &self.claims,
            unowned_names: &self.unowned_names,
            is_admitted,
        };
        let mut cache = std::mem::take(&mut self.cache);
        let translated = guarded(|| {
            self.maybe_panic(&gateway_object(key));
            translate_gateway(view, key, &self.settings, &mut cache, taken)
        });
        self.cache = cache;
        translated.unwrap_or_else(|message| {
            let gateway = view.gateway(key).map(AsRef::as_ref);
            Some(GatewayOutput::quarantined(view, gateway, message))
        })
    }

    /// Records what a Gateway takes of its quota and of a shared address.
    fn record_admission(
        &mut self,
        view: &Index,
        key: &GatewayKey,
        output: Option<&mut GatewayOutput>,
        update: &mut Update,
    ) {
        let is_served = output.as_ref().is_some_and(|output| output.spec.is_some());
        let admitted = output
            .map(|output| std::mem::take(&mut output.admitted))
            .unwrap_or_default();
        let object = QuotaObject::Gateway(key.clone());
        self.quotas
            .set_admitted(view, &object, is_served.then_some(admitted.listeners));
        self.quotas.set_waiting(view, &object, admitted.wanted);
        let created_at = view.gateway(key).map(|gateway| gateway.meta.created_at);
        let member = (created_at.unwrap_or_default(), key.clone());
        update
            .gateways
            .extend(self.claims.replace(&member, admitted.claims));
    }

    fn remove_gateway(&mut self, view: &Index, key: &GatewayKey, update: &mut Update) {
        self.detach_all_policies(view, key, update);
        let Some(old) = self.gateways.remove(key) else {
            return;
        };
        self.at_secrets_limit.remove(key);
        self.certificates
            .replace(old.output.certificates.keys(), std::iter::empty());
        self.trust_bundles
            .replace(old.output.trust_bundles.iter(), std::iter::empty());
        if old.output.spec.is_some() {
            update.removed.insert(key.clone());
        }
        update.entries.remove(key);
        // A route may have been changed in this update so that it no longer refers to the Gateway. It is still in its rules.
        update.routes.extend(old.rules.into_keys());
        update.routes.extend(view.routes_of_gateway(key).cloned());
        update.statuses.insert(gateway_object(key));
        self.compare_backends(view, key, [Some(&old.output), None], update);
        self.compare_listener_sets(key, Some(&old.output), None, update);
    }

    /// Updates the references to its collector and its authorizers. `versions` are the old and the new output.
    fn compare_backends(
        &mut self,
        view: &Index,
        key: &GatewayKey,
        versions: [Option<&GatewayOutput>; 2],
        update: &mut Update,
    ) {
        let [old, new] =
            versions.map(|output| output.into_iter().flat_map(|output| &output.backends));
        self.backends.replace(old.clone(), new.clone());
        self.mark_backend_policies(view, old.chain(new), update);
        self.compare_telemetry(view, key, versions, update);
    }

    /// Marks the ListenerSets whose status has changed or is gone.
    fn compare_listener_sets(
        &mut self,
        gateway: &GatewayKey,
        old: Option<&GatewayOutput>,
        new: Option<&GatewayOutput>,
        update: &mut Update,
    ) {
        let new = new.map(|new| &new.listener_sets);
        let old = old.map(|old| &old.listener_sets);
        let is_equal = |set: &ListenerSetKey| {
            old.and_then(|old| old.get(set)) == new.and_then(|new| new.get(set))
        };
        let gone = old.into_iter().flat_map(BTreeMap::keys);
        for set in gone.filter(|set| new.is_none_or(|new| !new.contains_key(*set))) {
            // Another Gateway may have it already.
            if self.listener_sets.get(set) == Some(gateway) {
                self.listener_sets.remove(set);
            }
            update.statuses.insert(listener_set_object(set));
        }
        for set in new.into_iter().flat_map(BTreeMap::keys) {
            if !is_equal(set) {
                self.listener_sets.insert(set.clone(), gateway.clone());
                update.statuses.insert(listener_set_object(set));
            }
        }
    }
}

/// Adds the changes of the Gateway's own entry and of its listeners.
fn compare_entries(old: Option<&GatewayOutput>, new: &GatewayOutput, changes: &mut EntryChanges) {
    if old.and_then(|old| old.spec.as_ref()) != new.spec.as_ref() {
        let entry = new.spec.clone().map(GatewayEntry::Gateway);
        changes.insert(GatewayEntryKey::Gateway, entry);
    }
    let none = BTreeSet::new();
    let waited = old.map_or(&none, |old| &old.waiting);
    let old = old.map_or(&[][..], |old| &old.listeners);
    let has_entry = |key: &ListenerKey| new.listeners.iter().any(|(other, _)| other == key);
    // The committed version of a listener that waits is unknown here, so the end of the wait always writes its entry.
    let has_waited = |key: &ListenerKey| waited.contains(key) && !new.waiting.contains(key);
    let ended = old
        .iter()
        .filter(|(key, spec)| spec.is_closed || !new.waiting.contains(key));
    let ended = ended
        .map(|(key, _)| key)
        .chain(waited.difference(&new.waiting));
    for key in ended.filter(|key| !has_entry(key)) {
        changes.insert(GatewayEntryKey::Listener(key.clone()), None);
    }
    for listener in &new.listeners {
        if !old.contains(listener) || has_waited(&listener.0) {
            let (key, spec) = listener.clone();
            let entry = GatewayEntry::Listener(spec);
            changes.insert(GatewayEntryKey::Listener(key), Some(entry));
        }
    }
}
