//! The streams of clients that a tunnel can forward.

use std::net::TcpStream;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::server::TlsStream;

use crate::protocol::tcp_socket::TcpSocket;

/// The stream of a client, with or without TLS.
pub(crate) trait TunnelStream: AsyncRead + AsyncWrite + Unpin {
    /// Calls with the socket of the stream.
    fn with_socket<T>(&self, call: impl FnOnce(&TcpStream) -> T) -> T;
}

impl TunnelStream for TcpSocket {
    fn with_socket<T>(&self, call: impl FnOnce(&TcpStream) -> T) -> T {
        call(self)
    }
}

impl TunnelStream for TlsStream<TcpSocket> {
    fn with_socket<T>(&self, call: impl FnOnce(&TcpStream) -> T) -> T {
        call(self.get_ref().0)
    }
}
