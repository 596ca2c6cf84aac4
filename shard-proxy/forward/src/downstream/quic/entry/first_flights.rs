//! The datagrams that clients have sent before their Retry. [pure]
//!
//! After a Retry, OpenSSL repeats only the first packet of its ClientHello, and waits for an
//! acknowledgement that only the serving shard can send. So the entry shard needs the earlier ones.
//!
//! Their sources can be forged. They are only copied, and are decrypted after the proof. A flood
//! shortens the time for which they stay, which harms no client that repeats its whole ClientHello.

use std::time::{Duration, Instant};

use bytes::Bytes;
use foldhash::HashMap;

use crate::downstream::quic::relay::HandshakeKey;

/// Datagrams in each of the two generations.
const DATAGRAMS_MAX: usize = 1024;
/// The age at which a generation is replaced.
const GENERATION: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct FirstFlights {
    /// The older one is first.
    generations: [HashMap<HandshakeKey, Vec<Bytes>>; 2],
    /// Datagrams that were added to the newer one.
    added: usize,
    since: Option<Instant>,
}

impl FirstFlights {
    pub(super) fn add(&mut self, key: HandshakeKey, datagram: Bytes, now: Instant) {
        self.age(now);
        self.added += 1;
        self.generations[1].entry(key).or_default().push(datagram);
    }

    pub(super) fn take(&mut self, key: &HandshakeKey) -> Vec<Bytes> {
        let generations = self.generations.iter_mut();
        let found = generations.filter_map(|generation| generation.remove(key));
        found.flatten().collect()
    }

    /// Drops the older generation if the newer one is full or old.
    pub(super) fn age(&mut self, now: Instant) {
        if self.added >= DATAGRAMS_MAX || self.since.is_none_or(|since| now >= since + GENERATION) {
            self.generations[0] = std::mem::take(&mut self.generations[1]);
            (self.added, self.since) = (0, Some(now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(port: u16) -> HandshakeKey {
        HandshakeKey {
            client: ([192, 0, 2, 1], port).into(),
            id: vec![1; 8],
        }
    }

    #[test]
    fn a_flood_and_time_replace_the_oldest_datagrams() {
        let (mut flights, start) = (FirstFlights::default(), Instant::now());
        for port in 0..3000 {
            flights.add(key(port), Bytes::new(), start);
        }
        flights.add(key(1024), Bytes::new(), start);
        let kept = [1023, 1024, 1024].map(|port| flights.take(&key(port)).len());
        assert_eq!(kept, [0, 2, 0]);
        flights.age(start + GENERATION);
        assert_eq!(flights.take(&key(2999)).len(), 1);
        flights.age(start + 2 * GENERATION);
        assert_eq!(flights.take(&key(2998)).len(), 0);
    }
}
