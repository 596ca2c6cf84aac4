//! The expected behaviour of all members together.

use std::collections::BTreeMap;

use crate::state_machine::StateMachine;

/// Sizes of proposals. A small one fits into an entry; a large one needs several chunks.
const SMALL_BYTES: usize = 50;
const LARGE_BYTES: usize = 20_000;

/// Returns the data of the proposal with this number.
pub(super) fn proposal_data(number: u64) -> Vec<u8> {
    let mut bytes = number.to_le_bytes().to_vec();
    let len = if number.is_multiple_of(15) {
        LARGE_BYTES
    } else {
        SMALL_BYTES
    };
    bytes.resize(len, number as u8);
    bytes
}

/// Extends a hash over all earlier proposals by one proposal.
fn extend_hash(mut hash: u64, index: u64, number: u64) -> u64 {
    for word in [index, number] {
        hash = (hash ^ word)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15)
            .rotate_left(29);
    }
    hash
}

/// A change of a replica's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    /// Index and number of a proposal. The number is `None` if the data differs from every proposal.
    Applied(u64, Option<u64>),
    /// Index and hash of the restored state.
    Restored(u64, u64),
}

/// The replicated state machine: a hash over all applied proposals.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) struct Replica {
    pub(super) last: u64,
    pub(super) hash: u64,
    /// Events that are not checked yet.
    pub(super) events: Vec<Event>,
}

impl StateMachine for Replica {
    type Output = u64;

    fn apply(&mut self, index: u64, data: &[u8]) -> u64 {
        let number = data
            .first_chunk::<8>()
            .map(|bytes| u64::from_le_bytes(*bytes));
        let number = number.filter(|number| proposal_data(*number) == data);
        self.events.push(Event::Applied(index, number));
        let number = number.unwrap_or(u64::MAX);
        self.hash = extend_hash(self.hash, index, number);
        self.last = index;
        number
    }

    fn snapshot(&self) -> Vec<u8> {
        [self.last.to_le_bytes(), self.hash.to_le_bytes()].concat()
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        let words = bytes.as_chunks::<8>().0;
        let [last, hash] = words else {
            return Err("expected two numbers".to_owned());
        };
        self.last = u64::from_le_bytes(*last);
        self.hash = u64::from_le_bytes(*hash);
        self.events.push(Event::Restored(self.last, self.hash));
        Ok(())
    }
}

/// The sequence of proposals that all members must apply, as far as any member has applied it.
#[derive(Debug, Default)]
pub(super) struct Model {
    /// Index -> number of the proposal, and hash through it.
    applied: BTreeMap<u64, (u64, u64)>,
    /// Index -> number.
    acknowledged: BTreeMap<u64, u64>,
    /// Term -> highest index that its leader acknowledged.
    acknowledged_by_term: BTreeMap<u64, u64>,
    /// Term -> member.
    leaders: BTreeMap<u64, u64>,
}

impl Model {
    /// Checks an event of a replica. `before` and the result are the index and the hash of its state.
    pub(super) fn check_event(
        &mut self,
        before: (u64, u64),
        event: Event,
    ) -> Result<(u64, u64), String> {
        match event {
            Event::Restored(last, hash) => match self.applied.get(&last) {
                _ if (last, hash) == (0, 0) => Ok((0, 0)),
                Some((_, expected)) if *expected == hash => Ok((last, hash)),
                expected => Err(format!(
                    "restored state {last}/{hash:x}, expected {expected:?}"
                )),
            },
            Event::Applied(index, None) => {
                Err(format!("the data at index {index} was never proposed"))
            }
            Event::Applied(index, Some(number)) => self.check_applied(before, index, number),
        }
    }

    fn check_applied(
        &mut self,
        (last, hash): (u64, u64),
        index: u64,
        number: u64,
    ) -> Result<(u64, u64), String> {
        let previous = self.applied.range(..index).next_back();
        let previous = previous.map_or(0, |(index, _)| *index);
        if previous != last {
            return Err(format!(
                "index {index} was applied after {last}, expected {previous}"
            ));
        }
        let hash = extend_hash(hash, index, number);
        let newest = self.newest();
        match self.applied.get(&index) {
            Some(expected) if *expected == (number, hash) => {}
            None if newest < index => {
                self.applied.insert(index, (number, hash));
            }
            expected => {
                return Err(format!(
                    "index {index} is proposal {number}, another member applied {expected:?} (newest index {newest})"
                ));
            }
        }
        Ok((index, hash))
    }

    /// Returns the last index that any member has applied.
    pub(super) fn newest(&self) -> u64 {
        self.applied.last_key_value().map_or(0, |(index, _)| *index)
    }

    /// Records that a leader of `term` acknowledged a proposal.
    pub(super) fn acknowledge(&mut self, term: u64, index: u64, number: u64) -> Result<(), String> {
        if self.applied.get(&index).map(|(number, _)| *number) != Some(number) {
            return Err(format!(
                "proposal {number} was acknowledged at index {index}, but is not there"
            ));
        }
        self.acknowledged.insert(index, number);
        let highest = self.acknowledged_by_term.entry(term).or_default();
        *highest = index.max(*highest);
        Ok(())
    }

    /// Returns the number of acknowledged proposals.
    pub(super) fn acknowledged(&self) -> u64 {
        self.acknowledged.len() as u64
    }

    /// Returns the highest acknowledged index.
    pub(super) fn acknowledged_through(&self) -> u64 {
        self.acknowledged
            .last_key_value()
            .map_or(0, |(index, _)| *index)
    }

    /// Checks that `id` is the only raft leader of a term.
    pub(super) fn check_leader(&mut self, term: u64, id: u64) -> Result<(), String> {
        let leader = *self.leaders.entry(term).or_insert(id);
        if leader == id {
            return Ok(());
        }
        Err(format!("term {term} has two leaders: {leader} and {id}"))
    }

    pub(super) fn leaders(&self) -> u64 {
        self.leaders.len() as u64
    }

    /// Checks that a member that reports itself as leader of `term` has applied all proposals that earlier leaders
    /// acknowledged.
    pub(super) fn check_leader_is_ready(&self, term: u64, applied: u64) -> Result<(), String> {
        let earlier = self.acknowledged_by_term.range(..=term);
        let required = earlier.map(|(_, index)| *index).max().unwrap_or(0);
        if applied >= required {
            return Ok(());
        }
        Err(format!(
            "leads in term {term} and has applied index {applied}, but {required} was acknowledged before"
        ))
    }
}
