//! Answers the questions of the planner and the statuses about the committed entries that stay.

use std::collections::{BTreeMap, BTreeSet};

use api::{
    GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, RouteKey, TenantId,
};
use api_snapshot::{GatewayEntry, GatewayEntryKey, RoutingSnapshot};
use operator_index::Index;
use operator_ingress::Served;
use operator_neighbourhood::Model;
use operator_objects::Unread;
use operator_translate::status::{gateway_object, listener_set_object};
use operator_translate::{Changes, Translation};

use super::{LastGood, policies};

type EntryChanges = Vec<(GatewayEntryKey, Option<GatewayEntry>)>;

/// The committed entries that stay because their objects cannot be read.
#[derive(Debug, Clone, Copy)]
pub struct Kept<'a> {
    pub(super) last_good: &'a LastGood,
    pub(super) index: &'a Index,
    pub(super) ingresses: &'a Served,
    pub(super) translation: &'a Translation,
}

impl LastGood {
    /// Gives access to the kept entries, beside the translation of the other objects.
    pub fn beside<'a>(&'a self, model: &'a Model) -> Kept<'a> {
        Kept {
            last_good: self,
            index: &model.index,
            ingresses: &model.ingresses,
            translation: &model.translation,
        }
    }
}

impl<'a> Kept<'a> {
    /// Whether any committed entries stay.
    pub fn keeps_entries(self) -> bool {
        let LastGood {
            gateways,
            entries,
            listeners,
            ..
        } = self.last_good;
        !(gateways.is_empty() && entries.is_empty() && listeners.is_empty())
    }

    /// Whether the committed entries of a Gateway stay because its object cannot be read.
    pub fn keeps_gateway(self, gateway: &GatewayKey) -> bool {
        self.last_good.gateways.contains(gateway)
    }

    /// Whether the committed rules of a route stay, so that no other version of it can be served.
    /// Cost: O(Gateways with kept rules).
    pub fn keeps_route(self, object: &ObjectKey) -> bool {
        RouteKey::of(object).is_some_and(|route| {
            let rules =
                GatewayEntryKey::Rule(route.clone(), 0)..=GatewayEntryKey::Rule(route, u16::MAX);
            self.last_good
                .entries
                .values()
                .any(|entries| entries.range(rules.clone()).next().is_some())
        })
    }

    /// The Gateways, ListenerSets and routes whose committed entries stay. An object can come
    /// several times. Cost: O(kept entries).
    pub fn objects(self) -> impl Iterator<Item = ObjectKey> {
        let last_good = self.last_good;
        let listeners = last_good.listeners.values().flatten();
        let sets = listeners.filter_map(|listener| match &listener.owner {
            ListenerOwner::ListenerSet(set) => Some(listener_set_object(set)),
            ListenerOwner::Gateway => None,
        });
        let entries = last_good.entries.values().flat_map(BTreeMap::keys);
        let routes = entries.filter_map(|key| match key {
            GatewayEntryKey::Rule(route, _) => Some(route.object()),
            _ => None,
        });
        let gateways = last_good.gateways.iter().map(gateway_object);
        gateways.chain(sets).chain(routes)
    }

    /// Whether the committed settings of a tenant stay, because its Tenant cannot be read.
    pub fn keeps_tenant(self, tenant: &TenantId) -> bool {
        let name = match tenant {
            TenantId::Tenant(name) => name,
            TenantId::Namespace(_) => api_pool::DEFAULT_TENANT,
        };
        !self.last_good.gateways.is_empty()
            && self.index.tenant(name).is_none()
            && self
                .last_good
                .unread
                .contains(&Kind::Tenant.object("", name))
    }

    /// Whether objects that the source has not read are served in their last valid version, or
    /// Ingresses wait for them.
    pub fn waits_for_unread(self) -> bool {
        self.index.unread_objects().next().is_some() || self.ingresses.has_waiting()
    }

    /// Whether the translated or the kept entries of a Gateway have a login or a rate limit.
    pub fn needs_secret(self, gateway: &GatewayKey) -> bool {
        self.translation.needs_secret(gateway)
            || self.keeps_gateway(gateway)
            || self
                .entries_of(gateway)
                .any(|(_, entry)| entry.needs_gateway_secret())
    }

    /// The changes for the Gateways whose entries stay: revoked grants, and the restrictions of
    /// policies.
    pub fn changes_of_gateways(
        self,
        committed: &'a RoutingSnapshot,
        unread: &'a Unread,
    ) -> impl Iterator<Item = (&'a GatewayKey, EntryChanges)> {
        let Self {
            last_good,
            index,
            translation,
            ..
        } = self;
        last_good.gateways.iter().map(move |gateway| {
            let revoked = last_good.revocations(committed, index, gateway);
            let mut changes: BTreeMap<_, _> = revoked.into_iter().collect();
            for (key, entry) in
                policies::changes_of_gateway(committed, index, translation, unread, gateway)
            {
                let entry = entry.map(|entry| last_good.permitted(index, &key, entry));
                changes.insert(key, entry);
            }
            (gateway, changes.into_iter().collect())
        })
    }

