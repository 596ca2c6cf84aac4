//! `proxy`: CPU for each kind of request, latency and memory, compared with HAProxy, nginx, Envoy and Pingora.

mod idle;
mod latency;
mod routes;
mod system_calls;

use super::fleet::{Job, Options};
use super::grpc::grpc;
use super::requests::Request;
use super::schedule::{Limits, Scenario};
use super::tls::tls;
use crate::peers::{self, Peer};

const KEPT_ALIVE: Limits = Limits::new(0.92, 0.75);

/// Measures the proxies in turns. The proxies run on CPU 0, client and backend on CPU 1.
pub(crate) fn proxy(options: &Options) -> anyhow::Result<()> {
    println!(
        "proxy: one core for each proxy, routing and metrics on; {}, {}",
        peers::version("haproxy", "-v")?,
        peers::version("nginx", "-v")?
    );
    in_clear_text(options)?;
    tls(options)?;
    grpc(options)
}

fn in_clear_text(options: &Options) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let row = |name, limits, request: Request| Scenario::new(name, limits, request.over("http"));
    let splicing = |proxy: &Peer, seconds| {
        let address = proxy.splicing.as_ref().unwrap_or(&proxy.address);
        Request::of_file("/1m", 8).send("http", address, seconds)
    };
    let scenarios = vec![
        row("GET, 1 KiB", KEPT_ALIVE, Request::get()),
        row(
            "a browser's request: 11 headers, and 5 more in the response",
            KEPT_ALIVE,
            Request::of_browser(),
        ),
        row("POST of 1 KiB", KEPT_ALIVE, Request::post()),
        row(
            "responses of 64 KiB",
            KEPT_ALIVE,
            Request::of_file("/64k", 16),
        ),
        Scenario::new(
            "responses of 1 MiB, HAProxy with splice",
            Limits::new(1.2, 0.75),
            splicing,
        ),
        row(
            "a new connection for each request",
            Limits::new(1.0, 0.9),
            Request::on_new_connection(),
        ),
    ];
    options.compare(Job::Plain, "request", scenarios)?;
    let logged = row("with access logs", KEPT_ALIVE, Request::of_browser());
    options.compare(Job::Logging, "request", vec![logged])?;
    latency::compare(options)?;
    idle::compare(options)?;
    // Many systems permit only root to trace another process.
    if let Err(error) = system_calls::compare(options) {
        println!("without system calls: {error:#}");
    }
    routes::compare(options)
}
