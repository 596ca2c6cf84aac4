#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use serde_json::{Value, json};

use super::*;
use crate::fake::{Reply, Request, client, error};

/// The list of resources of an API group.
fn resources(names: &[&str]) -> Reply {
    let list: Vec<Value> = names
        .iter()
        .map(|name| json!({"name": name, "singularName": "", "namespaced": true, "kind": "X", "verbs": ["list"]}))
        .collect();
    Some((
        200,
        json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "x", "resources": list}),
    ))
}

/// An empty list, or a watch without events.
fn empty(path: &str) -> Reply {
    // This API server does not stream lists.
    if path.contains("sendInitialEvents") {
        return error(400, "BadRequest");
    }
    if path.contains("watch=true") {
        return Some((200, Value::Null));
    }
    let list = json!({"kind": "List", "apiVersion": "v1", "metadata": {"resourceVersion": "7"}, "items": []});
    Some((200, list))
}

/// The reply to a request for the resources of a group.
fn groups(path: &str) -> Option<Reply> {
    let all = [
        "gatewayclasses",
        "gateways",
        "listenersets",
        "backendtlspolicies",
        "httproutes",
        "grpcroutes",
        "tlsroutes",
        "tcproutes",
        "udproutes",
        "referencegrants",
    ];
    match path.split('?').next()? {
        "/apis/gateway.networking.k8s.io/v1" => Some(resources(&all)),
        "/apis/gateway.networking.x-k8s.io/v1alpha1" => Some(resources(&[
            "xtelemetrypolicies",
            "xbackends",
            "xbackendtrafficpolicies",
        ])),
        "/apis/shardway.dev/v1alpha1" => Some(resources(&[
            "tenants",
            "clientpolicies",
            "securitypolicies",
            "trafficpolicies",
            "backendpolicies",
            "rollbacks",
            "routefilters",
        ])),
        "/apis/certificates.k8s.io/v1" => Some(resources(&[])),
        "/apis/certificates.k8s.io/v1beta1" => Some(resources(&["clustertrustbundles"])),
        _ => None,
    }
}

fn settings() -> Settings {
    Settings {
        namespaces: vec!["team-a".into(), "team-b".into()],
        pool: Some(PoolKey::new("system", "default")),
        serves_ingresses: false,
    }
}

#[tokio::test(start_paused = true)]
async fn kinds_without_permission_are_problems_and_do_not_delay_others() {
    let forbidden = |path: &str| {
        ["gatewayclasses", "namespaces?", "customresourcedefinitions"]
            .iter()
            .any(|kind| path.contains(kind))
    };
    let client = client(move |(_, path, _): &Request| {
        groups(path).unwrap_or_else(|| match forbidden(path) {
            true => error(403, "Forbidden"),
            false => empty(path),
        })
    });
    let mut source = KubeSource::start(ApiServer::with_client(client), &settings());
    let batch = source.initial().await.batch;
    assert_eq!(
        batch.events.len(),
        1,
        "only that ClusterTrustBundles are served"
    );
    let of = |text: &str| {
        let found = batch.problems.iter().find(|of| of.message.contains(text));
        found.unwrap_or_else(|| panic!("{text} in {:?}", batch.problems))
    };
    // There may be GatewayClasses, so the committed state must be kept.
    assert!(of("kind GatewayClass cannot be watched").is_error);
    assert!(of("kind Namespace cannot be watched").is_error);
    assert!(!of("kind CustomResourceDefinition cannot be watched").is_error);
    assert!(batch.unread.has_kind(Kind::GatewayClass, ""));
    assert!(batch.unread.contains(&Kind::Namespace.object("", "team-a")));
    assert!(!batch.unread.has_kind(Kind::Gateway, "team-a"));
    assert!(
        !of("kind ShardPool (shardway.dev) is not in this cluster in version v1alpha1").is_error
    );
    assert_eq!(batch.problems.len(), 4, "{:?}", batch.problems);
}

