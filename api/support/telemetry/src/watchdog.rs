//! The log line and the metrics of the watchdog.

use std::io;

use api_progress::{Kind, Stuck};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};

use crate::log_format::LogFormat;
use crate::metrics::{Sink, Source};
use crate::names;

const MESSAGE: &str = "a thread is stuck; the process ends";

/// Starts the watchdog of this process, which ends it if a thread is stuck.
///
/// # Errors
/// If its thread cannot be created.
pub fn start_watchdog(format: LogFormat) -> io::Result<()> {
    // Valgrind runs one thread at a time and many times slower. The others then seem to be blocked.
    if std::env::var("LD_PRELOAD").is_ok_and(|libraries| libraries.contains("vgpreload")) {
        return Ok(());
    }
    api_progress::start_watchdog(move |stuck| {
        // The stuck thread can be that of the log, or hold the lock of standard error.
        let _ = rustix::io::write(io::stderr(), line(stuck, format).as_bytes());
    })
}

fn line(stuck: &Stuck, format: LogFormat) -> String {
    let mut time = String::new();
    let _ = SystemTime.format_time(&mut Writer::new(&mut time));
    let also_late = stuck.also_late.join(",");
    let fields = [
        ("thread", stuck.thread.as_str()),
        ("cause", stuck.cause.as_str()),
        ("task", stuck.task.unwrap_or_default()),
        ("also_late", &also_late),
    ];
    let fields = fields.into_iter().filter(|(_, value)| !value.is_empty());
    match format {
        LogFormat::Text => {
            let fields: String = fields
                .map(|(name, value)| format!(" {name}={value:?}"))
                .collect();
            format!("{time} ERROR {}: {MESSAGE}{fields}\n", module_path!())
        }
        LogFormat::Json => {
            let head = [
                ("timestamp", time.as_str()),
                ("level", "ERROR"),
                ("message", MESSAGE),
                ("target", module_path!()),
            ];
            let object: serde_json::Value = head.into_iter().chain(fields).collect();
            format!("{object}\n")
        }
    }
}

/// How near the threads are to a verdict.
pub(crate) struct WatchdogMetrics;

impl Source for WatchdogMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let late = api_progress::late_threads();
        sink.gauge(names::THREADS_LATE, &[], late as f64);
        for kind in Kind::ALL {
            let ratio = api_progress::peak_ratio(kind);
            sink.gauge(names::WATCHDOG_PEAK, &[("kind", kind.as_str())], ratio);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api_progress::Cause;

    use super::*;

    #[test]
    fn the_line_names_the_thread_in_both_formats() {
        let stuck = Stuck {
            thread: "control".into(),
            task: Some("delta stream"),
            kind: Kind::Control,
            cause: Cause::Spinning,
            also_late: Vec::new(),
        };
        let text = line(&stuck, LogFormat::Text);
        let fields = r#" thread="control" cause="spinning" task="delta stream""#;
        assert!(text.ends_with(&format!("{MESSAGE}{fields}\n")), "{text}");
        let json: serde_json::Value = line(&stuck, LogFormat::Json).parse().unwrap();
        assert_eq!([&json["level"], &json["thread"]], ["ERROR", "control"]);
    }
}
