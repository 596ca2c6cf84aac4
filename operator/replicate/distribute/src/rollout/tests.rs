#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use proptest::prelude::*;

use super::*;

const MS: Duration = Duration::from_millis(1);

fn gateway() -> GatewayKey {
    GatewayKey::new("team-a", "web")
}

/// Places the Gateway on shards, with others that join or leave.
fn place(rollout: &mut Rollout, shards: &[u32], others: &[u32], at: u64) -> Vec<Effect> {
    let mut all: Vec<ShardId> = shards.iter().chain(others).copied().map(ShardId).collect();
    all.sort_unstable();
    let placed = GatewayShards {
        endpoints: shards.iter().copied().map(ShardId).collect(),
        leaving: Vec::new(),
        all,
    };
    rollout.placed(&gateway(), &placed, Revision(at), MS * 10)
}

fn rollout(shards: u32) -> Rollout {
    let mut rollout = Rollout::new(500 * MS, Duration::ZERO);
    let all: Vec<u32> = (0..shards).collect();
    place(&mut rollout, &all, &[], 1);
    for shard in 0..shards {
        rollout.connected(ShardId(shard), Duration::ZERO);
    }
    rollout
}

/// A commit whose cause was seen in the same moment.
fn commit(rollout: &mut Rollout, revision: u64, now: Duration) -> Vec<Effect> {
    rollout.committed(&gateway(), Revision(revision), now, "", now)
}

fn propagated(revision: u64, shards: (u32, u32), took: u32) -> Effect {
    Effect::Report(RolloutReport::Propagated {
        gateway: gateway(),
        revision: Revision(revision),
        shards: Coverage::of((0..shards.1).map(ShardId), |shard| shard.0 < shards.0),
        took: MS * took,
    })
}

fn fenced(shard: u32) -> Effect {
    Effect::Report(RolloutReport::Fenced {
        shard: ShardId(shard),
        gateway: gateway(),
    })
}

/// A shard refuses a revision. Returns the effects besides the report of it.
fn refuse(rollout: &mut Rollout, shard: u32, revision: u64, now: Duration) -> Vec<Effect> {
    let refusal = Refusal {
        shard: ShardId(shard),
        gateway: gateway(),
        revision: Revision(revision),
        entry: None,
        port_unavailable: true,
        is_for_http3: false,
        message: "address in use".into(),
    };
    let mut effects = rollout.refused(refusal.clone(), now);
    let report = Effect::Report(RolloutReport::Refused(refusal));
    assert_eq!(effects.remove(0), report);
    effects
}

#[test]
fn a_revision_is_activated_when_the_last_live_shard_has_prepared() {
    let mut rollout = rollout(2);
    assert_eq!(commit(&mut rollout, 5, MS), []);
    assert_eq!(
        rollout.prepared(ShardId(0), &gateway(), Revision(5), MS * 2),
        []
    );
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(5), MS * 3);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(5))]);
    rollout.activated(&gateway(), Revision(5), false, MS * 4);
    assert_eq!(
        rollout.acknowledged(ShardId(1), &gateway(), Revision(5), MS * 5),
        []
    );
    let effects = rollout.acknowledged(ShardId(0), &gateway(), Revision(5), MS * 6);
    assert_eq!(effects, [propagated(5, (2, 2), 5)]);
}

#[test]
fn a_shard_that_disconnects_is_not_waited_for() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    let effects = rollout.disconnected(ShardId(1), MS * 2);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(5))]);
}

#[test]
fn a_refused_revision_waits_for_a_newer_one() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    refuse(&mut rollout, 1, 5, MS);
    assert_eq!(rollout.tick(MS * 1000), []);
    commit(&mut rollout, 7, MS * 1001);
    rollout.prepared(ShardId(0), &gateway(), Revision(7), MS * 1002);
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(7), MS * 1003);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(7))]);
}

#[test]
fn a_silent_shard_is_fenced_after_the_deadline_and_returns_when_it_answers() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    assert_eq!(rollout.tick(MS * 400), []);
    assert_eq!(
        rollout.tick(MS * 501),
        [fenced(1), Effect::Activate(gateway(), Revision(5))]
    );
    assert_eq!(rollout.fenced(), 1);
    rollout.prepared(ShardId(1), &gateway(), Revision(5), MS * 600);
    assert_eq!(rollout.fenced(), 0);
}

