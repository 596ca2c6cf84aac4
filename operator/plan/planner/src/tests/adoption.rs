//! A state that was lost, in whole or in part, and facts that outlived their Gateway.

use std::collections::BTreeMap;

use api::{PortKey, ShardId};
use api_snapshot::FactKey;
use api_snapshot::facts::Binding;

use super::*;
use crate::{Holders, Location};

fn with_any_address(name: &str) -> String {
    gateway(name, "", &[80]).replace("  addresses: [{value: }]\n", "")
}

fn location(last: u8, target_port: u16, shards: [u32; 2]) -> Location {
    let binding = Binding {
        addresses: vec![[127, 1, 0, last].into()],
        public_port: 80,
        target_port,
    };
    Location {
        shards: shards.map(ShardId).into(),
        bindings: [(PortKey::tcp(80), binding)].into(),
    }
}

impl World {
    fn take_over(&mut self) {
        self.planner.restore(&self.committed);
        let change = self.planner.reconcile(&self.committed, &Unread::default());
        self.commit(change.plan);
    }

    fn adopt(&mut self, locations: &[(&str, Location)]) {
        let locations =
            BTreeMap::from_iter(locations.iter().map(|(name, at)| (key(name), at.clone())));
        self.planner.versions_mut().translate_all();
        let plan = self
            .planner
            .adopt(&self.committed, locations, &Holders::new());
        self.commit(plan);
        self.take_over();
    }

    fn location(&self, name: &str) -> Location {
        let allocator = self.planner.allocator();
        Location {
            shards: allocator
                .shards(&key(name))
                .unwrap()
                .iter()
                .copied()
                .collect(),
            bindings: allocator
                .bindings(&key(name))
                .unwrap()
                .clone()
                .into_iter()
                .collect(),
        }
    }
}

#[test]
fn gateways_stay_where_they_are_served_and_others_make_room() {
    let served = [
        ("b", location(1, 20_001, [2, 5])),
        ("c", location(2, 20_000, [2, 5])),
    ];
    for has_planned in [false, true] {
        let mut world = World::new("");
        world
            .planner
            .versions_mut()
            .load(events(&["a", "b", "c"].map(with_any_address).join("---")));
        if has_planned {
            world.take_over();
        }
        world.adopt(&served);
        assert!(
            world
                .planner
                .next_moves(&world.committed, Duration::from_secs(60))
                .is_none()
        );
        for (name, location) in &served {
            assert_eq!(&world.location(name), location);
        }
        assert_eq!(
            world.location("a").bindings[&PortKey::tcp(80)].addresses[0].to_string(),
            "127.1.0.3"
        );
    }
}

#[test]
fn an_active_gateway_keeps_its_address_whatever_a_shard_reports() {
    let mut world = World::new(&with_any_address("a"));
    let before = world.location("a");
    world
        .planner
        .versions_mut()
        .load(events(&with_any_address("b")));
    world.adopt(&[
        ("a", location(9, 20_009, [0, 1])),
        ("b", location(1, 20_001, [0, 1])),
    ]);
    assert_eq!(world.location("a"), before);
    assert_eq!(
        world.location("b").bindings[&PortKey::tcp(80)].addresses[0].to_string(),
        "127.1.0.2"
    );
}

#[test]
fn a_new_leader_removes_the_facts_of_a_gateway_that_is_already_gone() {
    let mut world = World::new(&with_any_address("a"));
    let deletion = Event::Delete(api::Kind::Gateway.object("team", "a"));
    let change = world.plan(vec![deletion]);
    world.commit(change.plan);
    world.index += 1;
    let activation = Command::Activate(vec![(key("a"), Revision(world.index))]);
    world.committed.apply(Revision(world.index), activation);
    world.take_over();
    world.activate();
    let facts = api_snapshot::view::facts(world.committed.facts());
    assert!(
        facts.iter().all(|(key, _)| *key == FactKey::Pool),
        "{facts:?}"
    );
}

#[test]
fn a_gateway_that_was_deleted_since_an_old_copy_gives_up_its_address() {
    let mut world = World::new(&with_any_address("a"));
    let served = world.location("a");
    world
        .planner
        .versions_mut()
        .follow(vec![Event::Delete(api::Kind::Gateway.object("team", "a"))]);
    world
        .planner
        .versions_mut()
        .load(events(&with_any_address("b")));
    world.adopt(&[("b", served.clone())]);
    assert_eq!(world.location("b"), served);
}
