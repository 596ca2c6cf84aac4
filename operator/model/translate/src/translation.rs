//! The results of all translations, and their incremental update.

mod ahead;
mod ancestors;
mod budgets;
mod degraded;
mod dropped_rules;
mod encoded;
mod endpoints;
mod former_addresses;
mod gateways;
mod guest_policies;
mod host_owners;
mod large_changes;
mod listener_groups;
mod listener_sets;
mod neighbours;
mod policy_budgets;
mod policy_entries;
mod policy_status;
mod policy_targets;
mod read;
mod request_policies;
mod routes;
mod shadowed;
mod sizes;
mod tenants;
mod trust_bundles;
mod xbackends;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::{
    BackendKey, CertificateKey, GatewayKey, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey,
    RouteKey, Timestamp, TrustBundleKey,
};
use api_compact::{RecentValues, SortedMap};
use api_snapshot::facts::{Certificate, TrustBundle};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::{Dirty, Index, Parallel, Parent};

use self::ancestors::UnlistedAncestors;
use self::budgets::RouteBudgets;
use self::encoded::EncodedRules;
use self::endpoints::EndpointBudgets;
use self::guest_policies::Guests;
use self::large_changes::{Backlog, Share};
pub use self::large_changes::{LargeChangeId, ROUTES_AT_ONCE};
use self::listener_groups::FormerListeners;
use self::listener_sets::ListenerSets;
use self::policy_budgets::PolicyBudgets;
use self::policy_entries::{GatewayPolicies, PolicyReferences};
pub use self::policy_targets::policies_of_gateway;
use self::shadowed::Shadows;
pub use self::shadowed::TakenMatch;
use self::sizes::Sizes;
pub use self::sizes::{SizeWarning, TenantSizes};
use crate::Settings;
use crate::backend::CountedBackend;
use crate::certificate::Certificates;
use crate::changes::{Changes, GatewayChange};
use crate::class::translate_class;
use crate::expressions::CheckedExpressions;
use crate::gateway::{Attachable, AttachableListener, GatewayOutput, ListenerGroup};
use crate::quarantine::guarded;
use crate::quota::Quotas;
use crate::references::References;
use crate::request_policy::Resolved;
use crate::route::Parents;
use crate::shared_address::Claims;
use crate::siblings::Rank;
use crate::status::{ClassStatus, PolicyStatus, RouteStatus, class_object};
use crate::unowned_names::UnownedNames;

