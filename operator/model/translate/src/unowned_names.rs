//! Hostnames that no Tenant owns. The hosts of Ingresses, and tenants with `otherHostnames: FirstUse`, can use them on a shared address:
//! first come, first served.
//!
//! The age of an object decides only among newcomers. Otherwise, an edit of an old Ingress could take the host of another tenant. So this
//! part of the translation depends on the past, and a new leader reads the holders from the committed state.
//!
//! Only an object with room in its tenant's quota holds a name. The translation decides about that room, so a name is given before the
//! translation, and taken back after it.
//!
//! A wildcard and the names below it have one tenant too, unless the platform has one of them or permits shared hosts.

mod first_use;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Name, TenantId};
use operator_index::{Dirty, Index, Multimap, Parent};

pub(crate) use self::first_use::RESERVED_DAYS;
use self::first_use::Reservations;
pub use self::first_use::ReservedNames;
use crate::Settings;
use crate::hostname::wider;
use crate::shared_address::{ANY_HOST, Claims};

/// Bound: the listeners with such names, and the reservations.
#[derive(Debug, Default)]
pub(crate) struct UnownedNames {
    wanted: BTreeMap<Parent, BTreeSet<String>>,
    applicants: Multimap<String, Parent>,
    /// The names that an object would hold if its quota had room for it.
    without_room: BTreeMap<Parent, BTreeSet<String>>,
    /// The names whose reservations may change in this update.
    touched: BTreeSet<String>,
    /// For each wildcard, the wanted or reserved names that it covers.
    narrower: Multimap<String, String>,
    pub(crate) holders: BTreeMap<String, NameHolder>,
    pub(crate) reservations: Reservations,
}

/// Who holds a hostname that no Tenant owns.
#[derive(Debug)]
pub struct NameHolder {
    /// A namespace that uses the name. All namespaces of its tenant can use the name too.
    pub namespace: Name,
    /// The tenant of that namespace at the last decision. If the namespace leaves, this tenant keeps the name for its other namespaces.
    pub last_tenant: TenantId,
}

impl NameHolder {
    fn new(view: &Index, namespace: &str) -> Self {
        Self {
            namespace: namespace.into(),
            last_tenant: view.tenant_of(namespace),
        }
    }
}

/// The names of an object that had a holder before [`UnownedNames::offer`].
pub(crate) struct HeldBefore(BTreeSet<String>);

impl UnownedNames {
    /// A follower has decided about room without the committed state, so its decisions end here.
    pub(crate) fn restore(&mut self, holders: BTreeMap<String, NameHolder>) {
        self.holders = holders;
        self.without_room.clear();
    }

    /// Whether the tenant of a namespace holds a name.
    pub(crate) fn is_held_by(&self, view: &Index, name: &str, namespace: &str) -> bool {
        self.holders
            .get(name)
            .is_some_and(|holder| view.tenant_of(&holder.namespace) == view.tenant_of(namespace))
    }

    /// Whether all tenants share a name, and its holder uses it only for Ingresses on other addresses
    /// than that of a Gateway. The Gateway then takes no request from the holder.
    pub(crate) fn is_shared_across_addresses(
        &self,
        view: &Index,
        name: &str,
        gateway: &GatewayKey,
    ) -> bool {
        let Some(own) = view.gateway(gateway) else {
            return false;
        };
        // The Ingresses for one shared host on one address wait together. An alias is not such a host.
        let waits_elsewhere = || {
            let is_own_host = own
                .listeners
                .first()
                .is_some_and(|first| name_of(first) == name);
            let host = if name == ANY_HOST { "" } else { name };
            is_own_host
                && own.meta.uid == api::ingress::DERIVED_GATEWAY_UID
                && view
                    .namespaces_waiting_for(host)
                    .any(|other| self.is_held_by(view, name, other))
        };
        let applicants = self.applicants.of(name);
        let mut holders = applicants
            .filter(|key| self.is_held_by(view, name, key.namespace()))
            .peekable();
        view.is_shared_host(name)
            && !self.reservations.by_name.contains_key(name)
            && (holders.peek().is_some() || waits_elsewhere())
            && holders.all(|key| {
                ingress_host(view, key).is_some_and(|other| other.class_name != own.class_name)
            })
    }

