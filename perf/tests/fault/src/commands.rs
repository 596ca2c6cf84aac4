//! `cargo xtask bench scale --cluster`: the times of the commands of `shardway` in a cluster with many Gateways and routes.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use perf_cluster::api::Api;
use perf_load::commands::{ABOUT_ALL, ABOUT_SOME, time};
use serde_json::{Value, json};

use crate::cluster::Installation;

const TENANTS: usize = 100;
const GATEWAYS: usize = 1_000;
const ROUTES: usize = 10_000;
/// Threads that create the objects.
const WRITERS: usize = 8;
const GOAL: Duration = Duration::from_secs(1);
const GATEWAY_API: &str = "gateway.networking.k8s.io/v1";

/// Must run in the cluster's network. `shardway` is the program. The objects stay, so that a second run need not wait for them.
pub(crate) fn run(installation: &Installation, shardway: &Path) -> anyhow::Result<()> {
    let api = installation.cluster.api()?;
    let command = || {
        let mut command = installation.cluster.command(shardway);
        command.arg("--cluster");
        command
    };
    println!("bench: creating {GATEWAYS} Gateways and {ROUTES} HTTPRoutes in {TENANTS} namespaces");
    create(&api, TENANTS, namespace)?;
    create(&api, TENANTS, service)?;
    create(&api, GATEWAYS, gateway)?;
    create(&api, ROUTES, route)?;
    let wait = ["wait", "gateway,httproute", "--all", "-A", "--timeout=1h"];
    // Each route gets a warning, because its Service has no pods.
    let waited = command().args(wait).stdout(Stdio::null()).output()?;
    let errors = String::from_utf8_lossy(&waited.stderr);
    ensure!(
        waited.status.success(),
        "not all objects are served: {}",
        errors.lines().last().unwrap_or_default()
    );

    println!("\n| command | measured | goal |\n|---|---|---|");
    for line in ABOUT_SOME.iter().chain(ABOUT_ALL) {
        let (took, has_goal) = (time(command, line)?, ABOUT_SOME.contains(line));
        let mark = if has_goal && took > GOAL { "**" } else { "" };
        let goal = if has_goal {
            format!("{GOAL:?}")
        } else {
            String::new()
        };
        println!(
            "| `shardway {line}` | {mark}{:.2} s{mark} | {goal} |",
            took.as_secs_f64()
        );
    }
    println!(
        "\nThe objects stay in the namespaces tenant-*; `cargo xtask cluster down` removes the cluster."
    );
    Ok(())
}

/// `object` returns the path and the manifest for a number.
fn create(api: &Api, count: usize, object: fn(usize) -> (String, Value)) -> anyhow::Result<()> {
    let write = |first: usize| {
        (first..count).step_by(WRITERS).try_for_each(|number| {
            let (path, manifest) = object(number);
            let response = api.apply(&path, &manifest)?;
            ensure!(
                response.status < 300,
                "write {path}: {}",
                response.body["message"]
            );
            Ok(())
        })
    };
    std::thread::scope(|scope| {
        let writers = Vec::from_iter((0..WRITERS).map(|first| scope.spawn(move || write(first))));
        let mut writers = writers.into_iter();
        writers.try_for_each(|writer| writer.join().map_err(|_| anyhow!("a writer panicked"))?)
    })
}

fn namespace(number: usize) -> (String, Value) {
    let name = format!("tenant-{number}");
    let manifest = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
    (format!("/api/v1/namespaces/{name}"), manifest)
}

fn service(number: usize) -> (String, Value) {
    let spec = json!({"selector": {"app": "b"}, "ports": [{"port": 80}]});
    object("v1", "Service", number, "b", &spec)
}

fn gateway(number: usize) -> (String, Value) {
    let spec = json!({"gatewayClassName": "shardway", "listeners": [{"name": "http", "port": 8080, "protocol": "HTTP"}]});
    object(GATEWAY_API, "Gateway", number, &format!("g{number}"), &spec)
}

fn route(number: usize) -> (String, Value) {
    let rules = ["/api", "/v2", "/"].map(|path| json!({"matches": [{"path": {"value": path}}], "backendRefs": [{"name": "b", "port": 80}]}));
    let gateway = number % GATEWAYS;
    let spec = json!({"parentRefs": [{"name": format!("g{gateway}")}], "hostnames": [format!("r{number}.test")], "rules": rules});
    object(
        GATEWAY_API,
        "HTTPRoute",
        gateway,
        &format!("r{number}"),
        &spec,
    )
}

/// An object in the namespace of the Gateway with this number.
fn object(version: &str, kind: &str, gateway: usize, name: &str, spec: &Value) -> (String, Value) {
    let namespace = format!("tenant-{}", gateway % TENANTS);
    let root = if version.contains('/') { "apis" } else { "api" };
    let path = format!(
        "/{root}/{version}/namespaces/{namespace}/{}s/{name}",
        kind.to_lowercase()
    );
    let metadata = json!({"namespace": namespace, "name": name});
    (
        path,
        json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}),
    )
}
