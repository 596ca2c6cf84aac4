//! The planner: from changed objects to a plan.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, ListenerKey, ObjectKey, PortKey, Revision, RouteKey, Timestamp};
use api_pool::Sizing;
use api_snapshot::config::GatewaySpec;
use api_snapshot::facts::Binding;
use api_snapshot::policy_facts::GatewaySecret;
use api_snapshot::{
    Fact, FactKey, FactsDelta, GatewayEntry, GatewayEntryKey, Level, RoutingSnapshot,
};
use operator_index::{Dirty, Index};
use operator_ingress::Served;
use operator_objects::Unread;
use operator_objects::spec::{Event, Object};
use operator_placement::{AddressMode, Allocator, MoveSettings, Moves};
use operator_translate::{Changes, Translation};

use crate::delta;
use crate::excluded_ports::ExcludedPorts;
use crate::fact_gc::{FactGc, PortReleases};
use crate::held_hostnames::{HeldHostnames, remove_displaced};
use crate::holds::Occasion;
use crate::kept::{KeptFacts, committed_listener, committed_spec};
use crate::last_good::LastGood;
use crate::plan::{Change, Plan, Translated};
use crate::specs::Specs;
use crate::tenancy::Tenancy;

/// Gateways that move to other shards at the same time.
const MOVES_MAX: usize = 50;

/// How Gateways are placed.
#[derive(Debug)]
pub struct Settings {
    /// Shards in the pool, until [`Planner::set_sizing`] reports another number.
    pub shards: u32,
    /// Shards that serve each Gateway.
    pub shards_per_gateway: usize,
    /// How clients reach a Gateway.
    pub address_mode: AddressMode,
    /// Settings of translate.
    pub translate: operator_translate::Settings,
}

/// The desired state, and its difference to the committed state. One task owns it.
#[derive(Debug)]
pub struct Planner {
    pub(crate) index: Index,
    pub(crate) versions: crate::holds::Versions,
    pub(crate) ingresses: Served,
    pub(crate) translation: Translation,
    /// Whether the translation has followed all changes of the index.
    pub(crate) is_translated: bool,
    /// What [`Planner::load`] has deleted. An earlier translation can still have it, and the index no longer lists it.
    deleted: Dirty,
    pub(crate) allocator: Allocator,
    pub(crate) excluded: ExcludedPorts,
    pub(crate) last_good: LastGood,
    pub(crate) held: HeldHostnames,
    pub(crate) gc: FactGc,
    pub(crate) moves: Moves,
    pub(crate) port_releases: PortReleases,
    pub(crate) tenancy: Tenancy,
    pub(crate) specs: Specs,
    /// Gateways that shards serve from an earlier history.
    pub(crate) adopted: BTreeSet<GatewayKey>,
    /// It has the type of a secret, so that `Debug` hides it.
    pub(crate) secret_seed: Option<GatewaySecret>,
}

impl Planner {
    /// A planner without objects and without a committed state.
    pub fn new(settings: Settings) -> Self {
        let Settings {
            shards,
            shards_per_gateway,
            address_mode,
            translate,
        } = settings;
        // Services redirect clients with EndpointSlices. A ShardPool then has the size of the pool.
        let has_services = matches!(address_mode, AddressMode::Services);
        let moves = MoveSettings {
            at_once_max: MOVES_MAX,
            leave_after: if has_services {
                api_pool::LOAD_BALANCER_DELAY
            } else {
                Duration::ZERO
            },
            overlap: None,
            waits_for_endpoints: has_services,
        };
        Self {
            index: Index::new(),
            versions: Default::default(),
            ingresses: Served::default(),
            translation: Translation::with(translate),
            is_translated: false,
            deleted: Dirty::default(),
            allocator: Allocator::new(shards, shards_per_gateway, address_mode),
            excluded: ExcludedPorts::default(),
            last_good: LastGood::default(),
            held: HeldHostnames::default(),
            gc: FactGc::default(),
            moves: Moves::new(moves),
            port_releases: PortReleases::new(),
            specs: Specs::default(),
            adopted: BTreeSet::new(),
            secret_seed: None,
            tenancy: Tenancy {
                sizing: (!has_services).then(|| Sizing::fixed(shards, shards_per_gateway as u32)),
                ..Tenancy::default()
            },
        }
    }

