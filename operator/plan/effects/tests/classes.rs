//! The examples of a comparison, against all requests of a small universe.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeSet;

use api::{BackendKey, BackendKind, GatewayKey, Revision, RouteKey, Timestamp, Transport};
use api_snapshot::config::{
    AttachedHost, Attachment, BackendTarget, ListenerProtocol, ListenerSpec, PathMatch, RouteMatch,
    RuleSpec, Timeouts, ValueMatch, ValuePattern, WeightedBackend,
};
use api_snapshot::{EntrySet, GatewayEntry, GatewayEntryKey, Op};
use http::{HeaderName, HeaderValue, Method};
use operator_effects::{Entries, State, Subject};
use proptest::prelude::*;
use proptest::sample::select;
use shard_proxy_table::head::Headers;
use shard_proxy_table::{Outcome, RequestView, SubTable};

const HOSTNAMES: &[Option<&str>] = &[
    None,
    Some("*.test"),
    Some("*.a.test"),
    Some("a.test"),
    Some("b.a.test"),
];
const HOSTS: [&str; 5] = ["other", "z.test", "a.test", "z.a.test", "b.a.test"];
const PATHS: [&str; 12] = [
    "/", "/z", "/a", "/a/", "/ab", "/a/b", "/a/b/c", "/a/1", "/a/12", "/a/z", "/z/b", "/a/x.css",
];
const VALUES: [Option<&str>; 5] = [None, Some("1"), Some("12"), Some("b"), Some("z")];
const NAMES: &[&str] = &["p", "q", "r", "s", "t"];

/// Each route has one rule with one match.
type Routes = Vec<(&'static str, Option<&'static str>, RouteMatch)>;

fn any_match() -> impl Strategy<Value = RouteMatch> {
    let path = prop_oneof![
        select(&["/", "/a", "/a/b"][..]).prop_map(|path| PathMatch::Prefix(path.into())),
        select(&["/", "/a", "/a/", "/a/1"][..]).prop_map(|path| PathMatch::Exact(path.into())),
        select(&["/a/[0-9]+", "/a.*", ".*\\.css", "/(a|z)/b", "/a/?"][..])
            .prop_map(|text| PathMatch::Regex(text.into())),
    ];
    let conditions = || {
        let value = prop_oneof![
            select(&["1", "b"][..]).prop_map(|value| ValuePattern::Exact(value.into())),
            select(&["[0-9]+", "1.|b"][..]).prop_map(|text| ValuePattern::Regex(text.into())),
        ];
        proptest::option::weighted(0.3, value).prop_map(|value| {
            Vec::from_iter(value.map(|value| ValueMatch {
                name: "v".into(),
                value,
            }))
        })
    };
    let method =
        proptest::option::weighted(0.3, select(&["GET", "POST"][..]).prop_map(str::to_owned));
    (path, method, conditions(), conditions()).prop_map(|(path, method, headers, query)| {
        RouteMatch {
            path,
            method,
            headers,
            query,
        }
    })
}

fn any_routes(count: std::ops::Range<usize>) -> impl Strategy<Value = Routes> {
    proptest::collection::vec((select(NAMES), select(HOSTNAMES), any_match()), count)
}

