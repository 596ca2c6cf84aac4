//! Outgoing messages to a peer: a bounded queue, and a slot for one snapshot.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// Longest queue in messages. Further messages are dropped; Raft sends them again if they are still needed.
pub(crate) const MESSAGES_MAX: usize = 1024;
/// Largest total size of the queued messages in bytes. Further messages are dropped.
pub(crate) const BYTES_MAX: usize = 16 * 1024 * 1024;
/// Largest message in bytes, except for snapshots. Raft limits its append messages to 1 MiB, and no entry is larger.
pub(crate) const MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Messages in the order in which they were sent. Has one consumer.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    state: Mutex<State>,
    pushed: Notify,
}

#[derive(Debug, Default)]
struct State {
    messages: VecDeque<Bytes>,
    bytes: usize,
}

impl Queue {
    /// Adds a message. Returns false if the queue is full.
    pub(crate) fn push(&self, message: Bytes) -> bool {
        {
            let mut state = self.state.lock();
            let bytes = state.bytes + message.len();
            if state.messages.len() >= MESSAGES_MAX || bytes > BYTES_MAX {
                return false;
            }
            state.bytes = bytes;
            state.messages.push_back(message);
        }
        self.pushed.notify_one();
        true
    }

    /// Waits for the next message.
    ///
    /// Cancel safety: no message is lost.
    pub(crate) async fn pop(&self) -> Bytes {
        loop {
            let pushed = self.pushed.notified();
            if let Some(message) = self.try_pop() {
                return message;
            }
            pushed.await;
        }
    }

    fn try_pop(&self) -> Option<Bytes> {
        let mut state = self.state.lock();
        let message = state.messages.pop_front()?;
        state.bytes -= message.len();
        Some(message)
    }

    /// Drops all messages and returns their number.
    pub(crate) fn clear(&self) -> usize {
        std::mem::take(&mut *self.state.lock()).messages.len()
    }

    /// Returns the number of messages and their total size in bytes.
    pub(crate) fn size(&self) -> (usize, usize) {
        let state = self.state.lock();
        (state.messages.len(), state.bytes)
    }
}

/// Holds at most one message; a newer one replaces it. Has one consumer.
#[derive(Debug, Default)]
pub(crate) struct Slot {
    message: Mutex<Option<Bytes>>,
    replaced: Notify,
}

impl Slot {
    pub(crate) fn replace(&self, message: Bytes) {
        *self.message.lock() = Some(message);
        self.replaced.notify_one();
    }

    /// Waits for a message and removes it.
    ///
    /// Cancel safety: no message is lost.
    pub(crate) async fn take(&self) -> Bytes {
        loop {
            let replaced = self.replaced.notified();
            if let Some(message) = self.message.lock().take() {
                return message;
            }
            replaced.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_rejects_messages_until_one_is_removed() {
        let queue = Queue::default();
        for _ in 0..MESSAGES_MAX {
            assert!(queue.push(Bytes::from_static(b"m")));
        }
        assert!(!queue.push(Bytes::from_static(b"m")));
        assert_eq!(queue.clear(), MESSAGES_MAX);
        let large = Bytes::from(vec![0; MESSAGE_BYTES_MAX]);
        let capacity = BYTES_MAX / MESSAGE_BYTES_MAX;
        for _ in 0..capacity {
            assert!(queue.push(large.clone()));
        }
        assert!(!queue.push(Bytes::from_static(b"m")));
        assert_eq!(queue.size(), (capacity, BYTES_MAX));
        assert_eq!(queue.try_pop(), Some(large));
        assert!(queue.push(Bytes::from_static(b"m")));
    }
}
