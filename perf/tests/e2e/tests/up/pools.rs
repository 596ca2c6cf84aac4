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
    let pools = up.shell(&format!(
        "{}/shardway --data {} get shardpool -A 2>&1",
        perf_e2e::bin().display(),
        up.data.display()
    ));
    assert!(pools.contains("`shardway placement` shows"), "{pools}");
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

#[test]
fn apply_and_status_report_a_move_that_does_not_end() {
    let up = start("public", &pool("internal", "shards: 2"));
    wait_for("the shards of the pool", || {
        let shards: Value =
            serde_json::from_str(&up.shardway(&["shards", "-o", "json"]).ok()?).ok()?;
        let connected = shards
            .as_array()?
            .iter()
            .filter(|shard| shard["connected"] == true);
        (connected.count() == 4).then_some(())
    });
    let [first, second] = ["--id 1000", "--id 1001"].map(|flag| up.children(flag)[0]);
    up.shell(&format!("kill -STOP {first} {second}"));

    let moved = up.data.join("moved.yaml");
    fs::write(&moved, gateway("internal")).unwrap();
    let apply = up.shardway(&["apply", "-f", moved.to_str().unwrap(), "--timeout", "1s"]);
    assert!(apply.is_err(), "{apply:?}");
    wait_for("the status of the Gateway", || {
        let error = up
            .shardway(&["wait", "gateway", "web", "--timeout", "0"])
            .err()?;
        let message = "has not moved to pool internal yet; pool default still serves it";
        error.contains(message).then_some(())
    });
    let problem = "Gateway default/web: its move to pool internal has waited";
    wait_for("the problem", || {
        up.shardway(&["status"])
            .err()?
            .contains(problem)
            .then_some(())
    });
    request(&address(&up)).unwrap();

    up.shell(&format!("kill -CONT {first} {second}"));
    wait_for("the end of the move", || {
        let served = up.shardway(&["wait", "gateway", "web"]).ok()?;
        served.contains("shard-1000, shard-1001").then_some(())
    });
    wait_for("the end of the problem", || up.shardway(&["status"]).ok());
}

#[test]
fn plan_does_not_pass_a_move_out_of_a_deleted_pool() {
    let internal = pool("internal", "service: {type: ClusterIP}");
    let up = start("internal", &internal);
    let class = &internal[internal.rfind("---").unwrap()..];
    up.edit("pools.yaml", |_| class.to_owned());
    wait_for("the deletion", || {
        let status = up.shardway(&["status"]).err()?;
        status.contains("stays where it is served").then_some(())
    });
    let proposed = up.data.join("proposed.yaml");
    let plan = |class: &str| {
        fs::write(&proposed, gateway(class)).unwrap();
        up.shardway(&["plan", "-f", proposed.to_str().unwrap()])
    };
    let public = plan("public").unwrap_err();
    assert!(public.contains("other clients may reach"), "{public}");
    let typo = plan("publc").unwrap();
    assert!(typo.contains("GatewayClass publc does not exist"), "{typo}");
}

#[test]
fn apply_reports_an_unchanged_object_as_the_other_ones_leave_it() {
    let up = start("public", "");
    let refused = up.data.join("refused.yaml");
    let other_protocol = gateway("public").replace("protocol: HTTP", "protocol: TCP");
    fs::write(&refused, format!("{APP}---\n{other_protocol}")).unwrap();
    let output = up
        .shardway(&["apply", "-f", refused.to_str().unwrap()])
        .unwrap_err();
    assert!(output.contains("error: HTTPRoute default/app"), "{output}");
    assert!(!output.contains("Propagated: 2/2"), "{output}");
}
