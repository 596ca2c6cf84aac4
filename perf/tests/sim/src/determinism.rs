//! Replaces the two functions of the C library from which this program gets all times and random numbers.
//!
//! So `Instant`, timers, the order of each `HashMap` and the choices of `select!` follow the seed, also in libraries.
#![allow(unsafe_code)] // the linker prefers these symbols, and their callers pass raw pointers

use std::ffi::{c_int, c_long, c_uint};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// 2030-01-01, on all clocks.
const START: Duration = Duration::from_secs(1_893_456_000);

static ELAPSED_MS: AtomicU64 = AtomicU64::new(0);
static RANDOM: AtomicU64 = AtomicU64::new(0);

pub(crate) fn seed(seed: u64) {
    RANDOM.store(seed, Relaxed);
}

/// The time since the start. It stands still while code runs.
pub(crate) fn now() -> Duration {
    Duration::from_millis(ELAPSED_MS.load(Relaxed))
}

pub(crate) fn advance(by: Duration) {
    ELAPSED_MS.fetch_add(by.as_millis() as u64, Relaxed);
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(_clock: c_int, timespec: *mut [c_long; 2]) -> c_int {
    let time = START + now();
    // SAFETY: the caller passes a `timespec`, which is two longs on the 64-bit systems that Shardway supports.
    unsafe { timespec.write([time.as_secs().cast_signed(), time.subsec_nanos().into()]) };
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: c_uint) -> isize {
    for at in 0..length {
        // Knuth's linear congruential generator, whose high bits are the best.
        let next = RANDOM
            .load(Relaxed)
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        RANDOM.store(next, Relaxed);
        // SAFETY: the caller passes a buffer of this length.
        unsafe { buffer.add(at).write(next.to_be_bytes()[0]) };
    }
    length.cast_signed()
}

/// The record of a member is a real file. No simulated crash can lose it, so a wait for the disk would only cost time.
#[unsafe(no_mangle)]
extern "C" fn fsync(_file: c_int) -> c_int {
    0
}
