//! The cases of curl, which has the QUIC of OpenSSL and the HTTP/3 of nghttp3. `perf/bench/http3/backend.go` defines the paths.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use aws_lc_rs::digest::{SHA256, digest};
use base64::prelude::{BASE64_STANDARD, Engine};
use tempfile::TempDir;

use super::site::{MUTUAL_PORT, OTHER_HOST, PORT, Site};
use super::{Case, stdout_of};
use crate::certificate::Certificate;
use crate::one_shard::HOST;

/// More than the windows of a stream and of a connection.
const LARGE_BYTES: usize = 20 << 20;
/// Without a fallback to TCP.
const HTTP3: &str = "--http3-only";

type Steps = fn(&Curl<'_>) -> anyhow::Result<()>;

#[rustfmt::skip] // a table
const CASES: &[(&str, Steps)] = &[
    ("GET", |curl| curl.download(&url("/bytes?count=1000"), &[])),
    ("HEAD", head),
    ("a large download", |curl| curl.download(&url(&format!("/bytes?count={LARGE_BYTES}")), &[])),
    ("a download without a length", |curl| curl.download(&url("/bytes?count=3000000&chunked"), &[])),
    ("a large upload", |curl| upload(curl, "upload", &LARGE_BYTES.to_string())),
    ("an upload without a length", |curl| upload(curl, "-", "-1")),
    ("300 requests, 50 at a time, on one connection", parallel),
    ("trailers of a response", trailers),
    ("a second hostname on the port", |curl| curl.download(&format!("https://{OTHER_HOST}:{PORT}/bytes?count=1"), &[])),
    ("an unknown server name is refused", |curl| curl.is_refused(&format!("https://unknown.test:{PORT}/"), &["--insecure"])),
    ("a client certificate", client_certificate),
    ("Alt-Svc, and then HTTP/3", upgrade),
    ("SIGTERM during a download", drain),
];

pub(super) fn cases(program: &Path) -> Vec<Case<'_>> {
    let cases = CASES.iter().map(|(name, steps)| {
        Case::new("curl", name, move |site| steps(&Curl::new(program, site)?))
    });
    cases.collect()
}

fn head(curl: &Curl<'_>) -> anyhow::Result<()> {
    let values = "%{size_download} %header{content-length}";
    curl.expect(
        &url("/bytes?count=1000"),
        &[HTTP3, "--head"],
        values,
        "3 200 0 1000",
    )
}

/// `length` is what the backend must get as the length; -1 is none.
fn upload(curl: &Curl<'_>, source: &str, length: &str) -> anyhow::Result<()> {
    let content = Vec::from_iter((0..LARGE_BYTES).map(|at| (at % 251) as u8));
    fs::write(curl.file("upload"), &content)?;
    let mut command = curl.command(&url("/sum"), &[HTTP3, "--upload-file", source], "");
    stdout_of(command.stdin(File::open(curl.file("upload"))?))?;
    let received = fs::read_to_string(curl.file("body"))?;
    let expected = format!("{length} {}", checksum(&content));
    ensure!(
        received == expected,
        "got {received:?} instead of {expected:?}"
    );
    Ok(())
}

fn parallel(curl: &Curl<'_>) -> anyhow::Result<()> {
    let flags = [HTTP3, "--parallel", "--parallel-max", "50"];
    let url = url("/bytes?count=20000&pause=20ms&number=[1-300]");
    let text = stdout_of(&mut curl.command(&url, &flags, "%{size_download} %{num_connects}"))?;
    let count = |line| text.lines().filter(|other| *other == line).count();
    ensure!(
        (count("3 200 20000 1"), count("3 200 20000 0")) == (1, 299),
        "got {text:?}"
    );
    Ok(())
}

fn trailers(curl: &Curl<'_>) -> anyhow::Result<()> {
    let flags = [HTTP3, "--header", "TE: trailers", "--dump-header", "fields"];
    curl.expect(&url("/trailers"), &flags, "", "3 200")?;
    // With HTTP/3, curl 8.14 appends trailers to the body, also behind HAProxy.
    let fields = fs::read_to_string(curl.file("fields"))? + &fs::read_to_string(curl.file("body"))?;
    ensure!(fields.contains("x-result: done"), "got {fields:?}");
    Ok(())
}

fn client_certificate(curl: &Curl<'_>) -> anyhow::Result<()> {
    let url = format!("https://{HOST}:{MUTUAL_PORT}/bytes?count=1");
    let flags = ["--cert", "client.pem", "--key", "client.key"];
    let present = |certificate: &Certificate| {
        fs::copy(certificate.certificate_file(), curl.file("client.pem"))?;
        fs::copy(certificate.key_file(), curl.file("client.key"))
    };
    present(&curl.site.certificates.client)?;
    curl.download(&url, &flags)?;
    present(&curl.site.certificates.other_host)?;
    curl.is_refused(&url, &flags)
        .context("of another authority")?;
    curl.is_refused(&url, &[]).context("without a certificate")
}

