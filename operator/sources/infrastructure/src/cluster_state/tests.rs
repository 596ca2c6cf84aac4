#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::time::Instant;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::json;

use super::*;
use crate::desired::DesiredService;
use crate::requests::Failure;
use crate::tests::{desired, pool};

mod kept;
mod pools;

/// A cluster state, and an API server that accepts every write.
struct Run {
    state: ClusterState,
    /// The newest resource version.
    version: u64,
}

impl Run {
    fn new() -> Self {
        let mut state = ClusterState::new(pool(), &[None]);
        for event in [Event::Init, Event::InitDone] {
            state.apply_service(0, event.clone());
        }
        for event in [Event::Init, Event::InitDone] {
            state.apply_slice(0, event.clone());
        }
        state.apply_pod(Event::Init);
        state.apply_pod(Event::InitDone);
        assert!(state.is_listed(&ObjectRef::new("team", "web")));
        Self { state, version: 0 }
    }

    fn set(&mut self, name: &str, shards: &[u32]) -> ObjectRef {
        let mut desired = desired();
        desired.gateway.name = name.into();
        desired.shards = shards.iter().copied().map(ShardId).collect();
        self.set_service(desired)
    }

    fn set_service(&mut self, desired: DesiredService) -> ObjectRef {
        let gateway = desired.gateway.clone();
        self.state
            .set(&gateway, Desired::Service(Box::new(desired)))
    }

    /// Executes plans until a plan is empty. Returns the writes: `+` created, `~` updated, `-` deleted.
    fn settle(&mut self, object: &ObjectRef) -> Vec<String> {
        let mut log = Vec::new();
        for _ in 0..5 {
            let mut plans = Lane::ALL.iter().map(|lane| self.state.plan(*lane, object));
            let writes = plans.find(|plan| !plan.is_empty()).unwrap_or_default();
            if writes.is_empty() {
                self.state.finish_deletion(object);
                return log;
            }
            for write in writes {
                log.push(self.write(write));
            }
        }
        panic!("the plans do not end: {log:?}");
    }

    fn write(&mut self, write: Write) -> String {
        self.version += 1;
        let version = Some(self.version.to_string());
        let new = format!("uid-{}", self.version);
        match write {
            Write::ApplyService(mut service, uid) => {
                let line = if uid.is_some() { "~" } else { "+" };
                service.metadata.uid = uid.or(Some(new));
                service.metadata.resource_version = version;
                let spec = service.spec.as_mut().unwrap();
                spec.ip_families.get_or_insert(vec!["IPv4".into()]);
                spec.cluster_ip = Some("10.96.0.1".into());
                let line = format!("{line}{}", service.metadata.name.as_ref().unwrap());
                self.state.apply_written(Written::Service(service, None));
                line
            }
            Write::ApplySlice(mut slice, uid) => {
                let line = if uid.is_some() { "~" } else { "+" };
                slice.metadata.uid = uid.or(Some(new));
                slice.metadata.resource_version = version;
                let line = format!("{line}{}", slice.metadata.name.as_ref().unwrap());
                self.state.apply_written(Written::Slice(slice, None));
                line
            }
            Write::DeleteService(object, uid, _) => {
                let line = format!("-{}", object.name);
                self.state
                    .apply_written(Written::DeletedService(object, uid));
                line
            }
            Write::DeleteSlice {
                slice: object, uid, ..
            } => {
                let line = format!("-{}", object.name);
                self.state.apply_written(Written::DeletedSlice(object, uid));
                line
            }
        }
    }

    /// Changes a pod. Returns the Services whose endpoints can change.
    fn pod(&mut self, shard: u32, ready: bool, terminating: bool) -> Vec<String> {
        self.version += 1;
        let mut pod: Pod = serde_json::from_value(json!({
            "metadata": {
                "name": format!("default-shard-{shard}"), "namespace": pool().namespace,
                "uid": format!("pod-{shard}"),
                "resourceVersion": self.version.to_string(),
            },
            "spec": {"nodeName": "n", "containers": []},
            "status": {
                "podIPs": [{"ip": format!("10.244.0.{shard}")}],
                "conditions": [{"type": "Ready", "status": if ready { "True" } else { "False" }}],
            },
        }))
        .unwrap();
        if terminating {
            pod.metadata.deletion_timestamp = Some(Time(Default::default()));
        }
        let services = self.state.apply_pod(Event::Apply(pod));
        services.into_iter().map(|service| service.name).collect()
    }

    fn keep_address(&mut self) {
        let gateway = desired().gateway;
        self.state
            .set(&gateway, Desired::AddressOnly(gateway.clone()));
    }

