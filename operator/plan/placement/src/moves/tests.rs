#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::VecDeque;

use api::TenantId;
use api_snapshot::tenancy::Sharing;
use api_snapshot::{EntrySet, Fact, FactKey, Op};
use proptest::prelude::*;

use super::*;
use crate::{AddressMode, AddressRequest, Request};

const SECOND: Duration = Duration::from_secs(1);
/// How long clients use the previous endpoints after a change.
const ENDPOINTS_DELAY: u64 = 4;

fn settings(waits_for_endpoints: bool) -> Settings {
    Settings {
        at_once_max: 3,
        leave_after: SECOND * 6,
        overlap: None,
        waits_for_endpoints,
    }
}

fn key(n: usize) -> GatewayKey {
    GatewayKey::new(&format!("team-{}", n / 2), &format!("g{n}"))
}

/// Each tenant has two Gateways.
fn tenant(n: usize) -> TenantId {
    TenantId::Namespace(key(n).namespace.into())
}

fn request(n: usize) -> Request {
    Request {
        pool: Some(PoolNumber::MAIN),
        tenant: tenant(n),
        address: AddressRequest::Any,
        ports: [PortKey::tcp(80), PortKey::tcp(443)].into(),
        sharing: None,
        tier: Default::default(),
    }
}

/// Simulated shards and clients.
#[derive(Default)]
struct Simulation {
    now: u64,
    revision: u64,
    placements: BTreeMap<GatewayKey, (Revision, Placement)>,
    /// The time at which each shard of a Gateway starts to serve it.
    serves_from: BTreeMap<(GatewayKey, ShardId), u64>,
    /// Endpoints that clients use, with the time until which they use them.
    endpoints: BTreeMap<GatewayKey, Vec<(u64, Vec<ShardId>)>>,
    /// Reports of serving shards that have not arrived yet.
    reports: VecDeque<(GatewayKey, Revision, Vec<ShardId>)>,
}

impl Simulation {
    /// Commits a placement. New shards serve the Gateway after `delay`.
    fn commit(&mut self, gateway: &GatewayKey, placement: &Placement, delay: u64) {
        self.revision += 1;
        let all = placement.all_shards();
        self.serves_from
            .retain(|(other, shard), _| other != gateway || all.contains(shard));
        for shard in all {
            let from = self.now + delay;
            self.serves_from
                .entry((gateway.clone(), shard))
                .or_insert(from);
        }
        let placed = (Revision(self.revision), placement.clone());
        self.placements.insert(gateway.clone(), placed);
    }

    fn is_serving(&self, gateway: &GatewayKey, shard: ShardId) -> bool {
        let from = self.serves_from.get(&(gateway.clone(), shard));
        from.is_some_and(|from| *from <= self.now)
    }

    fn send_reports(&mut self) {
        for (gateway, (placed, placement)) in &self.placements {
            let all = placement.all_shards().into_iter();
            let serving = all
                .filter(|shard| self.is_serving(gateway, *shard))
                .collect();
            self.reports.push_back((gateway.clone(), *placed, serving));
        }
    }

    /// Writes the endpoints of a Gateway. Clients use the previous ones for [`ENDPOINTS_DELAY`].
    fn write_endpoints(&mut self, gateway: &GatewayKey) -> Vec<ShardId> {
        let shards = self.placements[gateway].1.shards.clone();
        let endpoints = self.endpoints.entry(gateway.clone()).or_default();
        if endpoints.last().is_none_or(|(_, last)| *last != shards) {
            if let Some((until, _)) = endpoints.last_mut() {
                *until = self.now + ENDPOINTS_DELAY;
            }
            endpoints.push((u64::MAX, shards.clone()));
        }
        endpoints.retain(|(until, _)| *until > self.now);
        shards
    }

    /// Every shard that a client may connect to serves the Gateway.
    fn check_endpoints(&self) -> Result<(), TestCaseError> {
        for (gateway, endpoints) in &self.endpoints {
            for (until, shards) in endpoints.iter().filter(|(until, _)| *until > self.now) {
                prop_assert!(!shards.is_empty());
                for shard in shards {
                    let is_serving = self.is_serving(gateway, *shard);
                    prop_assert!(
                        is_serving,
                        "clients of {gateway} use {shard} until {until}, but it does not serve"
                    );
                }
            }
        }
        Ok(())
    }
}

