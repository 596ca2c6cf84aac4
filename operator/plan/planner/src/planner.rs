//! The planner: from changed objects to a plan.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, ListenerKey, PortKey, Revision};
use api_pool::Sizing;
use api_snapshot::config::GatewaySpec;
use api_snapshot::facts::Binding;
use api_snapshot::former_address::FormerAddress;
use api_snapshot::policy_facts::GatewaySecret;
use api_snapshot::{
    Fact, FactKey, FactsDelta, GatewayEntry, GatewayEntryKey, RoutingSnapshot, reach,
};
use operator_index::Index;
use operator_placement::{AddressMode, Allocator, MoveSettings, Moves};
use operator_translate::{Changes, GatewayChange, Translation};

use operator_versions::{
    Input, KeptFacts, Update, Versions, committed_gateway, committed_listener,
};

use crate::delta;
use crate::division::Parts;
use crate::excluded_ports::ExcludedPorts;
use crate::fact_gc::{FactGc, PortReleases};
use crate::plan::{Change, Plan};
use crate::pool::Pools;
use crate::records::Journal;
use crate::shard_zones::ShardZones;
use crate::tenancy::Tenancy;

/// Gateways that move to other shards at the same time.
const MOVES_MAX: usize = 50;

/// How Gateways are placed.
#[derive(Debug)]
pub struct Settings {
    /// Shards in the main pool, until [`Planner::set_main_sizing`] reports another number.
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
    pub(crate) versions: Versions,
    pub(crate) allocator: Allocator,
    pub(crate) excluded: ExcludedPorts,
    pub(crate) gc: FactGc,
    pub(crate) moves: Moves,
    pub(crate) port_releases: PortReleases,
    pub(crate) pools: Pools,
    /// Whether clients reach the Gateways through Services.
    pub(crate) has_services: bool,
    pub(crate) tenancy: Tenancy,
    pub(crate) shard_zones: ShardZones,
    pub(crate) parts: Parts,
    pub(crate) journal: Journal,
    /// See [`Planner::set_in_broken_files`].
    pub(crate) in_broken_files: std::sync::Arc<BTreeSet<api::ObjectKey>>,
    /// The fronts that have a [`FactKey::ShardedFront`], or must get one.
    pub(crate) sharded_fronts: BTreeSet<GatewayKey>,
    /// See [`Planner::set_out_of_service`]. `None` until the rollout of this leader has reported them.
    pub(crate) out_of_service: Option<BTreeSet<api::ShardId>>,
    /// The Gateways that a front still serves after they have left it. No list is empty.
    pub(crate) former_addresses: BTreeMap<GatewayKey, Vec<FormerAddress>>,
    /// Gateways that shards serve from an earlier history.
    pub(crate) adopted: BTreeSet<GatewayKey>,
    /// Whether [`Planner::restore`] has read the committed state since the last reconciliation.
    pub(crate) is_restored: bool,
    /// Gateways that must be planned again when their large change has ended.
    postponed: BTreeSet<GatewayKey>,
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
            versions: Versions::new(translate),
            allocator: Allocator::new(shards, shards_per_gateway, address_mode),
            excluded: ExcludedPorts::default(),
            gc: FactGc::default(),
            moves: Moves::new(moves),
            port_releases: PortReleases::new(),
            sharded_fronts: BTreeSet::new(),
            out_of_service: None,
            former_addresses: BTreeMap::new(),
            adopted: BTreeSet::new(),
            is_restored: false,
            postponed: BTreeSet::new(),
            secret_seed: None,
            journal: Journal::default(),
            in_broken_files: Default::default(),
            has_services,
            pools: Pools::new(
                (!has_services).then(|| Sizing::fixed(shards, shards_per_gateway as u32)),
            ),
            tenancy: Tenancy::default(),
            shard_zones: ShardZones::default(),
            parts: Parts::default(),
        }
    }

    /// The objects, and the choice of their versions.
    pub fn versions(&self) -> &Versions {
        &self.versions
    }

    /// As [`Planner::versions`], for what needs no plan: the first objects, the changes that a
    /// follower reads, and the time.
    pub fn versions_mut(&mut self) -> &mut Versions {
        &mut self.versions
    }

    /// The served versions of the objects.
    pub fn index(&self) -> &Index {
        self.versions.index()
    }

    /// What the objects were translated to.
    pub fn translation(&self) -> &Translation {
        self.versions.translation()
    }

    /// Where Gateways are placed.
    pub fn allocator(&self) -> &Allocator {
        &self.allocator
    }

    /// Listener ports that are not served.
    pub fn excluded_ports(&self) -> &ExcludedPorts {
        &self.excluded
    }

    /// Plans all effects of an input. Commit the change before the next call. Returns `None` if the
    /// input causes no step. Events cost O(changed entries).
    pub fn apply(&mut self, committed: &RoutingSnapshot, input: Input<'_>) -> Option<Change> {
        let unread = match input {
            Input::Reconcile(unread) | Input::TakeOver { unread, .. } => Some(unread),
            _ => None,
        };
        let shards_of = |gateway: &GatewayKey| self.allocator.shards(gateway);
        let mut update = self.versions.apply(committed, input, &shards_of)?;
        self.tenancy.changed = std::mem::take(&mut update.tenants);
        let plan = match unread {
            Some(unread) => self.plan_all(committed, unread, &mut update),
            None => {
                let mut plan = self.plan(committed, &update.changes);
                self.put_tenants(committed, &mut plan);
                plan
            }
        };
        Some(self.complete(committed, plan, update))
    }

    /// Adds the specs, pins and stages of an update to its plan.
    fn complete(&mut self, committed: &RoutingSnapshot, mut plan: Plan, update: Update) -> Change {
        let shards_of = |gateway: &GatewayKey| self.allocator.shards(gateway);
        let mut finished = self
            .versions
            .finish(committed, update, &mut plan.delta, &shards_of);
        plan.unreferenced.append(&mut finished.unreferenced);
        self.journal.note_plan(
            &self.versions,
            &plan.delta.specs,
            &finished.changes.statuses,
        );
        Change {
            plan,
            statuses: finished.changes.statuses,
            gateways: finished.changes.translated_gateways,
            outcome: finished.outcome,
        }
    }

    fn plan(&mut self, committed: &RoutingSnapshot, changes: &Changes) -> Plan {
        let mut plan = Plan::default();
        // Removed Gateways first: others may get their addresses and ports.
        for (gateway, _) in changes.gateways.iter().filter(|(_, c)| c.removed) {
            self.remove_gateway(committed, gateway, &mut plan);
        }
        for (gateway, change) in changes.gateways.iter().filter(|(_, c)| !c.removed) {
            let had_excluded = !self.excluded.of(gateway).is_empty();
            let changes_listeners = changes_listeners(change);
            if change
                .ops
                .iter()
                .any(|(key, _)| matches!(key, GatewayEntryKey::Policy(..)))
            {
                self.sync_secret(committed, gateway, &mut plan);
            }
            // Kept listeners are not in `change`, but they follow when their port gains or loses HTTP/3.
            let mut changes_udp_ports = false;
            if changes_listeners || self.allocator.shards(gateway).is_none() {
                let before = self.udp_ports(gateway);
                self.place(committed, gateway, &mut plan);
                changes_udp_ports = before != self.udp_ports(gateway);
            }
            // `change` does not contain a listener that was excluded and can be served again.
            let has_excluded = had_excluded || !self.excluded.of(gateway).is_empty();
            let needs_all = has_excluded
                || changes_udp_ports
                || changes.recreated.contains(gateway)
                || changes_listeners && self.versions.kept().has_kept_hostnames(gateway);
            if needs_all && !self.translation().is_withheld(gateway) {
                self.put_all_entries(committed, gateway, &mut plan);
            } else if needs_all && changes_listeners {
                let ops = self.with_all_listeners(committed, gateway, change);
                let delta = delta::gateway_delta(committed, gateway, ops);
                plan.delta.gateways.extend(delta);
            } else {
                // A large change has thousands of rules, which need no copy.
                let ops = change.ops.iter().map(|op| match op.0 {
                    GatewayEntryKey::Rule(..) | GatewayEntryKey::Policy(..) => Cow::Borrowed(op),
                    _ => {
                        let mut op = op.clone();
                        self.versions.kept().keep_listeners(
                            committed,
                            gateway,
                            std::slice::from_mut(&mut op),
                        );
                        self.add_former_addresses(gateway, op.1.as_mut());
                        Cow::Owned(op)
                    }
                });
                let delta = delta::gateway_delta(committed, gateway, ops);
                plan.delta.gateways.extend(delta);
            }
            // Translate does not know the certificates of a committed listener that was kept until now.
            for (key, _) in &change.ops {
                if let GatewayEntryKey::Listener(listener) = key {
                    let before = committed_listener(committed, gateway, listener).into_iter();
                    let before = before.flat_map(|listener| listener.certificates);
                    let unused =
                        before.filter(|key| self.versions.translation().certificate(key).is_none());
                    plan.unreferenced.extend(unused.map(FactKey::Certificate));
                }
            }
        }
        for gateway in &changes.pools {
            if let Some(current) = self.allocator.pool_of(gateway)
                && self
                    .permitted_pool(gateway)
                    .is_some_and(|wanted| wanted != current)
                && !changes.gateways.get(gateway).is_some_and(changes_listeners)
            {
                self.place(committed, gateway, &mut plan);
            }
        }
        for (gateway, change) in &changes.gateways {
            self.shard_zones.mark_change(committed, gateway, change);
            self.note_edits(gateway, change);
        }
        for (key, backend) in &changes.backends {
            let fact = self.shard_zones.fact(committed, key, backend.as_ref());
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
        for (name, reservation) in &changes.reservations {
            let fact = reservation.clone().map(Fact::ReservedName);
            plan.put_or_release(committed, FactKey::ReservedName(name.clone()), fact);
        }
        for (key, data) in &changes.policy_data {
            let fact = data.clone().map(Fact::PolicyData);
            plan.put_or_release(committed, FactKey::PolicyData(key.clone()), fact);
        }
        plan
    }

    fn udp_ports(&self, gateway: &GatewayKey) -> Vec<api::PortKey> {
        let bound = self.allocator.bindings(gateway).into_iter().flatten();
        let ports = bound.map(|(port, _)| *port);
        Vec::from_iter(ports.filter(|port| port.transport == api::Transport::Udp))
    }

    /// Plans Gateways again: their placement, and all their entries. Cost: O(their entries).
    /// A Gateway of a large change is left to [`Planner::take_placeable`].
    pub fn replan<'a>(
        &mut self,
        committed: &RoutingSnapshot,
        gateways: impl IntoIterator<Item = &'a GatewayKey>,
    ) -> Plan {
        let mut plan = Plan::default();
        for gateway in gateways {
            if self.translation().is_withheld(gateway) {
                self.postponed.insert(gateway.clone());
                continue;
            }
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
        debug_assert!(!self.translation().is_withheld(gateway), "{gateway}");
        let entries = self.desired_entries(committed, gateway);
        let rules = self.versions.translation().encoded_rules(gateway);
        let delta = delta::gateway_delta_to(committed, gateway, entries, rules);
        plan.delta.gateways.extend(delta);
    }

    /// The changes of a withheld Gateway, with all its listeners. A listener changes there only if
    /// no other one is withheld, but the translated rules and policies can be incomplete.
    fn with_all_listeners(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        change: &GatewayChange,
    ) -> BTreeMap<GatewayEntryKey, Option<GatewayEntry>> {
        let whole = committed.whole(gateway);
        let before = whole.map(|whole| whole.tip_entries()).unwrap_or_default();
        let before =
            reach::listeners(&before).map(|(key, _)| (GatewayEntryKey::Listener(key), None));
        let desired = self.desired_entries(committed, gateway).into_iter();
        let desired = desired.map(|(key, entry)| (key, Some(entry)));
        let is_listener = |(key, _): &(GatewayEntryKey, Option<GatewayEntry>)| {
            matches!(key, GatewayEntryKey::Listener(_))
        };
        let others = change.ops.iter().filter(|op| !is_listener(op)).cloned();
        let mut ops: BTreeMap<_, _> = before.chain(others).collect();
        ops.extend(desired.filter(is_listener));
        ops
    }

    /// The entries that a Gateway must have, without its translated rules.
    fn desired_entries(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
    ) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
        let excluded = self.excluded.of(gateway);
        let mut entries = delta::servable_entries(self.versions.translation(), gateway, &excluded);
        self.versions
            .kept()
            .add_kept_entries(committed, gateway, &excluded, &mut entries);
        delta::remove_excluded_http3(&mut entries, &excluded);
        self.add_former_addresses(gateway, entries.get_mut(&GatewayEntryKey::Gateway));
        entries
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
        // After a start, thousands of listeners can wait for their Secrets. They matter only if a bound port has no other listener.
        let ports = self.versions.translation().ports(gateway);
        let is_placed = !before.is_empty()
            || self
                .versions
                .translation()
                .generated_name(gateway)
                .is_some();
        let kept = match is_placed && before.keys().all(|port| ports.contains(port)) {
            true => Vec::new(),
            false => self.versions.kept().kept_listeners(committed, gateway),
        };
        let pool = self.permitted_pool(gateway);
        let request = delta::placement_request(
            self.versions.index(),
            self.versions.translation(),
            gateway,
            pool,
            &kept,
        );
        if request.sharing.is_some() {
            self.sync_sharding(committed);
        }
        let placed = self.allocator.plan(gateway, &request);
        self.follow_change_of_address(committed, gateway);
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
        let ports = ports.flat_map(|bindings| bindings.keys());
        plan.unreferenced
            .extend(ports.map(|port| FactKey::Binding(gateway.clone(), *port)));
        plan.unreferenced
            .insert(FactKey::Placement(gateway.clone()));
        self.sync_secret(committed, gateway, plan);
        self.set_former_addresses(gateway, Vec::new());
        self.allocator.release(gateway);
        self.adopted.remove(gateway);
        self.excluded.remove(gateway);
    }
}

