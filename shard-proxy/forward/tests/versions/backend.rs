//! A backend that gives the same reply in both versions of HTTP, and describes the request in the same way.

use std::fmt::Write as _;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};

use api_snapshot::facts::BackendProtocol;
use bytes::Bytes;
use h2::server::SendResponse;
use h2::{RecvStream, SendStream};
use http::{HeaderMap, Request, Response};

use crate::support::{Scripted, http2, read_head};

const UNAVAILABLE: &str = "HTTP/1.1 503 \r\nconnection: close\r\ncontent-length: 0\r\n\r\n";

pub(super) type Fields = Vec<(String, String)>;

#[derive(Clone, Default)]
pub(super) struct Reply {
    /// The headers of a response with status 103.
    pub(super) hints: Fields,
    pub(super) status: u16,
    pub(super) headers: Fields,
    /// `None` for a response that ends with its head.
    pub(super) body: Option<String>,
    pub(super) trailers: Fields,
    /// Whether the backend fails after the body, before its end.
    pub(super) breaks_off: bool,
    /// Whether the backend sends its head before it reads the body of the request.
    pub(super) is_early: bool,
    /// What the first request gets instead.
    pub(super) failure: Option<Failure>,
    /// Whether all requests get the failure.
    pub(super) keeps_failing: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Failure {
    /// Status 503.
    Unavailable,
    /// The connection or the stream ends without a response.
    Closed,
    Silent,
}

pub(super) struct Backend {
    pub(super) address: SocketAddr,
    seen: Arc<Mutex<Vec<String>>>,
}

impl Backend {
    pub(super) fn start(protocol: BackendProtocol, reply: Reply) -> Self {
        if protocol == BackendProtocol::Http1 {
            let Scripted { address, seen, .. } =
                Scripted::new(
                    move |_, stream, seen| {
                        while serve_http1(stream, &reply, seen).is_some() {}
                    },
                );
            return Self { address, seen };
        }
        let seen = Arc::<Mutex<Vec<String>>>::default();
        let shared = Arc::clone(&seen);
        let backend = http2::Backend::start(h2::server::Builder::new(), move |request, respond| {
            serve_http2(request, respond, reply.clone(), Arc::clone(&shared))
        });
        let address = backend.address;
        Self { address, seen }
    }

    /// Of the last request: `METHOD TARGET`, a line for each header, an empty line, the body and `requests=COUNT`. Or `no request`.
    pub(super) fn request(&self) -> String {
        let seen = self.seen.lock().unwrap();
        let last = seen
            .last()
            .map(|last| format!("{last}\nrequests={}", seen.len()));
        last.unwrap_or_else(|| "no request".into())
    }

