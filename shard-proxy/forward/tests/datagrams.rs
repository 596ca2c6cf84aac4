//! UDP listeners.

use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::support;
use crate::support::access::AccessLog;
use crate::support::streams::{stream_listener, stream_rule_of};
use crate::support::{Shard, backend_key, entries, wait_for};
use api::{BackendKey, RouteKey, RouteKind, Transport};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;
use shard_proxy_forward::ForwardConfig;

/// A time after which no reply is expected any more.
const SILENCE: Duration = Duration::from_millis(200);

/// Replies to each datagram with its own name, the port that the datagram came from, and the datagram.
fn echo(name: &'static str) -> SocketAddr {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    std::thread::spawn(move || serve(&socket, name));
    address
}

fn serve(socket: &UdpSocket, name: &str) {
    let mut bytes = [0; 65_536];
    while let Ok((length, client)) = socket.recv_from(&mut bytes) {
        let text = String::from_utf8_lossy(&bytes[..length]);
        let reply = format!("{name} {} {text}", client.port());
        let _ = socket.send_to(reply.as_bytes(), client);
    }
}

fn udp_backend(name: &str) -> BackendKey {
    backend_key(name).with(Transport::Udp)
}

/// A shard with one UDP listener, whose flows go to these backends.
fn shard(backends: &[&str], configure: impl FnOnce(&mut ForwardConfig)) -> Shard {
    let shard = Shard::with(vec![], configure);
    route_to(&shard, backends);
    shard
}

fn route_to(shard: &Shard, backends: &[&str]) {
    let listeners = vec![("dns", stream_listener(ListenerProtocol::Udp, None))];
    let mut entries = entries(listeners, vec![]);
    let backends: Vec<_> = backends.iter().map(|name| udp_backend(name)).collect();
    let route = RouteKey::new(RouteKind::UdpRoute, "shop", "dns");
    entries.push(stream_rule_of(route, "dns", &backends));
    shard.serve_entries(entries);
}

fn endpoints(shard: &Shard, backend: &str, endpoints: &[SocketAddr]) {
    shard.set_backend(&udp_backend(backend), BackendProtocol::Http1, endpoints);
}

/// A client that only accepts replies from the address that it asks.
struct Client(UdpSocket);

impl Client {
    fn of(shard: &Shard) -> Self {
        Self::from("127.0.0.1:0", shard)
    }

    fn from(address: &str, shard: &Shard) -> Self {
        let socket = UdpSocket::bind(address).unwrap();
        socket.connect(shard.address).unwrap();
        Self(socket)
    }

    /// Sends a datagram once, and returns the reply as words.
    fn ask_once(&self, text: &str, wait: Duration) -> Option<Vec<String>> {
        static SENT: AtomicU64 = AtomicU64::new(0);
        // The number tells the reply from a late one to an earlier datagram.
        let number = format!(" {}", SENT.fetch_add(1, Ordering::Relaxed));
        self.0.send([text, &number].concat().as_bytes()).ok()?;
        self.0.set_read_timeout(Some(wait)).unwrap();
        let mut bytes = [0; 65_536];
        loop {
            let length = self.0.recv(&mut bytes).ok()?;
            if let Some(reply) = String::from_utf8_lossy(&bytes[..length]).strip_suffix(&number) {
                return Some(reply.split(' ').map(str::to_owned).collect());
            }
        }
    }

    /// The same until there is a reply: the worker opens its socket a moment after the activation.
    fn ask(&self, text: &str) -> Vec<String> {
        wait_for(|| self.ask_once(text, SILENCE))
    }
}

#[test]
fn each_client_has_a_flow_to_an_endpoint_and_back() {
    let log = AccessLog::keep();
    let shard = shard(&["a"], |_| {});
    endpoints(&shard, "a", &[echo("one")]);
    let (first, second) = (Client::of(&shard), Client::of(&shard));
    let reply = first.ask("hello");
    assert_eq!((&*reply[0], &*reply[2]), ("one", "hello"));
    let [again, other] = [first.ask("x"), second.ask("y")].map(|reply| reply[1].clone());
    assert_eq!(
        again, reply[1],
        "the endpoint sees one port for each client"
    );
    assert_ne!(other, reply[1]);
    // Large datagrams too.
    let large = "x".repeat(60_000);
    assert_eq!(first.ask(&large)[2], large);
    assert_eq!(shard.plane.load().connections, 2);
    assert_eq!(shard.counter(names::TUNNELS, "shop/edge"), 2);
    // It is counted a moment after the reply.
    let received = || shard.counter(names::TUNNEL_BYTES, "received");
    wait_for(|| (received() > 60_000).then_some(()));
    // A removed Gateway replies no more.
    support::block_on(shard.plane.remove(&shard.gateway));
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
    assert!(first.ask_once("x", SILENCE).is_none());
    log.has("route=shop/dns rules[0]");
}

