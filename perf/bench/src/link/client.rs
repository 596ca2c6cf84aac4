//! One connection of a client.

use std::net::SocketAddr;

use anyhow::ensure;
use http::{Method, Request};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use super::backend::Pattern;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Http1,
    Http2,
}

enum Sender {
    Http1(http1::SendRequest<Pattern>),
    Http2(http2::SendRequest<Pattern>),
}

/// Its connection ends when it is dropped.
pub(super) struct Client {
    sender: Sender,
    _driver: JoinSet<hyper::Result<()>>,
}

impl Client {
    /// `window` applies to HTTP/2.
    pub(super) async fn connect(
        address: SocketAddr,
        protocol: Protocol,
        window: u32,
    ) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let (stream, mut driver) = (TokioIo::new(stream), JoinSet::new());
        let sender = match protocol {
            Protocol::Http1 => {
                let (sender, connection) = http1::handshake(stream).await?;
                driver.spawn(connection);
                Sender::Http1(sender)
            }
            Protocol::Http2 => {
                let (sender, connection) = http2::Builder::new(TokioExecutor::new())
                    .initial_stream_window_size(window)
                    .initial_connection_window_size(window)
                    .handshake(stream)
                    .await?;
                driver.spawn(connection);
                Sender::Http2(sender)
            }
        };
        Ok(Self {
            sender,
            _driver: driver,
        })
    }

    /// Whether the proxy takes another request on this connection.
    pub(super) async fn is_ready(&mut self) -> bool {
        match &mut self.sender {
            Sender::Http1(sender) => sender.ready().await.is_ok(),
            Sender::Http2(sender) => sender.ready().await.is_ok(),
        }
    }

    /// Sends `up` bytes and asks for `down` bytes.
    pub(super) async fn request(
        &mut self,
        host: &str,
        up: usize,
        down: usize,
    ) -> anyhow::Result<Incoming> {
        let request = Request::builder().method(if up > 0 { Method::POST } else { Method::GET });
        let response = match &mut self.sender {
            Sender::Http1(sender) => {
                let request = request.uri(format!("/{down}")).header("host", host);
                sender.send_request(request.body(Pattern(up))?).await?
            }
            Sender::Http2(sender) => {
                let request = request.uri(format!("http://{host}/{down}"));
                sender.send_request(request.body(Pattern(up))?).await?
            }
        };
        ensure!(response.status() == 200, "status {}", response.status());
        Ok(response.into_body())
    }
}
