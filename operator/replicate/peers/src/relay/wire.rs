//! Conversion of events to and from protobuf.

use std::sync::Arc;
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Level, SetHash, decode, encode};
use api_wire::gateway_key;
use api_wire::peer::{self, RelayedEvent, relayed_event};
use operator_distribute::{Event, Refusal, ReplicaState, ShardLoad};

/// Longest error message of a shard in bytes. Longer ones are truncated.
const MESSAGE_BYTES_MAX: usize = 16 * 1024;

pub(super) fn to_wire(sequence: u64, event: Event) -> RelayedEvent {
    let served = |shard: ShardId, gateway: &GatewayKey, revision: Revision| peer::Served {
        shard: shard.0,
        gateway: Some(gateway.into()),
        revision: revision.0,
    };
    // A leader of an earlier release ignores the name of the thread.
    let disconnected = |shard: ShardId, stuck_thread| {
        relayed_event::Event::Disconnected(peer::Disconnected {
            shard: shard.0,
            stuck_thread,
        })
    };
    let event = match event {
        Event::Restarted => relayed_event::Event::Restarted(peer::Restarted {}),
        Event::Connected(shard) => {
            relayed_event::Event::Connected(peer::Connected { shard: shard.0 })
        }
        Event::Disconnected(shard) => disconnected(shard, None),
        Event::Stuck(shard, thread) => disconnected(shard, Some(thread)),
        Event::Prepared(shard, gateway, revision) => {
            relayed_event::Event::Prepared(served(shard, &gateway, revision))
        }
        Event::Acknowledged(shard, gateway, revision) => {
            relayed_event::Event::Acknowledged(served(shard, &gateway, revision))
        }
        Event::Directories(shard, revision) => {
            relayed_event::Event::Directories(peer::Directories {
                shard: shard.0,
                revision: revision.0,
            })
        }
        Event::Busy(shard, gateway, revision, by) => relayed_event::Event::Busy(peer::Busy {
            shard: shard.0,
            gateway: Some((&gateway).into()),
            revision: revision.0,
            extend_ms: u64::try_from(by.as_millis()).unwrap_or(u64::MAX),
        }),
        Event::Refused(refusal) => relayed_event::Event::Refused(peer::Refused {
            shard: refusal.shard.0,
            gateway: Some((&refusal.gateway).into()),
            revision: refusal.revision.0,
            entry: refusal.entry.map(|entry| encode(&entry).into()),
            port_unavailable: refusal.port_unavailable,
            is_for_http3: refusal.is_for_http3,
            message: truncate(refusal.message),
        }),
        Event::Load(shard, load) => relayed_event::Event::Load(peer::Load {
            shard: shard.0,
            version: load.version,
            level_max: load.level_max.0,
            admin: load.admin,
            connections: load.connections,
            requests_in_flight: load.requests_in_flight,
            requests_total: load.requests_total,
            rss_bytes: load.rss_bytes,
            usage: encode(&*load.usage).into(),
        }),
    };
    RelayedEvent {
        sequence,
        event: Some(event),
    }
}

/// Returns `None` if a field is missing.
pub(super) fn from_wire(event: relayed_event::Event) -> Option<Event> {
    let event = match event {
        relayed_event::Event::Restarted(_) => Event::Restarted,
        relayed_event::Event::Connected(m) => Event::Connected(ShardId(m.shard)),
        relayed_event::Event::Disconnected(m) => match m.stuck_thread {
            Some(thread) => Event::Stuck(ShardId(m.shard), thread),
            None => Event::Disconnected(ShardId(m.shard)),
        },
        relayed_event::Event::Prepared(m) => Event::Prepared(
            ShardId(m.shard),
            gateway_key(m.gateway).ok()?,
            Revision(m.revision),
        ),
        relayed_event::Event::Acknowledged(m) => Event::Acknowledged(
            ShardId(m.shard),
            gateway_key(m.gateway).ok()?,
            Revision(m.revision),
        ),
        relayed_event::Event::Directories(m) => {
            Event::Directories(ShardId(m.shard), Revision(m.revision))
        }
        relayed_event::Event::Busy(m) => Event::Busy(
            ShardId(m.shard),
            gateway_key(m.gateway).ok()?,
            Revision(m.revision),
            Duration::from_millis(m.extend_ms),
        ),
        relayed_event::Event::Refused(m) => Event::Refused(Refusal {
            shard: ShardId(m.shard),
            gateway: gateway_key(m.gateway).ok()?,
            revision: Revision(m.revision),
            // An invalid key is dropped: the refusal of the revision is still valid without it.
            entry: m.entry.and_then(|entry| decode("entry key", &entry).ok()),
            port_unavailable: m.port_unavailable,
            is_for_http3: m.is_for_http3,
            message: m.message,
        }),
        relayed_event::Event::Load(m) => {
            let load = ShardLoad {
                version: m.version,
                level_max: Level::announced(m.level_max),
                admin: m.admin,
                connections: m.connections,
                requests_in_flight: m.requests_in_flight,
                requests_total: m.requests_total,
                rss_bytes: m.rss_bytes,
                usage: Arc::new(decode("usage", &m.usage).unwrap_or_default()),
            };
            Event::Load(ShardId(m.shard), load)
        }
    };
    Some(event)
}

