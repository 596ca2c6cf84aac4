//! A Service whose Gateway changes its pool.

use api::PoolNumber;
use api_pool::{FamilyPolicy, ServiceType};
use kube::ResourceExt;

use super::*;
use crate::shards::SliceMembership;

const INTERNAL: PoolNumber = PoolNumber(1);

/// Returns a settled Gateway on shard 0. The shards 1 and 1000 run too.
fn in_main_pool() -> (Run, ObjectRef) {
    let mut run = Run::new();
    run.pod(0, true, false);
    run.pod(1, true, false);
    let pod = json!({
        "metadata": {
            "name": "internal-shard-1000", "namespace": pool().namespace, "uid": "internal",
            "resourceVersion": "1",
            "labels": {"shardway.dev/pool": "internal", "shardway.dev/main-pool": "default"},
        },
        "spec": {
            "nodeName": "n", "containers": [],
            "readinessGates": [{"conditionType": crate::shards::GATE}],
        },
        "status": {
            "podIPs": [{"ip": "10.244.1.1"}],
            "conditions": [{"type": "Ready", "status": "True"}],
        },
    });
    run.state
        .apply_pod(Event::Apply(serde_json::from_value(pod).unwrap()));
    let web = run.set("web", &[0]);
    run.settle(&web);
    (run, web)
}

fn internal(shards: &[u32], leaving: &[u32]) -> DesiredService {
    let mut desired = desired();
    desired.pool = INTERNAL;
    desired.settings.type_ = Some(ServiceType::ClusterIp);
    desired.shards = shards.iter().copied().map(ShardId).collect();
    desired.leaving = leaving.iter().copied().map(ShardId).collect();
    desired
}

/// The API server refuses the Service, and accepts the slices.
fn refuse_service(run: &mut Run, service: &ObjectRef) {
    assert_eq!(run.state.plan(Lane::Service, service).len(), 1);
    let failure = Failure {
        refusal: Some(Reason::Invalid),
        ..Failure::temporary("refused".into())
    };
    let now = Instant::now();
    run.state
        .set_failed(Lane::Service, service, &failure, Vec::new(), now, now);
    for write in run.state.plan(Lane::Slices, service) {
        run.write(write);
    }
}

fn listed(run: &Run, service: &ObjectRef) -> Vec<String> {
    let endpoints = run
        .state
        .slices_of(service)
        .flat_map(|slice| &slice.endpoints);
    let names = endpoints.filter_map(|endpoint| endpoint.target_ref.clone()?.name);
    names.collect()
}

#[test]
fn a_refused_service_reports_no_pool_and_follows_moves_in_its_former_pool() {
    let (mut run, web) = in_main_pool();
    run.set_service(internal(&[1], &[0]));
    refuse_service(&mut run, &web);
    assert_eq!(listed(&run, &web), ["default-shard-0", "default-shard-1"]);
    let observed = run.state.observed(&web).unwrap();
    assert_eq!(observed.pool, None);
    assert_eq!(observed.endpoint_shards, Some(vec![ShardId(1)]));
    let message = observed.problem.unwrap().message;
    assert!(
        message.starts_with("refused; the Gateway does not move"),
        "{message}"
    );

    run.set("web", &[1]);
    assert_eq!(run.settle(&web), ["~shardway-web-v4"]);
    assert_eq!(
        run.state.observed(&web).unwrap().pool,
        Some(PoolNumber::MAIN)
    );
}