/// The results of all translations. There is one writer.
///
/// After any sequence of updates, it is equal to the result of [`Translation::full`] for the same index.
#[derive(Debug, Default)]
pub struct Translation {
    settings: Settings,
    classes: BTreeMap<String, ClassStatus>,
    gateways: SortedMap<GatewayKey, Box<TranslatedGateway>>,
    /// What the shards serve, from [`Translation::restore_served`] until all Gateways are translated
    /// by [`Translation::update_without_entries`]. Updates of a few objects can come first.
    committed_gateways: Option<BTreeMap<GatewayKey, crate::ServedAs>>,
    /// The Gateway that has the status of each ListenerSet.
    listener_sets: BTreeMap<ListenerSetKey, GatewayKey>,
    routes: SortedMap<RouteKey, TranslatedRoute>,
    recent_attachments: RecentValues<RouteAttachment>,
    /// The routes whose status has no parent.
    routes_without_parent: BTreeSet<RouteKey>,
    /// The routes with rules that cannot be served, each with whether a policy above it closes these.
    with_dropped_rules: BTreeMap<RouteKey, bool>,
    backends: References<BackendKey, CountedBackend>,
    wakeable_backends: BTreeSet<BackendKey>,
    /// Backends of committed rules whose routes cannot be read.
    kept_backends: BTreeMap<RouteKey, BTreeSet<BackendKey>>,
    certificates: References<CertificateKey, Arc<Certificate>>,
    trust_bundles: References<TrustBundleKey, TrustBundle>,
    /// Whether objects may refer to other Secrets and ConfigMaps than at the last [`Translation::take_named_objects_changed`].
    named_objects_changed: bool,
    /// See [`Translation::take_added_secrets`]. Bound: the references of listeners.
    added_secrets: BTreeSet<CertificateKey>,
    policies: BTreeMap<ObjectKey, PolicyStatus>,
    /// All SecurityPolicies and TrafficPolicies.
    resolved_policies: BTreeMap<ObjectKey, Resolved>,
    policy_references: PolicyReferences,
    policy_budgets: PolicyBudgets,
    /// The client certificate of each XBackend in use, and whether it is in `certificates`.
    xbackend_secrets: BTreeMap<ObjectKey, (CertificateKey, bool)>,
    xbackends_without_service: BTreeSet<ObjectKey>,
    unlisted_ancestors: UnlistedAncestors,
    shadows: Shadows,
    guests: Guests,
    quotas: Quotas,
    claims: Claims,
    unowned_names: UnownedNames,
    cache: Certificates,
    budgets: RouteBudgets,
    endpoint_budgets: EndpointBudgets,
    sizes: Sizes,
    backlog: Backlog,
    /// Objects for which a certificate, or the former address of a rival, has expired since the last update.
    expired: BTreeSet<Parent>,
    /// Routes whose room in a quota may have changed since the last update.
    outdated_routes: BTreeSet<RouteKey>,
    /// The next update empties it.
    served_overrides: BTreeMap<GatewayKey, tenants::ServedOverride>,
    /// Objects that refer to as many Secrets as they can.
    at_secrets_limit: BTreeSet<(GatewayKey, ListenerOwner)>,
    /// Gateways that need the owners of hostnames, also if the format level has no room for them.
    with_host_owners: BTreeSet<ObjectKey>,
    /// Gateways whose owners of hostnames depend on the Tenants.
    with_possible_guests: BTreeSet<GatewayKey>,
    /// The hosts of Ingresses whose wildcards can match reserved names.
    wide_ingress_hosts: BTreeSet<GatewayKey>,
    /// The format level at the last update.
    level: api_snapshot::Level,
    parallel: Option<Parallel>,
    panics_on: Option<ObjectKey>,
}

/// A Gateway with the rules of its routes.
#[derive(Debug)]
struct TranslatedGateway {
    output: GatewayOutput,
    sets: ListenerSets,
    rules: SortedMap<RouteKey, EncodedRules>,
    /// The routes of which a rule restricts requests by itself.
    with_restrictions: BTreeSet<RouteKey>,
    /// Number of routes that are attached to each listener.
    attached: SortedMap<ListenerKey, u32>,
    policies: GatewayPolicies,
    /// The routes of other namespaces that match more than their declared names.
    wide_routes: BTreeMap<api::Name, BTreeSet<RouteKey>>,
}

/// A route without its rules, which are stored with its Gateways. The lists are sorted. They are not trees, because most have one
/// element, for which a tree needs ten times the memory.
#[derive(Debug, Default)]
struct TranslatedRoute {
    attachment: Arc<RouteAttachment>,
    backends: Box<[BackendKey]>,
    trust_bundles: Box<[TrustBundleKey]>,
    expressions: Option<Box<CheckedExpressions>>,
    /// Whether some of them were not compiled, because the namespace exceeds its limit. Such a route is refused.
    has_unknown_expressions: bool,
    /// The position of the first rule of the newest version that fails all requests, because it has no backend.
    rule_without_backend: Option<u16>,
    /// See [`Translation::falls_back`].
    falls_back: bool,
    /// Bytes that count for [`Settings::namespace_bytes_max`], also if the route is refused because of them.
    bytes: usize,
}

/// Where a route is attached. Most routes of a Gateway are equal in this, and share one value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct RouteAttachment {
    gateways: Box<[GatewayKey]>,
    attached: Box<[(GatewayKey, ListenerKey)]>,
    status: RouteStatus,
}

type EntryChanges = BTreeMap<GatewayEntryKey, Option<GatewayEntry>>;

