//! Limits the memory that the objects of a tenant need in a shard.
//!
//! The limit follows from the memory of the shards, so it can fall below what is served. Therefore
//! it works as a quota does: an object keeps the size with which it is served, and only a new or a
//! larger one needs free room. A new leader reads these sizes from the committed state.
//!
//! The limits of a namespace apply first. They do not depend on the shards, and also protect the
//! operator.

mod certificates;
mod closed_hosts;
mod estimate;
mod ledger;
mod memory;
mod restore;
mod routes;

use std::collections::{BTreeMap, BTreeSet};

use api::condition::Reason;
use api::{BackendKey, CertificateKey, GatewayKey, Kind, Name, ObjectKey, PoolName, TenantId};
use api_snapshot::encoded_len;
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use operator_index::{Dirty, Index, Parent};

use self::closed_hosts::ClosedHosts;
use self::estimate::ENDPOINT_BYTES;
use self::ledger::{Account, Item, Ledger, Refusal, Used};
use self::memory::{Memory, PoolMemory};
pub(super) use self::routes::Version;
use super::{Translation, Update};
use crate::problem::Problem;
use crate::tenant::TenantSettings;

/// The certificates that shards have for the listeners of some objects.
type ServedCertificates = BTreeMap<Parent, BTreeSet<CertificateKey>>;

/// The sizes and the limits of all tenants.
#[derive(Debug, Default)]
pub(super) struct Sizes {
    ledger: Ledger,
    memory: PoolMemory,
    /// The memory for the tenants that were looked up since the last update began.
    memory_of_tenants: BTreeMap<TenantId, Memory>,
    closed_hosts: ClosedHosts,
    /// Only for the objects whose last translation does not tell: those that a new leader has not
    /// translated yet, and those with a refused certificate or a waiting listener.
    served_certificates: ServedCertificates,
    /// Items that the next update must translate.
    due: BTreeSet<Item>,
    /// Whether the next update refuses nothing.
    admits_all: bool,
    /// For a translation of copies: the memory for its tenants. Others have no limit.
    inherited: Option<BTreeMap<TenantId, Memory>>,
}

/// What some tenants use and can use, for a translation that has only a part of their objects.
#[derive(Debug, Clone, Default)]
pub struct TenantSizes(BTreeMap<TenantId, (Used, Memory)>);

/// A tenant that is above a limit of size, or whose objects are refused because of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SizeWarning {
    /// The tenant.
    pub tenant: TenantId,
    /// Its namespaces that have objects with a size.
    pub namespaces: Vec<Name>,
    /// The size, the limit and the fix.
    pub message: String,
}

impl Sizes {
    /// Returns the number of endpoints that a backend has room for, if it has more.
    pub(super) fn endpoints_with_room(&self, key: &BackendKey) -> Option<usize> {
        let item = Item::Backend(key.clone());
        self.ledger.refusal(&item)?;
        Some(self.ledger.held(&item) / ENDPOINT_BYTES)
    }
}

impl Translation {
    /// Sets the memory that the shards of each pool have reported; `None` if they have no limit. It
    /// applies to the pools whose ShardPool has none, and in a folder also if it is smaller.
    pub fn set_reported_memory(&mut self, view: &Index, reported: BTreeMap<PoolName, Option<u64>>) {
        self.sizes.memory.reported = reported;
        self.update_memory(view);
    }

    /// Forgets the reports when the leadership ends, because the shards can change meanwhile. A
    /// follower commits nothing, so it need not wait for them.
    pub fn forget_reported_memory(&mut self, view: &Index) {
        self.sizes.memory.has_history = false;
        self.set_reported_memory(view, BTreeMap::new());
    }

    /// Lets the next update admit all objects, because shards serve them from a lost state.
    pub fn admit_all_sizes(&mut self) {
        self.sizes.admits_all = true;
    }

    /// Whether refused objects may fit now. The next update tries them.
    pub fn may_admit_refused(&self) -> bool {
        !self.sizes.due.is_empty()
    }

    /// Returns the estimated memory that the tables of each tenant need in a shard, bytes.
    pub fn table_bytes(&self) -> impl Iterator<Item = (&TenantId, usize)> {
        let tenants = self.sizes.ledger.tenants();
        tenants.map(|(tenant, used)| (tenant, used.total()))
    }

