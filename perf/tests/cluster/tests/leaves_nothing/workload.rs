//! A workload with pods, a Service with load-balancer addresses, a volume and DNS.

use std::fs;
use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::time::Duration;

use perf_cluster::process::StopMode;
use perf_cluster::{Cluster, containerd, images, process, run};
use serde_json::{Value, json};

use super::wait;

const TIMEOUT: Duration = Duration::from_secs(240);
const SERVICES: &str = "/api/v1/namespaces/test/services";

/// Runs the workload and checks that it works.
pub(crate) fn runs(cluster: &Cluster) {
    for manifest in manifests() {
        let file = cluster.state().join("manifest.json");
        fs::write(&file, manifest.to_string()).unwrap();
        cluster
            .kubectl(&["apply", "-f", &file.to_string_lossy()])
            .unwrap();
    }
    let addresses = addresses(cluster);
    assert_eq!(addresses.len(), 2, "{addresses:?}");
    for address in &addresses {
        let responds =
            || http_get(cluster, *address).is_some_and(|body| body.contains("\"pod\": \"echo-"));
        wait(TIMEOUT, responds);
    }
    a_connection_before_a_service_exists_does_not_break_a_later_one(cluster);
    a_pod_resolves_the_name_of_the_service(cluster);
    a_killed_container_is_restarted(cluster);
    a_volume_is_deleted_with_its_claim(cluster);
    a_requested_address_is_assigned_when_it_is_free(cluster, addresses[0]);
    the_cluster_works_after_a_restart_of_the_api_server(cluster);
}

/// Both connections have the same client port, as sooner or later happens to a client that opens thousands.
fn a_connection_before_a_service_exists_does_not_break_a_later_one(cluster: &Cluster) {
    for (family, address, client_port) in [
        ("IPv4", "10.98.0.100", "20004"),
        ("IPv6", "fd00:10:98::64", "20006"),
    ] {
        let host = SocketAddr::new(address.parse().unwrap(), 80);
        let curl = || {
            let mut curl = cluster.command("curl");
            curl.args(["-sS", "-m", "60", "--local-port", client_port]);
            run::output(curl.arg(format!("http://{host}/")))
        };
        assert!(curl().is_err());
        let service = json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": family.to_lowercase()},
            "spec": {
                "type": "LoadBalancer", "loadBalancerIP": address, "ipFamilies": [family],
                "selector": {"app": "echo"}, "ports": [{"port": 80, "targetPort": 3000}],
            },
        });
        let response = cluster.inside(|| cluster.api()?.create(SERVICES, &service));
        assert_eq!(response.unwrap().status, 201);
        wait(TIMEOUT, || http_get(cluster, host.ip()).is_some());
        curl().unwrap();
    }
}

/// The image contains a program of this machine with its libraries, and runs as a user without root rights.
fn a_pod_resolves_the_name_of_the_service(cluster: &Cluster) {
    images::load(cluster, "test/curl:1", &["/usr/bin/curl".into()]).unwrap();
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "client", "namespace": "test"},
        "spec": {
            "restartPolicy": "Never",
            "containers": [{
                "name": "curl", "image": "test/curl:1", "imagePullPolicy": "Never",
                "args": ["-sS", "--retry", "9", "--retry-connrefused", "http://echo.test.svc.cluster.local/name"],
                "securityContext": restricted(),
            }],
        },
    });
    let path = "/api/v1/namespaces/test/pods";
    let response = cluster
        .inside(|| cluster.api()?.create(path, &pod))
        .unwrap();
    assert_eq!(response.status, 201, "{response:?}");
    wait(TIMEOUT, || {
        get(cluster, &format!("{path}/client"))["status"]["phase"] == "Succeeded"
    });
    let log = cluster
        .kubectl(&["logs", "--namespace=test", "client"])
        .unwrap();
    assert!(log.contains("\"path\": \"/name\""), "{log}");
}

fn a_killed_container_is_restarted(cluster: &Cluster) {
    let list = get(
        cluster,
        "/api/v1/namespaces/test/pods?labelSelector=app%3Decho",
    );
    let pod = list["items"][0]["metadata"]["name"]
        .as_str()
        .unwrap()
        .to_owned();
    let path = format!("/api/v1/namespaces/test/pods/{pod}");
    let restarts =
        || get(cluster, &path)["status"]["containerStatuses"][0]["restartCount"].as_u64();
    // The other pod may have sent all responses so far.
    wait(TIMEOUT, || {
        get(cluster, &path)["status"]["phase"] == "Running"
    });
    assert_eq!(restarts(), Some(0));
    containerd::kill(cluster, "test", &pod, "echo").unwrap();
    wait(TIMEOUT, || restarts() == Some(1));
    let error = containerd::kill(cluster, "test", &pod, "other").unwrap_err();
    assert!(
        error.to_string().contains("no running container other"),
        "{error}"
    );
}

fn a_volume_is_deleted_with_its_claim(cluster: &Cluster) {
    let claim = "/api/v1/namespaces/test/persistentvolumeclaims/data";
    let name = get(cluster, claim)["spec"]["volumeName"]
        .as_str()
        .unwrap()
        .to_owned();
    let folder = cluster.state().join("volumes").join(&name);
    assert!(folder.is_dir(), "{}", folder.display());
    // A claim is not deleted while a pod uses it.
    delete(cluster, "/apis/apps/v1/namespaces/test/deployments/echo");
    delete(cluster, claim);
    wait(TIMEOUT, || !folder.exists());
    let volume = format!("/api/v1/persistentvolumes/{name}");
    wait(TIMEOUT, || get(cluster, &volume).is_null());
}