/// The state of one update.
#[derive(Default)]
struct Update {
    entries: BTreeMap<GatewayKey, EntryChanges>,
    /// Whether `entries` lacks the rules.
    omits_rules: bool,
    /// Whether a policy entry, or a route with dropped rules, has changed.
    may_open_dropped_rules: bool,
    removed: BTreeSet<GatewayKey>,
    recreated: Vec<GatewayKey>,
    share: Share,
    translated_routes: usize,
    statuses: BTreeSet<ObjectKey>,
    /// The listeners before this update. An object can be translated several times, and only its last result counts.
    former_listeners: BTreeMap<(GatewayKey, ListenerOwner), FormerListeners>,
    /// Objects that must be translated by themselves.
    parents: BTreeSet<Rank>,
    translated_listener_sets: usize,
    /// Gateways that must be translated with all their ListenerSets.
    gateways: BTreeSet<GatewayKey>,
    /// Gateways that must be in another pool.
    pools: BTreeSet<GatewayKey>,
    /// Gateways that were translated.
    translated: BTreeSet<GatewayKey>,
    /// Gateways whose owners of hostnames may have changed.
    guests_changed: BTreeSet<GatewayKey>,
    /// Routes that must be translated.
    routes: BTreeSet<RouteKey>,
    /// Policies and XBackends whose status may have changed.
    policies: BTreeSet<ObjectKey>,
    /// The Gateways with a served route to a Service, for the statuses of its policies.
    gateways_to: BTreeMap<ObjectKey, BTreeSet<GatewayKey>>,
}

impl Update {
    fn mark_parents(&mut self, view: &Index, parents: impl IntoIterator<Item = Parent>) {
        self.parents
            .extend(parents.into_iter().map(|parent| Rank::of(view, parent)));
    }

    fn mark_listener_sets(&mut self, view: &Index, gateway: &GatewayKey) {
        self.mark_parents(
            view,
            view.listener_sets_of(gateway)
                .cloned()
                .map(Parent::ListenerSet),
        );
    }
}

impl Parents for SortedMap<GatewayKey, Box<TranslatedGateway>> {
    fn attachable(&self, key: &GatewayKey) -> Option<&Attachable> {
        self.get(key).map(|gateway| &gateway.output.attachable)
    }

    fn listeners(&self, key: &GatewayKey, parent: &Parent) -> &[AttachableListener] {
        let group = self
            .get(key)
            .and_then(|gateway| gateway.group(&parent.owner()));
        group.map_or(&[], |group| &group.attachable)
    }
}

impl Translation {
    /// An empty translation with default settings.
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty translation.
    pub fn with(settings: Settings) -> Self {
        Self {
            settings,
            ..Self::default()
        }
    }

    /// Translates all objects of an index, with default settings.
    pub fn full(view: &Index) -> Self {
        Self::full_with(view, Settings::default())
    }

    /// Translates all objects of an index.
    pub fn full_with(view: &Index, settings: Settings) -> Self {
        let mut translation = Self::with(settings);
        translation.update_without_entries(view, Dirty::all(view));
        translation
    }

    /// Translates the objects in `dirty` again and returns the changes.
    ///
    /// Translates the routes of a Gateway only if its listeners have changed. Cost: O(translated objects); for a Gateway also
    /// O(its ListenerSets), but not O(its routes). It ends the [`Translation::large_changes`] that it touches.
    pub fn update(&mut self, view: &Index, dirty: Dirty) -> Changes {
        self.update_completely(view, dirty)
    }

    /// As [`Translation::update`], but [`Changes::gateways`] is empty. The decoded rules of all routes would need more memory than all
    /// other results.
    pub fn update_without_entries(&mut self, view: &Index, mut dirty: Dirty) -> Changes {
        dirty.merge(self.abandon_large_changes());
        let changes = self.translate(view, dirty, true, Share::default());
        self.committed_gateways = None;
        Changes {
            gateways: BTreeMap::new(),
            ..changes
        }
    }

