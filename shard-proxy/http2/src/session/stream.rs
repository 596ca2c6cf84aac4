//! The state of the streams of a connection (RFC 9113 section 5.1).

use std::collections::VecDeque;
use std::ops::{Index, IndexMut};
use std::task::Waker;
use std::time::Duration;

use bytes::Bytes;
use http::HeaderMap;

use crate::error::{Error, Reason};
use crate::inbox::Inbox;
use crate::message::Head;

/// The window of a stream that has received much.
#[derive(Debug)]
pub(super) struct Growth {
    pub(super) extra_bytes: u32,
    /// The part of them that the next updates withhold.
    pub(super) surplus_bytes: u32,
    /// The start of the current measurement, and the bytes that were forwarded since.
    pub(super) since: Duration,
    pub(super) forwarded_bytes: u32,
}

/// A connection without streams keeps room for this many.
const KEPT_SLOTS_MAX: usize = 16;

/// The place of a stream. It is valid while the stream is open, or has a handle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Slot(u32);

/// What the peer sends next.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Receiving {
    /// The head of a response.
    #[default]
    Head,
    Body,
    Ended,
}

/// What follows the data in the outbox.
#[derive(Debug, Default)]
pub(super) enum Sending {
    /// More data, which the sender does not have yet.
    #[default]
    Open,
    End,
    Trailers(Box<HeaderMap>),
    /// RST_STREAM, because the source of the body has failed.
    Reset(Reason),
    /// Nothing: the last frame is in the output.
    Ended,
}

#[derive(Debug, Default)]
pub(super) struct Stream {
    pub(super) id: u32,
    /// Whether it counts for the limit of streams.
    pub(super) is_open: bool,
    pub(super) failure: Option<Error>,

    pub(super) has_receiver: bool,
    pub(super) reader: Option<Waker>,
    pub(super) receiving: Receiving,
    pub(super) is_head_request: bool,
    /// Interim heads and the final one, until they are read.
    pub(super) heads: VecDeque<Head>,
    pub(super) inbox: Inbox,
    pub(super) trailers: Option<Box<HeaderMap>>,
    /// Bytes that `content-length` still announces.
    pub(super) missing_bytes: Option<u64>,
    pub(super) receive_window: u32,
    pub(super) unreturned_bytes: u32,
    pub(super) growth: Option<Box<Growth>>,

    pub(super) has_sender: bool,
    pub(super) writer: Option<Waker>,
    pub(super) sending: Sending,
    /// The rest of one piece, which waits for a window or for the socket.
    pub(super) outbox: Bytes,
    pub(super) has_lost_data: bool,
    /// SETTINGS can make it negative.
    pub(super) send_window: i64,
    /// Whether it is in the queue of the session.
    pub(super) is_queued: bool,
}

impl Stream {
    pub(super) fn wake_reader(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }

    pub(super) fn wake_writer(&mut self) {
        if let Some(writer) = self.writer.take() {
            writer.wake();
        }
    }
}

/// Stores the waker of a task, unless it is there.
#[inline]
pub(super) fn register(place: &mut Option<Waker>, waker: &Waker) {
    match place {
        Some(known) => known.clone_from(waker),
        None => *place = Some(waker.clone()),
    }
}

/// The streams of a connection.
#[derive(Debug, Default)]
pub(super) struct StreamTable {
    all: Vec<Stream>,
    free: Vec<Slot>,
    /// Sorted, because identifiers only grow.
    open: VecDeque<(u32, Slot)>,
}

impl StreamTable {
    /// Adds an open stream whose identifier is the highest so far.
    #[inline]
    pub(super) fn insert(&mut self, stream: Stream) -> Slot {
        let id = stream.id;
        let slot = match self.free.pop() {
            Some(slot) => {
                self[slot] = stream;
                slot
            }
            None => {
                self.all.push(stream);
                Slot(self.all.len() as u32 - 1)
            }
        };
        self.open.push_back((id, slot));
        slot
    }

    #[inline]
    pub(super) fn find_open(&self, id: u32) -> Option<Slot> {
        self.position(id).map(|at| self.open[at].1)
    }

    pub(super) fn open_count(&self) -> usize {
        self.open.len()
    }

    /// The open stream with the highest identifier.
    pub(super) fn last_open(&self) -> Option<Slot> {
        self.open.back().map(|(_, slot)| *slot)
    }

    pub(super) fn all_open(&self) -> Vec<Slot> {
        self.open.iter().map(|(_, slot)| *slot).collect()
    }

    pub(super) fn close(&mut self, slot: Slot) {
        self[slot].is_open = false;
        if let Some(at) = self.position(self[slot].id) {
            self.open.remove(at);
        }
        self.free_if_unused(slot);
    }

    /// Frees a closed stream, unless it has a handle.
    pub(super) fn free_if_unused(&mut self, slot: Slot) {
        if self[slot].has_sender || self[slot].has_receiver {
            return;
        }
        self.free.push(slot);
        if self.free.len() == self.all.len() && self.all.len() > KEPT_SLOTS_MAX {
            *self = Self::default();
        }
    }

    #[inline]
    fn position(&self, id: u32) -> Option<usize> {
        self.open.binary_search_by_key(&id, |(id, _)| *id).ok()
    }
}

impl Index<Slot> for StreamTable {
    type Output = Stream;

    fn index(&self, slot: Slot) -> &Stream {
        &self.all[slot.0 as usize]
    }
}

impl IndexMut<Slot> for StreamTable {
    fn index_mut(&mut self, slot: Slot) -> &mut Stream {
        &mut self.all[slot.0 as usize]
    }
}
