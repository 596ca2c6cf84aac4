//! The open sockets of all Gateways, and which must close and open so that they match the active tables.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Weak};

use api::{GatewayKey, PortKey, Transport};
use api_snapshot::config::PortProtocol;
use api_snapshot::usage::PortSet;
use socket2::{Domain, Protocol, Type};

#[cfg(target_os = "linux")]
use crate::base::config::UNSENT_BYTES;
use crate::control::worker::BoundSocket;
use crate::downstream::quic::{Identity, SocketGroup};
use crate::state::context::{SocketId, SocketProtocol, SocketSpec};
use crate::state::gateway::Gateway;
use crate::state::tls::TlsPort;

/// What a socket is bound to. It accepts for one Gateway at a time: with two, the kernel would distribute clients between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct SocketKey {
    pub(super) address: SocketAddr,
    pub(super) transport: Transport,
}

impl fmt::Display for SocketKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.transport)
    }
}

/// The purpose of a socket. When it changes, the socket is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SocketPurpose {
    pub(super) listener_port: u16,
    pub(super) public_port: u16,
    /// `Tls` on a UDP socket is QUIC.
    pub(super) protocol: PortProtocol,
}

/// Bound TCP sockets, one for each worker, that do not listen yet.
pub(super) type Spare = HashMap<SocketKey, Vec<socket2::Socket>>;

/// The sockets that a Gateway's active table needs.
pub(super) struct Wanted {
    pub(super) gateway: Arc<Gateway>,
    pub(super) sockets: BTreeMap<SocketKey, SocketPurpose>,
    /// By listener port.
    pub(super) tls: HashMap<u16, Arc<TlsPort>>,
    pub(super) spare: Spare,
}

/// Creates the TLS settings of a Gateway's port.
pub(super) type MakeTls<'a> =
    dyn Fn(&Arc<Gateway>, u16) -> Result<Arc<TlsPort>, rustls::Error> + 'a;

/// Sockets that open, one for each worker.
pub(super) struct Opening {
    pub(super) id: SocketId,
    pub(super) spec: SocketSpec,
    pub(super) sockets: Vec<BoundSocket>,
}

/// The sockets of all Gateways. Changes are computed from the sockets that are open now, not from those that were open when a
/// table was prepared: other tables may have been activated since.
pub(super) struct Sockets {
    quic: Arc<Identity>,
    last_id: u64,
    wanted: HashMap<GatewayKey, Wanted>,
    open: HashMap<GatewayKey, BTreeMap<SocketKey, (SocketId, SocketPurpose)>>,
    owners: HashMap<SocketKey, GatewayKey>,
    /// Needed but not open: another Gateway still has the address, or it could not be opened. Each change of sockets tries
    /// again. Bounded by the number of needed sockets.
    waiting: BTreeMap<SocketKey, BTreeSet<GatewayKey>>,
    /// The sockets for HTTP/3. They stay open while their connections drain, and serve the next Gateway that needs their address.
    quic_groups: HashMap<SocketKey, Weak<SocketGroup>>,
    /// The last result of [`Sockets::ports_at`]. Cleared when the ports may have changed.
    ports: Option<(IpAddr, PortSet)>,
}

impl Sockets {
    pub(super) fn new(quic: Arc<Identity>) -> Self {
        Self {
            quic,
            last_id: 0,
            wanted: HashMap::new(),
            open: HashMap::new(),
            owners: HashMap::new(),
            waiting: BTreeMap::new(),
            quic_groups: HashMap::new(),
            ports: None,
        }
    }

    /// Whether a Gateway's socket is open for this purpose.
    pub(super) fn is_open(
        &self,
        gateway: &GatewayKey,
        key: &SocketKey,
        to: &SocketPurpose,
    ) -> bool {
        let open = self.open.get(gateway);
        let have = open.and_then(|open| open.get(key));
        have.is_some_and(|(_, have)| have == to)
    }

    /// The current TLS settings of a port. Sockets that open later use them too, so that session tickets stay valid.
    pub(super) fn tls(&self, gateway: &GatewayKey, port: u16) -> Option<Arc<TlsPort>> {
        self.wanted.get(gateway)?.tls.get(&port).cloned()
    }