#[test]
fn only_a_change_or_a_late_report_needs_frequent_ticks() {
    let (mut rollout, second) = (serving(), |count: u32| 1000 * count * MS);
    for shard in [0, 1] {
        rollout
            .endpoints
            .heard_at
            .insert(ShardId(shard), second(60));
    }
    rollout.tick(second(60));
    rollout.endpoint_reports(second(60));
    let is_due = [61, 62, 63, 64].map(|at| rollout.has_deadlines(second(at)));
    assert_eq!(is_due, [false, false, true, true]);
    commit(&mut rollout, 9, second(61));
    assert!(rollout.has_deadlines(second(61)));
}

#[test]
fn no_shard_is_fenced_when_most_are_silent_and_this_is_reported_once() {
    let mut rollout = rollout(3);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    let waiting = Effect::Report(RolloutReport::Waiting {
        gateway: gateway(),
        revision: Revision(5),
        prepared: 1,
        total: 3,
    });
    assert_eq!(rollout.tick(MS * 600), [waiting]);
    assert_eq!(rollout.tick(MS * 700), []);
}

#[test]
fn a_busy_shard_extends_the_deadline() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    rollout.busy(&gateway(), Revision(5), MS * 300, MS * 450);
    assert_eq!(rollout.tick(MS * 700), []);
    assert!(!rollout.tick(MS * 751).is_empty());
}

#[test]
fn without_live_shards_the_first_one_that_connects_decides() {
    let mut rollout = Rollout::new(500 * MS, Duration::ZERO);
    place(&mut rollout, &[0, 1], &[], 1);
    commit(&mut rollout, 5, MS);
    assert_eq!(rollout.tick(MS * 5000), []);
    rollout.connected(ShardId(1), MS * 6000);
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(5), MS * 6001);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(5))]);
}

#[test]
fn after_a_start_the_first_shard_that_connects_does_not_decide_alone() {
    let mut rollout = Rollout::new(500 * MS, MS * 1000);
    rollout.restored(&gateway(), Revision(3), MS * 1000);
    commit(&mut rollout, 5, MS * 1000);
    place(&mut rollout, &[0, 1], &[], 1);
    rollout.connected(ShardId(0), MS * 1100);
    rollout.acknowledged(ShardId(0), &gateway(), Revision(3), MS * 1100);
    let first = rollout.prepared(ShardId(0), &gateway(), Revision(5), MS * 1101);
    assert_eq!(first, []);
    assert_eq!(
        rollout.tick(MS * 1900),
        [],
        "the other shard is not fenced either"
    );
    rollout.connected(ShardId(1), MS * 2000);
    let second = rollout.prepared(ShardId(1), &gateway(), Revision(5), MS * 2001);
    assert_eq!(second, [Effect::Activate(gateway(), Revision(5))]);
}

#[test]
fn a_shard_that_connects_late_does_not_delay_the_rollout_and_is_reported() {
    let mut rollout = Rollout::new(500 * MS, Duration::ZERO);
    rollout.restored(&gateway(), Revision(3), Duration::ZERO);
    place(&mut rollout, &[0, 1], &[], 1);
    rollout.connected(ShardId(0), MS * 100);
    let first = rollout.acknowledged(ShardId(0), &gateway(), Revision(3), MS * 100);
    assert_eq!(first, []);
    assert_eq!(rollout.tick(MS * 2100), [propagated(3, (1, 2), 2100)]);
    rollout.connected(ShardId(1), MS * 9000);
    let more = rollout.acknowledged(ShardId(1), &gateway(), Revision(3), MS * 9000);
    assert_eq!(more, [propagated(3, (2, 2), 2100)]);
    // Another reconnect changes nothing.
    rollout.disconnected(ShardId(1), MS * 9100);
    rollout.connected(ShardId(1), MS * 9200);
    let again = rollout.acknowledged(ShardId(1), &gateway(), Revision(3), MS * 9200);
    assert_eq!(again, []);
}

#[test]
fn a_fenced_shard_that_returns_is_reported() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    rollout.tick(MS * 600);
    rollout.activated(&gateway(), Revision(5), false, MS * 601);
    let without = rollout.acknowledged(ShardId(0), &gateway(), Revision(5), MS * 602);
    assert_eq!(without, [propagated(5, (1, 2), 601)]);
    let with = rollout.acknowledged(ShardId(1), &gateway(), Revision(5), MS * 900);
    assert_eq!(with, [propagated(5, (2, 2), 601)]);
}

#[test]
fn answers_for_revisions_that_were_not_committed_are_ignored() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 2, MS);
    for shard in [0, 1] {
        let (at, now) = (Revision(8817), MS * 2);
        assert_eq!(
            rollout.acknowledged(ShardId(shard), &gateway(), at, now),
            []
        );
        assert_eq!(rollout.prepared(ShardId(shard), &gateway(), at, now), []);
    }
    rollout.prepared(ShardId(0), &gateway(), Revision(2), MS * 3);
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(2), MS * 3);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(2))]);
    rollout.activated(&gateway(), Revision(2), false, MS * 4);
    assert_eq!(rollout.tick(MS * 5), []);
}

