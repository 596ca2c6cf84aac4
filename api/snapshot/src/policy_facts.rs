//! Facts for policies. Entries can be read through the admin API, so each secret is in a fact. A shard that lacks one refuses the request.

use std::fmt;
use std::net::SocketAddr;

use api::{ObjectKey, ShardId};
use minicbor::{Decode, Encode};
use serde::Serialize;

/// Names the part of a Secret or a ConfigMap that a policy uses.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct PolicyDataKey {
    /// The Secret or the ConfigMap.
    #[n(0)]
    pub object: ObjectKey,
    /// How it is read.
    #[n(1)]
    pub content: DataContent,
}

/// What a policy expects in a Secret or a ConfigMap.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize)]
pub enum DataContent {
    /// A file of htpasswd.
    #[n(0)]
    Passwords,
    /// A key for each client.
    #[n(1)]
    ApiKeys,
    /// `client-id` and `client-secret`.
    #[n(2)]
    OidcClient,
    /// A JSON Web Key Set under this key.
    #[n(3)]
    KeySet(#[n(0)] String),
    /// An error page under this key.
    #[n(4)]
    Page(#[n(0)] String),
    /// Only `client-secret`. Needs format level 4.
    #[n(5)]
    OidcSecret,
}

/// The content for a [`PolicyDataKey`]. `Debug` and `Serialize` omit it.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub enum PolicyData {
    /// The object is missing, or has no usable content.
    #[n(0)]
    Unusable,
    /// Users with the hashes of their passwords, in the order of the names.
    #[n(1)]
    Passwords(#[n(0)] Vec<(String, String)>),
    /// The [`api_key_digest`] of each key with the name of its client, in the order of the digests.
    #[n(2)]
    ApiKeys(#[n(0)] Vec<([u8; 32], String)>),
    /// The credentials of a client at an issuer.
    #[n(3)]
    OidcClient {
        /// `client_id`.
        #[n(0)]
        id: String,
        /// `client_secret`.
        #[n(1)]
        secret: String,
    },
    /// A key set or a page.
    #[n(4)]
    Text(#[n(0)] String),
}

/// The form in which an API key is stored and compared.
pub fn api_key_digest(key: &[u8]) -> [u8; 32] {
    blake3::hash(key).into()
}

/// A random key that only the shards of one Gateway get. It seals sessions, and authenticates the counts of rate limits.
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct GatewaySecret(#[cbor(n(0), with = "minicbor::bytes")] pub [u8; 32]);

impl GatewaySecret {
    /// The secret of one Gateway, from random bytes that never leave the leader.
    pub fn derive(random: &[u8; 32], gateway: &api::GatewayKey) -> Self {
        Self(blake3::keyed_hash(random, &crate::encode(gateway)).into())
    }
}

/// The shards that run, each with the UDP address at which it receives the counts of rate limits.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct Peers(#[n(0)] pub Vec<(ShardId, SocketAddr)>);

macro_rules! hide_content {
    ($($name:ident),*) => {$(
        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(stringify!($name))
            }
        }

        impl Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_unit()
            }
        }
    )*};
}

hide_content!(PolicyData, GatewaySecret);