    /// Number of Gateways and of routes that are served although the objects cannot be read.
    pub fn unreadable_objects(self) -> (usize, usize) {
        let gateways = self
            .index
            .unread_objects()
            .filter(|key| Kind::of(key) == Some(Kind::Gateway));
        let routes = self.index.unread_objects().filter_map(RouteKey::of);
        let routes = routes.filter(|route| self.index.has_route(route));
        let gateways = gateways.filter(|key| {
            self.index
                .gateway(&GatewayKey::new(&key.namespace, &key.name))
                .is_some()
        });
        (
            self.last_good.gateways.len() + gateways.count(),
            self.count_kept_routes() + routes.count(),
        )
    }

    fn count_kept_routes(self) -> usize {
        let rules = self.last_good.entries.values().flat_map(BTreeMap::keys);
        let routes: BTreeSet<_> = rules
            .filter_map(|key| match key {
                GatewayEntryKey::Rule(route, _) => Some(route),
                _ => None,
            })
            .collect();
        routes.len()
    }

    /// Number of a Gateway's routes that cannot be read but are still served, for each listener to
    /// which they are attached.
    pub fn unreadable_routes_of(
        self,
        gateway: &GatewayKey,
    ) -> Option<&'a BTreeMap<ListenerKey, u32>> {
        self.last_good.attached_routes.get(gateway)
    }

    /// Whether entries stay because of an unreadable object, and a change of `object` can end this.
    pub fn keeps_because_of(self, object: &ObjectKey) -> bool {
        let is_of_ingresses = || {
            object.group == api::ingress::GROUP
                || self.ingresses.named_objects().any(|named| named == object)
        };
        self.depends_on(object) || self.ingresses.has_waiting() && is_of_ingresses()
    }

    /// Whether these committed entries depend on an object: if it changes, they must be found
    /// again. Cost: O(kept rules).
    fn depends_on(self, object: &ObjectKey) -> bool {
        if !self.keeps_entries() {
            return false;
        }
        match Kind::of(object) {
            Some(kind) if kind.route().is_some() => self.keeps_route(object),
            Some(Kind::Gateway) => {
                let gateway = GatewayKey::new(&object.namespace, &object.name);
                self.last_good.gateways.contains(&gateway)
            }
            Some(Kind::GatewayClass) => !self.last_good.gateways.is_empty(),
            Some(Kind::ReferenceGrant) => {
                !self.last_good.gateways.is_empty()
                    || self
                        .last_good
                        .unread_grants
                        .has_kind(Kind::ReferenceGrant, &object.namespace)
            }
            Some(Kind::SecurityPolicy | Kind::TrafficPolicy) => {
                !self.last_good.gateways.is_empty()
                    || self
                        .last_good
                        .policy_namespaces
                        .contains(object.namespace.as_str())
            }
            Some(Kind::ListenerSet) => {
                let set = ListenerSetKey::new(&object.namespace, &object.name);
                let owner = ListenerOwner::ListenerSet(set);
                let mut listeners = self.last_good.listeners.values().flatten();
                listeners.any(|listener| listener.owner == owner)
            }
            _ => false,
        }
    }

    /// Gateways with kept rules that refer to Services in a namespace. Cost: O(kept rules).
    pub fn kept_rules_into(self, namespace: &str) -> Vec<GatewayKey> {
        let refers = |entry: &GatewayEntry| {
            let mut backends = entry.backends();
            backends.any(|key| key.namespace == namespace)
        };
        let gateways = self.last_good.entries.iter();
        let gateways = gateways.filter(|(_, rules)| rules.values().any(refers));
        gateways.map(|(key, _)| key.clone()).collect()
    }

    /// The kept rules and policies of a Gateway that can be read.
    pub fn entries_of(
        self,
        gateway: &GatewayKey,
    ) -> impl Iterator<Item = (&'a GatewayEntryKey, &'a GatewayEntry)> + use<'a> {
        self.last_good.entries.get(gateway).into_iter().flatten()
    }

    /// Removes the kept rules of a route in the commit that has its new rules. A new rule could
    /// otherwise uncover an old one.
    pub fn remove_replaced_rules(self, changes: &mut Changes) {
        for (gateway, kept) in &self.last_good.entries {
            let Some(change) = changes.gateways.get_mut(gateway) else {
                continue;
            };
            let changed: BTreeSet<_> = change.ops.iter().map(|(key, _)| key).collect();
            let routes: BTreeSet<_> = changed
                .iter()
                .filter_map(|key| match key {
                    GatewayEntryKey::Rule(route, _) => Some(route),
                    _ => None,
                })
                .collect();
            let replaced = kept.keys().filter(|key| matches!(key, GatewayEntryKey::Rule(route, _) if routes.contains(route) && !changed.contains(key)));
            let removals: Vec<_> = replaced.map(|key| (key.clone(), None)).collect();
            change.ops.extend(removals);
            change.ops.sort_by(|a, b| a.0.cmp(&b.0));
        }
    }
}
