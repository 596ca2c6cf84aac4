//! What other parts of a cluster do to Shardway's objects: a mutating webhook, an admission policy, and a deleted Secret.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use perf_cluster::address::NODE;
use perf_cluster::{Cluster, run};
use serde_json::{Value, json};

use super::{get, wait};

const GATEWAY_API: &str = "gateway.networking.k8s.io/v1";

fn apply(cluster: &Cluster, object: &Value) {
    let mut kubectl = cluster.command("kubectl");
    run::filter(
        kubectl.args(["apply", "-f", "-"]),
        object.to_string().as_bytes(),
    )
    .unwrap();
}

fn wait_for_text(cluster: &Cluster, object: &[&str], expected: &str) {
    wait(expected, || {
        let found = cluster
            .kubectl(&[&["get", "-o", "json"], object].concat())
            .map_err(|error| error.to_string())?;
        found.contains(expected).then_some(()).ok_or(found)
    });
}

/// Sets the class of each new Service, as the AWS Load Balancer Controller does. Returns the `clientConfig`.
fn start_webhook(cluster: &Cluster) -> Value {
    let made = rcgen::generate_simple_self_signed([NODE.to_owned()]).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap();
    let key = made.signing_key.serialize_der().try_into().unwrap();
    let config = Arc::new(
        builder
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], key)
            .unwrap(),
    );
    let socket = cluster
        .inside(|| Ok(TcpListener::bind((NODE, 0))?))
        .unwrap();
    let url = format!("https://{}/", socket.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in socket.incoming().flatten() {
            let session = rustls::ServerConnection::new(Arc::clone(&config)).unwrap();
            admit(&mut BufReader::new(rustls::StreamOwned::new(
                session, stream,
            )));
        }
    });
    json!({"url": url, "caBundle": BASE64_STANDARD.encode(made.cert.pem())})
}

fn admit(stream: &mut BufReader<impl Read + Write>) -> Option<()> {
    let head = Vec::from_iter(
        stream
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty()),
    );
    let length = head
        .iter()
        .find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok())?;
    let review: Value = serde_json::from_reader(stream.take(length)).ok()?;
    let patch =
        json!([{"op": "add", "path": "/spec/loadBalancerClass", "value": "service.k8s.aws/nlb"}]);
    let response = json!({"uid": review["request"]["uid"], "allowed": true, "patchType": "JSONPatch", "patch": BASE64_STANDARD.encode(patch.to_string())});
    let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}).to_string();
    let head = format!(
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: {}",
        body.len()
    );
    write!(stream.get_mut(), "{head}\r\n\r\n{body}")
        .and_then(|()| stream.get_mut().flush())
        .ok()
}

pub(crate) fn a_class_from_a_webhook_is_kept(cluster: &Cluster) {
    let webhook = json!({
        "name": "class.test.example", "clientConfig": start_webhook(cluster), "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["services"]}],
    });
    let kind = "MutatingWebhookConfiguration";
    apply(
        cluster,
        &json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "class"}, "webhooks": [webhook]}),
    );
    wait("the webhook", || {
        let trial = cluster
            .kubectl(&[
                "create",
                "service",
                "loadbalancer",
                "a",
                "--tcp=80",
                "--dry-run=server",
                "-o",
                "json",
            ])
            .unwrap();
        trial.contains("service.k8s.aws").then_some(()).ok_or(trial)
    });
    let uids = [81, 82].map(|port| {
        let spec = json!({"gatewayClassName": "shardway", "listeners": [{"name": "http", "port": port, "protocol": "HTTP"}]});
        apply(cluster, &json!({"apiVersion": GATEWAY_API, "kind": "Gateway", "metadata": {"name": "aws", "namespace": "team-a"}, "spec": spec}));
        for expected in [&*format!("tcp-{port}"), "default-shard-0"] {
            wait_for_text(cluster, &["endpointslice", "shardway-aws-v4", "-n", "team-a"], expected);
        }
        let mut service = get(cluster, &["service", "shardway-aws", "-n", "team-a"]);
        assert_eq!(service["spec"]["loadBalancerClass"], "service.k8s.aws/nlb");
        assert_eq!(service["metadata"]["labels"]["gateway.networking.k8s.io/gateway-class-name"], "shardway");
        service["metadata"]["uid"].take()
    });
    assert_eq!(uids[0], uids[1]);
    // The Gateway `web` of the quickstart is applied before its Secret, so it was not healthy at first.
    let warnings = get(
        cluster,
        &[
            "events",
            "-A",
            "--field-selector=type=Warning,involvedObject.kind=Gateway,involvedObject.name!=web",
        ],
    );
    assert_eq!(warnings["items"], json!([]));
    cluster.kubectl(&["delete", kind, "class"]).unwrap();
}

