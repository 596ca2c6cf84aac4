#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use api::{RouteKey, TenantId, Timestamp};

use super::*;
use crate::config::{
    AttachedHost, Attachment, GatewaySpec, ListenerProtocol, PathMatch, RouteMatch, RuleSpec,
    Timeouts,
};
use crate::tenancy::Sharing;

/// A Gateway with an HTTP listener on port 80, and one route for each host. An empty name stands for all hosts.
fn gateway(sharing: Option<Sharing>, hostname: &str, routes: &[&str]) -> EntrySet {
    let name = |name: &str| (!name.is_empty()).then(|| name.to_owned());
    let spec = GatewaySpec {
        host_owners: None,
        former_addresses: Vec::new(),
        tenant: TenantId::Namespace("a".into()),
        uid: "u".into(),
        generation: 1,
        sharing,
        tracing: None,
    };
    let listener = ListenerSpec {
        port: 80,
        protocol: ListenerProtocol::Http,
        hostname: name(hostname),
        certificates: Vec::new(),
        client_validation: None,
        filters: Vec::new(),
        client_settings: Vec::new(),
        is_closed: false,
    };
    let mut ops = vec![
        Op::put(&GatewayEntryKey::Gateway, &GatewayEntry::Gateway(spec)),
        Op::put(
            &GatewayEntryKey::Listener("http".into()),
            &GatewayEntry::Listener(listener),
        ),
    ];
    for (number, host) in routes.iter().enumerate() {
        let rule = RuleSpec {
            name: None,
            created_at: Timestamp(1),
            attachments: vec![Attachment {
                listeners: vec!["http".into()],
                hosts: vec![AttachedHost {
                    host: name(host),
                    route_host: name(host),
                }],
            }],
            matches: vec![RouteMatch {
                path: PathMatch::Prefix("/".into()),
                method: None,
                headers: Vec::new(),
                query: Vec::new(),
            }],
            filters: Vec::new(),
            backends: Vec::new(),
            widened: Vec::new(),
            stand_in: Vec::new(),
            timeouts: Timeouts::default(),
            retry: None,
            grpc: Vec::new(),
        };
        let key = GatewayEntryKey::Rule(RouteKey::http("a", &format!("r{number:04}")), 0);
        ops.push(Op::put(&key, &GatewayEntry::Rule(rule)));
    }
    ops.iter().collect()
}

/// The Gateways have the names 0, 1 and so on, and the public port 8080.
fn search(gateways: &[EntrySet], scope: Scope, port: u16, host: &str) -> Reach {
    let destination = Destination {
        port: PortKey::tcp(port),
        is_tls: false,
        host: host.into(),
    };
    let mut search = Search::new(destination, scope);
    for (number, entries) in gateways.iter().enumerate() {
        let key = GatewayKey::new("a", &number.to_string());
        search.add(&key, entries, vec![(PortKey::tcp(80), 8080)]);
    }
    search.finish()
}

fn names(reach: &Reach) -> String {
    Vec::from_iter(reach.gateways.iter().map(|of| of.gateway.name.as_str())).join(" ")
}

#[test]
fn a_name_precedes_a_route_for_all_hosts_and_that_precedes_a_listener() {
    let gateways = [
        gateway(None, "", &["a.test"]),
        gateway(None, "*.b.test", &[]),
        gateway(None, "", &["x.test", "x.test", "*.c.test"]),
        gateway(None, "", &[""]),
    ];
    for (count, host, expected) in [
        (4, "a.test", "0"),
        (4, "x.b.test", "1"),
        (4, "b.test", "3"),
        (4, "x.y.c.test", "2"),
        (3, "b.test", "0 2"),
    ] {
        let reach = search(&gateways[..count], Scope::All, 8080, host);
        assert_eq!(names(&reach), expected, "{host}");
    }
    let reach = search(&gateways[1..2], Scope::All, 80, "a.test");
    assert!(reach.has_port && reach.gateways.is_empty());
    let reach = search(&gateways, Scope::All, 81, "a.test");
    assert!(!reach.has_port);
    assert_eq!(reach.other_ports, [(8080, "http".to_owned())]);
}

