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

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api::ShardId;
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
    /// A client has chosen its ID, or the keys of this port do not read it.
    Unknown,
}

/// This process, as its IDs name it.
pub(crate) struct Identity {
    shard: ShardId,
    start: u16,
    workers: usize,
    secret: Mutex<[u8; 32]>,
    last_port: AtomicU32,
}

/// The IDs of one port, for all workers.
pub(super) struct PortIds {
    identity: Arc<Identity>,
    port: u32,
    keys: Keys,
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

impl PortIds {
    pub(super) fn new(identity: &Arc<Identity>, address: SocketAddr) -> io::Result<Arc<Self>> {
        let secret = blake3::keyed_hash(&identity.secret.lock(), address.to_string().as_bytes());
        Ok(Arc::new(Self {
            identity: Arc::clone(identity),
            port: identity.last_port.fetch_add(1, Relaxed) & PORT_MASK,
            keys: Keys::new(secret.as_bytes()).map_err(io::Error::other)?,
        }))
    }

    /// The settings of a worker's endpoint, with its IDs and its stateless resets.
    pub(super) fn endpoint_config(self: &Arc<Self>, worker: usize) -> io::Result<EndpointConfig> {
        let generator = Generator {
            ids: Arc::clone(self),
            worker,
            counter: u64::from_le_bytes(random()?),
        };
        let mut config = EndpointConfig::new(Arc::clone(self) as _);
        // After a restart, all clients need their reset at once. It is smaller than its cause.
        config
            .cid_generator(move || Box::new(generator.clone()))
            .min_reset_interval(Duration::ZERO);
        Ok(config)
    }

    pub(super) fn token_key(&self) -> Arc<Prk> {
        Arc::clone(&self.keys.token)
    }

    /// Decides about a datagram that this worker has received.
    pub(super) fn route(&self, worker: usize, datagram: &[u8]) -> Route {
        destination_id(datagram).map_or(Route::Unknown, |id| self.route_id(worker, id))
    }

    fn route_id(&self, worker: usize, id: &[u8]) -> Route {
        let identity = &self.identity;
        let owner = self.keys.open(id);
        let Some(owner) = owner.filter(|owner| owner.shard == identity.shard) else {
            return Route::Unknown;
        };
        let is_current = owner.start == identity.start && owner.port == self.port;
        match usize::from(owner.worker) {
            other if is_current && other != worker && other < identity.workers => {
                Route::Worker(other)
            }
            _ => Route::Here,
        }
    }

    fn owner(&self, worker: usize) -> Owner {
        Owner {
            shard: self.identity.shard,
            start: self.identity.start,
            worker: worker as u16,
            port: self.port,
        }
    }
}

/// Derives the token of a stateless reset from an ID (RFC 9000 section 10.3.2).
impl HmacKey for PortIds {
    fn sign(&self, id: &[u8], token: &mut [u8]) {
        token.copy_from_slice(blake3::keyed_hash(&self.keys.reset, id).as_bytes());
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
    worker: usize,
    counter: u64,
}

impl ConnectionIdGenerator for Generator {
    fn generate_cid(&mut self) -> ConnectionId {
        self.counter = self.counter.wrapping_add(1);
        let owner = self.ids.owner(self.worker);
        self.ids.keys.seal(owner, self.counter)
    }

    /// quinn sends a stateless reset for each valid ID that it does not know.
    fn validate(&self, id: &ConnectionId) -> Result<(), InvalidCid> {
        match self.ids.route_id(self.worker, id) {
            Route::Here => Ok(()),
            Route::Worker(_) | Route::Unknown => Err(InvalidCid),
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
