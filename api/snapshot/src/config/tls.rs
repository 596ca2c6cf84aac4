//! TLS connections to backends, and certificates of clients.

use api::{CertificateKey, TrustBundleKey};
use minicbor::{Decode, Encode};
use serde::Serialize;

/// TLS settings for connections to a backend.
///
/// A connection without a valid certificate fails. A shard never sends a request in clear text instead.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct BackendTls {
    /// Server name for the handshake (SNI), lower-case. The certificate must contain it if `names` is empty.
    #[n(0)]
    pub server_name: String,
    /// The certificate must contain one of these names.
    #[n(1)]
    pub names: Vec<CertificateName>,
    /// Which certificate authorities are trusted.
    #[n(2)]
    pub trust: Trust,
    /// The certificate of the Gateway, for backends that require one.
    #[n(3)]
    pub client_certificate: Option<CertificateKey>,
}

/// A subjectAltName.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
#[non_exhaustive]
pub enum CertificateName {
    /// A DNS name, lower-case.
    #[n(0)]
    Dns(#[n(0)] String),
    /// A URI, which is compared byte by byte, for example a SPIFFE ID.
    #[n(1)]
    Uri(#[n(0)] String),
}

/// Trusted certificate authorities.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
#[non_exhaustive]
pub enum Trust {
    /// Those of the operating system, or else those of Mozilla.
    #[n(0)]
    System,
    /// Those in the bundles together. None if all bundles are missing or invalid: then no certificate is valid.
    #[n(1)]
    Bundles(#[n(0)] Vec<TrustBundleKey>),
    /// Any certificate is valid, if the endpoint has its private key.
    #[n(2)]
    Unverified,
}

impl Trust {
    /// The bundles to which it refers.
    pub fn bundles(&self) -> &[TrustBundleKey] {
        match self {
            Self::System | Self::Unverified => &[],
            Self::Bundles(bundles) => bundles,
        }
    }
}

/// How a listener validates the certificates of clients.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ClientValidation {
    /// Bundles with the trusted certificate authorities.
    #[n(0)]
    pub trust: Vec<TrustBundleKey>,
    /// Whether the handshake fails without a valid certificate. Otherwise, clients are only asked for one.
    #[n(1)]
    pub required: bool,
}
