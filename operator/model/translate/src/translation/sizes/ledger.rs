//! The memory that each object holds, its sum for each tenant, and the objects that are refused.

use std::collections::{BTreeMap, BTreeSet};

use api::{BackendKey, Name, ObjectKey, RouteKey, TenantId, Timestamp, TrustBundleKey};
use api_compact::SortedMap;
use api_snapshot::policy_facts::PolicyDataKey;
use operator_index::{Index, Parent};

use crate::problem::Problem;

/// Something that needs memory in a shard. The rare, large keys are boxed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Item {
    Route(RouteKey),
    /// The rules with which a refused route keeps its requests from other routes.
    ClosedRoute(RouteKey),
    Policy(Box<ObjectKey>),
    Data(Box<PolicyDataKey>),
    Backend(BackendKey),
    /// The certificates of all listeners of an object.
    Certificates(Box<Parent>),
    TrustBundle(Box<TrustBundleKey>),
}

/// A part of a tenant's memory with its own limit. So routes cannot take the room of new pods, of
/// new revocations, or the room that a refused restriction needs to fail closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Account {
    Configuration,
    ClosedRoutes,
    Endpoints,
    TrustBundles,
}

/// Bytes in each [`Account`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Used([usize; Account::ALL.len()]);

/// Why an item does not get the memory that it needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Refusal {
    /// The smallest one gets free room first.
    pub(super) rank: (bool, Timestamp),
    /// The free room with which it is tried again.
    pub(super) lacking_bytes: usize,
    pub(super) problem: Problem,
}

/// Bound: one entry for each translated or committed item.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    namespaces: BTreeMap<Name, Namespace>,
    tenants: BTreeMap<TenantId, Tenant>,
    /// Only namespaces that have any.
    refused: BTreeMap<Name, BTreeMap<Item, Refusal>>,
    /// Committed items that hold memory, but have not been translated since they were restored.
    unconfirmed: BTreeSet<Item>,
    /// The sizes of committed items that the index lacked. They get that much when they can be read.
    claims: BTreeMap<Item, usize>,
    /// Tenants that have released memory.
    pub(super) freed: BTreeSet<TenantId>,
}

#[derive(Debug)]
struct Namespace {
    tenant: TenantId,
    held: SortedMap<Item, usize>,
}

#[derive(Debug, Default)]
struct Tenant {
    used: Used,
    /// The most that its endpoints have needed since they exceed their limit.
    endpoints_peak: usize,
    namespaces: BTreeSet<Name>,
}

impl Item {
    pub(super) fn policy(key: &ObjectKey) -> Self {
        Self::Policy(Box::new(key.clone()))
    }

    pub(super) fn data(key: &PolicyDataKey) -> Self {
        Self::Data(Box::new(key.clone()))
    }

    pub(super) fn certificates(parent: &Parent) -> Self {
        Self::Certificates(Box::new(parent.clone()))
    }

    /// Returns `None` for a ClusterTrustBundle, which belongs to no tenant.
    pub(super) fn trust_bundle(key: &TrustBundleKey) -> Option<Self> {
        (!key.namespace.is_empty()).then(|| Self::TrustBundle(Box::new(key.clone())))
    }

    pub(super) fn namespace(&self) -> &Name {
        match self {
            Self::Route(key) | Self::ClosedRoute(key) => &key.namespace,
            Self::Policy(key) => &key.namespace,
            Self::Data(key) => &key.object.namespace,
            Self::Backend(key) => &key.namespace,
            Self::Certificates(parent) => match &**parent {
                Parent::Gateway(key) => &key.namespace,
                Parent::ListenerSet(key) => &key.namespace,
            },
            Self::TrustBundle(key) => &key.namespace,
        }
    }

    pub(super) fn account(&self) -> Account {
        match self {
            Self::Route(_) | Self::Policy(_) | Self::Data(_) | Self::Certificates(_) => {
                Account::Configuration
            }
            Self::TrustBundle(_) => Account::TrustBundles,
            Self::ClosedRoute(_) => Account::ClosedRoutes,
            Self::Backend(_) => Account::Endpoints,
        }
    }
}

impl Account {
    pub(super) const ALL: [Self; 4] = [
        Self::Configuration,
        Self::ClosedRoutes,
        Self::Endpoints,
        Self::TrustBundles,
    ];
}

impl Used {
    pub(super) fn of(self, account: Account) -> usize {
        self.0[account as usize]
    }

    pub(super) fn total(self) -> usize {
        self.0.iter().sum()
    }

