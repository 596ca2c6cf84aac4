#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use api::Kind;
use serde_json::{Value, json};

use super::facts::{Facts, Installation};
use super::{Level, examine, text};

fn pod(node: &str) -> Value {
    json!({"metadata": {"name": "p"}, "spec": {"nodeName": node}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
}

fn dump(shard: u32, by_open_files: u32) -> Value {
    json!({"shard": shard, "version": "0.2.1", "connectionLimit": {"configured": 16_384, "byOpenFiles": by_open_files}})
}

fn external(name: &str) -> Value {
    json!({"metadata": {"namespace": "other", "name": "api"}, "spec": {"type": "ExternalName", "externalName": name}})
}

/// A healthy installation on the nodes a, b and c in AWS, with pods as the targets of its load balancers.
fn healthy() -> Facts {
    let crds = Kind::ALL.iter().map(|kind| {
        let annotations = json!({"gateway.networking.k8s.io/bundle-version": "v1.6.3"});
        json!({"metadata": {"annotations": annotations}, "spec": {"names": {"kind": kind.name()}, "versions": [{"name": "v1", "served": true}]}})
    });
    let node = |name| json!({"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": name}}});
    let annotations = json!({
        "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type": "ip",
        "service.beta.kubernetes.io/aws-load-balancer-scheme": "internal",
    });
    Facts {
        version: "v1.33.4-eks-1".into(),
        crds: Ok(crds.collect()),
        storage_classes: Ok(Vec::new()),
        nodes: Ok(["a", "b", "c"].map(node).into()),
        balanced: Ok(Vec::new()),
        controllers: Ok(vec![json!({
            "metadata": {"labels": {"app.kubernetes.io/name": "aws-load-balancer-controller"}},
            "spec": {"containers": [{"image": "lbc:v2.14.0"}]},
        })]),
        unknown_installation: None,
        installation: Some(Installation {
            namespace: "system".into(),
            operators: ["a", "b", "c"].map(pod).into(),
            shards: Ok(["a", "b"].map(pod).into()),
            shard_dumps: Ok(vec![dump(0, 16_384), dump(1, 500_000)]),
            info: Ok(json!({"externalAuth": {"headers": "Listed"}})),
            pool: Ok(
                json!({"spec": {"loadBalancerDelaySeconds": 220, "service": {"allocateNodePorts": false, "annotations": annotations}}}),
            ),
            additional_pools: Ok(Vec::new()),
            claims: Ok(vec![json!({"status": {"phase": "Bound"}})]),
            classes: Ok(vec![json!({})]),
            gateways: Ok(Vec::new()),
            services: Ok(vec![external("api.other.svc"), external("example.com")]),
            xbackends: Ok(Vec::new()),
            endpoint_slices: Ok(Vec::new()),
            client_policies: Ok(vec![json!({"spec": {"clientIP": {"from": "Connection"}}})]),
        }),
    }
}

#[test]
fn the_old_default_of_external_auth_is_a_warning_with_its_objects() {
    let mut facts = healthy();
    let state =
        json!({"headers": "AllByDefault", "relyingObjects": 3, "examples": ["HTTPRoute a/b"]});
    installed(&mut facts).info = Ok(json!({"externalAuth": state}));
    let findings = json!(super::upgrade::settings(&facts));
    assert_eq!(findings[0]["level"], "warning");
    let fix = findings[0]["fix"].to_string();
    assert!(
        fix.contains("in HTTPRoute a/b and 2 more; then set"),
        "{fix}"
    );
}

#[test]
fn several_adopted_classes_on_one_address_are_a_warning() {
    let mut facts = healthy();
    installed(&mut facts).info = Ok(json!({"mergedIngressClasses": ["external", "internal"]}));
    let findings = json!(super::upgrade::settings(&facts));
    assert_eq!(findings[0]["level"], "warning");
    assert!(
        findings.to_string().contains("external, internal have one"),
        "{findings}"
    );
}

fn installed(facts: &mut Facts) -> &mut Installation {
    facts.installation.as_mut().unwrap()
}

fn crd(facts: &mut Facts, kind: Kind) -> &mut Value {
    let mut crds = facts.crds.as_mut().unwrap().iter_mut();
    crds.find(|crd| crd["spec"]["names"]["kind"] == kind.name())
        .unwrap()
}

