//! The Kubernetes Events of the pool. A task sends them, so that the reconciler never waits.

use std::collections::BTreeSet;

use api::condition::Reason;
use api_pool::ShardPool;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Client, Resource};
use tokio::sync::mpsc;

use crate::failures::FailedWrite;
use crate::requests::with_timeout;
use crate::tasks::Tasks;

/// Failed writes that get Events. The others get theirs when earlier ones have ended.
const FAILURES_MAX: usize = 64;
/// Events that wait to be sent. When the queue is full, new ones are dropped; the log has them.
const QUEUE_MAX: usize = 4 * FAILURES_MAX;

pub(super) struct EventRecorder {
    queue: mpsc::Sender<(Client, ObjectReference, Event)>,
    /// The messages of the failures that have got their Events.
    announced: BTreeSet<String>,
}

impl EventRecorder {
    /// Starts the task. `replica` is the name of this replica.
    pub(super) fn start(replica: &str, tasks: &mut Tasks) -> Self {
        let reporter = Reporter {
            controller: api::CONTROLLER_NAME.into(),
            instance: Some(replica.to_owned()),
        };
        let (queue, mut events) = mpsc::channel::<(Client, ObjectReference, Event)>(QUEUE_MAX);
        tasks.spawn("pool events", async move {
            while let Some((client, regarding, event)) = events.recv().await {
                // A recorder that has sent an Event with the same reason would drop the new note.
                let recorder = Recorder::new(client, reporter.clone());
                if let Err(failure) = with_timeout(recorder.publish(&event, &regarding)).await {
                    tracing::debug!(error = failure.error, "cannot write a Kubernetes Event");
                }
            }
        });
        Self {
            queue,
            announced: BTreeSet::new(),
        }
    }

    pub(super) fn record_scaling(
        &self,
        client: &Client,
        pool: &ShardPool,
        reason: Reason,
        note: String,
    ) {
        let event = Event {
            type_: EventType::Normal,
            reason: reason.to_string(),
            note: Some(note),
            action: "Scale".into(),
            secondary: None,
        };
        self.send(client, pool.object_ref(&()), event);
    }

    /// Takes all writes that fail now, and records Events for those with a new message.
    pub(super) fn record_failures<'a>(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        failed: impl Iterator<Item = &'a FailedWrite>,
    ) {
        let earlier = std::mem::take(&mut self.announced);
        for FailedWrite { message, owner } in failed.take(FAILURES_MAX) {
            if !self.announced.insert(message.clone()) || earlier.contains(message) {
                continue;
            }
            for regarding in [pool.object_ref(&())].into_iter().chain(owner.clone()) {
                let event = Event {
                    type_: EventType::Warning,
                    reason: Reason::WriteFailed.to_string(),
                    note: Some(message.clone()),
                    action: "Write".into(),
                    secondary: None,
                };
                self.send(client, regarding, event);
            }
        }
    }

    /// Makes the next term record its failures again.
    pub(super) fn forget_failures(&mut self) {
        self.announced.clear();
    }

    fn send(&self, client: &Client, regarding: ObjectReference, event: Event) {
        if self
            .queue
            .try_send((client.clone(), regarding, event))
            .is_err()
        {
            tracing::debug!("too many Kubernetes Events wait; dropping one");
        }
    }
}
