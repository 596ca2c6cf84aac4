//! Translates a change that affects many routes in turns, so that it delays no other tenant.
//!
//! An update translates a limited number of routes, those of the tenants with the fewest first. The
//! other routes form *large changes*. Until its last turn, a large change keeps its namespaces
//! *busy*, and *withholds* the entries of its Gateways.
//!
//! **Invariants**
//! - The entries of a busy namespace are in no [`Changes`]. So its objects go from one complete
//!   translation to the next, in all Gateways in the same update.
//! - The entries of other namespaces pass on a withheld Gateway only if they depend on nothing that
//!   is withheld (`withholding`).
//! - Facts are not withheld, because they never wait for an activation.
//! - The result depends on no promise of the caller: any event can arrive between two turns.
//!
//! The caller must postpone what belongs to the withheld entries: the removal of facts, new plans of
//! the Gateway and its Service, and the specs, statuses and history of the busy namespaces.

mod backlog;
mod withholding;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, Name, ObjectKey, RouteKey, TenantId};
use operator_index::{Dirty, Index, Parent};

pub(super) use self::backlog::Backlog;
pub use self::backlog::LargeChangeId;
use self::withholding::Effects;
use super::{Translation, Update};
use crate::changes::Changes;

/// Routes that an update translates at once. Another tenant's change waits for them.
pub const ROUTES_AT_ONCE: usize = 256;
/// A turn has this fraction of the routes of an update, because each event can wait for several.
const TURNS_PER_UPDATE: usize = 4;

/// The work that one update may do, and what `withholding` must know about it.
#[derive(Default)]
pub(super) struct Share {
    /// `None` without a limit.
    routes_left: Option<usize>,
    /// The routes that the large changes in `turns` have given to this update.
    due: BTreeSet<RouteKey>,
    turns: Vec<Turn>,
    effects: BTreeMap<GatewayKey, Effects>,
    /// See [`Dirty::affected_namespaces`].
    affected_namespaces: BTreeSet<Name>,
    /// Whether a hostname or a namespace has another tenant, which can affect all namespaces.
    changes_tenants: bool,
}

/// A large change whose turn this is.
struct Turn {
    id: LargeChangeId,
    policies_max: usize,
}

impl Share {
    fn of_routes(routes_max: usize) -> Self {
        Self {
            routes_left: Some(routes_max),
            ..Self::default()
        }
    }

    fn is_unlimited(&self) -> bool {
        self.routes_left.is_none()
    }
}

impl Translation {
    /// As [`Translation::update`], but translates at most `routes_max` routes. Call
    /// [`Translation::take_turn`] while there are [`Translation::large_changes`].
    pub fn update_fairly(&mut self, view: &Index, dirty: Dirty, routes_max: usize) -> Changes {
        self.translate_share(view, dirty, Share::of_routes(routes_max))
    }

    /// Continues the large changes whose turn it is. The result has the entries of those that end.
    /// `dirty` and `routes_max` are as for [`Translation::update_fairly`].
    pub fn take_turn(&mut self, view: &Index, mut dirty: Dirty, routes_max: usize) -> Changes {
        let mut share = Share::of_routes(routes_max);
        let mut room = routes_max.div_ceil(TURNS_PER_UPDATE);
        while room > 0
            && let Some(id) = self.backlog.next_turn()
        {
            let size = room + self.backlog.extra_share(id);
            let routes = self.backlog.take_routes(id, size);
            let policies_max = size - routes.len();
            share.turns.push(Turn { id, policies_max });
            room = room.saturating_sub(routes.len().max(1));
            share.due.extend(routes);
        }
        dirty.routes.extend(share.due.iter().cloned());
        self.translate_share(view, dirty, share)
    }

    /// Makes the next [`Translation::update`] end the large change of a namespace, if it has one.
    pub fn touch_large_change(&mut self, namespace: &Name) {
        self.backlog.touch(namespace);
    }

