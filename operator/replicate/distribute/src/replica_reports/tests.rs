use proptest::prelude::*;

use super::*;

const HERE: Replica = Replica::Local;
const THERE: Replica = Replica::Remote(2);
const SHARD: ShardId = ShardId(0);

fn web() -> GatewayKey {
    GatewayKey::new("team-a", "web")
}

fn acknowledged(revision: u64) -> Event {
    Event::Acknowledged(SHARD, web(), Revision(revision))
}

fn prepared(revision: u64) -> Event {
    Event::Prepared(SHARD, web(), Revision(revision))
}

#[test]
fn the_newest_connection_determines_the_state_of_a_shard() {
    let mut reports = ReplicaReports::default();
    reports.apply(THERE, Event::Connected(SHARD));
    assert_eq!(reports.apply(THERE, prepared(5)), [prepared(5)]);
    let connected = reports.apply(HERE, Event::Connected(SHARD));
    assert_eq!(connected, [Event::Connected(SHARD)]);
    assert_eq!(
        reports.apply(THERE, prepared(6)),
        [],
        "from the older connection"
    );
    assert_eq!(reports.apply(HERE, acknowledged(5)), [acknowledged(5)]);
    // The old stream ends later.
    assert_eq!(reports.apply(THERE, Event::Disconnected(SHARD)), []);
    assert_eq!(reports.apply(HERE, prepared(7)), [prepared(7)]);
    assert_eq!(
        reports.all_events(),
        [Event::Connected(SHARD), acknowledged(5), prepared(7)]
    );
    let gone = reports.apply(HERE, Event::Disconnected(SHARD));
    assert_eq!(gone, [Event::Disconnected(SHARD)]);
    assert_eq!(reports.all_events(), []);
    assert!(reports.connections.is_empty());
}

#[test]
fn the_other_connection_is_used_when_the_newest_is_lost() {
    let mut reports = ReplicaReports::default();
    // The shard moved from there to here, and the events from there arrive late.
    reports.apply(HERE, Event::Connected(SHARD));
    reports.apply(THERE, Event::Connected(SHARD));
    assert_eq!(reports.apply(HERE, acknowledged(5)), []);
    let expected = [Event::Connected(SHARD), acknowledged(5)];
    assert_eq!(reports.apply(THERE, Event::Disconnected(SHARD)), expected);
    reports.apply(THERE, Event::Connected(SHARD));
    assert_eq!(reports.remove_replica(THERE), expected, "the relay ended");
    assert_eq!(reports.apply(HERE, prepared(6)), [prepared(6)]);
}

#[test]
fn a_new_relay_starts_with_the_state_of_all_shards() {
    let mut reports = ReplicaReports::default();
    assert_eq!(reports.replica_events(HERE), [Event::Restarted]);
    reports.apply(HERE, Event::Connected(SHARD));
    reports.apply(THERE, Event::Connected(ShardId(1)));
    let refusal = |revision| {
        Event::Refused(Refusal {
            shard: SHARD,
            gateway: web(),
            revision: Revision(revision),
            entry: None,
            port_unavailable: true,
            is_for_http3: false,
            message: "address in use".into(),
        })
    };
    for event in [acknowledged(3), prepared(5), refusal(6)] {
        reports.apply(HERE, event);
    }
    let state = [acknowledged(3), prepared(5), refusal(6)];
    let begin = [Event::Restarted, Event::Connected(SHARD)];
    assert_eq!(reports.replica_events(HERE), [&begin[..], &state].concat());
    assert_eq!(
        reports.gateway_events(SHARD, &web(), Revision(5)),
        state[1..]
    );
    assert_eq!(reports.gateway_events(SHARD, &web(), Revision(7)), []);
    reports.apply(HERE, acknowledged(6));
    assert_eq!(
        reports.gateway_events(SHARD, &web(), Revision(0)),
        [acknowledged(6)]
    );
    reports.retain(|_, _| false);
    assert_eq!(reports.replica_events(HERE), begin);
    // Events of a shard without an open stream are ignored.
    reports.apply(THERE, acknowledged(9));
    assert_eq!(reports.gateway_events(SHARD, &web(), Revision(0)), []);
}

#[test]
fn only_the_newest_load_is_stored() {
    let mut reports = ReplicaReports::default();
    reports.apply(THERE, Event::Connected(SHARD));
    let load = |connections| {
        let load = ShardLoad {
            connections,
            ..ShardLoad::default()
        };
        Event::Load(SHARD, load)
    };
    for connections in 0..9 {
        let events = reports.apply(THERE, load(connections));
        assert_eq!(events, [load(connections)]);
    }
    let expected = [Event::Connected(SHARD), load(8)];
    assert_eq!(reports.all_events(), expected);
    // The leader is the newest connection now.
    reports.apply(HERE, Event::Connected(SHARD));
    assert_eq!(reports.apply(THERE, load(9)), []);
    assert_eq!(reports.all_events(), [Event::Connected(SHARD)]);
}

proptest! {
    /// Shards move between replicas. Each replica relays events in order, with any delay. When all events have arrived, the state
    /// is the one that the shard reported on its open stream.
    #[test]
    fn the_open_stream_determines_the_final_state(
        steps in proptest::collection::vec((0..3_u8, 0..3_u64, 0..6_u8), 1..80),
    ) {
        let mut reports = ReplicaReports::default();
        let mut in_flight: BTreeMap<u64, Vec<Event>> = BTreeMap::new();
        // The shard's state as the rollout sees it; `None` if it is not connected.
        let mut seen: Option<Revision> = None;
        let (mut at, mut truth) = (None, Revision(0));
        let update = |seen: &mut Option<Revision>, events: Vec<Event>| {
            for event in events {
                match event {
                    Event::Connected(_) => *seen = Some(Revision(0)),
                    Event::Disconnected(_) => *seen = None,
                    Event::Acknowledged(_, _, revision) => *seen = Some(revision),
                    _ => {}
                }
            }
        };
        for (action, replica, delay) in steps {
            match action {
                0 => {
                    if let Some(old) = at.replace(replica) {
                        in_flight.entry(old).or_default().push(Event::Disconnected(SHARD));
                    }
                    let there = in_flight.entry(replica).or_default();
                    there.push(Event::Connected(SHARD));
                    if truth > Revision(0) {
                        there.push(acknowledged(truth.0));
                    }
                }
                1 => {
                    if let Some(at) = at {
                        truth = Revision(truth.0 + 1);
                        in_flight.entry(at).or_default().push(acknowledged(truth.0));
                    }
                }
                _ => {
                    let queue = in_flight.entry(replica).or_default();
                    let some = usize::from(delay).min(queue.len());
                    for event in queue.drain(..some) {
                        update(&mut seen, reports.apply(Replica::Remote(replica), event));
                    }
                }
            }
        }
        for (replica, queue) in in_flight {
            for event in queue {
                update(&mut seen, reports.apply(Replica::Remote(replica), event));
            }
        }
        prop_assert_eq!(seen, at.map(|_| truth));
    }
}
