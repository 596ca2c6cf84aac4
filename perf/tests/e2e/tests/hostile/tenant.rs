//! The hostile tenant `evil`: a Gateway with one HTTPRoute, whose rules lead to Services with any endpoints.

use std::fmt::Write as _;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use perf_e2e::{Up, wait_for};

/// Port of the Gateway.
pub(crate) const PORT: u16 = 20_100;

/// A rule: path prefix, and what the Service of its backend has besides name and port.
pub(crate) struct Rule<'a> {
    pub(crate) path: &'a str,
    pub(crate) service: String,
}

/// A Service with one endpoint, from the annotation.
pub(crate) fn at(endpoint: impl std::fmt::Display) -> String {
    format!(
        "metadata: {{namespace: evil, name: NAME, annotations: {{shardway.dev/endpoints: \"{endpoint}\"}}}}\n\
         spec: {{ports: [{{port: 80}}]}}\n"
    )
}

/// A Service of type ExternalName.
pub(crate) fn external(name: &str, port: u16) -> String {
    format!(
        "metadata: {{namespace: evil, name: NAME}}\n\
         spec: {{type: ExternalName, externalName: \"{name}\", ports: [{{port: 80, targetPort: {port}}}]}}\n"
    )
}

/// Writes the manifests, waits until all shards serve them, and returns the Gateway's address.
pub(crate) fn serve(up: &Up, address: Option<&str>, rules: &[Rule<'_>]) -> SocketAddr {
    let addresses = address.map_or_else(String::new, |address| {
        format!("  addresses: [{{value: {address}}}]\n")
    });
    let mut text = format!(
        "apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {{namespace: evil, name: web}}\n\
         spec:\n  gatewayClassName: shardway\n{addresses}  listeners: [{{name: http, port: {PORT}, protocol: HTTP}}]\n\
         ---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{namespace: evil, name: web}}\n\
         spec:\n  parentRefs: [{{name: web}}]\n  rules:\n"
    );
    for (number, rule) in rules.iter().enumerate() {
        writeln!(
            text,
            "  - {{matches: [{{path: {{value: {}}}}}], backendRefs: [{{name: s{number}, port: 80}}]}}",
            rule.path
        )
        .unwrap();
    }
    for (number, rule) in rules.iter().enumerate() {
        let service = rule.service.replace("NAME", &format!("s{number}"));
        write!(text, "---\napiVersion: v1\nkind: Service\n{service}").unwrap();
    }
    fs::write(up.folder.join("evil.yaml"), text).unwrap();
    wait_for("the route", || {
        let served = up.shardway(&[
            "wait",
            "httproute",
            "web",
            "-n",
            "evil",
            "--for",
            "Propagated",
        ]);
        served.ok()
    });
    let (address, port, _) = up.binding("evil", "web", PORT);
    SocketAddr::new(address.parse().unwrap(), port)
}

/// Sends a request as it is, on its own connection. Returns the response, until the end of its stream or of its length.
pub(crate) fn send(gateway: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(gateway).unwrap();
    stream.set_read_timeout(Some(perf_e2e::TIMEOUT)).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = Vec::new();
    // An error is a timeout: the test then shows what came.
    let _ = stream.read_to_end(&mut response);
    String::from_utf8_lossy(&response).into_owned()
}

/// `GET` of a path, with `Connection: close`.
pub(crate) fn get(gateway: SocketAddr, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nHost: evil.test\r\nConnection: close\r\n\r\n");
    send(gateway, &request)
}

/// A backend that gives the same response to each request, on connections that stay open.
pub(crate) struct Backend {
    pub(crate) address: SocketAddr,
    /// All bytes that it received.
    seen: Arc<Mutex<String>>,
}

impl Backend {
    pub(crate) fn start(response: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let seen = Arc::new(Mutex::new(String::new()));
        let all = Arc::clone(&seen);
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let (mut stream, seen) = (stream.unwrap(), Arc::clone(&all));
                std::thread::spawn(move || {
                    let mut bytes = [0; 4096];
                    while let Ok(count @ 1..) = stream.read(&mut bytes) {
                        let text = String::from_utf8_lossy(&bytes[..count]);
                        seen.lock().unwrap().push_str(&text);
                        if text.contains("\r\n\r\n")
                            && stream.write_all(response.as_bytes()).is_err()
                        {
                            return;
                        }
                    }
                });
            }
        });
        Self { address, seen }
    }

    pub(crate) fn seen(&self) -> String {
        self.seen.lock().unwrap().clone()
    }
}
