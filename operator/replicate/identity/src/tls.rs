//! TLS configurations for a certificate and a trust bundle.

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use crate::IdentityError;
use crate::verifier::{Admission, ClientVerifier};

/// Builds TLS configurations.
///
/// They allow only TLS 1.3, because both ends are ours. They do not allow resumption, because a resumed session could outlive
/// its certificate.
pub(crate) struct TlsBuilder {
    key: Arc<SingleCertAndKey>,
    roots: Arc<RootCertStore>,
    provider: Arc<CryptoProvider>,
}

impl TlsBuilder {
    pub(crate) fn new(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
        trust_bundle: &[CertificateDer<'static>],
    ) -> Result<Self, IdentityError> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let key = CertifiedKey::from_der(chain, key, &provider)?;
        let mut roots = RootCertStore::empty();
        for certificate in trust_bundle {
            roots.add(certificate.clone())?;
        }
        Ok(Self {
            key: Arc::new(SingleCertAndKey::from(key)),
            roots: Arc::new(roots),
            provider,
        })
    }

    /// For connections to replicas of the operator.
    pub(crate) fn client(&self) -> Result<Arc<ClientConfig>, IdentityError> {
        let mut config = ClientConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(Arc::clone(&self.roots))
            .with_client_cert_resolver(Arc::clone(&self.key) as _);
        config.resumption = Resumption::disabled();
        Ok(Arc::new(config))
    }

    /// For connections from other replicas.
    pub(crate) fn server_for_replicas(&self) -> Result<Arc<ServerConfig>, IdentityError> {
        let verifier = self.verifier(Admission::Replicas)?;
        Ok(Arc::new(self.server(verifier)?))
    }

    /// For connections from shards. `verifier` must authenticate the client after the handshake.
    pub(crate) fn server_for_shards(
        &self,
        verifier: Arc<ClientVerifier>,
    ) -> Result<Arc<ServerConfig>, IdentityError> {
        let mut config = self.server(verifier)?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Arc::new(config))
    }

    pub(crate) fn verifier(
        &self,
        admission: Admission,
    ) -> Result<Arc<ClientVerifier>, IdentityError> {
        let roots = Arc::clone(&self.roots);
        let provider = Arc::clone(&self.provider);
        let webpki = WebPkiClientVerifier::builder_with_provider(roots, provider)
            .clear_root_hint_subjects()
            .build()?;
        Ok(Arc::new(ClientVerifier::new(webpki, admission)))
    }

    fn server(&self, verifier: Arc<ClientVerifier>) -> Result<ServerConfig, IdentityError> {
        let mut config = ServerConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(Arc::clone(&self.key) as _);
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(config)
    }
}
