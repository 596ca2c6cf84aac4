//! The clients of the training.

use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::http3::Http3;
use super::mix::{HOSTS, Sample, nth_request};
use crate::calls;
use crate::certificate::Certificate;

/// A listener of the Gateway.
#[derive(Debug, Clone, Copy)]
pub(super) enum Port {
    Plain,
    Tls,
}

impl Port {
    pub(super) fn scheme(self) -> &'static str {
        match self {
            Self::Plain => "http",
            Self::Tls => "https",
        }
    }
}

/// Opens connections to the Gateway.
pub(super) struct Client {
    http: SocketAddr,
    https: SocketAddr,
    tls: ClientConfig,
}

pub(super) struct Http1(http1::SendRequest<Full<Bytes>>);

pub(super) type Http2 = h2::client::SendRequest<Bytes>;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

impl Client {
    pub(super) fn new(
        http: SocketAddr,
        https: SocketAddr,
        certificate: &Certificate,
    ) -> anyhow::Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(certificate.authority_file())?)?;
        let tls = ClientConfig::builder()
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self { http, https, tls })
    }

    pub(super) async fn http1(&self, port: Port) -> anyhow::Result<Http1> {
        let stream = TokioIo::new(self.connect(port, "http/1.1").await?);
        let mut builder = http1::Builder::new();
        let (sender, connection) = builder.title_case_headers(true).handshake(stream).await?;
        tokio::spawn(connection);
        Ok(Http1(sender))
    }

    pub(super) async fn http2(&self, port: Port) -> anyhow::Result<Http2> {
        calls::connect(self.connect(port, "h2").await?).await
    }

    pub(super) async fn http3(&self) -> anyhow::Result<Http3> {
        Http3::connect(self.https, self.tls.clone()).await
    }

    async fn connect(&self, port: Port, protocol: &str) -> anyhow::Result<Box<dyn Stream>> {
        let address = match port {
            Port::Plain => self.http,
            Port::Tls => self.https,
        };
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        if let Port::Plain = port {
            return Ok(Box::new(stream));
        }
        let mut tls = self.tls.clone();
        tls.alpn_protocols = vec![protocol.into()];
        let name = ServerName::try_from(HOSTS[0])?;
        let connecting = TlsConnector::from(Arc::new(tls)).connect(name, stream);
        Ok(Box::new(connecting.await?))
    }
}

impl Http1 {
    pub(super) async fn fetch(
        &mut self,
        (sample, host): (&Sample, &str),
        announces_close: bool,
    ) -> anyhow::Result<()> {
        let mut head = sample.head("").header("host", host);
        if announces_close {
            head = head.header("connection", "close");
        }
        let request = head.body(Full::from(vec![b'b'; sample.body_bytes]))?;
        self.0.ready().await?;
        let response = self.0.send_request(request).await?;
        sample.check(response.status())?;
        response.into_body().collect().await?;
        Ok(())
    }
}

/// Sends the requests with these numbers, one after the other.
pub(super) async fn fetch_with_http2(
    mut connection: Http2,
    numbers: Range<usize>,
) -> anyhow::Result<()> {
    for (sample, host) in numbers.map(nth_request) {
        let request = sample.head(&format!("https://{host}")).body(())?;
        connection = connection.ready().await?;
        let (response, mut upload) = connection.send_request(request, sample.body_bytes == 0)?;
        if sample.body_bytes > 0 {
            upload.send_data(vec![b'b'; sample.body_bytes].into(), true)?;
        }
        let (head, mut body) = response.await?.into_parts();
        sample.check(head.status)?;
        while let Some(data) = body.data().await.transpose()? {
            body.flow_control().release_capacity(data.len())?;
        }
    }
    Ok(())
}
