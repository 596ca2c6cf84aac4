//! Opens connections to endpoints.

use std::future::Future;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use api_snapshot::facts::EndpointAddress;
use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryFutureExt};
use tokio::io::AsyncWriteExt;
use tokio::net::UdpSocket;

use super::connect_error::ConnectError;
use super::endpoint::Endpoint;
use super::proxy_header::{Addresses, header};
use super::resolve::Resolver;
use super::tls::{ApplicationProtocol, ClientConfigs};
use crate::base::destination::Destinations;
use crate::protocol::tcp_socket::TcpSocket;
use crate::protocol::transport::Transport;

/// Time after which the next address of a name is tried as well.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(200);

/// A connection to an endpoint, and the TLS settings with which it was opened.
pub(super) type Connected = (Transport, Option<Arc<ClientConfigs>>);

/// Connects within `limit`, name resolution and TLS handshake included. Without `protocol`, no TLS is used. `client` is set if
/// the connection carries only that one.
pub(super) async fn connect(
    endpoint: &Endpoint,
    protocol: Option<ApplicationProtocol>,
    client: Option<Addresses>,
    resolver: &Rc<Resolver>,
    destinations: &Destinations,
    limit: Duration,
) -> Result<Connected, ConnectError> {
    let attempt = async {
        let mut stream = connect_to(endpoint, resolver, destinations, TcpSocket::connect).await?;
        stream.set_nodelay(true)?;
        #[cfg(target_os = "linux")]
        socket2::SockRef::from(&*stream)
            .set_tcp_notsent_lowat(crate::base::config::UNSENT_BYTES)?;
        if let Some(version) = endpoint.setting(|settings| settings.proxy_protocol) {
            stream.write_all(&header(version, client)).await?;
        }
        let (Some(tls), Some(protocol)) = (&endpoint.tls, protocol) else {
            return Ok((Transport::Tcp(stream), None));
        };
        let configs = tls.current_configs()?;
        let stream = tls.connect(&configs, protocol, stream).await?;
        Ok((stream, Some(configs)))
    };
    let connected = tokio::time::timeout(limit, attempt).await;
    connected.unwrap_or(Err(ConnectError::TimedOut))
}

/// Opens a socket whose datagrams reach only an endpoint, and that receives only datagrams from it.
pub(super) async fn connect_datagrams(
    endpoint: &Endpoint,
    resolver: &Rc<Resolver>,
    destinations: &Destinations,
    limit: Duration,
) -> Result<UdpSocket, ConnectError> {
    let open = async |address: SocketAddr| {
        let any = match address {
            SocketAddr::V4(_) => SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)),
            SocketAddr::V6(_) => SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0)),
        };
        let socket = UdpSocket::bind(any).await?;
        socket.connect(address).await?;
        Ok(socket)
    };
    let attempt = connect_to(endpoint, resolver, destinations, open);
    let connected = tokio::time::timeout(limit, attempt).await;
    connected.unwrap_or(Err(ConnectError::TimedOut))
}

/// Calls `connect` with the address of an endpoint, or with those of its name. The checked address is the one that is used: a name cannot
/// change in between.
async fn connect_to<S, F: Future<Output = io::Result<S>>>(
    endpoint: &Endpoint,
    resolver: &Rc<Resolver>,
    destinations: &Destinations,
    connect: impl Fn(SocketAddr) -> F,
) -> Result<S, ConnectError> {
    let attempt = async |ip: IpAddr| {
        let address = SocketAddr::new(ip, endpoint.port);
        match destinations.refusal(address) {
            Some(refusal) => Err(ConnectError::Refused { address, refusal }),
            None => Ok(connect(address).await?),
        }
    };
    match &endpoint.address {
        EndpointAddress::Ip(ip) => attempt(*ip).await,
        EndpointAddress::Host(host) => {
            let addresses = resolver.resolve(host, endpoint.share.tenant()).await?;
            let (ip, connected) = Box::pin(first_to_connect(&addresses, attempt)).await?;
            resolver.prefer(host, ip);
            Ok(connected)
        }
        _ => Err(io::Error::other("an address of a kind that this version does not know").into()),
    }
}

/// Tries the next address when an attempt fails or takes long, and keeps the earlier attempts (RFC 8305 section 5).
async fn first_to_connect<S, F: Future<Output = Result<S, ConnectError>>>(
    addresses: &[IpAddr],
    attempt: impl Fn(IpAddr) -> F,
) -> Result<(IpAddr, S), ConnectError> {
    let (mut waiting, mut running) = (addresses.iter().copied(), FuturesUnordered::new());
    let mut failed = io::Error::other("the name has no address").into();
    loop {
        running.extend(
            waiting
                .next()
                .map(|ip| attempt(ip).map_ok(move |connected| (ip, connected))),
        );
        match tokio::time::timeout(NEXT_ADDRESS_AFTER, running.next()).await {
            Ok(Some(Ok(connected))) => return Ok(connected),
            Ok(Some(Err(error))) => failed = error,
            Ok(None) => return Err(failed),
            Err(_) => {}
        }
    }
}
