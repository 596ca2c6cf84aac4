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
            pool: Ok(
                json!({"spec": {"loadBalancerDelaySeconds": 40, "service": {"allocateNodePorts": false, "annotations": annotations}}}),
            ),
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

type Mistake = (fn(&mut Facts), &'static str);

#[rustfmt::skip] // a table
const MISTAKES: &[Mistake] = &[
    (|of| of.version = "v1.32.9".into(), "error   Kubernetes: v1.32.9 is too old"),
    (|of| crd(of, Kind::HttpRoute)["spec"] = Value::Null, "error   Gateway API: the CRDs of HTTPRoute are missing"),
    (|of| crd(of, Kind::BackendTlsPolicy)["spec"]["versions"][0]["name"] = json!("v1alpha3"), "sends clear text"),
    (|of| of.nodes = Err("forbidden".into()), "skipped nodes: forbidden"),
    (|of| of.installation = None, "error   volumes: the cluster has no StorageClass"),
    (|of| installed(of).claims = Ok(vec![json!({"metadata": {"name": "data"}})]), "claim data has no volume"),
    (|of| installed(of).shards = Ok(["a", "a"].map(pod).into()), "2 of 2 shards are in node a"),
    (|of| installed(of).operators = ["a", "c", "c"].map(pod).into(), "2 of 3 operators are in node c"),
    (|of| installed(of).operators[0]["status"] = Value::Null, "error   installation: pod p is not ready"),
    (|of| installed(of).pool.as_mut().unwrap()["spec"]["loadBalancerDelaySeconds"] = Value::Null, "fix: set pool.loadBalancerDelaySeconds=40"),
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
