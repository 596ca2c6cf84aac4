//! The latencies of one count.

use std::time::Duration;

use api_snapshot::responses::Latencies;

/// With this length, [`Buckets`] takes 16 bytes, which the variant `Many` needs anyway.
const FEW_MAX: usize = 14;

/// Most rules of a quiet tenant get one request in a report. A whole histogram for each would displace the tenants from the CPU's caches.
#[derive(Debug)]
pub(super) enum Buckets {
    /// The bucket of each latency.
    Few { buckets: [u8; FEW_MAX], len: u8 },
    /// The latencies in each bucket.
    Many(Box<[u32; Latencies::BUCKETS]>),
}

impl Buckets {
    pub(super) const EMPTY: Self = Self::Few {
        buckets: [0; FEW_MAX],
        len: 0,
    };

    #[inline]
    pub(super) fn add(&mut self, latency: Duration) {
        let bucket = Latencies::bucket(latency);
        match self {
            Self::Many(counts) => counts[bucket] = counts[bucket].wrapping_add(1),
            Self::Few { buckets, len } if usize::from(*len) < FEW_MAX => {
                buckets[usize::from(*len)] = bucket as u8;
                *len += 1;
            }
            Self::Few { .. } => self.grow_and_add(bucket),
        }
    }

    #[cold]
    fn grow_and_add(&mut self, bucket: usize) {
        let mut counts = Box::new(self.counts());
        counts[bucket] += 1;
        *self = Self::Many(counts);
    }

    pub(super) fn latencies(&self) -> Latencies {
        Latencies::of_buckets(&self.counts())
    }

    fn counts(&self) -> [u32; Latencies::BUCKETS] {
        match self {
            Self::Many(counts) => **counts,
            Self::Few { buckets, len } => {
                let mut counts = [0; Latencies::BUCKETS];
                for bucket in &buckets[..usize::from(*len)] {
                    counts[usize::from(*bucket)] += 1;
                }
                counts
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_latency_is_lost_when_they_become_many() {
        let (mut buckets, mut expected) = (Buckets::EMPTY, [0; Latencies::BUCKETS]);
        for number in 0..2 * FEW_MAX as u64 {
            assert_eq!(buckets.latencies(), Latencies::of_buckets(&expected));
            let latency = Duration::from_millis(number % 5 * 50_000);
            buckets.add(latency);
            expected[Latencies::bucket(latency)] += 1;
        }
    }
}
