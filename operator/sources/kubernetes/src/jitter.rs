//! Random delays.

use std::hash::{BuildHasher, RandomState};
use std::ops::Range;
use std::time::Duration;

/// Returns a random time in a range, so that watches that began together do not stay together.
pub(crate) fn between(range: Range<Duration>) -> Duration {
    let share = RandomState::new().hash_one(()) as f64 / u64::MAX as f64;
    range.start + (range.end - range.start).mul_f64(share)
}