    fn translate(
        &mut self,
        view: &Index,
        mut dirty: Dirty,
        omits_rules: bool,
        share: Share,
    ) -> Changes {
        dirty.routes.append(&mut self.outdated_routes);
        dirty.gateways.extend(self.served_overrides.keys().cloned());
        self.begin_sizes(view, &mut dirty);
        let parsed = self.resolve_request_policies(view, &mut dirty);
        self.mark_policy_targets(view, &mut dirty);
        self.mark_guests(view, &dirty);
        self.mark_objects_of_tenants(view, &mut dirty);
        self.mark_users_of_platform_certificates(view, &mut dirty);
        self.unowned_names
            .settle(view, &self.settings, &self.claims, &mut dirty);
        for key in &dirty.gateways {
            let holds_hostname = |key: &GatewayKey| self.unowned_names.holds_hostname(view, key);
            self.quotas.hand_over(view, key, holds_hostname);
        }
        self.quotas.recount_if_due(view);
        let mut update = Update {
            gateways: dirty.gateways,
            routes: dirty.routes,
            policies: dirty.policies,
            omits_rules,
            share,
            ..Update::default()
        };
        for name in &dirty.classes {
            self.update_class(view, name, &mut update);
        }
        if !dirty.classes.is_empty() {
            self.mark_policies_of_classes(view, &mut update);
        }
        update.mark_parents(view, std::mem::take(&mut self.expired));
        update.mark_parents(
            view,
            dirty.listener_sets.into_iter().map(Parent::ListenerSet),
        );
        self.update_gateways_and_routes(view, &mut update);
        self.attach_guest_policies(view, &mut update);
        self.unowned_names.update_reservations(view);
        // Listeners that have waited for a quota can come after the last route.
        self.index_listeners(view, &update);
        self.compare_listeners(&mut update);
        self.close_dropped_rules(view, &mut update);
        self.enforce_budgets(view, &mut update);
        self.update_closed_hosts(view, &mut update);
        if !(dirty.hostnames.is_empty() && dirty.namespaces.is_empty()) {
            let shared = self.with_possible_guests.union(&self.wide_ingress_hosts);
            update.guests_changed.extend(shared.cloned());
        }
        self.update_host_owners(view, &mut update);
        self.update_shadowed(view, &mut update);
        for service in &dirty.backends {
            let all = BackendKey::all_of(&service.namespace, &service.name);
            self.backends.refresh_range(all);
        }
        let backends = self.finish_backends(view, &mut update);
        self.mark_policies_of_guests(view, &mut update);
        self.postpone_policies(&mut update);
        for key in std::mem::take(&mut update.policies) {
            self.update_policy(view, key, &mut update);
        }
        self.named_objects_changed |= self.trust_bundles.has_pending();
        // A bundle has its revocation lists only at some levels.
        if std::mem::replace(&mut self.level, view.level()) != view.level() {
            dirty
                .trust_bundles
                .extend(self.trust_bundles.iter().map(|(key, _)| key.clone()));
        }
        for key in &dirty.trust_bundles {
            self.trust_bundles.refresh(key);
        }
        let policy_data = self.finish_policy_data(view, &parsed);
        let trust_bundles = self.finish_trust_bundles(view);
        self.finish_sizes(view, &policy_data, &update);
        self.withhold(view, &mut update);
        Changes {
            gateways: gateway_changes(update.entries, update.removed),
            recreated: update.recreated,
            translated_routes: update.translated_routes,
            backends,
            certificates: self.finish_certificates(),
            trust_bundles,
            policy_data,
            reservations: std::mem::take(&mut self.unowned_names.reservations.changes),
            statuses: update.statuses,
            pools: update.pools,
            translated_gateways: update.translated,
            translated_listener_sets: update.translated_listener_sets,
        }
    }

