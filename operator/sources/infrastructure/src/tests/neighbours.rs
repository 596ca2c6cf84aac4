//! What load balancers, policy engines and backup tools expect of a Gateway's Service and EndpointSlices.

use super::*;

#[test]
fn a_load_balancer_has_node_ports_unless_they_are_disabled() {
    for (setting, expected) in [(None, true), (Some(false), false)] {
        let mut desired = desired();
        desired.settings.allocate_node_ports = setting;
        let spec = service(&pool(), &desired, None).unwrap().spec.unwrap();
        assert_eq!(spec.allocate_load_balancer_node_ports, Some(expected));
    }
}

/// Azure would probe a port with `appProtocol: http` at `/`, and Istio reads the protocol from the name.
#[test]
fn ports_do_not_declare_an_application_protocol() {
    let spec = service(&pool(), &desired(), None).unwrap().spec.unwrap();
    for port in spec.ports.unwrap() {
        assert_eq!(port.name, Some(format!("tcp-{}", port.port)));
        assert_eq!(port.app_protocol, None);
    }
}

#[test]
fn the_annotation_of_metallb_replaces_load_balancer_ip() {
    let mut desired = desired();
    desired.addresses = vec![address("IPAddress", "10.98.0.7")];
    let before = service(&pool(), &desired, None).unwrap();
    let spec = |desired: &DesiredService| {
        let service = service(&pool(), desired, Some(&before)).unwrap();
        service.spec.unwrap()
    };
    let mut deprecated = desired.clone();
    deprecated.settings.annotations =
        strings(&[("metallb.universe.tf/loadBalancerIPs", "10.98.0.7")]);
    assert_eq!(spec(&deprecated).load_balancer_ip, None);

    desired.addresses.push(address("IPAddress", "fd00::7"));
    assert!(requested(&desired).is_err());
    desired.annotations = strings(&[("metallb.io/loadBalancerIPs", "10.98.0.7,fd00::7")]);
    let pair = spec(&desired);
    assert_eq!(pair.load_balancer_ip, None);
    assert_eq!(pair.ip_family_policy.as_deref(), Some("RequireDualStack"));

    // With invalid addresses, the Service keeps its other fields, but not this one.
    desired.addresses = vec![address("IPAddress", "web")];
    assert_eq!(spec(&desired).load_balancer_ip, None);
}

#[test]
fn one_requested_address_overrides_a_preference_for_dual_stack() {
    let mut desired = desired();
    desired.settings.ip_family_policy = Some(FamilyPolicy::PreferDualStack);
    let policy = |desired: &DesiredService| {
        let spec = service(&pool(), desired, None).unwrap().spec.unwrap();
        spec.ip_family_policy.unwrap()
    };
    assert_eq!(policy(&desired), "PreferDualStack");
    desired.addresses = vec![address("IPAddress", "10.98.0.7")];
    assert_eq!(policy(&desired), "SingleStack");
}

#[test]
fn a_pending_load_balancer_is_explained() {
    let mut desired = desired();
    let message = problem(&desired, &[]).unwrap().message;
    assert!(message.contains("Service shardway-web"), "{message}");
    assert!(message.contains("k3s"), "{message}");
    desired.settings.type_ = Some(ServiceType::ClusterIp);
    assert!(!problem(&desired, &[]).unwrap().message.contains("k3s"));
}

#[test]
fn a_service_has_the_labels_of_the_pool_and_of_its_gateway() {
    let mut desired = desired();
    desired.settings.labels = strings(&[
        ("cost-centre", "edge"),
        ("team", "platform"),
        ("shardway.dev/pool", "other"),
    ]);
    let service = service(&pool(), &desired, None).unwrap();
    let labels = service.metadata.labels.unwrap();
    assert_eq!(labels["cost-centre"], "edge");
    assert_eq!(labels["team"], "a");
    assert_eq!(labels["shardway.dev/pool"], "default");
}

/// The Service stays in the backup, because it can have a requested address and node ports.
#[test]
fn velero_saves_the_service_but_not_its_slices() {
    let name = "velero.io/exclude-from-backup";
    let slices = endpoint_slices(&pool(), &desired(), &[Family::V4], &pods([pod(0)]));
    assert_eq!(slices[0].metadata.labels.as_ref().unwrap()[name], "true");
    let service = service(&pool(), &desired(), None).unwrap();
    assert!(!service.metadata.labels.unwrap().contains_key(name));
}
