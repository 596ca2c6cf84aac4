#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeMap;
use std::net::IpAddr;

use api::condition::Reason;
use api::{GatewayKey, PoolKey, PortKey, ShardId};
use api_pool::{
    Family, FamilyPolicy, ServiceSettings, ServiceType, TrafficDistribution, TrafficPolicy,
};
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use proptest::prelude::*;

use crate::address::{assigned, problem, requested};
use crate::desired::{DesiredService, RequestedAddress};
use crate::difference::applied_hash;
use crate::observed::{AddressKind, StatusAddress};
use crate::service::{immutable_difference, service};
use crate::shards::ShardPod;
use crate::slices::endpoint_slices;

mod exposure;
mod neighbours;

pub(crate) fn pool() -> PoolKey {
    PoolKey::new("shardway-system", "default")
}

fn strings(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    let pairs = pairs.iter();
    pairs
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect()
}

pub(crate) fn desired() -> DesiredService {
    DesiredService {
        gateway: GatewayKey::new("team-a", "web"),
        uid: "0a1b".into(),
        class: "shardway".into(),
        ports: [(PortKey::tcp(80), 2001), (PortKey::tcp(443), 2002)].into(),
        shards: vec![ShardId(2), ShardId(0)],
        unconfirmed: Vec::new(),
        withdrawn: Vec::new(),
        leaving: Vec::new(),
        labels: strings(&[("team", "a"), ("app.kubernetes.io/managed-by", "somebody")]),
        annotations: strings(&[("both", "gateway")]),
        addresses: Vec::new(),
        stale_wait: None,
        keeps_settings: false,
        pool: api::PoolNumber::MAIN,
        settings: ServiceSettings {
            annotations: strings(&[("both", "pool"), ("cloud.example/kind", "internal")]),
            ..ServiceSettings::default()
        },
    }
}

pub(crate) fn pod(shard: u32) -> ShardPod {
    ShardPod {
        shard: ShardId(shard),
        name: format!("default-shard-{shard}"),
        namespace: "shardway-system".into(),
        uid: format!("pod-{shard}"),
        node: Some(format!("node-{shard}")),
        zone: Some("zone-a".into()),
        ips: vec![
            format!("10.244.{}.{}", shard / 250, shard % 250 + 1)
                .parse()
                .unwrap(),
            format!("fd00::{:x}", shard + 1).parse().unwrap(),
        ],
        ready: true,
        running: true,
        terminating: false,
        marks: crate::shards::PodMarks::default(),
    }
}

fn pods(of: impl IntoIterator<Item = ShardPod>) -> BTreeMap<ShardId, ShardPod> {
    of.into_iter().map(|pod| (pod.shard, pod)).collect()
}

fn address(type_: &str, value: &str) -> RequestedAddress {
    RequestedAddress {
        routability: Default::default(),
        type_: type_.into(),
        value: value.into(),
    }
}

#[track_caller]
pub(crate) fn check<T: serde::Serialize>(name: &str, value: &T) {
    // Through JSON, which omits fields that are not set.
    let value = serde_json::to_value(value).unwrap();
    insta::with_settings!({prepend_module_to_snapshot => false, omit_expression => true}, {
        insta::assert_yaml_snapshot!(name, value);
    });
}

#[test]
fn a_service_is_a_load_balancer_by_default() {
    check("service", &service(&pool(), &desired(), None));
}

#[test]
fn a_service_contains_the_settings_that_apply_to_its_type() {
    let mut desired = desired();
    desired.settings = ServiceSettings {
        load_balancer_source_ranges: Vec::new(),
        node_ports: Vec::new(),
        type_: Some(ServiceType::LoadBalancer),
        load_balancer_class: Some("cloud.example/lb".into()),
        external_traffic_policy: Some(TrafficPolicy::Local),
        internal_traffic_policy: Some(TrafficPolicy::Cluster),
        ip_families: vec![Family::V6, Family::V4],
        ip_family_policy: Some(FamilyPolicy::PreferDualStack),
        traffic_distribution: Some(TrafficDistribution::PreferSameZone),
        labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        allocate_node_ports: None,
    };
    check(
        "service_with_settings",
        &service(&pool(), &desired, None).unwrap().spec,
    );
    // The API server rejects these settings for the type ClusterIP.
    desired.settings.type_ = Some(ServiceType::ClusterIp);
    check(
        "service_within_the_cluster",
        &service(&pool(), &desired, None).unwrap().spec,
    );
}

