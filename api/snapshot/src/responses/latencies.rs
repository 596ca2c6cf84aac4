//! A histogram of latencies that is small on the wire. [pure]

use std::time::Duration;

use minicbor::{Decode, Encode};

/// A histogram: the numbers of the buckets that are not empty, ascending, with their counts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct Latencies(#[n(0)] Vec<(u8, u32)>);

impl Latencies {
    /// Four for each doubling from 64 µs to 134 s, so a percentile is off by at most a quarter.
    pub const BUCKETS: usize = 84;
    const FIRST_POWER: u32 = 6;

    /// The number of the bucket for a latency.
    #[inline]
    pub fn bucket(latency: Duration) -> usize {
        let micros = latency.as_secs().min(1000) as u32 * 1_000_000 + latency.subsec_micros();
        let micros = micros.max(1 << Self::FIRST_POWER);
        let power = micros.ilog2();
        let quarter = (micros >> (power - 2)) & 3;
        ((4 * (power - Self::FIRST_POWER) + quarter) as usize).min(Self::BUCKETS - 1)
    }

    /// From the count of each bucket.
    pub fn of_buckets(counts: &[u32; Self::BUCKETS]) -> Self {
        let numbered = (0..).zip(counts.iter().copied());
        Self(numbered.filter(|(_, count)| *count > 0).collect())
    }

    /// The number of latencies.
    pub fn count(&self) -> u64 {
        self.0.iter().map(|(_, count)| u64::from(*count)).sum()
    }

    /// Counts one response.
    pub fn record(&mut self, latency: Duration) {
        self.add_to_bucket(Self::bucket(latency) as u8, 1);
    }

    fn add_to_bucket(&mut self, bucket: u8, count: u32) {
        match self.0.binary_search_by_key(&bucket, |(own, _)| *own) {
            Ok(at) => self.0[at].1 = self.0[at].1.saturating_add(count),
            Err(at) => self.0.insert(at, (bucket, count)),
        }
    }

    /// Adds the latencies of another histogram.
    pub fn add(&mut self, other: &Self) {
        for (bucket, count) in &other.0 {
            self.add_to_bucket(*bucket, *count);
        }
    }

    /// The latency below which a part (0 to 1) of all are, in milliseconds. `None` without any.
    pub fn quantile_ms(&self, part: f64) -> Option<f64> {
        let mut rank = part * self.count() as f64;
        for (bucket, count) in self.0.iter().filter(|(_, count)| *count > 0) {
            let count = f64::from(*count);
            if rank <= count {
                let power = 2_f64.powi(i32::from(bucket / 4) + Self::FIRST_POWER.cast_signed());
                let quarters = f64::from(bucket % 4) + rank / count;
                return Some(power * (1.0 + quarters / 4.0) / 1000.0);
            }
            rank -= count;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn a_percentile_is_within_a_quarter_of_the_latency() {
        let mut all = Latencies::default();
        for micros in [70, 999, 12_345, 200_000, 1_000_000, 59_000_000] {
            let mut buckets = [0; Latencies::BUCKETS];
            buckets[Latencies::bucket(Duration::from_micros(micros))] = 10;
            let one = Latencies::of_buckets(&buckets);
            for part in [0.01, 0.5, 0.99] {
                let ratio = one.quantile_ms(part).unwrap() * 1000.0 / micros as f64;
                assert!((0.8..=1.25).contains(&ratio), "{micros}: {ratio}");
            }
            all.add(&one);
        }
        assert_eq!(all.count(), 60);
        assert!((160.0..250.0).contains(&all.quantile_ms(0.6).unwrap()));
        assert_eq!(Latencies::default().quantile_ms(0.5), None);
        assert_eq!(Latencies::bucket(Duration::MAX), Latencies::BUCKETS - 1);
    }
}
