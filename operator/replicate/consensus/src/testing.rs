//! Shared by the tests of this crate: a state machine that records all proposals, and the seeds of simulations.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeMap;
use std::ops::Range;

use crate::state_machine::StateMachine;

/// Index and data of each applied proposal.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Recorder {
    pub(crate) applied: BTreeMap<u64, Vec<u8>>,
}

impl Recorder {
    pub(crate) fn proposals(&self) -> Vec<Vec<u8>> {
        self.applied.values().cloned().collect()
    }
}

impl StateMachine for Recorder {
    type Output = u64;

    fn apply(&mut self, index: u64, data: &[u8]) -> u64 {
        let newest = self.applied.last_key_value().map_or(0, |(index, _)| *index);
        assert!(newest < index, "{index} was applied after {newest}");
        self.applied.insert(index, data.to_vec());
        index
    }

    fn snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (index, data) in &self.applied {
            bytes.extend_from_slice(&index.to_le_bytes());
            bytes.extend_from_slice(&(data.len() as u64).to_le_bytes());
            bytes.extend_from_slice(data);
        }
        bytes
    }

    fn restore(&mut self, mut bytes: &[u8]) -> Result<(), String> {
        self.applied.clear();
        while let Some((index, rest)) = bytes.split_first_chunk::<8>() {
            let (len, rest) = rest.split_first_chunk::<8>().ok_or("incomplete length")?;
            let (data, rest) = rest
                .split_at_checked(u64::from_le_bytes(*len) as usize)
                .ok_or("incomplete data")?;
            self.applied
                .insert(u64::from_le_bytes(*index), data.to_vec());
            bytes = rest;
        }
        Ok(())
    }
}

/// Returns the seeds to run: only `CONSENSUS_SEED` if set, otherwise `CONSENSUS_SEEDS` or `default`
/// seeds from `CONSENSUS_FIRST_SEED` or 0.
pub(crate) fn seeds(default: u64) -> Range<u64> {
    let number = |name| Some(std::env::var(name).ok()?.parse::<u64>().unwrap());
    let first = number("CONSENSUS_FIRST_SEED").unwrap_or(0);
    match number("CONSENSUS_SEED") {
        Some(seed) => seed..seed + 1,
        None => first..first + number("CONSENSUS_SEEDS").unwrap_or(default),
    }
}