#[test]
fn a_long_gateway_name_is_shortened_in_names_and_labels() {
    let mut desired = desired();
    desired.gateway.name = ("g.".repeat(126) + "g").into();
    let service = service(&pool(), &desired, None).unwrap();
    assert_eq!(service.metadata.name.as_ref().unwrap().len(), 63);
    for value in service.metadata.labels.unwrap().values() {
        assert!(value.len() <= 63, "{value}");
    }
    let owner = &service.metadata.owner_references.unwrap()[0];
    assert_eq!(owner.name, desired.gateway.name);
}

#[test]
fn without_a_valid_listener_an_existing_service_stays_but_none_is_created() {
    let mut invalid = desired();
    invalid.ports.clear();
    assert_eq!(service(&pool(), &invalid, None), None);
    assert_eq!(problem(&invalid, &[]).unwrap().reason, Reason::Invalid);
    let before = service(&pool(), &desired(), None).unwrap();
    let after = service(&pool(), &invalid, Some(&before)).unwrap();
    assert_eq!(after.spec, before.spec);
    assert!(endpoint_slices(&pool(), &invalid, &[Family::V4], &pods([pod(0)])).is_empty());
}

#[test]
fn requested_addresses_are_in_the_service() {
    let spec = |type_, addresses: &[&str]| {
        let mut desired = desired();
        desired.settings.type_ = Some(type_);
        desired.addresses = addresses
            .iter()
            .map(|of| address("IPAddress", of))
            .collect();
        service(&pool(), &desired, None).map(|service| service.spec.unwrap())
    };
    let balancer = spec(ServiceType::LoadBalancer, &["", "10.98.0.7"]).unwrap();
    assert_eq!(balancer.load_balancer_ip.as_deref(), Some("10.98.0.7"));
    let six = spec(ServiceType::LoadBalancer, &["fd00:10:98::7"]).unwrap();
    assert_eq!(six.ip_families, Some(vec!["IPv6".to_owned()]));
    let any = spec(ServiceType::LoadBalancer, &[""]).unwrap();
    assert_eq!((any.load_balancer_ip, any.ip_families), (None, None));
    let inner = spec(ServiceType::ClusterIp, &["fd00:10:96::7", "10.96.0.7"]).unwrap();
    assert_eq!(inner.cluster_ip.as_deref(), Some("fd00:10:96::7"));
    assert_eq!(inner.cluster_ips.unwrap().len(), 2);
    assert_eq!(inner.ip_family_policy.as_deref(), Some("RequireDualStack"));
    // No Service is created for invalid addresses.
    assert_eq!(
        spec(ServiceType::LoadBalancer, &["10.0.0.1", "10.0.0.2"]),
        None
    );
}

#[test]
fn an_invalid_address_is_a_problem_and_the_existing_one_stays() {
    let balancer = ServiceType::LoadBalancer;
    for (type_, families, addresses, reason, text) in [
        (
            balancer,
            vec![],
            vec![("Hostname", "a.test")],
            Reason::UnsupportedAddress,
            "Hostname",
        ),
        (
            balancer,
            vec![],
            vec![("IPAddress", "10.0.0.1"), ("test/fake", "x")],
            Reason::UnsupportedAddress,
            "test/fake",
        ),
        (
            balancer,
            vec![],
            vec![("IPAddress", "web")],
            Reason::AddressNotUsable,
            "web",
        ),
        (
            balancer,
            vec![],
            vec![("IPAddress", "127.0.0.1")],
            Reason::AddressNotUsable,
            "cannot reach",
        ),
        (
            balancer,
            vec![],
            vec![("IPAddress", "10.0.0.1"), ("IPAddress", "10.0.0.2")],
            Reason::AddressNotUsable,
            "keep only 10.0.0.1",
        ),
        (
            ServiceType::ClusterIp,
            vec![],
            vec![("IPAddress", "10.0.0.1"), ("IPAddress", "10.0.0.2")],
            Reason::AddressNotUsable,
            "each IP family",
        ),
        (
            balancer,
            vec![Family::V6],
            vec![("IPAddress", "10.0.0.1")],
            Reason::AddressNotUsable,
            "(IPv6)",
        ),
    ] {
        let mut desired = desired();
        desired.settings.type_ = Some(type_);
        desired.settings.ip_families = families;
        desired.addresses = addresses
            .iter()
            .map(|(of, value)| address(of, value))
            .collect();
        let problem = requested(&desired).unwrap_err();
        assert_eq!(problem.reason, reason, "{addresses:?}");
        assert!(problem.message.contains(text), "{}", problem.message);
        // An existing Service keeps its address.
        let mut before = service(&pool(), &self::desired(), None).unwrap();
        before.spec.as_mut().unwrap().load_balancer_ip = Some("10.98.0.9".into());
        let after = service(&pool(), &desired, Some(&before))
            .unwrap()
            .spec
            .unwrap();
        let expected = (type_ == balancer).then_some("10.98.0.9");
        assert_eq!(after.load_balancer_ip.as_deref(), expected);
    }
}

