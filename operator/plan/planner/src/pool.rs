//! What the planner knows about the pools.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::{Name, PoolNumber};
use api_pool::{PoolSize, ShardPoolSpec, Sizing};
use operator_objects::spec::ShardPool;
use operator_scaling::PoolScaler;

/// What the planner knows about one pool.
#[derive(Debug, Default)]
pub struct Pool {
    /// `None` for the main pool.
    pub(crate) name: Option<Name>,
    /// `None` until the ShardPool is read. Until then, the pool stays as it is committed.
    pub(crate) sizing: Option<Sizing>,
    pub(crate) scaler: PoolScaler,
    pub(crate) load_balancer_delay: Option<Duration>,
    /// The last ShardPool of an additional pool, and its last valid spec. They stay if it is deleted.
    pub(crate) object: Option<Arc<ShardPool>>,
    pub(crate) spec: Option<ShardPoolSpec>,
}

impl Pool {
    /// The name of an additional pool.
    pub fn name(&self) -> Option<&Name> {
        self.name.as_ref()
    }

    /// The spec of an additional pool, once it is known.
    pub fn spec(&self) -> Option<&ShardPoolSpec> {
        self.spec.as_ref()
    }

    /// Its settings, once they are known.
    pub fn sizing(&self) -> Option<&Sizing> {
        self.sizing.as_ref()
    }

    /// The size that it must have; `None` before it was planned for the first time.
    pub fn size(&self) -> Option<&PoolSize> {
        self.scaler.has_size().then(|| self.scaler.size())
    }

    /// Its load, and its repairs.
    pub fn scaler(&self) -> &PoolScaler {
        &self.scaler
    }
}

/// All pools.
#[derive(Debug)]
pub(crate) struct Pools {
    /// The main pool, and each additional one that exists or has Gateways.
    pub(crate) open: BTreeMap<PoolNumber, Pool>,
    /// The number of each additional pool that there has ever been.
    pub(crate) numbers: BTreeMap<Name, PoolNumber>,
    /// Pools that are gone, and whose facts do not say so yet.
    pub(crate) closed: Vec<Name>,
    /// Whether the spec of an additional pool has changed.
    pub(crate) has_changed: bool,
}

impl Pools {
    pub(crate) fn new(sizing: Option<Sizing>) -> Self {
        let main = Pool {
            sizing,
            ..Pool::default()
        };
        Self {
            open: [(PoolNumber::MAIN, main)].into(),
            numbers: BTreeMap::new(),
            closed: Vec::new(),
            has_changed: false,
        }
    }
}
