//! Random changes of policies: the policies of each rule equal those of a slow evaluation.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use api::{ListenerKey, ObjectKey, RouteKey, Timestamp};
use api_snapshot::config::{
    AddressRange, Attachment, ClientAddresses, Merging, PolicyField, PolicySpec, PolicyTarget,
};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use proptest::prelude::*;
use proptest::sample::select;

use super::fixture::{self, Entries, prefix, rule};

const LISTENERS: [&str; 2] = ["l", "m"];

/// A policy that denies one address, which identifies it, or one that sets no field.
fn policy(target: PolicyTarget, created_at: i64, denied: Option<u8>) -> PolicySpec {
    let deny = |last| AddressRange {
        address: IpAddr::V4(Ipv4Addr::new(10, 0, 0, last)),
        prefix_bits: 32,
    };
    let field = |last| {
        PolicyField::ClientAddresses(ClientAddresses {
            allow: Vec::new(),
            deny: vec![deny(last)],
        })
    };
    PolicySpec {
        target,
        created_at: Timestamp(created_at),
        fields: denied.map(field).into_iter().collect(),
        merging: Merging::default(),
    }
}

fn key(name: &str) -> ObjectKey {
    ObjectKey::new("shardway.dev", "SecurityPolicy", "ns", name)
}

fn target() -> impl Strategy<Value = PolicyTarget> {
    let route = || select(vec!["r", "s"]).prop_map(|name| RouteKey::http("ns", name));
    prop_oneof![
        Just(PolicyTarget::Gateway),
        select(LISTENERS.to_vec()).prop_map(|name| PolicyTarget::Listener(name.into())),
        route().prop_map(PolicyTarget::Route),
        (route(), 0..2_u16).prop_map(|(route, index)| PolicyTarget::Rule(route, index)),
    ]
}

/// Entries that are written or removed: policies by name and position, rules by route, position and number of listeners.
#[derive(Debug, Clone)]
enum Change {
    Policy((&'static str, u64), Option<PolicySpec>),
    Rule((&'static str, u16), usize),
}

fn change() -> impl Strategy<Value = Change> {
    let spec = (target(), 0..3_i64, prop::option::weighted(0.8, 0..200_u8))
        .prop_map(|(target, created_at, denied)| policy(target, created_at, denied));
    prop_oneof![
        3 => ((select(vec!["a", "b", "c"]), 0..2_u64), prop::option::weighted(0.7, spec))
            .prop_map(|(key, spec)| Change::Policy(key, spec)),
        1 => ((select(vec!["r", "s"]), 0..2_u16), 0..=LISTENERS.len())
            .prop_map(|(key, listeners)| Change::Rule(key, listeners)),
    ]
}

/// The field of the winning policy on a listener, according to the text of [`PolicySpec`].
fn expected(
    entries: &Entries,
    route: &RouteKey,
    index: u16,
    listener: &str,
) -> Option<ClientAddresses> {
    let mut candidates = Vec::new();
    for (key, entry) in entries {
        let (GatewayEntryKey::Policy(object, at), GatewayEntry::Policy(spec)) = (key, entry) else {
            continue;
        };
        let level = match &spec.target {
            PolicyTarget::Gateway => 0,
            PolicyTarget::Listener(of) if *of == listener.into() => 1,
            PolicyTarget::Route(of) if of == route => 2,
            PolicyTarget::Rule(of, at) if of == route && *at == index => 3,
            _ => continue,
        };
        for field in &spec.fields {
            let PolicyField::ClientAddresses(addresses) = field else {
                unreachable!("no other field is generated")
            };
            let precedence = (Reverse(level), spec.created_at, object, *at);
            candidates.push((precedence, addresses.clone()));
        }
    }
    candidates.sort_by(|a, b| a.0.cmp(&b.0));
    candidates
        .into_iter()
        .next()
        .map(|(_, addresses)| addresses)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_most_specific_policy_wins_whatever_changed_before(
        steps in prop::collection::vec(prop::collection::vec(change(), 1..6), 1..8),
    ) {
        let mut old = Entries::from(LISTENERS.map(|name| fixture::listener(name, 80, Some(name))));
        let mut table = fixture::build(&old);
        for step in steps {
            let mut new = old.clone();
            for change in step {
                let (key, entry) = match change {
                    Change::Policy((name, at), spec) => {
                        (GatewayEntryKey::Policy(key(name), at), spec.map(GatewayEntry::Policy))
                    }
                    Change::Rule((name, index), listeners) => {
                        let mut rule = rule(&format!("ns/{name}"), None, vec![prefix("/")]).index(index);
                        let hosts = rule.spec.attachments[0].hosts.clone();
                        let mut attached: Vec<ListenerKey> =
                            LISTENERS[..listeners].iter().map(|name| (*name).into()).collect();
                        attached.sort();
                        rule.spec.attachments = vec![Attachment { listeners: attached, hosts }];
                        let (key, entry) = rule.entry();
                        (key, (listeners > 0).then_some(entry))
                    }
                };
                match entry {
                    Some(entry) => { new.insert(key, entry); }
                    None => { new.remove(&key); }
                }
            }
            table = fixture::step(&table, &old, &new).unwrap();
            old = new;
            for rule in table.rules() {
                for listener in rule.attachments.iter().flat_map(|of| &of.listeners) {
                    let expected = expected(&old, &rule.route, rule.index, &listener.name);
                    let merged = table.policies(listener, Some(rule)).filter(|policies| !policies.fields.is_empty());
                    prop_assert_eq!(merged.is_some(), expected.is_some());
                    let denied = expected.iter().flat_map(|addresses| &addresses.deny);
                    for range in denied {
                        prop_assert!(merged.is_some_and(|rules| !rules.admits_connection(range.address)));
                    }
                }
            }
            // Requests find the rules with the merged policies.
            for listener in LISTENERS {
                let request = fixture::get(&format!("{listener}/"));
                if let crate::Outcome::Matched(found) = table.route(80, &request.view()) {
                    let name = (found.rule.route.clone(), found.rule.index);
                    let listed = table.rules().find(|rule| (rule.route.clone(), rule.index) == name);
                    prop_assert!(listed.is_some_and(|listed| std::sync::Arc::ptr_eq(listed, found.rule)));
                }
            }
        }
        let table = fixture::step(&table, &old, &Entries::new()).unwrap();
        prop_assert_eq!(table.hash(), fixture::empty().hash());
    }
}

#[test]
fn a_changed_policy_is_one_entry_on_the_wire() {
    let rules: BTreeMap<_, _> = (0..50)
        .map(|at| rule(&format!("ns/r{at}"), None, vec![prefix("/")]).entry())
        .collect();
    let with = |denied| {
        let mut entries = rules.clone();
        entries.extend([fixture::listener("l", 80, None)]);
        let spec = policy(PolicyTarget::Gateway, 0, Some(denied));
        entries.insert(
            GatewayEntryKey::Policy(key("a"), 0),
            GatewayEntry::Policy(spec),
        );
        entries
    };
    let (old, new) = (with(1), with(2));
    assert_eq!(fixture::ops(&old, &new).len(), 1);
    let table = fixture::step(&fixture::build(&old), &old, &new).unwrap();
    let address = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 2));
    for rule in table.rules() {
        let policies = table.policies(&"l".into(), Some(rule)).unwrap();
        assert!(!policies.admits_connection(address));
    }
}
