#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use api::Timestamp;

use super::*;
use crate::manifest::parse;

fn decoded(text: &str) -> Decoded {
    let document = parse(text).remove(0).unwrap();
    decode(&document, &Provenance::default())
}

#[test]
fn a_kind_that_shardway_does_not_use_is_no_error() {
    match decoded("{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}}") {
        Decoded::Ignored { message, is_error } => {
            let expected = "ignored: Shardway does not use kind Deployment (apps)";
            assert!(message.starts_with(expected) && !is_error, "{message}");
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_misspelt_kind_rejects_the_object_that_was_probably_meant() {
    let text = "{apiVersion: gateway.networking.k8s.io/v1, kind: HttpRoute, metadata: {name: a}}";
    let Decoded::Rejected(rejected) = decoded(text) else {
        panic!("not rejected");
    };
    assert_eq!(rejected.key.to_string(), "HTTPRoute default/a");
    assert_eq!(
        rejected.message(),
        "kind: unknown kind HttpRoute; did you mean HTTPRoute?"
    );
}

#[test]
fn base64_can_have_line_breaks() {
    let text =
        "{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {x: \"aGVs\\nbG8=\\r\\n\"}}";
    let Decoded::Object(Object::Secret(secret)) = decoded(text) else {
        panic!("{:?}", decoded(text));
    };
    assert_eq!(secret.data["x"], b"hello");
    let text = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: \"a\\nb\"}, binaryData: {y: \"aGVs\\nbG8=\"}}";
    let Decoded::Object(Object::ConfigMap(map)) = decoded(text) else {
        panic!("{:?}", decoded(text));
    };
    assert_eq!(map.data["x"], "a\nb");
}

#[test]
fn an_object_that_is_too_large_is_rejected() {
    let text = format!(
        "{{apiVersion: v1, kind: ConfigMap, metadata: {{name: a, namespace: team}}, data: {{x: {}}}}}",
        "y".repeat(OBJECT_BYTES_MAX)
    );
    let Decoded::Rejected(rejected) = decoded(&text) else {
        panic!("not rejected");
    };
    assert_eq!(rejected.key.to_string(), "ConfigMap team/a");
    assert!(
        rejected.message().contains("the maximum is 1048576"),
        "{}",
        rejected.message()
    );
}

#[test]
fn a_tls_secret_with_the_key_of_another_certificate_is_rejected() {
    let (own, other) = (
        rcgen::generate_simple_self_signed(["a.test".to_owned()]).unwrap(),
        rcgen::generate_simple_self_signed(["a.test".to_owned()]).unwrap(),
    );
    let secret = |kind: &str, key: &rcgen::CertifiedKey<rcgen::KeyPair>| {
        let object = serde_json::json!({
            "apiVersion": "v1", "kind": "Secret", "type": kind,
            "metadata": {"name": "a", "namespace": "team"},
            "stringData": {"tls.crt": own.cert.pem(), "tls.key": key.signing_key.serialize_pem()},
        });
        decoded(&object.to_string())
    };
    assert!(matches!(
        secret("kubernetes.io/tls", &own),
        Decoded::Object(_)
    ));
    assert!(matches!(secret("Opaque", &other), Decoded::Object(_)));
    let Decoded::Rejected(rejected) = secret("kubernetes.io/tls", &other) else {
        panic!("not rejected");
    };
    assert!(
        rejected.message().starts_with("tls.key does not belong"),
        "{}",
        rejected.message()
    );
}

/// An API server returns `null` for an omitted list.
#[test]
fn a_slice_without_endpoints_is_valid() {
    match decode_admitted(&document(), &provenance()) {
        Decoded::Object(Object::EndpointSlice(slice)) => assert!(slice.endpoints.is_empty()),
        other => panic!("not a slice: {other:?}"),
    }
}

fn document() -> Document {
    Document {
        line: 0,
        group: "discovery.k8s.io".into(),
        version: "v1".into(),
        kind: "EndpointSlice".into(),
        namespace: "a".into(),
        name: "manual".into(),
        object: serde_json::json!({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
            "metadata": {"name": "manual", "namespace": "a", "labels": {"kubernetes.io/service-name": "app"}},
            "addressType": "IPv4", "endpoints": null, "ports": [{"name": "first-port", "port": 3000, "protocol": "TCP"}]}),
    }
}

fn provenance() -> Provenance {
    Provenance {
        uid: String::new(),
        generation: 0,
        created_at: Timestamp(0),
    }
}

/// The API server accepts them, and each endpoint of each backend would contain them.
#[test]
fn names_that_no_zone_can_have_are_ignored() {
    let long = "z".repeat(1000);
    let hints: Vec<_> = (0..20)
        .map(|zone| serde_json::json!({"name": format!("z{zone}")}))
        .collect();
    let mut document = document();
    document.object["endpoints"] = serde_json::json!([
        {"addresses": ["10.0.0.1"], "zone": long, "nodeName": long, "hints": {"forZones": [{"name": long}]}},
        {"addresses": ["10.0.0.2"], "zone": "a", "hints": {"forZones": hints}},
    ]);
    match decode_admitted(&document, &provenance()) {
        Decoded::Object(Object::EndpointSlice(slice)) => {
            let [first, second] = &slice.endpoints[..] else {
                panic!()
            };
            assert_eq!(
                (&first.zone, &first.node, first.for_zones.len()),
                (&None, &None, 0)
            );
            assert_eq!(
                (second.zone.as_deref(), second.for_zones.len()),
                (Some("a"), 8)
            );
        }
        other => panic!("not a slice: {other:?}"),
    }
}

#[test]
fn a_tls_route_has_hostnames_and_no_ip_addresses() {
    let route = |hostname: &str| {
        decoded(&format!(
            "{{apiVersion: gateway.networking.k8s.io/v1, kind: TLSRoute, metadata: {{name: a}}, spec: {{hostnames: ['{hostname}'], rules: [{{backendRefs: [{{name: b, port: 1}}]}}]}}}}"
        ))
    };
    for hostname in ["a.example.com", "*.example.com"] {
        let Decoded::Object(Object::Route(route)) = route(hostname) else {
            panic!("{:?}", route(hostname));
        };
        assert_eq!(route.hostnames, [hostname]);
        assert_eq!(route.backend_refs().count(), 1);
    }
    let Decoded::Rejected(rejected) = route("10.0.0.1") else {
        panic!("an IP address is accepted");
    };
    assert!(rejected.message().contains("cannot contain an IP"));
}

fn core(kind: &str, fields: &str) -> Decoded {
    decoded(&format!(
        "{{apiVersion: v1, kind: {kind}, metadata: {{name: a, annotations: {{b: }}}}, {fields}}}"
    ))
}

#[test]
fn zero_and_empty_values_get_the_defaults_of_an_api_server() {
    let fields =
        "spec: {type: '', selector: {a: }, ports: [{port: 80, targetPort: 0, protocol: ''}]}";
    let Decoded::Object(Object::Service(service)) = core("Service", fields) else {
        panic!("{:?}", core("Service", fields));
    };
    assert_eq!(
        (service.ports[0].target_port, &*service.ports[0].protocol),
        (None, "TCP")
    );
    let Decoded::Object(Object::Secret(secret)) =
        core("Secret", "type: '', data: {a: }, stringData: {b: }")
    else {
        panic!("not a Secret");
    };
    assert_eq!(
        (
            &*secret.kind,
            secret.data["a"].len(),
            secret.data["b"].len()
        ),
        ("Opaque", 0, 0)
    );
    let Decoded::Object(Object::ConfigMap(map)) = core("ConfigMap", "data: {a: }") else {
        panic!("not a ConfigMap");
    };
    assert_eq!(map.data["a"], "");
}

#[test]
fn a_wrong_type_in_a_kind_of_kubernetes_is_reported_with_its_field_and_without_its_value() {
    for (kind, fields, expected) in [
        (
            "Service",
            "spec: {ports: [{port: '80'}]}",
            "spec.ports[0].port: must be of type integer, but is string; remove the quotes",
        ),
        (
            "Service",
            "spec: {ports: [{port: 80, targetPort: true}]}",
            "spec.ports[0].targetPort: must be of type integer or string",
        ),
        (
            "Service",
            "spec: {ports: {port: 80}}",
            "spec.ports: must be of type array; begin each item with -",
        ),
        (
            "Service",
            "spec: {ports: [80]}",
            "spec.ports[0]: must be of type object",
        ),
        (
            "Secret",
            "stringData: {pin: 1234}",
            "stringData.pin: must be of type string; put it in quotes",
        ),
        (
            "Secret",
            "data: {tls.key: 'a secret'}",
            "data.tls.key: is not base64; encode it, or move it to stringData",
        ),
    ] {
        let Decoded::Rejected(rejected) = core(kind, fields) else {
            panic!("{fields} is accepted");
        };
        assert_eq!(rejected.message(), expected);
    }
}

#[test]
fn escapes_and_base64_do_not_count_for_the_size() {
    let bytes = OBJECT_BYTES_MAX / 100 * 99;
    let (quotes, base64) = ("\"".repeat(bytes), "AAAA".repeat(bytes / 3));
    assert!(matches!(
        core("ConfigMap", &format!("data: {{a: '{quotes}'}}")),
        Decoded::Object(_)
    ));
    assert!(matches!(
        core("Secret", &format!("data: {{a: {base64}}}")),
        Decoded::Object(_)
    ));
    assert!(matches!(
        core("Secret", &format!("data: {{a: {base64}, b: {base64}}}")),
        Decoded::Rejected(_)
    ));
}

#[test]
fn a_long_value_gives_a_short_message() {
    let hostname = "A".repeat(500_000);
    let text = format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {{name: a}}, spec: {{hostnames: [{hostname}]}}}}"
    );
    let Decoded::Rejected(rejected) = decoded(&text) else {
        panic!("not rejected");
    };
    assert!(
        rejected.message().len() < 500 && rejected.message().contains("at most 253"),
        "{}",
        rejected.message().len()
    );
}