    /// Also serves Ingresses. Call it before the first object.
    pub fn serve_ingresses(
        &mut self,
        settings: operator_ingress::Settings,
        parallel: operator_ingress::Parallel,
    ) {
        (self.ingresses, self.index) = Served::with_empty_index(settings);
        self.ingresses.set_parallel(parallel);
    }

    /// What the Ingresses were converted to.
    pub fn ingresses(&self) -> &Served {
        &self.ingresses
    }

    /// The Secrets and ConfigMaps that a source of single objects must read. Cost: O(references).
    pub fn named_objects(&self) -> BTreeSet<ObjectKey> {
        let mut named = self.translation.named_objects();
        named.extend(self.ingresses.config_map().cloned());
        named
    }

    /// The objects.
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// What the objects were translated to.
    pub fn translation(&self) -> &Translation {
        &self.translation
    }

    /// Where Gateways are placed.
    pub fn allocator(&self) -> &Allocator {
        &self.allocator
    }

    /// Listener ports that are not served.
    pub fn excluded_ports(&self) -> &ExcludedPorts {
        &self.excluded
    }

    /// Sets the time for certificates that expire.
    pub fn set_time(&mut self, now: Timestamp) {
        self.translation.set_now(now);
    }

    /// From now on, Secrets and ConfigMaps are read one by one: see [`Index::enable_reads_by_name`].
    pub fn enable_reads_by_name(&mut self) {
        self.index.enable_reads_by_name();
    }

    /// Stores the first objects without translating them: [`Planner::reconcile`] or [`Planner::translate_all`] does.
    pub fn load(&mut self, events: Vec<Event>) {
        self.is_translated = false;
        for event in events {
            let is_deleted = matches!(event, Event::Delete(_));
            let dirty = self.index.apply(self.specs.record(event));
            if is_deleted {
                self.deleted.merge(dirty);
            }
        }
    }

    /// Brings the translation of all objects up to date, for [`Planner::reconcile`]. Routes are nine tenths of the work, so they are
    /// translated again only if the committed state has changed what they depend on.
    pub fn translate_all(&mut self) -> Translated {
        let mut dirty = match std::mem::replace(&mut self.is_translated, true) {
            true => Dirty::all_but_routes(&self.index),
            false => Dirty::all(&self.index),
        };
        dirty.merge(std::mem::take(&mut self.deleted));
        self.update(dirty, Translation::update_without_entries)
    }

    /// Translates the first objects on a follower, so that it need not when it is elected.
    pub fn prepare_to_lead(&mut self) {
        if !self.is_translated {
            self.translate_all();
        }
    }

    /// Stores changed objects and translates them and the objects that refer to them. A leader then calls [`Planner::change`].
    ///
    /// This needs no committed state, so that Raft can apply entries meanwhile.
    pub fn translate(&mut self, events: Vec<Event>) -> Translated {
        let dirty = self.store(events);
        self.translate_dirty(dirty)
    }

    pub(crate) fn store(&mut self, events: Vec<Event>) -> Dirty {
        let mut dirty = Dirty::default();
        for event in events {
            // Also an equal version replaces the stored spec, which then lacks the former targets.
            if let Event::Apply(policy @ Object::RequestPolicy(_)) = &event {
                dirty.policies.insert(policy.key());
            }
            dirty.merge(self.index.apply(self.specs.record(event)));
        }
        dirty
    }

    pub(crate) fn translate_dirty(&mut self, dirty: Dirty) -> Translated {
        self.update(dirty, Translation::update)
    }

    fn update(
        &mut self,
        mut dirty: Dirty,
        translate: fn(&mut Translation, &Index, Dirty) -> Changes,
    ) -> Translated {
        self.reset_held_fallbacks();
        let ingresses = self.ingresses.update(&mut self.index, &mut dirty);
        for policy in &dirty.policies {
            self.specs.store_former_targets(&self.index, policy);
        }
        self.tenancy.note_dirty(&dirty);
        let mut changes = translate(&mut self.translation, &self.index, dirty);
        changes.statuses.extend(ingresses);
        self.tenancy.note_backends(&changes);
        let gateways = std::mem::take(&mut changes.translated_gateways);
        // A route without a change can cease to use its fallback, too: because of a limit, or because a Service is gone.
        let others = changes.statuses.iter().filter_map(RouteKey::of);
        let is_served = |route: &RouteKey| self.translation.falls_back(route);
        let fallbacks = self.index.settle_fallbacks(others, is_served);
        Translated {
            gateways,
            changes,
            fallbacks,
            recreated: Vec::new(),
        }
    }

