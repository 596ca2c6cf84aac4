//! Shards of one front, with the facts that the operator would send them.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use api::{GatewayKey, ListenerOwner, PortKey, ShardId, TenantId};
use api_snapshot::config::{
    ClientField, ClientSetting, GatewayEntry, GatewayEntryKey, ListenerSpec, PortProtocol,
};
use api_snapshot::directory::{MemberLocation, ShardedFront, SharedName};
use api_snapshot::facts::{Backend, BackendProtocol, Binding, Endpoint, EndpointAddress};
use api_snapshot::policy_facts::{GatewaySecret, Peers};
use api_snapshot::tenancy::Sharing;
use api_snapshot::{Fact, FactKey};
use api_telemetry::names;
use futures::executor::block_on;
use perf_testing::Link;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use shard_proxy_forward::{DataPlane, ForwardConfig};

use crate::support::tls::Authority;
use crate::support::websocket::ACCEPTED;
use crate::support::{
    Scripted, WAIT, backend_key, counter, entries, listener, patient_config, read_head,
    read_message, rule, set_certificate, table_of, wait_for,
};

pub(super) const HTTP: u16 = 8080;
pub(super) const HTTPS: u16 = 8443;
/// The target port and the public port of a listener are this much higher than its port.
const OFFSET: u16 = 10_000;

pub(super) type Tls = StreamOwned<ClientConnection, TcpStream>;
pub(super) type Entries = Vec<(GatewayEntryKey, GatewayEntry)>;

pub(super) struct Pool {
    pub(super) shards: Vec<DataPlane>,
    addresses: Vec<SocketAddr>,
    pub(super) tls: ClientConfig,
    pub(super) roots: Arc<RootCertStore>,
    /// The link over which clients reach the first shard.
    pub(super) client_link: Option<Link>,
}

/// A Gateway behind the front. Its namespace, its tenant and its backend have its name.
pub(super) struct Member {
    pub(super) key: GatewayKey,
    pub(super) entries: Entries,
    pub(super) backend: (BackendProtocol, SocketAddr),
}

pub(super) fn front() -> GatewayKey {
    GatewayKey::new("platform", "front")
}

impl Member {
    /// It has HTTP and HTTPS for a hostname. Its backend answers with its name and the request.
    pub(super) fn new(name: &'static str, hostname: &str) -> Self {
        Self::with_ports(name, hostname, &[HTTP, HTTPS])
    }

    pub(super) fn with_ports(name: &'static str, hostname: &str, ports: &[u16]) -> Self {
        Self {
            key: GatewayKey::new(name, "edge"),
            entries: web_entries(name, hostname, ports, &[]),
            backend: (BackendProtocol::Http1, echo(name).address),
        }
    }

    pub(super) fn listeners(&mut self) -> impl Iterator<Item = &mut ListenerSpec> {
        self.entries
            .iter_mut()
            .filter_map(|(_, entry)| match entry {
                GatewayEntry::Listener(spec) => Some(spec),
                _ => None,
            })
    }

    fn names(&self) -> Vec<SharedName> {
        let names = self.entries.iter().filter_map(|(_, entry)| match entry {
            GatewayEntry::Listener(spec) => Some(SharedName {
                hostname: spec.hostname.clone().unwrap_or_default(),
                port: spec.port,
                is_tls: spec.protocol.port_protocol() == PortProtocol::Tls,
            }),
            _ => None,
        });
        names.collect()
    }
}

fn web_entries(name: &str, hostname: &str, ports: &[u16], fields: &[ClientField]) -> Entries {
    let setting = |field: &ClientField| ClientSetting {
        policy: api::Kind::ClientPolicy.object("platform", "ports"),
        field: field.clone(),
    };
    let listeners = ports.iter().map(|port| {
        let is_tls = *port == HTTPS;
        let spec = ListenerSpec {
            port: *port,
            client_settings: fields.iter().map(setting).collect(),
            ..listener(Some(hostname), is_tls.then_some("server"))
        };
        (if is_tls { "https" } else { "http" }, spec)
    });
    let listeners: Vec<_> = listeners.collect();
    let mut rule = rule("/", &[(name, 1)], vec![]);
    rule.attachments[0].listeners = listeners.iter().map(|(name, _)| (*name).into()).collect();
    entries(listeners, vec![rule])
}