#[tokio::test(start_paused = true)]
async fn a_kind_that_cannot_be_listed_does_not_stop_the_others() {
    for kind in kinds::watched() {
        let plural = format!("/{}?", kind.info().plural);
        for code in [403, 500] {
            let plural = plural.clone();
            let client = client(move |(_, path, _): &Request| {
                let path = path.as_str();
                groups(path).unwrap_or_else(|| match path.contains(&plural) {
                    true => error(code, "Failed"),
                    false => empty(path),
                })
            });
            let mut source =
                KubeSource::start(ApiServer::with_client(client), &Settings::default());
            let batch = source.initial().await.batch;
            let problems: Vec<_> = batch.problems.iter().collect();
            assert!(
                matches!(&problems[..], [problem] if problem.is_error && problem.message.contains(kind.name())),
                "{problems:?}"
            );
            assert!(batch.unread.has_kind(kind, "any"), "{kind} {code}");
            assert_eq!(batch.unread.kinds.len(), 1);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_start_waits_for_an_api_server_that_rejects_the_first_requests() {
    let mut requests = BTreeMap::<String, u32>::new();
    let client = client(move |(_, path, _): &Request| {
        let path = path.as_str();
        if let Some(reply) = groups(path) {
            return reply;
        }
        let kind = path.split('?').next().unwrap_or_default().to_owned();
        let count = requests.entry(kind).or_default();
        *count += 1;
        match *count {
            1..=3 => error(403, "Forbidden"),
            _ => empty(path),
        }
    });
    let settings = Settings {
        pool: None,
        ..settings()
    };
    let mut source = KubeSource::start(ApiServer::with_client(client), &settings);
    let batch = source.initial().await.batch;
    assert!(batch.problems.is_empty(), "{:?}", batch.problems);
}

#[tokio::test(start_paused = true)]
async fn namespaces_and_the_pool_are_read_by_name_in_a_namespaced_installation() {
    let requests = std::sync::Arc::new(parking_lot::Mutex::new(BTreeSet::<String>::new()));
    let seen = std::sync::Arc::clone(&requests);
    let client = client(move |(_, path, _): &Request| {
        let path = path.as_str();
        seen.lock().insert(path.replace("%3D", "="));
        groups(path).unwrap_or_else(|| empty(path))
    });
    let mut source = KubeSource::start(ApiServer::with_client(client), &settings());
    source.initial().await;
    let wanted = BTreeSet::from([Kind::ConfigMap.object("team-a", "parameters")]);
    source.read_named(&wanted);
    source.wait_for_named(Duration::from_secs(5)).await;
    let requests = requests.lock().clone();
    let lists = |kind: &str| {
        let of_kind = requests.iter().filter(move |path| path.contains(kind));
        of_kind.cloned().collect::<Vec<_>>()
    };
    for path in lists("/api/v1/namespaces?") {
        assert!(path.contains("metadata.name=team-"), "{path}");
    }
    for path in lists("/customresourcedefinitions") {
        assert!(path.contains("metadata.name="), "{path} reads all CRDs");
    }
    for path in lists("/configmaps") {
        assert!(path.contains("/namespaces/team-"), "{path}");
    }
    assert_eq!(lists("/configmaps/parameters").len(), 1);
    assert!(lists("/secrets").is_empty());
    for namespace in ["team-a", "team-b"] {
        let path = format!("/namespaces/{namespace}/gateways?");
        assert!(!lists(&path).is_empty(), "{path}");
    }
    source.read_named(&BTreeSet::new());
    let batch = source.next().await.batch;
    let key = Kind::ConfigMap.object("team-a", "parameters");
    assert_eq!(batch.events, [Event::Forget(key)]);
    let other = Kind::Secret.object("team-c", "cert");
    source.read_named(&[other.clone()].into());
    let batch = source.next().await.batch;
    assert!(matches!(&batch.events[..], [Event::Reject(of)] if of.key == other));
}

#[tokio::test(start_paused = true)]
async fn many_references_need_few_requests_at_a_time_and_survive_an_overloaded_api_server() {
    let mut rejected = BTreeSet::new();
    let client = client(move |(_, path, _): &Request| {
        let path = path.as_str();
        if let Some(reply) = groups(path) {
            return reply;
        }
        let Some((_, name)) = path.split_once("/secrets/") else {
            return empty(path);
        };
        // Each read fails once.
        if rejected.insert(name.to_owned()) {
            return error(429, "TooManyRequests");
        }
        let name = name.split('?').next().unwrap();
        if name == "missing" {
            return error(404, "NotFound");
        }
        Some((
            200,
            json!({"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls", "data": {"tls.crt": "", "tls.key": ""},
                "metadata": {"name": name, "namespace": "team-a", "uid": name, "resourceVersion": "7"}}),
        ))
    });
    let mut source = KubeSource::start(ApiServer::with_client(client), &Settings::default());
    source.initial().await;
    let names = (0..1000).map(|name| name.to_string());
    let names = names.chain(["missing".to_owned()]);
    let wanted = names.map(|name| Kind::Secret.object("team-a", &name));
    source.read_named(&wanted.collect());
    let batch = source.wait_for_named(Duration::from_secs(60)).await.batch;
    let missing = Kind::Secret.object("team-a", "missing");
    let (deleted, read): (Vec<_>, Vec<_>) = batch
        .events
        .iter()
        .partition(|event| **event == Event::Delete(missing.clone()));
    assert_eq!((deleted.len(), read.len()), (1, 1000));
    let secrets = source.watches.values().filter(|of| of.kind == Kind::Secret);
    assert_eq!(secrets.count(), 1, "one watch for all namespaces");
}

#[tokio::test(start_paused = true)]
async fn namespaces_share_the_discovery_and_too_many_are_a_note() {
    let mut counts = Vec::new();
    for namespaces in [1, NAMESPACES_MAX + 1] {
        let lookups = Arc::new(parking_lot::Mutex::new(0));
        let counter = Arc::clone(&lookups);
        // No CRD is installed.
        let client = crate::fake::slow_client(move |(_, path, _): &Request| {
            if path.contains("watch=true") && !path.contains("sendInitialEvents") {
                return (Duration::from_secs(60), empty(path));
            } else if path.contains('?') {
                return (Duration::ZERO, empty(path));
            }
            *counter.lock() += 1;
            (Duration::ZERO, error(404, "NotFound"))
        });
        let settings = Settings {
            namespaces: (0..namespaces)
                .map(|number| format!("team-{number}"))
                .collect(),
            ..Settings::default()
        };
        let mut source = KubeSource::start(ApiServer::with_client(client), &settings);
        let problems = source.initial().await.batch.problems;
        let note = problems
            .iter()
            .find(|problem| problem.message.contains("`namespaces`"));
        let expected = (namespaces > NAMESPACES_MAX).then_some(false);
        assert_eq!(note.map(|note| note.is_error), expected);
        let _ = tokio::time::timeout(Duration::from_secs(12), source.next()).await;
        counts.push(*lookups.lock());
    }
    assert!(counts[0] > 0 && counts[1] < 2 * counts[0], "{counts:?}");
}

#[tokio::test(start_paused = true)]
async fn a_version_counts_as_read_once_a_batch_has_it() {
    let client = client(|(_, path, _): &Request| {
        let metadata = json!({"namespace": "a", "name": "b", "uid": "u", "resourceVersion": "5"});
        if path.starts_with("/api/v1/namespaces/a/secrets/b") {
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata});
            return Some((200, secret));
        }
        let mut reply = groups(path).unwrap_or_else(|| empty(path));
        if let Some((200, Value::Object(list))) = &mut reply
            && path.starts_with("/api/v1/services")
        {
            let service =
                json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {}});
            list.insert("items".into(), json!([service]));
        }
        reply
    });
    let mut source = KubeSource::start(ApiServer::with_client(client), &Settings::default());
    let [service, secret] = [Kind::Service, Kind::Secret].map(|kind| kind.object("a", "b"));
    let read = |source: &KubeSource, key| [4, 5, 10].map(|version| source.has_read(key, version));
    assert_eq!(read(&source, &service), [false; 3]);
    source.initial().await;
    assert_eq!(read(&source, &service), [true, true, false]);
    assert_eq!(read(&source, &secret), [true; 3], "nothing refers to it");
    source.read_named(&[secret.clone()].into());
    assert_eq!(read(&source, &secret), [false; 3]);
    source.wait_for_named(Duration::from_secs(60)).await;
    assert_eq!(read(&source, &secret), [true, true, false]);
}