#[test]
fn a_recreated_gateway_uses_the_shards_of_its_old_placement() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    for shard in [0, 1] {
        rollout.prepared(ShardId(shard), &gateway(), Revision(5), MS * 2);
    }
    let gone = rollout.activated(&gateway(), Revision(5), true, MS * 3);
    assert_eq!(gone, [propagated(5, (0, 2), 2)]);
    for shard in [0, 1] {
        let late = rollout.acknowledged(ShardId(shard), &gateway(), Revision(5), MS * 4);
        assert_eq!(late, []);
    }
    commit(&mut rollout, 8, MS * 5);
    rollout.prepared(ShardId(0), &gateway(), Revision(8), MS * 6);
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(8), MS * 6);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(8))]);
}

#[test]
fn removed_and_unknown_gateways_use_no_memory() {
    let mut rollout = rollout(2);
    let other = GatewayKey::new("team-b", "web");
    rollout.prepared(ShardId(0), &other, Revision(5), MS);
    rollout.acknowledged(ShardId(0), &other, Revision(5), MS);
    rollout.busy(&other, Revision(5), MS, MS);
    rollout.placed(&other, &GatewayShards::default(), Revision(2), MS);
    assert_eq!(rollout.gateways.len(), 1);
    commit(&mut rollout, 5, MS);
    rollout.activated(&gateway(), Revision(5), true, MS * 3);
    place(&mut rollout, &[], &[], 4);
    assert!(rollout.gateways.is_empty() && rollout.unsettled.is_empty());
}

#[test]
fn frequent_commits_are_activated_as_far_as_all_shards_have_prepared() {
    let mut rollout = rollout(2);
    // Each shard is always one commit behind, and every activation takes the time of one commit.
    let (mut active, mut last) = (0, 0);
    for round in 1..1000_u64 {
        let now = MS * u32::try_from(round).unwrap();
        let mut effects = commit(&mut rollout, round, now);
        for shard in [0, 1].into_iter().filter(|_| round > 1) {
            effects.extend(rollout.prepared(ShardId(shard), &gateway(), Revision(round - 1), now));
            if active > 0 {
                let served = Revision(active);
                effects.extend(rollout.acknowledged(ShardId(shard), &gateway(), served, now));
            }
        }
        effects.extend(rollout.tick(now));
        for effect in effects {
            match effect {
                Effect::Activate(_, revision) => {
                    active = revision.0;
                    let more = rollout.activated(&gateway(), revision, false, now);
                    assert_eq!(more, []);
                }
                Effect::Report(RolloutReport::Propagated { revision, took, .. }) => {
                    assert!(took <= MS * 3, "{took:?}");
                    last = revision.0;
                }
                other => panic!("{other:?}"),
            }
        }
    }
    assert!(active >= 998 && last >= 996, "{active} {last}");
}

#[test]
fn frequent_commits_do_not_postpone_the_deadline_of_a_silent_shard() {
    let mut rollout = rollout(2);
    let mut fenced_in = None;
    for round in 1..1000_u64 {
        let now = MS * u32::try_from(round).unwrap();
        let mut effects = commit(&mut rollout, round, now);
        effects.extend(rollout.prepared(ShardId(0), &gateway(), Revision(round), now));
        effects.extend(rollout.tick(now));
        if effects.contains(&fenced(1)) {
            fenced_in = Some(round);
            break;
        }
    }
    assert_eq!(fenced_in, Some(501));
}

#[test]
fn propagation_time_starts_when_the_operator_saw_the_change() {
    let mut rollout = rollout(1);
    rollout.committed(&gateway(), Revision(5), MS * 40, "trace", MS * 100);
    assert_eq!(rollout.traceparent(&gateway(), Revision(5)), Some("trace"));
    rollout.committed(&gateway(), Revision(6), MS * 90, "", MS * 101);
    rollout.prepared(ShardId(0), &gateway(), Revision(6), MS * 110);
    rollout.activated(&gateway(), Revision(6), false, MS * 120);
    let effects = rollout.acknowledged(ShardId(0), &gateway(), Revision(6), MS * 140);
    assert_eq!(effects, [propagated(6, (1, 1), 50)]);
}

fn moving(placed: u64, serving: &[u32]) -> Effect {
    Effect::Report(RolloutReport::Moving {
        gateway: gateway(),
        placed: Revision(placed),
        serving: serving.iter().copied().map(ShardId).collect(),
        is_active: true,
    })
}