    /// Returns the sizes and the limits of some tenants.
    pub fn sizes_of(&self, tenants: impl IntoIterator<Item = TenantId>) -> TenantSizes {
        let sizes = tenants.into_iter().map(|tenant| {
            let size = (self.sizes.ledger.used(&tenant), self.memory_of(&tenant));
            (tenant, size)
        });
        TenantSizes(sizes.collect())
    }

    /// Makes a translation of copies decide as the one from which `sizes` are. It refuses nothing of
    /// other tenants.
    pub fn inherit_sizes(&mut self, sizes: &TenantSizes) {
        let inherited = self.sizes.inherited.get_or_insert_default();
        for (tenant, (used, memory)) in &sizes.0 {
            inherited.insert(tenant.clone(), *memory);
            self.sizes.ledger.inherit(tenant.clone(), *used);
        }
    }

    /// Returns the warnings of all tenants. Cost: O(tenants × namespaces with a refusal).
    pub fn size_warnings(&self) -> Vec<SizeWarning> {
        let ledger = &self.sizes.ledger;
        let warnings = ledger.tenants().filter_map(|(tenant, _)| {
            Some(SizeWarning {
                message: self.size_warning(tenant)?,
                tenant: tenant.clone(),
                namespaces: ledger.namespaces_of(tenant).cloned().collect(),
            })
        });
        warnings.collect()
    }

    /// Returns the message of a tenant's [`SizeWarning`], if it has one.
    pub fn size_warning(&self, tenant: &TenantId) -> Option<String> {
        let ledger = &self.sizes.ledger;
        let (used, refused) = (ledger.used(tenant), ledger.refused_of(tenant));
        let excess = |memory: Memory, (account, name): (Account, &str)| {
            let (used, limit) = (used.of(account), memory.limit(account));
            let refused = refused.iter().filter(|(item, _)| item.account() == account);
            let refused = refused.count();
            (used > limit || refused > 0).then(|| {
                let (used, limit) = (mib(used), mib(limit));
                format!("its {name} need {used} in a shard, and the limit is {limit} (refused objects: {refused})")
            })
        };
        let excesses = |memory| -> Vec<String> {
            let accounts = [
                (Account::Configuration, "routes, policies and certificates"),
                (Account::ClosedRoutes, "closed rules of refused routes"),
                (Account::Endpoints, "endpoints"),
                (Account::TrustBundles, "trust bundles"),
            ];
            let accounts = accounts.into_iter();
            accounts
                .filter_map(|account| excess(memory, account))
                .collect()
        };
        // The pools of a tenant are expensive to find.
        if excesses(self.sizes.memory.smallest()).is_empty() {
            return None;
        }
        let memory @ Memory::Bytes(bytes) = self.memory_of(tenant) else {
            return None;
        };
        let excesses = excesses(memory);
        (!excesses.is_empty()).then(|| {
            format!(
                "{}; served objects stay, but new and larger ones are refused; delete or simplify some, or give the shards \
                 of {} more than {} (spec.resources.limits.memory of the ShardPool; --memory-mib-max without that field or a cluster)",
                excesses.join(", and "),
                self.pools_with(tenant, memory),
                mib(bytes)
            )
        })
    }

    /// Returns the number of routes whose newest version their tenant has no room for.
    pub(super) fn routes_without_room(&self) -> usize {
        let refused = self.sizes.ledger.refused();
        refused
            .filter(|item| matches!(item, Item::Route(_)))
            .count()
    }

    /// Returns the namespaces with a policy that their tenant has no room for, once for each policy.
    pub(super) fn namespaces_of_policies_without_room(&self) -> impl Iterator<Item = &str> {
        let refused = self.sizes.ledger.refused();
        refused
            .filter(|item| matches!(item, Item::Policy(_)))
            .map(|item| item.namespace().as_str())
    }

