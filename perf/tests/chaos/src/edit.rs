//! What users change, and how a seed chooses it. [pure]

use std::collections::BTreeMap;
use std::fmt;

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;

use crate::process::{FIRST_POOL_SIZE, POOL_SIZES, Pool};

/// More tenants would need more requests.
const TENANTS_MAX: usize = 4;

/// A namespace with a Gateway and its key, both routes and a backend. A number is never used again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tenant(pub(crate) u32);

impl Tenant {
    /// It has no edits during the faults. A rollout would reveal a missing shard, and so hide a
    /// status that notices nothing by itself.
    pub(crate) const QUIET: Self = Self(0);

    /// The pool in which its Gateway is created.
    pub(crate) fn first_pool(self) -> Pool {
        if self.0 % 3 == 2 {
            Pool::Internal
        } else {
            Pool::Main
        }
    }

    /// The inverse of `to_string`.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        name.strip_prefix("tenant-")?.parse().ok().map(Self)
    }
}

impl fmt::Display for Tenant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tenant-{}", self.0)
    }
}

/// The HTTPRoutes of each tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Route {
    /// It is open to all.
    App,
    /// The target of restrictions.
    Admin,
}

impl Route {
    pub(crate) const ALL: [Self; 2] = [Self::App, Self::Admin];

    /// The name of the object, and its path.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::App => "app",
            Self::Admin => "admin",
        }
    }
}

/// One change of the objects in the API server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Edit {
    /// Creates a tenant, with version 1 of its routes.
    Join(Tenant),
    /// The same, with a Gateway behind the front of the main pool.
    JoinFront(Tenant),
    /// Deletes a tenant, which frees its target ports.
    Leave(Tenant),
    /// Writes this version of a route. It is also the generation of the object.
    Version(Tenant, Route, u64),
    /// Creates or changes a SecurityPolicy that refuses the clients on [`Route::Admin`].
    Restrict(Tenant),
    /// Deletes that policy.
    Lift(Tenant),
    /// Gives the Gateway the class of this pool.
    Move(Tenant, Pool),
    Scale(u8),
    /// Moves all Gateways away from one shard, or ends that.
    Drain(Option<u8>),
    Rebalance,
    /// Sets `sharedAddress.sharded`.
    Sharded(bool),
}

impl Edit {
    /// `None` for an edit of the main pool.
    pub(crate) fn tenant(self) -> Option<Tenant> {
        match self {
            Self::Join(tenant)
            | Self::JoinFront(tenant)
            | Self::Leave(tenant)
            | Self::Version(tenant, ..)
            | Self::Restrict(tenant)
            | Self::Move(tenant, _)
            | Self::Lift(tenant) => Some(tenant),
            Self::Scale(_) | Self::Drain(_) | Self::Rebalance | Self::Sharded(_) => None,
        }
    }
}

/// The objects that a sequence of edits leads to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Desired {
    pub(crate) tenants: BTreeMap<Tenant, TenantSpec>,
    pub(crate) pool_size: u8,
    pub(crate) drained: Option<u8>,
    joined: u32,
}

/// The objects of one tenant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TenantSpec {
    pub(crate) versions: BTreeMap<Route, u64>,
    pub(crate) is_restricted: bool,
    pub(crate) pool: Pool,
    pub(crate) is_member: bool,
}

impl Desired {
    pub(crate) fn after(edits: impl IntoIterator<Item = Edit>) -> Self {
        let mut desired = Self {
            tenants: BTreeMap::new(),
            pool_size: FIRST_POOL_SIZE,
            drained: None,
            joined: 0,
        };
        edits.into_iter().for_each(|edit| desired.apply(edit));
        desired
    }

    pub(crate) fn apply(&mut self, edit: Edit) {
        match edit {
            Edit::Join(tenant) | Edit::JoinFront(tenant) => {
                let spec = TenantSpec {
                    versions: Route::ALL.map(|route| (route, 1)).into(),
                    is_restricted: false,
                    pool: tenant.first_pool(),
                    is_member: edit == Edit::JoinFront(tenant),
                };
                self.tenants.insert(tenant, spec);
                self.joined += 1;
            }
            Edit::Leave(tenant) => drop(self.tenants.remove(&tenant)),
            Edit::Version(tenant, route, version) => {
                self.spec(tenant).versions.insert(route, version);
            }
            Edit::Restrict(tenant) => self.spec(tenant).is_restricted = true,
            Edit::Lift(tenant) => self.spec(tenant).is_restricted = false,
            Edit::Move(tenant, pool) => self.spec(tenant).pool = pool,
            Edit::Scale(size) => self.pool_size = size,
            Edit::Drain(shard) => self.drained = shard,
            Edit::Rebalance | Edit::Sharded(_) => {}
        }
    }

    /// Draws an edit that is possible in this state.
    pub(crate) fn draw(&self, random: &mut StdRng) -> Edit {
        let newcomer = Tenant(self.joined);
        let busy = self
            .tenants
            .iter()
            .filter(|(tenant, _)| **tenant != Tenant::QUIET);
        let Some((&tenant, spec)) = busy.choose(random) else {
            return Edit::Join(newcomer);
        };
        match random.random_range(0..100) {
            0..40 => self.next_version(tenant, Route::App),
            40..45 => Edit::Move(tenant, spec.pool.other()),
            45..60 => self.next_version(tenant, Route::Admin),
            60..72 if spec.is_restricted => Edit::Lift(tenant),
            60..80 => Edit::Restrict(tenant),
            80..85 if self.tenants.len() < TENANTS_MAX => Edit::Join(newcomer),
            80..88 => Edit::Leave(tenant),
            88..93 => Edit::Scale(random.random_range(POOL_SIZES)),
            93..98 if self.drained.is_some() => Edit::Drain(None),
            93..98 => Edit::Drain(Some(random.random_range(0..self.pool_size))),
            _ => Edit::Rebalance,
        }
    }

    /// The edits after the faults. Each tenant must show that changes still reach its shards.
    pub(crate) fn last_edits(&self) -> Vec<Edit> {
        let of_tenants = self.tenants.keys().flat_map(|&tenant| {
            [
                self.next_version(tenant, Route::App),
                Edit::Restrict(tenant),
            ]
        });
        [Edit::Drain(None)].into_iter().chain(of_tenants).collect()
    }

    fn next_version(&self, tenant: Tenant, route: Route) -> Edit {
        Edit::Version(tenant, route, self.tenants[&tenant].versions[&route] + 1)
    }

    fn spec(&mut self, tenant: Tenant) -> &mut TenantSpec {
        self.tenants
            .get_mut(&tenant)
            .expect("edits name only tenants that exist")
    }
}
