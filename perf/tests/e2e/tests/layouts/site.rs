//! Tenants in each layout. Tenant NAME has the namespace NAME, and serves `NAME.test` with HTTP and HTTPS.

use std::fs;
use std::io::Write;
use std::net::TcpStream;

use perf_e2e::{TIMEOUT, Up, example, wait_for};
use serde_json::Value;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Layout {
    OwnGateway,
    SharedGateway,
    ListenerSet,
    SharedAddress,
    Ingress,
}

pub(super) struct Site {
    pub(super) up: Up,
    pub(super) layout: Layout,
}

pub(super) const ON_PLATFORM: &str = "{name: web, namespace: platform}";
pub(super) const TO_ECHO: &str = "backendRefs: [{name: web, port: 80}]";
const BUFFERED: &str = "matches: [{queryParams: [{name: buffered, value: '1'}]}],
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: text}}]";
const BODY_MATCH: &str = "bodyMatch: {maxSize: 1Mi, contentTypes: [text/plain], conditions: [{from: Text, type: Contains, value: x}]}";

pub(crate) fn object(kind: &str, namespace: &str, name: &str, spec: &str) -> String {
    let version = match kind {
        "Ingress" => "networking.k8s.io/v1",
        _ if kind.ends_with("Policy") || kind == "RouteFilter" => "shardway.dev/v1alpha1",
        _ => "gateway.networking.k8s.io/v1",
    };
    format!(
        "---\n{{apiVersion: {version}, kind: {kind}, metadata: {{name: {name}, namespace: {namespace}}}, spec: {{{spec}}}}}\n"
    )
}

/// The Tenant with a Service and a certificate.
fn tenant(name: &str, budget: &str) -> String {
    let secret = fs::read_to_string(example("features").join("certificate.yaml")).unwrap();
    format!(
        "---\n{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: {name}}},
          spec: {{namespaces: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}, hostnames: [{name}.test], budget: {{{budget}}}}}}}
---\n{{apiVersion: v1, kind: Service, metadata: {{name: web, namespace: {name}, annotations: {{shardway.dev/endpoints: '127.0.3.1:9001'}}}},
          spec: {{ports: [{{port: 80}}]}}}}\n---\n{}",
        secret.replace("namespace: demo", &format!("namespace: {name}"))
    )
}

fn listeners(fields: &str) -> String {
    format!(
        "{{name: http, protocol: HTTP, port: 80, {fields}}}, {{name: https, protocol: HTTPS, port: 443, tls: {{certificateRefs: [{{name: demo-tls}}]}}, {fields}}}"
    )
}

impl Layout {
    fn objects(self, name: &str) -> String {
        let listeners = listeners(&format!("hostname: {name}.test"));
        let route = |parent| {
            object(
                "HTTPRoute",
                name,
                "web",
                &format!(
                    "parentRefs: [{parent}], hostnames: [{name}.test], rules: [{{{TO_ECHO}}}, {{{BUFFERED}, {TO_ECHO}}}]"
                ),
            ) + &object("RouteFilter", name, "text", BODY_MATCH)
        };
        let gateway = |class| {
            object(
                "Gateway",
                name,
                "web",
                &format!("gatewayClassName: {class}, listeners: [{listeners}]"),
            ) + &route("{name: web}")
        };
        match self {
            Self::OwnGateway => gateway("shardway"),
            Self::SharedAddress => gateway("shardway-shared"),
            Self::SharedGateway => route(ON_PLATFORM),
            Self::ListenerSet => {
                object(
                    "ListenerSet",
                    name,
                    "web",
                    &format!("parentRef: {ON_PLATFORM}, listeners: [{listeners}]"),
                ) + &route("{name: web, kind: ListenerSet}")
            }
            Self::Ingress => {
                let path = "{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}";
                let spec = format!(
                    "ingressClassName: nginx, tls: [{{hosts: [{name}.test], secretName: demo-tls}}], rules: [{{host: {name}.test, http: {{paths: [{path}]}}}}]"
                );
                object(
                    "Ingress",
                    name,
                    "web, annotations: {nginx.ingress.kubernetes.io/ssl-redirect: 'false'}",
                    &spec,
                )
            }
        }
    }
}

