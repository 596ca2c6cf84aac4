//! Entries for traffic that is not HTTP.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use api::{BackendKey, RouteKey, RouteKind, Timestamp};
use api_snapshot::config::{
    AttachedHost, Attachment, BackendTarget, GatewayEntry, GatewayEntryKey, ListenerProtocol,
    ListenerSpec, StreamBackend, StreamRuleSpec, TlsMode,
};

use super::{backend_key, listener};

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

/// Uses a tunnel of a draining shard for longer than idle connections stay, and expects a reset at the first pause of a second.
///
/// A stalled process causes such a pause too, so this checks the length of the pause and not the number of exchanges. `opened` is a time
/// before the first byte of the tunnel.
pub fn expect_reset_at_a_pause(
    tunnel: &mut TcpStream,
    opened: Instant,
    request: &[u8],
    response: &[u8],
) {
    let (mut used, mut received) = (opened, vec![0; response.len()]);
    // Idle connections are closed after 2 s.
    let broken = (0..25).find_map(|_| {
        let begun = Instant::now();
        let sent = tunnel.write_all(request);
        if let Err(error) = sent.and_then(|()| tunnel.read_exact(&mut received)) {
            return Some(error);
        }
        assert_eq!(received, response);
        used = begun;
        std::thread::sleep(Duration::from_millis(100));
        None
    });
    let error = broken.unwrap_or_else(|| tunnel.read_exact(&mut [0]).unwrap_err());
    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    let pause = used.elapsed();
    assert!(pause >= Duration::from_secs(1), "it ended after {pause:?}");
}