fn entries(routes: &Routes) -> Entries {
    let listener = ListenerSpec {
        client_settings: Vec::new(),
        is_closed: false,
        filters: Vec::new(),
        port: 80,
        protocol: ListenerProtocol::Http,
        hostname: None,
        certificates: Vec::new(),
        client_validation: None,
    };
    let mut entries = Entries::from([(
        GatewayEntryKey::Listener("http".into()),
        GatewayEntry::Listener(listener),
    )]);
    for (name, host, condition) in routes {
        let backend = BackendKey {
            kind: BackendKind::Service,
            namespace: "team".into(),
            name: (*name).into(),
            port: 80,
            transport: Transport::Tcp,
        };
        let host = host.map(str::to_owned);
        let rule = RuleSpec {
            name: None,
            created_at: Timestamp(1),
            attachments: vec![Attachment {
                listeners: vec!["http".into()],
                hosts: vec![AttachedHost {
                    host: host.clone(),
                    route_host: host,
                }],
            }],
            matches: vec![condition.clone()],
            filters: Vec::new(),
            backends: vec![WeightedBackend {
                target: BackendTarget::Backend(backend),
                weight: 1,
                filters: Vec::new(),
            }],
            timeouts: Timeouts::default(),
            retry: None,
            grpc: Vec::new(),
            widened: Vec::new(),
            stand_in: Vec::new(),
        };
        entries.insert(
            GatewayEntryKey::Rule(RouteKey::http("team", name), 0),
            GatewayEntry::Rule(rule),
        );
    }
    entries
}

fn gateway() -> GatewayKey {
    GatewayKey::new("team", "web")
}

fn table(entries: &Entries) -> SubTable<()> {
    let ops = Vec::from_iter(entries.iter().map(|(key, entry)| Op::put(key, entry)));
    let hash = EntrySet::from_iter(&ops).hash();
    SubTable::empty(gateway())
        .apply(
            Revision(0),
            Revision(1),
            true,
            &ops,
            hash,
            &mut |_, _, _| (),
        )
        .unwrap()
}

/// The route that gets a request in each table.
fn routes_for(
    tables: &[SubTable<()>; 2],
    host: &str,
    path: &str,
    method: &str,
    header: Option<&str>,
    parameter: Option<&str>,
) -> [Option<RouteKey>; 2] {
    let mut headers = Headers::new();
    if let Some(value) = header {
        headers.insert(
            HeaderName::from_static("v"),
            HeaderValue::try_from(value).unwrap(),
        );
    }
    let query = parameter.map(|value| {
        format!(
            "v={}",
            percent_encoding::utf8_percent_encode(value, percent_encoding::NON_ALPHANUMERIC)
        )
    });
    let view = RequestView {
        host,
        path,
        query: query.as_deref(),
        method: &Method::try_from(method).unwrap(),
        headers: &headers,
        body: None,
    };
    tables.each_ref().map(|table| match table.route(80, &view) {
        Outcome::Matched(found) => Some((*found.rule.route).clone()),
        Outcome::NoListener | Outcome::NoRoute { .. } => None,
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_move_of_a_request_has_a_true_example(old in any_routes(0..6), edits in any_routes(0..3), deleted in select(NAMES)) {
        let new = Routes::from_iter(old.iter().filter(|route| route.0 != deleted).chain(&edits).cloned());
        let sides = [entries(&old), entries(&new)];
        let tables = sides.each_ref().map(table);
        let [before, after] = sides.map(|entries| State::from([(gateway(), entries)]));
        let comparison = Subject::new(&before, &after).compare();
        prop_assert_eq!(&comparison.unknown, &BTreeSet::new());

        let mut reported = BTreeSet::new();
        for difference in &comparison.differences {
            let request = &difference.request;
            let [header, parameter] = [&request.headers, &request.parameters].map(|all| all.get("v").map(String::as_str));
            let routes = routes_for(&tables, &request.host(), &request.path, &request.method, header, parameter);
            prop_assert_eq!(routes.each_ref().map(Option::as_ref), difference.routes(), "{:?}", request);
            reported.insert(routes);
        }
        for (host, path) in HOSTS.iter().flat_map(|host| PATHS.map(|path| (host, path))) {
            for (header, parameter) in VALUES.iter().flat_map(|header| VALUES.map(|parameter| (*header, parameter))) {
                for method in ["GET", "POST", "PUT"] {
                    let routes = routes_for(&tables, host, path, method, header, parameter);
                    prop_assert!(routes[0] == routes[1] || reported.contains(&routes), "{method} {host}{path} {header:?} {parameter:?}: {routes:?}");
                }
            }
        }
    }
}