    /// Whether a Gateway is the host of Ingresses, and its tenant holds the hostname or an alias.
    pub(crate) fn holds_hostname(&self, view: &Index, key: &GatewayKey) -> bool {
        let host = view.gateway_with_host_rights(key);
        let mut listeners = host.into_iter().flat_map(|gateway| &gateway.listeners);
        listeners.any(|listener| self.is_held_by(view, name_of(listener), &key.namespace))
    }

    /// Whether an object applies for a name.
    pub(crate) fn is_wanted_by(&self, parent: &Parent, name: &str) -> bool {
        self.wanted
            .get(parent)
            .is_some_and(|names| names.contains(name))
    }

    /// Whether a name is reserved for the tenant of a namespace.
    pub(crate) fn is_reserved_for(&self, view: &Index, name: &str, namespace: &str) -> bool {
        let reservation = self.reservations.by_name.get(name);
        reservation.is_some_and(|reservation| reservation.tenant == view.tenant_of(namespace))
    }

    /// Decides who holds the names of changed objects, and marks the other applicants for these names.
    pub(crate) fn settle(
        &mut self,
        view: &Index,
        settings: &Settings,
        claims: &Claims,
        dirty: &mut Dirty,
    ) {
        let names = self.changed_names(view, settings, dirty);
        let mut applications = Vec::new();
        for name in &names {
            match self.next_holder(view, name) {
                Some(holder) => self.holders.insert(name.clone(), holder),
                None => self.holders.remove(name),
            };
            dirty.mark_parents(self.applicants.of(name).cloned());
            for key in self.with_room(name) {
                applications.push((
                    !has_priority(view, claims, key, name),
                    rank(view, key, name),
                    Name::from(key.namespace()),
                    name,
                ));
            }
        }
        applications.sort();
        let platform = settings.platform_namespace();
        for (is_stranger, _, namespace, name) in applications {
            let gets_name = match self.holders.contains_key(name) {
                true => !is_stranger && self.can_displace(view, name, &namespace),
                false => !is_stranger || self.is_free(view, platform, name, &namespace),
            };
            if gets_name {
                self.holders
                    .insert(name.clone(), NameHolder::new(view, &namespace));
            }
        }
        self.touched = names;
    }

    /// Gives an object the names that are free, because it may have room now. Translate it next, and then call [`UnownedNames::confirm`].
    pub(crate) fn offer(&mut self, view: &Index, settings: &Settings, key: &Parent) -> HeldBefore {
        self.without_room.remove(key);
        let wanted = self.wanted.get(key).into_iter().flatten().cloned();
        let (held, others): (BTreeSet<_>, _) =
            wanted.partition(|name| self.holders.contains_key(name));
        for name in others {
            if self.is_free(view, settings.platform_namespace(), &name, key.namespace()) {
                self.holders
                    .insert(name, NameHolder::new(view, key.namespace()));
            }
        }
        HeldBefore(held)
    }

    /// Takes back the names for which a translated object has no room. Returns the other objects that can gain or lose a name.
    pub(crate) fn confirm(
        &mut self,
        view: &Index,
        key: &Parent,
        before: &HeldBefore,
        served: &BTreeSet<String>,
        is_within_quota: bool,
    ) -> BTreeSet<Parent> {
        let wanted = self.wanted.get(key).into_iter().flatten();
        let held = wanted.filter(|name| self.is_held_by(view, name, key.namespace()));
        let held = Vec::from_iter(held.cloned());
        let has_room = |name: &String| match ingress_host(view, key) {
            // All its names share the room of one route.
            Some(_) => is_within_quota,
            None => served.contains(name),
        };
        let without_room = BTreeSet::from_iter(held.iter().filter(|name| !has_room(name)).cloned());
        if !without_room.is_empty() {
            self.without_room.insert(key.clone(), without_room);
        }
        let mut rivals = BTreeSet::new();
        for name in held {
            if self.active_holder(view, &name).is_none() {
                self.holders.remove(&name);
            }
            if self.holders.contains_key(&name) != before.0.contains(&name) {
                let names = self.overlapping(&name).chain([name.clone()]);
                names.for_each(|name| rivals.extend(self.applicants.of(&name).cloned()));
            }
            self.touched.insert(name);
        }
        rivals.remove(key);
        rivals
    }