    /// Whether the objects may refer to other Secrets and ConfigMaps than at the last call.
    pub fn take_named_objects_changed(&mut self) -> bool {
        self.translation.take_named_objects_changed()
    }

    /// Plans the effects of translated changes. Cost: O(changed entries).
    pub fn change(&mut self, committed: &RoutingSnapshot, translated: Translated) -> Change {
        self.change_because(Occasion::Events, committed, translated)
    }

    pub(crate) fn change_because(
        &mut self,
        occasion: Occasion,
        committed: &RoutingSnapshot,
        mut translated: Translated,
    ) -> Change {
        let released = self.review(committed, &mut translated, occasion);
        let released = Vec::from_iter(self.with_notes(committed, &released));
        self.last_good
            .remove_replaced_rules(&mut translated.changes);
        let Translated {
            changes,
            fallbacks,
            recreated,
            gateways,
        } = translated;
        let mut plan = self.plan(committed, &changes, &recreated);
        plan.delta.specs = self.specs.take_changes(committed);
        self.put_tenants(committed, &mut plan);
        for route in &fallbacks {
            self.sync_fallback(committed, route, &mut plan);
        }
        self.with_hold_changes(
            committed,
            Change {
                plan,
                statuses: changes.statuses,
                gateways,
                released,
            },
        )
    }

    fn plan(
        &mut self,
        committed: &RoutingSnapshot,
        changes: &Changes,
        recreated: &[GatewayKey],
    ) -> Plan {
        let mut plan = Plan::default();
        // Removed Gateways first: others may get their addresses and ports.
        for (gateway, _) in changes.gateways.iter().filter(|(_, c)| c.removed) {
            self.remove_gateway(committed, gateway, &mut plan);
        }
        for (gateway, change) in changes.gateways.iter().filter(|(_, c)| !c.removed) {
            let had_excluded = !self.excluded.of(gateway).is_empty();
            let changes_listeners = change.ops.iter().any(|(key, _)| {
                !matches!(key, GatewayEntryKey::Rule(..) | GatewayEntryKey::Policy(..))
            });
            if change
                .ops
                .iter()
                .any(|(key, _)| matches!(key, GatewayEntryKey::Policy(..)))
            {
                self.sync_secret(committed, gateway, &mut plan);
            }
            if changes_listeners || self.allocator.shards(gateway).is_none() {
                self.place(committed, gateway, &mut plan);
            }
            // `change` does not contain a listener that was excluded and can be served again.
            let has_excluded = had_excluded || !self.excluded.of(gateway).is_empty();
            if has_excluded
                || recreated.contains(gateway)
                || changes_listeners && !self.held_beside(gateway).is_empty()
            {
                self.put_all_entries(committed, gateway, &mut plan);
            } else {
                let mut ops = change.ops.clone();
                if changes_listeners {
                    self.keep_listeners(committed, gateway, &mut ops);
                }
                let delta = delta::gateway_delta(committed, gateway, ops);
                plan.delta.gateways.extend(delta);
            }
            // Translate does not know the certificates of a committed listener that was kept until now.
            for (key, _) in &change.ops {
                if let GatewayEntryKey::Listener(listener) = key {
                    let before = committed_listener(committed, gateway, listener).into_iter();
                    let before = before.flat_map(|listener| listener.certificates);
                    let unused = before.filter(|key| self.translation.certificate(key).is_none());
                    plan.unreferenced.extend(unused.map(FactKey::Certificate));
                }
            }
        }
        for (key, backend) in &changes.backends {
            let fact = backend.clone().map(Fact::Backend);
            plan.put_or_release(committed, FactKey::Backend(key.clone()), fact);
        }
        for (key, certificate) in &changes.certificates {
            let fact = certificate.clone().map(Fact::Certificate);
            plan.put_or_release(committed, FactKey::Certificate(key.clone()), fact);
        }
        for (key, bundle) in &changes.trust_bundles {
            let fact = bundle.clone().map(Fact::TrustBundle);
            plan.put_or_release(committed, FactKey::TrustBundle(key.clone()), fact);
        }
        for (key, data) in &changes.policy_data {
            let fact = data.clone().map(Fact::PolicyData);
            plan.put_or_release(committed, FactKey::PolicyData(key.clone()), fact);
        }
        plan
    }