    /// Sets the sockets that a Gateway needs.
    pub(super) fn want(&mut self, mut wanted: Wanted) {
        let gateway = wanted.gateway.key.clone();
        let before = self.wanted.get(&gateway).map(|before| &before.sockets);
        if before != Some(&wanted.sockets) {
            self.ports = None;
        }
        self.forget_waiting(&gateway);
        if let Some(before) = self.wanted.remove(&gateway) {
            for (key, bound) in before.spare {
                wanted.spare.entry(key).or_insert(bound);
            }
            for (port, config) in before.tls {
                wanted.tls.insert(port, config);
            }
        }
        let Wanted {
            sockets,
            tls,
            spare,
            ..
        } = &mut wanted;
        tls.retain(|port, _| {
            sockets
                .values()
                .any(|to| to.protocol == PortProtocol::Tls && to.listener_port == *port)
        });
        let open = self.open.get(&gateway);
        spare.retain(|key, _| {
            let have = open.and_then(|open| open.get(key)).map(|(_, to)| to);
            sockets.get(key).is_some_and(|to| have != Some(to))
        });
        for key in sockets.keys() {
            let waiting = self.waiting.entry(*key).or_default();
            waiting.insert(gateway.clone());
        }
        self.wanted.insert(gateway, wanted);
    }

    /// Removes all needs of a Gateway.
    pub(super) fn forget(&mut self, gateway: &GatewayKey) {
        self.forget_waiting(gateway);
        self.ports = None;
        self.wanted.remove(gateway);
    }

    fn forget_waiting(&mut self, gateway: &GatewayKey) {
        let Some(wanted) = self.wanted.get(gateway) else {
            return;
        };
        for key in wanted.sockets.keys() {
            if let Some(gateways) = self.waiting.get_mut(key) {
                gateways.remove(gateway);
                if gateways.is_empty() {
                    self.waiting.remove(key);
                }
            }
        }
    }

    /// Removes the open sockets that a Gateway no longer needs, and returns them.
    pub(super) fn closing(&mut self, gateway: &GatewayKey) -> Vec<SocketId> {
        let Some(open) = self.open.get_mut(gateway) else {
            return Vec::new();
        };
        let wanted = self.wanted.get(gateway).map(|wanted| &wanted.sockets);
        let mut closing = Vec::new();
        open.retain(|key, (id, to)| {
            let stays = wanted.is_some_and(|wanted| wanted.get(key) == Some(to));
            if !stays {
                closing.push(*id);
                self.owners.remove(key);
                self.ports = None;
            }
            stays
        });
        if open.is_empty() {
            self.open.remove(gateway);
        }
        closing
    }

    /// Opens the needed sockets whose address is free. The caller must first close those that [`Sockets::closing`] returned.
    /// Problems are logged only for the Gateways in `changed`.
    pub(super) fn opening(
        &mut self,
        changed: &[GatewayKey],
        workers: usize,
        backlog: i32,
        tls: &MakeTls<'_>,
    ) -> Vec<Opening> {
        let mut opening = Vec::new();
        let mut still = BTreeMap::new();
        for (key, mut gateways) in std::mem::take(&mut self.waiting) {
            if let Some(owner) = self.owners.get(&key) {
                gateways.remove(owner);
            } else if let Some(gateway) = gateways.pop_first() {
                match self.open(&gateway, key, workers, backlog, tls) {
                    Ok(open) => {
                        self.owners.insert(key, gateway);
                        opening.extend(open);
                    }
                    Err(error) => {
                        if changed.contains(&gateway) {
                            tracing::error!(%gateway, socket = %key, %error, "socket cannot be opened; the next change tries again");
                        }
                        gateways.insert(gateway);
                    }
                }
            }
            if gateways.is_empty() {
                continue;
            }
            if let Some(owner) = self.owners.get(&key) {
                for gateway in gateways.iter().filter(|gateway| changed.contains(gateway)) {
                    tracing::warn!(%gateway, socket = %key, %owner, "another gateway still uses the address; the socket opens when it is free");
                }
            }
            still.insert(key, gateways);
        }
        self.waiting = still;
        opening
    }

