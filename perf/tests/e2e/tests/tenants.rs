//! Budgets, the shared address and backends at zero, with the example `tenants`.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use perf_e2e::{TIMEOUT, Up, example, wait_for};

use crate::explain::wire::backend;

const GLOBEX: &str = "api.globex.gateways.test";
const PREVIEW: &str = "preview.acme.gateways.test";

/// Clients of one port on shard 0, which has about half of each budget.
struct Clients<'a> {
    up: &'a Up,
    address: String,
}

impl<'a> Clients<'a> {
    fn of(up: &'a Up, namespace: &str, gateway: &str, port: u16) -> Self {
        let (.., target_port) = up.binding(namespace, gateway, port);
        Self {
            up,
            address: format!("{}:{target_port}", up.shard_address(0)),
        }
    }

    fn of_shared_address(up: &'a Up) -> Self {
        Self::of(up, "shardway-system", "shared", 80)
    }

    /// The heads and bodies of the responses. `arguments` contain the URLs.
    fn curl(&self, arguments: &str) -> String {
        self.up.shell(&format!(
            "curl -ski -m 20 --connect-to ::{} {arguments} || true",
            self.address
        ))
    }

    fn wait_for(&self, arguments: &str, expected: &str) -> String {
        wait_for(&format!("{expected} from {arguments}"), || {
            Some(self.curl(arguments)).filter(|response| response.contains(expected))
        })
    }

    /// Sends a request without waiting for its response.
    fn send(&self, host: &str, path: &str) -> TcpStream {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).unwrap();
        stream
    }
}

/// Starts the example with another budget for acme.
fn start_with_budget(budget: &str) -> Up {
    start_with_change("platform.yaml", |text| {
        text.replace("weight: 200", &format!("budget: {{{budget}}}"))
    })
}

/// Starts the example with a change that is in effect from the first request.
fn start_with_change(file: &str, change: impl FnOnce(String) -> String) -> Up {
    let mut up = Up::start("tenants");
    up.stop();
    up.edit(file, change);
    fs::remove_dir_all(&up.data).unwrap();
    up.run();
    up
}

#[test]
fn connections_and_bytes_above_their_rates_wait() {
    for (budget, requests, count) in [
        ("connectionsPerSecond: 4", "[1-10]", 10),
        ("bytesPerSecond: 100000", "bytes/300000", 1),
    ] {
        let up = start_with_budget(budget);
        let clients = Clients::of(&up, "acme", "shop", 80);
        let begun = Instant::now();
        let responses = clients.curl(&format!("-H 'connection: close' -w 'exit %{{exitcode}} %{{http_code}}' 'shop.acme.test/{requests}'"));
        assert_eq!(responses.matches("exit 0 200").count(), count, "{budget}");
        assert!(begun.elapsed().as_secs() >= 1, "{budget}");
        let (field, _) = budget.split_once(':').unwrap();
        wait_for("the condition", || {
            up.shardway(&["get", "tenant", "acme"])
                .ok()
                .filter(|table| table.contains(field))
        });
    }
}

#[test]
fn the_server_name_selects_a_member_and_no_other_host_is_reachable_with_it() {
    let up = Up::start("tenants");
    let secret = fs::read_to_string(example("features").join("certificate.yaml")).unwrap();
    for namespace in ["acme", "globex"] {
        let http = "  - {name: http, protocol: HTTP, port: 80}\n";
        let https = "  - {name: https, protocol: HTTPS, port: 443, tls: {certificateRefs: [{name: demo-tls}]}}\n";
        let secret = secret.replace("namespace: demo", &format!("namespace: {namespace}"));
        up.edit(&format!("{namespace}.yaml"), |text| {
            text.replace(http, https) + "---\n" + &secret
        });
    }
    let clients = Clients::of(&up, "shardway-system", "shared", 443);
    for version in ["--http1.1", "--http2"] {
        clients.wait_for(&format!("{version} https://{GLOBEX}"), "\"backend\":\"api");
        clients.wait_for(
            &format!("{version} https://{PREVIEW}"),
            "\"backend\":\"preview",
        );
        let fronted = clients.curl(&format!("{version} https://{GLOBEX} -H 'Host: {PREVIEW}'"));
        assert!(fronted.contains(" 421"), "{fronted}");
    }
    assert_eq!(clients.curl("https://other.globex.gateways.test"), "");
    Clients::of_shared_address(&up).wait_for(GLOBEX, "HTTP/1.1 404");
}

