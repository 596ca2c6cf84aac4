//! The data plane with one rule for all requests, for comparisons with other proxies.
//!
//! `static_table ADDRESS BACKEND [WORKERS]`: serves `ADDRESS` (port 8080 is bound as 18080) from `BACKEND`, an
//! `ip:port` that speaks HTTP/1.1. Runs until killed; the access log is off.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use api::{BackendKey, GatewayKey, PortKey, Revision, RouteKey, Timestamp};
use api_snapshot::config::{
    AttachedHost, Attachment, BackendTarget, GatewayEntry, GatewayEntryKey, ListenerProtocol,
    ListenerSpec, PathMatch, RouteMatch, RuleSpec, Timeouts, WeightedBackend,
};
use api_snapshot::facts::{Backend, BackendProtocol, Binding, Endpoint, EndpointAddress};
use api_snapshot::{Op, SetHash};
use shard_proxy_forward::{DataPlane, ForwardConfig, GatewayTable};

/// As in the shard.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

type Failure = Box<dyn std::error::Error>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    let mut arguments = std::env::args().skip(1);
    let mut next = || arguments.next();
    let address: IpAddr = next().ok_or("ADDRESS is missing")?.parse()?;
    let backend: SocketAddr = next().ok_or("BACKEND is missing")?.parse()?;
    let workers = next().map_or(Ok(1), |workers| workers.parse())?;

    let config = ForwardConfig {
        workers,
        access_log: false,
        ..ForwardConfig::new(address)
    };
    let plane = DataPlane::start(config)?;
    let key = BackendKey::new("shop", "echo", 80);
    let endpoint = Endpoint::new(EndpointAddress::Ip(backend.ip()), backend.port());
    plane.set_backend(
        &key,
        &Backend {
            retry_constraint: None,
            protocol: BackendProtocol::Http1,
            endpoints: vec![endpoint],
            wake_timeout_ms: None,
            keep_alive_ms: None,
            shard_zones: None,
            settings: None,
        },
    );
    let listener = ListenerSpec {
        client_settings: Vec::new(),
        is_closed: false,
        filters: Vec::new(),
        port: 8080,
        protocol: ListenerProtocol::Http,
        hostname: None,
        certificates: vec![],
        client_validation: None,
    };
    let rule = RuleSpec {
        name: None,
        created_at: Timestamp(0),
        attachments: vec![Attachment {
            listeners: vec!["web".into()],
            hosts: vec![AttachedHost {
                host: None,
                route_host: None,
            }],
        }],
        matches: vec![RouteMatch {
            path: PathMatch::Prefix("/".into()),
            method: None,
            headers: vec![],
            query: vec![],
        }],
        filters: vec![],
        backends: vec![WeightedBackend {
            target: BackendTarget::Backend(key),
            weight: 1,
            filters: vec![],
        }],
        timeouts: Timeouts::default(),
        retry: None,
        grpc: Vec::new(),
        widened: Vec::new(),
        stand_in: Vec::new(),
    };
    let ops = [
        Op::put(
            &GatewayEntryKey::Listener("web".into()),
            &GatewayEntry::Listener(listener),
        ),
        Op::put(
            &GatewayEntryKey::Rule(RouteKey::http("shop", "all"), 0),
            &GatewayEntry::Rule(rule),
        ),
    ];
    let hash = ops.iter().fold(SetHash::default(), |hash, op| {
        hash.plus(SetHash::of(
            &op.key,
            op.value.as_deref().unwrap_or_default(),
        ))
    });
    let table = GatewayTable::empty(GatewayKey::new("shop", "edge")).apply(
        Revision(0),
        Revision(1),
        true,
        &ops,
        hash,
        &mut |key, kind, tls| plane.backend_handle(key, kind, tls),
    )?;
    let binding = Binding {
        addresses: vec![],
        public_port: 8080,
        target_port: 18080,
    };
    let prepared = plane.prepare(table, &BTreeMap::from([(PortKey::tcp(8080), binding)]))?;
    plane.activate(prepared).await;
    std::future::pending().await
}
