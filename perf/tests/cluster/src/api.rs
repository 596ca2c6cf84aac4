//! A small blocking client of the API server. It opens a connection for each request, which is fast enough for tests.
//!
//! It uses HTTP/1.0, so that a response, also that of a watch, is plain text until the end of the connection.
//! Only [`Api::apply`] reuses connections: benchmarks call it, and handshakes would take the CPU from what they measure.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, bail};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use serde_json::Value;

/// Timeout for the connection, and for each read of a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The server ends a watch after this number of seconds. Then the caller lists again.
const WATCH_SECONDS: u32 = 300;
/// Timeout for each read of a watch. The server sends a bookmark once a minute.
const WATCH_READ_TIMEOUT: Duration = Duration::from_secs(150);

type Stream = BufReader<StreamOwned<ClientConnection, TcpStream>>;

/// A client of the API server with one identity.
#[derive(Debug, Clone)]
pub struct Api {
    address: SocketAddr,
    tls: Arc<ClientConfig>,
    /// At most one connection for each thread that has called [`Api::apply`].
    idle: Arc<Mutex<Vec<Stream>>>,
}

/// A response of the API server.
#[derive(Debug, Clone, PartialEq)]
pub struct Response {
    /// HTTP status.
    pub status: u16,
    /// The body; null if it is not JSON.
    pub body: Value,
}

impl Api {
    /// A client with the certificate `identity` in the folder `pki`.
    ///
    /// # Errors
    /// Returns an error if the certificate or its key cannot be read.
    pub fn new(address: SocketAddr, pki: &Path, identity: &str) -> anyhow::Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(certificate(&pki.join("ca.crt"))?)?;
        let key = pki.join(format!("{identity}.key"));
        let key = PrivateKeyDer::from_pem_file(&key)
            .with_context(|| format!("read the key {}", key.display()))?;
        let own = certificate(&pki.join(format!("{identity}.crt")))?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_client_auth_cert(vec![own], key)?;
        Ok(Self {
            address,
            tls: Arc::new(tls),
            idle: Arc::default(),
        })
    }

    /// Returns an object or a list.
    ///
    /// # Errors
    /// Returns an error without a response, and for any status except 200.
    pub fn get(&self, path: &str) -> anyhow::Result<Value> {
        let response = self.send("GET", path, "", None)?;
        if response.status != 200 {
            bail!(
                "GET {path}: {} {}",
                response.status,
                response.body["message"]
            );
        }
        Ok(response.body)
    }

    /// Whether the server responds with status 200.
    #[must_use]
    pub fn is_ok(&self, path: &str) -> bool {
        self.send("GET", path, "", None)
            .is_ok_and(|response| response.status == 200)
    }

    /// Creates an object in a collection. Status 409 means that it exists already.
    ///
    /// # Errors
    /// Returns an error without a response.
    pub fn create(&self, path: &str, object: &Value) -> anyhow::Result<Response> {
        self.send("POST", path, "application/json", Some(object))
    }

    /// Applies a merge patch to an object.
    ///
    /// # Errors
    /// Returns an error without a response.
    pub fn merge(&self, path: &str, patch: &Value) -> anyhow::Result<Response> {
        self.send("PATCH", path, "application/merge-patch+json", Some(patch))
    }

    /// Creates or changes an object by server-side apply.
    ///
    /// # Errors
    /// Returns an error without a response.
    pub fn apply(&self, path: &str, object: &Value) -> anyhow::Result<Response> {
        let body = object.to_string();
        let request = format!(
            "PATCH {path}?fieldManager=test&force=true HTTP/1.1\r\nHost: {}\r\n\
             Content-Type: application/apply-patch+yaml\r\nContent-Length: {}\r\n\r\n{body}",
            self.address,
            body.len()
        );
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let exchange = |mut stream: Stream| {
            stream.get_mut().write_all(request.as_bytes())?;
            let response = read_framed(&mut stream)?;
            idle().push(stream);
            Ok(response)
        };
        let reused = idle().pop();
        match reused.map(exchange) {
            Some(Ok(response)) => Ok(response),
            // The server may have closed the connection. An apply is idempotent.
            _ => self
                .connect(RESPONSE_TIMEOUT)
                .and_then(exchange)
                .with_context(|| format!("apply {path}")),
        }
    }

    /// Deletes an object.
    ///
    /// # Errors
    /// Returns an error without a response.
    pub fn delete(&self, path: &str) -> anyhow::Result<Response> {
        self.send("DELETE", path, "", None)
    }

    /// Calls `on_event` for each event of a collection after `version`, until the server ends the watch. Then the caller must list
    /// again.
    ///
    /// # Errors
    /// Returns an error if the connection breaks or the server rejects the watch (for example because `version` is too old), and the
    /// error of `on_event`.
    pub fn watch(
        &self,
        path: &str,
        version: &str,
        mut on_event: impl FnMut(&str, &Value) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let path = format!(
            "{path}?watch=1&allowWatchBookmarks=true&timeoutSeconds={WATCH_SECONDS}&resourceVersion={version}"
        );
        let mut stream = self.request("GET", &path, "", None, WATCH_READ_TIMEOUT)?;
        let (status, _) = read_head(&mut stream)?;
        if status != 200 {
            bail!("GET {path}: {status}");
        }
        let mut line = String::new();
        while read_line(&mut stream, &mut line)? {
            let event: Value = serde_json::from_str(&line).context("parse a watch event")?;
            match event["type"].as_str().unwrap_or_default() {
                "BOOKMARK" => {}
                "ERROR" => bail!("watch {path}: {}", event["object"]["message"]),
                kind => on_event(kind, &event["object"])?,
            }
        }
        Ok(())
    }

    fn send(
        &self,
        method: &str,
        path: &str,
        kind: &str,
        body: Option<&Value>,
    ) -> anyhow::Result<Response> {
        let mut stream = self.request(method, path, kind, body, RESPONSE_TIMEOUT)?;
        let (status, _) = read_head(&mut stream)?;
        let mut body = Vec::new();
        stream
            .read_to_end(&mut body)
            .with_context(|| format!("read the response to {method} {path}"))?;
        Ok(Response {
            status,
            body: serde_json::from_slice(&body).unwrap_or_default(),
        })
    }

    fn connect(&self, read_timeout: Duration) -> anyhow::Result<Stream> {
        let stream = TcpStream::connect_timeout(&self.address, RESPONSE_TIMEOUT)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(read_timeout))?;
        stream.set_write_timeout(Some(RESPONSE_TIMEOUT))?;
        let name = ServerName::IpAddress(self.address.ip().into());
        let session = ClientConnection::new(Arc::clone(&self.tls), name)?;
        Ok(BufReader::new(StreamOwned::new(session, stream)))
    }

    /// Connects and sends a request.
    fn request(
        &self,
        method: &str,
        path: &str,
        kind: &str,
        body: Option<&Value>,
        read_timeout: Duration,
    ) -> anyhow::Result<Stream> {
        let context = || format!("{method} {path}");
        let mut stream = self
            .connect(read_timeout)
            .with_context(context)?
            .into_inner();
        let body = body.map(Value::to_string).unwrap_or_default();
        let mut request = format!("{method} {path} HTTP/1.0\r\nAccept: application/json\r\n");
        if !body.is_empty() {
            request += &format!("Content-Type: {kind}\r\nContent-Length: {}\r\n", body.len());
        }
        request += "\r\n";
        request += &body;
        stream.write_all(request.as_bytes()).with_context(context)?;
        stream.flush().with_context(context)?;
        Ok(BufReader::new(stream))
    }
}

