//! Connection IDs, which say where a connection lives.
//!
//! ```text
//!   AES-128( shard 32 bits | start 16 | worker 16 | port 24 | counter 40 )
//! ```
//! An ID is one block of AES, so without the key it looks random, and the IDs of one connection
//! cannot be linked. Any other block decrypts to a shard that does not exist.
//!
//! Each address has its own keys. Otherwise, anyone could send an observed ID to another port of
//! the shard, and would get the stateless reset for a connection that lives (RFC 9000 section 21.11).
//! The keys come from the shard's secret. On a sharded front they come from the front's, so that all
//! its shards can read the IDs.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::time::Duration;

use api::ShardId;
use api_snapshot::policy_facts::GatewaySecret;
use arc_swap::ArcSwapOption;
use aws_lc_rs::cipher::{
    AES_128, DecryptingKey, DecryptionContext, EncryptingKey, UnboundCipherKey,
};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::hkdf::{HKDF_SHA256, Prk};
use parking_lot::Mutex;
use quinn_proto::crypto::{CryptoError, HmacKey};
use quinn_proto::{ConnectionId, ConnectionIdGenerator, EndpointConfig, InvalidCid};

pub(super) const ID_BYTES: usize = 16;
const PORT_MASK: u32 = (1 << 24) - 1;
const COUNTER_MASK: u64 = (1 << 40) - 1;
/// The bit of the first byte that marks a long header (RFC 8999 section 5).
const LONG_HEADER: u8 = 0x80;
const FIXED_BIT: u8 = 0x40;
const TOKEN_BYTES: usize = 16;
/// The sizes of a stateless reset (RFC 9000 section 10.3).
const RESET_BYTES: std::ops::RangeInclusive<usize> = 21..=64;

/// The secret of a sharded front, and one of its listener ports.
pub(super) type FrontKeys = (GatewaySecret, u16);

/// The socket of one worker in one process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Owner {
    pub(super) shard: ShardId,
    /// A random number of the process.
    pub(super) start: u16,
    pub(super) worker: u16,
    /// The number of the port in its process. All workers use the same.
    pub(super) port: u32,
}

/// Where a datagram belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Route {
    /// Its ID is from this worker, or its connection has ended with an earlier process or socket.
    Here,
    /// To another worker's socket at this address.
    Worker(usize),
    /// To another port of a sharded front, if its shard exists.
    Elsewhere(Owner),
    /// A client has chosen its ID, or the keys of this port do not read it.
    Unknown,
}

/// This process, as its IDs name it.
pub(crate) struct Identity {
    pub(super) shard: ShardId,
    pub(super) start: u16,
    pub(super) workers: usize,
    secret: Mutex<[u8; 32]>,
    last_port: AtomicU32,
}

/// What the IDs of all workers at one address have in common.
pub(super) struct PortIdentity {
    identity: Arc<Identity>,
    port: u32,
    secret: [u8; 32],
}

/// The IDs of one port in one worker.
pub(super) struct PortIds {
    owner: Owner,
    workers: usize,
    own: Keys,
    /// They stay when the front is no longer sharded, for the connections that have its IDs.
    front: ArcSwapOption<Keys>,
    /// Whether new IDs have the keys of the front.
    uses_front: AtomicBool,
}

struct Keys {
    seal: EncryptingKey,
    open: DecryptingKey,
    reset: [u8; 32],
    /// Seals the tokens of Retry packets.
    token: Arc<Prk>,
}

impl Identity {
    /// Begins with a random secret, which the next process does not have.
    pub(crate) fn new(shard: ShardId, workers: usize) -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self {
            shard,
            start: u16::from_le_bytes(random()?),
            workers,
            secret: Mutex::new(random()?),
            last_port: AtomicU32::new(u32::from_le_bytes(random()?)),
        }))
    }

    /// Sets the secret of the ports that open later.
    pub(crate) fn set_secret(&self, secret: [u8; 32]) {
        *self.secret.lock() = secret;
    }
}

impl PortIdentity {
    pub(super) fn new(identity: &Arc<Identity>, address: SocketAddr) -> Self {
        let secret = blake3::keyed_hash(&identity.secret.lock(), address.to_string().as_bytes());
        Self {
            identity: Arc::clone(identity),
            port: identity.last_port.fetch_add(1, Relaxed) & PORT_MASK,
            secret: secret.into(),
        }
    }

