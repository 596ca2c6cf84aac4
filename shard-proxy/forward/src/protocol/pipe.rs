//! Moves bytes from socket to socket with `splice`, so that this process does not copy them.

use std::cell::{Cell, RefCell};
use std::io;
use std::os::fd::OwnedFd;
use std::task::{Context, Poll, ready};

use rustix::io::{Errno, read, write};
use rustix::pipe::{PipeFlags, SpliceFlags, pipe_with, splice};

use crate::protocol::tcp_socket::TcpSocket;

/// Maximum content of a pipe, bytes. The kernel keeps it in memory.
const PIPE_BYTES: usize = 64 * 1024;
/// Maximum number of pipes of a worker. Beyond that, callers copy.
const PIPES_MAX: usize = 256;
/// Empty pipes that a worker keeps. Opening and closing one costs more than copying a short body.
const FREE_MAX: usize = 16;

thread_local! {
    static OPEN: Cell<usize> = const { Cell::new(0) };
    static FREE: RefCell<Vec<Pipe>> = const { RefCell::new(Vec::new()) };
}

/// A pipe between two sockets.
#[derive(Debug)]
pub(crate) struct Pipe {
    reader: OwnedFd,
    writer: OwnedFd,
    length: usize,
}

impl Pipe {
    /// An empty pipe. `None` if there are too many.
    pub(crate) fn acquire() -> Option<Self> {
        FREE.with_borrow_mut(Vec::pop).or_else(Self::open)
    }

    /// Keeps the pipe for another body. One with content is closed, so that no other client gets those bytes.
    pub(crate) fn release(self) {
        FREE.with_borrow_mut(|free| {
            if self.is_empty() && free.len() < FREE_MAX {
                free.push(self);
            }
        });
    }

    fn open() -> Option<Self> {
        if OPEN.get() >= PIPES_MAX {
            return None;
        }
        let (reader, writer) = pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK).ok()?;
        OPEN.set(OPEN.get() + 1);
        Some(Self {
            reader,
            writer,
            length: 0,
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// Receives at most `max` bytes, or 0 at the end of the stream. The pipe must be empty: the kernel does not tell a full pipe from a
    /// socket without data.
    pub(crate) fn poll_fill(
        &mut self,
        cx: &mut Context<'_>,
        from: &mut TcpSocket,
        max: u64,
    ) -> Poll<io::Result<usize>> {
        debug_assert!(self.is_empty());
        let max = usize::try_from(max).map_or(PIPE_BYTES, |max| max.min(PIPE_BYTES));
        self.length = ready!(from.poll_read_with(cx, |from, _| {
            match splice(from, None, &self.writer, None, max, FLAGS) {
                // It also stops at urgent data, which only a read passes.
                Ok(0) | Err(Errno::AGAIN) => {
                    let mut bytes = [0; 256];
                    let count = read(from, &mut bytes[..max.min(256)])?;
                    Ok(write(&self.writer, &bytes[..count])?)
                }
                moved => Ok(moved?),
            }
        }))?;
        Poll::Ready(Ok(self.length))
    }

    /// Sends a part of the content, which must not be empty.
    pub(crate) fn poll_drain(
        &mut self,
        cx: &mut Context<'_>,
        to: &mut TcpSocket,
    ) -> Poll<io::Result<usize>> {
        let moved = ready!(to.poll_write_with(cx, |to| {
            Ok(splice(&self.reader, None, to, None, self.length, FLAGS)?)
        }))?;
        self.length -= moved;
        Poll::Ready(Ok(moved))
    }
}

const FLAGS: SpliceFlags = SpliceFlags::MOVE.union(SpliceFlags::NONBLOCK);

impl Drop for Pipe {
    fn drop(&mut self) {
        OPEN.set(OPEN.get() - 1);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn only_a_few_empty_pipes_stay_open() {
        let mut used = Pipe::acquire().unwrap();
        used.length = rustix::io::write(&used.writer, b"secret").unwrap();
        used.release();
        assert_eq!(OPEN.get(), 0);
        let all = Vec::from_iter(std::iter::from_fn(Pipe::acquire));
        assert_eq!(all.len(), PIPES_MAX);
        all.into_iter().for_each(Pipe::release);
        let _again = Pipe::acquire().unwrap();
        assert_eq!(OPEN.get(), FREE_MAX);
    }
}
