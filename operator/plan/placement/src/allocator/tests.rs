#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use api::Transport;
use api_snapshot::Op;
use proptest::prelude::*;

use api_snapshot::{EntrySet, Fact, FactKey};

use super::*;

fn allocator(privileged_below: u16) -> Allocator {
    let address_mode = AddressMode::Direct {
        range: "127.1.0.0/24".parse().unwrap(),
        ports: PortRules { privileged_below },
    };
    Allocator::new(4, 2, address_mode)
}

/// A request for an address from the range.
fn any(ports: &[u16]) -> Request {
    request(AddressRequest::Any, ports)
}

/// A request for a static address.
fn at(address: &str, ports: &[u16]) -> Request {
    request(
        AddressRequest::Static(vec![address.parse().unwrap()]),
        ports,
    )
}

fn request(address: AddressRequest, ports: &[u16]) -> Request {
    Request {
        pool: Some(PoolNumber::MAIN),
        tenant: tenant(),
        address,
        ports: ports.iter().copied().map(PortKey::tcp).collect(),
        sharing: None,
        tier: Default::default(),
    }
}

fn tenant() -> TenantId {
    TenantId::Namespace("team".into())
}

fn key(name: &str) -> GatewayKey {
    GatewayKey::new("team", name)
}

#[test]
fn each_gateway_gets_the_next_free_address_and_its_own_ports() {
    let mut allocator = allocator(0);
    let a = allocator.plan(&key("a"), &any(&[80, 443]));
    let b = allocator.plan(&key("b"), &any(&[80]));
    assert_eq!(
        a.bindings[&PortKey::tcp(80)].addresses,
        ["127.1.0.1".parse::<IpAddr>().unwrap()]
    );
    assert_eq!(
        a.bindings[&PortKey::tcp(443)].addresses,
        a.bindings[&PortKey::tcp(80)].addresses
    );
    assert_eq!(
        b.bindings[&PortKey::tcp(80)].addresses,
        ["127.1.0.2".parse::<IpAddr>().unwrap()]
    );
    assert_eq!(a.bindings[&PortKey::tcp(80)].public_port, 80);
}

#[test]
fn a_privileged_port_is_replaced_by_the_next_free_one_from_port_plus_10_000() {
    let mut allocator = allocator(1024);
    let plan = allocator.plan(&key("a"), &any(&[80, 443, 10_080]));
    assert_eq!(plan.bindings[&PortKey::tcp(80)].public_port, 10_081);
    assert_eq!(plan.bindings[&PortKey::tcp(443)].public_port, 10_443);
    assert_eq!(plan.bindings[&PortKey::tcp(10_080)].public_port, 10_080);
}

#[test]
fn the_error_for_a_port_in_use_names_the_other_gateway() {
    let mut allocator = allocator(0);
    let request = at("127.9.0.1", &[80]);
    allocator.plan(&key("a"), &request);
    let plan = allocator.plan(&key("b"), &request);
    assert!(plan.bindings.is_empty());
    assert_eq!(
        plan.not_placed[&PortKey::tcp(80)].to_string(),
        "127.9.0.1 port 80/TCP is in use by gateway team/a; choose another address or port"
    );
}

#[test]
fn the_error_without_a_free_public_port_names_the_listener_port() {
    let mut allocator = allocator(60_000);
    // The replacements of port 55,533 are 65,533 to 65,535.
    let all = at("127.9.0.1", &[65_533, 65_534, 65_535]);
    assert!(allocator.plan(&key("a"), &all).not_placed.is_empty());
    let plan = allocator.plan(&key("b"), &at("127.9.0.1", &[55_533]));
    assert_eq!(
        plan.not_placed[&PortKey::tcp(55_533)].to_string(),
        "port 55533/TCP is privileged, and no replacement from 65533 to 65535 is free on [127.9.0.1]; choose another address or a port of at least 60000"
    );
}

#[test]
fn a_changed_address_frees_the_old_one() {
    let mut allocator = allocator(0);
    let (one, two) = (at("127.9.0.1", &[80]), at("127.9.0.2", &[80]));
    allocator.plan(&key("a"), &one);
    assert!(!allocator.plan(&key("b"), &one).not_placed.is_empty());
    allocator.plan(&key("a"), &one);
    assert!(!allocator.take_freed(), "nothing has changed");
    allocator.plan(&key("a"), &two);
    assert!(allocator.take_freed());
    assert!(!allocator.take_freed(), "it is reported once");
    assert!(allocator.plan(&key("b"), &one).not_placed.is_empty());
}

