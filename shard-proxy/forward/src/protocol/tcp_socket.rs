//! A TCP connection that the runtime watches for writes only after a write had to wait.
//!
//! A new socket is writable. If epoll watched that, it would end the worker's next wait at once, before the client's request has arrived.
//! tokio's `TcpStream` always watches both directions, so it causes that wake-up for each connection.

use std::io::{self, ErrorKind, IoSlice};
use std::net::{IpAddr, Shutdown, SocketAddr, TcpStream};
use std::ops::Deref;
use std::os::fd::{AsRawFd, RawFd};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendAncillaryBuffer, SendFlags, SocketFlags, SocketType, bind,
    connect, recv, send, sendmsg, socket_with, sockopt,
};
use tokio::io::unix::{AsyncFd, AsyncFdReadyGuard};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::task::coop;

/// `UIO_MAXIOV` of Linux.
const SLICES_MAX: usize = 1024;
/// A new connection sends this much without waiting for its peer, in up to four segments (RFC 3390).
const FIRST_WINDOW_BYTES: u16 = 4380;
/// A shorter write counts as this many bytes, because each write takes at least one segment.
const WRITE_BYTES_MIN: u16 = FIRST_WINDOW_BYTES / 4;

/// A connection to a client or an endpoint. It dereferences to the non-blocking socket, for options and addresses.
pub(crate) struct TcpSocket {
    /// `None` if the runtime has refused to watch writes; reads and writes then fail. It is the first field, so that it leaves epoll before the socket closes.
    registration: Option<AsyncFd<RawFd>>,
    socket: TcpStream,
    watches_writes: bool,
    /// For [`TcpSocket::is_in_first_window`]. It saturates.
    sent_bytes: u16,
    /// The task that last waited for a read, while writes are not watched. A new registration does not know that task.
    reader: Option<Waker>,
}

impl TcpSocket {
    /// `socket` must be non-blocking.
    pub(crate) fn accepted(socket: TcpStream) -> io::Result<Self> {
        Self::new(socket, false)
    }

    /// Opens a connection. Cancel safe.
    pub(crate) fn connect(address: SocketAddr) -> impl Future<Output = io::Result<Self>> {
        Self::connect_from(None, address)
    }

    /// As [`TcpSocket::connect`], with a local port. A closed connection to the same address can
    /// still have that port (`TIME_WAIT`); the kernel itself would not choose it for a minute.
    pub(crate) async fn connect_from(port: Option<u16>, address: SocketAddr) -> io::Result<Self> {
        let (family, any) = match address {
            SocketAddr::V4(_) => (AddressFamily::INET, IpAddr::from([0_u8; 4])),
            SocketAddr::V6(_) => (AddressFamily::INET6, IpAddr::from([0_u8; 16])),
        };
        let flags = SocketFlags::NONBLOCK | SocketFlags::CLOEXEC;
        let socket = socket_with(family, SocketType::STREAM, flags, None)?;
        if let Some(port) = port {
            sockopt::set_socket_reuseaddr(&socket, true)?;
            bind(&socket, &SocketAddr::new(any, port))?;
        }
        match connect(&socket, &address) {
            Ok(()) | Err(Errno::INPROGRESS) => {}
            Err(error) => return Err(error.into()),
        }
        let this = Self::new(socket.into(), true)?;
        std::future::poll_fn(|cx| this.registration()?.poll_write_ready(cx).map_ok(drop)).await?;
        match this.socket.take_error()? {
            Some(error) => Err(error),
            None => Ok(this),
        }
    }

    fn new(socket: TcpStream, watches_writes: bool) -> io::Result<Self> {
        Ok(Self {
            registration: Some(register(&socket, watches_writes)?),
            socket,
            watches_writes,
            sent_bytes: 0,
            reader: None,
        })
    }

    #[inline]
    fn registration(&self) -> io::Result<&AsyncFd<RawFd>> {
        self.registration
            .as_ref()
            .ok_or(ErrorKind::NotConnected.into())
    }

    /// Whether all writes together were so small that the kernel did not have to wait for the peer to send them.
    pub(crate) fn is_in_first_window(&self) -> bool {
        self.sent_bytes <= FIRST_WINDOW_BYTES
    }

