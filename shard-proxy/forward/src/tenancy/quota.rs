//! A limited resource that namespaces share.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use api::TenantId;
use parking_lot::Mutex;

/// A resource of one worker or backend, in bytes or places. A namespace can take more only while its part is not larger than what then remains
/// free. So one namespace can use at most half, and a part always remains for others. For connections, see `shares.rs`.
#[derive(Debug)]
pub(crate) struct Quota {
    max: usize,
    usage: Mutex<Usage>,
}

#[derive(Debug, Default)]
struct Usage {
    used: usize,
    namespaces: HashMap<Arc<str>, usize>,
    tenants: HashMap<TenantId, usize>,
}

impl Quota {
    pub(crate) fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            max,
            usage: Mutex::default(),
        })
    }

    /// An empty part for a request of a namespace.
    pub(crate) fn part(self: &Arc<Self>, namespace: &str) -> QuotaPart {
        QuotaPart {
            quota: Arc::clone(self),
            namespace: namespace.into(),
            tenant: None,
            amount: 0,
        }
    }
}

/// What a request uses of a [`Quota`], until it is dropped.
#[derive(Debug)]
pub(crate) struct QuotaPart {
    quota: Arc<Quota>,
    namespace: Arc<str>,
    tenant: Option<TenantId>,
    amount: usize,
}

impl QuotaPart {
    /// Lets an empty part also count for a tenant, which can have many namespaces. A tenant can use four times what remains free.
    pub(crate) fn of_tenant(mut self, tenant: TenantId) -> Self {
        self.tenant = Some(tenant);
        self
    }

    /// Passes an empty part to the tenant that its connection has now.
    pub(crate) fn follow(&mut self, tenant: &TenantId) {
        if self.amount == 0 && self.tenant.as_ref().is_some_and(|own| own != tenant) {
            (self.namespace, self.tenant) = (tenant.to_string().into(), Some(tenant.clone()));
        }
    }

    /// Takes more. Returns whether the namespace can have it; otherwise nothing changes.
    pub(crate) fn grow(&mut self, amount: usize) -> bool {
        if amount == 0 {
            return true;
        }
        let usage = &mut *self.quota.usage.lock();
        let used = usage.used + amount;
        let of_namespace = usage.namespaces.get(&self.namespace);
        let of_namespace = of_namespace.copied().unwrap_or(0) + amount;
        if used > self.quota.max || of_namespace > self.quota.max - used {
            return false;
        }
        if let Some(tenant) = &self.tenant {
            let of_tenant = usage.tenants.get(tenant).copied().unwrap_or(0) + amount;
            if of_tenant > 4 * (self.quota.max - used) {
                return false;
            }
            usage.tenants.insert(tenant.clone(), of_tenant);
        }
        usage.used = used;
        let namespace = Arc::clone(&self.namespace);
        usage.namespaces.insert(namespace, of_namespace);
        self.amount += amount;
        true
    }

    /// Gives back all that exceeds an amount.
    pub(crate) fn shrink_to(&mut self, amount: usize) {
        self.shrink(self.amount.saturating_sub(amount));
    }

    /// Gives a part back.
    pub(crate) fn shrink(&mut self, amount: usize) {
        self.amount -= amount;
        let usage = &mut *self.quota.usage.lock();
        usage.used -= amount;
        subtract(&mut usage.namespaces, &self.namespace, amount);
        if let Some(tenant) = &self.tenant {
            subtract(&mut usage.tenants, tenant, amount);
        }
    }
}

impl Drop for QuotaPart {
    fn drop(&mut self) {
        if self.amount > 0 {
            self.shrink(self.amount);
        }
    }
}

fn subtract<K: Hash + Eq>(amounts: &mut HashMap<K, usize>, key: &K, amount: usize) {
    if let Some(used) = amounts.get_mut(key) {
        *used -= amount;
        if *used == 0 {
            amounts.remove(key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_with_many_namespaces_leaves_a_fifth() {
        let quota = Quota::new(100);
        let mut parts: Vec<_> = (0..100)
            .map(|number| {
                quota
                    .part(&number.to_string())
                    .of_tenant(TenantId::Tenant("large".into()))
            })
            .collect();
        assert_eq!(
            parts
                .iter_mut()
                .map(|part| usize::from(part.grow(1)))
                .sum::<usize>(),
            80
        );
        assert!(quota.part("other").grow(10));
        drop(parts);
        assert!(quota.usage.lock().tenants.is_empty());
    }

    #[test]
    fn one_tenant_gets_half_and_leaves_room_for_others() {
        let quota = Quota::new(120);
        let taken = |part: &mut QuotaPart| (0..200).filter(|_| part.grow(1)).count();
        let (mut a, mut b, mut c) = (quota.part("a"), quota.part("b"), quota.part("c"));
        assert_eq!(taken(&mut a), 60);
        assert_eq!(taken(&mut b), 30);
        assert_eq!(taken(&mut c), 15);
        drop((a, b));
        assert_eq!(taken(&mut c), 45);
        assert!(!c.grow(usize::MAX / 2), "too much at once");
        drop(c);
        assert_eq!(quota.usage.lock().used, 0);
        assert!(quota.usage.lock().namespaces.is_empty());
    }
}