    fn replace(&mut self, item: &Item, old: usize, new: usize) {
        let used = &mut self.0[item.account() as usize];
        *used = *used + new - old;
    }
}

impl Ledger {
    pub(super) fn held(&self, item: &Item) -> usize {
        let namespace = self.namespaces.get(item.namespace());
        let held = namespace.and_then(|namespace| namespace.held.get(item));
        held.copied().unwrap_or(0)
    }

    /// Returns the size up to which an item is served, whatever the limit is.
    pub(super) fn guaranteed(&self, item: &Item) -> usize {
        let claim = self.claims.get(item).copied();
        self.held(item).max(claim.unwrap_or(0))
    }

    pub(super) fn used(&self, tenant: &TenantId) -> Used {
        let tenant = self.tenants.get(tenant);
        tenant.map(|tenant| tenant.used).unwrap_or_default()
    }

    pub(super) fn tenants(&self) -> impl Iterator<Item = (&TenantId, Used)> {
        self.tenants.iter().map(|(id, tenant)| (id, tenant.used))
    }

    /// Returns the namespaces of a tenant that have items.
    pub(super) fn namespaces_of(&self, tenant: &TenantId) -> impl Iterator<Item = &Name> {
        let tenant = self.tenants.get(tenant).into_iter();
        tenant.flat_map(|tenant| &tenant.namespaces)
    }

    /// Returns the room that a tenant has left. Endpoints above their limit can return to their
    /// highest number, or each rollout of a workload would lose some for good.
    pub(super) fn free(&self, tenant: &TenantId, account: Account, limit: usize) -> usize {
        let Some(tenant) = self.tenants.get(tenant) else {
            return limit;
        };
        let limit = match account {
            Account::Endpoints => limit.max(tenant.endpoints_peak),
            Account::Configuration | Account::ClosedRoutes | Account::TrustBundles => limit,
        };
        limit.saturating_sub(tenant.used.of(account))
    }

    /// Records the endpoints of a tenant before they change.
    pub(super) fn note_endpoints(&mut self, tenant: &TenantId, limit: usize) {
        if let Some(tenant) = self.tenants.get_mut(tenant) {
            let used = tenant.used.of(Account::Endpoints);
            tenant.endpoints_peak = if used > limit {
                tenant.endpoints_peak.max(used)
            } else {
                0
            };
        }
    }

    /// Sets the memory that an item holds.
    pub(super) fn hold(&mut self, view: &Index, item: &Item, bytes: usize) {
        if bytes > 0 {
            self.unconfirmed.remove(item);
            self.claims.remove(item);
        } else if self.unconfirmed.contains(item) {
            return;
        }
        let old = self.held(item);
        if old == bytes {
            return;
        }
        let name = item.namespace();
        let namespace = self.open(view, name);
        if bytes > 0 {
            namespace.held.insert(item.clone(), bytes);
        } else {
            namespace.held.remove(item);
        }
        let tenant = namespace.tenant.clone();
        if bytes < old {
            self.freed.insert(tenant.clone());
        }
        let tenant = self.tenants.entry(tenant).or_default();
        tenant.used.replace(item, old, bytes);
        self.close_if_empty(name);
    }

    /// Sets or ends the refusal of an item.
    pub(super) fn set_refusal(&mut self, view: &Index, item: &Item, refusal: Option<Refusal>) {
        let name = item.namespace();
        if let Some(refusal) = refusal {
            self.open(view, name);
            let refused = self.refused.entry(name.clone()).or_default();
            refused.insert(item.clone(), refusal);
        } else if let Some(refused) = self.refused.get_mut(name) {
            refused.remove(item);
            if refused.is_empty() {
                self.refused.remove(name);
                self.close_if_empty(name);
            }
        }
    }

    pub(super) fn refusal(&self, item: &Item) -> Option<&Refusal> {
        self.refused.get(item.namespace())?.get(item)
    }

    pub(super) fn refused(&self) -> impl Iterator<Item = &Item> {
        self.refused.values().flat_map(BTreeMap::keys)
    }

    /// Returns the refused items of a tenant. Cost: O(namespaces with a refusal + result).
    pub(super) fn refused_of(&self, tenant: &TenantId) -> Vec<(&Item, &Refusal)> {
        let own = self.tenants.get(tenant).map(|tenant| &tenant.namespaces);
        let refused = self.refused.iter();
        refused
            .filter(|(name, _)| own.is_some_and(|own| own.contains(*name)))
            .flat_map(|(_, refused)| refused)
            .collect()
    }

