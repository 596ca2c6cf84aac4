//! The order in which Events are sent. Each namespace has one request at a time, so one whose
//! requests hang in a webhook delays no other. [pure]

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{QUEUE_MAX, Record};

/// Namespaces whose Events are sent at the same time.
const SENDING_MAX: usize = 8;

/// The Events that wait, by namespace.
#[derive(Default)]
pub(super) struct Lanes {
    /// Each Event has the number of its arrival.
    waiting: BTreeMap<String, VecDeque<(u64, Record)>>,
    sending: BTreeSet<String>,
    arrivals: u64,
}

impl Lanes {
    /// Adds an Event. Above [`QUEUE_MAX`], it returns the last one of the longest lane.
    pub(super) fn push(&mut self, record: Record) -> Option<Record> {
        self.arrivals += 1;
        let namespace = record.regarding.object.namespace.to_string();
        let lane = self.waiting.entry(namespace).or_default();
        lane.push_back((self.arrivals, record));
        if self.waiting.values().map(VecDeque::len).sum::<usize>() <= QUEUE_MAX {
            return None;
        }
        let longest = self.waiting.values_mut().max_by_key(|lane| lane.len())?;
        let (_, dropped) = longest.pop_back()?;
        self.waiting.retain(|_, lane| !lane.is_empty());
        Some(dropped)
    }

    /// Takes the oldest Event that can be sent now. Call [`Lanes::sent`] after the attempt.
    pub(super) fn take_next(&mut self) -> Option<Record> {
        if self.sending.len() >= SENDING_MAX {
            return None;
        }
        let lanes = self.waiting.iter_mut();
        let (namespace, lane) = lanes
            .filter(|(namespace, _)| !self.sending.contains(*namespace))
            .min_by_key(|(_, lane)| lane.front().map(|(arrival, _)| *arrival))?;
        let (_, record) = lane.pop_front()?;
        self.sending.insert(namespace.clone());
        self.waiting.retain(|_, lane| !lane.is_empty());
        Some(record)
    }

    pub(super) fn sent(&mut self, record: &Record) {
        self.sending
            .remove(record.regarding.object.namespace.as_str());
    }
}