    /// Translates `dirty` completely, and ends the large changes that it touches.
    pub(super) fn update_completely(&mut self, view: &Index, dirty: Dirty) -> Changes {
        let routes = dirty.routes.iter().map(|key| &key.namespace);
        let namespaces = routes
            .chain(dirty.gateways.iter().map(|key| &key.namespace))
            .chain(dirty.listener_sets.iter().map(|key| &key.namespace))
            .chain(dirty.policies.iter().map(|key| &key.namespace));
        for namespace in namespaces {
            self.backlog.touch(namespace);
        }
        let mut changes = self.translate_share(view, dirty, Share::default());
        while let Some(id) = self.backlog.next_touched() {
            let mut dirty = Dirty::default();
            dirty
                .routes
                .extend(self.backlog.take_routes(id, usize::MAX));
            let policies_max = usize::MAX;
            let share = Share {
                turns: vec![Turn { id, policies_max }],
                ..Share::default()
            };
            changes.append(self.translate_share(view, dirty, share));
        }
        changes
    }

    fn translate_share(&mut self, view: &Index, mut dirty: Dirty, mut share: Share) -> Changes {
        share.affected_namespaces = std::mem::take(&mut dirty.affected_namespaces);
        share.changes_tenants = !(dirty.hostnames.is_empty() && dirty.namespaces.is_empty());
        for key in &dirty.gateways {
            let effects = share.effects.entry(key.clone()).or_default();
            effects.former_spec = self.gateway_spec(key).cloned();
        }
        self.translate(view, dirty, false, share)
    }

    /// Ends all large changes without their entries. Translate the result next, and then compare
    /// all entries with the committed ones.
    pub fn abandon_large_changes(&mut self) -> Dirty {
        self.backlog.clear()
    }

    /// The large changes that have not ended, the oldest first.
    pub fn large_changes(
        &self,
    ) -> impl DoubleEndedIterator<Item = LargeChangeId> + ExactSizeIterator {
        self.backlog.ids()
    }

    /// Whether the objects of a namespace are part of a large change. Their translation is then
    /// incomplete, and ahead of the reported entries.
    pub fn is_busy(&self, namespace: &str) -> bool {
        self.backlog.of_namespace(namespace).is_some()
    }

    /// Whether the entries of a Gateway or of its part can differ from the reported ones, and must
    /// not be committed.
    pub fn is_withheld(&self, gateway: &GatewayKey) -> bool {
        !self.backlog.is_empty() && self.backlog.of_gateway(&gateway.whole()).is_some()
    }

    /// Whether an object can protect the routes of other namespaces. Its changes must keep their
    /// order with those of these routes. Cost for a policy or a parent: O(routes of the parents in
    /// its namespace).
    pub fn can_protect_guests(&self, view: &Index, object: &ObjectKey) -> bool {
        let namespace = &object.namespace;
        if namespace.is_empty() || namespace == self.settings.platform_namespace() {
            return true;
        }
        let is_above_routes = Kind::of(object).is_some_and(|kind| {
            Kind::INHERITED_POLICIES.contains(&kind)
                || matches!(kind, Kind::Gateway | Kind::ListenerSet)
        });
        let is_guest = |route: &RouteKey| route.namespace != *namespace;
        is_above_routes
            && view.parents_in(namespace).any(|parent| match &parent {
                Parent::Gateway(gateway) => view.routes_of_gateway(gateway).any(is_guest),
                Parent::ListenerSet(_) => view.routes_of_parent(&parent).any(is_guest),
            })
    }

    /// Whether a route waits for a turn.
    pub fn is_untranslated(&self, view: &Index, route: &RouteKey) -> bool {
        self.backlog.with_route(view, route).is_some()
    }

    /// Number of routes and policies that wait for a turn.
    pub fn untranslated_objects(&self) -> usize {
        self.backlog.waiting_objects()
    }