    pub(super) fn tenants_with_refusals(&self) -> BTreeSet<TenantId> {
        let namespaces = self.refused.keys();
        namespaces
            .filter_map(|name| Some(self.namespaces.get(name)?.tenant.clone()))
            .collect()
    }

    /// Lets the items of a namespace count for its current tenant.
    pub(super) fn follow_tenant(&mut self, view: &Index, name: &str) {
        let Some(namespace) = self.namespaces.get_mut(name) else {
            return;
        };
        let new = view.tenant_of(name);
        if new == namespace.tenant {
            return;
        }
        let old = std::mem::replace(&mut namespace.tenant, new.clone());
        let mut former = self.tenants.remove(&old).unwrap_or_default();
        let current = self.tenants.entry(new.clone()).or_default();
        for (item, bytes) in &namespace.held {
            former.used.replace(item, *bytes, 0);
            current.used.replace(item, 0, *bytes);
        }
        current.namespaces.extend(former.namespaces.take(name));
        if !former.is_empty() {
            self.tenants.insert(old.clone(), former);
        }
        self.freed.extend([old, new]);
    }

    /// Calls [`Ledger::follow_tenant`] for all namespaces.
    pub(super) fn follow_all_tenants(&mut self, view: &Index) {
        let names: Vec<Name> = self.namespaces.keys().cloned().collect();
        for name in names {
            self.follow_tenant(view, &name);
        }
    }

    /// Replaces what is held by the `committed` sizes, except in the namespaces that are `settled`.
    /// Returns the items that must be translated again.
    pub(super) fn restore(
        &mut self,
        view: &Index,
        settled: &BTreeSet<Name>,
        committed: BTreeMap<Item, usize>,
    ) -> BTreeSet<Item> {
        self.end_restoration(view);
        self.claims.clear();
        let mut outdated: BTreeSet<Item> = self.refused().cloned().collect();
        let namespaces = self.namespaces.iter();
        let uncommitted: Vec<Item> = namespaces
            .filter(|(name, _)| !settled.contains(*name))
            .flat_map(|(_, namespace)| namespace.held.keys())
            // A content is held as long as a policy with room refers to it.
            .filter(|item| !committed.contains_key(*item) && !matches!(item, Item::Data(_)))
            .cloned()
            .collect();
        for item in uncommitted {
            self.hold(view, &item, 0);
            outdated.insert(item);
        }
        for (item, bytes) in committed {
            let held = self.held(&item);
            if held == bytes || held > 0 && matches!(item, Item::Data(_)) {
                continue;
            }
            self.hold(view, &item, bytes);
            self.unconfirmed.insert(item.clone());
            outdated.insert(item);
        }
        outdated
    }

    /// Releases the memory of the committed items that the translation lacks. They keep a claim.
    pub(super) fn end_restoration(&mut self, view: &Index) {
        for item in std::mem::take(&mut self.unconfirmed) {
            let bytes = self.held(&item);
            self.hold(view, &item, 0);
            self.claims.insert(item, bytes);
        }
    }

    /// Raises the sums of a tenant to those in another ledger, which has more of its objects.
    pub(super) fn inherit(&mut self, tenant: TenantId, used: Used) {
        let own = &mut self.tenants.entry(tenant).or_default().used;
        own.0 = Account::ALL.map(|account| own.of(account).max(used.of(account)));
    }

    fn open(&mut self, view: &Index, name: &Name) -> &mut Namespace {
        self.namespaces.entry(name.clone()).or_insert_with(|| {
            let tenant = view.tenant_of(name);
            let namespaces = &mut self.tenants.entry(tenant.clone()).or_default().namespaces;
            namespaces.insert(name.clone());
            Namespace {
                tenant,
                held: SortedMap::new(),
            }
        })
    }

    fn close_if_empty(&mut self, name: &Name) {
        let namespace = self.namespaces.get(name);
        if self.refused.contains_key(name) || namespace.is_some_and(|open| !open.held.is_empty()) {
            return;
        }
        if let Some(namespace) = self.namespaces.remove(name)
            && let Some(tenant) = self.tenants.get_mut(&namespace.tenant)
        {
            tenant.namespaces.remove(name);
            if tenant.is_empty() {
                self.tenants.remove(&namespace.tenant);
            }
        }
    }
}

impl Tenant {
    fn is_empty(&self) -> bool {
        self.namespaces.is_empty() && self.used.total() == 0
    }
}
