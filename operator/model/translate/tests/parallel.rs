//! A second thread changes no result.

use std::sync::atomic::{AtomicUsize, Ordering};

use api::GatewayKey;
use operator_index::{Dirty, Parallel};
use operator_translate::{Settings, Translation};

use crate::common::golden::Loaded;

static ROUNDS: AtomicUsize = AtomicUsize::new(0);

fn on_two_threads(count: usize, job: &(dyn Fn(usize) + Sync)) {
    assert_eq!(count, 2);
    ROUNDS.fetch_add(1, Ordering::Relaxed);
    std::thread::scope(|scope| {
        scope.spawn(|| job(1));
        job(0);
    });
}

fn object(kind: &str, namespace: &str, name: &str, spec: &str) -> String {
    let version = match kind {
        "Service" => "v1",
        "SecurityPolicy" => "shardway.dev/v1alpha1",
        _ => "gateway.networking.k8s.io/v1",
    };
    let metadata = format!("{{namespace: '{namespace}', name: {name}}}");
    format!("---\napiVersion: {version}\nkind: {kind}\nmetadata: {metadata}\nspec: {{{spec}}}\n")
}

/// A Gateway with two ListenerSets and a restriction, and a Service.
fn surroundings(namespace: &str) -> String {
    let listeners = |port| format!("listeners: [{{name: http, port: {port}, protocol: HTTP}}]");
    let gateway = "gatewayClassName: ours, allowedListeners: {namespaces: {from: Same}}";
    let set = |port| format!("parentRef: {{name: web}}, {}", listeners(port));
    let policy = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], clientIPs: {allow: [10.0.0.0/8]}";
    let objects = [
        ("Gateway", "web", format!("{gateway}, {}", listeners(80))),
        ("ListenerSet", "one", set(81)),
        ("ListenerSet", "two", set(82)),
        ("SecurityPolicy", "office", policy.to_owned()),
        ("Service", "app", "ports: [{port: 80}]".to_owned()),
    ];
    let objects = objects.map(|(kind, name, spec)| object(kind, namespace, name, &spec));
    objects.concat()
}

/// The versions of a route, the oldest first.
fn versions(namespace: &str, number: usize) -> String {
    let valid = "{backendRefs: [{name: app, port: 80}]}";
    let expression = "{matches: [{path: {type: RegularExpression, value: '/a.*'}}]}";
    let dropped =
        "{filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: ['a b']}}]}";
    let partly_valid = format!("{dropped}, {valid}");
    let rules: &[&str] = match number % 7 {
        0 => &[expression],
        1 => &["{}"],
        2 => &[&partly_valid],
        3 => &[valid, dropped],
        4 => &[valid, "{unknown: field}"],
        _ => &[valid],
    };
    let parent = match number % 5 {
        0 => "{name: missing}",
        1 => "{kind: ListenerSet, name: one}",
        2 => "{kind: ListenerSet, name: two}",
        _ => "{name: web}",
    };
    let versions = rules.iter().map(|rules| {
        let host = number % 200;
        let spec = format!("parentRefs: [{parent}], hostnames: [h{host}.test], rules: [{rules}]");
        object("HTTPRoute", namespace, &format!("r{number}"), &spec)
    });
    versions.collect()
}

#[test]
fn the_result_is_that_of_one_thread_also_if_a_thread_does_not_start() {
    let mut loaded = Loaded::default();
    let class = format!("controllerName: {}", api::CONTROLLER_NAME);
    loaded.apply(&object("GatewayClass", "", "ours", &class));
    for (namespace, routes) in [("a", 100), ("b", 600)] {
        loaded.apply(&surroundings(namespace));
        (0..routes).for_each(|number| loaded.apply(&versions(namespace, number)));
    }
    let index = &loaded.index;
    assert_eq!(index.rejections().len(), 100, "{:?}", loaded.notes);
    let translate = |parallel: Option<Parallel>| {
        let mut translation = Translation::with(Settings {
            namespace_bytes_max: 200 * 1024,
            // The restriction then closes the dropped rules.
            keeps_dropped_rules: true,
            ..Settings::default()
        });
        if let Some(parallel) = parallel {
            translation.set_parallel(parallel);
        }
        // The second update finds the dropped rules and the expressions of the first.
        for _ in 0..2 {
            translation.update_without_entries(index, Dirty::all(index));
        }
        let refused = translation.refused_routes();
        assert!((1..600).contains(&refused), "{refused}");
        let web = |namespace: &str| GatewayKey::new(namespace, "web");
        let routes = index.routes().map(|(key, _)| {
            let degraded = translation.degraded(key, &web(&key.namespace));
            (translation.route_status(key).cloned(), degraded)
        });
        let entries = ["a", "b"].map(|namespace| translation.entries(&web(namespace)));
        (entries, routes.collect::<Vec<_>>())
    };
    let expected = translate(None);
    let runners: [Parallel; 3] = [on_two_threads, |_, job| job(1), |_, _| {}];
    for parallel in runners {
        assert_eq!(translate(Some(parallel)), expected);
    }
    assert_eq!(ROUNDS.load(Ordering::Relaxed), 6);
}