    /// Plans Gateways again: their placement, and all their entries. Cost: O(their entries).
    pub fn replan<'a>(
        &mut self,
        committed: &RoutingSnapshot,
        gateways: impl IntoIterator<Item = &'a GatewayKey>,
    ) -> Plan {
        let mut plan = Plan::default();
        for gateway in gateways {
            self.place(committed, gateway, &mut plan);
            self.put_all_entries(committed, gateway, &mut plan);
        }
        self.put_tenants(committed, &mut plan);
        plan
    }

    /// Brings the entries of a Gateway to the desired ones. Cost: O(its entries).
    pub(crate) fn put_all_entries(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        plan: &mut Plan,
    ) {
        let excluded = self.excluded.of(gateway);
        let mut entries = delta::servable_entries(&self.translation, gateway, &excluded);
        remove_displaced(&mut entries, gateway, self.held_beside(gateway));
        let kept = self.kept_listeners(committed, gateway).into_iter();
        let kept = kept.filter(|(_, listener)| !excluded.contains(&listener.port_key()));
        entries.extend(kept.map(|(key, listener)| {
            (
                GatewayEntryKey::Listener(key),
                GatewayEntry::Listener(listener),
            )
        }));
        self.keep_derived_client_settings(committed, gateway, &mut entries);
        self.last_good.add_to(gateway, &self.index, &mut entries);
        let rules = self.translation.encoded_rules(gateway);
        let delta = delta::gateway_delta_to(committed, gateway, entries, rules);
        plan.delta.gateways.extend(delta);
    }

    /// Plans shards, addresses and ports of a Gateway.
    pub(crate) fn place(
        &mut self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        plan: &mut Plan,
    ) {
        let before = self.allocator.bindings(gateway).cloned();
        let before = before.unwrap_or_default();
        let kept = self.kept_listeners(committed, gateway);
        let request = delta::placement_request(&self.index, &self.translation, gateway, &kept);
        let placed = self.allocator.plan(gateway, &request);
        let key = FactKey::Placement(gateway.clone());
        plan.put(committed, &key, &Fact::Placement(placed.placement));
        for (port, binding) in &placed.bindings {
            let key = FactKey::Binding(gateway.clone(), *port);
            plan.put(committed, &key, &Fact::Binding(binding.clone()));
        }
        let gone = before
            .keys()
            .filter(|port| !placed.bindings.contains_key(port));
        let gone = gone.map(|port| FactKey::Binding(gateway.clone(), *port));
        plan.unreferenced.extend(gone);
        // An error of the previous binding does not apply to a changed one.
        self.excluded.retain(gateway, |port, _| {
            let binding = placed.bindings.get(&port);
            binding.is_some() && binding == before.get(&port)
        });
        self.excluded.set_not_placed(gateway, placed.not_placed);
    }

    pub(crate) fn remove_gateway(
        &mut self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        plan: &mut Plan,
    ) {
        let delta = delta::removal(committed, gateway);
        plan.delta.gateways.extend(delta);
        let ports = self.allocator.bindings(gateway).into_iter();
        let ports = ports.flat_map(BTreeMap::keys);
        plan.unreferenced
            .extend(ports.map(|port| FactKey::Binding(gateway.clone(), *port)));
        plan.unreferenced
            .insert(FactKey::Placement(gateway.clone()));
        self.sync_secret(committed, gateway, plan);
        self.allocator.release(gateway);
        self.adopted.remove(gateway);
        self.excluded.remove(gateway);
    }
}

/// Facts without references.
impl Planner {
    /// Removes the unreferenced facts of a committed plan later, when no active entry uses them.
    pub fn schedule_removal(&mut self, committed: &RoutingSnapshot, facts: BTreeSet<FactKey>) {
        self.gc.schedule(committed, facts);
    }

