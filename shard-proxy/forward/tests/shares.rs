//! Connections that one tenant or one client can hold.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream};

use crate::support::access::AccessLog;
use crate::support::{
    Client, PORT, Scripted, Shard, WAIT, block_on, entries, listener, read_message, rule, status,
    table_of, wait_for,
};
use api::{BackendKey, GatewayKey, PortKey, TenantId};
use api_snapshot::config::{BackendTarget, GatewayEntry};
use api_snapshot::facts::{Backend, BackendProtocol, Binding, Endpoint, EndpointAddress};
use api_telemetry::names;
use socket2::{Domain, Socket, Type};

const CONNECTIONS_MAX: usize = 50;

/// A shard that also serves a Gateway of tenant `other`, at the returned address.
fn two_tenants(backend: SocketAddr, client_max: usize) -> (Shard, SocketAddr) {
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.connections_max = CONNECTIONS_MAX;
        config.client_connections_max = Some(client_max);
    });
    shard.backend("a", BackendProtocol::Http1, &[backend]);
    // Its own Service, because connections to endpoints have shares too.
    let mut own = rule("/", &[("a", 1)], vec![]);
    let key = BackendKey::new("other", "app", 80);
    own.backends[0].target = BackendTarget::Backend(key.clone());
    set_backend(&shard, &key, backend);
    let mut entries = entries(vec![("web", listener(None, None))], vec![own]);
    if let GatewayEntry::Gateway(spec) = &mut entries[0].1 {
        spec.tenant = TenantId::Namespace("other".into());
    }
    let table = table_of(&shard.plane, &GatewayKey::new("other", "edge"), 1, entries);
    let address = SocketAddr::new(shard.address.ip(), shard.address.port() + 1);
    let binding = Binding {
        addresses: vec![],
        public_port: PORT,
        target_port: address.port(),
    };
    let bindings = BTreeMap::from([(PortKey::tcp(PORT), binding)]);
    block_on(
        shard
            .plane
            .activate(shard.plane.prepare(table, &bindings).unwrap()),
    );
    (shard, address)
}

fn set_backend(shard: &Shard, key: &BackendKey, address: SocketAddr) {
    let endpoint = Endpoint::new(EndpointAddress::Ip(address.ip()), address.port());
    let backend = Backend {
        retry_constraint: None,
        protocol: BackendProtocol::Http1,
        endpoints: vec![endpoint],
        wake_timeout_ms: None,
        keep_alive_ms: None,
        shard_zones: None,
        settings: None,
    };
    shard.plane.set_backend(key, &backend);
}

fn connect(to: SocketAddr) -> Client {
    let stream = wait_for(|| TcpStream::connect(to).ok());
    stream.set_read_timeout(Some(WAIT)).unwrap();
    Client(stream)
}

/// A connection that answers. A refused client tries again: connections of the other tenant are closed at intervals.
fn served_soon(to: SocketAddr) -> Client {
    wait_for(|| {
        let mut client = connect(to);
        let request = b"GET / HTTP/1.1\r\nHost: a.test\r\n\r\n";
        client.0.write_all(request).ok()?;
        (status(&client.response()) == 200).then_some(client)
    })
}

/// Opens more idle connections than the shard accepts.
fn fill(shard: &Shard, cause: &str) -> Vec<TcpStream> {
    let connect = |_| TcpStream::connect(shard.address).unwrap();
    let open = (0..2 * CONNECTIONS_MAX).map(connect).collect();
    wait_for(|| (shard.counter(names::CONNECTION_FAILURES, cause) > 0).then_some(()));
    open
}