impl Site {
    /// `tenants` has names and budgets. The budget of the platform is tiny, so each test fails if it applies to them.
    pub(super) fn start(layout: Layout, tenants: &[(&str, &str)], others: &str) -> Self {
        let all = "allowedRoutes: {namespaces: {from: All}}";
        let spec = format!(
            "gatewayClassName: shardway, allowedListeners: {{namespaces: {{from: All}}}}, listeners: [{}, {{name: tcp, protocol: TCP, port: 5000, {all}}},
             {{name: tls, protocol: TLS, port: 5001, tls: {{mode: Terminate, certificateRefs: [{{name: demo-tls}}]}}, {all}}}]",
            listeners(all)
        );
        let mut text = tenant("platform", "requestsPerSecond: 1, requestsInFlight: 1")
            + &object("Gateway", "platform", "web", &spec)
            + others;
        text.extend(
            tenants
                .iter()
                .map(|(name, budget)| tenant(name, budget) + &layout.objects(name)),
        );
        let folder = tempfile::tempdir().unwrap();
        let files = [
            folder.path().join("site.yaml"),
            example("tenants").join("without-kubernetes.yaml"),
        ];
        fs::write(&files[0], text).unwrap();
        let variables = [
            ("SHARDWAY_ACCESS_LOG", "true"),
            (
                "SHARDWAY_ACCESS_LOG_HEADERS",
                "Referer, x-plan,x-entry,Authorization,cookie",
            ),
        ];
        let up = Up::start_with_copies(
            &files,
            None,
            variables.map(|(name, value)| (name, value.into())).into(),
        );
        Self { up, layout }
    }

    /// On shard 0, which has about half of each budget.
    pub(super) fn address(&self, tenant: &str, port: u16) -> String {
        let (namespace, name) = match self.layout {
            Layout::OwnGateway => (tenant, "web"),
            Layout::SharedGateway | Layout::ListenerSet => ("platform", "web"),
            Layout::SharedAddress | Layout::Ingress => ("shardway-system", "shared"),
        };
        format!(
            "{}:{}",
            self.up.shard_address(0),
            self.up.binding(namespace, name, port).2
        )
    }

    /// One line for each request, as `format` of curl says. `arguments` contain the URLs.
    pub(super) fn curl(
        &self,
        tenant: &str,
        port: u16,
        format: &str,
        arguments: &str,
    ) -> Vec<String> {
        let address = self.address(tenant, port);
        let output = self.up.shell(&format!("curl -k --no-progress-meter -s -m 60 --connect-to ::{address} -w '%{{stderr}}{format}\\n' {arguments} 2>&1 >/dev/null || true"));
        output.lines().map(str::to_owned).collect()
    }

    /// The statuses of three requests on one connection: HTTP/1.1 on port 80, and HTTP/2 on port 443.
    pub(super) fn statuses(&self, tenant: &str, port: u16) -> Vec<String> {
        let scheme = if port == 443 { "https" } else { "http" };
        self.curl(
            tenant,
            port,
            "%{http_code}",
            &format!("'{scheme}://{tenant}.test/[1-3]'"),
        )
    }

    /// Sends the head of a request without waiting for its response.
    pub(super) fn send(&self, tenant: &str, path: &str, body_bytes: usize) -> TcpStream {
        let mut stream = TcpStream::connect(self.address(tenant, 80)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        // A budget can have closed the connection.
        let _ = stream.write_all(format!("POST {path} HTTP/1.1\r\nhost: {tenant}.test\r\ncontent-type: text/plain\r\ncontent-length: {body_bytes}\r\n\r\n").as_bytes());
        stream
    }

    /// Waits for a line with all texts in the log of shard 0.
    pub(super) fn logged(&self, texts: &[&str]) -> String {
        wait_for(&format!("{texts:?} in the log"), || {
            let log = fs::read_to_string(self.up.data.join("shard-0.log")).ok()?;
            log.lines()
                .find(|line| texts.iter().all(|text| line.contains(text)))
                .map(str::to_owned)
        })
    }

    /// Waits until `usage` has these numbers of requests, received bytes and sent bytes.
    pub(super) fn wait_for_usage(&self, tenant: &str, expected: [u64; 3]) {
        wait_for(&format!("the usage {expected:?} of {tenant}"), || {
            let output = self
                .up
                .shardway(&["usage", tenant, "--from", "2026-01-01", "-o", "json"])
                .ok()?;
            let row = &serde_json::from_str::<Value>(&output).unwrap()["rows"][0];
            (["requests", "receivedBytes", "sentBytes"].map(|field| row[field].as_u64())
                == expected.map(Some))
            .then_some(())
        });
    }
}