/// Two shards have acknowledged revision 5.
fn serving() -> Rollout {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.activated(&gateway(), Revision(5), false, MS * 2);
    for shard in [0, 1] {
        rollout.acknowledged(ShardId(shard), &gateway(), Revision(5), MS * 3);
    }
    rollout
}

#[test]
fn the_shards_that_serve_a_moving_gateway_are_reported() {
    let mut rollout = serving();
    rollout.connected(ShardId(2), MS * 4);
    assert_eq!(place(&mut rollout, &[0, 1], &[2], 7), [moving(7, &[0, 1])]);
    let effects = rollout.acknowledged(ShardId(2), &gateway(), Revision(5), MS * 20);
    assert_eq!(
        effects,
        [moving(7, &[0, 1, 2])],
        "the joining shard is not in `Propagated`"
    );
    // It replaces a shard that leaves.
    let effects = place(&mut rollout, &[1, 2], &[0], 8);
    assert_eq!(
        effects,
        [
            Effect::Report(RolloutReport::Propagated {
                gateway: gateway(),
                revision: Revision(5),
                shards: Coverage::of([1, 2].map(ShardId), |_| true),
                took: 2 * MS
            }),
            moving(8, &[0, 1, 2])
        ]
    );
    assert_eq!(
        rollout.disconnected(ShardId(0), MS * 30),
        [moving(8, &[1, 2])]
    );
    assert_eq!(place(&mut rollout, &[1, 2], &[], 9), []);
    assert_eq!(rollout.tick(MS * 5000), []);
}

#[test]
fn a_gateway_without_an_active_revision_can_move_at_once() {
    let mut rollout = rollout(1);
    commit(&mut rollout, 5, MS);
    let at_once = Effect::Report(RolloutReport::Moving {
        gateway: gateway(),
        placed: Revision(7),
        serving: vec![ShardId(0), ShardId(1)],
        is_active: false,
    });
    assert_eq!(place(&mut rollout, &[0], &[1], 7), [at_once]);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS * 20);
    let effects = rollout.activated(&gateway(), Revision(5), false, MS * 30);
    assert_eq!(effects, [moving(7, &[])]);
    let gone = rollout.activated(&gateway(), Revision(5), true, MS * 40);
    assert_eq!(gone.last(), Some(&moving(7, &[0, 1])));
}

#[test]
fn a_leaving_shard_that_lacks_the_revision_is_missing_until_it_has_left() {
    let mut rollout = rollout(3);
    let placed = GatewayShards {
        endpoints: vec![ShardId(0), ShardId(1)],
        leaving: vec![ShardId(2)],
        all: (0..3).map(ShardId).collect(),
    };
    rollout.placed(&gateway(), &placed, Revision(2), MS);
    rollout.disconnected(ShardId(2), MS);
    commit(&mut rollout, 5, MS);
    rollout.activated(&gateway(), Revision(5), false, MS);
    rollout.acknowledged(ShardId(0), &gateway(), Revision(5), MS);
    let effects = rollout.acknowledged(ShardId(1), &gateway(), Revision(5), MS);
    assert!(effects.contains(&propagated(5, (2, 3), 0)), "{effects:?}");
    let effects = place(&mut rollout, &[0, 1], &[], 6);
    assert_eq!(effects, [propagated(5, (2, 2), 0)]);
}

#[test]
fn a_silent_joining_shard_is_fenced_and_does_not_count() {
    let mut rollout = serving();
    rollout.connected(ShardId(2), MS * 4);
    place(&mut rollout, &[0, 1], &[2], 7);
    commit(&mut rollout, 8, MS * 20);
    for shard in [0, 1] {
        let effects = rollout.prepared(ShardId(shard), &gateway(), Revision(8), MS * 21);
        assert_eq!(effects, [], "the joining shard has not prepared it");
    }
    assert_eq!(
        rollout.tick(MS * 521),
        [fenced(2), Effect::Activate(gateway(), Revision(8))]
    );
    rollout.activated(&gateway(), Revision(8), false, MS * 522);
    rollout.acknowledged(ShardId(0), &gateway(), Revision(8), MS * 523);
    let effects = rollout.acknowledged(ShardId(1), &gateway(), Revision(8), MS * 523);
    assert!(effects.contains(&propagated(8, (2, 2), 503)), "{effects:?}");
    // When it answers, it is no longer fenced.
    let effects = rollout.acknowledged(ShardId(2), &gateway(), Revision(8), MS * 600);
    assert_eq!(effects, [moving(7, &[0, 1, 2])]);
    assert_eq!(rollout.fenced(), 0);
}

