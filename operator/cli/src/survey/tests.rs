//! Surveys of the objects of a cluster. `tests/survey.rs` has those of files.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use operator_objects::manifest;

use super::*;

const DIGEST: &str = "@sha256:0123";

/// A controller with this tag and ConfigMap, and one Ingress with these annotations.
fn cluster(tag: &str, data: &Value, annotations: &Value) -> Vec<Value> {
    let labels = json!({"app.kubernetes.io/instance": "edge"});
    let metadata = json!({"namespace": "edge", "name": "nginx", "labels": labels});
    let container = json!({
        "image": format!("mirror.test:5000/ingress-nginx/controller{tag}"),
        "args": ["--configmap=edge/nginx"],
        "ports": [{"name": "web", "containerPort": 80}, {"name": "secure", "containerPort": 443}],
    });
    let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let ports = json!([{"port": 80, "targetPort": "web"}, {"port": 443, "targetPort": "secure"}]);
    let service = json!({"type": "LoadBalancer", "selector": labels, "ports": ports, "loadBalancerSourceRanges": ["10.0.0.0/8"]});
    let annotations = annotations.as_object().unwrap().iter();
    let annotations: Value = annotations
        .map(|(name, value)| (format!("nginx.ingress.kubernetes.io/{name}"), value.clone()))
        .collect();
    let path = json!({"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "app", "port": {"number": 80}}}});
    let spec = json!({"ingressClassName": "nginx", "rules": [{"host": "shop.test", "http": {"paths": [path]}}]});
    vec![
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": {"template": pod}}),
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}),
        json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": service}),
        json!({"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"namespace": "apps", "name": "shop", "annotations": annotations}, "spec": spec}),
    ]
}

/// The value `ingress`, and the lines of the decisions.
fn survey(objects: &[Value]) -> (Value, String) {
    let parse = |object: &Value| manifest::parse(&object.to_string()).remove(0).unwrap();
    let (mut input, mut decisions) = (Input::default(), Decisions::default());
    input.documents.extend(objects.iter().map(parse));
    input.is_complete = true;
    let (mut values, _) = examine(&input, &mut decisions).unwrap();
    let lines = decisions.0.iter().map(Decision::line).collect();
    (values["ingress"].take(), lines)
}

#[test]
fn a_service_can_have_any_names_for_the_ports_of_the_controller() {
    let (values, decisions) = survey(&cluster("", &json!({}), &json!({})));
    let expected = json!({"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"]});
    assert_eq!(values["classes"][0]["service"], expected);
    assert_eq!(decisions, "");
}

#[test]
fn an_annotation_opens_no_secret_that_ingress_nginx_refuses_and_none_in_silence() {
    let annotations =
        json!({"auth-type": "basic", "auth-secret": "bank/users", "auth-tls-secret": "bank/site"});
    let allows = |value: &str| json!({"allow-cross-namespace-resources": value});
    for (tag, data, is_listed) in [
        (":v1.12.0", json!({}), false),
        (&format!(":v1.15.1{DIGEST}"), json!({}), false),
        (":nginx-1.12.1-hardened1", json!({}), false),
        (":v1.9.6", allows("false"), false),
        (":v1.15.1", allows("true"), true),
        (":v1.9.6", json!({}), true),
        (":0.48.1", json!({}), true),
        (DIGEST, json!({}), true),
    ] {
        let (values, decisions) = survey(&cluster(tag, &data, &annotations));
        for (value, secret) in [
            ("passwordSecrets", "bank/users"),
            ("clientAuthorities", "bank/site"),
        ] {
            assert_eq!(values[value][0] == secret, is_listed, "{tag} {data}");
            assert!(decisions.contains(secret), "{decisions}");
        }
    }
}

#[test]
fn a_snippet_that_only_the_default_of_the_version_refuses_is_a_decision() {
    let snippet = json!({"configuration-snippet": "more_set_headers \"A: b\";"});
    let allowed = json!({"allow-snippet-annotations": "true"});
    let risky = json!({"allow-snippet-annotations": "true", "annotations-risk-level": "Critical"});
    let forbidden = json!({"allow-snippet-annotations": "false"});
    for (tag, data, annotations, is_asked) in [
        (":v1.9.0", &json!({}), &snippet, true),
        (DIGEST, &json!({}), &snippet, true),
        (":v1.12.0", &allowed, &snippet, true),
        (":v1.8.5", &json!({}), &snippet, false),
        (":v1.11.5", &allowed, &snippet, false),
        (":v1.12.0", &risky, &snippet, false),
        (":v1.12.0", &forbidden, &snippet, false),
        (":v1.12.0", &json!({}), &json!({}), false),
    ] {
        let (_, decisions) = survey(&cluster(tag, data, annotations));
        let has_line = decisions.contains("Ingresses with snippets: 1, such as");
        assert_eq!(has_line, is_asked, "{tag} {data}: {decisions}");
    }
}

#[test]
fn an_allowlist_that_a_header_could_pass_only_after_the_move_is_a_problem() {
    let allowlist = json!({"allowlist-source-range": "192.0.2.0/24"});
    for (tag, proxies, annotations, expected) in [
        (":v1.12.3", "", &allowlist, Some("problem:")),
        ("", "0.0.0.0/0", &allowlist, Some("problem:")),
        (":v1.12.3", "", &json!({}), Some("decide:")),
        (":v1.12.3", "10.1.0.0/16", &allowlist, None),
        (":v1.13.0", "", &allowlist, None),
    ] {
        let data = json!({"use-proxy-protocol": "true", "use-forwarded-headers": "true", "proxy-real-ip-cidr": proxies});
        let (_, decisions) = survey(&cluster(tag, &data, annotations));
        let found = decisions.lines().find(|line| line.contains("before 1.13"));
        let label = found.and_then(|line| line.split(' ').next());
        assert_eq!(label, expected, "{tag} {proxies}: {decisions}");
    }
}

#[test]
fn what_helm_deletes_and_ingresses_need_is_named() {
    let data = json!({"proxy-set-headers": "edge/own", "add-headers": "edge/separate"});
    let mut objects = cluster("", &data, &json!({}));
    let labels = objects[0]["metadata"]["labels"].clone();
    let default = json!({"ingressclass.kubernetes.io/is-default-class": "true"});
    objects.extend([
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "edge", "name": "own", "labels": labels}}),
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "edge", "name": "separate"}}),
        json!({
            "apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "spec": {"controller": "k8s.io/ingress-nginx"},
            "metadata": {"name": "nginx", "labels": labels, "annotations": default},
        }),
    ]);
    let (_, decisions) = survey(&objects);
    let named: Vec<_> = decisions
        .lines()
        .filter_map(|line| Some(line.split_once(" is deleted")?.0))
        .collect();
    assert_eq!(
        named,
        ["decide: ConfigMap edge/own", "decide: IngressClass nginx"]
    );
}