#[test]
fn each_shard_answers_for_a_member_while_its_address_becomes_sharded_and_whole_again() {
    let up = start_with_change("pool.yaml", |text| {
        text.replace("sharded: true", "sharded: false")
    });
    let (.., target_port) = up.binding("shardway-system", "shared", 80);
    let shards = [0, 1].map(|shard| Clients {
        up: &up,
        address: format!("{}:{target_port}", up.shard_address(shard)),
    });
    for clients in &shards {
        clients.wait_for(PREVIEW, "HTTP/1.1 200");
    }
    let hops = || -> u64 {
        let admin = "$(cat shard-$shard/admin.addr)";
        let data = up.data.display();
        let metrics = up.shell(&format!(
            "cd {data}; for shard in 0 1; do curl -s -m 20 http://{admin}/metrics; done"
        ));
        let series = "shardway_proxy_hop_events_total{event=\"served\"} ";
        let counts = metrics.lines().filter_map(|line| line.strip_prefix(series));
        counts.map(|count| count.parse::<u64>().unwrap()).sum()
    };
    let is_passed_on = || {
        let before = hops();
        for clients in &shards {
            let response = clients.curl(PREVIEW);
            assert!(response.contains("\"backend\":\"preview"), "{response}");
        }
        hops() > before
    };
    assert!(!is_passed_on());
    up.edit("pool.yaml", |text| {
        text.replace("sharded: false", "sharded: true") + "  shardsPerGateway: 1\n"
    });
    wait_for("a hop", || is_passed_on().then_some(()));
    up.edit("pool.yaml", |text| {
        text.replace("sharded: true", "sharded: false")
    });
    wait_for("the end of the hops", || (!is_passed_on()).then_some(()));
}

/// Removes the endpoints of the preview from the example.
fn at_zero(manifest: &str, wake_timeout: &str) -> String {
    manifest
        .replace("wake-idle: 15m", &format!("wake-timeout: {wake_timeout}"))
        .replace("shardway.dev/endpoints", "example.com/endpoints")
}

#[test]
fn requests_wait_for_a_backend_at_zero_until_their_timeout() {
    let up = Up::start("tenants");
    up.edit("acme.yaml", |text| at_zero(&text, "1s"));
    Clients::of_shared_address(&up).wait_for(PREVIEW, "HTTP/1.1 504");
}

#[test]
fn requests_that_wait_for_a_backend_at_zero_are_served_when_it_wakes() {
    let up = start_with_change("acme.yaml", |text| at_zero(&text, "2m"));
    let clients = Clients::of_shared_address(&up);
    let held: Vec<TcpStream> = (0..20).map(|_| clients.send(PREVIEW, "/")).collect();
    assert!(clients.curl(GLOBEX).starts_with("HTTP/1.1 200"));
    // Like a ready pod, it listens before the shard learns its address. `up` would start an echo backend at the same time as the change.
    let endpoint = backend("preview".into());
    up.edit("acme.yaml", |text| {
        let annotations = format!("wake-timeout: 2m\n    shardway.dev/endpoints: '{endpoint}'");
        text.replace("wake-timeout: 2m", &annotations)
    });
    for mut stream in held {
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }
}

