//! Prints a line for each step, with the time since the start and the duration of the step.

#![allow(clippy::print_stdout)] // the output of a command

use std::time::Instant;

/// The progress of a command.
#[derive(Debug)]
pub(crate) struct Progress {
    started: Instant,
    step_started: Instant,
}

impl Progress {
    /// Starts to measure the time.
    pub(crate) fn new() -> Self {
        let now = Instant::now();
        Self {
            started: now,
            step_started: now,
        }
    }

    /// Prints the end of a step, and its duration.
    pub(crate) fn done(&mut self, text: &str) {
        let now = Instant::now();
        println!(
            "cluster: {:6.1} s  {text} ({:.1} s)",
            (now - self.started).as_secs_f64(),
            (now - self.step_started).as_secs_f64()
        );
        self.step_started = now;
    }

    /// Prints information that is not a step.
    pub(crate) fn note(&self, text: &str) {
        println!(
            "cluster: {:6.1} s  {text}",
            self.started.elapsed().as_secs_f64()
        );
    }
}