    /// Begins an update: reads the limits, and marks the objects that may fit now.
    pub(super) fn begin_sizes(&mut self, view: &Index, dirty: &mut Dirty) {
        self.sizes.memory_of_tenants.clear();
        self.update_memory(view);
        for namespace in &dirty.namespaces {
            self.sizes.ledger.follow_tenant(view, namespace);
            // Its tenant can have changed, and hosts are closed for a tenant.
            if !self.sizes.closed_hosts.is_empty() {
                let routes = self.routes_in(namespace);
                dirty.routes.extend(routes.map(|(key, _)| key.clone()));
            }
        }
        for item in std::mem::take(&mut self.sizes.due) {
            match item {
                Item::Route(key) | Item::ClosedRoute(key) => _ = dirty.routes.insert(key),
                Item::Policy(key) => _ = dirty.policies.insert(*key),
                Item::Backend(key) => self.backends.refresh(&key),
                Item::Certificates(parent) => match *parent {
                    Parent::Gateway(key) => _ = dirty.gateways.insert(key),
                    Parent::ListenerSet(key) => _ = dirty.listener_sets.insert(key),
                },
                Item::TrustBundle(key) => self.trust_bundles.refresh(&key),
                Item::Data(_) => {}
            }
        }
    }

    /// Ends an update: counts the changed `data` of policies, and chooses the refused objects that
    /// get the free room, restrictions first and then the oldest.
    pub(super) fn finish_sizes(
        &mut self,
        view: &Index,
        data: &BTreeMap<PolicyDataKey, Option<PolicyData>>,
        update: &Update,
    ) {
        let ledger = &mut self.sizes.ledger;
        for (key, data) in data {
            let bytes = data.as_ref().map_or(0, encoded_len);
            ledger.hold(view, &Item::data(key), estimate::of_data(bytes));
        }
        ledger.end_restoration(view);
        self.sizes.admits_all = false;
        let freed = std::mem::take(&mut ledger.freed);
        let may_change_pools = !update.translated.is_empty() && !self.sizes.memory.is_uniform();
        for tenant in ledger.tenants_with_refusals() {
            if !may_change_pools && !freed.contains(&tenant) {
                continue;
            }
            let (ledger, memory) = (&self.sizes.ledger, self.memory_of(&tenant));
            let mut free =
                Account::ALL.map(|account| ledger.free(&tenant, account, memory.limit(account)));
            let mut refused = ledger.refused_of(&tenant);
            refused.sort_by_key(|(_, refusal)| refusal.rank);
            for (item, refusal) in refused {
                let free = &mut free[item.account() as usize];
                if let Some(rest) = free.checked_sub(refusal.lacking_bytes) {
                    *free = rest;
                    self.sizes.due.insert(item.clone());
                }
            }
        }
    }

    /// Gives the marked SecurityPolicies and TrafficPolicies their room. Returns those whose
    /// [`Translation::policy_without_room`] changes.
    pub(super) fn fit_policies(&mut self, view: &Index, dirty: &Dirty) -> Vec<ObjectKey> {
        let policies = dirty.policies.iter().filter_map(|key| {
            let kind = Kind::of(key).filter(|kind| Kind::REQUEST_POLICIES.contains(kind))?;
            let policy = view.request_policy(key);
            // A deleted one comes first, because it frees room.
            let rank = policy.map(|policy| (kind != Kind::SecurityPolicy, policy.meta.created_at));
            Some((rank, key))
        });
        let mut changed = Vec::new();
        for (rank, key) in policies.collect::<BTreeSet<_>>() {
            let item = Item::policy(key);
            let (own, data) = self.policy_bytes(view, key).unwrap_or_default();
            let is_served = self.sizes.ledger.guaranteed(&item) > 0;
            let lacks_room = self
                .lacks_room(view, &item, own + data, &[])
                .filter(|memory| !(is_served && *memory == Memory::Awaited));
            let refusal = lacks_room.map(|memory| Refusal {
                rank: rank.unwrap_or_default(),
                lacking_bytes: own + data - self.sizes.ledger.held(&item),
                problem: self.no_room(view, &item, memory),
            });
            let ledger = &mut self.sizes.ledger;
            if refusal.is_none() {
                ledger.hold(view, &item, own);
            }
            let before = ledger.refusal(&item).map(|refusal| &refusal.problem);
            if before != refusal.as_ref().map(|refusal| &refusal.problem) {
                changed.push(key.clone());
            }
            ledger.set_refusal(view, &item, refusal);
        }
        changed
    }

