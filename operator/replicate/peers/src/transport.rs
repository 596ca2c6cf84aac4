//! Starts the connections between this replica and its peers.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use api_telemetry::metrics::Source;
use api_wire::peer::peer_server::PeerServer;
use operator_identity::Credentials;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tonic::transport::Server;

use crate::accept::accept;
use crate::config::Config;
use crate::dial::GRPC_BYTES_MAX;
use crate::directory::Directory;
use crate::inbox::Inbox;
use crate::links::Links;
use crate::metrics::Metrics;
use crate::outbox::PeerOutbox;
use crate::relay::{self, RelayConfig, RelayReceiver};
use crate::remote_addresses::RemoteAddresses;
use crate::sender;
use crate::service::Service;
use crate::shared::Shared;

/// Dropped snapshots that are not reported to Raft yet.
const SNAPSHOTS_DROPPED_MAX: usize = 64;

/// The transport cannot be started.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// Without TLS, every client could act as a replica.
    #[error("without TLS, replicas must listen on a loopback address, not on {0}")]
    NotLoopback(SocketAddr),
    /// The listener is unusable.
    #[error("read the address of the listener for replicas")]
    Listener(#[source] io::Error),
}

/// A transport that is not started yet.
pub struct Transport {
    config: Config,
    directory: Directory,
    links: Arc<Links>,
    metrics: Arc<Metrics>,
    snapshots_dropped: mpsc::Receiver<u64>,
    relay: Option<RelayConfig>,
}

impl Transport {
    /// Creates a transport and its outbox. They are separate because Raft needs the outbox to start, and the transport needs a
    /// running Raft as its [`Inbox`].
    pub fn new(config: Config, directory: Directory) -> (Self, PeerOutbox) {
        let (links, metrics) = (Arc::<Links>::default(), Arc::<Metrics>::default());
        let (sender, receiver) = mpsc::channel(SNAPSHOTS_DROPPED_MAX);
        let outbox = PeerOutbox {
            links: Arc::clone(&links),
            metrics: Arc::clone(&metrics),
            snapshots_dropped: sender,
        };
        let transport = Self {
            config,
            directory,
            links,
            metrics,
            snapshots_dropped: receiver,
            relay: None,
        };
        (transport, outbox)
    }

    /// Counters, and the state of each link.
    pub fn metrics(&self) -> [Arc<dyn Source>; 2] {
        [Arc::clone(&self.metrics) as _, Arc::clone(&self.links) as _]
    }

    /// Also relays the events of shards to the leader.
    #[must_use]
    pub fn with_relay(mut self, relay: RelayConfig) -> Self {
        self.relay = Some(relay);
        self
    }

    /// Serves peers on `listener` and connects to all peers in the directory, until the runtime stops.
    ///
    /// Without `credentials`, connections do not use TLS, and only loopback addresses are allowed.
    ///
    /// # Errors
    /// [`StartError::NotLoopback`] without TLS on another address.
    pub fn start(
        self,
        listener: TcpListener,
        credentials: Option<Credentials>,
        inbox: Arc<dyn Inbox>,
    ) -> Result<(), StartError> {
        let address = listener.local_addr().map_err(StartError::Listener)?;
        if credentials.is_none() && !address.ip().is_loopback() {
            return Err(StartError::NotLoopback(address));
        }
        let incoming = accept(listener, credentials.clone(), Arc::clone(&self.metrics));
        let shared = Arc::new(Shared {
            config: self.config,
            credentials,
            directory: self.directory,
            inbox,
            links: self.links,
            remote_addresses: RemoteAddresses::default(),
            metrics: self.metrics,
        });
        let relay = self.relay.map(|config| {
            let receiver = RelayReceiver::new(&config, &shared);
            api_telemetry::task::spawn_loop("relay", relay::send(config, Arc::clone(&shared)));
            receiver
        });
        let service = PeerServer::new(Service::new(Arc::clone(&shared), relay))
            .max_decoding_message_size(GRPC_BYTES_MAX)
            .max_encoding_message_size(GRPC_BYTES_MAX);
        let server = Server::builder()
            .http2_keepalive_interval(Some(Duration::from_secs(5)))
            .http2_keepalive_timeout(Some(Duration::from_secs(5)))
            .initial_stream_window_size(4 * 1024 * 1024)
            .initial_connection_window_size(4 * 1024 * 1024)
            .add_service(service);
        api_telemetry::task::spawn_loop("peer server", async move {
            if let Err(error) = server.serve_with_incoming(incoming).await {
                tracing::error!(%error, "server for peers stopped");
            }
        });
        let links = update_links(shared, self.snapshots_dropped);
        api_telemetry::task::spawn_loop("peer links", links);
        Ok(())
    }
}

/// Keeps one link for each peer in the directory, and reports the snapshots for other peers as lost.
async fn update_links(shared: Arc<Shared>, mut snapshots_dropped: mpsc::Receiver<u64>) {
    let mut directory = shared.directory.subscribe();
    loop {
        let peers = Arc::clone(&directory.borrow_and_update());
        for link in shared.links.update(shared.config.id, &peers) {
            sender::start(link, &shared);
        }
        loop {
            tokio::select! {
                changed = directory.changed() => match changed {
                    Ok(()) => break,
                    // Cannot happen: `shared` contains the directory.
                    Err(_) => return,
                },
                Some(id) = snapshots_dropped.recv() => shared.inbox.snapshot_sent(id, false),
            }
        }
    }
}
