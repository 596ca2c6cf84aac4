//! Hostnames that no Tenant owns. The hosts of Ingresses can use them on a shared address: first come, first served.
//!
//! The age of an object decides only among newcomers. Otherwise, an edit of an old Ingress could take the host of another tenant. So this
//! part of the translation depends on the past, and a new leader reads the holders from the committed state.
//!
//! A wildcard and the names below it have one tenant too, unless the platform has one of them or permits shared hosts.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Name};
use operator_index::{Index, Multimap};

use crate::hostname::wider;

/// The name of a listener that takes the requests for all unknown hosts.
pub const ANY_HOST: &str = "*";

/// Bound: the listeners of the hosts of Ingresses.
#[derive(Debug, Default)]
pub(crate) struct UnownedNames {
    wanted: BTreeMap<GatewayKey, BTreeSet<String>>,
    applicants: Multimap<String, GatewayKey>,
    /// For each wildcard, the wanted names that it covers.
    narrower: Multimap<String, String>,
    /// For each name, a namespace of the tenant that holds it.
    pub(crate) holders: BTreeMap<String, Name>,
}

impl UnownedNames {
    /// Whether the tenant of a namespace holds a name.
    pub(crate) fn is_held_by(&self, view: &Index, name: &str, namespace: &str) -> bool {
        self.holders
            .get(name)
            .is_some_and(|holder| view.tenant_of(holder) == view.tenant_of(namespace))
    }

    /// Decides who holds the names of changed Gateways, and adds the other applicants for these names to `changed`.
    pub(crate) fn settle(
        &mut self,
        view: &Index,
        platform: &str,
        changed: &mut BTreeSet<GatewayKey>,
    ) {
        let mut names =
            BTreeSet::from_iter(changed.iter().flat_map(|key| self.update_wanted(view, key)));
        let unblocked = names
            .iter()
            .flat_map(|name| self.overlapping(name))
            .filter(|name| !self.holders.contains_key(name));
        names.append(&mut unblocked.collect());
        let mut applications = Vec::new();
        for name in &names {
            if self.active_holder(view, name).is_none() {
                self.holders.remove(name);
            }
            for key in self.applicants.of(name) {
                changed.insert(key.clone());
                // The owner holds the name too, so that its Ingress stays in service if the Tenant gives up the name.
                let is_stranger = view.hostname_owner(name).is_none_or(|owner| {
                    view.tenants_selecting(&key.namespace).next() != Some(owner)
                });
                let rank = view.gateway(key).map(|gateway| {
                    let is_alias = gateway
                        .listeners
                        .first()
                        .is_some_and(|first| name_of(first) != name);
                    (is_alias, name.starts_with('*'), gateway.meta.created_at)
                });
                applications.push((is_stranger, rank, key.namespace.clone(), name));
            }
        }
        applications.sort();
        for (is_stranger, _, namespace, name) in applications {
            let gets_name = match self.holders.contains_key(name) {
                true => !is_stranger && !self.is_held_by(view, name, &namespace),
                false => !is_stranger || !self.overlaps_others(view, platform, name, &namespace),
            };
            if gets_name {
                self.holders.insert(name.clone(), namespace);
            }
        }
    }

    /// Returns the names that a Gateway has wanted, and those that it wants now.
    fn update_wanted(&mut self, view: &Index, key: &GatewayKey) -> BTreeSet<String> {
        let listeners = view
            .gateway_with_host_rights(key)
            .into_iter()
            .flat_map(|gateway| &gateway.listeners);
        let new = BTreeSet::from_iter(listeners.map(|listener| name_of(listener).to_owned()));
        let old = self.wanted.remove(key).unwrap_or_default();
        self.applicants.relink(key, &old, &new);
        for name in old.symmetric_difference(&new) {
            let is_wanted = self.applicants.of(name).next().is_some();
            wider(name)
                .flatten()
                .for_each(|wildcard| self.narrower.set(&wildcard, name, is_wanted));
        }
        let both = &old | &new;
        if !new.is_empty() {
            self.wanted.insert(key.clone(), new);
        }
        both
    }

    /// The holder, if its tenant still wants the name or may want it.
    fn active_holder(&self, view: &Index, name: &str) -> Option<&Name> {
        self.holders.get(name).filter(|holder| {
            view.has_waiting_ingresses(holder)
                || self
                    .applicants
                    .of(name)
                    .any(|key| self.is_held_by(view, name, &key.namespace))
        })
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
        is_top_level
            || self.overlapping(name).any(|other| {
                self.active_holder(view, &other)
                    .is_some_and(|holder| *holder != platform)
                    && !self.is_held_by(view, &other, namespace)
            })
    }
}

fn name_of(listener: &operator_objects::spec::Listener) -> &str {
    listener.hostname.as_deref().unwrap_or(ANY_HOST)
}
