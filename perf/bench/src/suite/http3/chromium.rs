//! The cases of Chromium. It opens `perf/bench/http3/page.html`, whose script sends the requests and checks their protocol.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};

use super::curl::checksum;
use super::site::{PORT, Site};
use super::{Case, stdout_of};
use crate::one_shard::HOST;

pub(super) fn cases(program: &Path) -> Vec<Case<'_>> {
    vec![
        Case::new(
            "Chromium",
            "a page with downloads, uploads and cancelled requests",
            |site| open(program, site, PORT, "h3"),
        ),
        // Chromium accepts a private authority for QUIC only if the host is forced to QUIC. Another port is enough for that.
        Case::new(
            "Chromium",
            "the same after it has found HTTP/3 through Alt-Svc",
            |site| open(program, site, 1, "h2"),
        ),
    ]
}

/// `protocol` is the one in which the page itself must arrive.
fn open(program: &Path, site: &Site<'_>, forced_port: u16, protocol: &str) -> anyhow::Result<()> {
    let mut openssl = Command::new("openssl");
    openssl.args(["pkey", "-pubout", "-outform", "der", "-in"]);
    let key = openssl.arg(site.certificates.host.key_file()).output();
    let pin = checksum(&key.context("start openssl")?.stdout);
    let profile = tempfile::tempdir()?;
    let ip = site.address.ip();
    let mut command = Command::new("timeout");
    command
        .arg("120")
        .arg(program)
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--dump-dom"])
        .args(["--no-proxy-server", "--disable-background-networking"])
        .arg(format!("--user-data-dir={}", profile.path().display()))
        .arg(format!(
            "--host-resolver-rules=MAP {HOST} {ip}, MAP * ~NOTFOUND"
        ))
        .arg(format!("--ignore-certificate-errors-spki-list={pin}"))
        .arg(format!("--origin-to-force-quic-on={HOST}:{forced_port}"))
        .arg(format!("https://{HOST}:{PORT}/page"));
    let page = stdout_of(&mut command)?;
    let result = page
        .split_once("<output>")
        .and_then(|(_, rest)| rest.split_once("</output>"));
    let (result, _) = result.context("the page was not loaded")?;
    ensure!(
        result == format!("passed; the page came with {protocol}"),
        "{result}"
    );
    Ok(())
}