fn a_requested_address_is_assigned_when_it_is_free(cluster: &Cluster, used: IpAddr) {
    let service = |name: &str, address: &str| {
        json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "test"},
            "spec": {"type": "LoadBalancer", "loadBalancerIP": address, "ports": [{"port": 80}]},
        })
    };
    let address = |name: &str| {
        let service = get(cluster, &format!("{SERVICES}/{name}"));
        service["status"]["loadBalancer"]["ingress"][0]["ip"]
            .as_str()
            .map(str::to_owned)
    };
    for service in [service("a", "10.98.0.200"), service("b", &used.to_string())] {
        let response = cluster
            .inside(|| cluster.api()?.create(SERVICES, &service))
            .unwrap();
        assert_eq!(response.status, 201, "{response:?}");
    }
    wait(TIMEOUT, || address("a").as_deref() == Some("10.98.0.200"));
    wait(TIMEOUT, || {
        let log = fs::read_to_string(cluster.log("load-balancer")).unwrap();
        log.contains(&format!("test/b: {used} is used by test/echo"))
    });
    assert_eq!(address("b"), None);
    delete(cluster, &format!("{SERVICES}/echo"));
    wait(TIMEOUT, || address("b") == Some(used.to_string()));
}

/// The cluster's data remains, and its controllers reconnect.
fn the_cluster_works_after_a_restart_of_the_api_server(cluster: &Cluster) {
    process::stop(cluster, "kube-apiserver", StopMode::Kill).unwrap();
    assert!(
        cluster
            .inside(|| Ok(cluster.api()?.is_ok("/readyz")))
            .is_ok_and(|is_ready| !is_ready)
    );
    process::restart(cluster, "kube-apiserver").unwrap();
    wait(TIMEOUT, || {
        cluster
            .inside(|| Ok(cluster.api()?.is_ok("/readyz")))
            .unwrap()
    });
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": "late", "namespace": "test"},
        "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]},
    });
    cluster
        .inside(|| cluster.api()?.create(SERVICES, &service))
        .unwrap();
    wait(TIMEOUT, || {
        let late = get(cluster, &format!("{SERVICES}/late"));
        late["status"]["loadBalancer"]["ingress"][0]["ip"].is_string()
    });
}

fn addresses(cluster: &Cluster) -> Vec<IpAddr> {
    let mut addresses = Vec::new();
    wait(TIMEOUT, || {
        let service = get(cluster, &format!("{SERVICES}/echo"));
        addresses = service["status"]["loadBalancer"]["ingress"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|entry| entry["ip"].as_str()?.parse().ok())
            .collect();
        !addresses.is_empty()
    });
    addresses
}

/// Sends a request from the cluster's network and returns the response.
fn http_get(cluster: &Cluster, address: IpAddr) -> Option<String> {
    let response = cluster.inside(|| {
        let mut stream = TcpStream::connect_timeout(&(address, 80).into(), Duration::from_secs(2))?;
        stream.set_read_timeout(Some(Duration::from_secs(2)))?;
        stream.write_all(b"GET / HTTP/1.0\r\nHost: test\r\n\r\n")?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response)
    });
    response.ok()
}

/// An object, or null if it does not exist.
fn get(cluster: &Cluster, path: &str) -> Value {
    cluster
        .inside(|| cluster.api()?.get(path))
        .unwrap_or_default()
}

fn delete(cluster: &Cluster, path: &str) {
    let response = cluster.inside(|| cluster.api()?.delete(path)).unwrap();
    assert!(response.status < 300, "{response:?}");
}

fn restricted() -> Value {
    json!({
        "runAsNonRoot": true,
        "allowPrivilegeEscalation": false,
        "readOnlyRootFilesystem": true,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    })
}

fn manifests() -> Vec<Value> {
    vec![
        json!({
            "apiVersion": "v1", "kind": "Namespace",
            "metadata": {"name": "test", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}},
        }),
        json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim",
            "metadata": {"name": "data", "namespace": "test"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}},
        }),
        json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": "echo", "namespace": "test"},
            "spec": {
                "type": "LoadBalancer", "ipFamilyPolicy": "RequireDualStack",
                "allocateLoadBalancerNodePorts": false,
                "selector": {"app": "echo"}, "ports": [{"port": 80, "targetPort": 3000}],
            },
        }),
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "echo", "namespace": "test"},
            "spec": {
                "replicas": 2,
                "selector": {"matchLabels": {"app": "echo"}},
                "template": {
                    "metadata": {"labels": {"app": "echo"}},
                    "spec": {
                        "terminationGracePeriodSeconds": 0,
                        "containers": [{
                            "name": "echo",
                            "image": "registry.k8s.io/gateway-api/echo-basic:v1.5.1",
                            "env": [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
                            "readinessProbe": {"httpGet": {"path": "/health", "port": 3000}, "periodSeconds": 1, "timeoutSeconds": 60},
                            "securityContext": restricted(),
                            "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                        }],
                        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
                    },
                },
            },
        }),
    ]
}
