//! A connection to an admin endpoint, which can carry one request after another.

use std::any::Any;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::anyhow;
use futures::future::BoxFuture;
use http::StatusCode;
use http_body_util::LengthLimitError;
use hyper::body::Bytes;
use hyper::client::conn::http1::SendRequest;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;

use crate::http1::{self, Body, Stream};

/// Opens streams to one process. It displays as the address or the pod.
pub trait Connector: fmt::Display + Send + Sync {
    /// A new stream.
    fn connect(&self) -> BoxFuture<'_, anyhow::Result<Link>>;

    /// Returns the time that a request gets in addition, because a slow server opens the streams.
    fn extra_time(&self) -> Duration {
        Duration::ZERO
    }
}

/// An open stream.
pub struct Link {
    stream: Box<dyn Stream>,
    guard: Box<dyn Any + Send>,
}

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
    sender: SendRequest<Body>,
    driver: AbortHandle,
    _guard: Box<dyn Any + Send>,
}

impl Connection {
    pub(crate) async fn open(connector: &dyn Connector) -> anyhow::Result<Self> {
        let Link { stream, guard } = connector.connect().await?;
        let (sender, driver) = http1::start(stream).await?;
        Ok(Self {
            sender,
            driver,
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
            .body(http1::full(body))?;
        self.sender.ready().await?;
        let response = self.sender.send_request(request).await?;
        let status = response.status();
        let body = http1::read_body(response.into_body(), bytes_max).await;
        let body = body.map_err(|error| match error.is::<LengthLimitError>() {
            true => anyhow!("the response has more than {bytes_max} bytes"),
            false => anyhow!(error),
        })?;
        Ok((status, body))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}
