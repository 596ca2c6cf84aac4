//! `tls`: HTTPS requests with TLS 1.3, compared with HAProxy and Envoy.

use std::fs;
use std::path::Path;

use super::{Scenario, Schedule};
use crate::load::{h2load, wrk};
use crate::one_shard::{HOST, WebGateway};
use crate::peers::{self, BACKEND, EnvoyConfig, HAPROXY, Peer};

pub(crate) fn tls(schedule: Schedule, envoy: Option<&Path>) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let gateway = WebGateway::start("HTTPRoute", BACKEND, Some(0))?;
    let certificate = &gateway.certificate;
    // HAProxy reads both from one file.
    let both = folder.path().join("both.pem");
    let pem = [
        fs::read(certificate.certificate_file())?,
        fs::read(certificate.key_file())?,
    ];
    fs::write(&both, pem.concat())?;
    let config = format!(
        "frontend f\n  bind {HAPROXY} backlog 4096 ssl crt {} alpn h2,http/1.1\n  default_backend b\n\
         backend b\n  server s1 {BACKEND} pool-max-conn 512\n",
        both.display()
    );
    let mut proxies = vec![
        Peer::of("Shardway", gateway.shard, gateway.https.to_string()),
        peers::haproxy(folder.path(), &config)?,
    ];
    let config = EnvoyConfig {
        certificate: Some(certificate),
        ..EnvoyConfig::default()
    };
    proxies.extend(peers::envoy(folder.path(), envoy, &config)?);
    let http1 = |script: Option<&'static str>| {
        move |proxy: &Peer, seconds| {
            let url = format!("https://{}/", proxy.address);
            wrk(&url, 64, script, seconds)
        }
    };
    let url = format!("https://{HOST}/");
    let http2 = |proxy: &Peer, seconds| h2load(&proxy.address, &["-c16", "-m10", &url], seconds);
    let scenarios = [
        Scenario::new("GET, HTTP/1.1", 0.5, http1(None)),
        Scenario::new("GET, HTTP/2", 0.5, http2),
        Scenario::new(
            "GET on a new connection",
            0.5,
            http1(Some("wrk.headers['Connection'] = 'close'")),
        ),
    ];
    let scenarios = scenarios.map(|scenario| scenario.with_peer("Envoy"));
    schedule.compare("request", &proxies, &scenarios)
}