    fn open(
        &mut self,
        gateway: &GatewayKey,
        key: SocketKey,
        workers: usize,
        backlog: i32,
        tls: &MakeTls<'_>,
    ) -> io::Result<Option<Opening>> {
        let Some(wanted) = self.wanted.get_mut(gateway) else {
            return Ok(None);
        };
        let Some(to) = wanted.sockets.get(&key).copied() else {
            return Ok(None);
        };
        let port = to.listener_port;
        let protocol = match (to.protocol, wanted.tls.get(&port)) {
            (PortProtocol::Http, _) => SocketProtocol::Http,
            (PortProtocol::Tcp, _) => SocketProtocol::Tcp,
            (PortProtocol::Udp, _) => SocketProtocol::Udp,
            (PortProtocol::Tls, Some(config)) => SocketProtocol::Tls(Arc::clone(config)),
            (PortProtocol::Tls, None) => {
                let config = tls(&wanted.gateway, port).map_err(io::Error::other)?;
                wanted.tls.insert(port, Arc::clone(&config));
                SocketProtocol::Tls(config)
            }
        };
        let sockets = match (key.transport, to.protocol) {
            (Transport::Tcp, _) => {
                let spare = wanted.spare.remove(&key);
                let bound = spare
                    .map_or_else(|| bind_all(key, workers), Ok)?
                    .into_iter();
                let listen = |socket: socket2::Socket| {
                    socket
                        .listen(backlog)
                        .map(|()| BoundSocket::Tcp(socket.into()))
                };
                bound.map(listen).collect::<io::Result<_>>()?
            }
            (Transport::Udp, PortProtocol::Tls) => {
                let group = quic_group(&mut self.quic_groups, &self.quic, key, workers)?;
                Vec::from_iter((0..workers).map(|_| BoundSocket::Quic(Arc::clone(&group))))
            }
            (Transport::Udp, _) => {
                let bound = bind_all(key, workers)?.into_iter();
                self.quic_groups.remove(&key);
                Vec::from_iter(bound.map(|socket| BoundSocket::Udp(socket.into())))
            }
        };
        self.last_id += 1;
        let id = SocketId(self.last_id);
        let spec = SocketSpec {
            gateway: Arc::clone(&wanted.gateway),
            address: key.address,
            listener_port: port,
            public_port: to.public_port,
            protocol,
        };
        let open = self.open.entry(gateway.clone()).or_default();
        open.insert(key, (id, to));
        Ok(Some(Opening { id, spec, sockets }))
    }

    /// Number of sockets that are needed but not open.
    pub(super) fn waiting(&self) -> u64 {
        let gateways = self.waiting.values().map(|gateways| gateways.len() as u64);
        gateways.sum()
    }

    /// The ports at an address that are open or will open.
    pub(super) fn ports_at(&mut self, ip: IpAddr) -> PortSet {
        self.ports.take_if(|(known, _)| *known != ip);
        let (_, ports) = self.ports.get_or_insert_with(|| {
            let all = self.owners.keys().chain(self.waiting.keys());
            let own = all.filter(|key| key.address.ip() == ip);
            (ip, own.map(|key| key.address.port()).collect())
        });
        ports.clone()
    }

    /// Every open socket with the Gateway's port, sorted.
    pub(super) fn list(&self) -> Vec<(GatewayKey, SocketAddr, PortKey)> {
        let open = self.open.iter().flat_map(|(gateway, open)| {
            open.iter().map(|(key, (_, to))| {
                let port = PortKey {
                    port: to.listener_port,
                    transport: key.transport,
                };
                (gateway.clone(), key.address, port)
            })
        });
        let mut all: Vec<_> = open.collect();
        all.sort();
        all
    }
}

