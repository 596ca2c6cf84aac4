//! Metrics of the process itself.

use std::time::{Duration, UNIX_EPOCH};

use crate::metrics::{Sink, Source};
use crate::names;

/// The unit of times in `/proc` (`USER_HZ`), milliseconds.
const TICK_MS: u64 = 10;

pub(crate) struct Process {
    component: String,
    started: Duration,
}

impl Process {
    pub(crate) fn new(component: &str) -> Self {
        Self {
            component: component.to_owned(),
            started: UNIX_EPOCH.elapsed().unwrap_or_default(),
        }
    }
}

impl Source for Process {
    fn collect(&self, sink: &mut dyn Sink) {
        sink.gauge(
            names::BUILD_INFO,
            &[
                ("component", &self.component),
                ("version", env!("CARGO_PKG_VERSION")),
            ],
            1.0,
        );
        sink.gauge(names::PROCESS_START, &[], self.started.as_secs_f64());
        if let Some(time) = cpu_time() {
            sink.time(names::PROCESS_CPU, &[], time);
        }
        if let Some(kib) = resident_kib() {
            sink.gauge(names::PROCESS_MEMORY, &[], kib * 1024.0);
        }
    }
}

/// `utime` and `stime` of `proc_pid_stat(5)`.
fn cpu_time() -> Option<Duration> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: Option<u64> = fields.map(|field| field.parse::<u64>().ok()).sum();
    Some(Duration::from_millis(ticks? * TICK_MS))
}

fn resident_kib() -> Option<f64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    status
        .split_once("VmRSS:")?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}
