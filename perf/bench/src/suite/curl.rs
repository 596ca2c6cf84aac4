//! curl with each version of HTTP that it speaks, in clear text and over TLS: downloads, uploads and responses without a body.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, bail};

use crate::one_shard::{HOST, WebGateway};
use crate::proc::{Process, free_address};

/// Bytes of an upload: more than the buffers of the shard, and enough for curl to send `Expect: 100-continue`.
const UPLOAD_BYTES: usize = 3 << 20;

/// A version of HTTP.
struct Version {
    name: &'static str,
    flags: &'static [&'static str],
    is_https: bool,
    /// The version of the response. HTTP/1.1 is also the answer to HTTP/1.0 (RFC 9110 section 6.2).
    response_version: &'static str,
}

const VERSIONS: &[Version] = &[
    clear("HTTP/1.0", &["--http1.0"], "1.1"),
    clear("HTTP/1.1", &["--http1.1"], "1.1"),
    // RFC 9113 section 3.1 no longer has this upgrade, so the shard ignores it.
    clear("HTTP/1.1 with an upgrade to h2c", &["--http2"], "1.1"),
    clear("HTTP/2 in clear text", &["--http2-prior-knowledge"], "2"),
    secure(
        "HTTP/1.1 with TLS 1.2",
        &["--http1.1", "--tls-max", "1.2"],
        "1.1",
    ),
    secure("HTTP/1.1 with TLS 1.3", &["--http1.1", "--tlsv1.3"], "1.1"),
    secure("HTTP/2 with TLS 1.2", &["--http2", "--tls-max", "1.2"], "2"),
    secure("HTTP/2 with TLS 1.3", &["--http2", "--tlsv1.3"], "2"),
];

const fn clear(
    name: &'static str,
    flags: &'static [&'static str],
    response_version: &'static str,
) -> Version {
    Version {
        name,
        flags,
        is_https: false,
        response_version,
    }
}

const fn secure(
    name: &'static str,
    flags: &'static [&'static str],
    response_version: &'static str,
) -> Version {
    Version {
        is_https: true,
        ..clear(name, flags, response_version)
    }
}

struct Request {
    name: &'static str,
    path: &'static str,
    flags: &'static [&'static str],
    expected: Body,
    /// HTTP/1.0 has no other bodies.
    has_length: bool,
}

/// Body of a response.
#[derive(Clone, Copy)]
enum Body {
    /// The number of bytes.
    Bytes(usize),
    /// What was uploaded.
    Upload,
}

const GET: Request = Request {
    name: "GET",
    path: "/bytes/100000",
    flags: &[],
    expected: Body::Bytes(100_000),
    has_length: true,
};

const REQUESTS: &[Request] = &[
    GET,
    Request {
        name: "HEAD",
        flags: &["--head"],
        expected: Body::Bytes(0),
        ..GET
    },
    Request {
        name: "POST",
        path: "/echo",
        flags: &["--data-binary", "@upload"],
        expected: Body::Upload,
        has_length: true,
    },
    Request {
        name: "PUT of a stream",
        path: "/echo",
        flags: &["--upload-file", "-"],
        expected: Body::Upload,
        has_length: false,
    },
];

/// Sends all requests in all versions.
pub(super) fn run() -> anyhow::Result<()> {
    let backend = free_address()?;
    let mut echo = Command::new(std::env::current_exe()?.with_file_name("echo-backend"));
    echo.arg(format!("b={backend}")).arg("--exit-with-parent");
    let _echo = Process::start(echo, backend)?;
    let gateway = WebGateway::start("HTTPRoute", &backend.to_string(), None)?;
    let folder = tempfile::tempdir()?;
    let upload: Vec<u8> = (0..UPLOAD_BYTES).map(|at| (at * 7 / 5) as u8).collect();
    fs::write(folder.path().join("upload"), &upload)?;
    let (mut sent, mut failed) = (0, 0);
    for version in VERSIONS {
        for request in REQUESTS {
            if version.name == "HTTP/1.0" && !request.has_length {
                continue;
            }
            sent += 1;
            if let Err(error) = send(&gateway, folder.path(), version, request, &upload) {
                failed += 1;
                println!("FAILED  {}, {}: {error:#}", version.name, request.name);
            }
        }
    }
    println!(
        "{} of {sent} requests had the expected response",
        sent - failed
    );
    if failed > 0 {
        bail!("{failed} requests failed");
    }
    Ok(())
}

fn send(
    gateway: &WebGateway,
    folder: &Path,
    version: &Version,
    request: &Request,
    upload: &[u8],
) -> anyhow::Result<()> {
    let (scheme, address) = match version.is_https {
        true => ("https", gateway.https),
        false => ("http", gateway.http),
    };
    let mut curl = Command::new("curl");
    curl.current_dir(folder)
        .args(["--silent", "--show-error", "--max-time", "20"])
        .args(["--noproxy", "*", "--output", "body"])
        .args(["--write-out", "%{http_version} %{response_code}"])
        .args(["--connect-to", &format!("::{address}"), "--cacert"])
        .arg(gateway.certificate.authority_file())
        .args(version.flags)
        .args(request.flags)
        .arg(format!("{scheme}://{HOST}{}", request.path))
        .stdin(fs::File::open(folder.join("upload"))?)
        .stdout(Stdio::piped());
    let _ = fs::remove_file(folder.join("body"));
    let output = curl.output().context("start curl")?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() || text != format!("{} 200", version.response_version) {
        let error = String::from_utf8_lossy(&output.stderr);
        bail!("curl reports {text:?}: {error}");
    }
    let mut body = fs::read(folder.join("body")).unwrap_or_default();
    if request.flags.contains(&"--head") {
        body.clear(); // curl writes the headers there
    }
    let is_expected = match request.expected {
        Body::Bytes(count) => body.len() == count,
        Body::Upload => body == upload,
    };
    if !is_expected {
        bail!("the response has a wrong body of {} bytes", body.len());
    }
    Ok(())
}