fn waits(facts: &mut Facts, reason: &str) {
    let container =
        json!({"image": "x:1", "restartCount": 0, "state": {"waiting": {"reason": reason}}});
    installed(facts).operators[0]["status"] = json!({"containerStatuses": [container]});
}

fn has_unknown_controller_without_delay(facts: &mut Facts) {
    let service = json!({
        "metadata": {"labels": {"shardway.dev/pool": "default"}},
        "spec": {"externalTrafficPolicy": "Local"},
        "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}},
    });
    (facts.controllers, facts.balanced) = (Ok(Vec::new()), Ok(vec![service]));
    installed(facts).pool = Ok(json!({}));
}

fn old_crds(facts: &mut Facts, mut metadata: Value) {
    metadata["annotations"] = json!({"gateway.networking.k8s.io/bundle-version": "v1.2.1"});
    crd(facts, Kind::Gateway)["metadata"] = metadata;
}

fn label(facts: &mut Facts, node: usize, name: &str, value: &str) {
    facts.nodes.as_mut().unwrap()[node]["metadata"]["labels"][name] = json!(value);
}

/// Adds the pool `internal`, with a pod on each of these nodes.
fn add_pool(facts: &mut Facts, spec: Value, nodes: &[&str]) {
    let installation = installed(facts);
    installation.additional_pools = Ok(vec![
        json!({"metadata": {"name": "internal"}, "spec": spec}),
    ]);
    let pods = nodes.iter().map(|node| {
        let mut pod = pod(node);
        pod["metadata"]["labels"] =
            json!({"shardway.dev/pool": "internal", "shardway.dev/main-pool": "default"});
        pod
    });
    installation.shards.as_mut().unwrap().extend(pods);
}

#[test]
fn a_pool_at_zero_needs_no_pods() {
    let mut facts = healthy();
    add_pool(
        &mut facts,
        json!({"shards": 0, "service": {"type": "ClusterIP"}}),
        &[],
    );
    let findings = examine(&facts);
    assert!(
        findings.iter().all(|finding| finding.level == Level::Ok),
        "{findings:#?}"
    );
}

