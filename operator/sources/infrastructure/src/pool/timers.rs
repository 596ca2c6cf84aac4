//! Since when things have been in a state. A new leader starts again, so it only waits longer. [pure]

use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Debug, Default)]
pub(super) struct Timers(BTreeMap<String, Duration>);

impl Timers {
    /// Runs exactly the timers with these names.
    pub(super) fn run(&mut self, names: impl Iterator<Item = String>, now: Duration) {
        let with_start = |name: String| {
            let since = self.0.get(&name).copied().unwrap_or(now);
            (name, since)
        };
        self.0 = names.map(with_start).collect();
    }

    pub(super) fn has_reached(&self, name: &str, time: Duration, now: Duration) -> bool {
        self.0.get(name).is_some_and(|since| now >= *since + time)
    }

    pub(super) fn is_running(&self) -> bool {
        !self.0.is_empty()
    }
}
