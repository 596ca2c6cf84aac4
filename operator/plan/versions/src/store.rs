//! The served version of each object, and its translation. The leader chooses these versions.

mod environment;
pub(crate) mod fallbacks;
mod specs;
mod translating;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::{BackendKey, GatewayKey, ObjectKey, RouteKey, TenantId};
use api_pool::ExternalAuthHeaders;
use api_pool::rollback::RolloutMode;
use api_snapshot::{Delta, Epoch, Level, RoutingSnapshot, decode, encode};
use operator_index::{Dirty, Index};
use operator_ingress::Served;
use operator_last_good::committed::{Spec, decode_stored};
use operator_last_good::{Admitted, Kept, LastGood, Unreadable, served_gateways};
use operator_neighbourhood::Model;
use operator_objects::Unread;
use operator_objects::spec::{Event, Object};
use operator_translate::{ServedAs, Translation};

pub use self::environment::Environment;
use self::specs::Specs;
pub(crate) use self::specs::{NAMESPACE_BYTES_MAX, spec_stands_in};
pub use self::translating::{ChangedTenants, References};
pub(crate) use self::translating::{Scope, Translated};

/// The objects in their served versions.
#[derive(Debug)]
pub(crate) struct Store {
    model: Model,
    specs: Specs,
    last_good: Arc<LastGood>,
    /// Whether the translation has followed all changes of the index, except those in `outdated`.
    is_translated: bool,
    /// The objects for the next translation. The index may no longer list them.
    outdated: Dirty,
    /// The rollout of the main pool, for the tenants without their own.
    rollout: RolloutMode,
    /// The tenants with a Gateway in an additional pool that stages its changes.
    staged_tenants: BTreeSet<TenantId>,
    /// The Gateways that shards serve from a lost state.
    assumed_served: BTreeMap<GatewayKey, ServedAs>,
}

/// A version that the index gets without an event.
pub(crate) struct Switch {
    pub(crate) key: ObjectKey,
    pub(crate) spec: Spec,
    pub(crate) author: Option<String>,
}

impl Switch {
    pub(crate) fn to(key: &ObjectKey, spec: Spec) -> Self {
        Self {
            key: key.clone(),
            spec,
            author: None,
        }
    }

    /// `None` if this release cannot read the spec.
    pub(crate) fn event(&self) -> Option<Event> {
        let Some(bytes) = &self.spec else {
            return Some(Event::Delete(self.key.clone()));
        };
        let mut object = decode_stored(&self.key, bytes)?;
        object.meta_mut().stored.0.clone_from(&self.spec);
        Some(Event::Apply(object))
    }
}

impl Store {
    pub(crate) fn new(settings: operator_translate::Settings) -> Self {
        Self {
            model: Model {
                index: Index::new().with_main_pool(settings.pool.clone()),
                ingresses: Served::default(),
                translation: Translation::with(settings),
                inherited_owners: BTreeMap::new(),
            },
            specs: Specs::default(),
            last_good: Arc::default(),
            is_translated: false,
            outdated: Dirty::default(),
            rollout: RolloutMode::Direct,
            staged_tenants: BTreeSet::new(),
            assumed_served: BTreeMap::new(),
        }
    }

    /// Copies the settings, and the specs of some objects. [`Store::with_model`] adds the objects.
    pub(crate) fn excerpt(&self, keys: &BTreeSet<ObjectKey>) -> Self {
        Self {
            specs: self.specs.excerpt(keys),
            last_good: Arc::clone(&self.last_good),
            rollout: self.rollout,
            staged_tenants: self.staged_tenants.clone(),
            ..Self::new(self.model.translation.settings().clone())
        }
    }

    /// Replaces the objects with translated ones.
    pub(crate) fn with_model(self, model: Model) -> Self {
        Self {
            model,
            is_translated: true,
            ..self
        }
    }

    pub(crate) fn model(&self) -> &Model {
        &self.model
    }

    pub(crate) fn specs(&self) -> &Specs {
        &self.specs
    }

