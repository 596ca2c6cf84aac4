//! A certificate that is renewed in the background, and the connections that use it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use api_certificate::{CLOCK_CHECK_INTERVAL, renewal, time_to_renewal, validity};
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{Chain, names};
use parking_lot::RwLock;
use rustls::{CertificateError, ClientConfig, ServerConfig};
use rustls_pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::tls::TlsBuilder;
use crate::verifier::{Admission, ClientVerifier};
use crate::{Authority, Connection, Identity, IdentityError, OPERATOR_NAME, Remote};

/// Shortest time between two renewals, also after a failure.
const RENEWAL_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// A certificate, its key and the trust bundle. Clones share them, and all clones see a renewal.
///
/// Each new connection uses the current certificate. Open connections continue after a renewal.
#[derive(Clone)]
pub struct Credentials(Arc<Shared>);

struct Shared {
    current: RwLock<Arc<Current>>,
    renewals: AtomicU64,
    failures: AtomicU64,
}

/// The current certificate and its TLS configurations.
pub(crate) struct Current {
    issued_at: SystemTime,
    renew_at: SystemTime,
    not_after: SystemTime,
    ca_not_after: Option<SystemTime>,
    client: Arc<ClientConfig>,
    server_for_replicas: Arc<ServerConfig>,
    pub(crate) server_for_shards: Arc<ServerConfig>,
    /// Authenticates shards after the handshake.
    pub(crate) shard_verifier: Arc<ClientVerifier>,
}

impl Credentials {
    /// Issues a certificate for `identity` and starts a task that renews it after half of its lifetime, when the CA
    /// changes, and when the clock steps back. The task ends when the last clone is dropped.
    ///
    /// # Errors
    /// [`IdentityError`] if the first certificate cannot be issued.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    pub fn renewing(authority: Arc<Authority>, identity: Identity) -> Result<Self, IdentityError> {
        let mut ca_changes = authority.subscribe();
        let credentials = Self(Arc::new(Shared {
            current: RwLock::new(Arc::new(Current::issue(&authority, identity)?)),
            renewals: AtomicU64::new(0),
            failures: AtomicU64::new(0),
        }));
        let shared = Arc::downgrade(&credentials.0);
        api_telemetry::task::spawn_loop("certificate renewal", async move {
            loop {
                let Some(wait) = shared.upgrade().map(|shared| shared.current().renew_in()) else {
                    return;
                };
                let ca_changed = tokio::select! {
                    changed = ca_changes.changed() => changed.is_ok(),
                    () = tokio::time::sleep(wait.clamp(RENEWAL_INTERVAL_MIN, CLOCK_CHECK_INTERVAL)) => false,
                };
                let Some(shared) = shared.upgrade() else {
                    return;
                };
                if ca_changed || shared.current().renew_in().is_zero() {
                    shared.renew(&authority, identity);
                }
            }
        });
        Ok(credentials)
    }

    /// Performs the TLS handshake of a connection to a replica of the operator. The caller must check which replica it is.
    ///
    /// # Errors
    /// The handshake fails, for example because another CA signed the certificate.
    ///
    /// Cancel safety: closes the connection.
    pub async fn connect(&self, stream: TcpStream) -> io::Result<Connection> {
        let name = ServerName::try_from(OPERATOR_NAME).map_err(io::Error::other)?;
        let connector = TlsConnector::from(self.client_config());
        let stream = connector.connect(name, stream).await?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        let remote = Remote::from_verified(chain).unwrap_or(Remote::Anonymous);
        Ok(Connection::tls(stream, remote))
    }

    /// Performs the TLS handshake of a connection from another replica of the operator.
    ///
    /// # Errors
    /// The handshake fails, for example because the client is not a replica.
    ///
    /// Cancel safety: closes the connection.
    pub async fn accept_replica(&self, stream: TcpStream) -> io::Result<Connection> {
        let acceptor = TlsAcceptor::from(Arc::clone(&self.current().server_for_replicas));
        let stream = acceptor.accept(stream).await?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        let remote = Remote::from_verified(chain).unwrap_or(Remote::Anonymous);
        Ok(Connection::tls(stream, remote))
    }

    /// The TLS configuration that [`connect`](Self::connect) uses now.
    pub fn client_config(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.current().client)
    }

    /// When the current certificate expires.
    pub fn not_after(&self) -> SystemTime {
        self.current().not_after
    }

    /// Metrics of the renewal.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.0) as Arc<dyn Source>
    }

    pub(crate) fn current(&self) -> Arc<Current> {
        self.0.current()
    }
}

impl Shared {
    fn current(&self) -> Arc<Current> {
        Arc::clone(&self.current.read())
    }

    /// Keeps the old certificate if no new one can be issued.
    fn renew(&self, authority: &Authority, identity: Identity) {
        match Current::issue(authority, identity) {
            Ok(current) => {
                *self.current.write() = Arc::new(current);
                self.renewals.fetch_add(1, Ordering::Relaxed);
                tracing::info!(%identity, "certificate renewed");
            }
            Err(error) => {
                self.failures.fetch_add(1, Ordering::Relaxed);
                tracing::error!(%identity, error = %Chain(&error), "certificate not renewed");
            }
        }
    }
}

impl Source for Shared {
    fn collect(&self, sink: &mut dyn Sink) {
        let expiry = self.current().not_after.duration_since(UNIX_EPOCH);
        let expiry = expiry.unwrap_or_default().as_secs_f64();
        sink.gauge(names::CERTIFICATE_EXPIRY, &[], expiry);
        if let Some(expiry) = self.current().ca_not_after {
            sink.gauge(
                names::AUTHORITY_EXPIRY,
                &[],
                expiry
                    .duration_since(UNIX_EPOCH)
                    .unwrap_or_default()
                    .as_secs_f64(),
            );
        }
        for (result, count) in [("renewed", &self.renewals), ("failed", &self.failures)] {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::CERTIFICATE_RENEWALS, &[("result", result)], count);
        }
    }
}

impl Current {
    fn issue(authority: &Authority, identity: Identity) -> Result<Self, IdentityError> {
        let issued_at = SystemTime::now();
        let issued = authority.issue(identity)?;
        let certificate: CertificateDer<'static> = issued.cert.der().clone();
        let (_, not_after) =
            validity(&certificate).ok_or(rustls::Error::from(CertificateError::BadEncoding))?;
        let key = PrivatePkcs8KeyDer::from(issued.signing_key.serialize_der());
        let tls = TlsBuilder::new(vec![certificate], key.into(), &authority.trust_bundle())?;
        let shard_verifier = tls.verifier(Admission::Everyone)?;
        Ok(Self {
            issued_at,
            renew_at: renewal(issued_at, not_after),
            not_after,
            ca_not_after: authority.current().not_after,
            client: tls.client()?,
            server_for_replicas: tls.server_for_replicas()?,
            server_for_shards: tls.server_for_shards(Arc::clone(&shard_verifier))?,
            shard_verifier,
        })
    }

    fn renew_in(&self) -> Duration {
        time_to_renewal(self.issued_at, self.renew_at, SystemTime::now())
    }
}

#[cfg(test)]
mod tests;