/// Reads an HTTP/1.1 response, which has a length or chunks.
fn read_framed(stream: &mut impl BufRead) -> anyhow::Result<Response> {
    let (status, length) = read_head(stream)?;
    let (mut body, mut line) = (Vec::new(), String::new());
    if let Some(length) = length {
        stream.take(length).read_to_end(&mut body)?;
    } else {
        loop {
            read_line(stream, &mut line)?;
            let size = u64::from_str_radix(line.trim(), 16).context("parse the size of a chunk")?;
            stream.take(size).read_to_end(&mut body)?;
            read_line(stream, &mut line)?;
            if size == 0 {
                break;
            }
        }
    }
    Ok(Response {
        status,
        body: serde_json::from_slice(&body).unwrap_or_default(),
    })
}

/// Reads the head of a response. Returns its status and its `Content-Length`.
fn read_head(stream: &mut impl BufRead) -> anyhow::Result<(u16, Option<u64>)> {
    let mut line = String::new();
    read_line(stream, &mut line)?;
    let status = line
        .split(' ')
        .nth(1)
        .and_then(|status| status.parse().ok())
        .with_context(|| format!("parse the status line {:?}", line.trim()))?;
    let mut length = None;
    while read_line(stream, &mut line)? && !line.trim().is_empty() {
        if let Some(value) = line.strip_prefix("Content-Length:") {
            length = Some(value.trim().parse()?);
        }
    }
    Ok((status, length))
}

/// Reads a line. Returns false at the end.
fn read_line(stream: &mut impl BufRead, line: &mut String) -> anyhow::Result<bool> {
    line.clear();
    match stream.read_line(line) {
        Ok(read) => Ok(read > 0 && line.ends_with('\n')),
        // A server that stops may close the connection without TLS's close_notify.
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(false),
        Err(error) => Err(error).context("read from the API server"),
    }
}

fn certificate(path: &Path) -> anyhow::Result<CertificateDer<'static>> {
    CertificateDer::from_pem_file(path)
        .with_context(|| format!("read the certificate {}", path.display()))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_head_ends_at_the_empty_line() {
        let mut response = BufReader::new("HTTP/1.0 409 Conflict\r\nA: b\r\n\r\n{}".as_bytes());
        assert_eq!(read_head(&mut response).unwrap(), (409, None));
        let mut body = String::new();
        response.read_to_string(&mut body).unwrap();
        assert_eq!(body, "{}");
    }

    #[test]
    fn an_incomplete_line_is_not_an_event() {
        let mut stream = BufReader::new("{\"type\"".as_bytes());
        assert!(!read_line(&mut stream, &mut String::new()).unwrap());
    }
}
