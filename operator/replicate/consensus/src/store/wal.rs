//! The write-ahead log: frames in segment files of fixed size.

use std::hash::{BuildHasher, Hasher};

use super::disk::Disk;
use super::error::StoreError;
use super::frame::{self, Batch};
use super::header::{self, HEADER_BYTES, Identity, SEGMENT};
use super::names;
use super::segment_threads::{NEXT_SEGMENT, SegmentThreads};

/// Size of a segment. A larger frame gets a segment of its own size.
pub(super) const SEGMENT_BYTES: u64 = if cfg!(test) {
    64 * 1024
} else {
    8 * 1024 * 1024
};
/// Space in each segment that reservations cannot use, so that votes and new terms can be written when the disk is
/// full.
const SPARE_BYTES: u64 = if cfg!(test) { 4 * 1024 } else { 64 * 1024 };

#[derive(Debug)]
struct Segment {
    name: String,
    /// Highest log index in the segment.
    last_index: u64,
    bytes: u64,
}

/// A write-ahead log with a single writer. At most the last frame is not durable.
pub struct Wal {
    disk: Box<dyn Disk>,
    identity: Identity,
    segments: Vec<Segment>,
    threads: SegmentThreads,
    /// Position of the next frame in the last segment.
    offset: u64,
    next_sequence: u64,
    /// First frame of each new segment.
    preamble: Batch,
    reserved: u64,
    dirty: bool,
    failed: bool,
}

/// Result of reading the frames of a segment.
struct Frames {
    last_start: usize,
    end: usize,
    last_index: u64,
}

impl Wal {
    /// Reads the log on `disk` and opens it for appending. Calls `visit` with the type and the body of each record.
    /// `visit` returns the log index of the record (0 if it has none), or `None` if the record is invalid.
    ///
    /// A torn last frame was never acknowledged, and is discarded. An intact last frame may not be durable yet, if the
    /// process died before its sync. It is therefore written and synced again before the caller can act on it.
    ///
    /// # Errors
    /// [`StoreError`] if the log is unreadable, damaged, or was written by another node or version.
    pub fn open(
        disk: Box<dyn Disk>,
        node: u64,
        mut visit: impl FnMut(u8, &[u8]) -> Option<u64>,
    ) -> Result<Self, StoreError> {
        let sequences = names::list_numbers(disk.as_ref(), names::LOG)?;
        let mut wal = Self {
            disk,
            identity: Identity {
                node,
                log_id: random_log_id(),
            },
            segments: Vec::new(),
            threads: SegmentThreads::default(),
            offset: 0,
            next_sequence: 1,
            preamble: Batch::default(),
            reserved: 0,
            dirty: false,
            failed: false,
        };
        for (position, sequence) in sequences.iter().enumerate() {
            let is_last = position + 1 == sequences.len();
            wal.read_segment(*sequence, is_last, &mut visit)?;
        }
        Ok(wal)
    }

    fn read_segment(
        &mut self,
        sequence: u64,
        is_last: bool,
        visit: &mut impl FnMut(u8, &[u8]) -> Option<u64>,
    ) -> Result<(), StoreError> {
        let name = names::LOG.file_name(sequence);
        let bytes = self
            .disk
            .read(&name)
            .map_err(StoreError::io(format!("read {name}")))?;
        self.check_header(&name, &bytes, sequence)?;
        // Otherwise, the frames that were cut off would count as never written.
        if (bytes.len() as u64) < SEGMENT_BYTES {
            return Err(StoreError::damaged(
                &name,
                bytes.len(),
                "the file is truncated",
            ));
        }
        let frames = self.read_frames(&name, &bytes, visit)?;
        // The last intact frame is followed by zeros, or by one frame that was never synced.
        let rest = &bytes[frames.end..];
        let torn = rest
            .chunks(4096)
            .any(|chunk| *chunk != [0; 4096][..chunk.len()]);
        if torn && (!is_last || self.contains_later_frame(rest)) {
            return Err(StoreError::damaged(
                &name,
                frames.end,
                "a damaged frame is followed by intact ones",
            ));
        }
        if torn {
            tracing::warn!(
                file = name,
                offset = frames.end,
                "torn last frame discarded; it was never acknowledged"
            );
        }
        if is_last {
            let mut tail = bytes[frames.last_start..frames.end].to_vec();
            if torn {
                tail.resize(bytes.len() - frames.last_start, 0);
            }
            self.disk
                .write_at(&name, frames.last_start as u64, &tail)
                .and_then(|()| self.disk.sync(&name))
                .and_then(|()| self.disk.sync_folder())
                .map_err(StoreError::io(format!("sync the end of {name}")))?;
        }
        self.offset = frames.end as u64;
        self.segments.push(Segment {
            name,
            last_index: frames.last_index,
            bytes: bytes.len() as u64,
        });
        Ok(())
    }

