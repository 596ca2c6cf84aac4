//! The control law: from the load of the common shards to their number.
//!
//! | direction | condition | new size |
//! |---|---|---|
//! | out | the mean load of 3 s is a third above the target | that for the target; at least twice the size if the CPU or the connections are used up; at most four times the size, or 4 more |
//! | in | no mean of 15 s within the window needs this size, and the window has passed since the last scale-out | that for the highest mean; at least half the size |
//!
//! It cannot flap: after a scale-in, the load must grow a third above all values of the window.

use std::collections::VecDeque;
use std::time::Duration;

use crate::GAP;

/// Samples in the mean for a scale-out. There is one each second.
const FAST_SAMPLES: usize = 3;
/// Samples in a mean for a scale-in. A spike of seconds must not keep shards for the whole window.
const SLOW_SAMPLES: usize = 15;
/// The pool grows at this multiple of the target.
pub(crate) const SCALE_OUT_FACTOR: f64 = 4.0 / 3.0;
/// Above this use, clients wait, and the demand is unknown.
const USED_UP: f64 = 0.95;

/// The load of one second. The unit is the capacity of one shard.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sample {
    /// What the shards use and what they refuse.
    pub(crate) demand: f64,
    /// What they use, without what they refuse. Memory is never used up.
    pub(crate) used: f64,
    /// Whether no Gateway moves. For a missing report, the caller uses [`Autoscaler::hold`].
    pub(crate) is_settled: bool,
}

/// The recent load. Memory: O(seconds of the window) at worst.
#[derive(Debug, Default)]
pub(crate) struct Autoscaler {
    recent: VecDeque<f64>,
    /// Those means of the window that are higher than all later ones.
    peaks: VecDeque<(Duration, f64)>,
    last_sample: Option<Duration>,
    /// The last scale-out, or the start of the samples.
    held_since: Duration,
    /// False after a start or a gap, until a scale-out or the end of the first window.
    pub(crate) knows_load: bool,
}

impl Autoscaler {
    /// Returns the next size. `size` includes shards that are starting; `target` is 0 to 1.
    pub(crate) fn next_size(
        &mut self,
        now: Duration,
        size: u32,
        sample: Sample,
        target: f64,
        window: Duration,
    ) -> u32 {
        self.record(now, sample.demand, window);
        let needed = |demand: f64| (demand / target).ceil() as u32;
        let fast = self.mean(FAST_SAMPLES);
        if self.recent.len() >= FAST_SAMPLES && fast > SCALE_OUT_FACTOR * target * f64::from(size) {
            (self.held_since, self.knows_load) = (now, true);
            let least = if sample.used > USED_UP * f64::from(size) {
                2 * size
            } else {
                size
            };
            return needed(fast).clamp(least, (4 * size).max(size + 4));
        }
        if !sample.is_settled || now < self.held_since + window {
            return size;
        }
        self.knows_load = true;
        let peak = self.peaks.front().map_or(fast, |(_, peak)| peak.max(fast));
        needed(peak).clamp(size.div_ceil(2), size)
    }

    /// Prevents a scale-in for a whole window.
    pub(crate) fn hold(&mut self, now: Duration) {
        self.held_since = now;
    }

    fn record(&mut self, now: Duration, demand: f64, window: Duration) {
        if self.last_sample.is_none_or(|last| now.abs_diff(last) > GAP) {
            *self = Self {
                held_since: now,
                ..Self::default()
            };
        }
        self.last_sample = Some(now);
        self.recent.push_front(demand);
        self.recent.truncate(SLOW_SAMPLES);
        let mean = self.mean(SLOW_SAMPLES);
        while self.peaks.pop_back_if(|(_, peak)| *peak <= mean).is_some() {}
        while self
            .peaks
            .pop_front_if(|(at, _)| *at + window < now)
            .is_some()
        {}
        self.peaks.push_back((now, mean));
    }

    fn mean(&self, samples: usize) -> f64 {
        self.recent.iter().take(samples).sum::<f64>() / self.recent.len().clamp(1, samples) as f64
    }
}

#[cfg(test)]
mod tests;
