//! A client that sends requests exactly as they are written, and backends that report what they got.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};

use perf_e2e::TIMEOUT;

#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) method: &'static str,
    pub(crate) target: String,
    /// `NAME: VALUE`, with `Host`.
    pub(crate) headers: Vec<String>,
}

/// The first line of a message, and its headers by lower-case name.
#[derive(Debug)]
pub(crate) struct Head {
    pub(crate) words: Vec<String>,
    pub(crate) headers: BTreeMap<String, String>,
    /// The first line of a response's body.
    pub(crate) text: String,
}

impl Request {
    pub(crate) fn send(&self, address: &str) -> Head {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let (method, target, headers) = (self.method, &self.target, self.headers.join("\r\n"));
        stream
            .write_all(format!("{method} {target} HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes())
            .unwrap();
        let mut reader = BufReader::new(stream);
        let mut head = read_head(&mut reader).unwrap_or_else(|| panic!("no response to {self:?}"));
        if method != "HEAD"
            && head
                .headers
                .get("content-length")
                .is_some_and(|length| length != "0")
        {
            reader.read_line(&mut head.text).unwrap();
        }
        head
    }
}

/// Starts a backend. Its responses have its name and the host and target of the request in headers.
pub(crate) fn backend(name: String) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            if let Some(Head { words, headers, .. }) = read_head(&mut BufReader::new(&stream)) {
                let (target, host) = (&words[1], &headers["host"]);
                let response = format!(
                    "HTTP/1.1 200 OK\r\nx-backend: {name}\r\nx-host: {host}\r\nx-target: {target}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
                );
                stream.write_all(response.as_bytes()).unwrap();
            }
        }
    });
    address
}

fn read_head(reader: &mut impl BufRead) -> Option<Head> {
    let mut lines = reader
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty());
    let words = lines.next()?.split(' ').map(str::to_owned).collect();
    let headers = lines.filter_map(|line| {
        let (name, value) = line.split_once(':')?;
        Some((name.to_ascii_lowercase(), value.trim().to_owned()))
    });
    Some(Head {
        words,
        headers: headers.collect(),
        text: String::new(),
    })
}
