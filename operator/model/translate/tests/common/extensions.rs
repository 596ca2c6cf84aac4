//! Random filters, XBackends and policies, which refer to the objects of `incremental.rs`.

use api::{Kind, Timestamp};
use operator_objects::spec::{BackendRef, ExternalAuth, HttpFilter, Object};
use operator_objects::{Decoded, Document, Provenance, decode_admitted};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

pub(crate) fn external_auth(backend_ref: BackendRef) -> HttpFilter {
    HttpFilter::ExternalAuth(Box::new(ExternalAuth {
        backend_ref,
        is_grpc: false,
        path: String::new(),
        request_headers: Vec::new(),
        response_headers: Vec::new(),
        body_bytes_max: 0,
    }))
}

pub(crate) fn a_refusing_filter() -> impl Strategy<Value = HttpFilter> {
    (
        select(vec![Kind::Service, Kind::XBackend, Kind::RouteFilter]),
        "[ab]",
    )
        .prop_map(|(kind, namespace)| match kind {
            Kind::RouteFilter => HttpFilter::ExtensionRef {
                kind: kind.into(),
                name: "s1".into(),
            },
            _ => external_auth(BackendRef {
                kind: kind.into(),
                ..super::to(Some(&namespace), "s1", 80).backend_ref
            }),
        })
}

pub(crate) fn an_extension() -> impl Strategy<Value = Object> {
    let reference = |kind: Kind, name: &str| json!({"group": kind.info().group, "kind": kind.name(), "name": name});
    let xbackend = |tls: Value| {
        (
            Kind::XBackend,
            json!({"port": {"number": 80}, "endpointSelector": {"matchLabels": {"a": "b"}}, "tls": tls}),
        )
    };
    let validation = json!({"hostname": "x.test", "caCertificateRefs": [reference(Kind::ClusterTrustBundle, "s1")]});
    let mut specs = vec![
        (Kind::RouteFilter, json!({"bodyLimit": {"maxSize": "1"}})),
        (Kind::ClusterTrustBundle, json!({"trustBundle": "x"})),
        xbackend(Value::Null),
        xbackend(
            json!({"mode": "ClientAndServer", "validation": validation, "clientCertificateRef": {"namespace": "a", "name": "s1"}}),
        ),
    ];
    specs.extend([Kind::Service, Kind::XBackend].map(|kind| (Kind::BackendTrafficPolicy, json!({"targetRefs": [reference(kind, "s1")], "retryConstraint": {}, "sessionPersistence": {}}))));
    specs.extend(
        [
            (Kind::Gateway, "g1"),
            (Kind::ListenerSet, "l1"),
            (Kind::GatewayClass, "ours"),
        ]
        .map(|(kind, name)| {
            (
                Kind::ClientPolicy,
                json!({"targetRefs": [reference(kind, name)], "limits": {}}),
            )
        }),
    );
    (
        select(specs),
        "[ab]",
        select(vec!["s1", "s1", "s2"]),
        0..2_i64,
    )
        .prop_map(|((kind, spec), namespace, name, age)| {
            let document = Document {
                line: 0,
                group: kind.info().group.into(),
                version: "v1alpha1".into(),
                kind: kind.name().into(),
                namespace: if kind.is_namespaced() {
                    namespace
                } else {
                    String::new()
                },
                name: name.into(),
                object: json!({"spec": spec}),
            };
            match decode_admitted(
                &document,
                &Provenance {
                    uid: name.into(),
                    generation: 1,
                    created_at: Timestamp(age),
                },
            ) {
                Decoded::Object(object) => object,
                other => panic!("{other:?}"),
            }
        })
}