#[test]
fn a_joining_shard_that_refuses_does_not_delay_the_rollout() {
    let mut rollout = serving();
    rollout.connected(ShardId(2), MS * 4);
    place(&mut rollout, &[0, 1], &[2], 7);
    commit(&mut rollout, 8, MS * 20);
    rollout.prepared(ShardId(0), &gateway(), Revision(8), MS * 21);
    assert_eq!(refuse(&mut rollout, 2, 8, MS * 21), []);
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(8), MS * 22);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(8))]);
    // The rollout waits for it again when it can serve a newer revision,
    rollout.activated(&gateway(), Revision(8), false, MS * 23);
    commit(&mut rollout, 9, MS * 30);
    rollout.prepared(ShardId(2), &gateway(), Revision(9), MS * 33);
    commit(&mut rollout, 10, MS * 40);
    rollout.prepared(ShardId(0), &gateway(), Revision(10), MS * 41);
    let effects = rollout.prepared(ShardId(1), &gateway(), Revision(10), MS * 41);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(9))]);
    // and no longer when it refuses the newest one.
    let effects = refuse(&mut rollout, 2, 10, MS * 42);
    assert_eq!(effects, [Effect::Activate(gateway(), Revision(10))]);
}

#[derive(Debug, Clone)]
enum Event {
    Commit,
    Answer(u32),
    Connect(u32),
    Disconnect(u32),
    Tick(u64),
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = prop_oneof![
        Just(Event::Commit),
        (0..4_u32).prop_map(Event::Answer),
        (0..4_u32).prop_map(Event::Connect),
        (0..4_u32).prop_map(Event::Disconnect),
        (1..900_u64).prop_map(Event::Tick),
    ];
    proptest::collection::vec(event, 1..120)
}

proptest! {
    /// For random events: a revision is activated only if each live, unfenced shard has prepared it or a newer one; activations
    /// never repeat or go back; the number of fenced shards stays within its limit; and when all shards have answered, the newest
    /// revision is propagated.
    #[test]
    fn rollouts_are_safe_and_complete(events in events()) {
        let mut rollout = rollout(4);
        let mut live: BTreeSet<u32> = (0..4).collect();
        let mut prepared: BTreeMap<u32, Revision> = BTreeMap::new();
        let (mut tip, mut active, mut now) = (Revision(0), Revision(0), Duration::ZERO);
        let finish: Vec<Event> = (0..4).map(Event::Connect).chain([Event::Commit])
            .chain((0..4).map(Event::Answer)).chain((0..4).map(Event::Answer)).collect();
        let mut propagated = Revision(0);
        for event in events.into_iter().chain(finish) {
            now += MS;
            let mut effects = match event {
                Event::Commit => {
                    tip = Revision(tip.0 + 1);
                    commit(&mut rollout, tip.0, now)
                }
                // The shard prepares the newest revision and serves the active one.
                Event::Answer(n) if live.contains(&n) => {
                    prepared.insert(n, tip);
                    let mut effects = rollout.prepared(ShardId(n), &gateway(), tip, now);
                    if active.0 > 0 {
                        effects.extend(rollout.acknowledged(ShardId(n), &gateway(), active, now));
                    }
                    effects
                }
                Event::Answer(_) => Vec::new(),
                Event::Connect(n) => {
                    live.insert(n);
                    prepared.remove(&n);
                    rollout.connected(ShardId(n), now);
                    Vec::new()
                }
                Event::Disconnect(n) => {
                    live.remove(&n);
                    prepared.remove(&n);
                    rollout.disconnected(ShardId(n), now)
                }
                Event::Tick(ms) => {
                    now += MS * u32::try_from(ms).unwrap_or(1);
                    rollout.tick(now)
                }
            };
            while let Some(effect) = effects.pop() {
                match effect {
                    Effect::Activate(_, revision) => {
                        prop_assert!(revision <= tip && revision > active);
                        let unprepared: Vec<u32> = live.iter().copied()
                            .filter(|n| prepared.get(n).is_none_or(|at| *at < revision)).collect();
                        prop_assert!(unprepared.len() <= rollout.fenced());
                        active = revision;
                        effects.extend(rollout.activated(&gateway(), revision, false, now));
                    }
                    Effect::Report(RolloutReport::Propagated { revision, .. }) => {
                        // Reported again for one more shard, or for a newer revision.
                        prop_assert!(revision >= propagated && revision <= active);
                        propagated = revision;
                    }
                    Effect::Report(RolloutReport::Fenced { .. }) => prop_assert!(rollout.fenced() <= 1),
                    Effect::Report(_) => {}
                }
            }
        }
        prop_assert_eq!(propagated, tip);
    }
}

