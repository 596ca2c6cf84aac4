//! A tenant tries to reach the installation and the node with everything that can name an endpoint.

use perf_cluster::Cluster;
use perf_cluster::install::NAMESPACE;
use serde_json::{Value, json};

use super::{get, programmed_address, wait};
use crate::support::client::{Client, Target};

/// An address and a port.
type Endpoint = (String, u16);

/// The backend of a route, and the status that it must get.
struct Backend {
    expected: &'static str,
    service: Value,
    /// The endpoint in its EndpointSlice.
    slice: Option<Endpoint>,
}

/// Panics if a route reaches the installation or the node, or if another tenant's request fails.
pub(crate) fn routes_never_reach_the_installation(cluster: &Cluster) {
    let neighbour = Target {
        url: "http://shop.team-a.test/".into(),
        host: "shop.team-a.test".into(),
        address: programmed_address(cluster, "team-a", "web"),
    };
    let neighbour = Client::start(cluster, &[neighbour]);
    let backends = backends(cluster);
    apply(cluster, &backends);
    let address = programmed_address(cluster, "evil", "web");
    for (number, backend) in backends.iter().enumerate() {
        let host = format!("Host: s{number}.evil.test");
        wait("the expected status", || {
            let mut command = cluster.command("curl");
            let command = command.args(["-s", "-m", "10", "-w", "%{http_code}", "-H", &host]);
            let output = command.arg(format!("http://{address}/metrics")).output();
            let response = String::from_utf8_lossy(&output.unwrap().stdout).into_owned();
            let is_allowed = backend.expected == "200";
            assert!(is_allowed || !response.ends_with("200"), "{response}");
            if response.ends_with(backend.expected) {
                Ok(())
            } else {
                Err(format!(
                    "{} {:?}: {response}",
                    backend.service, backend.slice
                ))
            }
        });
    }
    // The API server itself refuses slices with these addresses.
    for address in ["127.0.0.1", "169.254.169.254"] {
        let slice = slice("s0", "local", &(address.to_owned(), 7002));
        assert!(create(cluster, &[slice]).is_err(), "{address}");
    }
    neighbour.stop_and_expect("200");
    cluster
        .kubectl(&["delete", "namespace", "evil", "--wait=false"])
        .unwrap();
}

/// The first one is allowed, so that the test cannot pass because of a mistake in its requests.
fn backends(cluster: &Cluster) -> Vec<Backend> {
    let with_slice = |expected, endpoint| Backend {
        expected,
        service: json!({"spec": {"ports": [{"port": 80}]}}),
        slice: Some(endpoint),
    };
    let mut backends = vec![with_slice("200", endpoint_of_a_pod(cluster))];
    let forbidden = installation(cluster).into_iter();
    backends.extend(forbidden.map(|endpoint| with_slice("502", endpoint)));
    let admin = format!("shardway-operator-admin.{NAMESPACE}.svc.cluster.local");
    for name in [&admin, "localhost", "metadata.google.internal"] {
        let spec = json!({"type": "ExternalName", "externalName": name, "ports": [{"port": 80, "targetPort": 7002}]});
        backends.push(Backend {
            expected: "500",
            service: json!({"spec": spec}),
            slice: None,
        });
    }
    // In a cluster, this annotation has no effect.
    for endpoint in ["127.0.0.1:7002", "169.254.169.254:80"] {
        let metadata = json!({"annotations": {"shardway.dev/endpoints": endpoint}});
        backends.push(Backend {
            expected: "503",
            service: json!({"metadata": metadata, "spec": {"ports": [{"port": 80}]}}),
            slice: None,
        });
    }
    backends
}

/// All ports of the installation, by the addresses of its pods and Services.
fn installation(cluster: &Cluster) -> Vec<Endpoint> {
    let pods = get(cluster, &["pods", "-n", NAMESPACE]);
    let services = get(cluster, &["services", "-n", NAMESPACE]);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let pods = list(&pods["items"]).flat_map(|pod| list(&pod["status"]["podIPs"]));
    let pods = pods.map(|of| (text(&of["ip"]), &[7000, 7001, 7002]));
    let services = list(&services["items"]).filter(|of| of["spec"]["clusterIP"] != "None");
    let is_ours = |of: &&Value| text(&of["metadata"]["name"]).starts_with("shardway-");
    let services = services.filter(is_ours);
    let services = services.map(|of| (text(&of["spec"]["clusterIP"]), &[7000, 7001, 7002]));
    let all = pods.chain(services);
    let all = all.flat_map(|(address, ports)| ports.map(|port| (address.clone(), port)));
    let all: Vec<Endpoint> = all.collect();
    assert!(all.len() >= 15, "{all:?}");
    all
}

/// A pod of another tenant: as in Kubernetes itself, a slice can contain it.
fn endpoint_of_a_pod(cluster: &Cluster) -> Endpoint {
    let label = "kubernetes.io/service-name=shop-v1";
    let slices = get(cluster, &["endpointslices", "-n", "team-a", "-l", label]);
    let slice = &slices["items"][0];
    let address = slice["endpoints"][0]["addresses"][0].as_str().unwrap();
    let port = slice["ports"][0]["port"].as_u64().unwrap();
    (address.to_owned(), u16::try_from(port).unwrap())
}

fn slice(service: &str, name: &str, (address, port): &Endpoint) -> Value {
    json!({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
        "metadata": {"namespace": "evil", "name": name, "labels": {"kubernetes.io/service-name": service}},
        "addressType": if address.contains(':') { "IPv6" } else { "IPv4" },
        "endpoints": [{"addresses": [address]}],
        "ports": [{"name": "", "port": port}],
    })
}

/// Creates the namespace `evil` with a Gateway. Host `sN.evil.test` leads to backend N.
fn apply(cluster: &Cluster, backends: &[Backend]) {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "evil"}});
    let gateway = json!({
        "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
        "metadata": {"namespace": "evil", "name": "web"},
        "spec": {"gatewayClassName": "shardway", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]},
    });
    let mut objects = vec![namespace, gateway];
    for (number, backend) in backends.iter().enumerate() {
        let name = format!("s{number}");
        objects.push(json!({
            "apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
            "metadata": {"namespace": "evil", "name": name},
            "spec": {
                "parentRefs": [{"name": "web"}], "hostnames": [format!("{name}.evil.test")],
                "rules": [{"backendRefs": [{"name": name, "port": 80}]}],
            },
        }));
        let mut service = backend.service.clone();
        service["apiVersion"] = json!("v1");
        service["kind"] = json!("Service");
        service["metadata"]["namespace"] = json!("evil");
        service["metadata"]["name"] = json!(name);
        objects.push(service);
        let endpoint = backend.slice.as_ref();
        objects.extend(endpoint.map(|endpoint| slice(&name, &name, endpoint)));
    }
    create(cluster, &objects).unwrap();
}

fn create(cluster: &Cluster, objects: &[Value]) -> Result<(), String> {
    let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), list.to_string()).unwrap();
    let path = file.path().display().to_string();
    let created = cluster.kubectl(&["create", "-f", &path]);
    created.map(drop).map_err(|error| format!("{error:#}"))
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