    /// Checks that the segment belongs to this log and follows the previous segment.
    fn check_header(&mut self, name: &str, bytes: &[u8], sequence: u64) -> Result<(), StoreError> {
        let (identity, first) = header::decode(SEGMENT, name, bytes)?;
        if self.segments.is_empty() {
            self.identity.log_id = identity.log_id;
            self.next_sequence = first;
        }
        header::check_identity(name, identity, self.identity)?;
        if first != sequence || first != self.next_sequence {
            return Err(StoreError::damaged(
                name,
                0,
                "it does not follow the previous segment; one is missing",
            ));
        }
        Ok(())
    }

    fn read_frames(
        &mut self,
        name: &str,
        bytes: &[u8],
        visit: &mut impl FnMut(u8, &[u8]) -> Option<u64>,
    ) -> Result<Frames, StoreError> {
        let mut frames = Frames {
            last_start: HEADER_BYTES,
            end: HEADER_BYTES,
            last_index: 0,
        };
        while let Some(frame) =
            frame::decode(&bytes[frames.end..], self.identity.log_id, |sequence| {
                sequence == self.next_sequence
            })
        {
            let invalid = || {
                StoreError::damaged(
                    name,
                    frames.end,
                    "a frame is intact, but its records are invalid",
                )
            };
            for (kind, body) in frame.records().ok_or_else(invalid)? {
                let index = visit(kind, body).ok_or_else(invalid)?;
                frames.last_index = frames.last_index.max(index);
            }
            self.next_sequence += 1;
            frames.last_start = frames.end;
            frames.end += frame.bytes;
        }
        Ok(frames)
    }

    /// Returns whether `bytes` contain an intact frame with a later sequence number, at any position.
    fn contains_later_frame(&self, bytes: &[u8]) -> bool {
        let later = self.next_sequence..self.next_sequence + bytes.len() as u64;
        let is_later = |sequence| later.contains(&sequence);
        (1..bytes.len())
            .any(|at| frame::decode(&bytes[at..], self.identity.log_id, is_later).is_some())
    }

    /// Sets the first frame of each new segment. It must contain everything from older segments that is still needed
    /// after [`Wal::remove_through`] removes them.
    pub fn set_preamble(&mut self, batch: Batch) {
        self.preamble = batch;
    }

    /// Reserves space for `bytes` more, in addition to earlier reservations. An append releases as much as it writes,
    /// and [`Wal::release`] releases the rest.
    ///
    /// # Errors
    /// If a new segment cannot be created (disk full). The log is unchanged, and the caller can retry.
    pub fn reserve(&mut self, bytes: u64) -> Result<(), StoreError> {
        self.ensure_space(self.reserved + bytes + SPARE_BYTES)?;
        self.reserved += bytes;
        Ok(())
    }

    /// Releases all reservations.
    pub fn release(&mut self) {
        self.reserved = 0;
    }

    /// Writes `batch` as one frame, after syncing all earlier ones. It is durable after [`Wal::sync`]. `last_index` is
    /// the highest log index in the batch (0 if it has none).
    ///
    /// # Errors
    /// A failed write closes the log: every later call returns [`StoreError::Failed`].
    pub fn append(&mut self, mut batch: Batch, last_index: u64) -> Result<(), StoreError> {
        self.sync()?;
        self.ensure_space(batch.bytes())?;
        let Some(segment) = self.segments.last_mut() else {
            return Err(StoreError::Failed);
        };
        let bytes = batch.seal(self.identity.log_id, self.next_sequence);
        if let Err(source) = self.disk.write_at(&segment.name, self.offset, bytes) {
            self.failed = true;
            return Err(StoreError::Io {
                operation: format!("append to {}", segment.name),
                source,
            });
        }
        segment.last_index = segment.last_index.max(last_index);
        self.offset += batch.bytes();
        self.next_sequence += 1;
        self.reserved = self.reserved.saturating_sub(batch.bytes());
        self.dirty = true;
        // Not at once, because a small installation may never need another segment.
        if self.offset >= SEGMENT_BYTES / 2 {
            self.threads.prepare_next(self.disk.as_ref(), SEGMENT_BYTES);
        }
        Ok(())
    }