#[test]
fn the_probe_and_the_waiting_page_of_the_manual_answer_after_the_policies() {
    let blocks = include_str!("../../../../docs/scale-to-zero.md").split("```");
    let policy = |kind: &str, field: &str| {
        format!(
        "\n---\n{{apiVersion: shardway.dev/v1alpha1, kind: {kind}, metadata: {{name: preview, namespace: acme}},
          spec: {{targetRefs: [{{group: gateway.networking.k8s.io, kind: HTTPRoute, name: preview}}], {field}}}}}"
    )
    };
    let up = start_with_change("acme.yaml", |text| {
        let others = text
            .split("\n---")
            .filter(|object| !object.contains("parentRefs: [{name: preview}]"));
        let all =
            Vec::from_iter(others.chain(blocks.filter_map(|block| block.strip_prefix("yaml"))));
        at_zero(&all.join("\n---"), "10m")
            + &policy("SecurityPolicy", "clientIPs: {deny: [127.0.0.9/32]}")
            + &policy(
                "TrafficPolicy",
                "errorPages: [{statuses: [403, 503], body: {inline: sorry}}]",
            )
    });
    let clients = Clients::of_shared_address(&up);
    let (url, accept) = (format!("http://{PREVIEW}"), "Accept: text/html,*/*");
    let cases = [
        ("/health", "200", "asleep"),
        ("/", "503", "The preview is starting."),
    ];
    for (path, status, body) in cases {
        let request = format!("-H '{accept}' {url}{path}");
        let response = clients.curl(&request);
        assert!(
            response[9..].starts_with(status) && response.ends_with(body),
            "{response}"
        );
        assert!(response.to_lowercase().contains("cache-control: no-store"));
        let refused = clients.curl(&format!("--interface 127.0.0.9 {request}"));
        assert!(
            refused.starts_with("HTTP/1.1 403") && refused.ends_with("sorry"),
            "{refused}"
        );
        let (Ok(text) | Err(text)) =
            up.shardway(&["explain", "-H", accept, &format!("{url}{path}")]);
        assert!(
            text.contains(&format!("gets {status}")) && text.contains("whileAsleep answers"),
            "{text}"
        );
    }
    up.edit("acme.yaml", |text| {
        text.replace("example.com/endpoints", "shardway.dev/endpoints")
    });
    for (path, ..) in cases {
        clients.wait_for(
            &format!("-H '{accept}' {url}{path}"),
            "\"backend\":\"preview",
        );
    }
}

#[test]
fn silent_connections_do_not_block_the_shared_address() {
    let limits = [
        "SHARDWAY_CONNECTIONS_MAX",
        "SHARDWAY_CLIENT_CONNECTIONS_MAX",
    ];
    let up = Up::start_with("tenants", limits.map(|name| (name, "400".into())).into());
    let clients = Clients::of_shared_address(&up);
    let _silent: Vec<_> = (0..500)
        .map(|_| TcpStream::connect(&clients.address).unwrap())
        .collect();
    assert!(clients.curl(GLOBEX).starts_with("HTTP/1.1 200"));
}

#[test]
fn an_http2_connection_without_tls_serves_only_one_tenant() {
    let up = Up::start("tenants");
    let mut stream = TcpStream::connect(Clients::of_shared_address(&up).address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    // The preface with SETTINGS, then HEADERS with `GET /` for each host (RFC 9113, RFC 7541).
    let mut frames = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec();
    for (id, host) in [(1, GLOBEX), (3, PREVIEW)] {
        let length = host.len() as u8;
        frames.extend([0, 0, length + 5, 1, 5, 0, 0, 0, id]);
        frames.extend(
            [0x82, 0x86, 0x84, 1, length]
                .into_iter()
                .chain(host.bytes()),
        );
    }
    stream.write_all(&frames).unwrap();
    let (mut received, mut buffer) = (String::new(), [0; 4096]);
    while !received.contains("does not belong to this connection")
        || !received.contains("\"backend\":\"api")
    {
        let count = stream.read(&mut buffer).unwrap();
        received += &String::from_utf8_lossy(&buffer[..count]);
        assert!(count > 0 && !received.contains("preview"), "{received}");
    }
}

#[test]
fn a_wildcard_ingress_gets_no_request_of_a_named_host() {
    let ingress = |name: &str, host: &str, annotations: &str, tls: &str| {
        format!(
            "---\n{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: {name}, namespace: globex, annotations: {{{annotations}}}}},
              spec: {{ingressClassName: nginx, tls: [{tls}], rules: [{{host: '{host}', http: {{paths: [{{path: /, pathType: Prefix,
              backend: {{service: {{name: api, port: {{number: 80}}}}}}}}]}}}}]}}}}\n"
        )
    };
    let secret = fs::read_to_string(example("features").join("certificate.yaml")).unwrap();
    let objects = [
        "---\n".to_owned() + &secret.replace("namespace: demo", "namespace: globex"),
        ingress(
            "all",
            "*.shop.test",
            "",
            "{hosts: ['*.shop.test'], secretName: demo-tls}",
        ),
        ingress(
            "admin",
            "admin.shop.test",
            "nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8",
            "",
        ),
        // The certificate of the wildcard is not valid for this host.
        ingress("deep", "a.b.shop.test", "", ""),
    ];
    let up = start_with_change("globex.yaml", |text| text + &objects.concat());
    let clients = Clients::of(&up, "shardway-system", "shared", 443);
    for version in ["--http1.1", "--http2"] {
        clients.wait_for(&format!("{version} https://admin.shop.test"), " 403");
        clients.wait_for(
            &format!("{version} https://any.shop.test -H 'Host: other.shop.test'"),
            "\"backend\":\"api",
        );
        let reused = clients.curl(&format!(
            "{version} https://any.shop.test -H 'Host: admin.shop.test'"
        ));
        // The Host header selects the Ingress, so its own allowlist answers.
        assert!(reused.contains(" 403"), "{reused}");
    }
    clients.wait_for("https://any.shop.test -H 'Host: a.b.shop.test'", " 421");
    assert_eq!(clients.curl("https://a.b.shop.test"), "");
    let explained = up
        .shardway(&["explain", "https://a.b.shop.test"])
        .unwrap_err();
    assert!(
        explained.contains("no Gateway has a listener"),
        "{explained}"
    );
}

