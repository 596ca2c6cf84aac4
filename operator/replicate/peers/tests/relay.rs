//! The events of a follower's shards are relayed to the current leader.

use std::sync::Arc;

use crate::support;
use crate::support::{Claim, Relayed, Replica, start, wait_until};
use api::{GatewayKey, Revision, ShardId};
use operator_distribute::Event;
use operator_identity::Authority;

const SHARD: ShardId = ShardId(7);

fn acknowledged(revision: u64) -> Event {
    let gateway = GatewayKey {
        namespace: "n".into(),
        name: "g".into(),
    };
    Event::Acknowledged(SHARD, gateway, Revision(revision))
}

/// Events of the third replica.
fn relayed(events: impl IntoIterator<Item = Event>) -> Vec<Relayed> {
    let relayed = |event| Relayed::Event(2, event);
    events.into_iter().map(relayed).collect()
}

/// Starts three replicas. The first one leads, and the third one has a shard.
fn three() -> Vec<Replica> {
    three_with(&Arc::new(Authority::generate().unwrap()))
}

fn three_with(authority: &Arc<Authority>) -> Vec<Replica> {
    let replicas = start(&[1, 2, 3].map(|id| Claim::of(id, authority)));
    replicas[0].set_leader(1);
    replicas[2].shards.publish(Event::Connected(SHARD));
    replicas[2].set_leader(1);
    let first = relayed([Event::Restarted, Event::Connected(SHARD)]);
    replicas[0].shards.expect(first);
    replicas
}

#[test]
fn the_leader_receives_each_event_and_a_new_leader_the_current_state() {
    let replicas = three();
    replicas[2].shards.publish(acknowledged(1));
    replicas[0].shards.expect(relayed([acknowledged(1)]));
    let waiting = || replicas[2].metric("shardway_relay_waiting", "");
    wait_until(|| waiting() == 0);

    // The second replica becomes the leader. The third learns this before the first.
    replicas[1].set_leader(2);
    replicas[2].set_leader(2);
    replicas[0].shards.expect([Relayed::Ended(2)]);
    let all = [Event::Restarted, Event::Connected(SHARD), acknowledged(1)];
    replicas[1].shards.expect(relayed(all.clone()));
    replicas[2].shards.publish(acknowledged(2));
    replicas[1].shards.expect(relayed([acknowledged(2)]));

    // The third replica leads for a while.
    replicas[2].set_leader(3);
    replicas[1].shards.expect([Relayed::Ended(2)]);
    replicas[2].set_leader(2);
    let all = all.into_iter().chain([acknowledged(2)]);
    replicas[1].shards.expect(relayed(all));
    assert_eq!(replicas[0].shards.relayed_events(), []);
}

#[test]
fn a_former_leader_rejects_the_relay() {
    let replicas = three();
    replicas[0].set_leader(2);
    replicas[0].shards.expect([Relayed::Ended(2)]);
    let ends = || replicas[2].metric("shardway_relay_ends", "");
    let before = ends();
    wait_until(|| ends() > before + 1);
    assert_eq!(replicas[0].shards.relayed_events(), []);
    replicas[0].set_leader(1);
    let all = [Event::Restarted, Event::Connected(SHARD)];
    replicas[0].shards.expect(relayed(all));
}

#[test]
fn a_crash_of_a_follower_ends_its_relay() {
    let mut replicas = three();
    replicas[2].crash();
    replicas[0].shards.expect([Relayed::Ended(2)]);
}

#[test]
fn the_relay_restarts_with_the_current_state_if_the_follower_is_too_slow() {
    let replicas = three();
    replicas[2].shards.end_events();
    let mut expected = vec![Relayed::Ended(2)];
    expected.extend(relayed([Event::Restarted, Event::Connected(SHARD)]));
    replicas[0].shards.expect(expected);
}

#[test]
fn a_newer_relay_of_a_replica_starts_after_the_end_of_the_older_one() {
    let authority = Arc::new(Authority::generate().unwrap());
    let mut replicas = three_with(&authority);
    let leader = replicas.remove(0);
    // A second instance of the third replica, while the connection of the first is still open.
    let again = Replica::start(
        &Claim::of(3, &authority),
        support::free(),
        leader.directory.clone(),
    );
    again.set_leader(1);
    wait_until(|| leader.shards.relayed_events().len() >= 2);
    assert_eq!(
        leader.shards.relayed_events()[..2],
        [Relayed::Ended(2), Relayed::Event(2, Event::Restarted)]
    );
}
