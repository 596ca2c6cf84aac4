//! The buckets of one Gateway: the generic cell rate algorithm (ITU-T I.371), with debt. A full bucket needs no memory. [pure]

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use foldhash::fast::FixedState;
use parking_lot::Mutex;

/// Each has its own lock, so that a sweep or a resize stops only a part of the requests, for a short time.
const STRIPES: usize = 16;
/// Buckets that a stripe can always have, so that a full shard still limits the clients of a small Gateway one by one.
const FREE_KEYS: usize = 8;
/// Buckets that a stripe requests at once.
const GROWTH: usize = 64;

#[derive(Default)]
pub(super) struct Buckets([Mutex<Stripe>; STRIPES]);

#[derive(Default)]
struct Stripe {
    /// The keys are keyed hashes already, so clients cannot cause collisions.
    buckets: HashMap<u64, Bucket, FixedState>,
    /// The keys with a [`Bucket::unsent`] above 0.
    unsent: Vec<u64>,
    rooms: HashMap<BucketOwner, Room, FixedState>,
}

/// Who pays for the memory of a bucket. The keys of one guest must not use up the room of the others.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct BucketOwner(pub(super) u32);

#[derive(Default)]
struct Room {
    used: usize,
    /// Buckets that it can have beyond [`FREE_KEYS`].
    granted: usize,
}

#[derive(Default)]
struct Bucket {
    /// The time at which it is full again.
    full_at: u64,
    /// The cost of a request when it was last charged.
    cost_nanos: u64,
    /// Requests that this shard has admitted, and not told the others.
    unsent: u32,
    owner: BucketOwner,
}

/// The cost of one request. Times are nanoseconds of a monotonic clock.
#[derive(Debug, Clone, Copy)]
pub(super) struct Charge {
    pub(super) cost_nanos: u64,
    /// More than `cost_nanos` while this shard has only a part of the rate.
    pub(super) stretched_nanos: u64,
    pub(super) now: u64,
    pub(super) owner: BucketOwner,
}

/// Requests that one shard has admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Count {
    pub(super) bucket: u64,
    pub(super) cost_nanos: u64,
    pub(super) requests: u32,
}

impl Buckets {
    /// Takes one request, or returns the time until that is possible. `None` if the bucket is new and `grow` refuses more buckets.
    pub(super) fn take(
        &self,
        key: u64,
        charge: Charge,
        burst: u32,
        grow: &dyn Fn(usize) -> bool,
    ) -> Option<Result<(), u64>> {
        let mut stripe = self.stripe(key).lock();
        let bucket = stripe.bucket(key, charge.owner, grow)?;
        let ahead = bucket.ahead(charge);
        let tolerance = charge
            .cost_nanos
            .saturating_mul(burst.saturating_sub(1).into());
        if ahead > tolerance {
            return Some(Err(ahead - tolerance));
        }
        bucket.full_at = (charge.now + ahead).saturating_add(charge.stretched_nanos);
        bucket.unsent = bucket.unsent.saturating_add(1);
        if bucket.unsent == 1 {
            stripe.unsent.push(key);
        }
        Some(Ok(()))
    }

    /// Charges requests that another shard has admitted. Returns false if there is no room for the bucket.
    pub(super) fn add(
        &self,
        key: u64,
        charge: Charge,
        requests: u32,
        grow: &dyn Fn(usize) -> bool,
    ) -> bool {
        let mut stripe = self.stripe(key).lock();
        let Some(bucket) = stripe.bucket(key, charge.owner, grow) else {
            return false;
        };
        let cost = charge.stretched_nanos.saturating_mul(requests.into());
        bucket.full_at = (charge.now + bucket.ahead(charge)).saturating_add(cost);
        true
    }

    /// What this shard has admitted since the last call.
    pub(super) fn take_unsent(&self) -> Vec<Count> {
        let mut counts = Vec::new();
        for stripe in &self.0 {
            let Stripe {
                buckets, unsent, ..
            } = &mut *stripe.lock();
            counts.extend(std::mem::take(unsent).into_iter().filter_map(|key| {
                let bucket = buckets.get_mut(&key)?;
                Some(Count {
                    bucket: key,
                    cost_nanos: bucket.cost_nanos,
                    requests: std::mem::take(&mut bucket.unsent),
                })
            }));
        }
        counts
    }

    /// Removes the full buckets. Returns how many of the granted ones the others need.
    pub(super) fn sweep(&self, now: u64) -> HashMap<BucketOwner, usize> {
        let mut needed = HashMap::new();
        for stripe in &self.0 {
            let Stripe { buckets, rooms, .. } = &mut *stripe.lock();
            for (_, full) in
                buckets.extract_if(|_, bucket| bucket.full_at <= now && bucket.unsent == 0)
            {
                rooms.entry(full.owner).and_modify(|room| room.used -= 1);
            }
            buckets.shrink_to(2 * buckets.len());
            rooms.retain(|_, room| room.used > 0);
            for (owner, Room { used, granted }) in rooms {
                *granted = used
                    .saturating_sub(FREE_KEYS)
                    .next_multiple_of(GROWTH)
                    .min(*granted);
                *needed.entry(*owner).or_default() += *granted;
            }
        }
        needed
    }

