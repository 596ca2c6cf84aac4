//! Updates one Gateway without its ListenerSets, and marks the objects that must be translated because of it.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerOwner};
use api_compact::SortedMap;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::{Index, Parent};

use super::listener_groups::set_attached_routes;
use super::listener_sets::ListenerSets;
use super::policy_entries::GatewayPolicies;
use super::tenants::ServedOverride;
use super::{TranslatedGateway, Translation, Update};
use crate::gateway::{GatewayOutput, ListenerGroup, translate_gateway};
use crate::quarantine::guarded;
use crate::quota::QuotaObject;
use crate::siblings::{Rank, Siblings};
use crate::status::gateway_object;

const OWN: &ListenerOwner = &ListenerOwner::Gateway;

impl Translation {
    pub(super) fn update_gateway(&mut self, view: &Index, key: &GatewayKey, update: &mut Update) {
        update.translated.insert(key.clone());
        update.guests_changed.insert(key.clone());
        update
            .policies
            .extend(view.inherited_policies_of(&gateway_object(key)));
        let parent = Parent::Gateway(key.clone());
        let held = self.unowned_names.offer(view, &self.settings, &parent);
        let mut output = self.translate_gateway(view, key);
        let group = output.as_ref().map(|output| &output.group);
        if self.fit_certificates(view, &parent, Some(key), group) {
            output = self.translate_gateway(view, key);
            self.cache.without_room.clear();
        }
        let is_served = output.as_ref().is_some_and(|output| output.spec.is_some());
        let admitted = output
            .as_mut()
            .map(|output| std::mem::take(&mut output.group.admitted))
            .unwrap_or_default();
        update.mark_parents(
            view,
            self.unowned_names.confirm(
                view,
                &parent,
                &held,
                &admitted.hostnames,
                admitted.wanted.is_empty(),
            ),
        );
        let claims = self.record_quota(
            view,
            &QuotaObject::Gateway(key.clone()),
            is_served,
            admitted,
        );
        self.record_claims(view, key, OWN, claims, update);
        let Some(mut output) = output else {
            return self.remove_gateway(view, key, update);
        };
        if let Some(old) = self.gateways.get(key) {
            set_attached_routes(&old.attached, OWN, &mut output.status.listeners);
            old.sets.set_counts(&mut output.status);
            if let (Some(spec), Some(old)) = (&mut output.spec, &old.output.spec) {
                // They depend on the routes, so the end of the update decides about them.
                spec.host_owners.clone_from(&old.host_owners);
            }
        }
        self.unlisted_ancestors
            .set_condition(key, &mut output.status.conditions);
        self.compare_gateway(view, key, &output, update);
        let config_map = self.config_map(key);
        self.named_objects_changed |= config_map != output.config_map.as_ref();
        let new = std::mem::take(&mut output.group);
        let old = match self.gateways.get_mut(key) {
            Some(gateway) => std::mem::replace(&mut gateway.output, output).group,
            None => {
                self.gateways
                    .insert(key.clone(), Box::new(TranslatedGateway::new(output)));
                ListenerGroup::default()
            }
        };
        self.update_secret_refs(&old, &new);
        self.apply_group_change(view, key, OWN, old, &new, update);
        if let Some(gateway) = self.gateways.get_mut(key) {
            gateway.output.group = new;
        }
        self.attach_listener_policies(view, key, OWN, update);
    }

    fn translate_gateway(&mut self, view: &Index, key: &GatewayKey) -> Option<GatewayOutput> {
        let is_admitted = self
            .quotas
            .refresh(view, &QuotaObject::Gateway(key.clone()));
        let mut served = match &self.committed_gateways {
            Some(committed) => committed.get(key).cloned(),
            None => self.served_as(key),
        };
        match (served.as_mut(), self.served_overrides.remove(key)) {
            (Some(served), Some(ServedOverride::ReturnTo(pool))) => served.pool = Some(pool),
            (Some(_), Some(ServedOverride::NeverServed)) => served = None,
            (None, _) | (_, None) => {}
        }
        let mut cache = std::mem::take(&mut self.cache);
        let none = ListenerSets::default();
        let sets = self
            .gateways
            .get(key)
            .map_or(&none, |gateway| &gateway.sets);
        let index = view.listener_sets_of(key).next().map(|_| &sets.siblings);
        let siblings = Siblings::new(index, Rank::of(view, Parent::Gateway(key.clone())));
        let translated = guarded(|| {
            self.maybe_panic(&gateway_object(key));
            translate_gateway(
                self.parent_context(view, key, is_admitted),
                served.as_ref(),
                sets.accepted,
                &mut cache,
                siblings,
            )
        });
        self.cache = cache;
        translated.unwrap_or_else(|message| {
            let gateway = view.gateway(key).map(AsRef::as_ref);
            Some(GatewayOutput::quarantined(view, gateway, message))
        })
    }