#[test]
fn silent_shards_lose_their_traffic_within_the_limits_of_fencing() {
    for (shards, silent, withdrawn) in [(2, 1, 1), (1, 1, 0), (2, 2, 0), (4, 2, 0), (8, 2, 2)] {
        let mut rollout = rollout(shards);
        commit(&mut rollout, 5, MS);
        rollout.activated(&gateway(), Revision(5), false, MS);
        for shard in 0..shards {
            assert_eq!(rollout.endpoint_reports(MS), []);
            rollout.acknowledged(ShardId(shard), &gateway(), Revision(5), MS);
        }
        assert_eq!(rollout.endpoint_reports(MS).len(), 1);
        for shard in 0..silent {
            rollout.disconnected(ShardId(shard), MS);
        }
        for (ms, expected) in [(1, 0), (4000, 0), (6000, withdrawn)] {
            rollout.endpoint_reports(ms * MS);
            assert_eq!(
                rollout.withdrawn(),
                expected,
                "{silent} of {shards} after {ms} ms"
            );
        }
    }
}

#[test]
fn the_shards_of_a_lost_zone_lose_their_traffic_above_the_limit() {
    for (zones, withdrawn) in [("aabc", 2), ("aaac", 0), ("abcc", 0)] {
        let mut rollout = rollout(4);
        rollout.set_zones(
            (0..)
                .map(ShardId)
                .zip(zones.chars().map(String::from))
                .collect(),
        );
        commit(&mut rollout, 5, MS);
        rollout.activated(&gateway(), Revision(5), false, MS);
        for shard in 0..4 {
            rollout.acknowledged(ShardId(shard), &gateway(), Revision(5), MS);
        }
        rollout.disconnected(ShardId(0), MS);
        rollout.disconnected(ShardId(1), MS);
        for ms in [1, 6000] {
            rollout.endpoint_reports(ms * MS);
        }
        assert_eq!(rollout.withdrawn(), withdrawn, "{zones}");
    }
}

#[test]
fn shards_without_contact_are_unreachable_unless_they_are_withdrawn() {
    let both = [0, 1].map(ShardId);
    for (lost, is_silent, expected) in [(1, true, 0), (1, false, 0), (2, true, 2), (2, false, 2)] {
        let mut rollout = rollout(2);
        commit(&mut rollout, 5, MS);
        rollout.activated(&gateway(), Revision(5), false, MS);
        for shard in both {
            rollout.acknowledged(shard, &gateway(), Revision(5), MS);
            rollout.heard(shard, MS);
        }
        let (lost, others) = both.split_at(lost);
        let mut unreachable = Vec::new();
        let mut check = |rollout: &mut Rollout, ms: u32, expected: usize| {
            for shard in others {
                rollout.heard(*shard, ms * MS);
            }
            for report in rollout.endpoint_reports(ms * MS) {
                if let RolloutReport::Endpoints(_, shards) = report {
                    assert_eq!(shards.is_cut_off, shards.unreachable == both);
                    unreachable = shards.unreachable;
                }
            }
            assert_eq!(
                unreachable,
                both[..expected],
                "{lost:?}, {is_silent}, {ms} ms"
            );
        };
        let disconnect = |rollout: &mut Rollout, ms: u32| {
            for shard in lost {
                rollout.disconnected(*shard, ms * MS);
            }
        };
        if !is_silent {
            disconnect(&mut rollout, 1);
        }
        check(&mut rollout, 2, 0);
        check(&mut rollout, 4000, 0);
        check(&mut rollout, 6000, expected);
        disconnect(&mut rollout, 6500);
        check(&mut rollout, 7000, expected);
        check(&mut rollout, 8000, expected);
        for shard in lost {
            rollout.connected(*shard, 9000 * MS);
            rollout.acknowledged(*shard, &gateway(), Revision(5), 9000 * MS);
        }
        check(&mut rollout, 9000, 0);
    }
}

#[test]
fn a_stuck_shard_is_unreachable_although_it_is_withdrawn() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.activated(&gateway(), Revision(5), false, MS);
    for shard in [0, 1].map(ShardId) {
        rollout.acknowledged(shard, &gateway(), Revision(5), MS);
    }
    rollout.stuck(ShardId(0), 2000 * MS);
    let reports = (2..60).flat_map(|second| rollout.endpoint_reports(second * 1000 * MS));
    let Some(RolloutReport::Endpoints(_, shards)) = reports.last() else {
        panic!("no report");
    };
    assert_eq!([shards.withdrawn, shards.unreachable], [[ShardId(0)]; 2]);
}