#[test]
fn only_ports_that_serve_the_host_are_suggested() {
    let mut database = gateway(None, "", &[""]).to_ops();
    for op in &mut database {
        if let Ok(GatewayEntry::Listener(mut spec)) = decode("entry", op.value.as_ref().unwrap()) {
            spec.protocol = ListenerProtocol::Tcp;
            op.value = Some(crate::encode(&GatewayEntry::Listener(spec)));
        }
    }
    let gateways = [
        (5432, database.iter().collect()),
        (8080, gateway(None, "", &["a.test"])),
        (8081, gateway(None, "*.b.test", &[])),
        (8082, gateway(None, "", &[""])),
    ];
    for (count, scope, host, expected) in [
        (4, Scope::All, "a.test", &[8080][..]),
        (4, Scope::All, "a.test.localhost", &[8080]),
        (4, Scope::All, "x.b.test", &[8081]),
        (4, Scope::All, "c.test", &[8082]),
        (3, Scope::All, "c.test", &[]),
        (3, Scope::Address, "c.test", &[5432, 8080]),
    ] {
        let destination = Destination {
            port: PortKey::tcp(81),
            is_tls: false,
            host: host.into(),
        };
        let mut search = Search::new(destination, scope);
        for (port, entries) in &gateways[..count] {
            let key = GatewayKey::new("a", &port.to_string());
            search.add(&key, entries, vec![(PortKey::tcp(80), *port)]);
        }
        let suggested = search.finish().other_ports;
        let ports: Vec<u16> = suggested.iter().map(|(port, _)| *port).collect();
        assert_eq!(ports, expected, "{scope:?} {host}");
    }
}

#[test]
fn the_most_specific_member_replaces_the_gateway_with_the_address() {
    let member = || Some(Sharing::Member(GatewayKey::new("a", "0")));
    let gateways = [
        gateway(Some(Sharing::Front), "", &[]),
        gateway(member(), "*.a.test", &[]),
        gateway(member(), "x.a.test", &[]),
    ];
    for (host, expected) in [("x.a.test", "2"), ("y.a.test", "1"), ("b.test", "0")] {
        let reach = search(&gateways, Scope::Address, 80, host);
        assert_eq!(names(&reach), expected, "{host}");
    }
    let named = search(&gateways[1..2], Scope::Named, 80, "b.test");
    assert_eq!(names(&named), "0");
}

#[test]
fn a_result_has_a_bounded_number_of_gateways() {
    let reach = search(&vec![gateway(None, "", &[]); 25], Scope::All, 80, "a.test");
    assert_eq!((reach.gateways.len(), reach.omitted), (10, 15));
}

#[test]
fn an_address_selects_its_gateways_and_a_name_selects_all() {
    let gateways = ["10.0.0.1", "lb.test", "2001:db8::1"]
        .map(|address| (GatewayKey::new("a", address), vec![address.to_owned()]));
    for (connects_to, expected) in [
        ("10.0.0.1", Some((1, Scope::Address))),
        ("[2001:db8:0::1]", Some((1, Scope::Address))),
        ("lb.test", Some((1, Scope::Address))),
        ("shop.test", Some((3, Scope::All))),
        ("127.0.0.1", Some((3, Scope::All))),
        ("10.0.0.2", None),
    ] {
        let found = at_address(connects_to, gateways.to_vec());
        let found = found.map(|(keys, scope)| (keys.len(), scope));
        assert_eq!(found, expected, "{connects_to}");
    }
}

#[test]
fn only_rules_for_other_hosts_are_omitted() {
    let mut routes = vec!["other.test"; OTHER_RULES_MAX + 30];
    routes.extend(["", "*.a.test", "x.a.test"]);
    let entries = gateway(None, "", &routes);
    let (ops, omitted) = for_hosts(&entries, &["x.a.test".into()], |_| true);
    assert_eq!((ops.len(), omitted), (entries.len() - 30, 30));
    assert_eq!(ops[ops.len() - 3..], entries.to_ops()[entries.len() - 3..]);
}

#[test]
fn the_start_of_an_encoded_rule_has_its_hosts() {
    let entries = gateway(None, "", &["a.test", "*.b.test", ""]);
    let rules = || entries.iter().skip(2).map(|(_, value)| value);
    for (host, expected) in [
        ("a.test", [true, false, true]),
        ("x.b.test", [false, true, true]),
        ("b.test", [false, false, true]),
    ] {
        let found =
            Vec::from_iter(rules().map(|rule| has_host(rule, |own| rank(own, host).is_some())));
        assert_eq!(found, expected, "{host}");
    }
}