    /// Whether an idle connection has got data, its end or an error. It can consume a byte, so the caller must then close the connection.
    /// It makes a system call only after an event.
    pub(crate) fn is_stale(&self) -> bool {
        let read = |_: &_| Ok(recv(&self.socket, &mut [0_u8], RecvFlags::empty())?);
        let read = self
            .registration()
            .and_then(|registration| registration.try_io(Interest::READABLE, read));
        !read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }

    /// Calls `read` after each event, until it does not fail with `WouldBlock`.
    #[inline]
    pub(crate) fn poll_read_with<T>(
        &mut self,
        cx: &mut Context<'_>,
        mut read: impl FnMut(&TcpStream, &mut AsyncFdReadyGuard<'_, RawFd>) -> io::Result<T>,
    ) -> Poll<io::Result<T>> {
        while let Poll::Ready(mut event) = self.registration()?.poll_read_ready(cx)? {
            match read(&self.socket, &mut event) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => event.clear_ready(),
                result => return Poll::Ready(result),
            }
        }
        let is_known = |reader: &Waker| reader.will_wake(cx.waker());
        if !self.watches_writes && !self.reader.as_ref().is_some_and(is_known) {
            self.reader = Some(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Calls `write` until it does not fail with `WouldBlock`. It returns the number of bytes.
    #[inline]
    pub(crate) fn poll_write_with(
        &mut self,
        cx: &mut Context<'_>,
        mut write: impl FnMut(&TcpStream) -> io::Result<usize>,
    ) -> Poll<io::Result<usize>> {
        loop {
            let event = match self.watches_writes {
                true => Some(ready!(self.registration()?.poll_write_ready(cx))?),
                // Uses the task's budget, as `poll_write_ready` does, so that a fast client cannot keep the worker.
                false => {
                    ready!(coop::poll_proceed(cx)).made_progress();
                    None
                }
            };
            match (write(&self.socket), event) {
                (Ok(bytes), _) => {
                    let counted = u16::try_from(bytes)
                        .unwrap_or(u16::MAX)
                        .max(WRITE_BYTES_MIN);
                    self.sent_bytes = self.sent_bytes.saturating_add(counted);
                    return Poll::Ready(Ok(bytes));
                }
                (Err(error), _) if error.kind() != ErrorKind::WouldBlock => {
                    return Poll::Ready(Err(error));
                }
                (Err(_), Some(mut event)) => event.clear_ready(),
                (Err(_), None) => self.watch_writes()?,
            }
        }
    }

    /// Sends a part of `slices`.
    #[inline]
    pub(crate) fn poll_send(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
        flags: SendFlags,
    ) -> Poll<io::Result<usize>> {
        let flags = flags | SendFlags::NOSIGNAL;
        self.poll_write_with(cx, |socket| {
            Ok(match &slices[..slices.len().min(SLICES_MAX)] {
                [bytes] => send(socket, bytes, flags)?,
                slices => sendmsg(socket, slices, &mut SendAncillaryBuffer::default(), flags)?,
            })
        })
    }

    /// tokio cannot change the interest of a socket, so this registers it again.
    #[cold]
    fn watch_writes(&mut self) -> io::Result<()> {
        (self.registration, self.watches_writes) = (None, true);
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
        self.registration = Some(register(&self.socket, true)?);
        Ok(())
    }
}

#[expect(
    deprecated,
    reason = "its replacement is unsafe; it is sound because the socket outlives its registration"
)]
fn register(socket: &TcpStream, with_writes: bool) -> io::Result<AsyncFd<RawFd>> {
    let interest = match with_writes {
        true => Interest::READABLE | Interest::WRITABLE,
        false => Interest::READABLE,
    };
    AsyncFd::with_interest(socket.as_raw_fd(), interest)
}

impl Deref for TcpSocket {
    type Target = TcpStream;

    fn deref(&self) -> &TcpStream {
        &self.socket
    }
}

impl AsyncRead for TcpSocket {
    #[inline]
    #[allow(unsafe_code)] // the safe functions of `ReadBuf` would first zero the buffer
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.get_mut().poll_read_with(cx, |socket, event| {
            // SAFETY: `recv` only initializes bytes.
            let room = unsafe { buffer.unfilled_mut() };
            let ((received, rest), _) = recv(socket, room, RecvFlags::empty())?;
            let bytes = received.len();
            // The socket is empty, so the next read needs no system call to find that out.
            if bytes > 0 && !rest.is_empty() {
                event.clear_ready();
            }
            // SAFETY: `recv` has initialized them.
            unsafe { buffer.assume_init(bytes) };
            buffer.advance(bytes);
            Ok(())
        })
    }
}

