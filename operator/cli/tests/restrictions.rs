//! A restriction never disappears because something else is broken.
//!
//! Each seed gives a valid set of objects with a narrow listener, authorizers or client certificates. Then one object is removed, broken or
//! withheld. The real planner commits the entries, and the real table routes the requests. This package is the only one that has both.

mod cluster;
mod scenario;

use api::Kind;
use api_snapshot::config::PathMatch;
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use self::cluster::{Cluster, Fault, Request, invalid_object, object};
use self::scenario::{PORT, Scenario};

/// Three seeds for each owner of the narrow listener. A fault gets one history in each seed that has its object.
/// `SHARDWAY_SEEDS` sets another number.
const SEEDS: u64 = 9;

#[test]
fn a_refused_request_stays_refused_and_reaches_no_other_namespace() {
    let seeds = std::env::var("SHARDWAY_SEEDS").map_or(SEEDS, |text| text.parse().unwrap());
    let (mut failures, mut refused, mut protected) = (Vec::new(), 0, 0);
    for seed in 0..seeds {
        let scenario = Scenario::new(seed);
        let objects = scenario.objects();
        let valid = Cluster::start(&objects, None);
        let requests = scenario.requests();
        let before = valid.reached(&requests);
        refused += before.iter().filter(|of| of.is_none()).count();
        protected += before
            .iter()
            .filter(|of| of.as_deref() == Some("staff"))
            .count();
        for fault in scenario.faults(&objects) {
            // `seed % 3` selects the owner, so `seed / 3` gives a fault the next history for the same owner.
            let turn = fault.to_string().bytes().map(u64::from).sum::<u64>() + seed / 3;
            let (history, cluster) = match turn % 3 {
                0 if !matches!(fault, Fault::Withheld(_)) => (
                    "while it runs",
                    Cluster::start(&objects, None).suffer(&fault),
                ),
                // A restriction that was never read cannot apply.
                1 if !scenario.hides_restriction(&fault) => {
                    ("from the start", Cluster::start(&objects, Some(&fault)))
                }
                _ => ("after a restart", valid.restart(&objects, Some(&fault))),
            };
            let results = requests.iter().zip(&before).zip(cluster.reached(&requests));
            let mut wrong = results.filter(|((_, before), after)| {
                after.is_some() && *before != after && before.as_deref() != Some("blog")
            });
            failures.extend(wrong.next().map(|((request, before), after)| {
                format!(
                    "seed {seed}, {fault} {history}: {request:?} reached {before:?}, now {after:?}"
                )
            }));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let seeds = usize::try_from(seeds).unwrap();
    assert!(
        refused > 4 * seeds && protected > 2 * seeds,
        "{refused} {protected}"
    );
}

const CLASS: &str = "GatewayClass /shardway {controllerName: shardway.dev/gateway-controller}";
const ALL: &str = "allowedRoutes: {namespaces: {from: All}}";
const AUTHORIZE: &str = "{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: app, port: 80}, http: {}}}";

/// The Gateway `infra/edge` with a listener for `*.shop.test` before these ones, and a route of `blog` for all its hosts.
fn shop(listeners: &str, more: &[String]) -> Vec<String> {
    let base = [
        CLASS.into(),
        format!(
            "Gateway infra/edge {{gatewayClassName: shardway, allowedListeners: {{namespaces: {{from: All}}}}, listeners: [
               {{name: wide, port: {PORT}, protocol: HTTP, hostname: '*.shop.test', {ALL}}}, {listeners}]}}"
        ),
        "Service blog/app {ports: [{port: 80}]}".into(),
        "Service staff/app {ports: [{port: 80}]}".into(),
        route("blog/all", "{name: edge, namespace: infra}", "{}"),
    ];
    [&base, more].concat()
}

/// `rule` is a map to which the backend is added.
fn route(name: &str, parent: &str, rule: &str) -> String {
    let fields = rule.strip_prefix('{').unwrap();
    format!(
        "HTTPRoute {name} {{parentRefs: [{parent}], rules: [{{backendRefs: [{{name: app, port: 80}}], {fields}]}}"
    )
}

