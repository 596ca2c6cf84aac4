//! The volume of an operator's log. Processes crash only between two rounds of Raft, so each write is durable.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use parking_lot::Mutex;

/// Clones share the volume.
#[derive(Clone, Default)]
pub(crate) struct Disk(pub(crate) Arc<Mutex<Content>>);

#[derive(Clone, Default)]
pub(crate) struct Content {
    /// The written start of each file, and its length with the zeros after that.
    pub(crate) files: BTreeMap<String, (Vec<u8>, usize)>,
    /// No file can be created.
    pub(crate) is_full: bool,
}

impl operator_consensus::Disk for Disk {
    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.0.lock().files.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let content = self.0.lock();
        let (start, length) = content.files.get(name).ok_or(ErrorKind::NotFound)?;
        let mut bytes = vec![0; start.len().max(*length)];
        bytes[..start.len()].copy_from_slice(start);
        Ok(bytes)
    }

    fn create(&mut self, name: &str, zeros: u64) -> io::Result<()> {
        let mut content = self.0.lock();
        if content.is_full {
            return Err(ErrorKind::StorageFull.into());
        }
        content
            .files
            .insert(name.to_owned(), (Vec::new(), zeros as usize));
        Ok(())
    }

    fn write_at(&mut self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let (mut content, end) = (self.0.lock(), offset as usize + bytes.len());
        let (start, _) = content.files.get_mut(name).ok_or(ErrorKind::NotFound)?;
        start.append(&mut vec![0; end.saturating_sub(start.len())]);
        start[offset as usize..end].copy_from_slice(bytes);
        Ok(())
    }

    fn sync(&mut self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        let files = &mut self.0.lock().files;
        let file = files.remove(from).ok_or(ErrorKind::NotFound)?;
        files.insert(to.to_owned(), file);
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.0
            .lock()
            .files
            .remove(name)
            .map(drop)
            .ok_or_else(|| ErrorKind::NotFound.into())
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        Ok(())
    }
}
