//! Accepts connections from shards, authenticates them, and limits those without a certificate.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{Chain, names};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_stream::wrappers::ReceiverStream;

use crate::{Connection, Credentials, Remote};

struct Limits {
    /// Concurrent handshakes. Further connections wait in the backlog of the socket.
    handshakes_max: usize,
    /// Timeout of one handshake.
    handshake_timeout: Duration,
    /// Open connections without a valid certificate. One more is closed immediately. Authenticated connections need no limit,
    /// because each shard has only a few.
    anonymous_max: usize,
    /// Longest duration of a connection without a valid certificate. It needs only one request.
    anonymous_timeout: Duration,
}

const LIMITS: Limits = Limits {
    handshakes_max: 512,
    handshake_timeout: Duration::from_secs(5),
    anonymous_max: 256,
    anonymous_timeout: Duration::from_secs(30),
};
/// Accepted connections that wait for the server.
const ACCEPTED_MAX: usize = 16;
/// Pause after a failed `accept`, for example because the process has no free file descriptor.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Accepted connections, for [`serve_with_incoming`](tonic::transport::server::Router::serve_with_incoming).
pub type Incoming = ReceiverStream<io::Result<Connection>>;

/// Counts failed handshakes by cause.
#[derive(Debug, Default)]
pub struct HandshakeFailures {
    tls: AtomicU64,
    timeout: AtomicU64,
    limit: AtomicU64,
}

impl HandshakeFailures {
    fn count(&self, error: &HandshakeError) {
        let count = match error {
            HandshakeError::Tls(_) => &self.tls,
            HandshakeError::TimedOut(_) => &self.timeout,
            HandshakeError::AnonymousLimit => &self.limit,
        };
        count.fetch_add(1, Ordering::Relaxed);
    }
}

impl Source for HandshakeFailures {
    fn collect(&self, sink: &mut dyn Sink) {
        for (cause, count) in [
            ("tls", &self.tls),
            ("timeout", &self.timeout),
            ("limit", &self.limit),
        ] {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::STREAM_HANDSHAKES_FAILED, &[("cause", cause)], count);
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum HandshakeError {
    #[error("TLS handshake")]
    Tls(#[from] io::Error),
    #[error("the TLS handshake took longer than {0:?}")]
    TimedOut(Duration),
    #[error("too many connections without a valid certificate")]
    AnonymousLimit,
}

/// Accepts connections until the returned stream is dropped.
///
/// Each handshake uses the current certificate. Without `credentials`, connections do not use TLS.
pub fn incoming(
    listener: TcpListener,
    credentials: Option<Credentials>,
    failures: Arc<HandshakeFailures>,
) -> Incoming {
    incoming_with(listener, credentials, failures, LIMITS)
}

fn incoming_with(
    listener: TcpListener,
    credentials: Option<Credentials>,
    failures: Arc<HandshakeFailures>,
    limits: Limits,
) -> Incoming {
    let (accepted, receiver) = mpsc::channel(ACCEPTED_MAX);
    let acceptor = Acceptor {
        credentials,
        failures,
        handshakes: Arc::new(Semaphore::new(limits.handshakes_max)),
        anonymous: Arc::new(Semaphore::new(limits.anonymous_max)),
        limits: Arc::new(limits),
        accepted,
    };
    api_telemetry::task::spawn_loop("accept", acceptor.run(listener));
    ReceiverStream::new(receiver)
}

#[derive(Clone)]
struct Acceptor {
    credentials: Option<Credentials>,
    failures: Arc<HandshakeFailures>,
    handshakes: Arc<Semaphore>,
    anonymous: Arc<Semaphore>,
    limits: Arc<Limits>,
    accepted: mpsc::Sender<io::Result<Connection>>,
}

impl Acceptor {
    async fn run(self, listener: TcpListener) {
        loop {
            let Ok(permit) = Arc::clone(&self.handshakes).acquire_owned().await else {
                return;
            };
            let stream = tokio::select! {
                accepted = listener.accept() => accepted,
                () = self.accepted.closed() => return,
            };
            match stream {
                Ok((stream, _)) => {
                    let acceptor = self.clone();
                    api_telemetry::task::spawn("handshake", async move {
                        acceptor.accept(stream).await;
                        drop(permit);
                    });
                }
                Err(error) => {
                    tracing::warn!(%error, "connection not accepted");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    async fn accept(&self, stream: TcpStream) {
        match self.handshake(stream).await {
            Ok(connection) => {
                // An error means that the server has stopped.
                let _ = self.accepted.send(Ok(connection)).await;
            }
            Err(error) => {
                self.failures.count(&error);
                tracing::debug!(error = %Chain(&error), "handshake failed");
            }
        }
    }

    async fn handshake(&self, stream: TcpStream) -> Result<Connection, HandshakeError> {
        stream.set_nodelay(true)?;
        let Some(credentials) = &self.credentials else {
            return Ok(Connection::plaintext(stream));
        };
        let current = credentials.current();
        let handshake = TlsAcceptor::from(Arc::clone(&current.server_for_shards)).accept(stream);
        let timeout = self.limits.handshake_timeout;
        let stream = tokio::time::timeout(timeout, handshake)
            .await
            .map_err(|_| HandshakeError::TimedOut(timeout))??;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        match current.shard_verifier.authenticate(chain) {
            Ok(remote) => Ok(Connection::tls(stream, remote)),
            Err(error) => {
                if !chain.is_empty() {
                    tracing::info!(%error, "client certificate rejected; the client can only request a new one");
                }
                self.anonymous(stream)
            }
        }
    }

    /// Admits a connection without a valid certificate, for a limited time.
    fn anonymous(&self, stream: TlsStream<TcpStream>) -> Result<Connection, HandshakeError> {
        let permit = Arc::clone(&self.anonymous).try_acquire_owned();
        let permit = permit.map_err(|_| HandshakeError::AnonymousLimit)?;
        Ok(Connection::tls(stream, Remote::Anonymous)
            .with_permit(permit)
            .with_deadline(Instant::now() + self.limits.anonymous_timeout))
    }
}

#[cfg(test)]
mod tests;
