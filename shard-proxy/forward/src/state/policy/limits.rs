//! Rate limits over all shards of a Gateway.
//!
//! Each shard has the whole bucket of each key. It tells the Gateway's other shards what it has admitted (`exchange.rs`), and they charge
//! that to their own buckets, which can go into debt. So no request waits, and the rate is exact over time. Only the first burst can pass
//! once on each shard.
//!
//! The [parts](GatewayKey::part) of a Gateway use its buckets for the limits that span tables. For the
//! other limits, each part has buckets that only its own shards count (`audience.rs`).

mod audience;
mod buckets;
mod datagram;
mod exchange;

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, Hash};
use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use api::{GatewayKey, ShardId, TenantId};
use api_snapshot::facts::Placement;
use api_snapshot::policy_facts::GatewaySecret;
use api_telemetry::metrics::Sink;
use api_telemetry::names;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use shard_proxy_table::step::RateLimit;

use self::buckets::{BucketOwner, Buckets, Charge};
use super::Gateways;
use super::refreshes::Peers;
use crate::base::policy_events::{Event, Events};
use crate::state::directory::Directories;
use crate::tenancy::quota::{Quota, QuotaPart};

/// Buckets of all Gateways of a shard. Each needs 32 bytes, and the free places of its table.
const KEYS_MAX: usize = 512 * 1024;
/// A [`GatewayLimits::stretch`] that changes nothing.
const UNSTRETCHED: u32 = 1000;

/// On a Gateway with guests, it pays for the buckets that other shards begin. Their datagrams name no tenant.
const OTHER_SHARDS: BucketOwner = BucketOwner(1);

type ByGateway = imbl::GenericHashMap<
    GatewayKey,
    Arc<GatewayLimits>,
    foldhash::fast::RandomState,
    imbl::shared_ptr::DefaultSharedPtr,
>;

/// The limits of all Gateways.
pub(crate) struct Limits {
    by_key: ArcSwap<ByGateway>,
    topology: Mutex<Topology>,
    /// Gateways with counts that the other shards do not have yet.
    unsent: Mutex<Vec<Arc<GatewayLimits>>>,
    silent_peers: AtomicU32,
    /// The socket for the datagrams of other shards. It stays empty if it cannot be bound.
    exchange_socket: OnceLock<UdpSocket>,
    keys: Arc<Quota>,
    served: Gateways,
    events: Arc<Events>,
    started: Instant,
}

/// The facts that only the exchange reads.
#[derive(Default)]
struct Topology {
    by_id: HashMap<u64, Arc<GatewayLimits>>,
    /// By key and id, because the tables of a recreated Gateway get its new secret one by one.
    wholes: HashMap<(GatewayKey, u64), Whole>,
    placements: HashMap<GatewayKey, Placement>,
    addresses: BTreeMap<ShardId, SocketAddr>,
    /// Those of the active tables. `None` before the first table.
    directories: Option<Arc<dyn Directories>>,
    /// Whether the exchange may lack a peer.
    has_changed: bool,
}

/// The buckets of a Gateway, which exist while this shard has the secret of any of its tables.
struct Whole {
    limits: Arc<GatewayLimits>,
    tables: HashMap<GatewayKey, Arc<GatewayLimits>>,
}

/// The buckets of one Gateway or part, with its secret.
pub(crate) struct GatewayLimits {
    key: GatewayKey,
    /// For a part, the buckets of its Gateway.
    whole: Option<Arc<Self>>,
    pub(crate) secret: GatewaySecret,
    /// The key of the hash that names buckets.
    pub(crate) bucket_secret: [u64; 2],
    /// Names the Gateway in datagrams.
    id: u64,
    /// Authenticates its datagrams.
    datagram_key: [u8; 32],
    buckets: Buckets,
    rooms: Mutex<HashMap<BucketOwner, QuotaPart>>,
    /// Whether a guest has used a limit.
    has_guests: AtomicBool,
    has_unsent: AtomicBool,
    /// The factor for the cost of a request, in thousandths. Shards that cannot reach the others keep to their part of the rate.
    stretch: AtomicU32,
}

/// A request is above a limit.
pub(crate) struct Refused {
    pub(crate) retry_after: Duration,
}

impl Limits {
    pub(super) fn new(served: Gateways, events: Arc<Events>) -> Arc<Self> {
        Arc::new(Self {
            by_key: ArcSwap::default(),
            topology: Mutex::default(),
            unsent: Mutex::default(),
            silent_peers: AtomicU32::new(0),
            exchange_socket: OnceLock::new(),
            keys: Quota::new(KEYS_MAX),
            served,
            events,
            started: Instant::now(),
        })
    }

    /// `None` until the Gateway has its secret.
    pub(crate) fn of(&self, gateway: &GatewayKey) -> Option<Arc<GatewayLimits>> {
        self.by_key.load().get(gateway).cloned()
    }

