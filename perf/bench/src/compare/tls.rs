//! `tls`: HTTPS requests with TLS 1.3, compared with HAProxy, nginx and Envoy.

use super::fleet::{Job, Options};
use super::requests::{BROWSER_HEADERS, Request};
use super::schedule::{Limits, Scenario};
use crate::load::h2load;
use crate::one_shard::HOST;
use crate::peers::{self, Peer};

pub(crate) fn tls(options: &Options) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let scenarios = vec![
        Scenario::new(
            "a browser's request with TLS",
            Limits::new(0.85, 0.75),
            Request::of_browser().over("https"),
        ),
        Scenario::new(
            "a browser's request with HTTP/2, 8 connections of 8 streams",
            Limits::new(1.0, 0.75),
            http2,
        ),
        Scenario::new(
            "a new TLS connection",
            Limits::new(1.05, 0.75),
            Request::on_new_connection().over("https"),
        ),
    ];
    options.compare(Job::Tls, "request", scenarios)
}

fn http2(proxy: &Peer, seconds: u64) -> anyhow::Result<u64> {
    let url = format!("https://{HOST}/page");
    let headers = BROWSER_HEADERS.map(|(name, value)| format!("--header={name}: {value}"));
    let mut flags = vec!["-c8", "-m8", &url];
    flags.extend(headers.iter().map(String::as_str));
    h2load(&proxy.address, &flags, seconds)
}