/// Facts without references.
impl Planner {
    /// Removes the unreferenced facts of a committed plan later, when no active entry uses them.
    pub fn schedule_removal(&mut self, committed: &RoutingSnapshot, facts: BTreeSet<FactKey>) {
        let facts = self.gc.postpone(self.versions.translation(), facts);
        self.gc.schedule(committed, facts);
    }

    /// Plans the removal of facts that no active entry uses. Before its commit, give `unreferenced` to
    /// [`Planner::free_before_removal`]. Each plan has a limited size, so call it until it returns `None`.
    pub fn remove_unused_facts(&mut self, committed: &RoutingSnapshot) -> Option<Plan> {
        self.gc.resume(self.versions.translation(), committed);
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
            false => self.versions.kept().kept_facts(committed),
        };
        let due = due.into_iter();
        let unreferenced: BTreeSet<FactKey> = due
            .filter(|fact| !self.gc.is_postponed(fact) && !self.is_referenced(fact, &kept))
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

    /// Takes the Gateways that wait for an address or a port, if one became free since the last call,
    /// and those that have waited for a large change. Plan them again.
    pub fn take_placeable(&mut self) -> Vec<GatewayKey> {
        let translation = self.versions.translation();
        let mut gateways: BTreeSet<GatewayKey> = self
            .postponed
            .extract_if(.., |gateway| !translation.is_withheld(gateway))
            .filter(|gateway| translation.served_as(gateway).is_some())
            .collect();
        if self.allocator.take_freed() {
            gateways.extend(self.excluded.gateways_not_placed());
        }
        gateways.into_iter().collect()
    }