fn route(namespace: &str, gateway: &str, name: &str) -> Value {
    let spec = json!({"parentRefs": [{"name": gateway}], "hostnames": [format!("{name}.{namespace}.test")]});
    json!({"apiVersion": GATEWAY_API, "kind": "HTTPRoute", "metadata": {"name": name, "namespace": namespace}, "spec": spec})
}

pub(crate) fn a_refused_status_delays_no_other(cluster: &Cluster) {
    let object = |kind: &str, spec: Value| json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "refuse"}, "spec": spec});
    let rule = json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["UPDATE"], "resources": ["httproutes/status"]});
    let validation = json!({"expression": "object.metadata.namespace != 'team-b'"});
    apply(
        cluster,
        &object(
            "ValidatingAdmissionPolicy",
            json!({"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]}),
        ),
    );
    apply(
        cluster,
        &object(
            "ValidatingAdmissionPolicyBinding",
            json!({"policyName": "refuse", "validationActions": ["Deny"]}),
        ),
    );
    wait("the policy", || {
        let patch = [
            "patch",
            "httproute",
            "api",
            "-n",
            "team-b",
            "--subresource=status",
            "--type=merge",
            "--dry-run=server",
            "-p",
            "{}",
        ];
        let answer = cluster
            .kubectl(&patch)
            .unwrap_or_else(|error| format!("{error:#}"));
        answer.contains("denied").then_some(()).ok_or(answer)
    });
    apply(cluster, &route("team-b", "api", "refused"));
    for name in ["one", "two", "three"] {
        apply(cluster, &route("team-a", "web", name));
        wait_for_text(cluster, &["httproute", name, "-n", "team-a"], "Propagated");
    }
    let refused = ["httproute", "refused", "-n", "team-b"];
    assert!(get(cluster, &refused)["status"].is_null());
    cluster
        .kubectl(&["delete", "ValidatingAdmissionPolicyBinding", "refuse"])
        .unwrap();
    wait_for_text(cluster, &refused, "Propagated");
}

pub(crate) fn a_removed_opaque_authority_is_not_trusted(cluster: &Cluster) {
    let spec = json!({
        "targetRefs": [{"group": "", "kind": "Service", "name": "shop-v2"}],
        "validation": {"hostname": "a.test", "caCertificateRefs": [{"group": "", "kind": "Secret", "name": "ca"}]},
    });
    apply(
        cluster,
        &json!({"apiVersion": GATEWAY_API, "kind": "BackendTLSPolicy", "metadata": {"name": "tls", "namespace": "team-a"}, "spec": spec}),
    );
    let policy = ["backendtlspolicy", "tls", "-n", "team-a"];
    wait_for_text(cluster, &policy, "Secret team-a/ca does not exist");
    let file = format!(
        "--from-file={}",
        cluster.kubeconfig().with_file_name("ca.crt").display()
    );
    cluster
        .kubectl(&["create", "secret", "generic", "ca", "-n", "team-a", &file])
        .unwrap();
    wait_for_text(cluster, &policy, r#""reason": "ResolvedRefs""#);
    cluster
        .kubectl(&["delete", "secret", "ca", "-n", "team-a"])
        .unwrap();
    wait_for_text(cluster, &policy, "Secret team-a/ca does not exist");
}
