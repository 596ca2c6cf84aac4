//! From the committed state to all objects at once: at the start of a leadership, and after the committed state differed from
//! the planner's copy.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ListenerKey, ObjectKey, RouteKey};
use api_snapshot::{Fact, FactKey, Level, RoutingSnapshot, view};
use operator_objects::Unread;
use operator_translate::status::{class_object, gateway_object, listener_set_object};

use crate::held_hostnames::HeldHostnames;
use crate::holds::Occasion;
use crate::last_good::LastGood;
use crate::plan::{Change, Plan, Translated};
use crate::planner::Planner;
use crate::{delta, kept_policies};

impl Planner {
    /// Plans the difference between all objects and the committed state. Committed entries of objects that are rejected or unread
    /// stay. `all` is from [`Planner::translate_all`]. Cost: O(committed entries).
    pub fn reconcile(
        &mut self,
        committed: &RoutingSnapshot,
        unread: &Unread,
        mut all: Translated,
    ) -> Change {
        self.find_kept_entries(committed, unread);
        if !self
            .review(committed, &mut all, Occasion::Reconciliation)
            .is_empty()
        {
            self.find_kept_entries(committed, unread);
        }
        let mut plan = Plan::default();
        let gateways: BTreeSet<GatewayKey> = self.translation.gateways().cloned().collect();
        plan.delta.specs = self.specs.take_all(committed);
        // The last leader may have stopped between the removal of a Gateway and that of its facts.
        let known = committed
            .gateways()
            .map(|(key, _)| key)
            .chain(self.allocator.gateways());
        let gone: BTreeSet<GatewayKey> = known
            .filter(|key| !gateways.contains(*key) && !self.last_good.has_gateway(key))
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
        let platform = self.translation.settings().platform_namespace();
        for gateway in self.last_good.gateways() {
            let mut ops = self.last_good.revocations(committed, &self.index, gateway);
            ops.extend(kept_policies::changes_of_gateway(
                committed,
                &self.index,
                unread,
                platform,
                gateway,
            ));
            plan.delta
                .gateways
                .extend(delta::gateway_delta(committed, gateway, ops));
        }
        self.tenancy.settings_changed = true;
        self.put_tenants(committed, &mut plan);
        for (key, backend) in self.translation.backends() {
            let fact = Fact::Backend(backend.clone());
            plan.put(committed, &FactKey::Backend(key.clone()), &fact);
        }
        for (key, certificate) in self.translation.certificates() {
            let fact = Fact::Certificate(certificate.clone());
            plan.put(committed, &FactKey::Certificate(key.clone()), &fact);
        }
        for (key, bundle) in self.translation.trust_bundles() {
            let fact = Fact::TrustBundle(bundle.clone());
            plan.put(committed, &FactKey::TrustBundle(key.clone()), &fact);
        }
        for (key, data) in self.translation.policy_data() {
            let fact = Fact::PolicyData(data.clone());
            plan.put(committed, &FactKey::PolicyData(key.clone()), &fact);
        }
        self.remove_deleted_fallbacks(unread);
        let fallbacks = self.index.fallbacks().map(|(route, _)| route.clone());
        let mut fallbacks: BTreeSet<RouteKey> = fallbacks.collect();
        // Facts that lost their last reference while another replica led, or none.
        let kept = self.kept_facts(committed);
        for (key, _) in view::facts(committed.facts()) {
            if let FactKey::Fallback(route) = key {
                fallbacks.insert(route);
            } else if !self.is_referenced(&key, &kept) {
                plan.unreferenced.insert(key);
            }
        }
        for route in &fallbacks {
            self.sync_fallback(committed, route, &mut plan);
        }
        // All objects, because a follower writes no statuses.
        let mut statuses = all.changes.statuses;
        statuses.extend(self.objects_with_status());
        self.with_hold_changes(
            committed,
            Change {
                plan,
                statuses,
                gateways,
                released: Vec::new(),
            },
        )
    }

    fn find_kept_entries(&mut self, committed: &RoutingSnapshot, unread: &Unread) {
        self.last_good = LastGood::of(
            committed,
            &self.translation,
            &self.index,
            unread,
            &self.ingresses.waiting(),
        );
        if committed.level() >= Level::SPECS {
            self.last_good
                .limit_unread_grants(self.specs.unread_grants());
        }
        self.held = HeldHostnames::of(committed, &self.last_good);
        let kept = self.last_good.backends(committed, &self.index);
        self.translation.keep_backends(&self.index, kept);
    }

    /// Number of Gateways and of routes whose committed entries stay although the objects cannot be read.
    pub fn unreadable_objects(&self) -> (usize, usize) {
        (self.last_good.gateways().count(), self.last_good.routes())
    }

    /// Whether any committed entries stay because their objects cannot be read.
    pub fn keeps_entries(&self) -> bool {
        !self.last_good.is_empty()
    }

    /// Whether the committed entries of a Gateway stay because its object cannot be read.
    pub fn keeps_gateway(&self, gateway: &GatewayKey) -> bool {
        self.last_good.has_gateway(gateway)
    }

    /// Number of a Gateway's routes that cannot be read but are still served, for each listener to which they are attached.
    pub fn unreadable_routes_of(
        &self,
        gateway: &GatewayKey,
    ) -> Option<&BTreeMap<ListenerKey, u32>> {
        self.last_good.attached_routes(gateway)
    }

    /// Whether committed entries stay because of an unreadable object, and a change of `object` can end this. Then call
    /// [`Planner::reconcile`]: translate never knew these entries, so it does not report their removal.
    pub fn keeps_because_of(&self, object: &ObjectKey) -> bool {
        let is_of_ingresses =
            object.group == api::ingress::GROUP || self.ingresses.config_map() == Some(object);
        self.last_good.depends_on(object) || is_of_ingresses && self.ingresses.has_waiting()
    }

    /// Gateways with committed rules of unreadable routes that refer to Services in `namespace`. After a change of its
    /// ReferenceGrants, plan them again.
    pub fn kept_rules_into(&self, namespace: &str) -> Vec<GatewayKey> {
        self.last_good.gateways_into(namespace)
    }

    /// Every object that may have a status.
    fn objects_with_status(&self) -> impl Iterator<Item = ObjectKey> {
        let gateways = self.index.gateways().map(|(key, _)| gateway_object(key));
        let routes = self.index.routes().map(|(key, _)| key.object());
        let classes = self.index.classes().map(|(name, _)| class_object(name));
        let sets = self.index.listener_sets();
        let sets = sets.map(|(key, _)| listener_set_object(key));
        // The index has no other trace of a BackendPolicy or an Ingress that was never valid.
        let rejected = self.index.rejections().map(|rejected| &rejected.key);
        let policies = rejected
            .filter(|key| matches!(Kind::of(key), Some(Kind::BackendPolicy | Kind::Ingress)))
            .cloned();
        let others = sets
            .chain(policies)
            .chain(self.index.ingresses(None).cloned())
            .chain(self.index.policies().cloned())
            .chain(self.tenant_objects());
        classes.chain(gateways).chain(others).chain(routes)
    }

    /// Every route with each Gateway that serves it.
    pub fn served_routes(&self) -> impl Iterator<Item = (&RouteKey, &GatewayKey)> {
        self.index.routes().flat_map(|(route, _)| {
            let status = self.translation.route_status(route).into_iter();
            let parents = status.flat_map(|status| &status.parents);
            let parents = parents.filter(|parent| parent.served);
            parents.map(move |parent| (route, &parent.gateway))
        })
    }
}