    pub(crate) fn is_referenced(&self, fact: &FactKey, kept: &KeptFacts) -> bool {
        match fact {
            _ if kept.contains(fact) || api::mutation::Mutation::KeepUnusedFacts.is_active() => {
                true
            }
            FactKey::Backend(key) => self.versions.translation().backend(key).is_some(),
            FactKey::Certificate(key) => {
                self.versions.translation().certificate(key).is_some()
                    || self.versions.translation().is_client_certificate(key)
            }
            FactKey::TrustBundle(key) => self.versions.translation().refers_to_trust_bundle(key),
            FactKey::PolicyData(key) => self.versions.translation().refers_to_policy_data(key),
            FactKey::GatewaySecret(gateway) => self.needs_secret(gateway),
            FactKey::ShardedFront(front) => self.passes_on(front),
            FactKey::Tenant(tenant) => self.allocator.has_tenant(tenant),
            FactKey::Guest(gateway, namespace) => {
                self.tenancy.guests.are_counted_separately
                    && self
                        .tenancy
                        .guests
                        .tenant(&(gateway.clone(), namespace.clone()))
                        .is_some()
            }
            FactKey::ReservedName(name) => self.translation().reservations().contains_key(name),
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
        is_for_http3: bool,
    ) -> Option<(PortKey, &Binding)> {
        let mut listeners = self
            .versions
            .translation()
            .listeners_of(gateway, &listener.owner)
            .iter();
        let (_, spec) = listeners.find(|(key, _)| key == listener)?;
        let port = match is_for_http3 {
            true => spec.http3_port()?,
            false => spec.port_key(),
        };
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
        self.table_served(gateway, revision);
        self.adopted.remove(gateway);
        if is_newest {
            // The ports that were tried again are bound.
            self.excluded.retain(gateway, |_, is_retried| !is_retried);
        }
    }
}

/// The committed state.
impl Planner {
    /// Takes over the committed allocations, whichever leader made them. Call [`Planner::reconcile`] next.
    pub fn restore(&mut self, committed: &RoutingSnapshot) {
        let (translation, adopted) = (self.versions.translation(), &self.adopted);
        self.allocator.restore(committed.facts(), |gateway| {
            // The entries of an adopted Gateway may not be committed yet.
            let translated = || GatewaySpec {
                host_owners: None,
                former_addresses: Vec::new(),
                tenant: translation.tenant(gateway),
                sharing: translation.sharing(gateway).cloned(),
                uid: String::new(),
                generation: 0,
                tracing: None,
            };
            committed_gateway(committed, gateway)
                .or_else(|| adopted.contains(gateway).then(translated))
        });
        self.journal = Journal::restored(committed);
        self.restore_pools(committed);
        self.restore_former_addresses(committed);
        self.restore_sharded_fronts(committed);
        self.restore_tenancy(committed);
        self.is_restored = true;
        self.gc = FactGc::default();
        self.shard_zones = ShardZones::default();
        self.parts = Parts::default();
        self.port_releases.clear();
        self.restart_moves(committed.revision());
    }

    /// Discards state that only a leader needs.
    pub fn stop_leading(&mut self) {
        self.versions.stop_leading();
        self.tenancy.reported_memory.clear();
        self.tenancy.recent_requests = operator_slo::RecentRequests::default();
        self.tenancy.recent_responses = operator_slo::RecentResponses::default();
        self.journal = Journal::default();
        self.moves.clear();
        self.parts = Parts::default();
        self.postponed.clear();
        self.adopted.clear();
        self.excluded = ExcludedPorts::default();
    }
}

/// Whether a change concerns the Gateway itself or a listener, and so its placement.
fn changes_listeners(change: &GatewayChange) -> bool {
    let mut keys = change.ops.iter().map(|(key, _)| key);
    keys.any(|key| !matches!(key, GatewayEntryKey::Rule(..) | GatewayEntryKey::Policy(..)))
}