    /// Sets the current time. The next update reports certificates that have expired, or are valid
    /// again because the clock has stepped back. Before the first call, none has expired.
    ///
    /// Cost: O(certificates). Call it every few minutes, followed by an update.
    pub fn set_now(&mut self, now: Timestamp) {
        let before = self.cache.now();
        self.cache.set_now(now);
        self.unowned_names.reservations.set_now(now);
        let expiry_changed = |group: &ListenerGroup| {
            group.certificates.values().any(|certificate| {
                let not_after = certificate.not_after;
                (not_after < now.0) != before.is_some_and(|before| not_after < before.0)
            })
        };
        for (key, gateway) in &self.gateways {
            self.expired.extend(
                expiry_changed(&gateway.output.group).then(|| Parent::Gateway(key.clone())),
            );
            let sets = gateway
                .sets
                .outputs
                .iter()
                .filter(|(_, set)| expiry_changed(&set.group));
            self.expired
                .extend(sets.map(|(key, _)| Parent::ListenerSet(key.clone())));
        }
    }

    /// For tests: the translation of this object panics until the next call.
    #[doc(hidden)]
    pub fn panic_on(&mut self, object: Option<ObjectKey>) {
        self.panics_on = object;
    }

    /// The oldest objects come first, because they get the room in a quota. A Gateway can cause the translation of other objects.
    fn update_gateways_and_routes(&mut self, view: &Index, update: &mut Update) {
        let mut busy_tenants = Vec::new();
        while !(update.gateways.is_empty()
            && update.parents.is_empty()
            && update.routes.is_empty()
            && self.quotas.freed.is_empty())
        {
            let mut gateways = Vec::from_iter(std::mem::take(&mut update.gateways));
            gateways
                .sort_by_cached_key(|key| view.gateway(key).map(|gateway| gateway.meta.created_at));
            for key in &gateways {
                self.update_gateway(view, key, update);
                update.mark_listener_sets(view, key);
            }
            while let Some(rank) = update.parents.pop_first() {
                match rank.parent() {
                    Parent::Gateway(key) => self.update_gateway(view, key, update),
                    Parent::ListenerSet(key) => self.update_listener_set(view, key, update),
                }
            }
            self.index_listeners(view, update);
            let mut routes = self.routes_with_turn(view, update);
            routes.sort_by_cached_key(|key| view.indexed_route(key).map(|route| route.created_at));
            self.update_routes(view, &routes, update);
            busy_tenants.append(&mut self.take_busy_tenants_with_room(view));
            self.admit_waiting(view, update);
        }
        self.quotas.freed.extend(busy_tenants);
    }

    fn update_class(&mut self, view: &Index, name: &str, update: &mut Update) {
        let object = class_object(name);
        let translated = guarded(|| {
            self.maybe_panic(&object);
            translate_class(view, name, &self.settings)
        });
        let status = translated
            .unwrap_or_else(|message| Some(ClassStatus::quarantined(view, name, message)));
        if self.classes.get(name) == status.as_ref() {
            return;
        }
        match status {
            Some(status) => self.classes.insert(name.into(), status),
            None => self.classes.remove(name),
        };
        update.statuses.insert(object);
    }

    fn finish_certificates(&mut self) -> BTreeMap<CertificateKey, Option<Certificate>> {
        let mut changes = BTreeMap::new();
        for (key, certificate) in self.certificates.finish_set() {
            if certificate.is_none() {
                self.cache.remove(&key);
            }
            changes.insert(key, certificate.map(|certificate| (*certificate).clone()));
        }
        changes
    }

    fn maybe_panic(&self, object: &ObjectKey) {
        if self.panics_on.as_ref() == Some(object) {
            std::panic::panic_any("injected by a test");
        }
    }
}

fn gateway_changes(
    entries: BTreeMap<GatewayKey, EntryChanges>,
    removed: BTreeSet<GatewayKey>,
) -> BTreeMap<GatewayKey, GatewayChange> {
    let mut changes = BTreeMap::new();
    for (key, entries) in entries {
        if !entries.is_empty() && !removed.contains(&key) {
            let change = GatewayChange {
                ops: entries.into_iter().collect(),
                removed: false,
            };
            changes.insert(key, change);
        }
    }
    for key in removed {
        let change = GatewayChange {
            ops: Vec::new(),
            removed: true,
        };
        changes.insert(key, change);
    }
    changes
}