    /// The shards with which a Gateway shares its refreshes. `None` until it has its secret.
    pub(crate) fn peers(&self, key: &GatewayKey, own: ShardId) -> Option<Peers> {
        let (gateway, topology) = (self.of(key)?, self.topology.lock());
        let shards = topology
            .placements
            .get(key)
            .into_iter()
            .flat_map(Placement::all_shards);
        let addresses = shards
            .filter(|shard| *shard != own)
            .filter_map(|shard| Some((shard, *topology.addresses.get(&shard)?)));
        Some(Peers {
            own,
            addresses: addresses.collect(),
            gateway: gateway.id,
            key: gateway.datagram_key,
        })
    }

    /// Takes one request from a bucket. `is_shared` tells whether other tables count the limit too.
    ///
    /// # Errors
    /// If the bucket is empty, also for a limit that only observes.
    pub(crate) fn take(
        &self,
        table: &Arc<GatewayLimits>,
        limit: &RateLimit,
        is_shared: impl FnOnce() -> bool,
        bucket: u64,
        guest: Option<&TenantId>,
        at: Instant,
    ) -> Result<(), Refused> {
        let whole = table.whole.as_ref().filter(|_| is_shared());
        let gateway = whole.unwrap_or(table);
        let owner = match (guest, whole) {
            (Some(guest), _) => gateway.owner_for_guest(guest),
            (None, Some(_)) => gateway.owner_for_guest(&table.key),
            (None, None) => BucketOwner::default(),
        };
        let charge = gateway.charge(limit.cost_nanos, self.nanos(at), owner);
        let take = |bucket, grow: &dyn Fn(usize) -> bool| {
            gateway.buckets.take(bucket, charge, limit.burst, grow)
        };
        // Evicting a bucket instead would let a flood of keys reset a limit.
        let taken = take(bucket, &|keys| {
            bucket == limit.id || self.grow(gateway, owner, &table.key, guest, keys)
        })
        .or_else(|| {
            self.events.count(Event::BucketsFull);
            take(limit.id, &|_| true)
        });
        if let Some(Err(wait_nanos)) = taken {
            let retry_after = Duration::from_nanos(wait_nanos);
            return Err(Refused { retry_after });
        }
        if !gateway.has_unsent.load(Relaxed) && !gateway.has_unsent.swap(true, Relaxed) {
            self.unsent.lock().push(Arc::clone(gateway));
        }
        Ok(())
    }

    fn nanos(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.started).as_nanos() as u64
    }

    /// Without a `guest`, the tenant of the `table` pays for a new owner.
    fn grow(
        &self,
        gateway: &GatewayLimits,
        owner: BucketOwner,
        table: &GatewayKey,
        guest: Option<&TenantId>,
        keys: usize,
    ) -> bool {
        let mut rooms = gateway.rooms.lock();
        let room = rooms.entry(owner).or_insert_with(|| {
            if let Some(guest) = guest {
                return self.keys.part(&guest.to_string()).of_tenant(guest.clone());
            }
            if owner == OTHER_SHARDS {
                return self.keys.part("(other shards)");
            }
            let namespace = &table.namespace;
            let tenant = self
                .served
                .lock()
                .get(table)
                .map(|served| served.tenant_id());
            self.keys
                .part(namespace)
                .of_tenant(tenant.unwrap_or_else(|| TenantId::Namespace(namespace.to_string())))
        });
        room.grow(keys)
    }

    fn all_buckets(&self) -> Vec<Arc<GatewayLimits>> {
        let topology = self.topology.lock();
        let all = topology.wholes.values().flat_map(|whole| {
            let parts = whole.tables.values().filter(|table| table.whole.is_some());
            parts.chain([&whole.limits])
        });
        all.cloned().collect()
    }

    /// Frees the buckets that are full again.
    fn sweep(&self) {
        for gateway in self.all_buckets() {
            let needed = gateway.buckets.sweep(self.nanos(Instant::now()));
            gateway.rooms.lock().retain(|owner, room| {
                needed
                    .get(owner)
                    .map(|keys| room.shrink_to(*keys))
                    .is_some()
            });
        }
    }

    pub(super) fn set_secret(&self, key: &GatewayKey, secret: Option<GatewaySecret>) {
        let (mut all, mut topology) = (ByGateway::clone(&self.by_key.load()), self.topology.lock());
        let is_first = all.is_empty() && secret.is_some();
        if let Some(old) = all.remove(key) {
            topology.remove_table(&old);
        }
        if let Some(secret) = secret {
            all.insert(key.clone(), topology.add_table(key, secret));
        }
        topology.has_changed = true;
        self.by_key.store(Arc::new(all));
        if is_first {
            self.wake_exchange();
        }
    }

    /// Makes the exchange read the active tables and their directories before it sends the next
    /// counts. It also reads them for each greeting.
    pub(crate) fn follow_tables(&self, directories: Arc<dyn Directories>) {
        let mut topology = self.topology.lock();
        topology.has_changed = true;
        topology.directories = Some(directories);
    }

    pub(super) fn set_placement(&self, key: &GatewayKey, placement: Option<Placement>) {
        let mut topology = self.topology.lock();
        topology.has_changed = true;
        let placements = &mut topology.placements;
        match placement {
            Some(placement) => placements.insert(key.clone(), placement),
            None => placements.remove(key),
        };
    }

    pub(super) fn set_peers(&self, addresses: Vec<(ShardId, SocketAddr)>) {
        let mut topology = self.topology.lock();
        topology.has_changed = true;
        topology.addresses = addresses.into_iter().collect();
    }

    pub(super) fn collect(&self, sink: &mut dyn Sink) {
        let keys: usize = self
            .all_buckets()
            .iter()
            .map(|gateway| gateway.buckets.len())
            .sum();
        sink.gauge(names::RATE_LIMIT_KEYS, &[], keys as f64);
        sink.gauge(
            names::RATE_LIMIT_PEERS_SILENT,
            &[],
            self.silent_peers.load(Relaxed).into(),
        );
    }
}