    pub(super) fn requests(&self) -> usize {
        self.seen.lock().unwrap().len()
    }
}

/// Stores a request, and returns how it fails.
fn record(seen: &Mutex<Vec<String>>, request: String, reply: &Reply) -> Option<Failure> {
    let mut seen = seen.lock().unwrap();
    seen.push(request);
    reply
        .failure
        .filter(|_| seen.len() == 1 || reply.keeps_failing)
}

/// `None` if the connection must close.
fn serve_http1(stream: &mut TcpStream, reply: &Reply, seen: &Mutex<Vec<String>>) -> Option<()> {
    let head = read_head(stream)?;
    if head.contains("\r\nexpect: 100-continue\r\n") {
        stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").ok()?;
    }
    let text = http1_response(reply)?;
    let early = text.find("\r\n\r\n").filter(|_| reply.is_early);
    let (early, rest) = text.split_at(early.map_or(0, |end| end + 4));
    stream.write_all(early.as_bytes()).ok()?;
    let body = read_body(stream, &head)?;
    let head = head.replace(" HTTP/1.1\r", "").replace('\r', "");
    match record(seen, head + &body, reply) {
        Some(Failure::Unavailable) => stream.write_all(UNAVAILABLE.as_bytes()).ok()?,
        Some(Failure::Closed) => {}
        Some(Failure::Silent) => stream.read_exact(&mut [0]).ok()?,
        None => {
            let sent = stream.write_all(rest.as_bytes()).ok();
            return sent.filter(|()| !reply.breaks_off);
        }
    }
    None
}

fn http1_response(reply: &Reply) -> Option<String> {
    let lines = |fields: &Fields| -> String {
        let lines = fields
            .iter()
            .map(|(name, value)| [name, ": ", value, "\r\n"].concat());
        lines.collect()
    };
    let mut text = String::new();
    if !reply.hints.is_empty() {
        write!(
            text,
            "HTTP/1.1 103 Early Hints\r\n{}\r\n",
            lines(&reply.hints)
        )
        .ok()?;
    }
    write!(
        text,
        "HTTP/1.1 {} \r\n{}",
        reply.status,
        lines(&reply.headers)
    )
    .ok()?;
    match &reply.body {
        None => text.push_str("\r\n"),
        Some(body) if text.contains("content-length") => write!(text, "\r\n{body}").ok()?,
        Some(body) => {
            let size = body.len();
            write!(
                text,
                "transfer-encoding: chunked\r\n\r\n{size:x}\r\n{body}\r\n"
            )
            .ok()?;
            if !reply.breaks_off {
                write!(text, "0\r\n{}\r\n", lines(&reply.trailers)).ok()?;
            }
        }
    }
    Some(text)
}

fn read_body(stream: &mut TcpStream, head: &str) -> Option<String> {
    let mut read = |count: usize| {
        let mut bytes = vec![0; count];
        stream.read_exact(&mut bytes).ok()?;
        String::from_utf8(bytes).ok()
    };
    if !head.contains("\r\ntransfer-encoding: chunked\r\n") {
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        return read(length.map_or(0, |length| length.parse().unwrap()));
    }
    let mut body = String::new();
    loop {
        let mut line = String::new();
        while !line.ends_with('\n') {
            line += &read(1)?;
        }
        let size = usize::from_str_radix(line.trim(), 16).ok()?;
        body += &read(size + 2)?[..size];
        if size == 0 {
            return Some(body);
        }
    }
}

async fn serve_http2(
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    reply: Reply,
    seen: Arc<Mutex<Vec<String>>>,
) -> Result<(), h2::Error> {
    let (head, body) = request.into_parts();
    let (target, host) = (head.uri.path_and_query(), head.uri.authority());
    let mut text = format!(
        "{} {}\nhost: {}\n",
        head.method,
        target.unwrap(),
        host.unwrap()
    );
    for (name, value) in &head.headers {
        writeln!(
            text,
            "{name}: {}",
            String::from_utf8_lossy(value.as_bytes())
        )
        .unwrap();
    }
    let early = reply.is_early.then(|| send_head(&mut respond, &reply));
    let body = String::from_utf8(http2::read_to_end(body).await?).unwrap();
    match record(&seen, format!("{text}\n{body}"), &reply) {
        Some(Failure::Unavailable) => {
            return respond
                .send_response(response(503, &Fields::new()), true)
                .map(drop);
        }
        Some(Failure::Closed) => {
            respond.send_reset(h2::Reason::INTERNAL_ERROR);
            return Ok(());
        }
        Some(Failure::Silent) => std::future::pending().await,
        None => {}
    }
    let mut stream = early.unwrap_or_else(|| send_head(&mut respond, &reply))?;
    let Some(body) = reply.body else {
        return Ok(());
    };
    stream.send_data(body.into(), reply.trailers.is_empty() && !reply.breaks_off)?;
    if !reply.trailers.is_empty() {
        stream.send_trailers(header_map(&reply.trailers))?;
    }
    Ok(())
}

fn send_head(
    respond: &mut SendResponse<Bytes>,
    reply: &Reply,
) -> Result<SendStream<Bytes>, h2::Error> {
    if !reply.hints.is_empty() {
        respond.send_informational(response(103, &reply.hints))?;
    }
    respond.send_response(response(reply.status, &reply.headers), reply.body.is_none())
}

fn response(status: u16, headers: &Fields) -> Response<()> {
    let mut response = Response::builder().status(status).body(()).unwrap();
    *response.headers_mut() = header_map(headers);
    response
}

fn header_map(fields: &Fields) -> HeaderMap {
    let parsed = fields
        .iter()
        .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
    parsed.collect()
}
