//! From the committed state to all objects at once: at the start of a leadership, and after the committed state differed from
//! the planner's copy.

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey, RouteKey};
use api_snapshot::{Fact, FactKey, RoutingSnapshot, view};
use operator_objects::Unread;
use operator_translate::status::{class_object, gateway_object, listener_set_object};
use operator_versions::{Input, Update};

use crate::plan::{Change, Plan};
use crate::planner::Planner;
use crate::{delta, shard_zones};

impl Planner {
    /// Plans the difference between all objects and the committed state. Objects that are rejected or unread stay as they are
    /// committed. Cost: O(committed entries).
    pub fn reconcile(&mut self, committed: &RoutingSnapshot, unread: &Unread) -> Change {
        let adopted = std::mem::take(&mut self.is_restored).then(|| self.adopted.clone());
        let input = match &adopted {
            Some(adopted) => Input::TakeOver { unread, adopted },
            None => Input::Reconcile(unread),
        };
        self.apply(committed, input).unwrap_or_default()
    }

    /// Plans all entries and facts, and lists all Gateways and statuses in the update.
    pub(crate) fn plan_all(
        &mut self,
        committed: &RoutingSnapshot,
        unread: &Unread,
        update: &mut Update,
    ) -> Plan {
        self.sync_additional_pools();
        let mut plan = Plan::default();
        let gateways: BTreeSet<GatewayKey> =
            self.versions.translation().gateways().cloned().collect();
        // The last leader may have stopped between the removal of a Gateway and that of its facts.
        let known = committed
            .gateways()
            .map(|(key, _)| key)
            .chain(self.allocator.gateways());
        let gone: BTreeSet<GatewayKey> = known
            .filter(|key| !gateways.contains(*key) && !self.versions.kept().keeps_gateway(key))
            .filter(|key| !key.is_part())
            .cloned()
            .collect();
        for gateway in &gone {
            self.remove_gateway(committed, gateway, &mut plan);
        }
        for gateway in &gateways {
            self.place(committed, gateway, &mut plan);
            self.put_all_entries(committed, gateway, &mut plan);
            self.sync_secret(committed, gateway, &mut plan);
        }
        for (gateway, ops) in self.versions.kept().changes_of_gateways(committed, unread) {
            plan.delta
                .gateways
                .extend(delta::gateway_delta(committed, gateway, ops));
        }
        self.tenancy.settings_changed = true;
        self.mark_parents(committed);
        self.put_tenants(committed, &mut plan);
        self.release_unplanned_parts(committed, &mut plan);
        self.shard_zones.mark_all(self.versions.translation());
        for (key, backend) in self.versions.translation().backends() {
            let fact = self.shard_zones.fact(committed, key, Some(backend));
            plan.put_or_release(committed, FactKey::Backend(key.clone()), fact);
        }
        for (key, certificate) in self.versions.translation().certificates() {
            let fact = Fact::Certificate(certificate.clone());
            plan.put(committed, &FactKey::Certificate(key.clone()), &fact);
        }
        for (key, bundle) in self.versions.translation().trust_bundles() {
            let fact = Fact::TrustBundle(bundle.clone());
            plan.put(committed, &FactKey::TrustBundle(key.clone()), &fact);
        }
        for (key, data) in self.versions.translation().policy_data() {
            let fact = Fact::PolicyData(data.clone());
            plan.put(committed, &FactKey::PolicyData(key.clone()), &fact);
        }
        for (name, reservation) in self.translation().reservations().iter() {
            plan.put(
                committed,
                &FactKey::ReservedName(name.clone()),
                &Fact::ReservedName(reservation.clone()),
            );
        }
        // Facts that lost their last reference while another replica led, or none.
        let kept = self.versions.kept().kept_facts(committed);
        let facts = view::facts(committed.facts());
        shard_zones::remove_from_kept_facts(committed, self.translation(), &facts, &mut plan);
        let facts = facts.into_iter().map(|(key, _)| key);
        plan.unreferenced
            .extend(facts.filter(|key| !self.is_referenced(key, &kept)));
        // All objects, because a follower writes no statuses.
        update.changes.statuses.extend(self.objects_with_status());
        update.changes.translated_gateways = gateways;
        plan
    }

    /// Every object that may have a status.
    fn objects_with_status(&self) -> impl Iterator<Item = ObjectKey> {
        let gateways = self
            .versions
            .index()
            .gateways()
            .map(|(key, _)| gateway_object(key));
        let routes = self.versions.index().routes().map(|(key, _)| key.object());
        let classes = self
            .versions
            .index()
            .classes()
            .map(|(name, _)| class_object(name));
        let sets = self.versions.index().listener_sets();
        let sets = sets.map(|(key, _)| listener_set_object(key));
        // The index has no other trace of a BackendPolicy or an Ingress that was never valid.
        let rejected = self
            .versions
            .index()
            .rejections()
            .map(|rejected| &rejected.key);
        let policies = rejected
            .filter(|key| matches!(Kind::of(key), Some(Kind::BackendPolicy | Kind::Ingress)))
            .cloned();
        let others = sets
            .chain(policies)
            .chain(self.versions.index().ingresses(None).cloned())
            .chain(self.versions.index().policies().cloned())
            .chain(self.tenant_objects());
        classes.chain(gateways).chain(others).chain(routes)
    }

    /// Every route with each Gateway that serves it.
    pub fn served_routes(&self) -> impl Iterator<Item = (&RouteKey, &GatewayKey)> {
        self.versions.index().routes().flat_map(|(route, _)| {
            let status = self.versions.translation().route_status(route).into_iter();
            let parents = status.flat_map(|status| &status.parents);
            let parents = parents.filter(|parent| parent.served);
            parents.map(move |parent| (route, &parent.gateway))
        })
    }
}
