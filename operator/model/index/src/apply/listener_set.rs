//! ListenerSets. Their references are linked to their Gateway, which is translated together with them.

use std::collections::BTreeSet;

use api::{GatewayKey, ListenerSetKey, ObjectKey};
use operator_objects::spec::{ListenerSet, Rejected};

use super::replace;
use crate::references::{GatewayRefs, gateways_of_set};
use crate::{Dirty, Index, Parent};

impl Index {
    /// Cost: O(listeners of its Gateways).
    pub(super) fn set_listener_set(
        &mut self,
        key: &ListenerSetKey,
        new: Option<ListenerSet>,
        dirty: &mut Dirty,
    ) {
        let object = api::Kind::ListenerSet.object(&key.namespace, &key.name);
        let before = self.listener_sets.get(key).map(AsRef::as_ref);
        if before == new.as_ref() {
            return;
        }
        dirty.policies.extend(self.inherited_policies_of(&object));
        let new_gateway = new.as_ref().and_then(|set| set.gateway.clone());
        let is_moved = before.and_then(|set| set.gateway.as_ref()) != new_gateway.as_ref();
        let gateways = self.gateways_of(key, &object);
        let all: BTreeSet<GatewayKey> = gateways.iter().cloned().chain(new_gateway).collect();
        let refs: Vec<_> = all.iter().map(|of| (of, self.gateway_refs(of))).collect();
        replace(&mut self.listener_sets, key, new);
        let now = self.gateways_of(key, &object);
        let links = &mut self.links.listener_sets_by_gateway;
        links.relink(key, &gateways, &now);
        for (gateway, old) in refs {
            let new = self.gateway_refs(gateway);
            self.links.relink_gateway(gateway, &old, &new);
        }
        if is_moved {
            let parent = Parent::ListenerSet(key.clone());
            let routes = self.links.routes_by_parent.of(&parent);
            dirty.routes.extend(routes.cloned());
        }
        dirty.gateways.extend(all);
    }

    /// Stores or removes a rejection, and marks the Gateways whose ListenerSets have a status because of it.
    pub(super) fn set_rejected_listener_set(
        &mut self,
        object: &ObjectKey,
        rejected: Option<Rejected>,
        dirty: &mut Dirty,
    ) {
        let key = ListenerSetKey::new(&object.namespace, &object.name);
        let before = self.gateways_of(&key, object);
        match rejected {
            Some(rejected) => self.rejected.insert(object.clone(), rejected),
            None => self.rejected.remove(object),
        };
        let now = self.gateways_of(&key, object);
        let links = &mut self.links.listener_sets_by_gateway;
        links.relink(&key, &before, &now);
        dirty.gateways.extend(before.into_iter().chain(now));
    }

    fn gateways_of(&self, key: &ListenerSetKey, object: &ObjectKey) -> BTreeSet<GatewayKey> {
        let set = self.listener_sets.get(key).map(AsRef::as_ref);
        gateways_of_set(set, self.rejected.get(object))
    }

    /// The references of a Gateway and its ListenerSets.
    pub(super) fn gateway_refs(&self, key: &GatewayKey) -> GatewayRefs {
        let sets = self.listener_sets_of(key);
        let sets = sets.filter_map(|set| self.listener_sets.get(set));
        let gateway = self.gateways.get(key).map(AsRef::as_ref);
        GatewayRefs::of(gateway, sets.map(AsRef::as_ref))
    }
}
