//! Source ranges and fixed node ports.

use api_pool::NodePort;

use super::*;
use crate::difference::differs;
use crate::service::share_node_ports;

/// The Service of a Gateway with HTTP on port 80, and with HTTPS and HTTP/3 on port 443.
fn exposed(type_: ServiceType, ranges: &[&str], fixed: &[(i32, i32)]) -> Service {
    let mut desired = desired();
    desired.ports.insert(PortKey::udp(443), 2002);
    let fixed = fixed
        .iter()
        .map(|&(port, node_port)| NodePort { port, node_port });
    desired.settings = ServiceSettings {
        type_: Some(type_),
        load_balancer_source_ranges: ranges.iter().map(ToString::to_string).collect(),
        node_ports: fixed.collect(),
        ..ServiceSettings::default()
    };
    service(&pool(), &desired, None).unwrap()
}

fn node_ports(service: &Service) -> [Option<i32>; 3] {
    let ports = service.spec.as_ref().unwrap().ports.as_ref().unwrap();
    ["tcp-80", "tcp-443", "udp-443"].map(|name| {
        let port = ports.iter().find(|port| port.name.as_deref() == Some(name));
        port.unwrap().node_port
    })
}

#[test]
fn each_type_gets_only_the_settings_that_kubernetes_accepts_for_it() {
    for (type_, has_ranges, fixed) in [
        (ServiceType::LoadBalancer, true, Some(30443)),
        (ServiceType::NodePort, false, Some(30443)),
        (ServiceType::ClusterIp, false, None),
    ] {
        let service = exposed(type_, &["10.0.0.0/8"], &[(443, 30443), (8080, 30080)]);
        assert_eq!(node_ports(&service), [None, fixed, fixed]);
        let ranges = service.spec.unwrap().load_balancer_source_ranges;
        assert_eq!(ranges, has_ranges.then(|| vec!["10.0.0.0/8".to_owned()]));
    }
}

#[test]
fn a_range_that_another_writer_adds_and_a_removed_setting_are_differences() {
    let desired = exposed(ServiceType::LoadBalancer, &["10.0.0.0/8"], &[]);
    assert!(differs(
        &desired,
        &exposed(ServiceType::LoadBalancer, &[], &[])
    ));
    let mut current = desired.clone();
    assert!(!differs(&current, &desired));
    let ranges = &mut current.spec.as_mut().unwrap().load_balancer_source_ranges;
    ranges.as_mut().unwrap().push("0.0.0.0/0".into());
    assert!(differs(&current, &desired));
}

#[test]
fn a_fixed_node_port_replaces_the_one_that_tcp_and_udp_share() {
    let current = exposed(ServiceType::NodePort, &[], &[(443, 31000)]);
    for (fixed, expected) in [
        (vec![], [None, Some(31000), Some(31000)]),
        (vec![(443, 30443)], [None, Some(30443), Some(30443)]),
        (vec![(80, 31000)], [Some(31000), None, None]),
    ] {
        let mut desired = exposed(ServiceType::NodePort, &[], &fixed);
        share_node_ports(&current, &mut desired);
        assert_eq!(node_ports(&desired), expected);
    }
}

#[test]
fn each_family_of_a_service_with_source_ranges_has_a_range() {
    let (v4, v6, mapped) = ("10.0.0.0/8", "fd00::/8", "::ffff:10.0.0.0/104");
    let both = Some(FamilyPolicy::PreferDualStack);
    let check =
        |ranges: &[&str], policy, requested: &[Family], existing: &[&str], added: &[&str]| {
            let strings = |all: &[&str]| all.iter().map(ToString::to_string).collect::<Vec<_>>();
            let mut desired = desired();
            desired.settings.load_balancer_source_ranges = strings(ranges);
            desired.settings.ip_family_policy = policy;
            desired.settings.ip_families = requested.to_vec();
            let mut current = Service::default();
            current.spec.get_or_insert_default().ip_families = Some(strings(existing));
            let spec = service(&pool(), &desired, Some(&current))
                .unwrap()
                .spec
                .unwrap();
            let written = spec.load_balancer_source_ranges.unwrap_or_default();
            assert_eq!(written, [ranges, added].concat());
        };
    check(&[v4], both, &[], &[], &["::/128"]);
    check(&[v6], both, &[], &[], &["0.0.0.0/32"]);
    check(&[mapped], both, &[], &[], &["::/128"]);
    check(&[v4], None, &[Family::V6], &[], &["::/128"]);
    check(&[v4], None, &[], &["IPv6"], &["::/128"]);
    check(&["0.0.0.0/32"], None, &[], &["IPv4", "IPv6"], &["::/128"]);
    check(&[v4], None, &[], &[], &[]);
    check(&[v4], Some(FamilyPolicy::SingleStack), &[], &["IPv4"], &[]);
    check(&[v4, v6], both, &[], &["IPv4", "IPv6"], &[]);
    check(&[], both, &[], &["IPv4", "IPv6"], &[]);
}
