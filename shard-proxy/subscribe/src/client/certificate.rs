//! The shard's certificate with its key, and its file.

use std::path::Path;
use std::time::{Duration, SystemTime};

use api_atomic_file::write_private;
use api_certificate::{renewal, time_to_renewal, validity};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rcgen::{CertificateParams, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

use super::connect::StreamError;
use super::tls::read;

/// A certificate with its key.
pub(super) struct ShardCertificate {
    chain: Vec<CertificateDer<'static>>,
    key: PrivatePkcs8KeyDer<'static>,
    /// End of its validity.
    pub(super) not_after: SystemTime,
    issued: SystemTime,
    /// Time to request a new one.
    renew_at: SystemTime,
}

/// A key with the request for its certificate.
pub(super) struct CertificateRequest {
    key: KeyPair,
    /// Certificate signing request in DER.
    pub(super) request: Vec<u8>,
}

impl CertificateRequest {
    /// Generates a new key.
    pub(super) fn generate() -> Result<Self, StreamError> {
        let key = KeyPair::generate()?;
        let request = CertificateParams::default().serialize_request(&key)?;
        let request = request.der().to_vec();
        Ok(Self { key, request })
    }

    /// Adds the signed certificate. It is renewed after half of its remaining validity.
    pub(super) fn signed(self, chain: Vec<Vec<u8>>) -> Result<ShardCertificate, StreamError> {
        let chain = chain.into_iter().map(CertificateDer::from).collect();
        let key = PrivatePkcs8KeyDer::from(self.key.serialize_der());
        ShardCertificate::new(chain, key, Some(SystemTime::now()))
    }
}

impl ShardCertificate {
    /// `issued`: when the certificate was signed. Its `notBefore` is some minutes earlier, for clocks that are slow.
    fn new(
        chain: Vec<CertificateDer<'static>>,
        key: PrivatePkcs8KeyDer<'static>,
        issued: Option<SystemTime>,
    ) -> Result<Self, StreamError> {
        let validity = chain.first().and_then(|certificate| validity(certificate));
        let (not_before, not_after) = validity.ok_or(StreamError::Certificate)?;
        let issued = issued.unwrap_or(not_before);
        Ok(Self {
            chain,
            key,
            not_after,
            issued,
            renew_at: renewal(issued, not_after),
        })
    }

    /// Returns the time until a new one must be requested.
    pub(super) fn renew_in(&self) -> Duration {
        time_to_renewal(self.issued, self.renew_at, SystemTime::now())
    }

    /// Whether it is valid now, by this machine's clock.
    pub(super) fn is_valid(&self) -> bool {
        SystemTime::now() < self.not_after
    }

    /// Chain and key for a TLS configuration.
    pub(super) fn chain_and_key(&self) -> (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>) {
        (self.chain.clone(), self.key.clone_key().into())
    }

    /// Reads a stored certificate.
    pub(super) fn load(path: &Path) -> Result<Self, StreamError> {
        let text = read(path)?;
        let missing = |what| StreamError::Pem {
            what,
            path: path.to_owned(),
        };
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
        let key = PrivatePkcs8KeyDer::from_pem_slice(&text).map_err(|_| missing("key"))?;
        Self::new(chain.map_err(|_| missing("certificate"))?, key, None)
    }

    /// Stores the key and the certificate in one file, so that they always belong together.
    pub(super) fn store(&self, path: &Path) -> Result<(), StreamError> {
        let mut text = pem("PRIVATE KEY", self.key.secret_pkcs8_der());
        for certificate in &self.chain {
            text += &pem("CERTIFICATE", certificate);
        }
        write(path, &text)
    }
}

/// Stores the trusted certificates.
pub(super) fn store_trust(path: &Path, trust: &[CertificateDer<'_>]) -> Result<(), StreamError> {
    let text: String = trust.iter().map(|der| pem("CERTIFICATE", der)).collect();
    write(path, &text)
}

/// RFC 7468, section 2.
fn pem(label: &str, der: &[u8]) -> String {
    let body = STANDARD.encode(der);
    let mut text = format!("-----BEGIN {label}-----\n");
    for line in body.as_bytes().chunks(64) {
        text.extend(line.iter().map(|byte| char::from(*byte)));
        text.push('\n');
    }
    text + &format!("-----END {label}-----\n")
}

/// Writes a file that only its owner can read. Creates the folder if necessary.
fn write(path: &Path, text: &str) -> Result<(), StreamError> {
    let folder = path.parent().unwrap_or(Path::new("."));
    std::fs::create_dir_all(folder)
        .and_then(|()| write_private(path, text))
        .map_err(|source| StreamError::File {
            action: "write",
            path: path.to_owned(),
            source,
        })
}