    pub(super) fn ids(&self, worker: usize) -> io::Result<Arc<PortIds>> {
        Ok(Arc::new(PortIds {
            owner: Owner {
                shard: self.identity.shard,
                start: self.identity.start,
                worker: worker as u16,
                port: self.port,
            },
            workers: self.identity.workers,
            own: Keys::new(&self.secret).map_err(io::Error::other)?,
            front: ArcSwapOption::empty(),
            uses_front: AtomicBool::new(false),
        }))
    }
}

impl PortIds {
    /// The settings of the worker's endpoint, with its IDs and its stateless resets.
    pub(super) fn endpoint_config(self: &Arc<Self>) -> io::Result<EndpointConfig> {
        let generator = Generator {
            ids: Arc::clone(self),
            counter: u64::from_le_bytes(random()?),
        };
        let mut config = EndpointConfig::new(Arc::clone(self) as _);
        // After a restart, all clients need their reset at once. It is smaller than its cause.
        config
            .cid_generator(move || Box::new(generator.clone()))
            .min_reset_interval(Duration::ZERO);
        Ok(config)
    }

    pub(super) fn owner(&self) -> Owner {
        self.owner
    }

    /// Selects the keys of new IDs and tokens: those of a sharded front, or the shard's own.
    pub(super) fn set_front(&self, front: Option<FrontKeys>) {
        let keys = front.and_then(|front| Keys::of_front(front).ok());
        self.uses_front.store(keys.is_some(), Relaxed);
        if let Some(keys) = keys {
            self.front.store(Some(Arc::new(keys)));
        }
    }

    fn with_current_keys<T>(&self, apply: impl FnOnce(&Keys) -> T) -> T {
        let front = self.front.load();
        let front = front.as_deref().filter(|_| self.uses_front.load(Relaxed));
        apply(front.unwrap_or(&self.own))
    }

    pub(super) fn token_key(&self) -> Arc<Prk> {
        self.with_current_keys(|keys| Arc::clone(&keys.token))
    }

    /// Decides about a datagram that this worker has received.
    pub(super) fn route(&self, datagram: &[u8]) -> Route {
        destination_id(datagram).map_or(Route::Unknown, |id| self.route_id(id))
    }

    fn route_id(&self, id: &[u8]) -> Route {
        let own = self.owner;
        let of_front = self.front.load().as_ref().and_then(|keys| keys.open(id));
        let owner = match of_front.filter(|owner| owner.shard == own.shard) {
            // The ports of a front share their keys, so that one can still have the connection.
            Some(owner) if owner.start == own.start && owner.port != own.port => {
                return Route::Elsewhere(owner);
            }
            Some(owner) => Some(owner),
            None => self.own.open(id).filter(|owner| owner.shard == own.shard),
        };
        let Some(owner) = owner else {
            return of_front.map_or(Route::Unknown, Route::Elsewhere);
        };
        let is_current = (owner.start, owner.port) == (own.start, own.port);
        if is_current && owner.worker != own.worker && usize::from(owner.worker) < self.workers {
            Route::Worker(owner.worker.into())
        } else {
            Route::Here
        }
    }
}

/// The answer to a datagram whose port of a sharded front no longer exists. It is smaller than the
/// datagram, so two ends cannot answer each other forever.
pub(super) fn stateless_reset(front: FrontKeys, datagram: &[u8]) -> Option<Vec<u8>> {
    let id = destination_id(datagram).filter(|_| !has_long_header(datagram))?;
    let length = (datagram.len() - 1).min(*RESET_BYTES.end());
    RESET_BYTES.contains(&length).then_some(())?;
    let mut reset = random::<{ *RESET_BYTES.end() }>().ok()?[..length - TOKEN_BYTES].to_vec();
    reset[0] = FIXED_BIT | reset[0] >> 2;
    reset.extend_from_slice(&Keys::of_front(front).ok()?.reset_token(id)[..TOKEN_BYTES]);
    Some(reset)
}

/// Derives the token of a stateless reset from an ID (RFC 9000 section 10.3.2).
impl HmacKey for PortIds {
    fn sign(&self, id: &[u8], token: &mut [u8]) {
        let front = self.front.load();
        let has_sealed = |keys: &&Keys| {
            keys.open(id)
                .is_some_and(|owner| owner.shard == self.owner.shard)
        };
        let keys = front.as_deref().filter(has_sealed).unwrap_or(&self.own);
        token.copy_from_slice(&keys.reset_token(id));
    }

