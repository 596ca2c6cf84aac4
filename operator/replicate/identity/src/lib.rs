//! The CA of an installation, certificates for replicas and shards, and authenticated connections.
//!
//! ```text
//!   Secret or folder --> Authority --issues--> Credentials (renewed in the background) --> connections
//!                            ^
//!   shard --CSR with a token or a certificate--> Signer --> certificate of this shard, trust bundle
//! ```
//!
//! **Invariants**
//! - A certificate contains exactly one [`Identity`]. A certificate with none or with several is rejected.
//! - Private keys are generated where they are used and never sent. The only exception is the CA's key, which the replicas of
//!   the operator read from its Secret.
//! - A shard gets a certificate only for its own identity. It proves the identity with the token of its pod or with its
//!   current certificate.
//! - Renewal needs neither the API server nor a restart. A shard with an expired certificate uses its token again.
//!
//! It deliberately does not know what the authenticated connections carry.

mod accept;
mod authority;
mod connection;
mod credentials;
mod error;
mod files;
pub mod folder;
pub mod kube;
mod name;
mod review;
mod signer;
mod tls;
mod verifier;

pub use accept::{HandshakeFailures, Incoming, incoming};
pub use authority::{Authority, LIFETIME};
pub use connection::{Connection, ConnectionInfo, Remote};
pub use credentials::Credentials;
pub use error::IdentityError;
pub use name::{Identity, OPERATOR_NAME};
pub use review::{ReviewError, ShardPods, TokenOwner, TokenReviewer};
pub use signer::Signer;
