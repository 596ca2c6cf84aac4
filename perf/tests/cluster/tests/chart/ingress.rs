//! The value `ingress.classes`.

use serde_json::{Value, json};

use super::platforms::{objects, of_kind};
use super::pools::{named, variable};
use super::{helm, stderr, template};

#[test]
fn each_class_gets_its_own_address_in_its_pool() {
    let Some(helm) = helm() else { return };
    let service =
        json!({"externalTrafficPolicy": "Local", "loadBalancerSourceRanges": ["10.0.0.0/8"]});
    let proxies = json!({"mode": "Required", "trustedCIDRs": ["10.1.0.0/16"]});
    let classes = json!([
        {"name": "internal", "configMap": "a/b", "pool": "private", "service": service, "proxyProtocol": proxies},
        {"name": "external", "configMap": "none", "defaultCertificate": "a/c"},
    ]);
    let classes = format!("--set-json=ingress.classes={classes}");
    let all = objects(
        &helm,
        &[&classes, "--set=ingress.exact=true,pools[0].name=private"],
    );

    for (name, class) in [("internal", "shardway-private"), ("external", "shardway")] {
        let front = format!("shared-{name}");
        assert_eq!(
            named(&all, "Gateway", &front)["spec"]["gatewayClassName"],
            class
        );
        let own = named(&all, "GatewayClass", &format!("shardway-shared-{name}"));
        assert_eq!(own["spec"]["parametersRef"]["name"], front);
    }
    // The shared address would be a load balancer without a use.
    assert_eq!(of_kind(&all, "Gateway").count(), 2);
    let reference =
        &named(&all, "Gateway", "shared-internal")["spec"]["infrastructure"]["parametersRef"];
    let parameters =
        &named(&all, "ConfigMap", reference["name"].as_str().unwrap())["data"]["service"];
    assert_eq!(
        parameters,
        "externalTrafficPolicy: Local\nloadBalancerSourceRanges:\n- 10.0.0.0/8\n"
    );
    assert_eq!(
        named(&all, "ClientPolicy", "shared-internal")["spec"]["proxyProtocol"],
        proxies
    );

    let given: Value = serde_json::from_str(variable(&all, "SHARDWAY_INGRESS_VALUES")).unwrap();
    let secret = &named(&all, "Secret", "shardway-self-signed")["metadata"];
    let self_signed = format!(
        "{}/shardway-self-signed",
        secret["namespace"].as_str().unwrap()
    );
    let expected = json!([
        {"name": "internal", "configMap": "a/b", "defaultCertificate": self_signed},
        {"name": "external", "configMap": "none", "defaultCertificate": "a/c"},
    ]);
    assert_eq!(given["classes"], expected);
}

#[test]
fn a_class_with_its_own_service_inherits_nothing_that_can_make_it_public() {
    let Some(helm) = helm() else { return };
    let class = "ingress.classes[0].name=a,ingress.classes[0].configMap=none,ingress.classes[0].service.type=LoadBalancer";
    for (field, named) in [
        ("annotations.scheme", "annotations[scheme]"),
        ("labels.network", "labels[network]"),
        ("loadBalancerClass", "loadBalancerClass"),
    ] {
        let main = format!("{class},pool.service.{field}=public");
        let other = "pools[0].name=other,ingress.classes[0].pool=other";
        for values in [
            main.clone(),
            format!("{class},{other},pools[0].service.{field}=public"),
        ] {
            let errors = stderr(&template(&helm, &[&values]));
            assert!(errors.contains(&format!("inherit {named} ")), "{errors}");
        }
        for fix in [other, &format!("ingress.classes[0].service.{field}=inner")] {
            let output = template(&helm, &[&format!("{main},{fix}")]);
            assert!(output.status.success(), "{fix}: {}", stderr(&output));
        }
    }
}

#[test]
fn a_mistake_in_a_class_stops_the_installation() {
    let Some(helm) = helm() else { return };
    let class = "ingress.classes[0].name=a,ingress.classes[0].configMap=none";
    for (values, expected) in [
        ("ingress.classes[0].name=a".to_owned(), "configMap"),
        (
            format!("{class},ingress.adopt={{a}}"),
            "in ingress.adopt too",
        ),
        (
            format!("{class},ingress.classes[0].pool=other"),
            "no pool has the name other",
        ),
        (
            format!("{class},ingress.classes[0].aliases={{a}}"),
            "listed twice",
        ),
        (
            format!("{class},ingress.classes[0].service.typ=NodePort"),
            "typ",
        ),
    ] {
        let output = template(&helm, &[&values]);
        assert!(
            !output.status.success() && stderr(&output).contains(expected),
            "{values}: {}",
            stderr(&output)
        );
    }
}
