//! Messages from shards, converted to events. Resync requests are handled here.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::{Revision, ShardId};
use api_snapshot::decode;
use api_wire::delivery::{self, FromShard, from_shard};
use api_wire::{WireError, gateway_key};

use super::{Streams, messages};
use crate::event::{Event, Refusal, ShardLoad};

/// Characters of a thread's name that are kept. Linux has at most 15.
const THREAD_NAME_MAX: usize = 32;

impl Streams {
    /// Processes a message of a shard.
    pub(crate) fn message(
        &mut self,
        shard: ShardId,
        message: FromShard,
        now: Duration,
    ) -> Vec<Event> {
        let event = match message.message {
            Some(from_shard::Message::Resync(request)) => return self.resync(shard, request, now),
            Some(from_shard::Message::Stuck(report)) => return self.stuck(shard, &report),
            Some(from_shard::Message::Load(load)) => Ok(self.load(shard, &load)),
            Some(from_shard::Message::FactsApplied(applied)) => {
                Ok(self.facts_applied(shard, Revision(applied.revision)))
            }
            Some(message) => event(shard, message),
            None => Ok(None),
        };
        match event {
            Ok(event) => event.into_iter().collect(),
            Err(error) => {
                tracing::warn!(%shard, %error, "invalid message ignored");
                Vec::new()
            }
        }
    }

    /// Closes the stream, so that no earlier answer of the shard counts any more.
    fn stuck(&mut self, shard: ShardId, report: &delivery::Stuck) -> Vec<Event> {
        // The name appears in the terminals of users.
        let printable = report.thread.chars().filter(|letter| !letter.is_control());
        let thread: String = printable.take(THREAD_NAME_MAX).collect();
        self.metrics.stuck.fetch_add(1, Ordering::Relaxed);
        tracing::warn!(%shard, thread, "a thread of the shard is stuck; the shard ends");
        let closed = self.disconnected(shard).into_iter();
        closed
            .map(|_| Event::Stuck(shard, thread.clone()))
            .collect()
    }

    fn facts_applied(&mut self, shard: ShardId, revision: Revision) -> Option<Event> {
        let is_expected = self.streams.get_mut(&shard)?.facts_applied(revision);
        let applied = is_expected.then_some(Event::Directories(shard, revision));
        self.report_directories(shard).or(applied)
    }

    fn load(&mut self, shard: ShardId, load: &delivery::Load) -> Option<Event> {
        let stream = self.streams.get_mut(&shard)?;
        stream.load = ShardLoad {
            connections: load.connections,
            requests_in_flight: load.requests_in_flight,
            requests_total: load.requests_total,
            rss_bytes: load.rss_bytes,
            usage: Arc::new(decode("usage", &load.usage).unwrap_or_default()),
            ..std::mem::take(&mut stream.load)
        };
        // Before its hello is answered, a shard is not connected.
        let is_answered = !self.unanswered.contains_key(&shard);
        is_answered.then(|| Event::Load(shard, stream.load.clone()))
    }

    fn resync(&mut self, shard: ShardId, request: delivery::Resync, now: Duration) -> Vec<Event> {
        self.metrics.resyncs.fetch_add(1, Ordering::Relaxed);
        let gateway = gateway_key(request.gateway).ok();
        tracing::warn!(%shard, reason = request.reason, ?gateway, "shard requests a resync");
        if let Some(gateway) = &gateway
            && !self.interest.shards_of(gateway).contains(&shard)
        {
            return self.send(
                shard,
                [messages::drop_gateway(gateway)].into_iter().collect(),
            );
        }
        if let (Some(gateway), Some(stream)) = (&gateway, self.streams.get_mut(&shard))
            && request.active > 0
        {
            let active = Revision(request.active);
            stream.active.insert(gateway.clone(), active);
        }
        if self.resyncs.request((shard, gateway), now) {
            self.metrics.resyncs_delayed.fetch_add(1, Ordering::Relaxed);
        }
        Vec::new()
    }
}

/// The event in an answer to a revision; `None` for other messages.
fn event(shard: ShardId, message: from_shard::Message) -> Result<Option<Event>, WireError> {
    let event = match message {
        from_shard::Message::Prepared(m) => {
            Event::Prepared(shard, gateway_key(m.gateway)?, Revision(m.revision))
        }
        from_shard::Message::Acknowledged(m) => {
            Event::Acknowledged(shard, gateway_key(m.gateway)?, Revision(m.revision))
        }
        from_shard::Message::Busy(m) => {
            let by = Duration::from_millis(u64::from(m.extend_ms));
            Event::Busy(shard, gateway_key(m.gateway)?, Revision(m.revision), by)
        }
        from_shard::Message::Refused(m) => Event::Refused(Refusal {
            shard,
            port_unavailable: matches!(
                m.reason(),
                delivery::RefusedReason::PortUnavailable
                    | delivery::RefusedReason::Http3PortUnavailable
            ),
            is_for_http3: m.reason() == delivery::RefusedReason::Http3PortUnavailable,
            gateway: gateway_key(m.gateway)?,
            revision: Revision(m.revision),
            entry: decode("entry key", &m.entry).ok(),
            message: m.message,
        }),
        _ => return Ok(None),
    };
    Ok(Some(event))
}
