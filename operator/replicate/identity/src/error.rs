//! Errors of keys and certificates.

use std::io;
use std::path::PathBuf;

/// A key or a certificate cannot be issued, read or used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum IdentityError {
    /// A key or a certificate cannot be generated.
    #[error("issue a certificate for {subject}")]
    Issue {
        /// The subject of the certificate.
        subject: String,
        /// The cause.
        #[source]
        source: rcgen::Error,
    },
    /// A certificate signing request is invalid.
    #[error("read the certificate signing request")]
    Request(#[source] rcgen::Error),
    /// A text is not the expected PEM.
    #[error("read {0}: the PEM text is missing or truncated")]
    Pem(&'static str),
    /// The CA's key does not match its certificates.
    #[error(
        "the key of the CA matches none of its certificates; restore both from a backup, or delete both"
    )]
    KeyMismatch,
    /// rustls rejects a key or a certificate.
    #[error("configure TLS")]
    Tls(#[from] rustls::Error),
    /// No verifier can be built from the trust bundle.
    #[error("configure the verification of client certificates")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
    /// A file cannot be accessed.
    #[error("{action} {}", path.display())]
    File {
        /// The attempted operation, for example `read`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
}