    /// Reserves the names that have got a user in this update, and starts the time of those that have lost it.
    pub(crate) fn update_reservations(&mut self, view: &Index) {
        for name in std::mem::take(&mut self.touched) {
            self.update_reservation(view, &name);
        }
    }

    /// The applicants for a name, apart from those for which their quota has no room.
    fn with_room<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Parent> {
        self.applicants.of(name).filter(move |key| {
            self.without_room
                .get(key)
                .is_none_or(|names| !names.contains(name))
        })
    }

    /// Whether a namespace can take a name that has no holder.
    fn is_free(&self, view: &Index, platform: &str, name: &str, namespace: &str) -> bool {
        !self.reservations.excludes(view, name, namespace)
            && !self.overlaps_others(view, platform, name, namespace)
    }

    /// Updates the applicants. Returns the names that may get another holder.
    fn changed_names(
        &mut self,
        view: &Index,
        settings: &Settings,
        dirty: &Dirty,
    ) -> BTreeSet<String> {
        let sets = dirty
            .gateways
            .iter()
            .flat_map(|gateway| view.listener_sets_of(gateway))
            .chain(&dirty.listener_sets);
        let changed = dirty
            .gateways
            .iter()
            .cloned()
            .map(Parent::Gateway)
            .chain(sets.cloned().map(Parent::ListenerSet));
        let mut names = std::mem::take(&mut self.reservations.due);
        names.extend(
            dirty
                .hostnames
                .iter()
                .filter(|name| self.reservations.by_name.contains_key(*name))
                .cloned(),
        );
        names.extend(changed.flat_map(|key| self.update_wanted(view, settings, &key)));
        for name in &names {
            let is_taken = self.applicants.of(name).next().is_some()
                || self.reservations.by_name.contains_key(name);
            wider(name)
                .flatten()
                .for_each(|wildcard| self.narrower.set(&wildcard, name, is_taken));
        }
        let unblocked = names
            .iter()
            .flat_map(|name| self.overlapping(name))
            .filter(|name| !self.holders.contains_key(name));
        names.append(&mut unblocked.collect());
        names
    }

    fn update_reservation(&mut self, view: &Index, name: &String) {
        // The administrator has moved the name. It does not return when the Tenant no longer lists it.
        if let Some(owner) = view
            .hostname_owner(name)
            .map(|owner| TenantId::Tenant(owner.into()))
            && self
                .reservations
                .by_name
                .get(name)
                .is_some_and(|reservation| reservation.tenant != owner)
        {
            self.reservations.set_user(name, Some(owner));
        }
        let user = self.with_room(name).find(|key| {
            ingress_host(view, key).is_none() && self.is_held_by(view, name, key.namespace())
        });
        let user = user.map(|key| view.tenant_of(key.namespace()));
        self.reservations.set_user(name, user);
    }

    /// Returns the names that an object has wanted, and those that it wants now.
    fn update_wanted(
        &mut self,
        view: &Index,
        settings: &Settings,
        key: &Parent,
    ) -> BTreeSet<String> {
        let new = match ingress_host(view, key) {
            Some(gateway) => gateway
                .listeners
                .iter()
                .map(|listener| name_of(listener).to_owned())
                .collect(),
            None => first_use::wanted_names(view, settings, key).unwrap_or_default(),
        };
        let old = self.wanted.remove(key).unwrap_or_default();
        self.applicants.relink(key, &old, &new);
        let both = &old | &new;
        if old != new {
            self.without_room.remove(key);
        }
        if !new.is_empty() {
            self.wanted.insert(key.clone(), new);
        }
        both
    }

    /// The namespace of the holder, if its current tenant still wants the name or may want it.
    fn active_holder(&self, view: &Index, name: &str) -> Option<&Name> {
        let holder = self.holders.get(name).map(|holder| &holder.namespace);
        holder.filter(|holder| {
            view.has_waiting_ingresses(holder)
                || self
                    .with_room(name)
                    .any(|key| self.is_held_by(view, name, key.namespace()))
        })
    }