impl Topology {
    fn add_table(&mut self, key: &GatewayKey, secret: GatewaySecret) -> Arc<GatewayLimits> {
        let new = GatewayLimits::new(key.whole(), secret, None);
        let whole = self.wholes.entry((key.whole(), new.id));
        let Whole { limits, tables } = whole.or_insert_with(|| Whole {
            limits: Arc::new(new),
            tables: HashMap::new(),
        });
        let table = if key.is_part() {
            let whole = Some(Arc::clone(limits));
            Arc::new(GatewayLimits::new(key.clone(), secret, whole))
        } else {
            Arc::clone(limits)
        };
        tables.insert(key.clone(), Arc::clone(&table));
        self.by_id.insert(limits.id, Arc::clone(limits));
        self.by_id.insert(table.id, Arc::clone(&table));
        table
    }

    fn remove_table(&mut self, table: &Arc<GatewayLimits>) {
        if table.whole.is_some() {
            self.by_id.remove(&table.id);
        }
        let limits = table.whole.as_ref().unwrap_or(table);
        if let Entry::Occupied(mut whole) = self.wholes.entry((limits.key.clone(), limits.id)) {
            whole.get_mut().tables.remove(&table.key);
            if whole.get().tables.is_empty() {
                whole.remove();
                self.by_id.remove(&limits.id);
            }
        }
    }
}

impl GatewayLimits {
    fn new(key: GatewayKey, secret: GatewaySecret, whole: Option<Arc<Self>>) -> Self {
        let derive = |purpose| {
            let [a, b, c, d, e, f, g, h, ..] = blake3::derive_key(purpose, &secret.0);
            u64::from_le_bytes([a, b, c, d, e, f, g, h])
        };
        let mut id = derive("shardway gateway in datagrams");
        if key.is_part() {
            // It has the secret of its Gateway, but also buckets of its own.
            let hash = blake3::keyed_hash(&secret.0, key.namespace.as_bytes());
            let [a, b, c, d, e, f, g, h, ..] = *hash.as_bytes();
            id = u64::from_le_bytes([a, b, c, d, e, f, g, h]);
        }
        Self {
            key,
            whole,
            secret,
            id,
            bucket_secret: ["shardway buckets 0", "shardway buckets 1"].map(derive),
            datagram_key: blake3::derive_key("shardway datagrams", &secret.0),
            buckets: Buckets::default(),
            rooms: Mutex::default(),
            has_guests: AtomicBool::new(false),
            has_unsent: AtomicBool::new(false),
            stretch: AtomicU32::new(UNSTRETCHED),
        }
    }

    fn owner_for_guest(&self, guest: impl Hash) -> BucketOwner {
        self.has_guests.store(true, Relaxed);
        BucketOwner(foldhash::fast::FixedState::with_seed(self.id).hash_one(guest) as u32)
    }

    fn owner_for_other_shards(&self) -> BucketOwner {
        match self.has_guests.load(Relaxed) {
            true => OTHER_SHARDS,
            false => BucketOwner::default(),
        }
    }

    fn charge(&self, cost_nanos: u64, now: u64, owner: BucketOwner) -> Charge {
        let stretched = match self.stretch.load(Relaxed) {
            UNSTRETCHED => cost_nanos,
            stretch => u64::try_from(
                u128::from(cost_nanos) * u128::from(stretch) / u128::from(UNSTRETCHED),
            )
            .unwrap_or(u64::MAX),
        };
        Charge {
            cost_nanos,
            stretched_nanos: stretched,
            now,
            owner,
        }
    }
}
