//! Returns forwarded bytes to the peer's windows, and lets the window of a stream grow with the link.
//!
//! A window limits a stream if the peer uses all of it within a few round trips. The round trip is that of the first SETTINGS, because
//! that of TCP ends at a load balancer.

use std::fmt;
use std::time::Duration;

use bytes::BytesMut;

use super::Session;
use super::stream::{Growth, Receiving, Slot};
use crate::frame;

/// Bytes that a peer can send on a new stream before they are forwarded.
pub(super) const STREAM_WINDOW_BYTES: u32 = 256 * 1024;
/// What the windows of all streams of a connection can have in addition.
pub(super) const EXTRA_BYTES_MAX: u32 = 16 * 1024 * 1024;
/// It permits 800 Mbit/s at 80 ms.
const GROWN_BYTES_MAX: u32 = 8 * 1024 * 1024;
const GROWTH_FACTOR: u32 = 4;
/// Forwarded bytes are returned to a window when there are this many.
pub(super) const WINDOW_UPDATE_BYTES_MIN: u32 = STREAM_WINDOW_BYTES / 2;
/// Below it, the first window permits 1 Gbit/s.
const ROUND_TRIP_MIN: Duration = Duration::from_millis(2);
/// A stream that uses its window within this many round trips gets a larger one. A peer that waits for updates can need two, because the
/// last part of a window stays below [`WINDOW_UPDATE_BYTES_MIN`].
const FAST_ROUND_TRIPS: u32 = 3;
/// A stream that needs more round trips for its window gives half of it back.
const SLOW_ROUND_TRIPS: u32 = 16;

/// Where a connection gets its buffers, and the bytes for windows above their first size.
pub trait Memory: fmt::Debug {
    /// Returns whether the connection gets these further bytes.
    fn reserve(&mut self, bytes: usize) -> bool;
    /// The connection no longer needs these bytes.
    fn release(&mut self, bytes: usize);
    /// An empty buffer for the output.
    fn take_buffer(&self) -> BytesMut {
        BytesMut::new()
    }
    /// The output is empty again.
    fn return_buffer(&self, _buffer: BytesMut) {}
}

impl Session {
    /// Returns bytes that are forwarded or dropped to the window of the connection.
    pub(super) fn return_to_connection(&mut self, bytes: usize) {
        self.unreturned_bytes += bytes as u32;
        if self.unreturned_bytes >= WINDOW_UPDATE_BYTES_MIN {
            let increment = std::mem::take(&mut self.unreturned_bytes);
            self.receive_window += increment;
            self.write(frame::WINDOW_UPDATE, 0, 0, &increment.to_be_bytes());
        }
    }

    /// Returns bytes to the windows of a stream and of the connection.
    #[inline]
    pub(super) fn return_to_stream(&mut self, slot: Slot, bytes: usize) {
        self.return_to_connection(bytes);
        let stream = &mut self.streams[slot];
        if !stream.is_open || stream.receiving == Receiving::Ended {
            return;
        }
        stream.unreturned_bytes += bytes as u32;
        if stream.unreturned_bytes >= WINDOW_UPDATE_BYTES_MIN {
            self.update_window(slot);
        }
    }

    #[inline(never)]
    fn update_window(&mut self, slot: Slot) {
        let forwarded = std::mem::take(&mut self.streams[slot].unreturned_bytes);
        let increment = match self.round_trip.filter(|time| *time >= ROUND_TRIP_MIN) {
            Some(round_trip) => self.resize_window(slot, forwarded, round_trip),
            None => forwarded,
        };
        let stream = &mut self.streams[slot];
        stream.receive_window += increment;
        if increment > 0 {
            let id = stream.id;
            self.write(frame::WINDOW_UPDATE, 0, id, &increment.to_be_bytes());
        }
    }

    /// Returns the increment for the peer.
    fn resize_window(&mut self, slot: Slot, forwarded: u32, round_trip: Duration) -> u32 {
        let Some(growth) = &mut self.streams[slot].growth else {
            self.streams[slot].growth = Some(Box::new(Growth {
                extra_bytes: 0,
                surplus_bytes: 0,
                since: self.age,
                forwarded_bytes: 0,
            }));
            return forwarded;
        };
        let withheld = growth.surplus_bytes.min(forwarded);
        growth.surplus_bytes -= withheld;
        growth.extra_bytes -= withheld;
        self.extra_bytes -= withheld;
        if withheld > 0 {
            self.memory.release(withheld as usize);
        }
        let (window, mut added) = (STREAM_WINDOW_BYTES + growth.extra_bytes, 0);
        growth.forwarded_bytes += forwarded;
        if growth.forwarded_bytes >= window {
            let took = self.age - std::mem::replace(&mut growth.since, self.age);
            growth.forwarded_bytes = 0;
            if took < FAST_ROUND_TRIPS * round_trip {
                let wanted = (GROWTH_FACTOR * window).min(GROWN_BYTES_MAX) - window;
                let wanted = wanted.min(EXTRA_BYTES_MAX - self.extra_bytes);
                let mut sizes = [wanted, wanted / GROWTH_FACTOR].into_iter();
                added = sizes
                    .find(|bytes| self.memory.reserve(*bytes as usize))
                    .unwrap_or(0);
            } else if took > SLOW_ROUND_TRIPS * round_trip {
                growth.surplus_bytes = growth.extra_bytes.min(window / 2);
            }
        }
        growth.extra_bytes += added;
        self.extra_bytes += added;
        forwarded - withheld + added
    }

    /// Gives back the memory of a stream that holds no more data.
    #[cold]
    pub(super) fn release_window(&mut self, growth: &Growth) {
        self.extra_bytes -= growth.extra_bytes;
        self.memory.release(growth.extra_bytes as usize);
    }
}