fn start(texts: &[String]) -> Cluster {
    Cluster::start(
        &Vec::from_iter((0..).zip(texts).map(|(age, text)| object(text, age))),
        None,
    )
}

fn reached(cluster: &Cluster, host: &str, path: &str) -> Option<String> {
    let request = Request {
        server_name: None,
        host: host.into(),
        path: path.into(),
        has_credentials: true,
    };
    cluster.reached(&[request]).remove(0)
}

#[test]
fn a_listener_without_a_right_to_its_hostname_blocks_nothing() {
    let set = |namespace: &str, listener: &str| {
        format!(
            "ListenerSet {namespace}/set {{parentRef: {{name: edge, namespace: infra}}, listeners: [{{name: one, port: {PORT}, {listener}}}]}}"
        )
    };
    let cluster = start(&shop("", &[
        "Namespace /staff {team: staff}".into(),
        "Tenant /staff {namespaces: {matchLabels: {team: staff}}, hostnames: [staff.shop.test, other.staff.shop.test]}".into(),
        set("older", "protocol: HTTP, hostname: staff.shop.test"),
        set("unserved", "protocol: example.com/x, hostname: other.staff.shop.test"),
        set("loser", "protocol: TCP"),
        set("mistaken", "protocol: TLS, hostname: own.shop.test, tls: {mode: Passthrough}"),
        set("staff", "protocol: HTTP, hostname: staff.shop.test"),
        route("staff/app", "{kind: ListenerSet, name: set}", "{}"),
    ]));
    for (host, namespace) in [
        ("staff", "staff"),
        ("other.staff", "blog"),
        ("news", "blog"),
    ] {
        let found = reached(&cluster, &format!("{host}.shop.test"), "/");
        assert_eq!(found.as_deref(), Some(namespace), "{host}");
    }
    // No other object has this name, so it stays with its ListenerSet.
    assert_eq!(reached(&cluster, "own.shop.test", "/"), None);
}

#[test]
fn a_closed_listener_has_the_settings_of_its_port_and_opens_no_port() {
    let broken = |name, port| {
        format!(
            "{{name: {name}, port: {port}, protocol: example.com/x, hostname: {name}.shop.test}}"
        )
    };
    let cluster = start(&shop(&[broken("staff", PORT), broken("alone", 81)].join(","), &[
        "ClientPolicy infra/balancer {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: staff}],
           proxyProtocol: {mode: Required, trustedCIDRs: [10.0.0.0/8]}}".into(),
    ]));
    let listeners = cluster
        .entries()
        .into_iter()
        .filter_map(|(_, entry)| match entry {
            GatewayEntry::Listener(of) => Some((of.is_closed, of.port, of.client_settings.len())),
            _ => None,
        });
    let mut listeners = Vec::from_iter(listeners);
    listeners.sort_unstable();
    assert_eq!(listeners, [(false, PORT, 1), (true, PORT, 1)]);
}

#[test]
fn a_closed_listener_gets_no_room_in_the_quota_from_a_new_leader() {
    let texts = shop(
        &format!("{{name: staff, port: {PORT}, protocol: HTTP, hostname: staff.shop.test, {ALL}}}"),
        &["Tenant /default {quota: {listeners: 1}}".into()],
    );
    let objects = Vec::from_iter((0..).zip(&texts).map(|(age, text)| object(text, age)));
    let cluster = Cluster::start(&objects, None);
    let restarted = cluster.restart(&objects, None);
    for cluster in [cluster, restarted] {
        assert_eq!(reached(&cluster, "staff.shop.test", "/"), None);
        assert_eq!(
            reached(&cluster, "news.shop.test", "/").as_deref(),
            Some("blog")
        );
    }
}

