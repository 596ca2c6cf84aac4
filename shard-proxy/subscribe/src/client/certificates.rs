//! Requests, stores and renews the shard's own certificate.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use api::Backoff;
use api_certificate::CLOCK_CHECK_INTERVAL;
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{Chain, names};
use api_wire::identity::SignRequest;
use api_wire::identity::certificates_client::CertificatesClient;
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use tokio::sync::{Notify, watch};

use super::OPERATOR_NAME;
use super::certificate::{CertificateRequest, ShardCertificate, store_trust};
use super::connect::{StreamError, TlsTo, connect};
use super::operators::Operators;
use super::tls::{certificates, client, read};

/// Delay after a failed request. It grows with each round of all operators.
const RETRY: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(5));
/// Shortest interval between two renewals, in case operators reject the certificates that they sign.
const RENEWED_EVERY: Duration = Duration::from_secs(1);
/// Time limit for one request. The operator can wait 25 s for the API server.
const SIGN_WITHIN: Duration = Duration::from_secs(30);
/// How long a delta stream waits for the first certificate.
const FIRST_WITHIN: Duration = Duration::from_secs(5);
/// Minimum interval of the warning that no certificate can be renewed.
const WARN_EVERY: Duration = Duration::from_secs(30);

/// Files for the certificate that the shard requests from the operator.
#[derive(Debug, Clone)]
pub struct TokenTls {
    /// Service account token of the pod. Read for each request, because the kubelet renews it.
    pub token: PathBuf,
    /// Certificates of the CAs that sign the operators' certificates. Read for each connection.
    pub trust: PathBuf,
    /// Folder for the certificate.
    pub folder: PathBuf,
}

/// This shard's certificate. After half of its validity, the shard requests a new one. It authenticates with both the current
/// certificate and the token; the operator accepts either.
pub struct Certificates {
    settings: TokenTls,
    current: watch::Sender<Option<Arc<ShardCertificate>>>,
    /// Notified when an operator rejects the certificate.
    rejected: Notify,
    renewed: AtomicU64,
    failed: AtomicU64,
}

impl Certificates {
    /// Loads the stored certificate, if there is a valid one.
    pub fn open(settings: TokenTls) -> Self {
        let current = match ShardCertificate::load(&settings.folder.join("certificate.pem")) {
            Ok(certificate) => Some(Arc::new(certificate)),
            Err(error) => {
                tracing::debug!(error = %Chain(&error), "no stored certificate");
                None
            }
        };
        Self {
            settings,
            current: watch::Sender::new(current),
            rejected: Notify::new(),
            renewed: AtomicU64::new(0),
            failed: AtomicU64::new(0),
        }
    }

    /// TLS configuration for a delta stream. Waits up to [`FIRST_WITHIN`] for a certificate.
    pub(super) async fn tls(&self) -> Result<Arc<ClientConfig>, StreamError> {
        let mut current = self.current.subscribe();
        let valid = current.wait_for(|current| current.as_ref().is_some_and(|c| c.is_valid()));
        let certificate = match tokio::time::timeout(FIRST_WITHIN, valid).await {
            Ok(Ok(current)) => current.clone(),
            _ => None,
        };
        let certificate = certificate.ok_or(StreamError::NoCertificate)?;
        client(&self.trust()?, Some(certificate.chain_and_key()))
    }

    /// Renews the certificate at once, because an operator rejected it. Its CA may have been replaced.
    pub(super) fn renew_now(&self) {
        self.rejected.notify_one();
    }