    /// Makes all appended frames durable. Does nothing if they already are.
    ///
    /// # Errors
    /// A failed sync closes the log. The kernel may have dropped the dirty pages, so a retry could report data as
    /// durable that is not on disk.
    pub fn sync(&mut self) -> Result<(), StoreError> {
        if self.failed {
            return Err(StoreError::Failed);
        }
        let Some(segment) = self.segments.last().filter(|_| self.dirty) else {
            return Ok(());
        };
        if let Err(source) = self.disk.sync(&segment.name) {
            self.failed = true;
            return Err(StoreError::Io {
                operation: format!("sync {}", segment.name),
                source,
            });
        }
        self.dirty = false;
        Ok(())
    }

    /// Removes the oldest segments, as long as they contain no index above `index`. Never removes the last segment.
    ///
    /// # Errors
    /// If a file cannot be removed. It remains part of the log.
    pub fn remove_through(&mut self, index: u64) -> Result<(), StoreError> {
        let mut removed = Vec::new();
        while self.segments.len() > 1 && self.segments[0].last_index <= index {
            let name = &self.segments[0].name;
            removed.extend(self.disk.hold_open(name));
            self.disk
                .remove(name)
                .map_err(StoreError::io(format!("remove old segment {name}")))?;
            self.segments.remove(0);
        }
        self.threads.free(removed);
        Ok(())
    }

    /// Returns when only the current segments need space.
    pub(super) fn free_unused_space(&mut self) {
        self.threads.free_now(self.disk.as_mut());
    }

    /// Returns the size of all segments.
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    /// Returns the owner of the log.
    pub fn identity(&self) -> Identity {
        self.identity
    }

    pub(super) fn disk(&mut self) -> &mut dyn Disk {
        self.disk.as_mut()
    }

    /// Creates a new segment if the last one has less than `bytes` left.
    pub(super) fn ensure_space(&mut self, bytes: u64) -> Result<(), StoreError> {
        let fits = |segment: &Segment| self.offset + bytes <= segment.bytes;
        if self.segments.last().is_some_and(fits) {
            return Ok(());
        }
        self.sync()?;
        let mut content = header::encode(SEGMENT, self.identity, self.next_sequence);
        let mut preamble = self.preamble.clone();
        let frames = u64::from(!preamble.is_empty());
        if frames > 0 {
            content.extend_from_slice(preamble.seal(self.identity.log_id, self.next_sequence));
        }
        let offset = content.len() as u64;
        let size = SEGMENT_BYTES.max(offset + bytes + SPARE_BYTES);
        let name = names::LOG.file_name(self.next_sequence);
        let operation = || format!("create log segment {name}");
        let created = self
            .threads
            .create_next(self.disk.as_mut(), size)
            .and_then(|()| self.disk.write_at(NEXT_SEGMENT, 0, &content))
            .and_then(|()| self.disk.sync(NEXT_SEGMENT))
            .and_then(|()| self.disk.rename(NEXT_SEGMENT, &name));
        if let Err(source) = created {
            let _ = self.disk.remove(NEXT_SEGMENT);
            return Err(StoreError::io(operation())(source));
        }
        // After the rename, the segment can be part of the log after a crash. An error is therefore permanent.
        if let Err(source) = self.disk.sync_folder() {
            self.failed = true;
            return Err(StoreError::io(operation())(source));
        }
        self.segments.push(Segment {
            name,
            last_index: 0,
            bytes: size,
        });
        self.offset = offset;
        self.next_sequence += frames;
        Ok(())
    }
}

/// Returns a random number from the operating system, by way of the standard hasher's keys.
fn random_log_id() -> u64 {
    std::hash::RandomState::new().build_hasher().finish()
}
