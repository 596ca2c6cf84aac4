//! A Gateway moves to other shards. The operator removes its facts from the old shard while connections are still open there.

use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

use super::{Files, gateway, listener, manifest, object};

/// The password is `open-sesame`.
const USERS: &str = "ann:$apr1$VXHS3eM2$igsklLHPzwCozu3L6uB2s0";

/// A route that needs each kind of credential: certificates and CAs towards both peers, users, and the secret of a rate limit.
fn objects(files: &Files, backend: &str) -> Vec<Value> {
    let trusted = json!([{"group": "", "kind": "Secret", "name": "root"}]);
    let mut gateway = gateway(vec![listener("site", &["site"])]);
    gateway["spec"]["tls"] = json!({
        "frontend": {"default": {"validation": {"caCertificateRefs": trusted}}},
        "backend": {"clientCertificateRef": {"name": "proxy"}},
    });
    let policy = |kind: &str, field: &str, value: Value| {
        let route =
            json!({"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "name": "app"});
        json!({"apiVersion": "shardway.dev/v1alpha1", "kind": kind, "metadata": {"name": "app"}, "spec": {"targetRefs": [route], field: value}})
    };
    let service = json!({"name": "app", "annotations": {"shardway.dev/endpoints": backend}});
    let validation = json!({"hostname": "app.test", "caCertificateRefs": trusted});
    let rule = json!({"backendRefs": [{"name": "app", "port": 443}]});
    vec![
        gateway,
        files.tls_secret("site"),
        files.tls_secret("proxy"),
        files.secret("root", "Opaque", &[("ca.crt", "root.crt")]),
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "users"}, "stringData": {"auth": USERS}}),
        json!({"apiVersion": "v1", "kind": "Service", "metadata": service, "spec": {"ports": [{"port": 443}]}}),
        object(
            "BackendTLSPolicy",
            "app",
            json!({"targetRefs": [{"group": "", "kind": "Service", "name": "app"}], "validation": validation}),
        ),
        object(
            "HTTPRoute",
            "app",
            json!({"parentRefs": [{"name": "edge"}], "rules": [rule]}),
        ),
        policy(
            "SecurityPolicy",
            "basicAuth",
            json!({"secretRef": {"name": "users"}}),
        ),
        policy(
            "TrafficPolicy",
            "rateLimits",
            json!([{"name": "all", "rate": {"count": 100, "interval": "1s"}}]),
        ),
    ]
}

fn query(up: &Up, shard: u32, path: &str) -> String {
    let file = up.data.join(format!("shard-{shard}/admin.addr"));
    let admin = std::fs::read_to_string(file).unwrap();
    up.shell(&format!("curl -s --noproxy '*' -m 5 http://{admin}{path}"))
}

/// The status that curl gets through a connection that is open already; `000` without a response.
fn status_through(files: &Files, connection: &TcpStream, flags: &str) -> String {
    let relay = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = relay.local_addr().unwrap();
    let curl = format!(
        "curl -s --noproxy '*' -m 20 --cacert root.crt --connect-to ::{address} -o /dev/null -w '%{{http_code}}' {flags} https://site.test/"
    );
    let copy = |mut from: &TcpStream, mut to: &TcpStream| {
        let _ = io::copy(&mut from, &mut to);
        let _ = to.shutdown(Shutdown::Both);
    };
    std::thread::scope(|scope| {
        let status = scope.spawn(|| files.run("", &curl).1);
        let (client, _) = relay.accept().unwrap();
        std::thread::scope(|scope| {
            scope.spawn(|| copy(&client, connection));
            copy(connection, &client);
        });
        status.join().unwrap()
    })
}

#[test]
fn connections_that_arrive_before_a_move_keep_all_credentials_and_checks() {
    let Some(files) = Files::new() else { return };
    for name in ["site", "proxy", "client", "app"] {
        files.make(name, "chain; echo -Verify 2 -CAfile root.crt > $n.flags");
    }
    let backend = files.server("app").unwrap();
    let (up, _) = files.up_with(&objects(&files, &backend.address), &["--shards=3"]);
    let (_, _, port) = up.binding("default", "edge", 8443);
    let connect = |shard| {
        let address = SocketAddr::new(up.shard_address(shard).parse().unwrap(), port);
        TcpStream::connect_timeout(&address, Duration::from_millis(500)).ok()
    };
    let shard = wait_for("a shard of the Gateway", || {
        (0..2).find(|shard| connect(*shard).is_some())
    });
    let facts =
        || serde_json::from_str::<Value>(&query(&up, shard, "/dump")).unwrap()["facts"].as_u64();
    let facts_before = facts().unwrap();

    // The newest connections are the least likely to time out before the move.
    let open_three = || Some([connect(shard)?, connect(shard)?, connect(shard)?]);
    let mut connections = open_three().unwrap();
    let metadata = json!({"namespace": "shardway-system", "name": "default"});
    let pool = json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "ShardPool", "metadata": metadata, "spec": {"shards": 3, "drainedShards": [shard]}});
    up.edit("objects.yaml", |text| text + &manifest(&[pool]));
    wait_for("the removal of the facts", || {
        if let Some(newer) = open_three() {
            connections = newer;
        }
        (facts()? + 5 <= facts_before).then_some(())
    });

    let clients = [
        "--cert client.crt --key client.key -u ann:open-sesame",
        "--cert client.crt --key client.key -u ann:wrong",
        "-u ann:open-sesame",
    ];
    let statuses = std::thread::scope(|scope| {
        let files = &files;
        [0, 1, 2]
            .map(|index| (&connections[index], clients[index]))
            .map(|(connection, flags)| {
                scope.spawn(move || status_through(files, connection, flags))
            })
            .map(|request| request.join().unwrap())
    });
    assert_eq!(statuses, ["200", "401", "000"]);

    drop(connections);
    wait_for("the release of the credentials", || {
        let metrics = query(&up, shard, "/metrics");
        metrics
            .contains("\nshardway_proxy_table_retained_facts 0.0\n")
            .then_some(())
    });
}
