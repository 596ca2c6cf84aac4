//! A network that loses, duplicates, reorders and delays messages, and that has partitions.

use std::collections::BTreeSet;

use rand::Rng;
use rand::rngs::StdRng;

/// Maximum number of messages in flight. At the limit, the oldest one is lost.
const IN_FLIGHT_MAX: usize = 400;

#[derive(Debug, Clone)]
pub(super) struct Packet {
    pub(super) from: u64,
    pub(super) to: u64,
    pub(super) bytes: Vec<u8>,
    pub(super) is_snapshot: bool,
}

#[derive(Debug, Default)]
pub(super) struct Network {
    in_flight: Vec<Packet>,
    /// Blocked directions, as (from, to).
    blocked: BTreeSet<(u64, u64)>,
    /// Probabilities for each message.
    pub(super) loss: f64,
    pub(super) duplication: f64,
    pub(super) reordering: f64,
}

impl Network {
    pub(super) fn send(&mut self, packet: Packet) {
        if self.in_flight.len() >= IN_FLIGHT_MAX {
            self.in_flight.remove(0);
        }
        self.in_flight.push(packet);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// Returns the next message, and whether it arrives. Usually takes an old message, sometimes a random one, and
    /// sometimes leaves a duplicate in flight.
    pub(super) fn next(&mut self, random: &mut StdRng) -> Option<(Packet, bool)> {
        if self.in_flight.is_empty() {
            return None;
        }
        let candidates = if random.random_bool(self.reordering) {
            self.in_flight.len()
        } else {
            self.in_flight.len().min(3)
        };
        let at = random.random_range(0..candidates);
        let packet = if random.random_bool(self.duplication) {
            self.in_flight[at].clone()
        } else {
            self.in_flight.remove(at)
        };
        let is_blocked = self.blocked.contains(&(packet.from, packet.to));
        let arrives = !is_blocked && !random.random_bool(self.loss);
        Some((packet, arrives))
    }

    /// Creates a random partition: it isolates one member (in both directions or in one), blocks one direction between
    /// two members, or splits the group in two.
    pub(super) fn partition(&mut self, ids: &[u64], leader: Option<u64>, random: &mut StdRng) {
        self.blocked.clear();
        let any = |random: &mut StdRng| {
            let leader = leader.filter(|_| random.random_bool(0.5));
            leader.unwrap_or(ids[random.random_range(0..ids.len())])
        };
        match random.random_range(0..4) {
            0 => {
                let isolated = any(random);
                for id in ids {
                    self.blocked.extend([(isolated, *id), (*id, isolated)]);
                }
            }
            1 => {
                let isolated = any(random);
                let can_receive = random.random_bool(0.5);
                self.blocked.extend(ids.iter().map(|id| {
                    if can_receive {
                        (isolated, *id)
                    } else {
                        (*id, isolated)
                    }
                }));
            }
            2 => {
                let direction = (any(random), any(random));
                self.blocked.insert(direction);
            }
            _ => {
                let ids = ids.iter().copied();
                let left: BTreeSet<u64> = ids.clone().filter(|_| random.random_bool(0.5)).collect();
                for from in ids.clone() {
                    for to in ids.clone() {
                        if left.contains(&from) != left.contains(&to) {
                            self.blocked.insert((from, to));
                        }
                    }
                }
            }
        }
    }

    pub(super) fn end_partition(&mut self) {
        self.blocked.clear();
    }

    /// Ends all faults permanently.
    pub(super) fn heal(&mut self) {
        self.end_partition();
        (self.loss, self.duplication, self.reordering) = (0.0, 0.0, 0.0);
    }
}
