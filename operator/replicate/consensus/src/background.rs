//! Work that takes too long for Raft's thread.

use std::io;
use std::thread::JoinHandle;

use api_progress::{Kind, waiting};

/// A thread with a result. Dropping it waits for the thread, so that it never writes to a folder that another node has opened.
#[derive(Debug)]
pub(crate) struct Background<T>(Option<JoinHandle<T>>);

impl<T: Send + 'static> Background<T> {
    pub(crate) fn start(work: impl FnOnce() -> T + Send + 'static) -> io::Result<Self> {
        let thread = api_progress::spawn("raft-background", Kind::Control, work)?;
        Ok(Self(Some(thread)))
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.0.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Waits for the result. A panic of the work is an error.
    pub(crate) fn wait(mut self) -> io::Result<T> {
        let result = self
            .0
            .take()
            .and_then(|thread| waiting(|| thread.join()).ok());
        result.ok_or_else(|| io::Error::other("its thread panicked"))
    }
}

impl<T> Drop for Background<T> {
    fn drop(&mut self) {
        if let Some(thread) = self.0.take() {
            let _ = waiting(|| thread.join());
        }
    }
}
