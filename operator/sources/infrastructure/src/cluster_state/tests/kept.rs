//! A Service that keeps its settings.

use api::{PoolNumber, PortKey};
use api_pool::{ServiceSettings, ServiceType, TrafficDistribution};

use super::*;

const NOTHING: [&str; 0] = [];

/// Returns a Gateway on shard 0 with these settings, as a new leader finds it.
fn after_restart(settings: ServiceSettings) -> (Run, ObjectRef) {
    let mut run = Run::new();
    run.pod(0, true, false);
    run.pod(1, true, false);
    run.state.set_zone("n", Some("a".into()));
    let web = run.set_service(DesiredService {
        shards: vec![ShardId(0)],
        settings,
        ..desired()
    });
    run.settle(&web);
    run.state.reset();
    (run, web)
}

fn with_ranges(ranges: &[&str]) -> ServiceSettings {
    ServiceSettings {
        load_balancer_source_ranges: ranges.iter().map(ToString::to_string).collect(),
        ..ServiceSettings::default()
    }
}

/// The Gateway on a shard, in a pool with these source ranges.
fn kept(shard: u32, ranges: &[&str]) -> DesiredService {
    DesiredService {
        shards: vec![ShardId(shard)],
        labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        settings: with_ranges(ranges),
        keeps_settings: true,
        ..desired()
    }
}

fn listed(run: &Run, service: &ObjectRef) -> Vec<String> {
    let slices = run.state.slices_of(service);
    let endpoints = slices.flat_map(|slice| &slice.endpoints);
    endpoints
        .flat_map(|endpoint| endpoint.addresses.clone())
        .collect()
}

#[test]
fn a_new_leader_writes_nothing_and_the_slices_follow_the_shards() {
    let (mut run, web) = after_restart(ServiceSettings {
        traffic_distribution: Some(TrafficDistribution::PreferSameZone),
        ..with_ranges(&["10.2.0.0/16", "10.1.0.0/16"])
    });
    run.set_service(kept(0, &["10.0.0.0/8"]));
    assert_eq!(run.settle(&web), NOTHING);
    run.set_service(kept(1, &["10.0.0.0/8"]));
    assert_eq!(run.settle(&web), ["~shardway-web-v4"]);
    assert_eq!(listed(&run, &web), ["10.244.0.1"]);
    let observed = run.state.observed(&web).unwrap();
    assert_eq!(observed.endpoint_shards, Some(vec![ShardId(1)]));
}

#[test]
fn only_the_ports_follow_the_gateway() {
    let (mut run, web) = after_restart(with_ranges(&["10.0.0.0/8"]));
    let before = run.current(&web);
    let ports = [(PortKey::tcp(80), 2005), (PortKey::tcp(81), 2006)];
    run.set_service(DesiredService {
        ports: ports.into(),
        ..kept(0, &[])
    });
    assert_eq!(run.settle(&web), ["~shardway-web", "~shardway-web-v4"]);
    let after = run.current(&web);
    assert_eq!(after.metadata.annotations.unwrap()["both"], "gateway");
    let mut spec = after.spec.unwrap();
    let numbers: Vec<i32> = spec.ports.iter().flatten().map(|port| port.port).collect();
    assert_eq!(numbers, [80, 81]);
    spec.ports = before.spec.as_ref().unwrap().ports.clone();
    assert_eq!(Some(spec), before.spec);
}

#[test]
fn narrower_ranges_of_the_pool_apply_until_the_settings_are_valid_again() {
    let node_port = ServiceSettings {
        type_: Some(ServiceType::NodePort),
        ..ServiceSettings::default()
    };
    for settings in [with_ranges(&["0.0.0.0/0"]), with_ranges(&[]), node_port] {
        let (mut run, web) = after_restart(settings.clone());
        let before = run.current(&web).spec;
        run.set_service(kept(0, &["10.0.0.0/8"]));
        assert_eq!(run.settle(&web), ["~shardway-web"]);
        let spec = run.current(&web).spec.unwrap();
        assert_eq!(spec.type_.unwrap(), "LoadBalancer");
        assert_eq!(spec.load_balancer_source_ranges.unwrap(), ["10.0.0.0/8"]);
        run.set_service(DesiredService {
            settings,
            ..desired()
        });
        run.settle(&web);
        assert_eq!(run.current(&web).spec, before);
    }
}

#[test]
fn no_service_is_created() {
    let mut run = Run::new();
    let web = run.set_service(kept(0, &[]));
    assert_eq!(run.settle(&web), NOTHING);
}

#[test]
fn the_service_of_an_earlier_gateway_gets_no_endpoints() {
    let (mut run, web) = after_restart(with_ranges(&[]));
    run.set_service(DesiredService {
        uid: "another".into(),
        ..kept(0, &["10.0.0.0/8"])
    });
    assert_eq!(run.settle(&web), ["~shardway-web-v4"]);
    assert_eq!(listed(&run, &web), NOTHING);
}

#[test]
fn the_service_of_another_pool_does_not_count_as_written() {
    let (mut run, web) = after_restart(with_ranges(&[]));
    run.set_service(DesiredService {
        pool: PoolNumber(1),
        ..kept(0, &["10.0.0.0/8"])
    });
    assert_eq!(run.settle(&web), NOTHING);
    assert_eq!(run.state.observed(&web).unwrap().pool, None);
}
