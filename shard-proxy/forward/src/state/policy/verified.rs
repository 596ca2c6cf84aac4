//! What one worker has verified: identities, or the decisions of authorizers. The keys are digests of the credentials.

use std::any::Any;
use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

use api::TenantId;
use foldhash::fast::RandomState;

use super::unix_time;
use crate::tenancy::quota::{Quota, QuotaPart};

/// Memory of all entries of a cache, bytes: about 4,000 tokens of one namespace.
const BYTES_MAX: usize = 16 * 1024 * 1024;
/// Memory of an entry without its claims.
const ENTRY_BYTES: usize = 400;
/// Parsed claims need this multiple of their text.
const CLAIMS_FACTOR: usize = 2;
/// An entry that no request has used for this long is dropped, seconds.
const UNUSED_SECS_MAX: u64 = 300;

/// The result of a verification.
pub(crate) struct Verified<T> {
    pub(crate) value: Arc<T>,
    /// The Secret or the key set that has verified it. The entry ends when that is replaced.
    pub(crate) by: Option<Weak<dyn Any + Send + Sync>>,
    /// Unix time at which it ends.
    pub(crate) until: u64,
    /// Size of the text of its claims or headers.
    pub(crate) bytes: usize,
}

/// The cache.
pub(crate) struct VerifiedCache<T> {
    entries: RefCell<HashMap<blake3::Hash, Entry<T>, RandomState>>,
    memory: Arc<Quota>,
}

struct Entry<T> {
    verified: Verified<T>,
    used_at: u64,
    _memory: QuotaPart,
}

impl<T> VerifiedCache<T> {
    pub(crate) fn new() -> Self {
        Self {
            entries: RefCell::default(),
            memory: Quota::new(BYTES_MAX),
        }
    }

    pub(crate) fn find(&self, digest: &blake3::Hash) -> Option<Arc<T>> {
        let (mut entries, now) = (self.entries.borrow_mut(), unix_time());
        let entry = entries
            .get_mut(digest)
            .filter(|entry| entry.is_valid(now))?;
        entry.used_at = now;
        Some(Arc::clone(&entry.verified.value))
    }

    /// Stores a result. Returns whether the part of `namespace` had room for it.
    pub(crate) fn insert(
        &self,
        tenant: TenantId,
        namespace: &str,
        digest: blake3::Hash,
        verified: Verified<T>,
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

impl<T> Entry<T> {
    fn is_valid(&self, now: u64) -> bool {
        // After the clock steps back, `until` would be too far away.
        (self.used_at..self.verified.until).contains(&now)
            && self
                .verified
                .by
                .as_ref()
                .is_none_or(|by| by.strong_count() > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_ends_when_the_clock_steps_back() {
        let (cache, digest) = (VerifiedCache::new(), blake3::hash(b""));
        let verified = Verified {
            value: Arc::new(()),
            by: None,
            until: u64::MAX,
            bytes: 0,
        };
        cache.insert(TenantId::Namespace("a".into()), "a", digest, verified);
        assert!(cache.find(&digest).is_some());
        for entry in cache.entries.borrow_mut().values_mut() {
            entry.used_at += 7200;
        }
        assert!(cache.find(&digest).is_none());
    }

    #[test]
    fn a_namespace_leaves_room_for_others_and_ended_entries_are_freed() {
        let (cache, secret) = (VerifiedCache::new(), Arc::new(()));
        let digest = |number: usize| blake3::hash(&number.to_le_bytes());
        let by = Arc::downgrade(&secret);
        let insert = |namespace: &str, number| {
            let verified = Verified {
                value: Arc::new(number),
                by: Some(by.clone()),
                until: u64::MAX,
                bytes: 1848,
            };
            cache.insert(
                TenantId::Namespace(namespace.into()),
                namespace,
                digest(number),
                verified,
            )
        };
        assert_eq!(
            (0..5000).filter(|number| insert("flood", *number)).count(),
            2048
        );
        assert!(insert("other", 5000));
        assert_eq!(
            [0, 4999, 5000].map(|number| cache.find(&digest(number)).is_some()),
            [true, false, true]
        );
        drop(secret);
        cache.sweep();
        assert!(insert("flood", 4999));
    }
}