#[test]
fn a_member_keeps_its_leaving_shards_until_its_new_placement_is_reported() {
    let mut allocator = Allocator::new(3, 3, AddressMode::Services);
    let (member, both) = (key(2), [ShardId(0), ShardId(1)]);
    let request = Request {
        sharing: Some(Sharing::Member(key(0))),
        ports: BTreeSet::new(),
        ..request(2)
    };
    allocator.plan(&member, &request);
    let mut moves = Moves::new(settings(false));
    for (shards, revision) in [(2, 5), (1, 6)] {
        allocator.resize(PoolNumber::MAIN, shards, 1);
        moves.plan(&allocator);
        let steps = moves.due(&mut allocator, Duration::ZERO);
        moves.committed(&steps, Revision(revision));
        moves.serving(&member, Revision(5), both);
    }
    let leaving = |allocator: &Allocator| allocator.placement(&member).unwrap().leaving;
    moves.due(&mut allocator, SECOND * 60);
    assert_eq!(leaving(&allocator), [ShardId(1), ShardId(2)]);
    moves.serving(&member, Revision(6), both);
    moves.due(&mut allocator, SECOND * 60);
    assert_eq!(leaving(&allocator), []);
}

#[test]
fn a_move_keeps_the_target_ports() {
    let mut allocator = Allocator::new(1, 1, AddressMode::Services);
    let first = allocator.plan(&key(0), &request(0));
    assert_eq!(first.placement.shards, [ShardId(0)]);
    let mut moves = Moves::new(settings(true));
    allocator.resize(PoolNumber::MAIN, 2, 2);
    moves.plan(&allocator);
    let at = Duration::ZERO;
    let steps = moves.due(&mut allocator, at);
    assert_eq!(steps.len(), 1);
    assert_eq!(steps[0].placement.joining, [ShardId(1)]);
    assert_eq!(steps[0].placement.shards, [ShardId(0)]);
    assert!(moves.due(&mut allocator, at).is_empty());
    // Reports are ignored until the step is committed.
    let both = [ShardId(0), ShardId(1)];
    moves.serving(&key(0), Revision(9), both);
    assert!(moves.due(&mut allocator, at).is_empty());
    moves.committed(&steps, Revision(5));
    moves.serving(&key(0), Revision(4), both);
    moves.serving(&key(0), Revision(5), [ShardId(0)]);
    assert!(moves.due(&mut allocator, at).is_empty());
    moves.serving(&key(0), Revision(5), both);
    let steps = moves.due(&mut allocator, at);
    assert_eq!(steps[0].placement, Placement::new(both.to_vec(), None));
    assert_eq!(moves.counts(), (0, 0));
    assert_eq!(
        allocator.highest_shards().into_values().max(),
        Some(ShardId(1))
    );
    assert_eq!(allocator.bindings(&key(0)), Some(&first.bindings));
    // The pool shrinks again.
    allocator.resize(PoolNumber::MAIN, 1, 1);
    moves.plan(&allocator);
    let steps = moves.due(&mut allocator, at);
    assert_eq!(steps[0].placement.shards, [ShardId(0)]);
    assert_eq!(steps[0].placement.leaving, [ShardId(1)]);
    moves.committed(&steps, Revision(6));
    moves.serving(&key(0), Revision(6), both);
    assert!(moves.due(&mut allocator, SECOND * 60).is_empty());
    assert_eq!(moves.waiting_for_endpoints().count(), 1);
    moves.endpoints_written(&key(0), &both, &allocator, SECOND * 60);
    assert_eq!(
        moves.waiting_for_endpoints().count(),
        1,
        "the old endpoints"
    );
    moves.endpoints_written(&key(0), &[ShardId(0)], &allocator, SECOND * 60);
    assert_eq!(
        allocator.highest_shards().into_values().max(),
        Some(ShardId(1))
    );
    assert!(moves.due(&mut allocator, SECOND * 65).is_empty());
    let steps = moves.due(&mut allocator, SECOND * 66);
    assert_eq!(steps[0].placement, Placement::new(vec![ShardId(0)], None));
    assert_eq!(
        allocator.highest_shards().into_values().max(),
        Some(ShardId(0))
    );
    assert_eq!(allocator.bindings(&key(0)), Some(&first.bindings));
}