#[test]
fn one_certificate_of_the_platform_serves_each_member_under_its_own_name() {
    let up = start_with_change("without-kubernetes.yaml", |text| {
        let offer = "{certificateRefs: [{name: wildcard}], options: {shardway.dev/shared-certificate: 'true'}}";
        text.replace("protocol: TLS", "protocol: HTTPS")
            .replace("{mode: Passthrough}", offer)
    });
    // Without any Secret, `up` would create one.
    fs::write(
        up.folder.join("wildcard.yaml"),
        "{apiVersion: v1, kind: Secret, metadata: {name: wildcard, namespace: shardway-system}}",
    )
    .unwrap();
    for file in ["acme.yaml", "globex.yaml"] {
        up.edit(file, |text| {
            text.replace(
                "HTTP, port: 80}\n",
                "HTTP, port: 80}\n  - {name: https, protocol: HTTPS, port: 443}\n",
            )
        });
    }
    crate::slo::wait_for_output(
        &up,
        "get gateway api -n globex -o json",
        "the certificate of the platform has a problem",
    );
    // The port stays open without the Secret, for the members that have their own certificates.
    let clients = Clients::of(&up, "shardway-system", "shared", 443);
    let [api, preview] = [
        "api-a49d8e6edbc5fd79.gateways.test",
        "preview-83dddd7c2ae41f3a.gateways.test",
    ];
    let verified = format!("--no-insecure --cacert {}/wildcard.crt", up.data.display());
    // The first certificate, and its renewal.
    for _ in 0..2 {
        let data = up.shell(&format!(
            "cd {} && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -addext 'subjectAltName=DNS:*.gateways.test' \
             -keyout wildcard.key -out wildcard.crt 2>/dev/null && echo tls.crt: $(base64 -w0 wildcard.crt), tls.key: $(base64 -w0 wildcard.key)",
            up.data.display()
        ));
        let secret = format!(
            "{{apiVersion: v1, kind: Secret, metadata: {{name: wildcard, namespace: shardway-system}}, type: kubernetes.io/tls, data: {{{data}}}}}"
        );
        fs::write(up.folder.join("wildcard.yaml"), secret).unwrap();
        clients.wait_for(&format!("{verified} https://{api}"), "\"backend\":\"api");
        clients.wait_for(
            &format!("{verified} https://{preview}"),
            "\"backend\":\"preview",
        );
    }
    Clients::of_shared_address(&up).wait_for(api, "\"backend\":\"api");
    for server_name in [api, "unknown.gateways.test"] {
        let reused = clients.curl(&format!("https://{server_name} -H 'Host: {preview}'"));
        assert!(reused.contains(" 421"), "{reused}");
    }
    // Neither a namespace with the name of a member nor a reference gets what belongs to others.
    let (label, _) = api.split_once('.').unwrap();
    let gateway = format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: a, namespace: {label}}}, spec: {{gatewayClassName: shardway-shared, listeners: [
          {{name: a, protocol: HTTP, port: 80, hostname: {api}}},
          {{name: b, protocol: HTTPS, port: 443, tls: {{certificateRefs: [{{name: wildcard, namespace: shardway-system}}]}}}}]}}}}"
    );
    fs::write(up.folder.join("stranger.yaml"), gateway).unwrap();
    for reason in ["HostnameNotOwned", "RefNotPermitted"] {
        crate::slo::wait_for_output(&up, &format!("get gateway a -n {label} -o json"), reason);
    }
}
