//! What the updates of Gateways and ListenerSets share: the effects of replacing the listeners of one object.

mod read;

use std::collections::BTreeSet;

use api::{GatewayKey, ListenerKey, ListenerOwner};
use api_compact::SortedMap;
use api_snapshot::config::ListenerSpec;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::{Index, Parent};

use super::{EntryChanges, Translation, Update};
use crate::gateway::{Admitted, ListenerGroup, ParentContext, Taken};
use crate::listener::SECRETS_MAX;
use crate::quota::QuotaObject;
use crate::shared_address::{Claim, Claimant};
use crate::status::ListenerStatus;

/// The fields of a [`ListenerGroup`] that determine its committed entries.
pub(super) struct FormerListeners {
    entries: Vec<(ListenerKey, ListenerSpec)>,
    waiting: BTreeSet<ListenerKey>,
}

impl Translation {
    pub(super) fn parent_context<'a>(
        &'a self,
        view: &'a Index,
        gateway: &'a GatewayKey,
        is_admitted: bool,
    ) -> ParentContext<'a> {
        let taken = Taken {
            quotas: &self.quotas,
            claims: &self.claims,
            unowned_names: &self.unowned_names,
            is_admitted,
        };
        ParentContext {
            view,
            settings: &self.settings,
            gateway,
            taken,
        }
    }

    /// Records what an object takes of its quota. Returns what it takes of a shared address.
    pub(super) fn record_quota(
        &mut self,
        view: &Index,
        object: &QuotaObject,
        is_counted: bool,
        admitted: Admitted,
    ) -> BTreeSet<Claim> {
        self.quotas
            .set_admitted(view, object, is_counted.then_some(admitted.listeners));
        self.quotas.set_waiting(view, object, admitted.wanted);
        admitted.claims
    }

    pub(super) fn record_claims(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        owner: &ListenerOwner,
        claims: BTreeSet<Claim>,
        update: &mut Update,
    ) {
        let created_at = view.gateway(gateway).map(|gateway| gateway.meta.created_at);
        let claimant = Claimant {
            created_at: created_at.unwrap_or_default(),
            gateway: gateway.clone(),
            owner: owner.clone(),
        };
        if let Some(effects) = update.effects_on(gateway) {
            let names = self.claims.of(&claimant.part()).chain(&claims);
            effects.claims.extend(names.cloned());
        }
        let rivals = self.claims.replace(&claimant, claims);
        update.mark_parents(
            view,
            rivals
                .iter()
                .map(|(gateway, owner)| Parent::of_owner(gateway, owner)),
        );
    }

    /// Updates the references to facts, and marks the siblings and routes that depend on the difference.
    pub(super) fn apply_group_change(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        owner: &ListenerOwner,
        old: ListenerGroup,
        new: &ListenerGroup,
        update: &mut Update,
    ) {
        if let Some(translated) = self.gateways.get_mut(gateway) {
            let outdated = translated
                .sets
                .siblings
                .replace(old.record.as_deref(), new.record.as_deref());
            update.parents.extend(outdated);
        }
        if old.attachable != new.attachable {
            if let Some(effects) = update.effects_on(gateway) {
                effects.parents.insert(owner.clone());
            }
            update.routes.extend(
                view.routes_of_parent(&Parent::of_owner(gateway, owner))
                    .cloned(),
            );
        }
        if old.wide().chain(new.wide()).next().is_some() {
            update.guests_changed.insert(gateway.clone());
        }
        self.certificates
            .replace(old.certificates.keys(), new.certificates.keys());
        for (certificate, value) in &new.certificates {
            self.certificates.set(certificate, value);
        }
        self.trust_bundles
            .replace(old.trust_bundles.iter(), new.trust_bundles.iter());
        self.backends
            .replace(old.backends.iter(), new.backends.iter());
        self.mark_backend_policies(view, old.backends.iter().chain(&new.backends), update);
        let key = (gateway.clone(), owner.clone());
        match new.secrets.len() >= SECRETS_MAX {
            true => self.at_secrets_limit.insert(key.clone()),
            false => self.at_secrets_limit.remove(&key),
        };
        update
            .former_listeners
            .entry(key)
            .or_insert(FormerListeners {
                entries: old.entries,
                waiting: old.waiting,
            });
    }

    /// Adds the changed listeners of all translated objects to the update.
    pub(super) fn compare_listeners(&self, update: &mut Update) {
        let none = ListenerGroup::default();
        for ((key, owner), old) in std::mem::take(&mut update.former_listeners) {
            if let Some(gateway) = self
                .gateways
                .get(&key)
                .filter(|of| of.output.spec.is_some())
            {
                compare_entries(
                    &old,
                    gateway.group(&owner).unwrap_or(&none),
                    update.entries.entry(key).or_default(),
                );
            }
        }
    }
}

pub(super) fn set_attached_routes(
    counts: &SortedMap<ListenerKey, u32>,
    owner: &ListenerOwner,
    listeners: &mut [ListenerStatus],
) {
    for listener in listeners {
        let key = ListenerKey {
            owner: owner.clone(),
            name: listener.name.clone(),
        };
        listener.attached_routes = counts.get(&key).copied().unwrap_or(0);
    }
}

fn compare_entries(old: &FormerListeners, new: &ListenerGroup, changes: &mut EntryChanges) {
    let has_entry = |key: &ListenerKey| new.entries.iter().any(|(other, _)| other == key);
    // The committed version of a listener that waits is unknown here, so the end of the wait always writes its entry.
    let has_waited = |key: &ListenerKey| old.waiting.contains(key) && !new.waiting.contains(key);
    let ended = old
        .entries
        .iter()
        .filter(|(key, spec)| spec.is_closed || !new.waiting.contains(key));
    let ended = ended
        .map(|(key, _)| key)
        .chain(old.waiting.difference(&new.waiting));
    for key in ended.filter(|key| !has_entry(key)) {
        changes.insert(GatewayEntryKey::Listener(key.clone()), None);
    }
    for listener in &new.entries {
        if !old.entries.contains(listener) || has_waited(&listener.0) {
            let (key, spec) = listener.clone();
            changes.insert(
                GatewayEntryKey::Listener(key),
                Some(GatewayEntry::Listener(spec)),
            );
        }
    }
}