    /// Notes the effects of a new output, apart from those of its listeners.
    fn compare_gateway(
        &self,
        view: &Index,
        key: &GatewayKey,
        new: &GatewayOutput,
        update: &mut Update,
    ) {
        let old = self.gateways.get(key).map(|old| &old.output);
        match (old.and_then(|old| old.spec.as_ref()), &new.spec) {
            (old, Some(spec)) if old != Some(spec) => {
                update.removed.remove(key);
                let changes = update.entries.entry(key.clone()).or_default();
                changes.insert(
                    GatewayEntryKey::Gateway,
                    Some(GatewayEntry::Gateway(spec.clone())),
                );
            }
            (Some(_), None) => _ = update.removed.insert(key.clone()),
            _ => {}
        }
        // A new Gateway with invalid settings stays from its second translation on, which is no change.
        let has_other_permission = |old: &GatewayOutput| {
            old.stays != new.stays && (old.stays || old.infrastructure.is_some())
        };
        if new.pool.is_some()
            && old.is_some_and(|old| old.pool != new.pool || has_other_permission(old))
        {
            update.pools.insert(key.clone());
            update.mark_listener_sets(view, key);
        }
        if old.map(|old| &old.attachable) != Some(&new.attachable) {
            update.routes.extend(view.routes_of_gateway(key).cloned());
        }
        if old.map(|old| &old.acceptance) != Some(&new.acceptance) {
            update.mark_listener_sets(view, key);
        }
        // `Programmed` reports a move to another pool.
        if old.map(|old| (&old.status, &old.pool)) != Some((&new.status, &new.pool)) {
            update.statuses.insert(gateway_object(key));
        }
        self.compare_telemetry(view, key, [old, Some(new)], update);
    }

    fn remove_gateway(&mut self, view: &Index, key: &GatewayKey, update: &mut Update) {
        self.detach_all_policies(view, key, update);
        let Some(old) = self.gateways.remove(key) else {
            return;
        };
        self.forget_contents(view, key, &old, update);
        if old.output.spec.is_some() {
            update.removed.insert(key.clone());
        }
        update.entries.remove(key);
        // A route may have been changed in this update so that it no longer refers to the Gateway. It is still in its rules.
        update.routes.extend(old.rules.into_keys());
        update.routes.extend(view.routes_of_gateway(key).cloned());
        update.statuses.insert(gateway_object(key));
        self.compare_telemetry(view, key, [Some(&old.output), None], update);
        let none = ListenerGroup::default();
        self.named_objects_changed |= old.output.config_map.is_some();
        self.update_secret_refs(&old.output.group, &none);
        self.apply_group_change(view, key, OWN, old.output.group, &none, update);
        for (set, output) in old.sets.outputs {
            let parent = Parent::ListenerSet(set);
            self.update_secret_refs(&output.group, &none);
            self.apply_group_change(view, key, &parent.owner(), output.group, &none, update);
            update.statuses.insert(parent.object());
            update.mark_parents(view, [parent]);
        }
    }
}

impl TranslatedGateway {
    fn new(output: GatewayOutput) -> Self {
        Self {
            output,
            sets: ListenerSets::default(),
            rules: SortedMap::new(),
            with_restrictions: BTreeSet::new(),
            attached: SortedMap::new(),
            policies: GatewayPolicies::default(),
            wide_routes: BTreeMap::new(),
        }
    }
}