    /// Takes the marked routes that this update has room for, and leaves the others to later turns.
    pub(super) fn routes_with_turn(&mut self, view: &Index, update: &mut Update) -> Vec<RouteKey> {
        let marked = std::mem::take(&mut update.routes);
        let Share {
            routes_left: Some(room),
            due,
            ..
        } = &mut update.share
        else {
            return marked.into_iter().collect();
        };
        let (mut now, mut by_tenant) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        let mut tenants = BTreeMap::new();
        for route in marked {
            if due.remove(&route) {
                now.push(route);
                continue;
            }
            let tenant = tenants.entry(route.namespace.clone());
            let tenant = tenant.or_insert_with_key(|namespace| view.tenant_of(namespace));
            match by_tenant.get_mut(tenant) {
                Some(routes) => routes.push(route),
                None => _ = by_tenant.insert(tenant.clone(), vec![route]),
            }
        }
        let mut groups: Vec<Vec<RouteKey>> = by_tenant.into_values().collect();
        groups.sort_by_key(Vec::len);
        let mut later = Vec::new();
        for routes in groups {
            if routes.len() <= *room && !routes.iter().any(|key| self.is_busy(&key.namespace)) {
                *room -= routes.len();
                now.extend(routes);
            } else {
                later.push(routes);
            }
        }
        for routes in later {
            self.postpone(view, routes, update);
        }
        now
    }

    /// Adds the routes of one tenant to a large change. [`Translation::withhold`] finds their new
    /// Gateways.
    fn postpone(&mut self, view: &Index, routes: Vec<RouteKey>, update: &mut Update) {
        let namespaces: BTreeSet<&Name> = routes.iter().map(|key| &key.namespace).collect();
        let translated = routes.iter().filter_map(|key| self.routes.get(key));
        let gateways: BTreeSet<&GatewayKey> = translated
            .flat_map(|route| {
                let parents = route.attachment.status.parents.iter();
                parents
                    .map(|parent| &parent.gateway)
                    .chain(&route.attachment.gateways)
            })
            .collect();
        for gateway in &gateways {
            if let Some(effects) = update.effects_on(gateway) {
                effects.is_incomplete = true;
            }
        }
        let id = self.backlog.join(view, namespaces, gateways, []);
        self.backlog.add_routes(view, id, routes);
    }

    /// Takes the routes that wait for a turn from the listeners of a deleted Gateway. A new Gateway
    /// of the same name begins to count its routes from 0.
    fn detach_untranslated_routes(&mut self, gateway: &GatewayKey) {
        let change = self.backlog.of_gateway(gateway).into_iter();
        for key in change.flat_map(|id| self.backlog.routes_of(id)) {
            if let Some(route) = self.routes.get_mut(key) {
                let attachment = std::sync::Arc::make_mut(&mut route.attachment);
                let attached = std::mem::take(&mut attachment.attached).into_iter();
                attachment.attached = attached.filter(|(other, _)| other != gateway).collect();
            }
        }
    }

    /// Takes the tenants whose free room must wait: a route of a large change can be older than the
    /// objects that wait for it.
    pub(super) fn take_busy_tenants_with_room(&mut self, view: &Index) -> Vec<TenantId> {
        let backlog = &self.backlog;
        let is_busy = |tenant: &TenantId| match tenant {
            TenantId::Namespace(namespace) => backlog.has_routes_for(namespace),
            TenantId::Tenant(name) => view
                .selected_namespaces(name)
                .any(|namespace| backlog.has_routes_for(namespace)),
        };
        if backlog.is_empty() {
            return Vec::new();
        }
        self.quotas.freed.extract_if(.., is_busy).collect()
    }

    /// Leaves the statuses of policies in busy namespaces to the last turns. One policy can have
    /// thousands of targets, and each of them marks it.
    pub(super) fn postpone_policies(&mut self, update: &mut Update) {
        if self.backlog.is_empty() {
            return;
        }
        update
            .policies
            .retain(|policy| !self.backlog.add_policy(policy));
        for turn in &update.share.turns {
            update
                .policies
                .extend(self.backlog.take_policies(turn.id, turn.policies_max));
        }
    }
}
