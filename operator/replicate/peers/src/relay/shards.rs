//! The interface between the relay and the distributor.

use std::sync::Arc;

use futures::future::BoxFuture;
use operator_consensus::Leadership;
use operator_distribute::{Distributor, Event, Replicas};
use tokio::sync::{mpsc, watch};

/// The events of shards; [`Distributor`] implements it.
pub trait Shards: Send + Sync + 'static {
    /// Subscribes to the events of this replica's shards. Starts with [`Event::Restarted`] and the current state. The channel
    /// closes if the receiver is too slow.
    fn events(&self) -> BoxFuture<'_, mpsc::Receiver<Event>>;

    /// Handles an event of another replica's shard. `replica` is the ordinal. The replica waits until this returns.
    fn relayed(&self, replica: u64, event: Event) -> BoxFuture<'_, ()>;

    /// Handles the end of a relay: the state of that replica's shards is unknown.
    fn relay_ended(&self, replica: u64) -> BoxFuture<'_, ()>;
}

impl Shards for Distributor {
    fn events(&self) -> BoxFuture<'_, mpsc::Receiver<Event>> {
        Box::pin(self.events())
    }

    fn relayed(&self, replica: u64, event: Event) -> BoxFuture<'_, ()> {
        Box::pin(self.relayed(replica, event))
    }

    fn relay_ended(&self, replica: u64) -> BoxFuture<'_, ()> {
        Box::pin(self.relay_ended(replica))
    }
}

/// What the relay of a replica needs.
pub struct RelayConfig {
    /// The source of events while another replica leads, and their destination while this replica leads.
    pub shards: Arc<dyn Shards>,
    /// The state of this replica, and the destination of the states of followers.
    pub replicas: Arc<Replicas>,
    /// The current leader.
    pub leadership: watch::Receiver<Leadership>,
}