#[test]
fn a_namespace_above_its_limit_loses_routes_with_an_authorizer_last() {
    let parent = "{name: edge, namespace: infra}";
    let large = |at| {
        let rule = format!(
            "{{matches: [{{path: {{type: RegularExpression, value: '/{at}/.*@.{{1,64}}x'}}}}]}}"
        );
        route(&format!("staff/large-{at}"), parent, &rule)
    };
    let guarded = format!("{{matches: [{{path: {{value: /admin}}}}], filters: [{AUTHORIZE}]}}");
    let mut more = Vec::from_iter((0..6).map(large));
    more.push(route("staff/youngest", parent, &guarded));
    let cluster = start(&shop("", &more));
    let found = |path| reached(&cluster, "a.shop.test", path).unwrap();
    assert_eq!(
        [found("/0/@ax"), found("/5/@ax"), found("/admin")],
        ["staff", "blog", "staff"]
    );
}

#[test]
fn older_shards_fail_the_requests_of_an_authorizer_whose_expression_they_reject() {
    let parent = "{name: edge, namespace: infra}";
    let matches = "matches: [{path: {type: RegularExpression, value: '/admin/[äö]+'}}]";
    let cluster = start(&shop(
        "",
        &[
            route(
                "staff/guarded",
                parent,
                &format!("{{{matches}, filters: [{AUTHORIZE}]}}"),
            ),
            route("staff/plain", parent, &format!("{{{matches}}}")),
        ],
    ));
    let found = |path| reached(&cluster, "a.shop.test", path).unwrap();
    assert_eq!(
        [found("/admin/%C3%A4"), found("/admin/a")],
        ["staff", "blog"]
    );
    let stand_ins = cluster
        .entries()
        .into_iter()
        .filter_map(|entry| match entry {
            (GatewayEntryKey::Rule(route, _), GatewayEntry::Rule(rule)) => {
                Some((route.name, rule.stand_in.into_iter().next()?.path))
            }
            _ => None,
        });
    let mut stand_ins = Vec::from_iter(stand_ins);
    stand_ins.sort();
    let guarded = ("guarded".into(), PathMatch::Regex("/admin(/.*)?".into()));
    assert_eq!(
        stand_ins,
        [guarded, ("plain".into(), PathMatch::Exact(String::new()))]
    );
}

#[test]
fn a_security_policy_keeps_refusing_while_it_or_its_authorizer_is_broken() {
    let texts = shop("", &[
        "Service blog/authorizer {ports: [{port: 80}]}".into(),
        "SecurityPolicy blog/guard {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: all}],
           extAuth: {backendRef: {name: authorizer, port: 80}}}".into(),
    ]);
    let objects = Vec::from_iter((0..).zip(&texts).map(|(age, text)| object(text, age)));
    let requests = [false, true].map(|has_credentials| Request {
        server_name: None,
        host: "a.shop.test".into(),
        path: "/".into(),
        has_credentials,
    });
    let valid = Cluster::start_with_specs(&objects);
    assert_eq!(valid.reached(&requests), [None, Some("blog".into())]);
    let policy = || Kind::SecurityPolicy.object("blog", "guard");
    for fault in [
        Fault::Rejected(policy()),
        Fault::Withheld(policy()),
        Fault::Removed(Kind::Service.object("blog", "authorizer")),
    ] {
        let running = Cluster::start_with_specs(&objects).suffer(&fault);
        assert_eq!(running.reached(&requests)[0], None, "{fault}");
        let restarted = valid.restart(&objects, Some(&fault));
        assert_eq!(
            restarted.reached(&requests)[0],
            None,
            "{fault}, after a restart"
        );
    }
    // Without a last valid version, only the invalid one names the target.
    let typo = invalid_object(&texts.last().unwrap().replace("extAuth", "extauth"));
    let fault = Fault::Changed(Box::new(typo), "has a typo");
    let restarted = Cluster::start(&objects, None).restart(&objects, Some(&fault));
    assert_eq!(restarted.reached(&requests), [None, None]);
}