/// Switches to an echo of all bytes for `/chat`, and sends N bytes for `/bytes/N`.
fn echo(name: &'static str) -> Scripted {
    Scripted::new(move |_, stream, _| {
        while let Some(request) = read_message(stream) {
            let path = request.split(' ').nth(1).unwrap();
            if path == "/chat" {
                stream.write_all(ACCEPTED.as_bytes()).unwrap();
                let _ = std::io::copy(&mut &*stream, &mut &*stream);
                return;
            }
            let body = match path.strip_prefix("/bytes/") {
                Some(bytes) => "x".repeat(bytes.parse().unwrap()),
                None => format!("{name}\n{request}"),
            };
            let length = body.len();
            let head = format!("HTTP/1.1 200 OK\r\nX-Spelled: 1\r\nContent-Length: {length}");
            let _ = stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes());
        }
    })
}

impl Pool {
    /// Only the first shard has the front, so the others are as dedicated shards.
    pub(super) fn new(count: u32) -> Self {
        Self::with(count, &[], |_| {})
    }

    pub(super) fn with(
        count: u32,
        port_policy: &[ClientField],
        configure: impl Fn(&mut ForwardConfig),
    ) -> Self {
        let authority = Authority::new("ca");
        let hosts = ["a.test", "b.test", "c.test", "*.apps.test"];
        let certificate = authority.issue(&hosts).fact(&hosts);
        let start = |shard| {
            let mut config = ForwardConfig {
                workers: 2,
                shard: ShardId(shard),
                ..patient_config()
            };
            configure(&mut config);
            let address = SocketAddr::new(config.target_address, 0);
            let plane = DataPlane::start(config).unwrap();
            set_certificate(&plane, "server", &certificate);
            (plane, address)
        };
        let (shards, addresses) = (0..count).map(start).unzip();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(authority.roots())
            .with_no_client_auth();
        let pool = Self {
            shards,
            addresses,
            tls,
            roots: authority.roots(),
            client_link: None,
        };
        for shard in 0..pool.shards.len() {
            pool.set_secret(shard, 1);
        }
        pool.set_peers(&[]);
        pool.add_front(0, port_policy);
        pool
    }

    pub(super) fn set_secret(&self, shard: usize, byte: u8) {
        let secret = GatewaySecret([byte; 32]);
        let fact = Fact::ShardedFront(ShardedFront {
            secret,
            out_of_service: Vec::new(),
        });
        self.shards[shard].set_policy_fact(&FactKey::ShardedFront(front()), Some(fact));
    }

    /// `others` follow the real shards.
    pub(super) fn set_peers(&self, others: &[SocketAddr]) {
        let real = self
            .shards
            .iter()
            .map(|plane| plane.peer_address().unwrap());
        let all = real.chain(others.iter().copied());
        let peers = Peers((0..).map(ShardId).zip(all).collect());
        for plane in &self.shards {
            plane.set_policy_fact(&FactKey::Peers, Some(Fact::Peers(peers.clone())));
        }
    }

    /// The front itself answers for `*.test`.
    pub(super) fn add_front(&self, shard: usize, port_policy: &[ClientField]) {
        let front = Member {
            key: front(),
            entries: web_entries("platform", "*.test", &[HTTP, HTTPS], port_policy),
            backend: (BackendProtocol::Http1, echo("platform").address),
        };
        self.activate(shard, &front, Sharing::Front);
    }

    /// Serves a member on some shards, and lists it in all directories.
    pub(super) fn add(&self, member: &Member, shards: &[u32]) {
        for shard in shards {
            self.serve(*shard as usize, member);
        }
        self.list_everywhere(member, shards);
    }

    pub(super) fn serve(&self, shard: usize, member: &Member) {
        self.activate(shard, member, Sharing::Member(front()));
    }

    pub(super) fn activate(&self, shard: usize, member: &Member, sharing: Sharing) {
        let (plane, name) = (&self.shards[shard], member.key.namespace.as_str());
        let (protocol, address) = member.backend;
        let backend = Backend {
            retry_constraint: None,
            protocol,
            endpoints: vec![Endpoint::new(
                EndpointAddress::Ip(address.ip()),
                address.port(),
            )],
            wake_timeout_ms: None,
            keep_alive_ms: None,
            shard_zones: None,
            settings: None,
        };
        plane.set_backend(&backend_key(name), &backend);
        let mut entries = member.entries.clone();
        if let GatewayEntry::Gateway(spec) = &mut entries[0].1 {
            (spec.tenant, spec.sharing) = (TenantId::Namespace(name.into()), Some(sharing));
        }
        let bindings = [HTTP, HTTPS].map(|port| {
            let binding = Binding {
                addresses: vec![],
                public_port: port + OFFSET,
                target_port: port + OFFSET,
            };
            (PortKey::tcp(port), binding)
        });
        let (mut bindings, table) = (
            BTreeMap::from(bindings),
            table_of(plane, &member.key, 1, entries),
        );
        if table.http3(HTTPS).is_some() {
            bindings.insert(PortKey::udp(HTTPS), bindings[&PortKey::tcp(HTTPS)].clone());
        }
        block_on(plane.activate(plane.prepare(table, &bindings).unwrap()));
    }

