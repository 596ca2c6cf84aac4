//! Fair shares of the shard's connections for its tenants.
//!
//! A tenant can open a connection while it has fewer than [`PER_FREE`] times the number of free ones. So the limit of a tenant
//! falls while others use more: one tenant alone can use 80% of all connections, two can use 44% each, and some always remain
//! free for the others. This is the dynamic threshold of Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory
//! packet switches" (1998). While less than half is in use, no tenant is limited.
//!
//! Tenants that exceed their share because others came later lose connections; see [`Shares::level`].

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use api::TenantId;
use parking_lot::Mutex;

use crate::base::cause::ConnectionCause;
use crate::base::stats::TenantStats;
use crate::tenancy::budget::Account;

/// Connections that a tenant can have for each free one.
const PER_FREE: usize = 4;
/// If fewer than 1/16 of all connections are free, tenants above their share also lose connections with requests.
const NEARLY_FULL: usize = 16;

/// 1/32 of all connections stays free for tenants with few connections.
const RESERVED: usize = 32;

/// The tenant of connections to a shared address whose member is not known yet. It has no budget, and no Tenant can have this name.
pub(crate) const FRONT_TENANT: &str = "(shared address)";
/// The placeholder tenant of connections that carry the requests of several tenants.
pub(crate) const MIXED_TENANT: &str = "(several tenants)";

/// The connections of all tenants.
#[derive(Debug)]
pub(crate) struct Shares {
    max: usize,
    open: AtomicUsize,
    /// QUIC connections that began on a stopped port.
    pub(crate) late_quic: AtomicUsize,
    /// The last result of [`Shares::level`]; 0 for none.
    level: AtomicUsize,
    tenants: Mutex<Tenants>,
    /// See [`Shares::remote_tenant`].
    remote_tenants: Mutex<Tenants>,
}

#[derive(Debug, Default)]
struct Tenants {
    all: HashMap<TenantId, Weak<Tenant>>,
    prune_at: usize,
    /// Tenants that were added so far.
    added: u64,
}

impl Tenants {
    fn find_or_add(&mut self, id: &TenantId) -> Arc<Tenant> {
        if let Some(tenant) = self.all.get(id).and_then(Weak::upgrade) {
            return tenant;
        }
        if self.all.len() >= self.prune_at {
            self.all.retain(|_, tenant| tenant.strong_count() > 0);
            self.prune_at = (2 * self.all.len()).max(64);
        }
        let tenant = Tenant::new(id.clone());
        self.all.insert(id.clone(), Arc::downgrade(&tenant));
        self.added += 1;
        tenant
    }
}

/// What one tenant uses of this shard. Its Gateways and connections share it.
#[derive(Debug)]
pub(crate) struct Tenant {
    pub(crate) id: TenantId,
    /// `id` for labels and logs.
    pub(crate) label: Box<str>,
    pub(crate) account: Account,
    pub(crate) stats: TenantStats,
    open: AtomicUsize,
    /// Connections that were refused or closed because the tenant exceeded its share.
    refused: AtomicU64,
}

impl Tenant {
    pub(crate) fn new(id: TenantId) -> Arc<Self> {
        Arc::new(Self {
            label: id.to_string().into(),
            id,
            account: Account::default(),
            stats: TenantStats::default(),
            open: AtomicUsize::new(0),
            refused: AtomicU64::new(0),
        })
    }

    pub(crate) fn open(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }

    /// Whether it only holds connections that belong to no single tenant.
    pub(crate) fn is_placeholder(&self) -> bool {
        matches!(&self.id, TenantId::Tenant(name) if [FRONT_TENANT, MIXED_TENANT].contains(&name.as_str()))
    }

