//! Applies the ClientPolicy of a port to a new connection, before TLS or HTTP begin.

use std::collections::btree_map::Entry;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use api_snapshot::config::ProxyProtocol;
use rustix::io::Errno;
use rustix::net::{RecvFlags, recv};
use shard_proxy_table::ClientPolicy;
use tokio::io::AsyncReadExt;

use super::proxy_header::{HEADER_BYTES_MAX, Parsed, parse};
use crate::base::cause::ConnectionCause;
use crate::base::config::ForwardConfig;
use crate::protocol::tcp_socket::TcpSocket;
use crate::state::context::{Client, client_network};
use crate::state::gateway::Gateway;

/// Sets the limits of a connection, and replaces its peer by the client in its PROXY header.
pub(super) async fn admit(
    client: &mut Client,
    stream: &mut TcpSocket,
    policy: &ClientPolicy,
) -> Result<Option<CountedConnection>, ConnectionCause> {
    apply(client, policy);
    if let Some(protocol) = &policy.proxy_protocol
        && let Some((source, port)) = proxied_client(client, stream, protocol).await?
    {
        client.peer = SocketAddr::new(source.ip().to_canonical(), source.port());
        client.state.proxied_port.set(Some(port));
    }
    count(client, policy)
}

/// Sets the limits of a connection.
pub(super) fn apply(client: &Client, policy: &ClientPolicy) {
    let mut config = ForwardConfig::clone(&client.worker.config);
    config.apply(policy);
    let _ = client.state.port_config.set(Arc::new(config));
}

/// Counts a connection for its client, if the port limits that number.
pub(super) fn count(
    client: &Client,
    policy: &ClientPolicy,
) -> Result<Option<CountedConnection>, ConnectionCause> {
    policy
        .limits
        .connections_per_client
        .map(|max| CountedConnection::new(client, max))
        .transpose()
}

async fn proxied_client(
    client: &Client,
    stream: &mut TcpSocket,
    protocol: &ProxyProtocol,
) -> Result<Option<(SocketAddr, u16)>, ConnectionCause> {
    let parsed = if protocol
        .trusted
        .iter()
        .any(|range| range.contains(client.peer.ip()))
    {
        let read = tokio::time::timeout(
            client.port_config().tls_handshake_timeout,
            read_header(stream),
        )
        .await;
        // Load balancers probe with connections that they close at once.
        read.unwrap_or(Ok(Parsed::Incomplete))
            .map_err(|_| ConnectionCause::NoRequest)?
    } else {
        Parsed::Absent
    };
    match parsed {
        Parsed::Header { source, .. } => Ok(source),
        Parsed::Absent if !protocol.is_required => Ok(None),
        _ => Err(ConnectionCause::ProxyProtocol),
    }
}

/// Consumes a header and nothing else. The other bytes stay in the socket, so that TLS, HTTP and tunnels need no buffer for them.
async fn read_header(stream: &mut TcpSocket) -> io::Result<Parsed> {
    let parsed = poll_fn(|cx| {
        stream.poll_read_with(cx, |socket, event| {
            let is_closed = event.ready().is_read_closed();
            let mut bytes = [0; HEADER_BYTES_MAX];
            let (count, _) = match recv(socket, &mut bytes, RecvFlags::PEEK) {
                Err(Errno::AGAIN) if is_closed => (0, 0),
                peeked => peeked?,
            };
            match parse(&bytes[..count]) {
                _ if count == 0 => Err(ErrorKind::UnexpectedEof.into()),
                // This clears the readiness, so the next wait ends only with more bytes.
                Parsed::Incomplete if !is_closed => Err(ErrorKind::WouldBlock.into()),
                parsed => Ok(parsed),
            }
        })
    })
    .await?;
    if let Parsed::Header { length, .. } = parsed {
        stream.read_exact(&mut vec![0; length]).await?;
    }
    Ok(parsed)
}

/// Counts a connection for `limits.connectionsPerClient` until it is dropped.
pub(super) struct CountedConnection {
    gateway: Arc<Gateway>,
    key: (u16, IpAddr),
}

impl CountedConnection {
    fn new(client: &Client, max: u32) -> Result<Self, ConnectionCause> {
        let counted = Self {
            gateway: Arc::clone(&client.socket.gateway),
            key: (
                client.socket.listener_port,
                client_network(client.peer.ip()),
            ),
        };
        let open = *counted
            .gateway
            .client_connections
            .lock()
            .entry(counted.key)
            .and_modify(|open| *open += 1)
            .or_insert(1);
        (open <= max)
            .then_some(counted)
            .ok_or(ConnectionCause::ClientLimit)
    }
}

impl Drop for CountedConnection {
    fn drop(&mut self) {
        if let Entry::Occupied(mut open) = self.gateway.client_connections.lock().entry(self.key) {
            *open.get_mut() -= 1;
            if *open.get() == 0 {
                open.remove();
            }
        }
    }
}
