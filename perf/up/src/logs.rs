//! Logs of the started programs: each has a file in the data folder. The terminal shows only errors.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::Path;

use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::ChildStderr;

use crate::print_line;

/// Copies a program's standard error to a file and prints the errors in it, until the program ends.
pub(crate) async fn copy(program: &str, stderr: ChildStderr, file: &Path) {
    let mut file: Option<File> = OpenOptions::new().append(true).open(file).ok();
    let mut lines = BufReader::new(stderr).split(b'\n');
    while let Ok(Some(mut line)) = lines.next_segment().await {
        if let Some(error) = error(program, &String::from_utf8_lossy(&line)) {
            print_line(&error);
        }
        line.push(b'\n');
        // On a full disk, lines are lost, and the programs continue.
        let _ = file.as_mut().map(|file| file.write_all(&line));
    }
}

/// The text for the terminal, if the line is an error: an event of that level, or output that is not an event, such as a panic.
fn error(program: &str, line: &str) -> Option<String> {
    let is_time =
        |word: &str| word.starts_with(|c: char| c.is_ascii_digit()) && word.ends_with('Z');
    let text = match line.split_once(' ') {
        Some((time, event)) if is_time(time) => message(event.trim_start().strip_prefix("ERROR ")?),
        // Prometheus and the collector have other formats.
        _ if ["prometheus", "collector"].contains(&program) => return None,
        _ => line.trim_end(),
    };
    match text.split_once(" problem=") {
        Some((_, problem)) => Some(format!("problem: {problem}")),
        None if text.is_empty() => None,
        None => Some(format!("{program}: {text}")),
    }
}

/// The message and fields of `SPAN{FIELDS}: TARGET: MESSAGE FIELDS`.
fn message(event: &str) -> &str {
    let is_target = |text: &str| {
        text.chars()
            .all(|c| c.is_ascii_alphanumeric() || "_:".contains(c))
    };
    let mut rest = event;
    while let Some((part, after)) = rest.split_once(": ") {
        if is_target(part) {
            return after;
        }
        rest = after;
    }
    event
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_terminal_shows_errors_without_time_span_and_target() {
        for (line, expected) in [
            (
                "2026-12-17T09:24:06.1Z  INFO operator_consensus::node: raft state recovered applied=61",
                None,
            ),
            (
                "2026-12-17T09:24:06.1Z  WARN operator: not found: ERROR 1",
                None,
            ),
            (
                "2026-12-17T09:24:06.1Z ERROR task{task=\"pipeline\"}: operator_pipeline::pipeline: object cannot be read; \
                 its last valid version is served problem=a.yaml:27: HTTPRoute a/shop: unknown field",
                Some("problem: a.yaml:27: HTTPRoute a/shop: unknown field"),
            ),
            (
                "2026-12-17T09:24:06.1Z ERROR operator_pipeline::proposer: revision waits error=write log: No space left",
                Some("operator: revision waits error=write log: No space left"),
            ),
            (
                "Error: open the raft log",
                Some("operator: Error: open the raft log"),
            ),
            ("", None),
        ] {
            assert_eq!(error("operator", line).as_deref(), expected, "{line}");
        }
    }
}
