//! Opens connections to peers.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use api_wire::peer::peer_client::PeerClient;
use hyper_util::rt::TokioIo;
use operator_identity::{Connection, Identity, Remote};
use tokio::net::TcpStream;
use tonic::transport::{Channel, Endpoint};

use crate::directory::Peer;
use crate::frames::FRAME_BYTES_MAX;
use crate::queue::MESSAGE_BYTES_MAX;
use crate::shared::Shared;

/// Timeout for the DNS lookup and all connection attempts, including TLS.
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for one address.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(1);
/// Largest gRPC message in bytes.
pub(crate) const GRPC_BYTES_MAX: usize = MESSAGE_BYTES_MAX + FRAME_BYTES_MAX;

/// How soon a connection that does not respond is closed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Keepalive {
    interval: Duration,
    timeout: Duration,
}

impl Keepalive {
    /// For calls that are cheap to repeat. The peer may have restarted with another address.
    pub(crate) const FAST: Self = Self {
        interval: Duration::from_secs(1),
        timeout: Duration::from_secs(2),
    };
    /// For snapshots, which start from the beginning after an interruption.
    pub(crate) const SLOW: Self = Self {
        interval: Duration::from_secs(5),
        timeout: Duration::from_secs(10),
    };
}

/// A peer cannot be reached.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DialError {
    #[error("resolve {address}")]
    Resolve {
        address: String,
        #[source]
        source: io::Error,
    },
    #[error("{address} has no usable address; without TLS it must be a loopback address")]
    NoAddress { address: String },
    #[error("connect to {address}")]
    Connect {
        address: String,
        #[source]
        source: io::Error,
    },
    #[error("{address} does not have the certificate of replica {ordinal}: {found:?}")]
    WrongReplica {
        address: String,
        ordinal: u64,
        found: Remote,
    },
    #[error("no connection to {address} within {DIAL_TIMEOUT:?}")]
    TimedOut { address: String },
    #[error("start HTTP/2 with {address}")]
    Http {
        address: String,
        #[source]
        source: tonic::transport::Error,
    },
}

/// Connects to a peer and verifies that its certificate contains the ordinal.
///
/// Tries the address from which the peer connected last, then the addresses from DNS.
///
/// # Errors
/// [`DialError`], after at most about [`DIAL_TIMEOUT`].
///
/// Cancel safety: closes the connection.
pub(crate) async fn dial(
    id: u64,
    peer: &Peer,
    shared: &Shared,
    keepalive: Keepalive,
) -> Result<PeerClient<Channel>, DialError> {
    let address = || peer.address.clone();
    let connection = tokio::time::timeout(DIAL_TIMEOUT, connect(id, peer, shared))
        .await
        .map_err(|_| DialError::TimedOut { address: address() })??;
    // Only the HTTP authority uses this name: the connection is already open.
    let endpoint = Endpoint::from_static("http://operator.shardway.internal")
        .http2_keep_alive_interval(keepalive.interval)
        .keep_alive_timeout(keepalive.timeout)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(4 * 1024 * 1024)
        .initial_connection_window_size(4 * 1024 * 1024);
    // The channel must not reconnect by itself, because the caller resolves the name again.
    let mut connection = Some(TokioIo::new(connection));
    let connector = tower::service_fn(move |_| {
        let connection = connection.take();
        async move { connection.ok_or_else(|| io::Error::from(io::ErrorKind::NotConnected)) }
    });
    let channel = endpoint.connect_with_connector(connector).await;
    let channel = channel.map_err(|source| DialError::Http {
        address: address(),
        source,
    })?;
    Ok(PeerClient::new(channel)
        .max_decoding_message_size(GRPC_BYTES_MAX)
        .max_encoding_message_size(GRPC_BYTES_MAX))
}

async fn connect(id: u64, peer: &Peer, shared: &Shared) -> Result<Connection, DialError> {
    if let Some(target) = shared.remote_addresses.get(id, peer) {
        match connect_to(target, peer, shared).await {
            Ok(connection) => return Ok(connection),
            Err(_) => shared.remote_addresses.remove(id, target),
        }
    }
    let address = || peer.address.clone();
    let resolved = tokio::net::lookup_host(&peer.address).await;
    let resolved = resolved.map_err(|source| DialError::Resolve {
        address: address(),
        source,
    })?;
    let mut error = DialError::NoAddress { address: address() };
    for target in resolved {
        match connect_to(target, peer, shared).await {
            Ok(connection) => return Ok(connection),
            // Keeps the error of an address that was tried: it says more.
            Err(DialError::NoAddress { .. }) => {}
            Err(failed) => error = failed,
        }
    }
    Err(error)
}

async fn connect_to(
    target: SocketAddr,
    peer: &Peer,
    shared: &Shared,
) -> Result<Connection, DialError> {
    let address = peer.address.clone();
    if shared.credentials.is_none() && !target.ip().is_loopback() {
        return Err(DialError::NoAddress { address });
    }
    let opened = tokio::time::timeout(ADDRESS_TIMEOUT, open(target, shared)).await;
    let connection = opened
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
        .map_err(|source| DialError::Connect {
            address: address.clone(),
            source,
        })?;
    let (found, ordinal) = (connection.remote(), peer.ordinal);
    if found.may_act_as(Identity::Operator(ordinal)) {
        Ok(connection)
    } else {
        Err(DialError::WrongReplica {
            address,
            ordinal,
            found,
        })
    }
}

async fn open(target: SocketAddr, shared: &Shared) -> io::Result<Connection> {
    let stream = TcpStream::connect(target).await?;
    stream.set_nodelay(true)?;
    match &shared.credentials {
        Some(credentials) => credentials.connect(stream).await,
        None => Ok(Connection::plaintext(stream)),
    }
}