fn upgrade(curl: &Curl<'_>) -> anyhow::Result<()> {
    let flags = ["--alt-svc", "known-services"];
    for version in [2, 3] {
        let expected = format!("{version} 200 h3=\":{PORT}\"; ma=600");
        curl.expect(&url("/sum"), &flags, "%header{alt-svc}", &expected)?;
    }
    Ok(())
}

fn drain(curl: &Curl<'_>) -> anyhow::Result<()> {
    std::thread::scope(|scope| {
        let download = scope.spawn(|| curl.download(&url("/bytes?count=8000000&pause=25ms"), &[]));
        while !curl.file("body").exists() && !download.is_finished() {
            std::thread::sleep(Duration::from_millis(10));
        }
        let is_in_time = !download.is_finished();
        stdout_of(Command::new("kill").arg(curl.site.shard().to_string()))?;
        let Ok(downloaded) = download.join() else {
            bail!("the thread of the download has panicked");
        };
        downloaded?;
        ensure!(is_in_time, "the download has ended before the signal");
        Ok(())
    })
}

/// curl with a folder for its files.
pub(super) struct Curl<'a> {
    program: PathBuf,
    site: &'a Site<'a>,
    folder: TempDir,
}

impl<'a> Curl<'a> {
    pub(super) fn new(program: &Path, site: &'a Site<'a>) -> anyhow::Result<Self> {
        Ok(Self {
            program: std::path::absolute(program)?,
            site,
            folder: tempfile::tempdir()?,
        })
    }

    pub(super) fn wait_for_alt_svc(&self) -> anyhow::Result<()> {
        let until = Instant::now() + Duration::from_secs(30);
        loop {
            let text = stdout_of(&mut self.command(&url("/sum"), &[], "%header{alt-svc}"))?;
            if text.contains("h3=") {
                return Ok(());
            }
            ensure!(Instant::now() < until, "responses have no Alt-Svc");
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// Compares the body with the checksum that the backend has sent.
    fn download(&self, url: &str, flags: &[&str]) -> anyhow::Result<()> {
        let flags = [&[HTTP3], flags].concat();
        let text = stdout_of(&mut self.command(url, &flags, "%header{x-sha256}"))?;
        let body = fs::read(self.file("body"))?;
        ensure!(
            text.trim() == format!("3 200 {}", checksum(&body)),
            "got {text:?} with another body of {} bytes",
            body.len()
        );
        Ok(())
    }

    /// Silence is not a refusal: a client would wait for its timeout.
    fn is_refused(&self, url: &str, flags: &[&str]) -> anyhow::Result<()> {
        const TIMED_OUT: i32 = 28;
        let flags = [&[HTTP3], flags].concat();
        let output = self.command(url, &flags, "").output()?;
        let is_refused = !matches!(output.status.code(), Some(0 | TIMED_OUT));
        let has_no_status = output.stdout.trim_ascii().ends_with(b" 000");
        ensure!(is_refused && has_no_status, "got {output:?}");
        Ok(())
    }

    fn expect(
        &self,
        url: &str,
        flags: &[&str],
        values: &str,
        expected: &str,
    ) -> anyhow::Result<()> {
        let text = stdout_of(&mut self.command(url, flags, values))?;
        ensure!(
            text.trim() == expected,
            "got {text:?} instead of {expected:?}"
        );
        Ok(())
    }

    /// The command prints the version, the status and `values` for each response.
    fn command(&self, url: &str, flags: &[&str], values: &str) -> Command {
        let mut curl = Command::new(&self.program);
        curl.current_dir(self.folder.path())
            .args(["--disable", "--no-progress-meter", "--max-time", "60"])
            .args(["--noproxy", "*", "--output", "body", "--write-out"])
            .arg(format!("%{{http_version}} %{{response_code}} {values}\n"))
            .arg("--cacert")
            .arg(self.site.authorities_file());
        // With `--connect-to`, curl would ignore Alt-Svc.
        for port in [PORT, MUTUAL_PORT] {
            curl.args(["--resolve", &format!("*:{port}:{}", self.site.address.ip())]);
        }
        curl.args(flags).arg(url);
        curl
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }
}

fn url(target: &str) -> String {
    format!("https://{HOST}:{PORT}{target}")
}

/// SHA-256 in base64.
pub(super) fn checksum(content: &[u8]) -> String {
    BASE64_STANDARD.encode(digest(&SHA256, content))
}