#[test]
fn a_flow_gets_another_endpoint_when_its_own_leaves() {
    let shard = shard(&["a", "b"], |_| {});
    let (one, two) = (echo("one"), echo("two"));
    endpoints(&shard, "a", &[one]);
    endpoints(&shard, "b", &[one]);
    let client = Client::of(&shard);
    assert_eq!(client.ask("x")[0], "one");
    endpoints(&shard, "a", &[two]);
    endpoints(&shard, "b", &[two]);
    assert_eq!(client.ask("x")[0], "two");
    // So does a change of the route.
    endpoints(&shard, "c", &[one]);
    route_to(&shard, &["c"]);
    assert_eq!(client.ask("x")[0], "one");
}

#[test]
fn a_new_client_replaces_an_unused_flow_when_there_are_too_many() {
    let shard = shard(&["a"], |config| config.client_connections_max = Some(3));
    endpoints(&shard, "a", &[echo("one")]);
    let busy = Client::of(&shard);
    let port = busy.ask("x")[1].clone();
    for _ in 0..20 {
        assert_eq!(busy.ask("x")[1], port, "a flow in use stays");
        // A second datagram would mark its flow as used.
        Client::of(&shard).ask_once("x", support::WAIT).unwrap();
        assert!(shard.plane.load().connections <= 3);
    }
}

#[test]
fn datagrams_without_an_endpoint_are_dropped_and_counted() {
    let shard = shard(&["a"], |_| {});
    let client = Client::of(&shard);
    let failures = || shard.counter(names::CONNECTION_FAILURES, "no_endpoint");
    wait_for(|| {
        assert!(client.ask_once("x", Duration::from_millis(20)).is_none());
        (failures() > 0).then_some(())
    });
    // Nothing listens on the port: the next datagram goes to the other endpoint.
    let unused = SocketAddr::new(support::own_address(), 9000);
    endpoints(&shard, "a", &[unused, echo("one")]);
    let clients: Vec<_> = (0..10).map(|_| Client::of(&shard)).collect();
    for client in &clients {
        assert_eq!(client.ask("x")[0], "one");
    }
    // It is ejected, until a flow finds out that it serves again.
    let back = UdpSocket::bind(unused).unwrap();
    std::thread::spawn(move || serve(&back, "back"));
    let finds = || Client::of(&shard).ask("x")[0] == "back";
    wait_for(|| finds().then_some(()));
    let found = (0..40).filter(|_| finds()).count();
    assert!(found > 5, "{found} of 40 flows");
}

#[test]
fn a_client_with_too_many_flows_ends_only_its_own() {
    let shard = shard(&["a"], |config| config.client_connections_max = Some(3));
    endpoints(&shard, "a", &[echo("one")]);
    let other = Client::from("127.0.0.2:0", &shard);
    let port = other.ask("x")[1].clone();
    for _ in 0..20 {
        Client::of(&shard).ask("x");
    }
    assert_eq!(other.ask("x")[1], port);
}

#[test]
fn a_flow_ends_at_its_idle_limit_and_an_answered_query_earlier() {
    for (port, idle) in [(support::PORT, Duration::from_secs(2)), (53, support::HOUR)] {
        let mut shard = Shard::with(vec![], |config| config.flow_idle_timeout = idle);
        endpoints(&shard, "a", &[echo("a")]);
        let listener = api_snapshot::config::ListenerSpec {
            port,
            ..stream_listener(ListenerProtocol::Udp, None)
        };
        let mut entries = entries(vec![("dns", listener)], vec![]);
        entries.push(stream_rule_of(
            RouteKey::new(RouteKind::UdpRoute, "shop", "dns"),
            "dns",
            &[udp_backend("a")],
        ));
        shard.serve_entries(entries);
        shard
            .address
            .set_port(shard.address.port() - support::PORT + port);
        wait_for(|| Client::of(&shard).ask_once("x", support::MARGIN));
        wait_for(|| (shard.plane.load().connections == 0).then_some(()));
    }
}