#[test]
fn the_shards_of_a_pool_get_into_the_slices_only_after_its_settings_are_written() {
    let (mut run, web) = in_main_pool();
    let mut desired = internal(&[1000], &[0]);
    // A tenant cannot make an earlier write look like that of the next pool.
    desired
        .annotations
        .insert("shardway.dev/pool-number".into(), "2".into());
    run.set_service(desired);
    refuse_service(&mut run, &web);
    assert_eq!(listed(&run, &web), ["default-shard-0"]);
    assert_eq!(run.state.observed(&web).unwrap().endpoint_shards, None);
    // The updates of the new pool do not wait for this Gateway.
    run.state.complete();
    run.state.clear_failure(Lane::Slices, &web);
    let (_, membership) = run.state.pool_pods().unwrap().pods[&ShardId(1000)];
    assert_eq!(membership, SliceMembership::Unneeded);

    run.settle(&web);
    assert_eq!(
        run.current(&web).annotations()["shardway.dev/pool-number"],
        "1"
    );
    assert_eq!(
        listed(&run, &web),
        ["default-shard-0", "internal-shard-1000"]
    );
    let observed = run.state.observed(&web).unwrap();
    assert_eq!(observed.pool, Some(INTERNAL));
    assert_eq!(observed.endpoint_shards, Some(vec![ShardId(1000)]));
}

#[test]
fn a_move_that_turns_back_keeps_its_endpoints_until_the_service_follows() {
    let (mut run, web) = in_main_pool();
    run.set_service(internal(&[0], &[]));
    run.settle(&web);
    run.set("web", &[0, 1]);
    refuse_service(&mut run, &web);
    assert_eq!(listed(&run, &web), ["default-shard-0"]);
}

#[test]
fn a_service_that_is_being_deleted_gets_no_shard_of_the_next_pool() {
    let (mut run, web) = in_main_pool();
    let mut service = run.current(&web);
    service.metadata.resource_version = Some("1000".into());
    service.metadata.deletion_timestamp = Some(Time(Default::default()));
    run.state.apply_service(0, Event::Apply(service));
    run.set_service(internal(&[1000], &[]));
    run.settle(&web);
    assert_eq!(listed(&run, &web), [""; 0]);
    let observed = run.state.observed(&web).unwrap();
    assert_eq!((observed.pool, observed.exists), (None, false));
}

#[test]
fn a_service_loses_its_second_family_only_with_its_policy_or_its_pool() {
    let dual_stack = Some(FamilyPolicy::PreferDualStack);
    for (before, pool, sent) in [
        (dual_stack, PoolNumber::MAIN, Some("SingleStack")),
        (dual_stack, INTERNAL, Some("SingleStack")),
        (None, INTERNAL, Some("SingleStack")),
        (None, PoolNumber::MAIN, None),
    ] {
        let mut run = Run::new();
        let mut first = desired();
        first.settings.ip_family_policy = before;
        let web = run.set_service(first);
        run.settle(&web);
        // Without `before`, this is the work of an earlier release or of another writer.
        let mut service = run.current(&web);
        run.version += 1;
        service.metadata.resource_version = Some(run.version.to_string());
        let spec = service.spec.as_mut().unwrap();
        spec.ip_family_policy = Some("PreferDualStack".into());
        spec.ip_families = Some(vec!["IPv4".into(), "IPv6".into()]);
        run.state.apply_service(0, Event::Apply(service));

        let mut second = DesiredService { pool, ..desired() };
        second.annotations.insert("edited".into(), "yes".into());
        run.set_service(second);
        let write = run.state.plan(Lane::Service, &web).remove(0);
        run.write(write);
        let policy = run.current(&web).spec.unwrap().ip_family_policy;
        assert_eq!(policy.as_deref(), sent, "{before:?} {pool:?}");
        assert_eq!(run.state.plan(Lane::Service, &web), []);
    }
}

#[test]
fn an_undone_move_adds_no_shard_of_the_abandoned_pool_and_can_end() {
    let (mut run, web) = in_main_pool();
    // The leaving shards first overlap with the others.
    for (shards, leaving) in [(&[0, 1000][..], &[][..]), (&[0], &[1000])] {
        let placed = internal(shards, leaving);
        run.set_service(DesiredService {
            shards: placed.shards.clone(),
            leaving: placed.leaving,
            ..desired()
        });
        run.settle(&web);
        assert_eq!(listed(&run, &web), ["default-shard-0"]);
        let observed = run.state.observed(&web).unwrap();
        assert_eq!(observed.endpoint_shards, Some(placed.shards));
    }
}