#[test]
fn shards_where_the_target_port_is_in_use_are_avoided_if_possible() {
    // Two Gateways on different shards have the same target port.
    let placed = |n: usize, shard: u32, target_port: u16| {
        let binding = Binding {
            addresses: Vec::new(),
            public_port: 80,
            target_port,
        };
        [
            Op::put(
                &FactKey::Placement(key(n)),
                &Fact::Placement(Placement::new(vec![ShardId(shard)], None)),
            ),
            Op::put(
                &FactKey::Binding(key(n), PortKey::tcp(80)),
                &Fact::Binding(binding),
            ),
        ]
    };
    let facts = [placed(0, 0, 4000), placed(1, 1, 4000)].concat();
    let mut allocator = Allocator::new(2, 2, AddressMode::Services);
    allocator.restore(&facts.iter().collect::<EntrySet>(), |_| None);
    assert!(allocator.misplaced().is_empty());
    // Only shard 0 remains, so the Gateway gets another target port.
    allocator.resize(PoolNumber::MAIN, 1, 1);
    assert_eq!(allocator.misplaced(), [key(1)].into());
    let planned = allocator.start_move(&key(1)).unwrap();
    assert_eq!(planned.placement.joining, [ShardId(0)]);
    assert_ne!(planned.bindings[&PortKey::tcp(80)].target_port, 4000);
    assert_eq!(
        allocator.bindings(&key(1)).unwrap()[&PortKey::tcp(80)],
        planned.bindings[&PortKey::tcp(80)]
    );
}

#[test]
fn the_move_of_a_removed_gateway_continues_when_it_is_created_again() {
    let mut allocator = Allocator::new(1, 1, AddressMode::Services);
    allocator.plan(&key(0), &request(0));
    let mut moves = Moves::new(settings(false));
    allocator.resize(PoolNumber::MAIN, 2, 2);
    moves.plan(&allocator);
    let steps = moves.due(&mut allocator, SECOND);
    moves.committed(&steps, Revision(5));
    allocator.release(&key(0));
    assert!(moves.due(&mut allocator, SECOND).is_empty());
    assert_eq!(moves.counts(), (0, 1));
    let plan = allocator.plan(&key(0), &request(0));
    assert_eq!(plan.placement.joining, [ShardId(1)]);
    moves.serving(&key(0), Revision(5), [ShardId(0), ShardId(1)]);
    moves.due(&mut allocator, SECOND);
    moves.due(&mut allocator, SECOND);
    assert_eq!(allocator.shards(&key(0)).unwrap().len(), 2);
    allocator.release(&key(0));
    for port in [80, 443].map(PortKey::tcp) {
        allocator.free_binding(&key(0), port);
    }
    moves.due(&mut allocator, SECOND);
    assert_eq!(moves.counts(), (0, 0));
}