    fn delete(&mut self) {
        self.state.set(
            &desired().gateway,
            Desired::Deleted(Departure {
                gateway: desired().gateway,
                class: None,
            }),
        );
    }

    fn current(&self, object: &ObjectRef) -> Service {
        self.state.services.get(object).unwrap().clone()
    }
}

#[test]
fn a_gateway_gets_a_service_and_slices_and_the_next_plan_is_empty() {
    let mut run = Run::new();
    let web = run.set("web", &[0, 1]);
    assert_eq!(run.settle(&web), ["+shardway-web", "+shardway-web-v4"]);
    assert_eq!(run.settle(&web), [""; 0]);
    run.set("web", &[0, 1]);
    assert_eq!(run.settle(&web), [""; 0]);
}

#[test]
fn a_changed_pod_affects_only_the_gateways_on_it() {
    let mut run = Run::new();
    let (web, other) = (run.set("web", &[0, 1]), run.set("other", &[1]));
    run.settle(&web);
    run.settle(&other);
    assert_eq!(run.pod(0, true, false), ["shardway-web"]);
    assert_eq!(run.settle(&web), ["~shardway-web-v4"]);
    assert_eq!(run.pod(1, false, false), ["shardway-other", "shardway-web"]);
    // A new version of a pod without a relevant change.
    assert_eq!(run.pod(1, false, false), [""; 0]);
    assert_eq!(run.pod(0, false, true), ["shardway-web"]);
    run.set("web", &[1]);
    assert_eq!(run.pod(0, true, true), [""; 0]);
}

#[test]
fn a_leaving_shard_stays_ready_and_holds_the_move_until_another_pod_can_take_over() {
    let mut run = Run::new();
    run.pod(0, true, false);
    let web = run.set_service(DesiredService {
        shards: vec![ShardId(1)],
        leaving: vec![ShardId(0)],
        ..desired()
    });
    let check = |run: &mut Run, ready: &[bool], written: Option<Vec<ShardId>>| {
        run.settle(&web);
        let endpoints = run.state.slices_of(&web).flat_map(|slice| &slice.endpoints);
        assert_eq!(
            endpoints.map(crate::slices::is_ready).collect::<Vec<_>>(),
            ready
        );
        assert_eq!(run.state.observed(&web).unwrap().endpoint_shards, written);
    };
    check(&mut run, &[true], None);
    run.pod(1, false, false);
    check(&mut run, &[true, false], None);
    run.pod(1, true, false);
    check(&mut run, &[false, true], Some(vec![ShardId(1)]));
}

#[test]
fn changes_by_other_writers_are_reverted() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.settle(&web);
    let mut service = run.current(&web);
    service.metadata.resource_version = Some("1000".into());
    service
        .metadata
        .labels
        .as_mut()
        .unwrap()
        .insert("theirs".into(), "1".into());
    run.state.apply_service(0, Event::Apply(service.clone()));
    assert_eq!(run.settle(&web), [""; 0]);
    service.metadata.resource_version = Some("1001".into());
    service.spec.as_mut().unwrap().ports.as_mut().unwrap().pop();
    let services = run.state.apply_service(0, Event::Apply(service));
    assert_eq!(services.as_slice(), std::slice::from_ref(&web));
    run.version = 1001;
    assert_eq!(run.settle(&web), ["~shardway-web"]);
}

#[test]
fn the_objects_of_a_deleted_gateway_are_deleted() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.settle(&web);
    run.delete();
    assert_eq!(run.settle(&web), ["-shardway-web", "-shardway-web-v4"]);
    assert_eq!(run.state.all(), []);
}

#[test]
fn objects_without_a_gateway_are_deleted_when_all_gateways_are_set() {
    let mut run = Run::new();
    let (web, other) = (run.set("web", &[0]), run.set("other", &[0]));
    run.settle(&web);
    run.settle(&other);
    run.state.reset();
    run.set("web", &[0]);
    assert_eq!(run.settle(&other), [""; 0]);
    assert!(run.state.complete().contains(&other));
    assert_eq!(
        run.settle(&other),
        ["-shardway-other", "-shardway-other-v4"]
    );
    assert_eq!(run.settle(&web), [""; 0]);
}

#[test]
fn a_change_of_an_immutable_field_replaces_the_service() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.settle(&web);
    let mut desired = desired();
    desired.shards = vec![ShardId(0)];
    desired.settings.load_balancer_class = Some("a/b".into());
    run.set_service(desired);
    assert_eq!(run.settle(&web), ["-shardway-web", "+shardway-web"]);
}

