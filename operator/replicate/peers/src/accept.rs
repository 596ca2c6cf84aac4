//! Accepts connections from peers.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use operator_identity::{Connection, Credentials};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;

use crate::metrics::Metrics;

/// Open connections, including handshakes. One more is closed immediately. A peer needs three: for messages, for a snapshot and
/// for the relay.
const CONNECTIONS_MAX: usize = 256;
/// Timeout of a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Accepted connections that wait for the server.
const ACCEPTED_MAX: usize = 16;
/// Pause after a failed `accept`, for example because the process has no free file descriptor.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Accepts connections until the returned stream is dropped. Each handshake uses the current certificate.
pub(crate) fn accept(
    listener: TcpListener,
    credentials: Option<Credentials>,
    metrics: Arc<Metrics>,
) -> ReceiverStream<io::Result<Connection>> {
    let (accepted, receiver) = mpsc::channel(ACCEPTED_MAX);
    let acceptor = Acceptor {
        credentials,
        metrics,
        accepted,
    };
    api_telemetry::task::spawn_loop("peer listener", acceptor.run(listener));
    ReceiverStream::new(receiver)
}

#[derive(Clone)]
struct Acceptor {
    credentials: Option<Credentials>,
    metrics: Arc<Metrics>,
    accepted: mpsc::Sender<io::Result<Connection>>,
}

impl Acceptor {
    async fn run(self, listener: TcpListener) {
        let connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        loop {
            let stream = tokio::select! {
                accepted = listener.accept() => accepted,
                () = self.accepted.closed() => return,
            };
            match (stream, Arc::clone(&connections).try_acquire_owned()) {
                (Ok((stream, _)), Ok(permit)) => {
                    let acceptor = self.clone();
                    api_telemetry::task::spawn("peer handshake", async move {
                        acceptor.accept(stream, permit).await;
                    });
                }
                (Ok(_), Err(_)) => {
                    self.metrics.rejected.fetch_add(1, Ordering::Relaxed);
                }
                (Err(error), _) => {
                    tracing::warn!(%error, "connection from peer not accepted");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    async fn accept(&self, stream: TcpStream, permit: OwnedSemaphorePermit) {
        let handshake = tokio::time::timeout(HANDSHAKE_TIMEOUT, self.handshake(stream)).await;
        match handshake.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(connection) => {
                // An error means that the server has stopped.
                let _ = self.accepted.send(Ok(connection.with_permit(permit))).await;
            }
            Err(error) => {
                self.metrics.rejected.fetch_add(1, Ordering::Relaxed);
                tracing::debug!(%error, "handshake with peer failed");
            }
        }
    }

    async fn handshake(&self, stream: TcpStream) -> io::Result<Connection> {
        stream.set_nodelay(true)?;
        match &self.credentials {
            Some(credentials) => credentials.accept_replica(stream).await,
            None => Ok(Connection::plaintext(stream)),
        }
    }
}