    pub(crate) fn kept(&self) -> Kept<'_> {
        self.last_good.beside(&self.model)
    }

    pub(crate) fn is_translated(&self) -> bool {
        self.is_translated
    }

    /// Returns the spec that the next commit stores. During a trial, the index has the live version
    /// instead.
    pub(crate) fn spec_to_commit(&self, key: &ObjectKey) -> Spec {
        self.specs.desired().value(&encode(key)).map(Arc::from)
    }

    pub(crate) fn falls_back(&self, key: &ObjectKey) -> bool {
        RouteKey::of(key).is_some_and(|route| self.model.translation.falls_back(&route))
    }

    /// Whether the changes of a namespace get a stage. Its Tenant decides, then the default
    /// Tenant, then the pools.
    pub(crate) fn is_staged(&self, namespace: &str) -> bool {
        let index = &self.model.index;
        let mut tenants = index
            .tenants_selecting(namespace)
            .take(1)
            .chain([api_pool::DEFAULT_TENANT]);
        let own = tenants.find_map(|name| index.tenant(name)?.spec.rollout);
        let is_pool_staged = || {
            self.rollout == RolloutMode::Staged
                || self.staged_tenants.contains(&index.tenant_of(namespace))
        };
        own.map_or_else(is_pool_staged, |own| own == RolloutMode::Staged)
    }

    /// Stores the first objects. The next translation must be one of all objects.
    pub(crate) fn load(&mut self, events: Vec<Event>) {
        self.is_translated = false;
        for event in events {
            let is_deleted = matches!(event, Event::Delete(_));
            let dirty = self.model.index.apply(self.specs.record(event));
            if is_deleted {
                self.outdated.merge(dirty);
            }
        }
        // The first revision compares all specs in any case. Until then, the list of changed specs
        // would stay among long-lived allocations, and leave holes.
        self.specs.forget_changes();
    }

    /// Stores changed objects for the next translation.
    pub(crate) fn apply(&mut self, events: Vec<Event>) {
        for event in events {
            // Also an equal version replaces the stored spec, which then lacks the former targets.
            if let Event::Apply(policy @ Object::RequestPolicy(_)) = &event {
                self.outdated.policies.insert(policy.key());
            }
            if let Event::Delete(key) = &event {
                self.model.translation.stop_keeping_room(key);
            }
            self.outdated
                .merge(self.model.index.apply(self.specs.record(event)));
        }
    }

    /// Gives the index other versions. An object that is unread or rejected stays so.
    pub(crate) fn switch(&mut self, switches: &[Switch]) {
        for switch in switches {
            let key = &switch.key;
            // The spec must be in the next revision, also if no entry changes.
            self.model.translation.touch_large_change(&key.namespace);
            let is_unread = self.model.index.stands_in(key);
            let rejection = self.model.index.rejected(key).cloned().map(Event::Reject);
            self.apply(switch.event().into_iter().chain(rejection).collect());
            if is_unread {
                self.model.index.set_unread(key);
            }
        }
    }

    /// Sets the spec of an object whose entries only a canary serves.
    pub(crate) fn set_spec_to_commit(&mut self, key: &ObjectKey, spec: Spec) {
        self.specs.store(key, spec);
    }

    /// Notes that the source has read an object, although the index does not get that version.
    pub(crate) fn set_read(&mut self, key: &ObjectKey) {
        self.outdated.merge(self.model.index.set_read(key));
    }

    pub(crate) fn set_unread(&mut self, key: &ObjectKey) {
        self.model.index.set_unread(key);
    }

    /// Takes over the committed format level, and the last valid versions of the objects that are
    /// rejected or unread. Cost: O(objects).
    pub(crate) fn restore_specs(&mut self, committed: &RoutingSnapshot, unread: &Unread) {
        let (index, outdated) = (&mut self.model.index, &mut self.outdated);
        if self.specs.restore(committed, index, unread, outdated) {
            self.is_translated = false;
        }
        // The default of an installation depends on the release that has begun its state.
        let default = if committed.first_level() >= Some(Level::LISTED_HEADERS) {
            ExternalAuthHeaders::Listed
        } else {
            ExternalAuthHeaders::AllByDefault
        };
        outdated.merge(index.set_default_auth_headers(default));
    }

    /// Takes over what the last leader has admitted, and its fallbacks. Cost: O(committed entries).
    pub(crate) fn restore_admitted(
        &mut self,
        committed: &RoutingSnapshot,
        adopted: &BTreeSet<GatewayKey>,
    ) {
        let (index, translation) = (&mut self.model.index, &mut self.model.translation);
        let admitted = Admitted::of(index, committed);
        translation.restore_quotas(index, admitted.objects, admitted.hosts);
        translation.restore_sizes(index, committed);
        translation.restore_hostnames(admitted.hostnames);
        translation.restore_name_holders(admitted.holders);
        translation.restore_reservations(admitted.reservations);
        self.is_translated &= !fallbacks::restore(index, committed);
        self.assume_served(committed, adopted, BTreeMap::new());
        if !adopted.is_empty() {
            self.model.translation.admit_all_sizes();
        }
    }

    /// Tells the translation how the committed Gateways are served, and those of a lost state.
    pub(crate) fn assume_served(
        &mut self,
        committed: &RoutingSnapshot,
        adopted: &BTreeSet<GatewayKey>,
        new: BTreeMap<GatewayKey, ServedAs>,
    ) {
        self.assumed_served
            .retain(|gateway, _| adopted.contains(gateway));
        self.assumed_served.extend(new);
        let mut served = self.assumed_served.clone();
        served.extend(served_gateways(committed));
        self.model.translation.restore_served(served);
    }

    /// Makes the Ingresses wait whose inputs are unread.
    pub(crate) fn wait_for(&mut self, unread: &Unread) {
        self.model.ingresses.wait_for(&mut self.model.index, unread);
    }

    fn unreadable<'a>(
        &'a self,
        committed: &'a RoutingSnapshot,
        unread: &'a Unread,
        is_held: &'a dyn Fn(&ObjectKey) -> bool,
    ) -> Unreadable<'a> {
        let index = &self.model.index;
        let has_known_state = move |key: &ObjectKey| {
            is_held(key) || index.stands_in(key) && self.spec_to_commit(key).is_none()
        };
        Unreadable::new(
            committed,
            index,
            unread,
            self.model.ingresses.waiting(),
            has_known_state,
        )
    }

    /// Finds the committed entries that must stay. Cost: O(committed entries).
    pub(crate) fn find_kept_entries(
        &mut self,
        committed: &RoutingSnapshot,
        unread: &Unread,
        is_held: &dyn Fn(&ObjectKey) -> bool,
    ) {
        let last_good = LastGood::of(
            &self.unreadable(committed, unread, is_held),
            &self.model.translation,
        );
        self.last_good = Arc::new(last_good);
        self.keep_backends(committed, []);
    }

    /// Keeps the endpoints of the kept rules, and those of `others`.
    pub(crate) fn keep_backends(
        &mut self,
        committed: &RoutingSnapshot,
        others: impl IntoIterator<Item = (RouteKey, BTreeSet<BackendKey>)>,
    ) {
        let mut kept = self.last_good.backends(committed, &self.model.index);
        kept.extend(others);
        self.model
            .translation
            .keep_backends(&self.model.index, kept);
    }

    /// Makes the next revision compare the specs of all objects. Cost: O(specs).
    pub(crate) fn mark_all_specs(&mut self, committed: &RoutingSnapshot) {
        self.specs.mark_all(committed);
    }

    /// Adds the specs that have changed since the last revision, each with its tenant.
    pub(crate) fn write_specs(&mut self, committed: &RoutingSnapshot, delta: &mut Delta) {
        delta.specs = self.specs.take_changes(committed, &self.model.translation);
        if committed.level() < Level::HISTORY || committed.epoch() == Epoch::NONE {
            return;
        }
        for op in &delta.specs {
            if let Ok(key) = decode::<ObjectKey>("object key", &op.key)
                && let TenantId::Tenant(name) = self.model.index.tenant_of(&key.namespace)
            {
                delta.origin.tenants.insert(key.namespace.to_string(), name);
            }
        }
    }

    pub(crate) fn compact(&mut self, committed: &RoutingSnapshot, leads: bool) {
        self.specs.compact(committed, leads);
    }

    pub(crate) fn stop_leading(&mut self) {
        let Model {
            index, translation, ..
        } = &mut self.model;
        self.outdated.merge(translation.abandon_large_changes());
        translation.forget_reported_memory(index);
        translation.keep_backends(index, BTreeMap::new());
        self.last_good = Arc::default();
    }
}
