//! A TCP connection to a client or an endpoint, with or without TLS.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use rustix::net::{SendFlags, send, sockopt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsStream;

use crate::protocol::tcp_socket::TcpSocket;

/// The HTTP version of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HttpVersion {
    Http1,
    Http2,
}

/// A connection to a client or an endpoint.
pub(crate) enum Transport {
    Tcp(TcpSocket),
    /// Boxed, because the state of a TLS session is large.
    Tls(Box<TlsStream<TcpSocket>>),
}

impl Transport {
    /// The HTTP version that ALPN selected; `None` without TLS.
    pub(crate) fn negotiated(&self) -> Option<HttpVersion> {
        match self {
            Self::Tcp(_) => None,
            Self::Tls(stream) => Some(match stream.get_ref().1.alpn_protocol() {
                Some(b"h2") => HttpVersion::Http2,
                _ => HttpVersion::Http1,
            }),
        }
    }

    /// Whether `splice` works. It does not with TLS, which encrypts in this process.
    pub(crate) fn can_splice(&self) -> bool {
        matches!(self, Self::Tcp(_))
    }

    /// The socket for a pipe. Fails unless [`Self::can_splice`].
    pub(crate) fn for_splice(&mut self) -> io::Result<&mut TcpSocket> {
        match self {
            Self::Tcp(socket) => Ok(socket),
            Self::Tls(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    pub(crate) fn socket(&self) -> &TcpSocket {
        match self {
            Self::Tcp(stream) => stream,
            Self::Tls(stream) => stream.get_ref().0,
        }
    }

    /// Makes the kernel keep the last bytes of a TLS connection until the shutdown, which must follow at once. They then share a packet with
    /// the closing alert and the end of the connection. Clear text needs no system call for this: see [`Self::poll_write_held`].
    pub(crate) fn hold_until_shutdown(&self) {
        if let Self::Tls(_) = self {
            // A failure costs only more packets.
            let _ = sockopt::set_tcp_cork(&**self.socket(), true);
        }
    }

    /// Writes bytes that the kernel keeps until the shutdown, which must follow at once. They then share a packet with the end of the
    /// connection. With TLS, call [`Self::hold_until_shutdown`] first.
    pub(crate) fn poll_write_held(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self {
            Self::Tcp(socket) => socket.poll_send(cx, slices, SendFlags::MORE),
            Self::Tls(_) => Pin::new(self).poll_write_vectored(cx, slices),
        }
    }

    /// Whether the peer has closed an idle connection, or has sent something. Makes a system call
    /// only if there was an event since the last read.
    pub(crate) fn is_stale(&mut self) -> bool {
        match self {
            Self::Tcp(stream) => stream.is_stale(),
            // Peers also send TLS messages without data, such as session tickets.
            Self::Tls(stream) => {
                let cx = &mut Context::from_waker(Waker::noop());
                let mut byte = [0];
                let mut buffer = ReadBuf::new(&mut byte);
                Pin::new(stream).poll_read(cx, &mut buffer).is_ready()
            }
        }
    }

    /// Sends bytes if the socket takes them at once.
    pub(crate) fn send_now(&mut self, bytes: &[u8]) {
        match self {
            Self::Tcp(socket) => drop(send(&**socket, bytes, SendFlags::NOSIGNAL)),
            Self::Tls(stream) => {
                let cx = &mut Context::from_waker(Waker::noop());
                let _ = Pin::new(stream).poll_write(cx, bytes);
            }
        }
    }

    /// Makes the close of the connection a reset, so that the peer does not mistake the received bytes for a complete response.
    pub(crate) fn reset_on_close(&self) {
        if let Err(error) = sockopt::set_socket_linger(&**self.socket(), Some(Duration::ZERO)) {
            tracing::debug!(%error, "the connection cannot be reset");
        }
    }
}

impl AsyncRead for Transport {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_read(cx, buffer),
            Self::Tls(stream) => Pin::new(stream).poll_read(cx, buffer),
        }
    }
}

impl AsyncWrite for Transport {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_write(cx, bytes),
            Self::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Self::Tls(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_flush(cx),
            Self::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_shutdown(cx),
            Self::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
