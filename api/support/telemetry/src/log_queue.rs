//! Writes log lines to standard error on a thread of its own.
//!
//! Standard error of a container is a pipe. If the node reads it slowly, for example because its disk is busy, a write blocks. No
//! request must wait for that. Lines that do not fit into the queue are lost and counted.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api_progress::{BEAT_INTERVAL, Kind};
use parking_lot::{Condvar, Mutex};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use crate::metrics::{Sink, Source};
use crate::names;

/// Bytes of lines that wait: about 20,000 lines of the access log.
const BYTES_MAX: usize = 8 * 1024 * 1024;
/// A buffer with more capacity is freed after use.
const KEPT_BYTES_MAX: usize = 256 * 1024;
/// Time from the first line of a write to the write.
const GATHER: Duration = Duration::from_millis(5);
/// How long a thread waits until its error is written. The process may exit because of the error.
const ERROR_TIMEOUT: Duration = Duration::from_millis(100);

/// Lines that wait for the thread that writes them.
#[derive(Debug, Default)]
pub(crate) struct LogQueue {
    state: Mutex<State>,
    changed: Condvar,
    dropped: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    lines: Vec<u8>,
    /// Bytes that were ever added, and of these the written ones.
    added: u64,
    written: u64,
}

impl LogQueue {
    /// Starts the thread.
    pub(crate) fn start() -> io::Result<Arc<Self>> {
        let queue = Arc::new(Self::default());
        let writer = Arc::clone(&queue);
        api_progress::spawn("log", Kind::Helper, move || {
            writer.write_lines(io::stderr());
        })?;
        Ok(queue)
    }

    fn push(&self, line: &[u8]) {
        let mut state = self.state.lock();
        if state.lines.len() + line.len() > BYTES_MAX {
            self.dropped.fetch_add(1, Ordering::Relaxed);
            return;
        }
        let was_empty = state.lines.is_empty();
        state.lines.extend_from_slice(line);
        state.added += line.len() as u64;
        drop(state);
        if was_empty {
            self.changed.notify_all();
        }
    }

    fn write_lines(&self, mut output: impl Write) {
        let (mut lines, mut written) = (Vec::new(), 0);
        loop {
            let mut state = self.state.lock();
            state.written += written;
            self.changed.notify_all();
            while state.lines.is_empty() {
                api_progress::beat();
                self.changed.wait_for(&mut state, BEAT_INTERVAL);
            }
            // Further lines follow without a wake-up of this thread, and are written together.
            self.changed.wait_for(&mut state, GATHER);
            std::mem::swap(&mut state.lines, &mut lines);
            drop(state);
            // On a full disk, the lines are lost.
            let _ = api_progress::waiting(|| output.write_all(&lines));
            written = lines.len() as u64;
            lines.clear();
            lines.shrink_to(KEPT_BYTES_MAX);
        }
    }

    /// Waits until the lines that are in the queue now are written, at most for `timeout`.
    pub(crate) fn flush(&self, timeout: Duration) {
        let mut state = self.state.lock();
        let added = state.added;
        let is_pending = |state: &mut State| state.written < added;
        self.changed.wait_while_for(&mut state, is_pending, timeout);
    }
}

impl Source for LogQueue {
    fn collect(&self, sink: &mut dyn Sink) {
        let dropped = self.dropped.load(Ordering::Relaxed);
        sink.counter(names::LOG_LINES_DROPPED, &[], dropped);
    }
}

/// Gives each line to the queue.
pub(crate) struct LogWriter(pub(crate) Arc<LogQueue>);

/// One line.
pub(crate) struct Line<'q> {
    queue: &'q LogQueue,
    is_error: bool,
}

impl<'q> MakeWriter<'q> for LogWriter {
    type Writer = Line<'q>;

    fn make_writer(&'q self) -> Line<'q> {
        Line {
            queue: &self.0,
            is_error: false,
        }
    }

    fn make_writer_for(&'q self, metadata: &Metadata<'_>) -> Line<'q> {
        Line {
            queue: &self.0,
            is_error: *metadata.level() == Level::ERROR,
        }
    }
}

impl Write for Line<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.queue.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Line<'_> {
    fn drop(&mut self) {
        if self.is_error {
            self.queue.flush(ERROR_TIMEOUT);
        }
    }
}
