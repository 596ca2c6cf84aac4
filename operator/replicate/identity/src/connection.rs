//! A connection, and who is at its remote end.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::SystemTime;

use api_certificate::validity;
use rustls_pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, Sleep};
use tokio_rustls::TlsStream;
use tonic::Request;
use tonic::transport::server::Connected;

use crate::Identity;

/// The remote end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remote {
    /// The connection does not use TLS. The remote end can act as any identity.
    Plaintext,
    /// The remote end has no valid certificate.
    Anonymous,
    /// The remote end has a valid certificate.
    Authenticated {
        /// The identity in the certificate.
        identity: Identity,
        /// When the certificate expires.
        not_after: SystemTime,
    },
}

impl Remote {
    /// Reads the identity from a chain that was verified. Returns `None` if the certificate contains no identity.
    pub(crate) fn from_verified(chain: &[CertificateDer<'_>]) -> Option<Self> {
        let certificate = chain.first()?;
        let (_, not_after) = validity(certificate)?;
        Some(Self::Authenticated {
            identity: Identity::of(certificate)?,
            not_after,
        })
    }

    /// Returns the authenticated identity, or `None` if the certificate has expired since the connection was opened.
    pub fn identity(&self) -> Option<Identity> {
        match self {
            Self::Authenticated {
                identity,
                not_after,
            } if SystemTime::now() < *not_after => Some(*identity),
            _ => None,
        }
    }

    /// Whether the remote end may act as `identity`.
    pub fn may_act_as(&self, identity: Identity) -> bool {
        matches!(self, Self::Plaintext) || self.identity() == Some(identity)
    }
}

/// The origin of a gRPC request.
#[derive(Debug, Clone, Copy)]
pub struct ConnectionInfo {
    /// The identity of the client.
    pub remote: Remote,
    /// The IP address of the client.
    pub address: Option<IpAddr>,
}

impl ConnectionInfo {
    /// Returns the origin of a request that arrived on a [`Connection`]. Any other request is anonymous.
    pub fn of<T>(request: &Request<T>) -> Self {
        let info = request.extensions().get::<Self>().copied();
        info.unwrap_or(Self {
            remote: Remote::Anonymous,
            address: None,
        })
    }
}

/// A TCP connection, with or without TLS.
pub struct Connection {
    stream: Box<dyn Stream>,
    info: ConnectionInfo,
    /// Reads fail from this time on.
    deadline: Option<Pin<Box<Sleep>>>,
    /// The share of a connection limit that this connection uses.
    _permit: Option<OwnedSemaphorePermit>,
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Connection {
    /// A connection without TLS. Use this only on loopback addresses, because the remote end can act as any identity.
    pub fn plaintext(stream: TcpStream) -> Self {
        let address = stream.peer_addr().ok().map(|address| address.ip());
        Self::new(Box::new(stream), Remote::Plaintext, address)
    }

    /// A connection with TLS; the caller has verified the identity of `remote`.
    pub(crate) fn tls(stream: impl Into<TlsStream<TcpStream>>, remote: Remote) -> Self {
        let stream = stream.into();
        let address = stream.get_ref().0.peer_addr();
        let address = address.ok().map(|address| address.ip());
        Self::new(Box::new(stream), remote, address)
    }

    fn new(stream: Box<dyn Stream>, remote: Remote, address: Option<IpAddr>) -> Self {
        Self {
            stream,
            info: ConnectionInfo { remote, address },
            deadline: None,
            _permit: None,
        }
    }

    /// Holds `permit` until the connection is dropped.
    #[must_use]
    pub fn with_permit(mut self, permit: OwnedSemaphorePermit) -> Self {
        self._permit = Some(permit);
        self
    }

    /// Lets reads fail with [`io::ErrorKind::TimedOut`] from `deadline` on.
    #[must_use]
    pub(crate) fn with_deadline(mut self, deadline: Instant) -> Self {
        self.deadline = Some(Box::pin(tokio::time::sleep_until(deadline)));
        self
    }

    /// Who is at the remote end.
    pub fn remote(&self) -> Remote {
        self.info.remote
    }
}

impl Connected for Connection {
    type ConnectInfo = ConnectionInfo;

    fn connect_info(&self) -> ConnectionInfo {
        self.info
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(deadline) = &mut self.deadline
            && deadline.as_mut().poll(context).is_ready()
        {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