impl AsyncWrite for TcpSocket {
    #[inline]
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    #[inline]
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().poll_send(cx, slices, SendFlags::empty())
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(match self.socket.shutdown(Shutdown::Write) {
            // The peer has closed the connection first.
            Err(error) if error.kind() == ErrorKind::NotConnected => Ok(()),
            result => result,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::future::poll_fn;
    use std::net::TcpListener;
    use std::rc::Rc;
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::task::{LocalSet, spawn_local};

    use super::*;

    /// The client's end, and ours.
    async fn connected() -> io::Result<(TcpSocket, TcpSocket)> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let client = TcpSocket::connect(listener.local_addr()?).await?;
        let (socket, _) = listener.accept()?;
        socket.set_nonblocking(true)?;
        Ok((client, TcpSocket::accepted(socket)?))
    }

    #[tokio::test]
    async fn only_a_response_that_must_wait_makes_the_runtime_watch_writes() -> io::Result<()> {
        for (bytes, must_wait) in [(1000, false), (32 << 20, true)] {
            let (mut client, mut socket) = connected().await?;
            let (response, mut received) = (vec![1; bytes], Vec::new());
            let writing = async {
                socket.write_all(&response).await?;
                socket.shutdown().await
            };
            tokio::try_join!(writing, client.read_to_end(&mut received))?;
            assert!(received == response);
            assert_eq!(socket.watches_writes, must_wait);
        }
        Ok(())
    }

    #[tokio::test]
    async fn the_first_window_ends_with_many_bytes_or_many_writes() -> io::Result<()> {
        for (bytes, writes) in [(4380, 1), (1, 4)] {
            let (_client, mut socket) = connected().await?;
            for _ in 0..writes {
                socket.write_all(&vec![1; bytes]).await?;
            }
            assert!(socket.is_in_first_window());
            socket.write_all(b"x").await?;
            assert!(!socket.is_in_first_window());
        }
        Ok(())
    }

    /// The task of an HTTP/2 endpoint reads the body of a request, while the task of the client writes the response.
    #[tokio::test]
    async fn another_task_still_reads_after_a_write_had_to_wait() -> io::Result<()> {
        let (mut client, socket) = connected().await?;
        let socket = Rc::new(RefCell::new(socket));
        let shared = Rc::clone(&socket);
        let read = poll_fn(move |cx| {
            Pin::new(&mut *shared.borrow_mut()).poll_read(cx, &mut ReadBuf::new(&mut [0]))
        });
        let test = async {
            let reading = spawn_local(read);
            while socket.borrow().reader.is_none() {
                tokio::task::yield_now().await;
            }
            while !socket.borrow().watches_writes {
                let write = |cx: &mut Context<'_>| {
                    Poll::Ready(Pin::new(&mut *socket.borrow_mut()).poll_write(cx, &[0; 65536]))
                };
                let _ = poll_fn(write).await?;
                tokio::task::yield_now().await;
            }
            client.write_all(b"x").await?;
            tokio::time::timeout(Duration::from_secs(60), reading).await??
        };
        LocalSet::new().run_until(test).await
    }

    #[tokio::test]
    async fn a_chosen_port_can_be_used_again_right_after_its_close() -> io::Result<()> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let mut port = 0;
        for _ in 0..3 {
            let mut near = TcpSocket::connect_from(Some(port), listener.local_addr()?).await?;
            let (mut far, peer) = listener.accept().await?;
            assert!(port == 0 || port == peer.port());
            port = peer.port();
            // The side that ends first keeps the port.
            near.shutdown().await?;
            assert_eq!(far.read(&mut [0]).await?, 0);
            drop(far);
            assert_eq!(near.read(&mut [0]).await?, 0);
        }
        Ok(())
    }

    #[tokio::test]
    async fn a_closed_port_refuses_the_connection() -> io::Result<()> {
        // Bound, so that no other test gets the port.
        let closed = tokio::net::TcpSocket::new_v4()?;
        closed.bind(([127, 0, 0, 1], 0).into())?;
        let error = TcpSocket::connect(closed.local_addr()?).await.err();
        assert_eq!(
            error.map(|of| of.kind()),
            Some(ErrorKind::ConnectionRefused)
        );
        Ok(())
    }
}
