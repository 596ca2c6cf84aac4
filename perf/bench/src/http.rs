//! HTTP/1.1 clients: one for requests through a shard, one for admin endpoints.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, bail};

/// Longest wait for a response.
const RESPONSE_WITHIN: Duration = Duration::from_secs(60);

/// A keep-alive connection.
pub(crate) struct Client {
    stream: BufReader<TcpStream>,
    is_closing: bool,
}

impl Client {
    pub(crate) fn open(address: SocketAddr) -> anyhow::Result<Self> {
        let stream =
            TcpStream::connect(address).with_context(|| format!("connect to {address}"))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(RESPONSE_WITHIN))?;
        Ok(Self {
            stream: BufReader::new(stream),
            is_closing: false,
        })
    }

    /// Whether a response has had `Connection: close`.
    pub(crate) fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Sends `GET /` for a host, and returns the status.
    pub(crate) fn status(&mut self, host: &str) -> anyhow::Result<u16> {
        let request = format!("GET / HTTP/1.1\r\nhost: {host}\r\n\r\n");
        Ok(self.send(request.as_bytes())?.0)
    }

    /// Sends a request in one write, and returns the status and the body.
    pub(crate) fn send(&mut self, request: &[u8]) -> anyhow::Result<(u16, Vec<u8>)> {
        self.write(request)?;
        self.receive()
    }

    /// Sends requests without waiting for their responses.
    pub(crate) fn write(&mut self, requests: &[u8]) -> anyhow::Result<()> {
        Ok(self.stream.get_mut().write_all(requests)?)
    }

    /// Reads the next response.
    pub(crate) fn receive(&mut self) -> anyhow::Result<(u16, Vec<u8>)> {
        let mut line = String::new();
        self.stream
            .read_line(&mut line)
            .context("read the status line")?;
        let status = line.split_whitespace().nth(1);
        let status = status
            .and_then(|code| code.parse().ok())
            .context("read the status")?;
        let mut length = 0;
        loop {
            let mut header = String::new();
            self.stream.read_line(&mut header)?;
            if header.trim().is_empty() {
                break;
            }
            self.is_closing |= header.trim().eq_ignore_ascii_case("connection: close");
            if let Some((name, value)) = header.split_once(':')
                && name.eq_ignore_ascii_case("content-length")
            {
                length = value.trim().parse()?;
            }
        }
        let mut body = vec![0; length];
        self.stream.read_exact(&mut body)?;
        Ok((status, body))
    }
}

/// Reads a page of an admin endpoint.
pub(crate) fn get(admin: SocketAddr, path: &str) -> anyhow::Result<String> {
    let request = format!("GET {path} HTTP/1.1\r\nhost: admin\r\nconnection: close\r\n\r\n");
    let (status, body) = Client::open(admin)?.send(request.as_bytes())?;
    if status != 200 {
        bail!("{admin}{path} answered {status}");
    }
    Ok(String::from_utf8(body)?)
}

/// Sum of a metric's series whose labels contain `label`, from a page in Prometheus' text format.
pub(crate) fn metric(page: &str, name: &str, label: &str) -> f64 {
    let series = page.lines().filter_map(|line| line.strip_prefix(name));
    let series = series.filter(|rest| rest.starts_with([' ', '{']) && rest.contains(label));
    series
        .filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok())
        .sum()
}

/// The number of series in a page in Prometheus' text format.
pub(crate) fn series(page: &str) -> usize {
    page.lines().filter(|line| !line.starts_with('#')).count()
}

#[cfg(test)]
mod tests {
    use super::metric;

    #[test]
    fn a_metric_is_the_sum_of_its_series() {
        let page = "# TYPE a gauge\na{x=\"1\"} 2\na{x=\"2\"} 3.5\nab 7\nb 1\n";
        assert_eq!(metric(page, "a", ""), 5.5);
        assert_eq!(metric(page, "a", "\"2\""), 3.5);
        assert_eq!(metric(page, "b", ""), 1.0);
        assert_eq!(metric(page, "c", ""), 0.0);
    }
}
