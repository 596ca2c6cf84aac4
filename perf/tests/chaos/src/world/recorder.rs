//! Collects the events of all threads, with the times of one clock.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::history::Event;

/// A shorter delay of the harness is usual on a busy machine.
const STALL_MIN: Duration = Duration::from_secs(1);

/// A handle for adding events. Each check of the history empties it.
#[derive(Clone)]
pub(super) struct Recorder {
    origin: Instant,
    events: Arc<Mutex<Vec<(Duration, Event)>>>,
}

impl Recorder {
    /// Starts the clock, and a thread that records when the machine stands still.
    pub(super) fn start() -> Self {
        let recorder = Self {
            origin: Instant::now(),
            events: Arc::default(),
        };
        let watcher = recorder.clone();
        std::thread::spawn(move || {
            let mut before = watcher.now();
            loop {
                std::thread::sleep(STALL_MIN / 10);
                let now = watcher.now();
                if now - before > STALL_MIN {
                    watcher.record(Event::Stall(now - before));
                }
                before = now;
            }
        });
        recorder
    }

    pub(super) fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    pub(super) fn time(&self, instant: Instant) -> Duration {
        instant - self.origin
    }

    pub(super) fn record(&self, event: Event) {
        self.record_at(self.now(), event);
    }

    pub(super) fn record_at(&self, at: Duration, event: Event) {
        self.events.lock().push((at, event));
    }

    pub(super) fn take(&self) -> Vec<(Duration, Event)> {
        std::mem::take(&mut self.events.lock())
    }
}
