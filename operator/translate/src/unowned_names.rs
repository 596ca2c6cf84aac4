//! Hostnames that no Tenant owns. The hosts of Ingresses can use them on a shared address: first come, first served.
//!
//! The age of an object decides only among newcomers. Otherwise, an edit of an old Ingress could take the host of another tenant. So this
//! part of the translation depends on the past, and a new leader reads the holders from the committed state.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Name};
use operator_index::{Index, Multimap};

/// The name of a listener that takes the requests for all unknown hosts.
pub const ANY_HOST: &str = "*";

/// Bound: the listeners of the hosts of Ingresses.
#[derive(Debug, Default)]
pub(crate) struct UnownedNames {
    wanted: BTreeMap<GatewayKey, BTreeSet<String>>,
    applicants: Multimap<String, GatewayKey>,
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
    pub(crate) fn settle(&mut self, view: &Index, changed: &mut BTreeSet<GatewayKey>) {
        let mut names = BTreeSet::new();
        for key in &*changed {
            let listeners = view
                .ingress_host(key)
                .into_iter()
                .flat_map(|gateway| &gateway.listeners);
            let new = BTreeSet::from_iter(
                listeners
                    .map(|listener| listener.hostname.as_deref().unwrap_or(ANY_HOST).to_owned()),
            );
            let old = self.wanted.remove(key).unwrap_or_default();
            self.applicants.relink(key, &old, &new);
            names.extend(old.into_iter().chain(new.iter().cloned()));
            if !new.is_empty() {
                self.wanted.insert(key.clone(), new);
            }
        }
        for name in names {
            let rank = |key: &&GatewayKey| {
                // If the Tenant gives up the name, its Ingress must stay in service.
                let is_owner = view.hostname_owner(&name).is_some_and(|owner| {
                    view.tenants_selecting(&key.namespace).next() == Some(owner)
                });
                let created_at = view.gateway(key).map(|gateway| gateway.meta.created_at);
                (
                    !is_owner,
                    !self.is_held_by(view, &name, &key.namespace),
                    created_at,
                )
            };
            let winner = self
                .applicants
                .of(&name)
                .min_by_key(rank)
                .map(|key| key.namespace.clone());
            changed.extend(self.applicants.of(&name).cloned());
            match winner {
                Some(namespace) => self.holders.insert(name, namespace),
                None => self.holders.remove(&name),
            };
        }
    }
}
