//! Takes connections from the kernel's queue of a listening socket.

use std::io;
use std::net::{SocketAddr, TcpListener};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::{SocketFlags, acceptfrom_with};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::protocol::tcp_socket::TcpSocket;

/// A listening socket.
///
/// tokio's listener accepts until the call fails, and Linux creates and destroys a socket for that last call. Asking `poll` instead
/// saves 4% of the CPU for a connection with one request.
pub(crate) struct Acceptor(AsyncFd<TcpListener>);

impl Acceptor {
    /// `listener` must be non-blocking.
    #[expect(
        deprecated,
        reason = "its replacement is unsafe; it is sound for a type that owns its descriptor"
    )]
    pub(crate) fn new(listener: TcpListener) -> io::Result<Self> {
        AsyncFd::with_interest(listener, Interest::READABLE).map(Self)
    }

    pub(crate) fn listener(&self) -> &TcpListener {
        self.0.get_ref()
    }

    /// Waits for the next connection. Cancel safe.
    pub(crate) async fn accept(&self) -> io::Result<(TcpSocket, SocketAddr)> {
        loop {
            // Unlike `readable`, this uses the task's budget, so a flood of connections cannot keep the worker.
            let mut readiness = std::future::poll_fn(|cx| self.0.poll_read_ready(cx)).await?;
            let result = match readiness.try_io(|_| self.accept_queued()) {
                Ok(result) => result,
                Err(_would_block) => continue,
            };
            if self.is_queue_empty() {
                readiness.clear_ready();
            }
            return result;
        }
    }

    /// Fails with `WouldBlock` if no connection is queued.
    pub(crate) fn accept_queued(&self) -> io::Result<(TcpSocket, SocketAddr)> {
        let flags = SocketFlags::NONBLOCK | SocketFlags::CLOEXEC;
        let (socket, peer) = acceptfrom_with(self.listener(), flags)?;
        let peer = peer.ok_or(io::ErrorKind::ConnectionAborted)?.try_into()?;
        Ok((TcpSocket::accepted(socket.into())?, peer))
    }

    fn is_queue_empty(&self) -> bool {
        let mut sockets = [PollFd::new(self.listener(), PollFlags::IN)];
        poll(&mut sockets, Some(&Timespec::default())) == Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn each_burst_is_accepted_whole() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let acceptor = Acceptor::new(listener)?;
        for burst in [1, 20, 1, 2] {
            let connect = |_| std::net::TcpStream::connect(address);
            let clients = (0..burst).map(connect).collect::<io::Result<Vec<_>>>()?;
            let mut peers = BTreeSet::new();
            for _ in 0..burst {
                let accepting = tokio::time::timeout(Duration::from_secs(60), acceptor.accept());
                peers.insert(accepting.await??.1);
            }
            let expected = clients.iter().map(std::net::TcpStream::local_addr);
            assert_eq!(peers, expected.collect::<io::Result<_>>()?);
        }
        Ok(())
    }
}
