//! A *guest* is a tenant with routes or ListenerSets on the Gateway of another tenant. Their traffic counts for the guest.

use std::sync::Arc;

use api::{Name, TenantId};

use crate::tenancy::shares::Tenant;
use crate::tenancy::traffic::Traffic;

type Map<K, V> =
    imbl::GenericHashMap<K, V, foldhash::fast::RandomState, imbl::shared_ptr::DefaultSharedPtr>;

/// One guest on one Gateway.
#[derive(Debug)]
pub(crate) struct Guest {
    pub(crate) tenant: Arc<Tenant>,
    pub(crate) traffic: Traffic,
}

/// The guests of one Gateway. A clone costs O(1).
#[derive(Debug, Clone, Default)]
pub(crate) struct Guests {
    by_namespace: Map<Name, Arc<Guest>>,
    /// Each with its number of namespaces.
    by_tenant: imbl::OrdMap<TenantId, (Arc<Guest>, usize)>,
}

impl Guests {
    pub(crate) fn of_namespace(&self, namespace: &str) -> Option<&Arc<Guest>> {
        self.by_namespace.get(namespace)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<Guest>> {
        self.by_tenant.values().map(|(guest, _)| guest)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_namespace.is_empty()
    }

    /// Sets or removes the tenant of a namespace. A guest keeps its counters while it has a namespace.
    pub(crate) fn set(&mut self, namespace: &Name, tenant: Option<Arc<Tenant>>) {
        let old = self.by_namespace.remove(namespace);
        if let Some(tenant) = tenant {
            let known = self.by_tenant.entry(tenant.id.clone());
            let (guest, namespaces) = known.or_insert_with(|| {
                (
                    Arc::new(Guest {
                        tenant,
                        traffic: Traffic::new(1),
                    }),
                    0,
                )
            });
            *namespaces += 1;
            self.by_namespace
                .insert(namespace.clone(), Arc::clone(guest));
        }
        if let Some((guest, namespaces @ 2..)) =
            old.and_then(|old| self.by_tenant.remove(&old.tenant.id))
        {
            self.by_tenant
                .insert(guest.tenant.id.clone(), (guest, namespaces - 1));
        }
    }
}
