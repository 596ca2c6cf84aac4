//! Fills the next segment with zeros, and frees removed segments, on other threads. Each can block for hundreds of milliseconds on a busy
//! disk, and Raft's thread would send no heartbeat meanwhile.

use std::fs::File;
use std::io;

use super::disk::Disk;
use crate::background::Background;

/// The next segment until it has its header. At its start, each release removes the files whose names end in `.new`.
pub(super) const NEXT_SEGMENT: &str = "next-segment.new";

/// At most one thread of each kind.
#[derive(Default)]
pub(super) struct SegmentThreads {
    /// Its result is the size of [`NEXT_SEGMENT`].
    preparing: Option<Background<io::Result<u64>>>,
    freeing: Option<Background<()>>,
}

impl SegmentThreads {
    /// Begins to create [`NEXT_SEGMENT`], unless that has begun. After a failure, [`Self::create_next`] tries again and reports the error.
    pub(super) fn prepare_next(&mut self, disk: &dyn Disk, bytes: u64) {
        if self.preparing.is_some() {
            return;
        }
        let Some(mut disk) = disk.for_thread() else {
            return;
        };
        let prepare = move || {
            let created = disk
                .create(NEXT_SEGMENT, bytes)
                .and_then(|()| disk.sync(NEXT_SEGMENT));
            if created.is_err() {
                let _ = disk.remove(NEXT_SEGMENT);
            }
            created.map(|()| bytes)
        };
        self.preparing = Background::start(prepare).ok();
    }

    /// Creates [`NEXT_SEGMENT`] with `bytes` zeros, unless it is prepared with this size.
    pub(super) fn create_next(&mut self, disk: &mut dyn Disk, bytes: u64) -> io::Result<()> {
        match self.preparing.take().map(Background::wait) {
            Some(Ok(Ok(prepared))) if prepared == bytes => Ok(()),
            _ => {
                self.wait_until_freed();
                disk.create(NEXT_SEGMENT, bytes)
            }
        }
    }

    /// Begins to close removed files, which frees their space.
    pub(super) fn free(&mut self, removed: Vec<File>) {
        if !removed.is_empty() {
            self.wait_until_freed();
            self.freeing = Background::start(move || drop(removed)).ok();
        }
    }

    /// Returns when neither removed segments nor the prepared one need space.
    pub(super) fn free_now(&mut self, disk: &mut dyn Disk) {
        self.wait_until_freed();
        if self.preparing.take().map(Background::wait).is_some() {
            let _ = disk.remove(NEXT_SEGMENT);
        }
    }

    fn wait_until_freed(&mut self) {
        let _ = self.freeing.take().map(Background::wait);
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;
    use crate::store::wal::SEGMENT_BYTES;
    use crate::store::{Batch, RealDisk, Wal};

    #[test]
    fn a_prepared_segment_gives_its_space_back() {
        let folder = tempfile::tempdir().unwrap();
        let mut disk = RealDisk::open(folder.path()).unwrap();
        let mut threads = SegmentThreads::default();
        threads.prepare_next(&disk, 100);
        threads.free_now(&mut disk);
        assert_eq!(disk.list().unwrap(), ["lock"]);
        threads.create_next(&mut disk, 100).unwrap();
        assert_eq!(disk.read(NEXT_SEGMENT).unwrap(), [0; 100]);
    }

    #[test]
    fn prepared_segments_become_a_whole_log() {
        let folder = tempfile::tempdir().unwrap();
        let disk = || Box::new(RealDisk::open(folder.path()).unwrap());
        let part = SEGMENT_BYTES as usize * 3 / 5;
        // The third record needs a larger segment than the prepared one.
        let records = [
            vec![1; part],
            vec![2; part],
            vec![3; 3 * part],
            vec![4; part],
        ];
        let mut wal = Wal::open(disk(), 1, |_, _| None).unwrap();
        for (index, record) in (1..).zip(&records) {
            let mut batch = Batch::default();
            batch.push(1, record);
            wal.append(batch, index).unwrap();
        }
        wal.sync().unwrap();
        wal.remove_through(1).unwrap();
        drop(wal);
        assert_eq!(
            disk().read(NEXT_SEGMENT).unwrap(),
            vec![0; SEGMENT_BYTES as usize]
        );
        let mut read = Vec::new();
        let visit = |_, record: &[u8]| {
            read.push(record.to_vec());
            Some(0)
        };
        Wal::open(disk(), 1, visit).unwrap();
        assert_eq!(read, records[1..]);
    }
}
