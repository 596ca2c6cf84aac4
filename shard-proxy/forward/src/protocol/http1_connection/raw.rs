//! The client's connection after a switch to another protocol.

use std::io;
use std::net::TcpStream;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::Http1Connection;
use crate::protocol::tunnel_stream::TunnelStream;

/// The bytes of the connection, without the time limit for clients that do not read: the tunnel has its own.
pub(crate) struct RawClient<'a>(&'a Http1Connection);

impl Http1Connection {
    /// The connection without HTTP, and the bytes that the client has already sent after its last request.
    pub(crate) fn raw(&self) -> (RawClient<'_>, BytesMut) {
        let state = &mut *self.0.borrow_mut();
        debug_assert!(state.body.is_ended());
        (RawClient(self), std::mem::take(&mut state.input))
    }
}

impl TunnelStream for RawClient<'_> {
    fn with_socket<T>(&self, call: impl FnOnce(&TcpStream) -> T) -> T {
        call(self.0.0.borrow_mut().stream.transport().socket())
    }
}

impl AsyncRead for RawClient<'_> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let state = &mut *self.0.0.borrow_mut();
        Pin::new(state.stream.transport()).poll_read(cx, buffer)
    }
}

impl AsyncWrite for RawClient<'_> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let state = &mut *self.0.0.borrow_mut();
        Pin::new(state.stream.transport()).poll_write(cx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let state = &mut *self.0.0.borrow_mut();
        Pin::new(state.stream.transport()).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let state = &mut *self.0.0.borrow_mut();
        Pin::new(state.stream.transport()).poll_shutdown(cx)
    }
}