#[test]
fn assigned_addresses_are_compared_with_requested_ones() {
    let with_ingress = |ingress: serde_json::Value| -> Service {
        let mut service = service(&pool(), &desired(), None).unwrap();
        let status = serde_json::json!({"loadBalancer": {"ingress": ingress}});
        service.status = Some(serde_json::from_value(status).unwrap());
        service
    };
    let none = assigned(&with_ingress(serde_json::json!([])));
    assert_eq!(none, []);
    assert_eq!(
        problem(&desired(), &none).unwrap().reason,
        Reason::AddressNotAssigned
    );
    let two = serde_json::json!([{"ip": "10.98.0.1"}, {"hostname": "lb.test"}]);
    let two = assigned(&with_ingress(two));
    let expected = [
        (AddressKind::IpAddress, "10.98.0.1"),
        (AddressKind::Hostname, "lb.test"),
    ]
    .map(|(kind, value)| StatusAddress {
        routability: Default::default(),
        kind,
        value: value.into(),
    });
    assert_eq!(two, expected);
    assert_eq!(problem(&desired(), &two), None);
    let mut requesting = desired();
    requesting.addresses = vec![address("IPAddress", "10.98.0.2")];
    assert_eq!(
        problem(&requesting, &none).unwrap().reason,
        Reason::AddressNotAssigned
    );
    assert_eq!(
        problem(&requesting, &two).unwrap().reason,
        Reason::AddressNotUsable
    );
    let mut inner = with_ingress(serde_json::json!([]));
    let spec = inner.spec.as_mut().unwrap();
    spec.type_ = Some("ClusterIP".into());
    spec.cluster_ips = Some(vec!["10.96.0.1".into(), "fd00::1".into()]);
    assert_eq!(assigned(&inner).len(), 2);
    inner.spec.as_mut().unwrap().cluster_ips = Some(vec!["None".into()]);
    assert_eq!(assigned(&inner), []);
}

#[test]
fn a_difference_in_an_immutable_field_is_detected() {
    let with = |change: fn(&mut DesiredService)| {
        let mut desired = desired();
        change(&mut desired);
        service(&pool(), &desired, None).unwrap()
    };
    let plain = with(|_| {});
    let class = with(|desired| desired.settings.load_balancer_class = Some("a/b".into()));
    let six = with(|desired| desired.settings.ip_families = vec![Family::V6]);
    let four = with(|desired| desired.settings.ip_families = vec![Family::V4]);
    let inner = with(|desired| desired.settings.type_ = Some(ServiceType::ClusterIp));
    let fixed = with(|desired| {
        desired.settings.type_ = Some(ServiceType::ClusterIp);
        desired.addresses = vec![address("IPAddress", "10.96.0.7")];
    });
    let balanced = with(|desired| desired.addresses = vec![address("IPAddress", "10.98.0.7")]);
    assert_eq!(
        immutable_difference(&plain, &class),
        Some("loadBalancerClass")
    );
    assert_eq!(
        immutable_difference(&class, &plain),
        Some("loadBalancerClass")
    );
    assert_eq!(immutable_difference(&four, &six), Some("ipFamilies"));
    assert_eq!(immutable_difference(&inner, &fixed), Some("clusterIPs"));
    for (current, desired) in [
        (&plain, &inner),
        (&plain, &balanced),
        (&fixed, &inner),
        (&class, &inner),
        (&fixed, &fixed),
    ] {
        assert_eq!(immutable_difference(current, desired), None);
    }
}