    /// Returns why the tenant of a policy has no room for it.
    pub(super) fn policy_without_room(&self, key: &ObjectKey) -> Option<Problem> {
        let refusal = self.sizes.ledger.refusal(&Item::policy(key))?;
        Some(refusal.problem.clone())
    }

    /// Returns the size of a policy, and by how much its Secrets and ConfigMaps exceed what they
    /// hold. `None` if it does not count.
    fn policy_bytes(&self, view: &Index, key: &ObjectKey) -> Option<(usize, usize)> {
        let (policy, resolved) = (view.request_policy(key)?, self.resolved_policies.get(key)?);
        if !self.policy_budgets.admits(key) {
            return None;
        }
        let data = resolved.data_bytes.iter().map(|(key, bytes)| {
            let guaranteed = self.sizes.ledger.guaranteed(&Item::data(key));
            estimate::of_data(*bytes).saturating_sub(guaranteed)
        });
        let own = estimate::of_policy(resolved.content.bytes, policy.applied_targets());
        Some((own, data.sum()))
    }

    /// Gives a backend room for up to `endpoints`. It keeps those that it has, and at least one.
    pub(super) fn fit_backend(&mut self, view: &Index, key: &BackendKey, endpoints: usize) {
        let (item, tenant) = (Item::Backend(key.clone()), view.tenant_of(&key.namespace));
        let wanted = endpoints * ENDPOINT_BYTES;
        let used = self.sizes.ledger.used(&tenant).of(Account::Endpoints);
        let memory = self.memory_for(&tenant, Account::Endpoints, used + wanted, &[]);
        let (ledger, limit) = (&mut self.sizes.ledger, memory.limit(Account::Endpoints));
        ledger.note_endpoints(&tenant, limit);
        let free = ledger.free(&tenant, Account::Endpoints, limit);
        let room = ledger.held(&item).saturating_add(free);
        let room = room.max(ledger.guaranteed(&item)) / ENDPOINT_BYTES;
        let granted = endpoints.min(room.max(1));
        ledger.hold(view, &item, granted * ENDPOINT_BYTES);
        let refusal = (granted < endpoints).then(|| Refusal {
            rank: Default::default(),
            lacking_bytes: ENDPOINT_BYTES,
            problem: self.no_room(view, &item, memory),
        });
        self.sizes.ledger.set_refusal(view, &item, refusal);
    }

    /// Returns the memory of the shards if it is too small for an item of this size. `gateways` will
    /// serve the item.
    fn lacks_room(
        &mut self,
        view: &Index,
        item: &Item,
        bytes: usize,
        gateways: &[GatewayKey],
    ) -> Option<Memory> {
        let ledger = &self.sizes.ledger;
        if bytes <= ledger.guaranteed(item) {
            return None;
        }
        let (tenant, account) = (view.tenant_of(item.namespace()), item.account());
        let needed = ledger.used(&tenant).of(account) + bytes - ledger.held(item);
        let memory = self.memory_for(&tenant, account, needed, gateways);
        (needed > memory.limit(account)).then_some(memory)
    }

    /// Whether the tenant of an item stays within twice its limit if the item gets this size.
    fn is_within_twice_the_limit(
        &self,
        view: &Index,
        item: &Item,
        bytes: usize,
        memory: Memory,
    ) -> bool {
        let ledger = &self.sizes.ledger;
        let used = ledger.used(&view.tenant_of(item.namespace()));
        let needed = used.of(item.account()) + bytes - ledger.held(item);
        needed / 2 <= memory.limit(item.account())
    }

    /// Returns the memory that decides whether a tenant can have `needed` bytes.
    fn memory_for(
        &mut self,
        tenant: &TenantId,
        account: Account,
        needed: usize,
        gateways: &[GatewayKey],
    ) -> Memory {
        if self.sizes.admits_all {
            return Memory::Unlimited;
        }
        let smallest = self.sizes.memory.smallest();
        if self.sizes.inherited.is_none() && needed <= smallest.limit(account) {
            return smallest;
        }
        let known = self.sizes.memory_of_tenants.get(tenant).copied();
        let mut memory = known.unwrap_or_else(|| self.memory_of(tenant));
        self.sizes.memory_of_tenants.insert(tenant.clone(), memory);
        if self.sizes.inherited.is_none() {
            let pools = gateways.iter().filter_map(|key| self.memory_at(key));
            memory = pools.fold(memory, Memory::min);
        }
        memory
    }