    pub(crate) fn count_refused(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

impl Shares {
    pub(crate) fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            max: max.max(1),
            ..Self::default()
        })
    }

    /// Maximum number of connections.
    pub(crate) fn max(&self) -> usize {
        self.max
    }

    /// The state of a tenant. It takes a lock, so requests must not call it regularly.
    pub(crate) fn tenant(&self, id: &TenantId) -> Arc<Tenant> {
        self.tenants.lock().find_or_add(id)
    }

    /// The state of a tenant for the connections that this shard passes on to others. It exists
    /// only while there are some. It has no budget, and is in no report and no metric.
    pub(crate) fn remote_tenant(&self, id: &TenantId) -> Arc<Tenant> {
        self.remote_tenants.lock().find_or_add(id)
    }

    /// All tenants that can have connections, also the remote ones.
    pub(crate) fn with_connections(&self) -> Vec<Arc<Tenant>> {
        let mut all = self.tenants();
        let remote = self.remote_tenants.lock();
        all.extend(remote.all.values().filter_map(Weak::upgrade));
        all
    }

    /// Forgets a tenant if only the caller refers to it. Its counters are final then.
    pub(crate) fn forget_if_unused(&self, tenant: &Arc<Tenant>) -> bool {
        let mut tenants = self.tenants.lock();
        Arc::strong_count(tenant) == 1 && tenants.all.remove(&tenant.id).is_some()
    }

    /// The number of tenants that were ever added.
    pub(crate) fn added_tenants(&self) -> u64 {
        self.tenants.lock().added
    }

    /// All tenants with a Gateway, a guest or a connection here, and those whose last counts are not read yet.
    pub(crate) fn tenants(&self) -> Vec<Arc<Tenant>> {
        let tenants = self.tenants.lock();
        tenants.all.values().filter_map(Weak::upgrade).collect()
    }

    /// Counts a new connection. [`Shares::closed`] must follow. Workers that do this at once can exceed the limit by their number.
    ///
    /// # Errors
    /// If the tenant cannot have another connection now.
    pub(crate) fn admit(&self, tenant: &Tenant) -> Result<(), ConnectionCause> {
        let free = self.free();
        if free == 0 {
            return Err(ConnectionCause::Limit);
        }
        let mut share = PER_FREE * free;
        if free > self.max / RESERVED {
            // Others will lose connections for a tenant below the level.
            share = share.max(self.level.load(Ordering::Relaxed));
        }
        if tenant.open() >= share {
            tenant.count_refused();
            return Err(ConnectionCause::TenantLimit);
        }
        self.open.fetch_add(1, Ordering::Relaxed);
        tenant.open.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    pub(crate) fn closed(&self, tenant: &Tenant) {
        self.open.fetch_sub(1, Ordering::Relaxed);
        tenant.open.fetch_sub(1, Ordering::Relaxed);
    }

    /// The number of connections above which tenants must lose some; `None` if no tenant exceeds its share. Cost: O(tenants)
    /// if more than half of the connections are in use.
    pub(crate) fn level(&self) -> Option<usize> {
        let level = self.exceeded_level();
        self.level.store(level.unwrap_or(0), Ordering::Relaxed);
        level
    }

    fn exceeded_level(&self) -> Option<usize> {
        if !self.is_half_full() {
            return None;
        }
        let tenants = self.with_connections();
        let mut open: Vec<usize> = tenants.iter().map(|tenant| tenant.open()).collect();
        let level = level(self.max, &mut open);
        // Rounding lets tenants exceed the level a little. They must not lose and open connections in turns.
        let slack = 4 + self.max / 64;
        let exceeds = |most: &usize| *most > level + slack;
        open.last().is_some_and(exceeds).then_some(level)
    }

    /// Whether so few connections are free that requests in progress must end for other tenants.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.free() < self.max.div_ceil(NEARLY_FULL)
    }

    pub(crate) fn is_half_full(&self) -> bool {
        self.free() <= self.max / 2
    }

    /// In a drain: whether a connection from before it is still open.
    pub(crate) fn has_earlier_connections(&self) -> bool {
        self.open.load(Ordering::Relaxed) > self.late_quic.load(Ordering::Relaxed)
    }

    /// The connections that the shard can still take.
    pub(crate) fn free(&self) -> usize {
        self.max.saturating_sub(self.open.load(Ordering::Relaxed))
    }
}

/// No relevant limit.
impl Default for Shares {
    fn default() -> Self {
        Self {
            max: 1 << 30,
            open: AtomicUsize::new(0),
            late_quic: AtomicUsize::new(0),
            level: AtomicUsize::new(0),
            tenants: Mutex::default(),
            remote_tenants: Mutex::default(),
        }
    }
}

/// The share of one tenant.
#[derive(Debug, Clone)]
pub(crate) struct Share {
    shares: Arc<Shares>,
    tenant: Arc<Tenant>,
}

impl Share {
    pub(crate) fn new(shares: &Arc<Shares>, tenant: &TenantId) -> Self {
        Self {
            shares: Arc::clone(shares),
            tenant: shares.tenant(tenant),
        }
    }

