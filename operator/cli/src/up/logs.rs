//! Logs of the started programs: each has a file in the data folder. The terminal shows only errors.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::sync::mpsc;

use super::print_line;
use crate::terminal::print;

/// Where logs go.
#[derive(Debug, Clone)]
pub(super) struct Logs {
    /// The data folder.
    pub(super) folder: PathBuf,
    /// Whether the terminal shows all lines.
    pub(super) verbose: bool,
}

/// A line that the operator has written.
#[derive(Debug)]
pub(super) enum OperatorLine {
    /// A line of the change log, with its line break.
    Revision(String),
    /// A line of the log. Problems and echo backends may have changed.
    Log,
}

impl OperatorLine {
    pub(super) fn revision(self) -> Option<String> {
        match self {
            Self::Revision(line) => Some(line),
            Self::Log => None,
        }
    }
}

impl Logs {
    pub(super) fn file(&self, program: &str) -> PathBuf {
        self.folder.join(format!("{program}.log"))
    }

    /// Copies a program's standard error to its file and prints the errors in it, until the program ends.
    pub(super) async fn copy(
        &self,
        program: &str,
        stream: impl AsyncRead + Unpin,
        output: Option<&mpsc::Sender<OperatorLine>>,
    ) {
        let mut file = File::options().append(true).open(self.file(program)).ok();
        let mut lines = BufReader::new(stream).split(b'\n');
        while let Ok(Some(mut line)) = lines.next_segment().await {
            let text = String::from_utf8_lossy(&line);
            if self.verbose {
                print(&format!("{program}: {text}\n"));
            } else if let Some(error) = error(program, &text) {
                print_line(&error);
            }
            line.push(b'\n');
            // On a full disk, lines are lost, and the programs continue.
            let _ = file.as_mut().map(|file| file.write_all(&line));
            let _ = output.map(|output| output.try_send(OperatorLine::Log));
        }
    }
}

/// Passes the operator's change log on, until the operator ends. It never waits for the receiver, because that would stop rollouts.
pub(super) async fn forward_revisions(
    stream: impl AsyncRead + Unpin,
    output: &mpsc::Sender<OperatorLine>,
) {
    let mut lines = BufReader::new(stream).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        if let Err(error) = output.try_send(OperatorLine::Revision(line + "\n")) {
            print(&error.into_inner().revision().unwrap_or_default());
        }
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
    (!text.is_empty()).then(|| format!("{program}: {text}"))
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
                "2026-12-17T09:24:06.1Z ERROR task{task=\"pipeline\"}: operator_pipeline::proposer: revision waits error=write log: No space left",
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