    /// Plans the removal of facts that no active entry uses. Before its commit, give `unreferenced` to
    /// [`Planner::free_before_removal`]. Each plan has a limited size, so call it until it returns `None`.
    pub fn remove_unused_facts(&mut self, committed: &RoutingSnapshot) -> Option<Plan> {
        while self.gc.has_due() {
            let due = self.gc.take_due();
            if let Some(plan) = self.plan_removal(committed, due) {
                return Some(plan);
            }
        }
        None
    }

    fn plan_removal(&self, committed: &RoutingSnapshot, due: BTreeSet<FactKey>) -> Option<Plan> {
        // A fact may have got a reference again while it waited.
        // No entry names a secret. The removal of a class's policy frees one for each Gateway, and each must not cost O(Gateways).
        let kept = match due
            .iter()
            .all(|fact| matches!(fact, FactKey::GatewaySecret(_)))
        {
            true => KeptFacts::default(),
            false => self.kept_facts(committed),
        };
        let due = due.into_iter();
        let unreferenced: BTreeSet<FactKey> = due
            .filter(|fact| !self.is_referenced(fact, &kept))
            .collect();
        if unreferenced.is_empty() {
            return None;
        }
        let mut plan = Plan::default();
        let mut facts = FactsDelta::default();
        for fact in &unreferenced {
            delta::remove_fact(committed, &mut facts, fact);
        }
        plan.delta.facts = facts;
        plan.unreferenced = unreferenced;
        Some(plan)
    }

    /// The next commit removes these facts: later plans may give their addresses to other Gateways.
    pub fn free_before_removal(&mut self, facts: BTreeSet<FactKey>) {
        for fact in facts {
            if let FactKey::Binding(gateway, port) = fact {
                self.allocator.free_binding(&gateway, port);
            }
        }
    }

    /// Takes the Gateways that wait for an address or a port, if one became free since the last call. Plan them again.
    pub fn take_placeable(&mut self) -> Vec<GatewayKey> {
        if self.allocator.take_freed() {
            self.excluded.gateways_not_placed()
        } else {
            Vec::new()
        }
    }

    pub(crate) fn is_referenced(&self, fact: &FactKey, kept: &KeptFacts) -> bool {
        match fact {
            _ if kept.0.contains(fact) || api::mutation::Mutation::KeepUnusedFacts.is_active() => {
                true
            }
            FactKey::Backend(key) => self.translation.backend(key).is_some(),
            FactKey::Certificate(key) => {
                self.translation.certificate(key).is_some()
                    || self.translation.is_client_certificate(key)
            }
            FactKey::TrustBundle(key) => self.translation.refers_to_trust_bundle(key),
            FactKey::PolicyData(key) => self.translation.refers_to_policy_data(key),
            FactKey::GatewaySecret(gateway) => self.needs_secret(gateway),
            FactKey::Tenant(tenant) => self.allocator.assignments().tenants().contains_key(tenant),
            FactKey::Requests(gateway) => self.tenancy.ledger.contains(gateway),
            FactKey::Placement(gateway) => self.allocator.shards(gateway).is_some(),
            FactKey::Binding(gateway, port) => self
                .allocator
                .bindings(gateway)
                .is_some_and(|bindings| bindings.contains_key(port)),
            _ => true,
        }
    }
}

/// The shards' reports.
impl Planner {
    /// The binding of a listener that a shard could not bind. `None` when the listener is gone or its port is excluded already.
    pub fn binding_of(
        &self,
        gateway: &GatewayKey,
        listener: &ListenerKey,
    ) -> Option<(PortKey, &Binding)> {
        let mut listeners = self.translation.listeners(gateway).iter();
        let (_, spec) = listeners.find(|(key, _)| key == listener)?;
        let port = spec.port_key();
        let mut excluded = self.excluded.unavailable(gateway);
        if excluded.any(|(other, _)| *other == port) {
            return None;
        }
        let binding = self.allocator.bindings(gateway)?.get(&port)?;
        Some((port, binding))
    }

    /// The target port of a Gateway's port is in use on a shard: the next plan chooses another one.
    pub fn avoid_target_port(&mut self, gateway: &GatewayKey, port: PortKey) {
        self.allocator.avoid_target_port(gateway, port);
    }

