//! Session persistence (GEP-1619).

use minicbor::{Decode, Encode};
use serde::Serialize;

/// Sends the requests of a client to the same endpoint. As a filter of a rule, it also keeps the backend.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct SessionPersistence {
    /// Name of the cookie or the header.
    #[n(0)]
    pub name: String,
    /// `None` for a header.
    #[n(1)]
    pub cookie: Option<SessionCookie>,
    /// Age at which a session ends, seconds.
    #[n(2)]
    pub timeout_secs: Option<u32>,
    /// Seals the tokens; see [`SessionPersistence::derive_key`].
    #[n(3)]
    #[serde(skip)]
    pub key: [u8; 32],
}

/// The attributes of a cookie.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct SessionCookie {
    /// `Path`.
    #[n(0)]
    pub path: String,
    /// Whether it has `Max-Age`.
    #[n(1)]
    pub is_permanent: bool,
}

impl SessionPersistence {
    /// The key for a part of an object, for example a rule. Each replica derives the same key. Only in a cluster is `uid` random.
    pub fn derive_key(uid: &str, part: &impl Encode<()>) -> [u8; 32] {
        blake3::derive_key(
            "shardway session key",
            &crate::entries::encode(&(uid, part)),
        )
    }

    /// A name that is unique for a key, and does not reveal it.
    pub fn generated_name(key: &[u8; 32]) -> String {
        format!("shardway-{}", &blake3::hash(key).to_hex()[..12])
    }
}