pub(super) fn state_to_wire(state: ReplicaState) -> peer::ReplicaState {
    let (revision, hash) = state.position.unzip();
    peer::ReplicaState {
        revision: revision.unwrap_or_default().0,
        root_hash: hash
            .map(|hash| hash.to_bytes().to_vec())
            .unwrap_or_default()
            .into(),
        level_max: state.level_max.0,
        stored_level: state.stored_level.0,
    }
}

pub(super) fn state_from_wire(state: &peer::ReplicaState) -> ReplicaState {
    ReplicaState {
        position: SetHash::from_bytes(&state.root_hash)
            .map(|hash| (Revision(state.revision), hash)),
        level_max: Level::announced(state.level_max),
        stored_level: Level::announced(state.stored_level),
    }
}

fn truncate(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(MESSAGE_BYTES_MAX));
    text
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api_snapshot::GatewayEntryKey;
    use proptest::prelude::*;

    use super::*;

    fn event() -> impl Strategy<Value = Event> {
        let shard = any::<u32>().prop_map(ShardId);
        let name = "[a-z]{1,5}";
        let gateway = (name, name).prop_map(|(namespace, name)| GatewayKey::new(&namespace, &name));
        let revision = (shard, gateway, any::<u64>().prop_map(Revision));
        let entry = prop::option::of(Just(GatewayEntryKey::Gateway));
        let refused = (entry, any::<bool>(), ".{0,99}");
        (0..10u8, revision, any::<u32>(), refused).prop_map(|(kind, revision, ms, refused)| {
            let (shard, gateway, revision) = revision;
            match kind {
                0 => Event::Restarted,
                1 => Event::Connected(shard),
                2 => Event::Disconnected(shard),
                3 => Event::Prepared(shard, gateway, revision),
                4 => Event::Acknowledged(shard, gateway, revision),
                5 => Event::Busy(shard, gateway, revision, Duration::from_millis(ms.into())),
                6 => {
                    let load = ShardLoad {
                        version: refused.2.clone(),
                        level_max: Level::announced(ms),
                        admin: refused.2,
                        connections: ms.into(),
                        requests_in_flight: revision.0,
                        requests_total: u64::from(ms) + 1,
                        rss_bytes: u64::from(ms) + 2,
                        usage: Default::default(),
                    };
                    Event::Load(shard, load)
                }
                7 => Event::Stuck(shard, refused.2),
                8 => Event::Directories(shard, revision),
                _ => Event::Refused(Refusal {
                    shard,
                    gateway,
                    revision,
                    entry: refused.0,
                    port_unavailable: refused.1,
                    is_for_http3: refused.1 && revision.0 % 2 == 0,
                    message: refused.2,
                }),
            }
        })
    }

    proptest! {
        #[test]
        fn an_event_is_unchanged_after_conversion_to_protobuf_and_back(event in event(), sequence in any::<u64>()) {
            let wire = to_wire(sequence, event.clone());
            prop_assert_eq!(wire.sequence, sequence);
            prop_assert_eq!(from_wire(wire.event.unwrap()), Some(event));
        }
    }

    #[test]
    fn an_event_without_its_gateway_is_invalid() {
        let event = relayed_event::Event::Prepared(peer::Served::default());
        assert_eq!(from_wire(event), None);
    }

    #[test]
    fn a_long_message_is_truncated_between_characters() {
        let truncated = truncate("é".repeat(MESSAGE_BYTES_MAX));
        assert_eq!(truncated.len(), MESSAGE_BYTES_MAX);
    }
}
