//! TLS connections to endpoints.

mod p521;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::BackendKey;
use api_certificate::AnyCertificate;
use api_snapshot::config::{BackendTls, Trust};
use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use rustls::ClientConfig;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::sign::SingleCertAndKey;
use rustls_pki_types::ServerName;
use tokio_rustls::TlsConnector;

use super::connect_error::ConnectError;
use super::verifier::EndpointVerifier;
use crate::base::log_pause::LogPause;
use crate::protocol::credentials::{
    Authorities, Credentials, StoredCertificate, are_same, system_roots,
};
use crate::protocol::peer_certificate::plain_reason;
use crate::protocol::tcp_socket::TcpSocket;
use crate::protocol::transport::Transport;

/// Time between two warnings about the handshakes with one backend.
const LOG_PAUSE: Duration = Duration::from_secs(60);

/// The application protocol that the shard negotiates (ALPN).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ApplicationProtocol {
    Http1,
    Http2,
    /// Any bytes: no protocol is negotiated.
    Tunnel,
}

/// TLS settings for the endpoints of a backend, shared by all workers.
#[derive(Debug)]
pub(crate) struct UpstreamTls {
    backend: BackendKey,
    settings: BackendTls,
    credentials: Arc<Credentials>,
    current: ArcSwapOption<ClientConfigs>,
}

/// The settings of connections that were opened with the same credentials.
///
/// If a trusted authority or the Gateway's certificate changes, there are new ones: existing connections and TLS sessions are not used again,
/// because they were verified with the old credentials.
#[derive(Debug)]
pub(super) struct ClientConfigs {
    /// [`Credentials::version`] for which they were last found current.
    version: AtomicU64,
    authorities: Vec<Arc<Authorities>>,
    certificate: Option<Arc<StoredCertificate>>,
    http1: Arc<ClientConfig>,
    http2: Arc<ClientConfig>,
    tunnel: Arc<ClientConfig>,
    /// When a failed handshake was last logged.
    logged_at: Mutex<LogPause>,
}

impl UpstreamTls {
    pub(super) fn new(
        backend: BackendKey,
        settings: BackendTls,
        credentials: Arc<Credentials>,
    ) -> Arc<Self> {
        Arc::new(Self {
            backend,
            settings,
            credentials,
            current: ArcSwapOption::empty(),
        })
    }

    pub(super) fn settings(&self) -> &BackendTls {
        &self.settings
    }

    /// The settings for the current credentials. Called for each request on a reused connection, so it takes no lock, and compares credentials
    /// only after a change.
    ///
    /// # Errors
    /// If no certificate of an endpoint can be valid.
    pub(super) fn current_configs(&self) -> Result<Arc<ClientConfigs>, ConnectError> {
        let version = self.credentials.version();
        let last = self.current.load_full();
        if let Some(last) = last
            .as_ref()
            .filter(|last| last.version.load(Ordering::Relaxed) == version)
        {
            return Ok(Arc::clone(last));
        }
        let authorities = self.credentials.authorities(self.settings.trust.bundles());
        let certificate = self.settings.client_certificate.as_ref();
        let certificate = certificate.and_then(|key| self.credentials.certificate(key));
        let is_current = |last: &Arc<ClientConfigs>| {
            are_same(&last.authorities, &authorities)
                && are_same(last.certificate.as_slice(), certificate.as_slice())
        };
        if let Some(last) = last.filter(is_current) {
            last.version.store(version, Ordering::Relaxed);
            return Ok(last);
        }
        let config = self.config(&authorities, certificate.as_ref())?;
        let with_alpn = |protocols: &[&[u8]]| {
            let mut config = config.clone();
            config.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
            Arc::new(config)
        };
        let configs = Arc::new(ClientConfigs {
            version: AtomicU64::new(version),
            http1: with_alpn(&[b"http/1.1"]),
            http2: with_alpn(&[b"h2"]),
            tunnel: with_alpn(&[]),
            logged_at: Mutex::default(),
            authorities,
            certificate,
        });
        self.current.store(Some(Arc::clone(&configs)));
        Ok(configs)
    }

    fn config(
        &self,
        authorities: &[Arc<Authorities>],
        certificate: Option<&Arc<StoredCertificate>>,
    ) -> Result<ClientConfig, ConnectError> {
        let roots = match self.settings.trust {
            Trust::System => system_roots(),
            _ => self.credentials.root_store(authorities),
        };
        let is_unverified = self.settings.trust == Trust::Unverified;
        if roots.is_empty() && !is_unverified {
            return Err(tls_error("no certificate authority is trusted"));
        }
        let mut provider = CryptoProvider::clone(&self.credentials.provider);
        provider.kx_groups.push(&p521::P521);
        let algorithms = provider.signature_verification_algorithms;
        let verifier: Arc<dyn ServerCertVerifier> = match is_unverified {
            true => Arc::new(AnyCertificate::with_proof_of_key(algorithms)),
            false => Arc::new(EndpointVerifier {
                roots,
                authorities: authorities.to_vec(),
                names: self.settings.names.clone(),
                algorithms,
            }),
        };
        let builder = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])
            .map_err(tls_error)?
            .dangerous()
            .with_custom_certificate_verifier(verifier);
        Ok(match certificate {
            Some(certificate) => {
                let key = self
                    .credentials
                    .signing_key(certificate)
                    .map_err(tls_error)?;
                builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key)))
            }
            None => builder.with_no_client_auth(),
        })
    }

    /// Secures a connection. The caller limits the time.
    pub(super) async fn connect(
        &self,
        configs: &ClientConfigs,
        protocol: ApplicationProtocol,
        stream: TcpSocket,
    ) -> Result<Transport, ConnectError> {
        let config = match protocol {
            ApplicationProtocol::Http1 => &configs.http1,
            ApplicationProtocol::Http2 => &configs.http2,
            ApplicationProtocol::Tunnel => &configs.tunnel,
        };
        let name = ServerName::try_from(self.settings.server_name.clone()).map_err(tls_error)?;
        let connector = TlsConnector::from(Arc::clone(config));
        let endpoint = stream.peer_addr().ok();
        let failed = |error: io::Error| {
            self.log(configs, endpoint, &error);
            ConnectError::Tls(error)
        };
        let stream = connector.connect(name, stream).await.map_err(failed)?;
        // Many servers ignore ALPN. For HTTP/1.1 and tunnels, this is no problem.
        if protocol == ApplicationProtocol::Http2
            && stream.get_ref().1.alpn_protocol() != Some(b"h2")
        {
            return Err(failed(io::Error::other(
                "the endpoint does not support HTTP/2",
            )));
        }
        Ok(Transport::Tls(Box::new(stream.into())))
    }

    /// Only the log gets the reason: a response must not tell clients the names and issuers of a backend.
    fn log(&self, configs: &ClientConfigs, endpoint: Option<SocketAddr>, error: &io::Error) {
        if !configs.logged_at.lock().permits(LOG_PAUSE) {
            return;
        }
        tracing::warn!(
            backend = %self.backend,
            endpoint = endpoint.map(tracing::field::display),
            server_name = self.settings.server_name,
            error = plain_reason(error).unwrap_or_else(|| error.to_string()),
            "the tls handshake with a backend failed"
        );
    }
}

fn tls_error(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> ConnectError {
    ConnectError::Tls(io::Error::other(error))
}
