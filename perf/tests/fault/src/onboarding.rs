//! `cargo xtask bench cluster`: what 1,000 new tenants with 10,000 routes cost the API server, and when all of them are served.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use perf_cluster::api::Api;
use perf_cluster::install::NAMESPACE;
use perf_load::marked;
use serde_json::{Value, json};

use crate::cluster::{Installation, wait};
use crate::control_plane::replicas;

const TENANTS: usize = 1_000;
const ROUTES_PER_TENANT: usize = 10;
/// Threads that create the objects.
const WRITERS: usize = 8;
/// Requests of the operator for each new route, and for each new Gateway.
const GOALS: [(&str, usize, f64); 2] = [
    ("HTTPRoute", TENANTS * ROUTES_PER_TENANT, 1.1),
    ("Gateway", TENANTS, 3.0),
];
const GATEWAY_API: &str = "gateway.networking.k8s.io/v1";

/// Must run in the cluster's network. Returns whether the goals are met.
pub(crate) fn run(installation: &Installation) -> anyhow::Result<bool> {
    let api = installation.cluster.api()?;
    let (backend, front) = (backend_address(&api)?, front_address(installation)?);
    let (before, began) = (requests(installation)?, Instant::now());
    let write = |first: usize| {
        (first..TENANTS)
            .step_by(WRITERS)
            .try_for_each(|number| create_tenant(&api, number, &backend))
    };
    std::thread::scope(|scope| {
        let writers = Vec::from_iter((0..WRITERS).map(|first| scope.spawn(move || write(first))));
        writers
            .into_iter()
            .try_for_each(|writer| writer.join().map_err(|_| anyhow!("a writer panicked"))?)
    })?;
    let written = began.elapsed();
    // The last route of each writer. Changes take effect in their order.
    for number in TENANTS - WRITERS..TENANTS {
        wait("the last routes", || {
            Ok(installation.get(&host(number), front))
        })?;
    }
    let served = began.elapsed().saturating_sub(written);
    let leader = replicas(installation)?.0.admin;
    wait("the statuses", || {
        let writes = || marked::metric(leader, r#"shardway_status_writes_total{result="written"}"#);
        let before = writes();
        std::thread::sleep(Duration::from_secs(3));
        Ok(writes() == before)
    })?;
    let reported = began
        .elapsed()
        .saturating_sub(written + Duration::from_secs(3));
    let mut counts = requests(installation)?;
    counts
        .iter_mut()
        .for_each(|(key, count)| *count -= before.get(key).copied().unwrap_or(0.0));
    let unserved = (0..TENANTS).filter(|number| !installation.get(&host(*number), front));
    ensure!(unserved.count() == 0, "some tenants are not served");

    println!(
        "\n{TENANTS} tenants were written in {written:.0?}. All were served {served:.1?} later, and had their statuses after {reported:.0?}.\n"
    );
    println!(
        "| for each new | reads | status writes | Events | Warnings | all requests | goal |\n|---|---|---|---|---|---|---|"
    );
    let events = api.get("/api/v1/events")?;
    let mut has_passed = true;
    for (kind, objects, goal) in GOALS {
        let count = |verb: &str| {
            counts
                .get(&(format!("{}s", kind.to_lowercase()), verb.to_owned()))
                .copied()
                .unwrap_or(0.0)
        };
        let own = events["items"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|event| {
                let object = &event["involvedObject"];
                object["kind"] == kind
                    && object["namespace"]
                        .as_str()
                        .is_some_and(|name| name.starts_with("new-"))
            });
        let warnings = own
            .clone()
            .filter(|event| event["type"] == "Warning")
            .count();
        let [reads, writes, recorded] =
            [count("GET"), count("PATCH"), own.count() as f64].map(|all| all / objects as f64);
        let all = reads + writes + recorded;
        println!(
            "| {kind} | {reads:.3} | {writes:.3} | {recorded:.3} | {warnings} in all | {all:.2} | {goal} |"
        );
        has_passed &= all <= goal && warnings == 0;
    }
    println!(
        "\nThe objects stay in the namespaces new-*; `cargo xtask cluster down` removes the cluster."
    );
    Ok(has_passed)
}

/// The API server's counts by resource and verb. This program only uses the verb `APPLY` on these resources, so the others are the
/// operator's. The operator's probe of the API server reads a GatewayClass.
fn requests(installation: &Installation) -> anyhow::Result<BTreeMap<(String, String), f64>> {
    let mut counts = BTreeMap::new();
    for line in installation
        .cluster
        .kubectl(&["get", "--raw", "/metrics"])?
        .lines()
    {
        let Some((labels, count)) = line
            .strip_prefix("apiserver_request_total{")
            .and_then(|rest| rest.split_once("} "))
        else {
            continue;
        };
        let label = |name: &str| {
            labels
                .split(',')
                .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
        };
        let [resource, verb] = ["resource", "verb"]
            .map(|name| label(name).unwrap_or_default().trim_matches('"').to_owned());
        *counts.entry((resource, verb)).or_default() += count.parse::<f64>()?;
    }
    Ok(counts)
}

/// All tenants send their requests to one pod of the quickstart.
fn backend_address(api: &Api) -> anyhow::Result<Value> {
    Ok(api.get("/api/v1/namespaces/team-b/pods")?["items"][0]["status"]["podIP"].take())
}

fn front_address(installation: &Installation) -> anyhow::Result<SocketAddr> {
    let gateway = installation.object("gateway", NAMESPACE, "shared")?;
    let address = gateway["status"]["addresses"][0]["value"]
        .as_str()
        .context("the shared Gateway has no address")?;
    Ok(SocketAddr::new(address.parse()?, 80))
}

/// The name that the shared address gives to the Gateway of a tenant.
fn host(tenant: usize) -> String {
    format!("web.new-{tenant}.gateways.test")
}

fn create_tenant(api: &Api, number: usize, backend: &Value) -> anyhow::Result<()> {
    let namespace = &format!("new-{number}");
    create_gateway(api, namespace, "shardway-shared")?;
    apply(
        api,
        ["v1", "Service", namespace, "app"],
        json!({"spec": {"clusterIP": "None", "ports": [{"port": 3000}]}}),
    )?;
    let slice = json!({
        "metadata": {"labels": {"kubernetes.io/service-name": "app"}},
        "addressType": "IPv4", "ports": [{"name": "", "port": 3000}], "endpoints": [{"addresses": [backend]}],
    });
    apply(
        api,
        ["discovery.k8s.io/v1", "EndpointSlice", namespace, "app"],
        slice,
    )?;
    (0..ROUTES_PER_TENANT).try_for_each(|route| {
        // Only the last route answers the path `/`.
        let path = if route + 1 == ROUTES_PER_TENANT { "/".into() } else { format!("/r{route}") };
        let rules = json!([{"matches": [{"path": {"value": path}}], "backendRefs": [{"name": "app", "port": 3000}]}]);
        let spec = json!({"parentRefs": [{"name": "web"}], "hostnames": [host(number)], "rules": rules});
        apply(api, [GATEWAY_API, "HTTPRoute", namespace, &format!("r{route}")], json!({"spec": spec}))
    })
}

/// Creates a namespace with the Gateway `web`.
pub(crate) fn create_gateway(api: &Api, namespace: &str, class: &str) -> anyhow::Result<()> {
    apply(api, ["v1", "Namespace", "", namespace], json!({}))?;
    let spec = json!({"gatewayClassName": class, "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]});
    apply(
        api,
        [GATEWAY_API, "Gateway", namespace, "web"],
        json!({"spec": spec}),
    )
}

fn apply(
    api: &Api,
    [version, kind, namespace, name]: [&str; 4],
    mut object: Value,
) -> anyhow::Result<()> {
    (object["apiVersion"], object["kind"]) = (json!(version), json!(kind));
    object["metadata"]["name"] = json!(name);
    let root = if version.contains('/') { "apis" } else { "api" };
    let scope = if namespace.is_empty() {
        String::new()
    } else {
        format!("/namespaces/{namespace}")
    };
    let path = format!("/{root}/{version}{scope}/{}s/{name}", kind.to_lowercase());
    let response = api.apply(&path, &object)?;
    ensure!(
        response.status < 300,
        "write {path}: {}",
        response.body["message"]
    );
    Ok(())
}