    /// A name stays with its tenant while one of the tenant's namespaces wants it. Otherwise, it follows its namespace to another tenant,
    /// so that a new or renamed Tenant keeps the names of its namespaces.
    fn next_holder(&self, view: &Index, name: &str) -> Option<NameHolder> {
        let holder = self.holders.get(name)?;
        // The aliases of a waiting Ingress are not known, so it may want any name that its namespace holds.
        let has_waiting_ingresses = view.has_waiting_ingresses(&holder.namespace);
        let namespace_in = |tenant: &TenantId| {
            has_waiting_ingresses
                .then_some(&*holder.namespace)
                .into_iter()
                .chain(self.with_room(name).map(Parent::namespace))
                .chain(view.namespaces_waiting_for(name))
                .find(|namespace| view.tenant_of(namespace) == *tenant)
        };
        let next = namespace_in(&holder.last_tenant)
            .or_else(|| namespace_in(&view.tenant_of(&holder.namespace)))?;
        Some(NameHolder::new(view, next))
    }

    /// Whether an object with priority gets a name that has a holder. A namespace that has left its tenant still serves the name, and so
    /// has priority, but the reservation stays with the tenant.
    fn can_displace(&self, view: &Index, name: &str, namespace: &str) -> bool {
        let is_reserved = |holder: &NameHolder| {
            view.hostname_owner(name).is_none()
                && self.is_reserved_for(view, name, &holder.namespace)
        };
        !self.is_held_by(view, name, namespace) && !self.holders.get(name).is_some_and(is_reserved)
    }

    fn overlapping(&self, name: &str) -> impl Iterator<Item = String> {
        wider(name).flatten().chain(self.narrower.of(name).cloned())
    }

    fn overlaps_others(&self, view: &Index, platform: &str, name: &str, namespace: &str) -> bool {
        if namespace == platform
            || view
                .host_rights()
                .is_some_and(|rights| rights.can_catch_all)
        {
            return false;
        }
        // `*.com` would lock out almost all later tenants.
        let is_top_level = name
            .strip_prefix("*.")
            .is_some_and(|domain| !domain.contains('.'));
        let is_reserved = |other: &String| self.reservations.excludes(view, other, namespace);
        is_top_level
            || self.narrower.of(name).any(is_reserved)
            || self.overlapping(name).any(|other| {
                self.active_holder(view, &other)
                    .is_some_and(|holder| *holder != platform)
                    && !self.is_held_by(view, &other, namespace)
            })
    }
}

fn ingress_host<'v>(view: &'v Index, key: &Parent) -> Option<&'v operator_objects::spec::Gateway> {
    match key {
        Parent::Gateway(key) => Some(view.gateway_with_host_rights(key)?),
        Parent::ListenerSet(_) => None,
    }
}

/// Whether an object takes a name even from its holder. So the objects of a Tenant stay in service when the Tenant no longer lists the name:
/// an Ingress holds it beforehand, and a listener with `FirstUse` still serves it when it applies.
fn has_priority(view: &Index, claims: &Claims, key: &Parent, name: &str) -> bool {
    match view.hostname_owner(name) {
        Some(owner) => view.tenants_selecting(key.namespace()).next() == Some(owner),
        None => {
            ingress_host(view, key).is_none()
                && view
                    .gateway_of(key)
                    .is_some_and(|gateway| claims.is_served(&(gateway, key.owner()), name))
        }
    }
}

/// Among newcomers, the lowest rank gets a name.
fn rank(view: &Index, key: &Parent, name: &str) -> Option<(bool, bool, api::Timestamp)> {
    let first = ingress_host(view, key).and_then(|gateway| gateway.listeners.first());
    let is_alias = first.is_some_and(|first| name_of(first) != name);
    let meta = match key {
        Parent::Gateway(key) => &view.gateway(key)?.meta,
        Parent::ListenerSet(key) => &view.listener_set(key)?.meta,
    };
    Some((is_alias, name.starts_with('*'), meta.created_at))
}

fn name_of(listener: &operator_objects::spec::Listener) -> &str {
    listener.hostname.as_deref().unwrap_or(ANY_HOST)
}
