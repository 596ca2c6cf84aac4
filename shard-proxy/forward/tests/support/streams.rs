//! Entries for traffic that is not HTTP.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use api::{BackendKey, RouteKey, RouteKind, Timestamp};
use api_snapshot::config::{
    AttachedHost, Attachment, BackendTarget, GatewayEntry, GatewayEntryKey, ListenerProtocol,
    ListenerSpec, StreamBackend, StreamRuleSpec, TlsMode,
};

use api_telemetry::names;

use super::{Shard, WAIT, backend_key, block_on, listener, wait_for};

/// A listener for a protocol other than HTTP.
pub fn stream_listener(protocol: ListenerProtocol, hostname: Option<&str>) -> ListenerSpec {
    let terminates = protocol == ListenerProtocol::Tls(TlsMode::Terminate);
    ListenerSpec {
        protocol,
        ..listener(hostname, hostname.filter(|_| terminates))
    }
}

/// A rule that sends all connections of a listener to the backend of the same name.
pub fn stream_rule(name: &str) -> (GatewayEntryKey, GatewayEntry) {
    let route = RouteKey::new(RouteKind::TcpRoute, "shop", name);
    stream_rule_of(route, name, &[backend_key(name)])
}

/// A rule that sends the connections or flows of a listener to backends of equal weight.
pub fn stream_rule_of(
    route: RouteKey,
    listener: &str,
    backends: &[BackendKey],
) -> (GatewayEntryKey, GatewayEntry) {
    let backends = backends.iter().map(|key| StreamBackend {
        target: BackendTarget::Backend(key.clone()),
        weight: 1,
    });
    let spec = StreamRuleSpec {
        name: None,
        created_at: Timestamp(0),
        attachments: vec![Attachment {
            listeners: vec![listener.into()],
            hosts: vec![AttachedHost {
                host: None,
                route_host: None,
            }],
        }],
        backends: backends.collect(),
    };
    (
        GatewayEntryKey::Rule(route, 0),
        GatewayEntry::StreamRule(spec),
    )
}

/// Drains a shard, and uses its tunnel after a silence in which idle connections have been closed. The end of the drain resets it.
pub fn expect_a_whole_drain(
    shard: &Shard,
    tunnel: &mut TcpStream,
    request: &[u8],
    response: &[u8],
) {
    let drain = shard.plane.drain(WAIT);
    assert!(
        block_on(async { tokio::time::timeout(Duration::from_millis(3500), drain).await }).is_err()
    );
    let mut received = vec![0; response.len()];
    tunnel.write_all(request).unwrap();
    tunnel.read_exact(&mut received).unwrap();
    assert_eq!(received, response);
    assert!(!block_on(shard.plane.drain(Duration::ZERO)));
    assert_eq!(
        tunnel.read_exact(&mut [0]).unwrap_err().kind(),
        ErrorKind::ConnectionReset
    );
    wait_for(|| (shard.counter(names::CONNECTION_FAILURES, "tunnel_drained") == 1).then_some(()));
}
