//! Serves the examples of the Gateway API and of Envoy Gateway unchanged. Each set responds, or one line says why it does not.

use std::net::UdpSocket;
use std::path::{Path, PathBuf};

use perf_e2e::{TIMEOUT, Up};

/// Files or folders, and the reason why they get no response. Without a reason, each printed command must get one.
type Set = (&'static str, Option<&'static str>);

#[rustfmt::skip] // a table
const GATEWAY_API: &[Set] = &[
    ("standard/basic-http.yaml", None),
    ("standard/basic-tcp.yaml", None),
    ("standard/basic-udp.yaml", None),
    ("standard/basic-grpc.yaml", None),
    ("standard/default-match-http.yaml", None),
    ("standard/simple-gateway", None),
    ("standard/simple-http-https", None),
    ("standard/http-routing", None),
    ("standard/grpc-routing", None),
    ("standard/tcp-routing", None),
    ("standard/tls-routing", None),
    ("standard/udp-routing", None),
    ("standard/cross-namespace-routing", None),
    ("standard/http-route-attachment", None),
    ("standard/http-redirect.yaml", None),
    ("standard/http-redirect-rewrite", None),
    ("standard/http-request-header-add.yaml", None),
    ("standard/http-request-header-remove.yaml", None),
    ("standard/http-request-header-set.yaml", None),
    ("standard/http-request-mirroring", None),
    ("standard/http-cors", None),
    ("standard/httproute.yaml", Some("spec.parentRefs: is empty")),
    ("standard/traffic-splitting", Some("spec.parentRefs: is empty")),
    ("standard/http-filter.yaml", Some("spec.parentRefs: is empty")),
    ("standard/listenerset", Some("the folder has no route")),
    ("standard/gateway-addresses.yaml", Some("spec.addresses")),
    ("standard/frontend-cert-validation.yaml", Some("ConfigMap")),
    ("standard/multicluster/httproute-simple.yaml", Some("ServiceImport")),
    ("standard/multicluster/httproute-gamma.yaml", Some("not a service mesh")),
    ("experimental/http-response-header.yaml", None),
    ("experimental/http-route-rule-name.yaml", None),
    ("experimental/http-route-timeouts", None),
    ("experimental/destination-port-matching-tcp.yaml", Some("not a service mesh")),
];

#[rustfmt::skip] // a table
const ENVOY_GATEWAY: &[Set] = &[
    ("kubernetes/quickstart.yaml", None),
    ("kubernetes/http-routing.yaml", None),
    ("kubernetes/grpc-routing.yaml", None),
    ("kubernetes/tcp-routing.yaml", None),
    ("kubernetes/tls-termination.yaml", Some("use a TLSRoute")),
    ("kubernetes/tls-passthrough.yaml", None),
    ("kubernetes/merged-gateways.yaml", None),
    ("kubernetes/gateway-namespace-mode.yaml", None),
    ("kubernetes/zone-aware-routing.yaml", None),
    ("kubernetes/jwt/jwt.yaml", None),
    ("standalone/quickstart.yaml", Some("kind Backend")),
];

#[test]
fn the_examples_of_the_gateway_api_are_served() {
    serve_each("sigs.k8s.io/gateway-api@v1.7.0", GATEWAY_API);
}

#[test]
fn the_examples_of_envoy_gateway_are_served() {
    serve_each("github.com/envoyproxy/gateway@v1.9.1", ENVOY_GATEWAY);
}

fn serve_each(module: &str, sets: &[Set]) {
    let Some(module) = perf_testing::go_module(module) else {
        return;
    };
    let examples = module.join("examples");
    let failures = sets.iter().filter_map(|(paths, reason)| {
        let files: Vec<PathBuf> = paths
            .split(' ')
            .flat_map(|path| files(&examples.join(path)))
            .collect();
        let up = Up::start_with_files(&files);
        let failure = check(&up, *reason).err()?;
        Some(format!("=== {paths}: {failure}\n{}", up.output()))
    });
    let failures: String = failures.collect();
    assert!(failures.is_empty(), "{failures}");
}

fn check(up: &Up, reason: Option<&str>) -> Result<(), String> {
    let output = up.output();
    if let Some(reason) = reason {
        let is_explained = output.lines().any(|line| {
            (line.starts_with("problem: ") || line.starts_with("up: the folder"))
                && line.contains(reason)
        });
        return is_explained
            .then_some(())
            .ok_or(format!("no problem contains {reason:?}"));
    }
    let is_command = |line: &&str| line.starts_with("curl ") || line.starts_with("echo ");
    match output.lines().position(|line| is_command(&line)) {
        Some(0..=12) => {}
        position => return Err(format!("the first command is in line {position:?}")),
    }
    for command in output.lines().filter(is_command) {
        let response = match command.strip_prefix("echo hello | nc -u -w1 ") {
            Some(address) => datagram(&address.replace(' ', ":")),
            None => up.shell(&format!("{command} -m 20 || true")),
        };
        if !["\"backend\":", "x-backend: ", "location: "]
            .iter()
            .any(|text| response.contains(text))
        {
            return Err(format!("{command} printed {response:?}"));
        }
    }
    Ok(())
}

fn datagram(address: &str) -> String {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    socket.send_to(b"hello", address).unwrap();
    let mut buffer = [0; 256];
    let length = socket.recv(&mut buffer).unwrap_or_default();
    String::from_utf8_lossy(&buffer[..length]).into_owned()
}

fn files(path: &Path) -> Vec<PathBuf> {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| entry.unwrap().path()).collect(),
        Err(_) => vec![path.to_owned()],
    }
}