proptest! {
    /// With random changes of the pool and of the leader, and with delayed reports: every shard that a client may connect to
    /// serves the Gateway, target ports are unique on each shard, and all Gateways reach the shards of their tenants.
    #[test]
    fn gateways_are_always_served_while_the_pool_changes(
        steps in proptest::collection::vec((0..8_u8, 1..6_u32, 1..4_usize, 0..5_u64), 1..120),
        waits in any::<bool>(),
    ) {
        let mut allocator = Allocator::new(2, 2, AddressMode::Services);
        let mut moves = Moves::new(settings(waits));
        let mut simulation = Simulation::default();
        for n in 0..8 {
            let plan = allocator.plan(&key(n), &request(n));
            simulation.commit(&key(n), &plan.placement, 0);
            simulation.write_endpoints(&key(n));
        }
        let (mut pool, mut k) = (2, 2);
        let end = (0..400).map(|n| (if n % 2 == 0 { 3 } else { 5 }, 1, 1, 1));
        for (action, shards, shards_per_gateway, delay) in steps.into_iter().chain(end) {
            match action {
                0 => {
                    (pool, k) = (shards, shards_per_gateway);
                    allocator.resize(PoolNumber::MAIN, pool, k);
                    moves.plan(&allocator);
                }
                1 => {
                    // A new leader restores the committed state.
                    let facts: EntrySet = simulation.placements.iter().flat_map(|(gateway, (_, placement))| {
                        let bindings = allocator.bindings(gateway).unwrap().iter();
                        let bindings = bindings.map(|(port, binding)| Op::put(&FactKey::Binding(gateway.clone(), *port), &Fact::Binding(binding.clone())));
                        bindings.chain([Op::put(&FactKey::Placement(gateway.clone()), &Fact::Placement(placement.clone()))]).collect::<Vec<_>>()
                    }).collect::<Vec<Op>>().iter().collect();

                    allocator.restore(&facts, |_| None);
                    moves.restart(&allocator, Revision(simulation.revision));
                    // Its reports are based on the placements at this revision.
                    for (placed, _) in simulation.placements.values_mut() {
                        *placed = Revision(simulation.revision);
                    }
                }
                2 => simulation.send_reports(),
                _ => {
                    simulation.send_reports();
                    while let Some((gateway, placed, serving)) = simulation.reports.pop_front() {
                        moves.serving(&gateway, placed, serving);
                    }
                }
            }
            let now = SECOND * u32::try_from(simulation.now).unwrap();
            loop {
                let steps = moves.due(&mut allocator, now);
                if steps.is_empty() {
                    break;
                }
                for step in &steps {
                    prop_assert!(step.bindings.is_empty());
                    simulation.commit(&step.gateway, &step.placement, delay);
                    moves.committed([step], Revision(simulation.revision));
                }
            }
            if waits {
                let gateways: Vec<GatewayKey> = moves.waiting_for_endpoints().cloned().collect();
                for gateway in gateways.iter().take(usize::try_from(delay).unwrap()) {
                    let shards = simulation.write_endpoints(gateway);
                    moves.endpoints_written(gateway, &shards, &allocator, now);
                }
            }
            // If moves do not wait for the endpoints, these change at once.
            for gateway in (0..8).map(key) {
                if !waits || delay > 2 {
                    simulation.write_endpoints(&gateway);
                }
            }
            simulation.check_endpoints()?;
            let mut target_ports = BTreeSet::new();
            for gateway in (0..8).map(key) {
                for shard in allocator.placement(&gateway).unwrap().all_shards() {
                    for binding in allocator.bindings(&gateway).unwrap().values() {
                        prop_assert!(target_ports.insert((shard, binding.target_port)));
                    }
                }
            }
            simulation.now += 1;
        }
        for n in 0..8 {
            let placement = allocator.placement(&key(n)).unwrap();
            let shards = allocator.main_pool().tenants()[&tenant(n)].shards.clone();
            prop_assert_eq!(shards.len(), k.min(pool as usize));
            prop_assert!(shards.iter().all(|shard| shard.0 < pool));
            prop_assert_eq!(placement, Placement::new(shards, None));
        }
        prop_assert_eq!(moves.counts(), (0, 0));
    }
}

#[test]
fn with_an_overlap_old_shards_get_traffic_until_load_balancers_have_the_new_ones() {
    let mut allocator = Allocator::new(2, 1, AddressMode::Services);
    let mut moves = Moves::new(Settings {
        overlap: Some(SECOND * 30),
        ..settings(true)
    });
    let old = allocator.plan(&key(0), &request(0)).placement.shards[0];
    let new = ShardId(1 - old.0);
    allocator
        .pool_or_insert(PoolNumber::MAIN)
        .set_pool([new].into(), 1);
    moves.plan(&allocator);
    let steps = moves.due(&mut allocator, Duration::ZERO);
    moves.committed(&steps, Revision(1));
    moves.serving(&key(0), Revision(1), [new]);
    let steps = moves.due(&mut allocator, Duration::ZERO);
    assert_eq!(steps[0].placement.leaving, [old]);

    moves.endpoints_written(&key(0), &[new, old], &allocator, SECOND);
    assert!(moves.end_overlaps(SECOND * 30).is_empty() && moves.is_overlapping(&key(0)));
    assert!(moves.due(&mut allocator, SECOND * 30).is_empty());
    assert_eq!(moves.end_overlaps(SECOND * 31), [key(0)]);
    moves.endpoints_written(&key(0), &[new], &allocator, SECOND * 32);
    assert!(moves.due(&mut allocator, SECOND * 37).is_empty() && !moves.is_overlapping(&key(0)));
    assert_eq!(
        moves.due(&mut allocator, SECOND * 38)[0].placement.leaving,
        []
    );
}