    pub(super) fn len(&self) -> usize {
        self.0
            .iter()
            .map(|stripe| stripe.lock().buckets.len())
            .sum()
    }

    fn stripe(&self, key: u64) -> &Mutex<Stripe> {
        &self.0[key as usize % STRIPES]
    }
}

impl Stripe {
    fn bucket(
        &mut self,
        key: u64,
        owner: BucketOwner,
        grow: &dyn Fn(usize) -> bool,
    ) -> Option<&mut Bucket> {
        let place = match self.buckets.entry(key) {
            Entry::Occupied(bucket) => return Some(bucket.into_mut()),
            Entry::Vacant(place) => place,
        };
        let room = self.rooms.entry(owner).or_default();
        if room.used >= FREE_KEYS + room.granted {
            grow(GROWTH).then_some(())?;
            room.granted += GROWTH;
        }
        room.used += 1;
        Some(place.insert(Bucket {
            owner,
            ..Bucket::default()
        }))
    }
}

impl Bucket {
    /// The time until it is full. After a change of the rate, it lacks the same number of requests as before.
    fn ahead(&mut self, charge: Charge) -> u64 {
        let mut ahead = self.full_at.saturating_sub(charge.now);
        let before = std::mem::replace(&mut self.cost_nanos, charge.cost_nanos);
        if before != charge.cost_nanos {
            let scaled =
                u128::from(ahead) * u128::from(charge.cost_nanos) / u128::from(before.max(1));
            ahead = u64::try_from(scaled)
                .unwrap_or(u64::MAX)
                .min(u64::MAX - charge.now);
            self.full_at = charge.now + ahead;
        }
        ahead
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn at(now_ms: u64, cost_ms: u64) -> Charge {
        Charge {
            cost_nanos: cost_ms * MS,
            stretched_nanos: cost_ms * MS,
            now: now_ms * MS,
            owner: BucketOwner::default(),
        }
    }

    /// Requests that `shards` admit in 60 s at 100 per second with a burst of 100. They exchange their counts each 25 ms.
    fn admitted(shards: usize, per_sec: u64, shard_of: fn(u64) -> usize) -> u64 {
        let all = Vec::from_iter((0..shards).map(|_| Buckets::default()));
        let (mut sent, mut admitted) = (0, 0);
        for now in 0..60_000 {
            while sent * 1000 <= now * per_sec {
                let taken = all[shard_of(sent) % shards].take(1, at(now, 10), 100, &|_| true);
                admitted += u64::from(taken == Some(Ok(())));
                sent += 1;
            }
            for (from, own) in all
                .iter()
                .enumerate()
                .filter(|(from, _)| now % 25 == *from as u64)
            {
                for count in own.take_unsent() {
                    for (_, other) in all.iter().enumerate().filter(|(to, _)| *to != from) {
                        other.add(count.bucket, at(now, 10), count.requests, &|_| true);
                    }
                }
            }
        }
        admitted
    }

    #[test]
    fn shards_together_keep_the_rate_however_the_load_is_spread() {
        for shards in [1, 2, 4, 16] {
            for shard_of in [
                |_| 0,
                |number| number as usize,
                |number| (number % 10 / 9 * number) as usize,
            ] {
                let above = admitted(shards, 1000, shard_of);
                assert!((6039..=6161).contains(&above), "{shards}: {above}");
                assert_eq!(admitted(shards, 80, shard_of), 4800, "{shards}");
            }
        }
    }

    #[test]
    fn a_changed_rate_keeps_what_is_used_and_the_wait_is_exact() {
        let buckets = Buckets::default();
        let take = |now, cost, burst| buckets.take(7, at(now, cost), burst, &|_| true);
        const HOUR: u64 = 3_600_000;
        assert_eq!([take(0, HOUR, 2), take(0, HOUR, 2)], [Some(Ok(())); 2]);
        assert_eq!(take(0, HOUR, 2), Some(Err(HOUR * MS)));
        assert_eq!(take(0, 10, 2), Some(Err(10 * MS)));
        assert_eq!(take(10, 10, 2), Some(Ok(())));
    }

    #[test]
    fn a_flood_of_keys_evicts_no_bucket_and_full_ones_are_freed() {
        let buckets = Buckets::default();
        let take = |key| buckets.take(key, at(0, 1000), 1, &|_| false);
        let stored = (0..10_000).filter(|key| take(*key).is_some()).count();
        assert_eq!((stored, buckets.len()), (STRIPES * FREE_KEYS, stored));
        assert_eq!(take(0), Some(Err(1000 * MS)));
        assert_eq!(buckets.take_unsent().len(), stored);
        let of_guest = Charge {
            owner: BucketOwner(7),
            ..at(0, 1000)
        };
        assert!(buckets.add(10_000, of_guest, 1, &|_| false));
        buckets.sweep(1000 * MS);
        assert_eq!(buckets.len(), 0);
    }
}