#[test]
fn an_exhausted_range_is_an_error_until_a_gateway_is_removed() {
    let address_mode = AddressMode::Direct {
        range: "127.1.0.0/30".parse().unwrap(),
        ports: PortRules {
            privileged_below: 0,
        },
    };
    let mut allocator = Allocator::new(1, 1, address_mode);
    for name in ["a", "b"] {
        assert!(
            allocator
                .plan(&key(name), &any(&[80]))
                .not_placed
                .is_empty()
        );
    }
    let plan = allocator.plan(&key("c"), &any(&[80]));
    assert!(
        plan.not_placed[&PortKey::tcp(80)]
            .to_string()
            .contains("--address-range")
    );
    allocator.release(&key("a"));
    let plan = allocator.plan(&key("c"), &any(&[80]));
    assert_eq!(plan.not_placed.len(), 1, "shards may still use the address");
    assert!(allocator.free_binding(&key("a"), PortKey::tcp(80)));
    assert!(allocator.plan(&key("c"), &any(&[80])).not_placed.is_empty());
}

#[test]
fn an_address_from_the_range_belongs_to_one_gateway_even_without_ports() {
    let mut allocator = allocator(0);
    let address: IpAddr = "127.1.0.1".parse().unwrap();
    let first = allocator.plan(&key("a"), &any(&[80]));
    assert_eq!(first.bindings[&PortKey::tcp(80)].addresses, [address]);
    let request = at("127.1.0.1", &[9000]);
    let plan = allocator.plan(&key("b"), &request);
    assert_eq!(
        plan.not_placed[&PortKey::tcp(9000)].to_string(),
        "127.1.0.1 port 9000/TCP is in use by gateway team/a; choose another address or port"
    );
    // The only listener of the Gateway cannot be served for some time.
    allocator.plan(&key("a"), &any(&[]));
    allocator.free_binding(&key("a"), PortKey::tcp(80));
    let other = allocator.plan(&key("c"), &any(&[80]));
    assert_ne!(other.bindings[&PortKey::tcp(80)].addresses, [address]);
    assert_eq!(
        allocator.plan(&key("a"), &any(&[80])).bindings,
        first.bindings
    );
}

#[test]
fn a_released_binding_stays_reserved_until_it_is_freed_and_can_be_restored() {
    let mut allocator = allocator(0);
    let request = at("127.9.0.1", &[80]);
    let first = allocator.plan(&key("a"), &request);
    allocator.release(&key("a"));
    assert_eq!(allocator.bindings(&key("a")), None);
    assert_eq!(allocator.plan(&key("b"), &request).not_placed.len(), 1);
    assert_eq!(allocator.plan(&key("a"), &request).bindings, first.bindings);
    allocator.release(&key("a"));
    assert!(
        allocator.free_binding(&key("a"), PortKey::tcp(80))
            && !allocator.free_binding(&key("a"), PortKey::tcp(80))
    );
    assert!(allocator.plan(&key("b"), &request).not_placed.is_empty());
}

#[test]
fn a_target_port_that_cannot_be_bound_is_avoided() {
    let mut allocator = allocator(0);
    let first = allocator.plan(&key("a"), &any(&[80])).bindings[&PortKey::tcp(80)].clone();
    allocator.avoid_target_port(&key("a"), PortKey::tcp(80));
    let second = allocator.plan(&key("a"), &any(&[80])).bindings[&PortKey::tcp(80)].clone();
    assert_ne!(first.target_port, second.target_port);
    assert_eq!(first.addresses, second.addresses);
}

#[test]
fn new_target_ports_avoid_those_of_linkerd_and_istio() {
    let allocator = Allocator::new(4, 2, AddressMode::Services);
    let find = |port, old| {
        let found =
            allocator.find_target_port(&key("a"), PortKey::tcp(port), &[ShardId(0)], &[], old);
        found.unwrap()
    };
    let found: std::collections::BTreeSet<u16> =
        (1..=u16::MAX).map(|port| find(port, None)).collect();
    assert!(found.len() > 25_000, "{}", found.len());
    let reserved = [4140, 4143, 4190, 4191, 7000, 7001, 7002].into_iter();
    for port in reserved.chain(15000..=15090) {
        assert!(!found.contains(&port), "{port}");
    }
    let old = Binding {
        addresses: Vec::new(),
        public_port: 80,
        target_port: 15008,
    };
    assert_eq!(find(80, Some(&old)), 15008);
}