#[test]
fn a_stall_of_the_leader_is_no_silence_of_the_shards() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    rollout.activated(&gateway(), Revision(5), false, MS);
    for shard in [0, 1].map(ShardId) {
        rollout.acknowledged(shard, &gateway(), Revision(5), MS);
        rollout.heard(shard, MS);
    }
    rollout.endpoint_reports(1000 * MS);
    rollout.stalled(6000 * MS, 8000 * MS);
    assert_eq!(rollout.endpoint_reports(8000 * MS), []);
    assert_ne!(rollout.endpoint_reports(12_000 * MS), []);
}

#[test]
fn a_shard_that_stops_reporting_loses_its_traffic_although_its_stream_is_open() {
    for (silent, withdrawn) in [(0, 0), (1, 1), (2, 0)] {
        let mut rollout = rollout(2);
        commit(&mut rollout, 5, MS);
        rollout.activated(&gateway(), Revision(5), false, MS);
        for shard in [0, 1].map(ShardId) {
            rollout.acknowledged(shard, &gateway(), Revision(5), MS);
            rollout.heard(shard, MS);
        }
        for (ms, first_heard, expected) in
            [(4000, silent, 0), (6000, silent, withdrawn), (8000, 0, 0)]
        {
            for shard in first_heard..2 {
                rollout.heard(ShardId(shard), ms * MS);
            }
            rollout.endpoint_reports(ms * MS);
            assert_eq!(rollout.withdrawn(), expected, "{silent} after {ms} ms");
        }
    }
}

#[test]
fn a_stuck_shard_loses_its_traffic_at_once_within_the_limits_and_until_it_confirms() {
    for (stuck, withdrawn) in [(1, 1), (2, 1), (3, 0)] {
        let mut rollout = rollout(4);
        commit(&mut rollout, 5, MS);
        rollout.activated(&gateway(), Revision(5), false, MS);
        for shard in 0..4 {
            rollout.acknowledged(ShardId(shard), &gateway(), Revision(5), MS);
        }
        rollout.endpoint_reports(2000 * MS);
        rollout.stuck(ShardId(0), 2001 * MS);
        rollout.endpoint_reports(2001 * MS);
        assert_eq!(rollout.withdrawn(), 1);
        for shard in 1..stuck {
            rollout.stuck(ShardId(shard), 2002 * MS);
        }
        for second in 3..30 {
            rollout.endpoint_reports(second * 1000 * MS);
            assert_eq!(rollout.withdrawn(), withdrawn, "{stuck} after {second} s");
        }
        for shard in (0..stuck).map(ShardId) {
            rollout.connected(shard, 30_000 * MS);
            rollout.acknowledged(shard, &gateway(), Revision(5), 30_000 * MS);
        }
        rollout.endpoint_reports(30_000 * MS);
        assert_eq!(rollout.withdrawn(), 0);
    }
}

/// Commits a revision of many Gateways on the shards 0 and 1. Shard 0 prepares those from `first_prepared` on; shard 1 is silent.
fn with_a_silent_shard(gateways: usize, first_prepared: usize) -> Rollout {
    let mut rollout = rollout(2);
    rollout.tick(RECONNECT_WITHIN);
    let shards = vec![ShardId(0), ShardId(1)];
    let placed = GatewayShards {
        endpoints: shards.clone(),
        leaving: Vec::new(),
        all: shards,
    };
    for number in 0..gateways {
        let (gateway, now) = (
            GatewayKey::new("a", &format!("{number:05}")),
            RECONNECT_WITHIN,
        );
        rollout.placed(&gateway, &placed, Revision(1), now);
        rollout.committed(&gateway, Revision(5), now, "", now);
        if number >= first_prepared {
            rollout.prepared(ShardId(0), &gateway, Revision(5), now);
        }
    }
    rollout
}

fn activations_of_a_late_tick(rollout: &mut Rollout) -> usize {
    let effects = rollout.tick(RECONNECT_WITHIN * 2).into_iter();
    effects
        .filter(|effect| matches!(effect, Effect::Activate(..)))
        .count()
}

#[test]
fn all_gateways_continue_without_a_fenced_shard() {
    let mut rollout = with_a_silent_shard(3, 0);
    assert_eq!(
        [(); 2].map(|()| activations_of_a_late_tick(&mut rollout)),
        [1, 2]
    );
}

#[test]
fn a_shard_that_hangs_after_a_refusal_is_fenced_at_the_deadline_of_the_correction() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    refuse(&mut rollout, 1, 5, MS);
    commit(&mut rollout, 7, MS * 9000);
    rollout.prepared(ShardId(0), &gateway(), Revision(7), MS * 9001);
    assert_eq!(rollout.tick(MS * 9400), []);
    assert_eq!(
        rollout.tick(MS * 9500),
        [fenced(1), Effect::Activate(gateway(), Revision(7))]
    );
}