    /// Returns the smallest memory in the pools of a tenant's Gateways and routes. Cost, if pools
    /// differ in their memory: O(its Gateways and routes).
    fn memory_of(&self, tenant: &TenantId) -> Memory {
        if let Some(inherited) = &self.sizes.inherited {
            return inherited.get(tenant).copied().unwrap_or(Memory::Unlimited);
        }
        let pools = &self.sizes.memory;
        if pools.is_uniform() {
            return pools.smallest();
        }
        let gateways = self.gateways_used_by(tenant).into_iter();
        let memory = gateways.filter_map(|key| self.memory_at(key));
        memory.min().unwrap_or_else(|| pools.largest())
    }

    /// Names the pools of a tenant whose shards have this memory.
    fn pools_with(&self, tenant: &TenantId, memory: Memory) -> String {
        let gateways = self.gateways_used_by(tenant).into_iter();
        let names: BTreeSet<String> = gateways
            .filter(|key| self.memory_at(key) == Some(memory))
            .filter_map(|key| match self.pool(key)? {
                PoolName::Main => Some(format!("pool {}", self.sizes.memory.main_name)),
                PoolName::Additional(name) => Some(format!("pool {name}")),
            })
            .collect();
        if names.is_empty() {
            return "its pool".to_owned();
        }
        crate::problem::join_by(" and ", names.iter().map(String::as_str))
    }

    /// Returns the Gateways of a tenant, and those of its routes.
    fn gateways_used_by(&self, tenant: &TenantId) -> BTreeSet<&GatewayKey> {
        let mut gateways = BTreeSet::new();
        for namespace in self.sizes.ledger.namespaces_of(tenant) {
            let later = self.gateways.range(GatewayKey::new(namespace, "")..);
            let keys = later.map(|(key, _)| key);
            gateways.extend(keys.take_while(|key| key.namespace == *namespace));
            let routes = self.routes_in(namespace).map(|(_, route)| route);
            let parents = routes.flat_map(|route| &route.attachment.status.parents);
            gateways.extend(parents.map(|parent| &parent.gateway));
        }
        gateways
    }

    /// Returns the memory of the shards of a served Gateway. One that must stay where it is can be
    /// in any pool.
    fn memory_at(&self, gateway: &GatewayKey) -> Option<Memory> {
        let (output, pools) = (&self.gateways.get(gateway)?.output, &self.sizes.memory);
        output.spec.as_ref()?;
        let memory = output.pool.as_ref().and_then(|pool| pools.of(pool));
        Some(memory.unwrap_or_else(|| pools.smallest()))
    }

    /// The messages of refused objects name the limit, so all are translated when one changes.
    fn update_memory(&mut self, view: &Index) {
        let sizes = &mut self.sizes;
        if sizes.memory.update(view, &self.settings) {
            sizes.memory_of_tenants.clear();
            sizes.due.extend(sizes.ledger.refused().cloned());
        }
    }

    fn no_room(&self, view: &Index, item: &Item, memory: Memory) -> Problem {
        let tenant = view.tenant_of(item.namespace());
        let message = if memory == Memory::Awaited {
            format!(
                "the objects of {tenant} cannot grow until a shard has reported its memory to the new leader; wait, or start the shards"
            )
        } else {
            format!(
                "with this version, the objects of {tenant} would exceed their limit of {} in a shard; delete or simplify some, \
                 or ask {} for shards with more memory",
                mib(memory.limit(item.account())),
                TenantSettings::of(view, &tenant).contact()
            )
        };
        Problem::new(Reason::LimitExceeded, message)
    }
}

fn mib(bytes: usize) -> String {
    format!("{:.1} MiB", bytes as f64 / (1024.0 * 1024.0))
}