    pub(super) fn list_everywhere(&self, member: &Member, shards: &[u32]) {
        for shard in 0..self.shards.len() {
            self.list(shard, member, Some(shards));
        }
    }

    /// Sets or removes a member in the directory of one shard.
    pub(super) fn list(&self, shard: usize, member: &Member, shards: Option<&[u32]>) {
        let location = shards.map(|shards| MemberLocation {
            tenant: TenantId::Namespace(member.key.namespace.to_string()),
            shards: shards.iter().copied().map(ShardId).collect(),
        });
        let key = FactKey::Member {
            front: front(),
            member: member.key.clone(),
        };
        self.shards[shard].set_policy_fact(&key, location.map(Fact::Member));
        let key = FactKey::MemberNames {
            front: front(),
            member: member.key.clone(),
            owner: ListenerOwner::Gateway,
        };
        let names = shards.map(|_| Fact::MemberNames(member.names()));
        self.shards[shard].set_policy_fact(&key, names);
    }

    pub(super) fn address(&self, shard: usize, port: u16) -> SocketAddr {
        match &self.client_link {
            Some(link) if shard == 0 => link.to(port + OFFSET),
            _ => SocketAddr::new(self.addresses[shard].ip(), port + OFFSET),
        }
    }

    pub(super) fn connect(&self, shard: usize, port: u16) -> TcpStream {
        connect(self.address(shard, port))
    }

    /// A connection to the first shard. Its first use begins the handshake.
    pub(super) fn tls(&self, host: &str) -> Tls {
        self.tls_on(self.connect(0, HTTPS), host)
    }

    pub(super) fn tls_on(&self, stream: TcpStream, host: &str) -> Tls {
        let name = host.to_owned().try_into().unwrap();
        let session = ClientConnection::new(Arc::new(self.tls.clone()), name);
        StreamOwned::new(session.unwrap(), stream)
    }

    /// Who answers for a host at the first shard: over HTTP, and over HTTPS.
    pub(super) fn ask(&self, host: &str) -> [String; 2] {
        let clear = get(&mut self.connect(0, HTTP), host);
        [clear, get(&mut self.tls(host), host)].map(|response| answerer(&response))
    }

    pub(super) fn events(&self, shard: usize, event: &str) -> u64 {
        counter(&self.shards[shard], names::HOP_EVENTS, event)
    }

    pub(super) fn wait_until_idle(&self) {
        let is_idle = |plane: &DataPlane| plane.load().connections == 0;
        wait_for(|| self.shards.iter().all(is_idle).then_some(()));
    }
}

pub(super) fn connect(address: SocketAddr) -> TcpStream {
    let stream = wait_for(|| TcpStream::connect(address).ok());
    stream.set_read_timeout(Some(WAIT)).unwrap();
    stream.set_nodelay(true).unwrap();
    stream
}

pub(super) fn get(stream: &mut (impl Read + Write), host: &str) -> String {
    exchange(stream, &format!("GET / HTTP/1.1\r\nHost: {host}\r\n\r\n"))
}

/// Returns the response; it is empty if the connection fails.
pub(super) fn exchange(stream: &mut (impl Read + Write), request: &str) -> String {
    let sent = stream.write_all(request.as_bytes()).ok();
    sent.and_then(|()| response(stream)).unwrap_or_default()
}

pub(super) fn response(stream: &mut impl Read) -> Option<String> {
    let head = read_head(stream)?;
    let lower = head.to_ascii_lowercase();
    let length = lower
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).ok()?;
    Some(head + str::from_utf8(&body).unwrap())
}

/// The name of the backend that has answered, or else the status, or else `closed`.
pub(super) fn answerer(response: &str) -> String {
    let name = match response.split(' ').nth(1) {
        None => "closed",
        Some("200") => response
            .split_once("\r\n\r\n")
            .unwrap()
            .1
            .lines()
            .next()
            .unwrap(),
        Some(status) => status,
    };
    name.to_owned()
}

pub(super) fn is_last(response: &str) -> bool {
    let head = response.split_once("\r\n\r\n").unwrap().0;
    head.contains("connection: close")
}