#[test]
fn a_joining_shard_gets_a_whole_deadline() {
    let mut rollout = rollout(2);
    rollout.connected(ShardId(2), Duration::ZERO);
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    refuse(&mut rollout, 1, 5, MS);
    place(&mut rollout, &[0, 1], &[2], 6);
    assert_eq!(rollout.tick(MS * 505), []);
    assert_eq!(rollout.tick(MS * 510), [fenced(2)]);
}

#[test]
fn the_ticks_reach_each_deadline_of_a_large_rollout() {
    let mut rollout = with_a_silent_shard(CHECKS_MAX + 1, CHECKS_MAX);
    assert_eq!(
        [(); 2].map(|()| activations_of_a_late_tick(&mut rollout)),
        [0, 1]
    );
}

#[test]
fn a_shard_that_hangs_after_it_prepared_a_refused_revision_is_fenced() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    refuse(&mut rollout, 1, 5, MS);
    commit(&mut rollout, 7, MS * 2);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS * 100);
    rollout.prepared(ShardId(1), &gateway(), Revision(7), MS * 100);
    assert_eq!(rollout.tick(MS * 599), []);
    assert_eq!(
        rollout.tick(MS * 600),
        [fenced(0), Effect::Activate(gateway(), Revision(7))]
    );
}

#[test]
fn a_corrected_refusal_does_not_excuse_a_missing_acknowledgement() {
    let mut rollout = rollout(2);
    commit(&mut rollout, 5, MS);
    refuse(&mut rollout, 1, 5, MS);
    commit(&mut rollout, 7, MS);
    for shard in [0, 1] {
        rollout.prepared(ShardId(shard), &gateway(), Revision(7), MS);
    }
    rollout.activated(&gateway(), Revision(7), false, MS);
    rollout.acknowledged(ShardId(0), &gateway(), Revision(7), MS);
    assert_eq!(rollout.tick(MS * 501).first(), Some(&fenced(1)));
}

#[test]
fn a_later_refusal_does_not_hide_an_earlier_one() {
    let mut rollout = rollout(2);
    for revision in [5, 7] {
        commit(&mut rollout, revision, MS);
        refuse(&mut rollout, 1, revision, MS);
    }
    commit(&mut rollout, 9, MS);
    rollout.prepared(ShardId(1), &gateway(), Revision(9), MS);
    assert_eq!(
        rollout.prepared(ShardId(0), &gateway(), Revision(5), MS),
        []
    );
    assert_eq!(
        rollout.prepared(ShardId(0), &gateway(), Revision(9), MS),
        [Effect::Activate(gateway(), Revision(9))]
    );
}

#[test]
fn a_shard_that_refused_the_active_revision_has_time_for_the_correction() {
    let mut rollout = rollout(2);
    rollout.restored(&gateway(), Revision(5), MS);
    rollout.acknowledged(ShardId(0), &gateway(), Revision(5), MS);
    refuse(&mut rollout, 1, 5, MS);
    commit(&mut rollout, 7, MS * 9000);
    for shard in [0, 1] {
        rollout.prepared(ShardId(shard), &gateway(), Revision(7), MS * 9000);
    }
    assert_eq!(rollout.tick(MS * 9001), []);
    rollout.activated(&gateway(), Revision(7), false, MS * 9002);
    assert_eq!(rollout.tick(MS * 9003), []);
}

#[test]
fn the_silent_shards_of_one_pool_do_not_use_up_the_fences_of_another() {
    let mut rollout = rollout(2);
    let other = GatewayKey::new("team-b", "web");
    let shards = vec![ShardId(1000), ShardId(1001)];
    let placed = GatewayShards {
        endpoints: shards.clone(),
        leaving: Vec::new(),
        all: shards.clone(),
    };
    rollout.placed(&other, &placed, Revision(2), Duration::ZERO);
    for shard in shards {
        rollout.connected(shard, Duration::ZERO);
    }
    commit(&mut rollout, 5, MS);
    rollout.prepared(ShardId(0), &gateway(), Revision(5), MS);
    rollout.committed(&other, Revision(6), MS, "", MS);
    rollout.prepared(ShardId(1000), &other, Revision(6), MS);
    let effects = rollout.tick(MS * 501);
    assert!(effects.contains(&Effect::Activate(gateway(), Revision(5))));
    assert!(effects.contains(&Effect::Activate(other, Revision(6))));
}