    fn signature_len(&self) -> usize {
        blake3::OUT_LEN
    }

    /// Only clients compare tokens.
    fn verify(&self, _: &[u8], _: &[u8]) -> Result<(), CryptoError> {
        Err(CryptoError)
    }
}

impl Keys {
    fn new(secret: &[u8; 32]) -> Result<Self, Unspecified> {
        let derive = |purpose| blake3::derive_key(purpose, secret);
        let block_key = || UnboundCipherKey::new(&AES_128, &derive("shardway QUIC IDs")[..16]);
        Ok(Self {
            seal: EncryptingKey::ecb(block_key()?)?,
            open: DecryptingKey::ecb(block_key()?)?,
            reset: derive("shardway QUIC resets"),
            token: Arc::new(Prk::new_less_safe(
                HKDF_SHA256,
                &derive("shardway QUIC tokens"),
            )),
        })
    }

    fn of_front((secret, listener_port): FrontKeys) -> Result<Self, Unspecified> {
        let for_quic = blake3::derive_key("shardway QUIC ports", &secret.0);
        Self::new(blake3::keyed_hash(&for_quic, &listener_port.to_be_bytes()).as_bytes())
    }

    fn reset_token(&self, id: &[u8]) -> [u8; blake3::OUT_LEN] {
        blake3::keyed_hash(&self.reset, id).into()
    }

    fn seal(&self, owner: Owner, counter: u64) -> ConnectionId {
        let plain = u128::from(owner.shard.0) << 96
            | u128::from(owner.start) << 80
            | u128::from(owner.worker) << 64
            | u128::from(owner.port) << 40
            | u128::from(counter & COUNTER_MASK);
        let mut block = plain.to_be_bytes();
        #[allow(clippy::expect_used)] // fails only for a part of a block
        self.seal.encrypt(&mut block).expect("one block");
        ConnectionId::new(&block)
    }

    fn open(&self, id: &[u8]) -> Option<Owner> {
        let mut block: [u8; ID_BYTES] = id.try_into().ok()?;
        self.open
            .decrypt(&mut block, DecryptionContext::None)
            .ok()?;
        let plain = u128::from_be_bytes(block);
        Some(Owner {
            shard: ShardId((plain >> 96) as u32),
            start: (plain >> 80) as u16,
            worker: (plain >> 64) as u16,
            port: (plain >> 40) as u32 & PORT_MASK,
        })
    }
}

#[derive(Clone)]
struct Generator {
    ids: Arc<PortIds>,
    counter: u64,
}

impl ConnectionIdGenerator for Generator {
    fn generate_cid(&mut self) -> ConnectionId {
        self.counter = self.counter.wrapping_add(1);
        let Self { ids, counter } = self;
        ids.with_current_keys(|keys| keys.seal(ids.owner, *counter))
    }

    /// quinn sends a stateless reset for each valid ID that it does not know.
    fn validate(&self, id: &ConnectionId) -> Result<(), InvalidCid> {
        match self.ids.route_id(id) {
            Route::Here => Ok(()),
            Route::Worker(_) | Route::Elsewhere(_) | Route::Unknown => Err(InvalidCid),
        }
    }

    fn cid_len(&self) -> usize {
        ID_BYTES
    }

    fn cid_lifetime(&self) -> Option<Duration> {
        None
    }
}

/// Only the packets of a handshake have one.
pub(super) fn has_long_header(datagram: &[u8]) -> bool {
    datagram.first().is_some_and(|byte| byte & LONG_HEADER != 0)
}

/// The ID of the receiver in the first packet of a datagram.
fn destination_id(datagram: &[u8]) -> Option<&[u8]> {
    match datagram {
        [_, _, _, _, _, length, rest @ ..] if has_long_header(datagram) => {
            rest.get(..usize::from(*length))
        }
        _ => datagram.get(1..=ID_BYTES),
    }
}

fn random<const BYTES: usize>() -> io::Result<[u8; BYTES]> {
    let mut bytes = [0; BYTES];
    aws_lc_rs::rand::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests;
