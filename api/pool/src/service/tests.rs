#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use super::*;

fn data(text: &str) -> BTreeMap<String, String> {
    [(PARAMETERS_KEY.to_owned(), text.to_owned())].into()
}

fn pool() -> ServiceSettings {
    ServiceSettings {
        type_: Some(ServiceType::LoadBalancer),
        load_balancer_class: Some("cloud.example/lb".into()),
        external_traffic_policy: Some(TrafficPolicy::Cluster),
        annotations: [("a".into(), "1".into()), ("b".into(), "2".into())].into(),
        ..ServiceSettings::default()
    }
}

#[test]
fn settings_of_a_gateway_override_those_of_the_pool() {
    let overrides =
        "externalTrafficPolicy: Local\nipFamilies: [IPv6]\nannotations: {b: '3', c: '4'}\n";
    let settings = pool().overridden(&data(overrides)).unwrap();
    let expected = ServiceSettings {
        external_traffic_policy: Some(TrafficPolicy::Local),
        ip_families: vec![Family::V6],
        annotations: [("a", "1"), ("b", "3"), ("c", "4")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
        ..pool()
    };
    assert_eq!(settings, expected);
}

#[test]
fn an_empty_document_changes_nothing() {
    assert_eq!(pool().overridden(&data("")).unwrap(), pool());
    assert_eq!(pool().overridden(&data("{}\n")).unwrap(), pool());
}

#[test]
fn a_type_without_a_load_balancer_removes_the_class() {
    let settings = pool().overridden(&data("type: ClusterIP")).unwrap();
    assert_eq!(settings.service_type(), ServiceType::ClusterIp);
    assert_eq!(settings.load_balancer_class, None);
}

#[test]
fn ip_families_of_a_gateway_override_the_policy_of_the_pool() {
    let dual = ServiceSettings {
        ip_families: vec![Family::V4, Family::V6],
        ip_family_policy: Some(FamilyPolicy::RequireDualStack),
        ..ServiceSettings::default()
    };
    let settings = dual.overridden(&data("ipFamilies: [IPv6]")).unwrap();
    assert_eq!(settings.ip_families, [Family::V6]);
    assert_eq!(settings.ip_family_policy, None);
}

#[test]
fn invalid_parameters_are_errors_with_the_name_of_the_field() {
    for (text, expected) in [
        ("colour: red", "colour"),
        ("type: ExternalName", "ExternalName"),
        ("type: [", "service"),
        ("annotations: 3", "service"),
        (
            "{type: ClusterIP, loadBalancerClass: a}",
            "needs type LoadBalancer",
        ),
        ("ipFamilies: [IPv4, IPv4]", "a family twice"),
        ("ipFamilies: [IPv4, IPv6]", "need ipFamilyPolicy"),
        ("ipFamilies: [IPv4, IPv6, IPv4]", "at most two"),
    ] {
        let error = pool().overridden(&data(text)).unwrap_err().to_string();
        assert!(error.contains(expected), "{text}: {error}");
        assert!(!error.contains('\n'), "{text}: {error}");
    }
    let unknown = [("sevrice".to_owned(), String::new())].into();
    assert_eq!(
        pool().overridden(&unknown),
        Err(ParametersError::UnknownKey("sevrice".into()))
    );
    assert_eq!(
        pool().overridden(&BTreeMap::new()),
        Err(ParametersError::Missing)
    );
}

#[test]
fn labels_of_a_gateway_are_added_to_those_of_the_pool() {
    let pool = pool().overridden(&data("labels: {a: x, b: x}")).unwrap();
    let settings = pool.overridden(&data("labels: {b: z}")).unwrap();
    let expected = [("a".into(), "x".into()), ("b".into(), "z".into())];
    assert_eq!(settings.labels, expected.into());
}

#[test]
fn a_gateway_can_only_narrow_the_source_ranges_of_its_pool() {
    let pool = ServiceSettings {
        load_balancer_source_ranges: vec!["10.0.0.0/8".into(), "fd00::/8".into()],
        ..ServiceSettings::default()
    };
    for (text, expected) in [
        ("{}", Ok("10.0.0.0/8 fd00::/8")),
        ("loadBalancerSourceRanges: []", Ok("10.0.0.0/8 fd00::/8")),
        ("loadBalancerSourceRanges: [10.1.0.0/16]", Ok("10.1.0.0/16")),
        ("loadBalancerSourceRanges: [10.0.0.0/7]", Err("admits only")),
        ("loadBalancerSourceRanges: ['::/0']", Err("admits only")),
        ("loadBalancerSourceRanges: [10.0.0.1]", Err("a network")),
        ("type: NodePort", Err("ignores")),
    ] {
        match (pool.overridden(&data(text)), expected) {
            (Ok(merged), Ok(ranges)) => {
                assert_eq!(merged.load_balancer_source_ranges.join(" "), ranges);
            }
            (Err(error), Err(part)) => assert!(error.to_string().contains(part), "{error}"),
            (result, _) => panic!("{text}: {result:?}"),
        }
    }
}

#[test]
fn node_ports_of_a_gateway_replace_those_of_the_pool() {
    let fixed = |port: i32| data(&format!("nodePorts: [{{port: {port}, nodePort: 30080}}]"));
    let pool = pool().overridden(&fixed(80)).unwrap();
    let ports = |settings: ServiceSettings| -> Vec<i32> {
        settings.node_ports.iter().map(|fixed| fixed.port).collect()
    };
    assert_eq!(ports(pool.overridden(&data("")).unwrap()), [80]);
    assert_eq!(ports(pool.overridden(&fixed(443)).unwrap()), [443]);
    assert!(pool.overridden(&fixed(0)).is_err());
}

#[test]
fn kept_settings_admit_no_client_that_the_pool_or_the_gateway_excludes() {
    let with_ranges = |ranges: &[&str]| ServiceSettings {
        load_balancer_source_ranges: ranges.iter().map(|range| (*range).to_owned()).collect(),
        ..ServiceSettings::default()
    };
    let pool = with_ranges(&["10.0.0.0/8"]);
    for (kept, expected) in [
        (&[][..], "10.0.0.0/8"),
        (&["0.0.0.0/0"], "10.0.0.0/8"),
        (&["10.1.0.0/16", "192.0.2.0/24"], "10.1.0.0/16"),
        (&["192.0.2.0/24"], "0.0.0.0/32"),
    ] {
        let mut settings = with_ranges(kept);
        settings.type_ = Some(ServiceType::NodePort);
        settings.confine_to(&pool);
        assert_eq!(settings.load_balancer_source_ranges, [expected]);
        assert_eq!(settings.service_type(), ServiceType::LoadBalancer);
    }
}
