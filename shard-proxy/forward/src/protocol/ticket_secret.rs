//! Secrets that all shards with the same certificates can derive, for session tickets.

use std::collections::BTreeSet;
use std::fmt;

use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};

/// What a certificate contributes to the keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TicketSecret([u8; 32]);

impl TicketSecret {
    /// The secret of a certificate's private key.
    pub(crate) fn of(private_key: &[u8]) -> Option<Self> {
        derive(private_key, &[b"shardway session tickets"]).map(Self)
    }

    pub(crate) const fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// The secret of all certificates together.
    pub(crate) fn of_all(secrets: BTreeSet<Self>) -> Option<Self> {
        if secrets.is_empty() {
            return None;
        }
        let all: Vec<u8> = secrets.into_iter().flat_map(|secret| secret.0).collect();
        derive(&all, &[b"all certificates of a port"]).map(Self)
    }
}

impl fmt::Debug for TicketSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TicketSecret")
    }
}

/// Derives a key by HKDF (RFC 5869).
pub(crate) fn derive(secret: &[u8], info: &[&[u8]]) -> Option<[u8; 32]> {
    let pseudorandom = Salt::new(HKDF_SHA256, b"").extract(secret);
    let mut key = [0; 32];
    let derived = pseudorandom.expand(info, HKDF_SHA256).ok()?;
    derived.fill(&mut key).ok()?;
    Some(key)
}
