//! `up` with several pools.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use perf_e2e::{TIMEOUT, Up, wait_for};
use serde_json::{Value, json};

const APP: &str = "
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: public}, spec: {controllerName: shardway.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: app},
 spec: {parentRefs: [{name: web}], rules: [{backendRefs: [{name: app, port: 80}]}]}}
";

fn gateway(class: &str) -> String {
    format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: web}},
          spec: {{gatewayClassName: {class}, listeners: [{{name: http, port: 8080, protocol: HTTP}}]}}}}"
    )
}

/// A pool, and a class of the same name.
fn pool(name: &str, spec: &str) -> String {
    format!(
        "---
{{apiVersion: shardway.dev/v1alpha1, kind: ShardPool, metadata: {{name: {name}, namespace: shardway-system}}, spec: {{{spec}}}}}
---
{{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {{name: {name}}}, spec: {{controllerName: shardway.dev/gateway-controller,
  parametersRef: {{group: shardway.dev, kind: ShardPool, name: {name}, namespace: shardway-system}}}}}}
"
    )
}

fn start(class: &str, pools: &str) -> Up {
    let folder = tempfile::tempdir().unwrap();
    let files = [
        ("app.yaml", APP),
        ("gateway.yaml", &gateway(class)),
        ("pools.yaml", pools),
    ];
    Up::start_with_files(&files.map(|(name, text)| {
        let path = folder.path().join(name);
        fs::write(&path, text).unwrap();
        path
    }))
}

fn request(address: &str) -> Result<(), String> {
    let mut response = String::new();
    let exchange = TcpStream::connect(address).and_then(|mut stream| {
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(b"GET / HTTP/1.1\r\nhost: a.test\r\nconnection: close\r\n\r\n")?;
        stream.read_to_string(&mut response)
    });
    exchange.map_err(|error| error.to_string())?;
    if response.starts_with("HTTP/1.1 200") {
        Ok(())
    } else {
        Err(response)
    }
}

fn address(up: &Up) -> String {
    let (address, port, _) = up.binding("default", "web", 8080);
    format!("{address}:{port}")
}

/// Waits until only these shards have the Gateway.
fn wait_for_shards(up: &Up, pool: &str, shards: [u32; 2]) {
    let expected = json!({"gateway": "default/web", "tenant": "namespace/default", "pool": pool, "shards": shards, "joining": [], "leaving": []});
    wait_for(&format!("the Gateway in pool {pool}"), || {
        let text = up
            .shardway(&["placement", "default/web", "-o", "json"])
            .ok()?;
        let placement: Value = serde_json::from_str(&text).unwrap();
        (placement["gateways"][0] == expected).then_some(())
    });
}

fn wait_for_processes(up: &Up, shards: usize) {
    wait_for(&format!("{shards} shards"), || {
        (up.children("--target-address").len() == shards).then_some(())
    });
}

/// Sets its flag also if the test panics, so that the scope can end.
struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn a_gateway_moves_between_pools_without_a_failed_request_and_starts_an_empty_one() {
    let up = start("public", &pool("internal", "shards: 2"));
    let (address, is_done, sent) = (address(&up), AtomicBool::new(false), AtomicU64::new(0));
    let move_to = |class: &str, pool: &str, shards: [u32; 2]| {
        up.edit("gateway.yaml", |_| gateway(class));
        wait_for_shards(&up, pool, shards);
        let wanted = sent.load(Ordering::Relaxed) + 20;
        wait_for("further requests", || {
            (sent.load(Ordering::Relaxed) >= wanted).then_some(())
        });
    };
    let failures = std::thread::scope(|scope| {
        let done = SetOnDrop(&is_done);
        let traffic = scope.spawn(|| {
            let mut failures = Vec::new();
            while !is_done.load(Ordering::Relaxed) {
                failures.extend(request(&address).err());
                sent.fetch_add(1, Ordering::Relaxed);
                std::thread::park_timeout(Duration::from_millis(5));
            }
            failures
        });
        let proposed = up.data.join("proposed.yaml");
        fs::write(&proposed, gateway("internal")).unwrap();
        let plan = up
            .shardway(&["plan", "-f", proposed.to_str().unwrap()])
            .unwrap();
        let note =
            "Gateway default/web moves from pool default to pool internal; it keeps its address";
        assert!(plan.contains(note), "{plan}");
        move_to("internal", "internal", [1000, 1001]);

        up.edit("pools.yaml", |text| text + &pool("spare", "shards: 0"));
        wait_for("the empty pool", || {
            let placement = up.shardway(&["placement"]).ok()?;
            placement.contains("pool spare: 0 shards").then_some(())
        });
        wait_for_processes(&up, 4);
        move_to("spare", "spare", [2000, 2001]);
        wait_for_processes(&up, 6);

        up.edit("pools.yaml", |_| pool("spare", "shards: 0"));
        wait_for_processes(&up, 4);
        move_to("public", "default", [0, 1]);
        drop(done);
        traffic.join().unwrap()
    });
    assert!(failures.is_empty(), "{failures:?} of {sent:?}");
    assert!(!up.output().contains("restarting"), "{}", up.output());
}

#[test]
fn a_pool_runs_from_the_start_and_again_after_its_deletion() {
    let spare = pool("spare", "shards: 0");
    let mut up = start("spare", &spare);
    request(&address(&up)).unwrap();
    wait_for_shards(&up, "spare", [1000, 1001]);
    let served = up.shardway(&["shards", "1001"]).unwrap();
    assert!(served.contains("default/web"), "{served}");

    up.edit("gateway.yaml", |_| gateway("public"));
    wait_for_shards(&up, "default", [0, 1]);
    up.edit("pools.yaml", |_| String::new());
    wait_for_processes(&up, 2);
    up.edit("pools.yaml", |_| spare);
    up.edit("gateway.yaml", |_| gateway("spare"));
    wait_for_shards(&up, "spare", [1000, 1001]);
    wait_for("a response", || request(&address(&up)).ok());

    let children = up.children("");
    assert_eq!(up.interrupt(), Some(0), "{}", up.output());
    for pid in children {
        assert!(!fs::exists(format!("/proc/{pid}")).unwrap(), "{pid} runs");
    }
}