#[test]
fn with_services_bindings_have_no_addresses() {
    let mut allocator = Allocator::new(4, 2, AddressMode::Services);
    let request = at("192.0.2.1", &[80, 443]);
    for name in ["a", "b"] {
        let plan = allocator.plan(&key(name), &request);
        assert!(plan.not_placed.is_empty() && plan.placement.address.is_none());
        for (port, binding) in &plan.bindings {
            assert!(binding.addresses.is_empty());
            assert_eq!(binding.public_port, port.port);
        }
    }
    assert!(!allocator.take_freed());
    // A Gateway with an address from the range releases it.
    let mut direct = self::allocator(1024);
    let binding = direct.plan(&key("a"), &any(&[80])).bindings[&PortKey::tcp(80)].clone();
    let placement = direct.placement(&key("a")).unwrap();
    assert_eq!(placement.address, Some(binding.addresses[0]));
    let facts = [
        Op::put(
            &FactKey::Placement(key("a")),
            &Fact::Placement(placement.clone()),
        ),
        Op::put(
            &FactKey::Binding(key("a"), PortKey::tcp(80)),
            &Fact::Binding(binding.clone()),
        ),
    ];
    let mut allocator = Allocator::new(4, 2, AddressMode::Services);
    allocator.restore(&facts.iter().collect(), |_| None);
    let plan = allocator.plan(&key("a"), &any(&[80]));
    assert_eq!(plan.placement.address, None);
    assert_eq!(plan.placement.shards, placement.shards);
    assert_eq!(plan.bindings[&PortKey::tcp(80)].public_port, 80);
    assert_eq!(
        plan.bindings[&PortKey::tcp(80)].target_port,
        binding.target_port
    );
    assert!(plan.bindings[&PortKey::tcp(80)].addresses.is_empty());
}

fn port() -> impl Strategy<Value = PortKey> {
    let transport = prop_oneof![Just(Transport::Tcp), Just(Transport::Udp)];
    (1..120_u16, transport).prop_map(|(port, transport)| PortKey { port, transport })
}

proptest! {
    /// Plans and removes random Gateways: no address or port has two owners, and allocations are stable, also after a restart.
    #[test]
    fn allocations_are_unique_and_survive_a_restart(
        steps in proptest::collection::vec((0..12_usize, proptest::collection::btree_set(port(), 0..4)), 1..60)
    ) {
        let mut allocator = allocator(100);
        let mut requests: BTreeMap<GatewayKey, Request> = BTreeMap::new();
        for (n, ports) in steps {
            let gateway = key(&n.to_string());
            if ports.is_empty() {
                let ports: Vec<PortKey> = allocator.bindings(&gateway).into_iter().flat_map(SortedMap::keys).copied().collect();
                allocator.release(&gateway);
                for port in ports {
                    allocator.free_binding(&gateway, port);
                }
                requests.remove(&gateway);
                continue;
            }
            let request = Request { pool: None, tenant: tenant(), address: AddressRequest::Any, ports,
sharing: None,
tier: Default::default(),};
            let before = allocator.bindings(&gateway).cloned().unwrap_or_default();
            let plan = allocator.plan(&gateway, &request);
            prop_assert!(plan.not_placed.is_empty());
            for (port, binding) in &plan.bindings {
                if let Some(old) = before.get(port) {
                    prop_assert_eq!(old.target_port, binding.target_port);
                    prop_assert_eq!(&old.addresses, &binding.addresses);
                }
            }
            for port in before.keys().filter(|port| !plan.bindings.contains_key(port)) {
                prop_assert!(allocator.free_binding(&gateway, *port));
            }
            requests.insert(gateway, request);
        }
        let mut public = BTreeSet::new();
        let mut targets = BTreeSet::new();
        let mut facts = EntrySet::default();
        for gateway in requests.keys() {
            let shards = allocator.shards(gateway).unwrap().to_vec();
            facts.apply(&Op::put(
                &FactKey::Placement(gateway.clone()),
                &Fact::Placement(allocator.placement(gateway).unwrap()),
            ));
            for (port, binding) in allocator.bindings(gateway).unwrap() {
                prop_assert!(public.insert((binding.addresses.clone(), binding.public_port, port.transport)));
                for shard in &shards {
                    prop_assert!(targets.insert((*shard, binding.target_port)));
                }
                facts.apply(&Op::put(
                    &FactKey::Binding(gateway.clone(), *port),
                    &Fact::Binding(binding.clone()),
                ));
            }
        }
        let mut restarted = self::allocator(100);
        restarted.restore(&facts, |_| None);
        for (gateway, request) in &requests {
            let plan = restarted.plan(gateway, request);
            prop_assert_eq!(Some(&plan.bindings), allocator.bindings(gateway));
        }
    }
}

#[test]
fn a_member_does_not_wait_for_a_shard_that_its_front_no_longer_joins() {
    use api_snapshot::tenancy::{Sharing, Tier};
    let mut allocator = Allocator::new(2, 2, AddressMode::Services);
    let [front, member] = ["front", "member"].map(|name| GatewayKey::new("a", name));
    for (gateway, sharing) in [
        (&front, Sharing::Front),
        (&member, Sharing::Member(front.clone())),
    ] {
        let tenant = api::TenantId::Namespace("a".into());
        allocator.plan(
            gateway,
            &Request {
                pool: None,
                tenant,
                tier: Tier::Shuffle,
                sharing: Some(sharing),
                address: AddressRequest::Any,
                ports: [].into(),
            },
        );
    }
    let joining = [4, 3].map(|size| {
        allocator.resize(PoolNumber::MAIN, size, 2);
        allocator.start_move(&front);
        allocator
            .start_move(&member)
            .unwrap()
            .placement
            .joining
            .len()
    });
    assert_eq!(joining, [2, 1]);
}