    /// The share of a tenant whose state the caller has, also of a remote one.
    pub(crate) fn of(shares: &Arc<Shares>, tenant: &Arc<Tenant>) -> Self {
        Self {
            shares: Arc::clone(shares),
            tenant: Arc::clone(tenant),
        }
    }

    pub(crate) fn tenant(&self) -> &TenantId {
        &self.tenant.id
    }

    /// Counts a connection until the result is dropped. `None` if the tenant cannot have another one now.
    pub(crate) fn open(&self) -> Option<OpenShare> {
        self.shares.admit(&self.tenant).ok()?;
        Some(OpenShare(self.clone()))
    }
}

/// An open connection of a [`Share`].
pub(crate) struct OpenShare(Share);

impl Drop for OpenShare {
    fn drop(&mut self) {
        self.0.shares.closed(&self.0.tenant);
    }
}

/// The largest number of connections for each tenant at which no tenant exceeds its share. Sorts `open`, the current numbers.
fn level(max: usize, open: &mut [usize]) -> usize {
    open.sort_unstable();
    let mut below = 0;
    for (index, count) in open.iter().enumerate() {
        let above = open.len() - index;
        // level = PER_FREE * (max - below - above * level)
        let level = PER_FREE * max.saturating_sub(below) / (1 + PER_FREE * above);
        if level < *count {
            return level;
        }
        below += count;
    }
    PER_FREE * max.saturating_sub(below)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn tenant(shares: &Shares, name: &str) -> Arc<Tenant> {
        shares.tenant(&TenantId::Namespace(name.into()))
    }

    /// Opens connections until one is refused. Returns their number and the cause.
    fn fill(shares: &Shares, tenant: &Tenant) -> (usize, ConnectionCause) {
        let mut count = 0;
        loop {
            if let Err(cause) = shares.admit(tenant) {
                return (count, cause);
            }
            count += 1;
        }
    }

    #[test]
    fn a_tenant_leaves_connections_for_others() {
        let shares = Shares::new(1000);
        let [a, b, c] = ["a", "b", "c"].map(|name| tenant(&shares, name));
        assert_eq!(fill(&shares, &a), (800, ConnectionCause::TenantLimit));
        assert_eq!(shares.level(), None);
        assert_eq!(fill(&shares, &b).0, 160);
        // As `a` loses connections, `b` can open more, until both have 444 and 112 are free.
        assert_eq!(shares.level(), Some(672));
        for _ in 0..100 {
            let level = shares.level().unwrap_or(usize::MAX);
            for tenant in [&a, &b] {
                for _ in level..tenant.open() {
                    shares.closed(tenant);
                }
            }
            fill(&shares, &b);
        }
        assert_eq!(shares.level(), None);
        assert!((390..=490).contains(&a.open()), "{a:?}");
        assert!((390..=490).contains(&b.open()), "{b:?}");
        assert!(shares.admit(&c).is_ok());
    }

    #[test]
    fn no_tenant_is_limited_below_half_of_the_limit() {
        let shares = Shares::new(10);
        let [a, b] = ["a", "b"].map(|name| tenant(&shares, name));
        for _ in 0..5 {
            assert!(shares.admit(&a).is_ok());
        }
        assert!(shares.admit(&b).is_ok());
        assert_eq!(shares.level(), None);
    }

    #[test]
    fn tenants_below_the_level_keep_their_connections() {
        for (max, mut open, expected) in [
            (1000, vec![800], 800),
            (1000, vec![10, 900, 10], 784),
            (1000, vec![450, 450, 90], 404),
            (100, vec![], 400),
        ] {
            let level = level(max, &mut open);
            assert_eq!(level, expected, "{open:?}");
            let left: usize = open.iter().map(|count| *count.min(&level)).sum();
            assert!(level <= PER_FREE * (max - left), "{open:?}");
        }
    }

    #[test]
    fn tenants_without_gateways_and_connections_are_forgotten() {
        let shares = Shares::new(10);
        for number in 0..1000 {
            tenant(&shares, &number.to_string());
        }
        assert!(shares.tenants.lock().all.len() <= 64);
        let kept = tenant(&shares, "a");
        assert!(Arc::ptr_eq(&kept, &tenant(&shares, "a")));
    }
}