    /// The address and port of a listener cannot be bound: the next plan excludes the port.
    pub fn exclude_port(
        &mut self,
        gateway: &GatewayKey,
        port: PortKey,
        message: String,
        is_address_unusable: bool,
        now: Duration,
    ) {
        self.excluded
            .exclude(gateway, port, message, is_address_unusable, now);
    }

    /// Excluded ports whose pause is over, with their bindings.
    pub fn ports_to_retry(&self, now: Duration) -> Vec<(GatewayKey, PortKey, Binding)> {
        let due = self.excluded.due(now).into_iter();
        due.filter_map(|(gateway, port)| {
            let binding = self.allocator.bindings(&gateway)?.get(&port)?.clone();
            Some((gateway, port, binding))
        })
        .collect()
    }

    /// The next plan serves an excluded port again.
    pub fn retry_port(&mut self, gateway: &GatewayKey, port: PortKey) {
        self.excluded.retry(gateway, port);
    }

    /// Every live shard of a Gateway serves a revision. `is_newest`: no later one is committed.
    pub fn served(&mut self, gateway: &GatewayKey, revision: Revision, is_newest: bool) {
        self.gc.served(gateway, revision);
        self.adopted.remove(gateway);
        if is_newest {
            // The ports that were tried again are bound.
            self.excluded.retain(gateway, |_, is_retried| !is_retried);
        }
    }
}

/// The committed state.
impl Planner {
    /// Takes over the committed allocations and the fallbacks of routes, whichever leader made them. Call [`Planner::translate_all`] and
    /// [`Planner::reconcile`] next.
    pub fn restore(&mut self, committed: &RoutingSnapshot) {
        let (translation, adopted) = (&self.translation, &self.adopted);
        self.allocator.restore(committed.facts(), |gateway| {
            // The entries of an adopted Gateway may not be committed yet.
            let translated = || GatewaySpec {
                tenant: translation.tenant(gateway),
                sharing: translation.sharing(gateway).cloned(),
                uid: String::new(),
                generation: 0,
                tracing: None,
            };
            committed_spec(committed, gateway)
                .or_else(|| adopted.contains(gateway).then(translated))
        });
        self.restore_tenancy(committed);
        self.restore_fallbacks(committed);
        self.gc = FactGc::default();
        self.port_releases.clear();
        self.restart_moves(committed.revision());
    }

    /// Takes over the committed format level, and the last valid versions of objects that are rejected or unread. Call
    /// [`Planner::translate_all`] and [`Planner::reconcile`] next. Cost: O(objects).
    pub fn restore_specs(&mut self, committed: &RoutingSnapshot, unread: &Unread) {
        self.forget_holds();
        self.is_translated &= !self.specs.restore(committed, &mut self.index, unread);
        self.restore_holds(committed, unread);
        self.ingresses.wait_for(&mut self.index, unread);
    }

    /// Frees memory that the last valid versions no longer need. Call it regularly, on each replica.
    pub fn compact_specs(&mut self, committed: &RoutingSnapshot, leads: bool) {
        self.specs.compact(committed, leads);
    }

    /// An object that needs a higher format level than this one.
    pub fn object_above(&self, level: Level) -> Option<&ObjectKey> {
        self.specs
            .needing_more_than(level, &self.index)
            .or(self.ingresses.ingress_above(level))
            .or(self.versions.object_above(level))
    }

    /// Whether objects that the source has not read are served in their last valid version, or Ingresses wait for them.
    pub fn waits_for_unread(&self) -> bool {
        self.specs.has_unread() || self.ingresses.has_waiting()
    }

    /// Number of objects whose last valid version is not stored, because those of their namespace are too large.
    pub fn omitted_specs(&self) -> usize {
        self.specs.omitted()
    }

    /// Discards state that only a leader needs.
    pub fn stop_leading(&mut self) {
        self.forget_holds();
        self.tenancy.recent_requests = operator_slo::RecentRequests::default();
        self.moves.clear();
        self.adopted.clear();
        self.excluded = ExcludedPorts::default();
        self.last_good = LastGood::default();
        self.held = HeldHostnames::default();
        self.translation.keep_backends(&self.index, BTreeMap::new());
    }
}