#[test]
fn slices_contain_shards_that_start_serve_or_leave() {
    let mut desired = desired();
    desired.shards = vec![ShardId(0), ShardId(1), ShardId(2), ShardId(7)];
    desired.leaving = vec![ShardId(3), ShardId(1)];
    let starting = ShardPod {
        ready: false,
        ..pod(1)
    };
    let terminating = ShardPod {
        ready: false,
        terminating: true,
        ..pod(2)
    };
    // Shard 7 has no pod yet, and shard 4 does not serve the Gateway.
    let pods = pods([pod(0), starting, terminating, pod(3), pod(4)]);
    let slices = endpoint_slices(&pool(), &desired, &[Family::V4, Family::V6], &pods);
    check("slices", &slices);
}

#[test]
fn running_shards_count_as_ready_if_no_shard_is_ready() {
    let mut desired = desired();
    desired.shards = vec![ShardId(0), ShardId(1), ShardId(2)];
    let ready = |pods: [ShardPod; 3]| -> Vec<bool> {
        let slices = endpoint_slices(&pool(), &desired, &[Family::V4], &self::pods(pods));
        let endpoints = slices[0].endpoints.iter();
        let conditions = endpoints.filter_map(|of| of.conditions.clone());
        conditions.filter_map(|of| of.ready).collect()
    };
    let unready = |shard: u32| ShardPod {
        ready: false,
        ..pod(shard)
    };
    let stopped = |shard: u32| ShardPod {
        running: false,
        ..unready(shard)
    };
    let terminating = |shard: u32| ShardPod {
        terminating: true,
        ..pod(shard)
    };
    assert_eq!(
        ready([pod(0), unready(1), unready(2)]),
        [true, false, false]
    );
    assert_eq!(
        ready([unready(0), unready(1), stopped(2)]),
        [true, true, false]
    );
    // A terminating shard does not count as ready.
    assert_eq!(
        ready([terminating(0), unready(1), stopped(2)]),
        [false, true, false]
    );
}

#[test]
fn topology_hints_are_set_only_if_all_locations_are_known() {
    let mut desired = desired();
    desired.settings.traffic_distribution = Some(TrafficDistribution::PreferSameNode);
    let hinted = |pods| -> Vec<bool> {
        let slices = endpoint_slices(&pool(), &desired, &[Family::V4], &pods);
        slices[0]
            .endpoints
            .iter()
            .map(|of| of.hints.is_some())
            .collect()
    };
    assert_eq!(hinted(pods([pod(0), pod(2)])), [true, true]);
    let unknown = ShardPod {
        zone: None,
        ..pod(2)
    };
    assert_eq!(hinted(pods([pod(0), unknown])), [false, false]);
}

#[test]
fn the_applied_hash_depends_on_labels_and_ports() {
    let hash = |desired: &DesiredService| {
        let service = service(&pool(), desired, None).unwrap();
        applied_hash(&service).cloned().unwrap()
    };
    let before = hash(&desired());
    assert_eq!(before, hash(&desired()));
    let mut other = desired();
    other.labels.remove("team");
    assert_ne!(before, hash(&other));
    other = desired();
    other.ports.insert(PortKey::tcp(80), 2003);
    assert_ne!(before, hash(&other));
}

fn addresses(slices: &[EndpointSlice]) -> Vec<String> {
    let endpoints = slices.iter().flat_map(|slice| &slice.endpoints);
    endpoints
        .flat_map(|endpoint| endpoint.addresses.clone())
        .collect()
}

proptest! {
    #[test]
    fn slices_contain_exactly_the_shards_with_pods(
        shards in prop::collection::btree_set(0_u32..400, 0..320),
        leaving in prop::collection::btree_set(0_u32..400, 0..20),
        existing in prop::collection::btree_set(0_u32..400, 0..400),
    ) {
        let mut desired = desired();
        desired.shards = shards.iter().copied().map(ShardId).collect();
        desired.leaving = leaving.iter().copied().map(ShardId).collect();
        let ip = |shard: &u32| IpAddr::from([10, 1, (shard / 250) as u8, (shard % 250) as u8 + 1]);
        let pods = pods(existing.iter().map(|shard| ShardPod { ips: vec![ip(shard)], ..pod(*shard) }));
        let slices = endpoint_slices(&pool(), &desired, &[Family::V4, Family::V6], &pods);
        let (four, six): (Vec<_>, Vec<_>) =
            slices.iter().cloned().partition(|slice| slice.address_type == "IPv4");
        let expected: Vec<String> = shards
            .union(&leaving)
            .filter(|shard| existing.contains(shard))
            .map(|shard| ip(shard).to_string())
            .collect();
        prop_assert_eq!(addresses(&four), expected);
        prop_assert!(addresses(&six).is_empty());
        for slice in &slices {
            prop_assert!(slice.endpoints.len() <= 100);
        }
        let names: std::collections::BTreeSet<_> =
            slices.iter().map(|slice| slice.metadata.name.clone()).collect();
        prop_assert_eq!(names.len(), slices.len());
    }
}

