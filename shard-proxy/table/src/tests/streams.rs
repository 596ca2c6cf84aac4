//! Selection of the rule for a connection that does not carry HTTP.

use api::{RouteKey, RouteKind, Timestamp};
use api_snapshot::config::{AttachedHost, Attachment, StreamBackend, StreamRuleSpec};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::fixture::{self, Entries, Table, rule};
use super::oracle::{host_holds, specificity};

/// A rule of TLSRoute `name` on listener `l`; its backend is `name` as well.
fn stream(name: &str, created_at: i64, host: Option<&str>) -> (GatewayEntryKey, GatewayEntry) {
    let backend = rule(name, None, vec![]).spec.backends.remove(0);
    let (namespace, name) = name.split_once('/').unwrap();
    let spec = StreamRuleSpec {
        name: None,
        created_at: Timestamp(created_at),
        attachments: vec![Attachment {
            listeners: vec!["l".into()],
            hosts: vec![AttachedHost {
                host: host.map(str::to_owned),
                route_host: host.map(str::to_owned),
            }],
        }],
        backends: vec![StreamBackend {
            target: backend.target,
            weight: 1,
        }],
    };
    (
        GatewayEntryKey::Rule(RouteKey::new(RouteKind::TlsRoute, namespace, name), 0),
        GatewayEntry::StreamRule(spec),
    )
}

fn backend(table: &Table, server_name: &str) -> Option<String> {
    let rule = table.stream_rule(&"l".into(), server_name)?;
    Some(rule.pick(0)?.name.to_string())
}

#[test]
fn a_tunnel_is_permitted_as_long_as_any_rule_leads_to_its_backend() {
    let permits = |entries: &[(GatewayEntryKey, GatewayEntry)], port| {
        let table = fixture::build(&Entries::from_iter(entries.iter().cloned()));
        table.permits_tunnel(port, "a.test", |backend| backend.name == "old")
    };
    let mut entries = vec![
        fixture::listener("l", 443, Some("*.test")),
        stream("ns/old", 0, Some("*.test")),
    ];
    assert!(permits(&entries, 443));
    assert!(!permits(&entries, 80));
    // More specific ones take new connections.
    entries.push(stream("ns/new", 1, Some("a.test")));
    entries.push(fixture::listener("new", 443, Some("a.test")));
    assert!(permits(&entries, 443));
    entries.remove(1);
    assert!(!permits(&entries, 443));
}

#[test]
fn the_most_specific_host_then_the_oldest_route_then_its_name_takes_a_connection() {
    let all = [
        stream("ns/any", 0, None),
        stream("ns/wildcard", 0, Some("*.test")),
        stream("ns/young", 2, Some("a.test")),
        stream("ns/old-b", 1, Some("a.test")),
        stream("ns/old-a", 1, Some("a.test")),
    ];
    let mut entries = Entries::from(all.clone());
    let mut table = fixture::build(&entries);
    assert_eq!(table.rule_count(), 5);
    for (server_name, expected) in [
        ("a.test", "old-a"),
        ("b.test", "wildcard"),
        ("c", "any"),
        ("", "any"),
    ] {
        assert_eq!(
            backend(&table, server_name).as_deref(),
            Some(expected),
            "{server_name}"
        );
    }
    // When a rule is removed, the next in order takes its connections.
    for (removed, expected) in [(4, "old-b"), (3, "young"), (2, "wildcard"), (1, "any")] {
        let mut next = entries.clone();
        next.remove(&all[removed].0);
        table = fixture::step(&table, &entries, &next).unwrap();
        entries = next;
        assert_eq!(backend(&table, "a.test").as_deref(), Some(expected));
    }
    table = fixture::step(&table, &entries, &Entries::new()).unwrap();
    assert_eq!(backend(&table, "a.test"), None);
    assert_eq!(table.hash(), fixture::empty().hash());
    assert!(table.0.streams.is_empty());
}

const HOSTS: [Option<&str>; 5] = [
    None,
    Some("*.test"),
    Some("a.test"),
    Some("*.a.test"),
    Some("b.a.test"),
];

/// The name of the route that the specification selects: by the characters of its host without a wildcard, then of its host, then by
/// age and name.
fn expected(routes: &[(&'static str, i64, Option<&str>)], server_name: &str) -> Option<String> {
    let matching = routes
        .iter()
        .filter(|(_, _, host)| host_holds(*host, server_name));
    let first = matching.min_by_key(|(name, age, host)| (specificity(*host), *age, *name));
    first.map(|(name, _, _)| name.trim_start_matches("ns/").to_owned())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_changed_table_selects_the_route_that_the_specification_selects(
        versions in prop::collection::vec(
            (subsequence(vec!["ns/a", "ns/b", "ns/c", "ns/d", "ns/e"], 0..=5), any::<[u8; 5]>()),
            1..6,
        ),
        server_name in select(vec!["", "a.test", "x.test", "b.a.test", "c.a.test", "c.b.a.test", "test"]),
    ) {
        let (mut table, mut old) = (fixture::empty(), Entries::new());
        for (names, choices) in versions {
            let routes: Vec<_> = names
                .iter()
                .zip(choices)
                .map(|(name, choice)| (*name, i64::from(choice % 3), HOSTS[usize::from(choice / 3) % HOSTS.len()]))
                .collect();
            let mut new = Entries::from([fixture::gateway(), fixture::listener("l", 443, None)]);
            new.extend(routes.iter().map(|(name, age, host)| stream(name, *age, *host)));
            table = fixture::step(&table, &old, &new).unwrap();
            prop_assert_eq!(backend(&table, server_name), expected(&routes, server_name), "{:?}", routes);
            old = new;
        }
    }
}