#[test]
fn a_tenant_with_idle_connections_makes_room_for_another() {
    let backend = Scripted::ok();
    let (shard, other) = two_tenants(backend.address, usize::MAX);
    let lines = AccessLog::keep();
    let idle = fill(&shard, "tenant_limit");
    let open = || shard.plane.load().connections;
    wait_for(|| (open() == CONNECTIONS_MAX as u64 * 4 / 5).then_some(()));
    lines.has("flag=tenant_limit gateway=shop/edge");
    // Connections of the other tenant arrive until it has as many as the first.
    let mut served = Vec::new();
    for _ in 0..CONNECTIONS_MAX / 3 {
        served.push(served_soon(other));
    }
    for client in &mut served {
        assert_eq!(status(&client.get("/")), 200);
    }
    assert!(shard.counter(names::TENANT_CONNECTIONS_REFUSED, "namespace/shop") > 1);
    drop(idle);
}

#[test]
fn requests_that_never_end_make_room_too() {
    let stuck = Scripted::new(|_, stream, _| {
        while read_message(stream).is_some_and(|request| !request.contains("/stuck")) {
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
        }
        let _ = stream.read(&mut [0]);
    });
    let (shard, other) = two_tenants(stuck.address, usize::MAX);
    let mut busy = Vec::new();
    while shard.counter(names::CONNECTION_FAILURES, "tenant_limit") == 0 {
        let mut client = shard.connect();
        let _ = client
            .0
            .write_all(b"GET /stuck HTTP/1.1\r\nHost: a\r\n\r\n");
        busy.push(client);
    }
    let mut served = Vec::new();
    for _ in 0..CONNECTIONS_MAX / 3 {
        served.push(served_soon(other));
    }
    for client in &mut served {
        assert_eq!(status(&client.get("/")), 200);
    }
}

#[test]
fn one_client_address_cannot_take_all_connections_of_its_tenant() {
    let backend = Scripted::ok();
    let (shard, _) = two_tenants(backend.address, 10);
    let open = fill(&shard, "client_limit");
    wait_for(|| (shard.plane.load().connections == 10).then_some(()));
    // Another client of the same Gateway.
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    let source = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 1, 1, 1)), 0);
    socket.bind(&source.into()).unwrap();
    socket.connect(&shard.address.into()).unwrap();
    let mut client = Client(socket.into());
    client.0.set_read_timeout(Some(WAIT)).unwrap();
    assert_eq!(status(&client.get("/")), 200);
    // The first client can connect again once its connections are closed.
    drop(open);
    served_soon(shard.address);
}

#[test]
fn one_namespace_cannot_take_all_connections_to_endpoints() {
    // It never answers.
    let stuck = Scripted::new(|_, stream, _| {
        let _ = stream.read(&mut [0; 4096]);
        let _ = stream.read(&mut [0]);
    });
    let good = Scripted::ok();
    let mut evil = rule("/evil", &[("a", 1)], vec![]);
    let key = BackendKey::new("evil", "app", 80);
    evil.backends[0].target = BackendTarget::Backend(key.clone());
    let shard = Shard::with(vec![evil, rule("/", &[("a", 1)], vec![])], |config| {
        config.connections_max = CONNECTIONS_MAX;
    });
    shard.backend("a", BackendProtocol::Http1, &[good.address]);
    set_backend(&shard, &key, stuck.address);
    // One HTTP/2 connection with more requests than the shard may have connections: GET /evil for host a.
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    bytes.extend([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    for number in 0..100 {
        bytes.extend([0, 0, 12, 1, 5, 0, 0, 0, 1 + 2 * number]);
        bytes.extend([0x82, 0x86, 0x04, 5]);
        bytes.extend(b"/evil");
        bytes.extend([0x01, 1, b'a']);
    }
    let mut client = shard.connect();
    client.write(&bytes);
    wait_for(|| (shard.counter(names::REQUEST_FAILURES, "UO") >= 60).then_some(()));
    // The endpoint accepts them a moment later.
    wait_for(|| (usize::from(stuck.connections()) >= CONNECTIONS_MAX * 4 / 5).then_some(()));
    assert_eq!(usize::from(stuck.connections()), CONNECTIONS_MAX * 4 / 5);
    assert_eq!(status(&shard.connect().get("/")), 200);
}