#[test]
fn an_unconfirmed_shard_gets_traffic_only_with_its_listed_pod_and_a_withdrawn_one_only_as_the_last()
{
    let mut desired = desired();
    desired.shards = vec![ShardId(0), ShardId(1)];
    let existing = endpoint_slices(&pool(), &desired, &[Family::V4], &pods([pod(0), pod(1)]));
    let shards = |desired: &DesiredService, now: [ShardPod; 2]| {
        crate::slices::resolve_unconfirmed(desired, existing.iter(), &pods(now))
            .shards
            .len()
    };
    desired.unconfirmed = vec![ShardId(1)];
    assert_eq!(shards(&desired, [pod(0), pod(1)]), 2);
    assert_eq!(
        shards(
            &desired,
            [
                pod(0),
                ShardPod {
                    uid: "new".into(),
                    ..pod(1)
                }
            ]
        ),
        1
    );
    desired.withdrawn = vec![ShardId(1)];
    assert_eq!(shards(&desired, [pod(0), pod(1)]), 1);
    assert_eq!(
        shards(
            &desired,
            [
                ShardPod {
                    ready: false,
                    ..pod(0)
                },
                pod(1)
            ]
        ),
        2
    );
}

#[test]
fn only_a_change_of_the_settings_replaces_a_service_whose_class_a_webhook_has_set() {
    let with = |class: Option<&str>, port| {
        let mut desired = desired();
        desired.settings.load_balancer_class = class.map(Into::into);
        desired.ports.insert(PortKey::tcp(port), 2003);
        service(&pool(), &desired, None).unwrap()
    };
    for (before, after, port, is_replaced) in [
        (None, None, 1, false),
        (None, None, 2, false),
        (Some("a/b"), Some("a/b"), 2, false),
        (None, Some("a/b"), 1, true),
        (Some("a/b"), None, 1, true),
    ] {
        let (mut current, mut desired) = (with(before, 1), with(after, port));
        current.spec.as_mut().unwrap().load_balancer_class = Some("web/hook".into());
        crate::service::keep_admitted_fields(&current, &mut desired);
        let found = immutable_difference(&current, &desired).is_some();
        assert_eq!(found, is_replaced, "{before:?} {after:?} {port}");
    }
}

#[test]
fn both_protocols_of_a_port_get_one_node_port() {
    use ServiceType::{ClusterIp, LoadBalancer, NodePort};
    let mut desired = desired();
    desired.ports.insert(PortKey::udp(443), 2003);
    // The node ports of TCP and UDP on port 443.
    for (type_, existing, expected) in [
        (LoadBalancer, [Some(1), None], [Some(1), Some(1)]),
        (LoadBalancer, [None, Some(2)], [Some(2), Some(2)]),
        (LoadBalancer, [Some(1), Some(1)], [Some(1), Some(1)]),
        (LoadBalancer, [Some(1), Some(2)], [Some(1), Some(1)]),
        (LoadBalancer, [None, None], [None, None]),
        (NodePort, [Some(1), None], [Some(1), Some(1)]),
        (NodePort, [Some(1), Some(2)], [Some(1), Some(2)]),
        (ClusterIp, [Some(1), Some(1)], [None, None]),
    ] {
        desired.settings.type_ = Some(type_);
        let mut wanted = service(&pool(), &desired, None).unwrap();
        let mut current = wanted.clone();
        for port in current.spec.as_mut().unwrap().ports.as_mut().unwrap() {
            port.node_port = match port.name.as_deref().unwrap() {
                "tcp-443" => existing[0],
                "udp-443" => existing[1],
                _ => Some(9),
            };
        }
        crate::service::share_node_ports(&current, &mut wanted);
        let ports = wanted.spec.unwrap().ports.unwrap();
        let node_port = |name: &str| {
            let port = ports.iter().find(|port| port.name.as_deref() == Some(name));
            port.unwrap().node_port
        };
        assert_eq!(
            ["tcp-443", "udp-443"].map(node_port),
            expected,
            "{type_:?} {existing:?}"
        );
        assert_eq!(node_port("tcp-80"), None);
    }
}