#[test]
fn a_service_is_created_again_only_after_its_deletion() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.settle(&web);
    let mut service = run.current(&web);
    service.metadata.resource_version = Some("1000".into());
    service.metadata.deletion_timestamp = Some(Time(Default::default()));
    run.state.apply_service(0, Event::Apply(service.clone()));
    assert_eq!(run.settle(&web), [""; 0]);
    assert_eq!(run.state.observed(&web).unwrap().addresses, []);
    run.state.apply_service(0, Event::Delete(service));
    assert_eq!(run.settle(&web), ["+shardway-web"]);
}

#[test]
fn without_a_valid_listener_the_slices_are_deleted_and_the_address_stays() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.settle(&web);
    let mut invalid = desired();
    invalid.ports.clear();
    run.set_service(invalid);
    assert_eq!(run.settle(&web), ["-shardway-web-v4"]);
}

#[test]
fn a_rejection_is_observed_until_a_write_succeeds() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    let reason = |run: &Run| run.state.observed(&web).unwrap().problem.unwrap().reason;
    assert_eq!(reason(&run), Reason::AddressNotAssigned);
    let refuse = |run: &mut Run| {
        let failure = Failure {
            refusal: Some(Reason::NoResources),
            ..Failure::temporary("quota".into())
        };
        let now = Instant::now();
        run.state
            .set_failed(Lane::Service, &web, &failure, Vec::new(), now, now);
    };
    refuse(&mut run);
    assert_eq!(reason(&run), Reason::NoResources);
    run.state.clear_failure(Lane::Service, &web);
    assert_eq!(reason(&run), Reason::AddressNotAssigned);
    run.delete();
    refuse(&mut run);
    assert_eq!(run.state.observed(&web), None);
}

#[test]
fn a_zone_is_looked_up_once_and_is_in_the_slices() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.pod(0, true, false);
    run.settle(&web);
    assert_eq!(run.state.start_zone_lookups(), ["n"]);
    assert_eq!(run.state.start_zone_lookups(), [""; 0]);
    let zone = || Some("zone-a".to_owned());
    assert_eq!(
        run.state.set_zone("n", zone()).as_slice(),
        std::slice::from_ref(&web)
    );
    assert_eq!(run.settle(&web), ["~shardway-web-v4"]);
    assert_eq!(run.state.set_zone("n", zone()), []);
    run.pod(0, false, false);
    assert_eq!(run.state.shards.by_id()[&ShardId(0)].zone, zone());
}

#[test]
fn a_gateway_that_keeps_only_its_address_has_no_slices() {
    let mut run = Run::new();
    let web = run.set("web", &[0]);
    run.settle(&web);
    run.state.reset();
    run.keep_address();
    run.state.complete();
    let endpoint_shards = |run: &Run| run.state.observed(&web).unwrap().endpoint_shards;
    assert_eq!(endpoint_shards(&run), None);
    assert_eq!(run.settle(&web), ["-shardway-web-v4"]);
    assert_eq!(endpoint_shards(&run), Some(Vec::new()));
    run.set("web", &[0]);
    assert_eq!(run.settle(&web), ["+shardway-web-v4"]);
    run.keep_address();
    run.delete();
    assert_eq!(run.settle(&web), ["-shardway-web", "-shardway-web-v4"]);
}

/// Returns a settled Gateway on shard 0, after another writer has replaced the ports of its Service.
fn with_foreign_ports(ports: serde_json::Value) -> (Run, ObjectRef) {
    let mut run = Run::new();
    run.pod(0, true, false);
    let web = run.set("web", &[0]);
    run.settle(&web);
    let mut service = run.current(&web);
    run.version += 1;
    service.metadata.resource_version = Some(run.version.to_string());
    service.spec.as_mut().unwrap().ports = serde_json::from_value(ports).unwrap();
    run.state.apply_service(0, Event::Apply(service));
    for write in run.state.plan(Lane::Slices, &web) {
        run.write(write);
    }
    (run, web)
}

#[test]
fn a_slice_has_no_port_name_twice() {
    let (run, web) = with_foreign_ports(json!([{"name": "tcp-80", "port": 443}]));
    let slice = run.state.slices_of(&web).next().unwrap();
    let ports = slice.ports.iter().flatten();
    let names: Vec<_> = ports.map(|port| port.name.as_deref().unwrap()).collect();
    assert_eq!(names, ["tcp-80"]);
}

#[test]
fn a_renamed_port_of_a_slice_is_listed() {
    let (run, _) = with_foreign_ports(json!([{"name": "http", "port": 80}]));
    let listed = run.state.listed_ports();
    let ports: Vec<_> = listed.iter().map(|listed| listed.port).collect();
    assert_eq!(ports, [2001]);
}
