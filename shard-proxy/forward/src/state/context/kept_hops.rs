//! The hops that one client connection keeps for its next requests, by serving shard.
//!
//! No other client uses them, so a serving shard can treat each as the connection of that client,
//! also for logins that belong to a connection.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use api::ShardId;
use api_snapshot::config::{ClientLimits, ClientTimeouts, EarlyHints, HeaderCase};
use api_snapshot::policy_facts::GatewaySecret;
use minicbor::{Decode, Encode};
use tokio::task::AbortHandle;

use crate::protocol::http2::Link;
use crate::protocol::transport::Transport;
use crate::tenancy::shares::{OpenShare, Share, Tenant};

/// Hops of one client connection. For one more, the least recently used one is closed.
const KEPT_MAX: usize = 8;

/// A connection that a serving shard has accepted.
pub(crate) struct Hop {
    pub(crate) stream: Transport,
    /// Whether it carries another protocol than HTTP.
    pub(crate) is_tunnel: bool,
    pub(crate) target: HopTarget,
}

/// The fields of the port's ClientPolicy that apply after the accept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct PortPolicy {
    #[n(0)]
    pub(crate) timeouts: ClientTimeouts,
    #[n(1)]
    pub(crate) limits: ClientLimits,
    #[n(2)]
    pub(crate) early_hints: EarlyHints,
    #[n(3)]
    pub(crate) header_case: HeaderCase,
}

/// A shard that may serve a member.
#[derive(Clone, Copy)]
pub(crate) struct HopTarget {
    pub(crate) shard: ShardId,
    /// Its address in the fact `Peers`.
    pub(crate) address: SocketAddr,
    pub(crate) secret: GatewaySecret,
}

/// A hop with HTTP/2. It closes when neither the connection nor a request has it any more.
pub(crate) struct SharedHop {
    pub(crate) link: Rc<Link>,
    pub(crate) driver: AbortHandle,
}

impl Drop for SharedHop {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

/// What a client connection keeps from its first request that is passed on.
#[derive(Default)]
pub(crate) struct Passing {
    pub(crate) http1: KeptHops<Hop>,
    pub(crate) http2: KeptHops<Rc<SharedHop>>,
    /// Held while a request looks for a hop, so that concurrent ones share the one that it opens.
    pub(crate) opening: tokio::sync::Mutex<()>,
    /// The remote tenant of the last such request.
    pub(super) tenant: RefCell<Option<Arc<Tenant>>>,
}

/// In the order in which they were opened.
pub(crate) struct KeptHops<T>(RefCell<Vec<Kept<T>>>);

/// A hop with its place among the kept ones.
pub(crate) struct Kept<T> {
    pub(crate) hop: T,
    shard: ShardId,
    opened: Instant,
    used: Instant,
    /// The client connection itself counts for one hop, and each further one as a connection.
    _share: Option<OpenShare>,
}

impl<T> Default for KeptHops<T> {
    fn default() -> Self {
        Self(RefCell::default())
    }
}

impl<T> KeptHops<T> {
    /// Closes the hops for which `is_usable` is false.
    pub(crate) fn retain(&self, is_usable: impl Fn(ShardId, &mut T) -> bool) {
        let mut all = self.0.borrow_mut();
        all.retain_mut(|kept| is_usable(kept.shard, &mut kept.hop));
    }

    /// Takes the oldest hop to one of these shards. So a member keeps its hop, and its login.
    pub(crate) fn take(&self, shards: &[ShardId]) -> Option<Kept<T>> {
        let mut all = self.0.borrow_mut();
        let position = all.iter().position(|kept| shards.contains(&kept.shard))?;
        Some(all.remove(position))
    }

    /// Makes room for a new hop. If its tenant cannot have another connection, all others close.
    pub(crate) fn admit(&self, shard: ShardId, hop: T, share: &Share) -> Kept<T> {
        let mut all = self.0.borrow_mut();
        all.retain(|kept| kept.shard != shard);
        if all.len() >= KEPT_MAX
            && let Some(unused) = (0..all.len()).min_by_key(|at| all[*at].used)
        {
            all.remove(unused);
        }
        let share = (!all.is_empty()).then(|| share.open()).flatten();
        if share.is_none() {
            all.clear();
        }
        let now = Instant::now();
        Kept {
            hop,
            shard,
            opened: now,
            used: now,
            _share: share,
        }
    }

    pub(crate) fn keep(&self, mut kept: Kept<T>) {
        kept.used = Instant::now();
        let mut all = self.0.borrow_mut();
        let position = all.partition_point(|other| other.opened <= kept.opened);
        all.insert(position, kept);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tenancy::shares::Shares;

    /// The shards of the hops that remain after one to each of 20 shards, and the connections for
    /// which these count.
    fn kept_of_twenty(connections_max: usize) -> (Vec<u32>, usize) {
        let shares = Shares::new(connections_max);
        let tenant = shares.remote_tenant(&api::TenantId::Namespace("a".into()));
        let (hops, share) = (KeptHops::default(), Share::of(&shares, &tenant));
        for shard in 0..20 {
            hops.keep(hops.admit(ShardId(shard), shard, &share));
        }
        let kept = hops.0.borrow().iter().map(|kept| kept.hop).collect();
        (kept, tenant.open())
    }

    #[test]
    fn further_hops_count_for_the_tenant_and_have_a_bound() {
        assert_eq!(kept_of_twenty(1000), ((12..20).collect(), 8));
        assert_eq!(kept_of_twenty(2), (vec![18, 19], 1));
    }
}