type Mistake = (fn(&mut Facts), &'static str);

#[rustfmt::skip] // a table
const MISTAKES: &[Mistake] = &[
    (|facts| installed(facts).gateways = Ok(vec![json!({"metadata": {"namespace": "a", "name": "web"}, "status": {"conditions": [{"type": "Programmed", "reason": "NoResources", "message": "exceeded quota"}]}})]), "error   writes: Gateway a/web: exceeded quota"),
    (|of| of.version = "v1.32.9".into(), "error   Kubernetes: v1.32.9 is too old"),
    (|of| crd(of, Kind::HttpRoute)["spec"] = Value::Null, "error   Gateway API: the CRDs of HTTPRoute are missing"),
    (|of| crd(of, Kind::BackendTlsPolicy)["spec"]["versions"][0]["name"] = json!("v1alpha3"), "sends clear text"),
    (|of| of.nodes = Err("forbidden".into()), "skipped nodes: forbidden"),
    (|of| of.installation = None, "error   volumes: the cluster has no StorageClass"),
    (|of| installed(of).claims = Ok(vec![json!({"metadata": {"name": "data"}})]), "claim data has no volume"),
    (|of| installed(of).shards = Ok(["a", "a"].map(pod).into()), "2 of 2 shards are in node a"),
    (|of| installed(of).operators = ["a", "c", "c"].map(pod).into(), "2 of 3 operators are in node c"),
    (|of| installed(of).operators[0]["status"] = Value::Null, "error   installation: pod p is not ready"),
    (|facts| installed(facts).pool.as_mut().unwrap()["spec"]["loadBalancerDelaySeconds"] = Value::Null, "fix: set pool.loadBalancerDelaySeconds=220"),
    (|of| installed(of).pool.as_mut().unwrap()["spec"]["service"]["annotations"] = json!({}), "the Services get none"),
    (|of| installed(of).pool.as_mut().unwrap()["spec"]["service"] = json!({}), "internal by default"),
    (|of| of.controllers.as_mut().unwrap()[0]["spec"]["containers"][0]["image"] = json!("lbc:v2.13.4"), "does not read EndpointSlices"),
    (|of| of.controllers = Ok(Vec::new()), "no known controller runs"),
    (|of| installed(of).classes = Ok(Vec::new()), "error   installation: no GatewayClass"),
    (|of| (installed(of).pool, installed(of).shards) = (Err("not found".into()), Ok(Vec::new())), "the ShardPool is missing"),
    (|of| installed(of).operators[0]["metadata"]["deletionTimestamp"] = json!("now"), "warning installation: pod p is terminating"),
    (|of| waits(of, "ContainerCreating"), "warning installation: pod p is not ready yet"),
    (|of| waits(of, "ErrImagePull"), "error   installation: pod p cannot pull x:1"),
    (|of| waits(of, "CrashLoopBackOff"), "error   installation: pod p is not ready: CrashLoopBackOff"),
    (|of| installed(of).services = Ok(vec![external("api.other")]), "warning upgrade: Service other/api: spec.externalName"),
    (|of| installed(of).services = Err("forbidden".into()), "skipped upgrade: forbidden"),
    (|of| installed(of).xbackends = Ok(vec![json!({"spec": {"externalHostname": {"hostname": "api.other"}}})]), "warning upgrade: XBackend"),
    (|of| installed(of).endpoint_slices = Ok(vec![json!({"addressType": "FQDN", "endpoints": [{"addresses": ["api.other"]}]})]), "warning upgrade: EndpointSlice"),
    (|of| installed(of).client_policies = Ok(vec![json!({"spec": {"clientIP": {"from": "Header"}}})]), "note    upgrade: ClientPolicy"),
    (|of| installed(of).shard_dumps = Ok(vec![dump(0, 9_000), dump(1, 6_988)]), "warning upgrade: the limit of open files lets shard-1 accept 6988 of 16384"),
    (|of| installed(of).shard_dumps = Ok(vec![json!({"shard": 0, "version": "0.1.0"})]), "note    upgrade: since 0.2.0, shardway revisions"),
    (|of| installed(of).shard_dumps = Err("no portforward".into()), "skipped upgrade: no portforward"),
    (|facts| old_crds(facts, json!({})), "fix: kubectl apply"),
    (|facts| old_crds(facts, json!({"labels": {"addonmanager.kubernetes.io/mode": "Reconcile"}})), "fix: the add-on manager of the cluster manages"),
    (|facts| old_crds(facts, json!({"managedFields": [{"manager": "ingress-operator", "fieldsV1": {"f:spec": {"f:versions": {}}}}]})), "fix: ingress-operator manages"),
    (|facts| label(facts, 0, "kubernetes.io/os", "windows"), "warning nodes: 2 accept pods"),
    (|facts| { label(facts, 0, "kubernetes.io/arch", "arm64"); label(facts, 1, "kubernetes.io/arch", "amd64"); }, "note    nodes: they have the architectures amd64, arm64"),
    (|facts| add_pool(facts, json!({"shards": 2}), &[]), "error   installation: pool internal has no shards"),
    (|facts| add_pool(facts, json!({}), &["c", "c"]), "pool internal: 2 of 2 shards are in node c"),
    (|facts| add_pool(facts, json!({"service": {"allocateNodePorts": false}}), &["a", "b"]), "pool internal: it sends connections to node ports"),
    (has_unknown_controller_without_delay, "no delay for health checks"),
];

#[test]
fn each_mistake_is_found_and_has_a_fix() {
    let findings = examine(&healthy());
    assert!(
        findings.iter().all(|of| of.level == Level::Ok),
        "{findings:#?}"
    );
    for (mistake, expected) in MISTAKES {
        let mut facts = healthy();
        mistake(&mut facts);
        let findings = examine(&facts);
        let found = findings.iter().find(|of| text(of).contains(expected));
        assert!(
            found.is_some_and(|of| of.fix.is_some() || of.level == Level::Skipped),
            "{expected}: {findings:#?}"
        );
    }
}

#[test]
fn only_shards_with_fewer_workers_than_before_get_a_warning() {
    for (cpus, container, expected) in [
        ("16", json!({}), vec![Level::Warning]),
        ("4", json!({}), vec![]),
        ("16", json!({"resources": {"limits": {"cpu": "8"}}}), vec![]),
        (
            "16",
            json!({"env": [{"name": "SHARDWAY_WORKERS", "value": "4"}]}),
            vec![],
        ),
    ] {
        let mut facts = healthy();
        facts.nodes.as_mut().unwrap()[0]["status"] = json!({"capacity": {"cpu": cpus}});
        installed(&mut facts).shards.as_mut().unwrap()[0]["spec"]["containers"] =
            json!([container]);
        let levels = examine(&facts).into_iter().map(|of| of.level);
        assert_eq!(
            Vec::from_iter(levels.filter(|level| *level != Level::Ok)),
            expected
        );
    }
}

#[test]
fn the_mode_follows_from_the_controller_and_all_its_settings() {
    const DELAY: &str = "set pool.loadBalancerDelaySeconds=220";
    const NODE_PORTS: &str = "remove pool.service.allocateNodePorts";
    let node = |provider: &str, labels| json!({"metadata": {"labels": labels}, "spec": {"providerID": provider}});
    let aws = node("aws:///a/i-1", json!({}));
    let auto = node(
        "aws:///a/i-1",
        json!({"eks.amazonaws.com/compute-type": "auto"}),
    );
    let k3s = node("k3s://a", json!({}));
    let controller = |arguments: Value| {
        vec![json!({
            "metadata": {"labels": {"app.kubernetes.io/name": "aws-load-balancer-controller"}},
            "spec": {"containers": [{"image": "lbc:v2.14.0", "args": arguments}]},
        })]
    };
    let annotated = |name: &str, value: &str| {
        let name = format!("service.beta.kubernetes.io/aws-load-balancer-{name}");
        json!({"annotations": {name: value}})
    };
    let scheme = "--default-load-balancer-scheme=internal";
    let local = json!({"externalTrafficPolicy": "Local"});
    let shared = json!({"externalTrafficPolicy": "Local", "annotations": {"metallb.io/allow-shared-ip": "a"}});
    #[rustfmt::skip] // a table
    let cases: [(&Value, Vec<Value>, Value, &[&str]); 13] = [
        (&aws, vec![], json!({}), &[NODE_PORTS]),
        (&auto, vec![], json!({}), &[DELAY]),
        (&auto, vec![], annotated("nlb-target-type", "instance"), &[NODE_PORTS]),
        (&aws, vec![], json!({"loadBalancerClass": "eks.amazonaws.com/nlb"}), &[DELAY]),
        (&auto, controller(json!([scheme])), json!({"loadBalancerClass": "service.k8s.aws/nlb"}), &[NODE_PORTS]),
        (&aws, controller(json!([scheme])), annotated("type", "nlb-ip"), &[DELAY]),
        (&aws, controller(json!([scheme, "--default-target-type=ip"])), json!({}), &[DELAY]),
        (&aws, controller(json!(["--default-target-type", "ip", scheme])), json!({}), &[DELAY]),
        (&aws, vec![], local.clone(), &["set pool.loadBalancerDelaySeconds=40", NODE_PORTS]),
        (&aws, vec![], json!({"loadBalancerClass": "example.com/other"}), &["set pool.loadBalancerDelaySeconds to"]),
        (&k3s, vec![], json!({}), &[]),
        (&k3s, vec![], local, &[NODE_PORTS]),
        (&k3s, vec![json!({})], shared, &["remove the annotation"]),
    ];
    for (node, controllers, mut service, expected) in cases {
        service["allocateNodePorts"] = json!(false);
        let mut facts = healthy();
        (facts.nodes, facts.controllers) = (Ok(vec![node.clone()]), Ok(controllers));
        installed(&mut facts).pool = Ok(json!({"spec": {"service": service}}));
        let findings = super::load_balancer::check(&facts);
        let fixes: Vec<_> = findings
            .into_iter()
            .filter_map(|finding| finding.fix)
            .collect();
        let mut pairs = fixes.iter().zip(expected);
        let is_expected =
            fixes.len() == expected.len() && pairs.all(|(fix, start)| fix.starts_with(start));
        assert!(is_expected, "{node} {service}: {fixes:?}");
    }
}
