//! Limits the data that waits in an HTTP/2 connection whose client does not read.
//!
//! While the client's windows are open, the bodies of all streams are read, whether the socket accepts data or not. So a client
//! that opens its windows and never reads would fill a buffer for each stream. Here, bodies wait while [`UNREAD_MAX`] bytes are not
//! written. Data for a closed window does not count, because it does not keep the socket from accepting other data.

use std::cell::Cell;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use super::{PACE_BYTES_PER_SEC, Stream, Streams};

/// Bytes of all streams of a connection that can wait for the socket. One piece of each stream can exceed it, at most 64 KiB.
const UNREAD_MAX: u64 = 16 * 1024;

/// A smaller piece counts as this many bytes, so that a body of tiny pieces also gives way to the others.
const PIECE_BYTES_MIN: u64 = 256;

/// What bodies returned and the socket has not accepted yet.
#[derive(Debug, Default)]
pub(super) struct Unread {
    /// Bytes since everything was written.
    bytes: Cell<u64>,
    /// Time of the first of them.
    since: Cell<Option<Instant>>,
    /// Whether the last operation on the socket wrote everything.
    written: Cell<bool>,
    /// Number of pieces so far.
    pieces: Cell<u64>,
    /// Whether a body waits.
    parked: Cell<bool>,
}

impl Unread {
    fn settle(&self) {
        if self.written.replace(false) {
            self.bytes.set(0);
            self.since.set(None);
        }
    }

    /// When the connection must end unless everything is written.
    pub(super) fn due(&self, limit: Duration) -> Option<Instant> {
        if self.written.get() {
            return None;
        }
        let pace = Duration::from_secs(self.bytes.get() / PACE_BYTES_PER_SEC);
        Some(self.since.get()? + limit + pace)
    }
}

impl Streams {
    /// The socket did not accept all data.
    pub(crate) fn blocked(&self) {
        // What was written before does not wait.
        self.unread.settle();
    }

    /// The socket accepted all data that can be sent. Wakes the bodies that wait, the one first that waits longest for its turn.
    #[inline]
    pub(crate) fn flushed(&self) {
        self.unread.written.set(true);
        if self.unread.parked.replace(false) {
            self.wake_parked();
        }
    }

    #[inline(never)]
    fn wake_parked(&self) {
        let open = self.open.borrow();
        let parked = |stream: &_| {
            let stream: &Stream = stream;
            Some((stream.turn.get(), stream.parked.take()?))
        };
        let mut parked: Vec<(u64, Waker)> = open.iter().filter_map(|one| parked(one)).collect();
        drop(open);
        parked.sort_by_key(|(turn, _)| *turn);
        for (_, waker) in parked {
            waker.wake();
        }
    }
}

impl Stream {
    /// Ready when the body may return another piece.
    pub(crate) fn poll_room(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.unread.settle();
        if self.unread.bytes.get() < UNREAD_MAX {
            return Poll::Ready(());
        }
        self.unread.parked.set(true);
        self.parked.replace(Some(cx.waker().clone()));
        self.waits_for_others();
        // The data may wait for a closed window only. Then the next flush succeeds at once; this makes the connection flush.
        self.check.notify_one();
        Poll::Pending
    }

    pub(super) fn add_unread(&self, bytes: u64, now: Instant) {
        let unread = &self.unread;
        unread.settle();
        unread
            .bytes
            .set(unread.bytes.get() + bytes.max(PIECE_BYTES_MIN));
        if unread.since.get().is_none() {
            unread.since.set(Some(now));
        }
        unread.pieces.set(unread.pieces.get() + 1);
        self.turn.set(unread.pieces.get());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::Wake;

    use super::*;

    /// Remembers when it was woken, as a number in a common order.
    struct Order(Arc<AtomicUsize>, AtomicUsize);

    impl Wake for Order {
        fn wake(self: Arc<Self>) {
            let order = self.0.fetch_add(1, Ordering::SeqCst) + 1;
            self.1.store(order, Ordering::SeqCst);
        }
    }

    #[test]
    fn bodies_wait_for_the_socket_and_take_turns() {
        let streams = Streams::new();
        let open: Vec<_> = (0..3).map(|_| streams.begin()).collect();
        let order = Arc::new(AtomicUsize::new(0));
        let wakers = [0; 3].map(|_| Arc::new(Order(Arc::clone(&order), AtomicUsize::new(0))));
        let poll = |index: usize| {
            let waker = Waker::from(Arc::clone(&wakers[index]));
            let stream = open[index].stream();
            stream.poll_room(&mut Context::from_waker(&waker))
        };
        streams.flushed();
        for index in [1, 0] {
            assert!(poll(index).is_ready());
            open[index].stream().body_returned(UNREAD_MAX / 2);
        }
        streams.blocked();
        assert!((0..3).all(|index| poll(index).is_pending()));
        let limit = Duration::from_secs(60);
        assert!(streams.unread.due(limit).is_some());
        streams.flushed();
        assert!(streams.unread.due(limit).is_none());
        // Another write that blocks a moment begins a new wait.
        streams.blocked();
        assert!(streams.unread.due(Duration::ZERO).is_none());
        streams.flushed();
        // The third had no turn yet, the first had the last one.
        let woken = wakers.map(|waker| waker.1.load(Ordering::SeqCst));
        assert_eq!(woken, [3, 2, 1]);
    }
}
