//! The queue of events from this replica's shards to the leader. [pure except for its channel]

use std::collections::{BTreeMap, VecDeque};

use api::ShardId;
use tokio::sync::mpsc;

use crate::event::{Event, ShardLoad};

/// Events that wait beside those in the channel. If there are more, the current state of all shards replaces them.
const QUEUE_MAX: usize = 16 * 1024;

/// Events on their way to the leader.
#[derive(Debug)]
pub(crate) struct Relay {
    sender: mpsc::Sender<Event>,
    /// Bounded by `queue_max`.
    queue: VecDeque<Event>,
    queue_max: usize,
    /// The newest load of each shard. Sent after the queue.
    loads: BTreeMap<ShardId, ShardLoad>,
}

impl Relay {
    /// A relay that first sends the current state of this replica's shards.
    pub(crate) fn new(sender: mpsc::Sender<Event>, state: Vec<Event>) -> Self {
        let mut relay = Self {
            sender,
            queue: VecDeque::new(),
            queue_max: QUEUE_MAX,
            loads: BTreeMap::new(),
        };
        relay.restart(state);
        relay
    }

    /// Replaces all waiting events by the current state of this replica's shards.
    pub(crate) fn restart(&mut self, state: Vec<Event>) {
        self.clear();
        self.queue_max = QUEUE_MAX.max(2 * state.len());
        for event in state {
            self.push(event);
        }
    }

    /// Discards all waiting events, because this replica leads.
    pub(crate) fn clear(&mut self) {
        self.queue.clear();
        self.loads.clear();
    }

    /// Adds an event. Returns false if the queue is full: the caller must then call [`Relay::restart`].
    pub(crate) fn push(&mut self, event: Event) -> bool {
        match event {
            Event::Load(shard, load) => {
                self.loads.insert(shard, load);
                return true;
            }
            Event::Disconnected(shard) | Event::Stuck(shard, _) => {
                self.loads.remove(&shard);
            }
            _ => {}
        }
        if self.queue.len() >= self.queue_max {
            return false;
        }
        self.queue.push_back(event);
        true
    }

    /// Whether an event waits.
    pub(crate) fn has_events(&self) -> bool {
        !self.queue.is_empty() || !self.loads.is_empty()
    }

    /// The channel, to wait for capacity.
    pub(crate) fn sender(&self) -> mpsc::Sender<Event> {
        self.sender.clone()
    }

    /// Sends as many events as the channel has capacity for. Returns false if the receiver is closed.
    pub(crate) fn flush(&mut self) -> bool {
        while self.has_events() {
            let permit = match self.sender.try_reserve() {
                Ok(permit) => permit,
                Err(mpsc::error::TrySendError::Full(())) => return true,
                Err(mpsc::error::TrySendError::Closed(())) => return false,
            };
            let load = || {
                let (shard, load) = self.loads.pop_first()?;
                Some(Event::Load(shard, load))
            };
            if let Some(event) = self.queue.pop_front().or_else(load) {
                permit.send(event);
            }
        }
        !self.sender.is_closed()
    }
}
