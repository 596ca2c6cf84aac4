//! `grpc`: unary calls, compared with HAProxy and Envoy. All proxies use HTTP/2 on both sides.

use std::fs;
use std::path::Path;

use super::{Scenario, Schedule};
use crate::load::h2load;
use crate::one_shard::{HOST, WebGateway};
use crate::peers::{self, BACKEND, EnvoyConfig, HAPROXY, Peer};

/// Bytes of a request and of a response: the prefix of a message, and 100 bytes. Proxies do not read them, so their content is arbitrary.
const MESSAGE_BYTES: usize = 5 + 100;

pub(crate) fn grpc(schedule: Schedule, envoy: Option<&Path>) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let server = format!(
        "server {{ listen {BACKEND} http2 backlog=4096; http2_max_requests 100000000; default_type application/grpc; \
         location / {{ add_trailer grpc-status 0; return 200 \"{}\"; }} }}",
        "x".repeat(MESSAGE_BYTES)
    );
    let _backend = peers::nginx(folder.path(), "backend", "1", BACKEND, &server)?;
    let gateway = WebGateway::start("GRPCRoute", BACKEND, Some(0))?;
    let config = format!(
        "frontend f\n  bind {HAPROXY} backlog 4096 proto h2\n  default_backend b\n\
         backend b\n  server s1 {BACKEND} proto h2\n"
    );
    let mut proxies = vec![
        Peer::of("Shardway", gateway.shard, gateway.http.to_string()),
        peers::haproxy(folder.path(), &config)?,
    ];
    let config = EnvoyConfig {
        sends_http2: true,
        ..EnvoyConfig::default()
    };
    proxies.extend(peers::envoy(folder.path(), envoy, &config)?);
    let message = folder.path().join("message");
    fs::write(&message, [0; MESSAGE_BYTES])?;
    let message = message.display().to_string();
    let url = format!("http://{HOST}/echo.Echo/Say");
    let call = Scenario::new("unary call", 0.5, |proxy, seconds| {
        let flags = ["-c16", "-m10", "-d", &message, "-H", "te: trailers"];
        let kind = ["-H", "content-type: application/grpc", &url];
        h2load(&proxy.address, &[&flags[..], &kind].concat(), seconds)
    });
    schedule.compare("call", &proxies, &[call.with_peer("Envoy")])
}
