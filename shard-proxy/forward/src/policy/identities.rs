//! The credentials that one worker has verified. It stores their digests, never the credentials.

use std::any::Any;
use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

use api::TenantId;
use foldhash::fast::RandomState;
use shard_proxy_table::step::Identity;

use super::unix_time;
use crate::quota::{Quota, QuotaPart};

/// Memory of all entries of a worker, bytes: about 4,000 tokens of one namespace.
const BYTES_MAX: usize = 16 * 1024 * 1024;
/// Memory of an entry without its claims.
const ENTRY_BYTES: usize = 400;
/// Parsed claims need this multiple of their text.
const CLAIMS_FACTOR: usize = 2;
/// An entry that no request has used for this long is dropped, seconds.
const UNUSED_SECS_MAX: u64 = 300;

/// The result of a verification.
pub(crate) struct Verified {
    pub(crate) identity: Arc<Identity>,
    /// The Secret or the key set that has verified it. The entry ends when that is replaced.
    pub(crate) by: Weak<dyn Any + Send + Sync>,
    /// Unix time at which it ends.
    pub(crate) until: u64,
    /// Size of the text of its claims.
    pub(crate) bytes: usize,
}

/// The cache.
pub(crate) struct Identities {
    entries: RefCell<HashMap<blake3::Hash, Entry, RandomState>>,
    memory: Arc<Quota>,
}

struct Entry {
    verified: Verified,
    used_at: u64,
    _memory: QuotaPart,
}

impl Identities {
    pub(crate) fn new() -> Self {
        Self {
            entries: RefCell::default(),
            memory: Quota::new(BYTES_MAX),
        }
    }

    pub(crate) fn find(&self, digest: &blake3::Hash) -> Option<Arc<Identity>> {
        let (mut entries, now) = (self.entries.borrow_mut(), unix_time());
        let entry = entries
            .get_mut(digest)
            .filter(|entry| entry.is_valid(now))?;
        entry.used_at = now;
        Some(Arc::clone(&entry.verified.identity))
    }

    /// Stores an identity. Returns whether the part of `namespace` had room for it.
    pub(crate) fn insert(
        &self,
        tenant: TenantId,
        namespace: &str,
        digest: blake3::Hash,
        verified: Verified,
    ) -> bool {
        let mut memory = self.memory.part(namespace).of_tenant(tenant);
        if !memory.grow(ENTRY_BYTES + CLAIMS_FACTOR * verified.bytes) {
            return false;
        }
        let entry = Entry {
            verified,
            used_at: unix_time(),
            _memory: memory,
        };
        self.entries.borrow_mut().insert(digest, entry);
        true
    }

    /// Frees the entries that have ended.
    pub(crate) fn sweep(&self) {
        let (mut entries, now) = (self.entries.borrow_mut(), unix_time());
        entries.retain(|_, entry| entry.is_valid(now) && now < entry.used_at + UNUSED_SECS_MAX);
        let room = 2 * entries.len();
        entries.shrink_to(room);
    }
}

impl Entry {
    fn is_valid(&self, now: u64) -> bool {
        now < self.verified.until && self.verified.by.strong_count() > 0
    }
}