    /// Renews the certificate in time. Never returns.
    pub(super) async fn run(self: Arc<Self>, operators: Vec<String>, shard: u32) {
        let mut operators = Operators::new(operators, shard);
        let mut failed_rounds = 0_u32;
        let mut warned: Option<tokio::time::Instant> = None;
        loop {
            self.due().await;
            match self.renew(&mut operators, shard).await {
                Ok(certificate) => {
                    self.renewed.fetch_add(1, Ordering::Relaxed);
                    let left = certificate.not_after.duration_since(SystemTime::now());
                    tracing::info!(left = ?left.unwrap_or_default(), "certificate renewed");
                    self.current.send_replace(Some(Arc::new(certificate)));
                    (failed_rounds, warned) = (0, None);
                    tokio::time::sleep(RENEWED_EVERY).await;
                }
                Err(error) => {
                    self.failed.fetch_add(1, Ordering::Relaxed);
                    if warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
                        tracing::warn!(error = %Chain(&error), "the certificate cannot be renewed; the shard keeps serving and tries again");
                        warned = Some(tokio::time::Instant::now());
                    } else {
                        tracing::debug!(error = %Chain(&error), "the certificate cannot be renewed");
                    }
                    if operators.is_round_complete() {
                        failed_rounds = failed_rounds.saturating_add(1);
                    }
                    tokio::time::sleep(RETRY.delay(failed_rounds)).await;
                }
            }
        }
    }

    /// Waits until it is time to request a certificate.
    async fn due(&self) {
        loop {
            let current = self.current.borrow().clone();
            let left = current.map(|current| current.renew_in());
            let Some(left) = left.filter(|left| !left.is_zero()) else {
                return;
            };
            tokio::select! {
                () = tokio::time::sleep(left.min(CLOCK_CHECK_INTERVAL)) => {}
                () = self.rejected.notified() => return,
            }
        }
    }

    /// Requests a certificate from the next operator. Uses a separate connection, because the delta stream's connection can have
    /// an expired certificate.
    async fn renew(
        &self,
        operators: &mut Operators,
        shard: u32,
    ) -> Result<ShardCertificate, StreamError> {
        let operator = operators.next().await?;
        let current = self.current.borrow().clone();
        let current = current.filter(|current| current.is_valid());
        let certificate = current.as_ref().map(|current| current.chain_and_key());
        let config = client(&self.trust()?, certificate)?;
        let new = CertificateRequest::generate()?;
        let token = read(&self.settings.token);
        let token = match (token, &current) {
            (Ok(token), _) => String::from_utf8_lossy(&token).trim().to_owned(),
            // The certificate can be sufficient.
            (Err(_), Some(_)) => String::new(),
            (Err(error), None) => return Err(error),
        };
        let signed = async {
            let tls = TlsTo {
                config,
                server_name: OPERATOR_NAME.into(),
            };
            let connection = connect(operator, Some(tls)).await?;
            let request = SignRequest {
                shard,
                request: new.request.clone(),
                token,
            };
            let mut client = CertificatesClient::new(connection.channel);
            Ok::<_, StreamError>(client.sign(request).await?.into_inner())
        };
        let answer = tokio::time::timeout(SIGN_WITHIN, signed)
            .await
            .map_err(|_| StreamError::NoAnswer(SIGN_WITHIN))??;
        let certificate = new.signed(answer.chain)?;
        let trust: Vec<_> = answer.trust.into_iter().map(CertificateDer::from).collect();
        let stored = certificate
            .store(&self.settings.folder.join("certificate.pem"))
            .and_then(|()| store_trust(&self.settings.folder.join("trust.pem"), &trust));
        if let Err(error) = stored {
            // The shard uses it without a file, and requests another one after a restart.
            tracing::warn!(error = %Chain(&error), "the certificate cannot be stored");
        }
        Ok(certificate)
    }

    /// The trusted CAs: from the configured file, and from the last operator that signed a certificate.
    fn trust(&self) -> Result<Vec<CertificateDer<'static>>, StreamError> {
        let stored = certificates(&self.settings.folder.join("trust.pem")).unwrap_or_default();
        match certificates(&self.settings.trust) {
            Ok(mut trust) => {
                trust.extend(stored);
                Ok(trust)
            }
            Err(_) if !stored.is_empty() => Ok(stored),
            Err(error) => Err(error),
        }
    }
}

impl Source for Certificates {
    fn collect(&self, sink: &mut dyn Sink) {
        let current = self.current.borrow().clone();
        let end = current.map(|current| current.not_after);
        let end = end.and_then(|end| end.duration_since(UNIX_EPOCH).ok());
        let end = end.unwrap_or_default().as_secs_f64();
        sink.gauge(names::CERTIFICATE_EXPIRY, &[], end);
        for (result, count) in [("renewed", &self.renewed), ("failed", &self.failed)] {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::CERTIFICATE_RENEWALS, &[("result", result)], count);
        }
    }
}

impl std::fmt::Debug for Certificates {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Certificates")
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}
