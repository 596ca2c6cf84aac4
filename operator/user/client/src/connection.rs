//! One HTTP/1.1 connection, over any stream.

use std::any::Any;
use std::fmt;
use std::net::SocketAddr;

use anyhow::anyhow;
use futures::future::BoxFuture;
use http::StatusCode;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;

/// Opens streams to one process. It displays as the address or the pod.
pub trait Connector: fmt::Display + Send + Sync {
    /// A new stream.
    fn connect(&self) -> BoxFuture<'_, anyhow::Result<Link>>;
}

/// An open stream.
pub struct Link {
    stream: Box<dyn Stream>,
    guard: Box<dyn Any + Send>,
}

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

impl Link {
    /// `guard` is dropped when the connection is closed.
    pub fn new(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        guard: impl Any + Send,
    ) -> Self {
        Self {
            stream: Box::new(stream),
            guard: Box::new(guard),
        }
    }
}

impl Connector for SocketAddr {
    fn connect(&self) -> BoxFuture<'_, anyhow::Result<Link>> {
        Box::pin(async move {
            let stream = TcpStream::connect(self).await?;
            stream.set_nodelay(true)?;
            Ok(Link::new(stream, ()))
        })
    }
}

/// It is closed when it is dropped.
pub(crate) struct Connection {
    sender: SendRequest<Full<Bytes>>,
    driver: AbortHandle,
    _guard: Box<dyn Any + Send>,
}

impl Connection {
    pub(crate) async fn open(connector: &dyn Connector) -> anyhow::Result<Self> {
        let Link { stream, guard } = connector.connect().await?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await?;
        Ok(Self {
            sender,
            driver: tokio::task::spawn(connection).abort_handle(),
            _guard: guard,
        })
    }

    pub(crate) async fn send(
        &mut self,
        request: http::request::Builder,
        body: Bytes,
        bytes_max: usize,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let request = request
            .header(http::header::HOST, "operator")
            .body(Full::new(body))?;
        self.sender.ready().await?;
        let response = self.sender.send_request(request).await?;
        let status = response.status();
        let body = Limited::new(response.into_body(), bytes_max)
            .collect()
            .await;
        let body = body.map_err(|error| match error.is::<LengthLimitError>() {
            true => anyhow!("the response has more than {bytes_max} bytes"),
            false => anyhow!(error),
        })?;
        Ok((status, body.to_bytes()))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}
