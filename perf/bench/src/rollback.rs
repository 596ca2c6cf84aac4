//! `rollback`: undoes a change of all routes under traffic, and lets stages revert bad changes.

mod stage;
mod traffic;

use std::process::Command;
use std::time::Instant;

use anyhow::ensure;

use self::traffic::Traffic;
use crate::http::Client;
use crate::manifests::{
    GATEWAY_API_VERSION, LARGE_BUDGET, at_least_one, class, gateway, namespace, object, route,
    service, tenant,
};
use crate::system::{Binding, Expected, Size, System};
use crate::{backend, calls, verdict};

/// Each tenant has one Gateway. Its HTTPRoutes have the hosts `r0.test` and so on, and its GRPCRoute has `grpc.test`.
const ROUTES_PER_TENANT: usize = 100;
/// Gateways that get traffic, at most.
const GATEWAYS_WITH_TRAFFIC: usize = 5;
const SIZE: Size = Size {
    operators: 1,
    shards: 2,
    cpu: None,
};

/// Flags of `rollback`.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Options {
    /// HTTPRoutes, rounded up to 100 for each tenant
    #[arg(long, default_value_t = 10_000, value_parser = at_least_one)]
    routes: usize,
}

pub(crate) fn rollback(options: Options) -> anyhow::Result<()> {
    undo(options.routes.div_ceil(ROUTES_PER_TENANT))?;
    stage::revert()
}

fn undo(tenants: usize) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()?;
    let mut endpoints = Vec::new();
    for version in [1, 2] {
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0"))?;
        endpoints.push((
            format!("grpc-v{version}"),
            listener.local_addr()?.to_string(),
        ));
        runtime.spawn(calls::echo(listener));
        // The length of a body is the version.
        endpoints.push((format!("v{version}"), backend::start(version, || {})?));
    }
    let names = Vec::from_iter((0..tenants).map(namespace));
    let mut files = vec![class()];
    for name in &names {
        let mut text = tenant(name, LARGE_BUDGET) + &gateway(name, name);
        text.extend(
            endpoints
                .iter()
                .map(|(own, endpoint)| service(name, own, endpoint)),
        );
        files.extend([(format!("{name}.yaml"), text), routes_file(name, 1)]);
    }
    let (system, routes) = (System::start(&files, SIZE)?, tenants * ROUTES_PER_TENANT);
    system.wait_until_served(Expected {
        gateways: tenants,
        routes,
    })?;
    let bindings = system.bindings()?;
    let wait_for_version = |version| {
        system.wait_for("all routes", || {
            expect_version(&bindings, version).map(Some)
        })
    };
    wait_for_version(1)?;
    let good = system.ask(0, "/api/v1/info")?["revision"].to_string();

    let sample = bindings
        .iter()
        .step_by(tenants.div_ceil(GATEWAYS_WITH_TRAFFIC));
    let traffic = Traffic::start(&runtime, sample.flat_map(|binding| binding.shards.clone()));
    for (file, text) in names.iter().map(|name| routes_file(name, 2)) {
        system.write(&file, &text)?;
    }
    wait_for_version(2)?;
    let began = Instant::now();
    shardway(&system, &["rollback", &good])?;
    let took = began.elapsed();
    // The command has waited for all shards, so the first attempt must succeed.
    expect_version(&bindings, 1)?;
    shardway(&system, &["rollback", "--release"])?;
    wait_for_version(2)?;

    println!(
        "rollback: {routes} HTTPRoutes and {tenants} GRPCRoutes changed, rolled back and released; clients do not retry"
    );
    verdict(
        "failed requests",
        runtime.block_on(traffic.finish())? as f64,
        0.0,
    );
    verdict(
        "seconds of `shardway rollback`, until all shards serve it",
        took.as_secs_f64(),
        5.0,
    );
    Ok(())
}

fn routes_file(tenant: &str, version: usize) -> (String, String) {
    let rules =
        |prefix: &str| format!("[{{backendRefs: [{{name: {prefix}v{version}, port: 80}}]}}]");
    let spec = format!(
        "{{parentRefs: [{{name: {tenant}}}], hostnames: [grpc.test], rules: {}}}",
        rules("grpc-")
    );
    let mut text = object(GATEWAY_API_VERSION, "GRPCRoute", tenant, "grpc", &spec);
    text.extend(
        (0..ROUTES_PER_TENANT)
            .map(|number| route(tenant, tenant, &format!("r{number}"), &rules(""))),
    );
    (format!("{tenant}-routes.yaml"), text)
}

/// Sends a request for each HTTPRoute to each of its shards.
fn expect_version(bindings: &[Binding], version: usize) -> anyhow::Result<()> {
    for address in bindings.iter().flat_map(|binding| &binding.shards) {
        let mut client = Client::open(*address)?;
        for number in 0..ROUTES_PER_TENANT {
            let (status, body) = client
                .send(format!("GET / HTTP/1.1\r\nhost: r{number}.test\r\n\r\n").as_bytes())?;
            ensure!(
                (status, body.len()) == (200, version),
                "r{number}.test at {address} answers {status}, and not from version {version}"
            );
        }
    }
    Ok(())
}

fn shardway(system: &System, arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new(std::env::current_exe()?.with_file_name("shardway"))
        .arg(format!("--operator={}", system.operator_admin(0)?))
        .args(arguments)
        .output()?;
    ensure!(
        output.status.success(),
        "shardway {}: {}",
        arguments.join(" "),
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}