/// The sockets that are still open at an address, or new ones.
fn quic_group(
    groups: &mut HashMap<SocketKey, Weak<SocketGroup>>,
    identity: &Arc<Identity>,
    key: SocketKey,
    workers: usize,
) -> io::Result<Arc<SocketGroup>> {
    if let Some(group) = groups.get(&key).and_then(Weak::upgrade) {
        return Ok(group);
    }
    if groups.len() == groups.capacity() {
        groups.retain(|_, group| group.strong_count() > 0);
    }
    let group = SocketGroup::new(identity, key.address, bind_all(key, workers)?);
    groups.insert(key, Arc::downgrade(&group));
    Ok(group)
}

/// Binds one socket for each worker without listening. If they listened, connections would wait for an activation that may
/// never come.
pub(super) fn bind_all(key: SocketKey, workers: usize) -> io::Result<Vec<socket2::Socket>> {
    (0..workers).map(|_| bind(key)).collect()
}

/// `::` also accepts IPv4 clients, whatever the system's default is. On a machine without IPv6 it means 0.0.0.0.
fn bind(key: SocketKey) -> io::Result<socket2::Socket> {
    let (kind, protocol) = match key.transport {
        Transport::Tcp => (Type::STREAM, Protocol::TCP),
        Transport::Udp => (Type::DGRAM, Protocol::UDP),
    };
    let make = |domain| socket2::Socket::new(domain, kind, Some(protocol));
    let socket = bind_by(key.address, &make)?;
    if key.transport == Transport::Tcp {
        // Accepted connections inherit these options, which saves system calls for each.
        socket.set_tcp_nodelay(true)?;
        #[cfg(target_os = "linux")]
        socket.set_tcp_notsent_lowat(UNSENT_BYTES)?;
    }
    Ok(socket)
}

fn bind_by(
    address: SocketAddr,
    make: &dyn Fn(Domain) -> io::Result<socket2::Socket>,
) -> io::Result<socket2::Socket> {
    let every = address.ip() == IpAddr::V6(Ipv6Addr::UNSPECIFIED);
    let without_ipv6 = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), address.port());
    let socket = match make(Domain::for_address(address)) {
        Err(_) if every => return bind_by(without_ipv6, make),
        made => made?,
    };
    socket.set_reuse_address(true)?;
    socket.set_reuse_port(true)?;
    if address.is_ipv6() {
        socket.set_only_v6(!every)?;
    }
    socket.set_nonblocking(true)?;
    match socket.bind(&address.into()) {
        Err(error) if every && error.kind() == io::ErrorKind::AddrNotAvailable => {
            bind_by(without_ipv6, make)
        }
        bound => bound.map(|()| socket),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::net::TcpListener;

    use super::*;

    fn tcp(address: &str) -> SocketKey {
        SocketKey {
            address: address.parse().unwrap(),
            transport: Transport::Tcp,
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn accepted_connections_inherit_their_options() {
        let socket = bind(tcp("127.0.0.1:0")).unwrap();
        socket.listen(1).unwrap();
        let address = socket.local_addr().unwrap().as_socket().unwrap();
        let _client = std::net::TcpStream::connect(address).unwrap();
        let (accepted, _) = socket.accept().unwrap();
        assert!(accepted.tcp_nodelay().unwrap());
        assert_eq!(accepted.tcp_notsent_lowat().unwrap(), UNSENT_BYTES);
    }

    #[test]
    fn a_machine_without_ipv6_binds_ipv4_instead_of_every_address() {
        let without_ipv6 = |domain: Domain| match domain {
            Domain::IPV6 => Err(io::Error::from_raw_os_error(97)), // EAFNOSUPPORT
            domain => socket2::Socket::new(domain, Type::STREAM, Some(Protocol::TCP)),
        };
        let socket = bind_by("[::]:0".parse().unwrap(), &without_ipv6).unwrap();
        let bound = socket.local_addr().unwrap().as_socket().unwrap();
        assert!(bound.is_ipv4() && bound.ip().is_unspecified(), "{bound}");
        // Other IPv6 addresses are not replaced.
        assert!(bind_by("[::1]:0".parse().unwrap(), &without_ipv6).is_err());
        // Other errors are returned.
        let taken = TcpListener::bind("[::]:0").unwrap();
        let taken = taken.local_addr().unwrap().to_string();
        let error = bind(tcp(&taken)).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    }
}
