//! `cargo xtask bench`: builds and starts the benchmarks.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{
    build_optimised, build_packages, build_variables, cargo, debug_programs, link_programs, root,
    run, target,
};
use crate::{build, cache, node, setup};

/// Packages of the benchmarks and of the programs that they measure. Another selection has other features, and would build most crates again.
pub(crate) const PROGRAMS: &[&str] = &["operator", "shard-proxy", "operator-cli", "perf-bench"];

/// Runs the benchmark that the first argument names.
pub(crate) fn start(arguments: Vec<OsString>) -> Result<(), String> {
    setup::build_tools()?;
    let name = arguments.first().cloned().unwrap_or_default();
    if name == "cluster" {
        let flags = ["--propagation".into(), "--release".into()];
        return crate::cluster::fault([&flags, &arguments[1..]].concat());
    }
    if name == "gateways" {
        return gateways(&arguments[1..]);
    }
    if name == "scale" && arguments.iter().any(|argument| argument == "--cluster") {
        let others = arguments[1..]
            .iter()
            .filter(|argument| *argument != "--cluster");
        // The load balancer of the cluster has fewer addresses than the benchmark has Gateways.
        let flags = [
            "--commands",
            "--release",
            "--set=pool.service.type=ClusterIP",
        ]
        .map(OsString::from);
        return crate::cluster::fault(flags.into_iter().chain(others.cloned()).collect());
    }
    if name == "instructions" {
        setup::valgrind()?;
        build::programs()?;
        return run(instructions(&arguments[1..])?);
    }
    if name == "check" || name == "console" || name == "domains" {
        if name == "console" {
            node::require()?;
        }
        let error = Command::new(build_optimised(PROGRAMS)?.join("shardway-bench"))
            .args(arguments)
            .exec();
        return Err(format!("start shardway-bench: {error}"));
    }
    setup::packages(&[
        ("wrk", "/usr/bin/wrk"),
        ("nghttp2-client", "/usr/bin/h2load"),
        ("nginx-light", "/usr/sbin/nginx"),
        (
            "libnginx-mod-stream",
            "/usr/lib/nginx/modules/ngx_stream_module.so",
        ),
        ("haproxy", "/usr/sbin/haproxy"),
        ("openssl", "/usr/bin/openssl"),
        ("curl", "/usr/bin/curl"),
        ("strace", "/usr/bin/strace"),
    ])?;
    if name == "policy-instructions" || name == "ingress" {
        setup::valgrind()?;
    }
    let mut bin = build_optimised(PROGRAMS)?;
    let (needs_shipped_shard, with_envoy) = match name.to_str() {
        Some("grpc" | "policy-cpu" | "proxy" | "tls") => (true, true),
        Some("change" | "http3" | "l4" | "pool" | "processors" | "propagation" | "soak") => {
            (true, false)
        }
        _ => (false, false),
    };
    let release_shard = bin.join("shard-proxy");
    if needs_shipped_shard {
        bin = with_image_shard(&bin)?;
    }
    let has_peers = arguments
        .iter()
        .any(|argument| argument.to_string_lossy().starts_with("--peers"));
    let mut command = Command::new(bin.join("shardway-bench"));
    command.args(arguments);
    if with_envoy {
        command.args(envoy_flag());
    }
    if name == "grpc" || name == "proxy" || name == "tls" {
        // Again, with the features that `cargo install` gives it.
        run(crate::one_build("release"))?;
        command.arg("--release-shard").arg(release_shard);
    }
    if (name == "http3" || name == "pool") && !has_peers {
        command.arg("--peers");
        command.arg(setup::debian_13_proxies(&cache::tools())?);
    }
    if name == "http3" {
        command.args(crate::go::quic_go_flag()?);
    }
    if name == "processors" {
        command.args(crate::go::processor_flags()?);
    }
    if name == "stores" {
        let etcd = perf_conda::OLD_ETCD.install(&cache::tools());
        let etcd = etcd.map_err(|error| error.to_string())?;
        command.arg("--etcd").arg(etcd.join("etcd"));
    }
    if name == "proxy" {
        match pingora() {
            Ok(program) => {
                command.arg("--pingora").arg(program);
            }
            Err(error) => println!("xtask: without pingora: {error}"),
        }
    }
    Err(format!("start shardway-bench: {}", command.exec()))
}

/// Compares Shardway with other gateways in a cluster. Returns only on failure.
fn gateways(arguments: &[OsString]) -> Result<(), String> {
    let mut command = crate::cluster::harness_in(&build::programs()?, "shardway-gateways");
    if !arguments
        .iter()
        .any(|flag| flag == "--help" || flag == "-h")
    {
        crate::cluster::install_node_packages()?;
        setup::packages(&[("wrk", "/usr/bin/wrk")])?;
        let envoy = setup::envoy(&cache::tools(), &setup::ENVOY_OF_ENVOY_GATEWAY)?;
        let programs = with_image_shard(&build_optimised(PROGRAMS)?)?;
        command.arg("--root").arg(root());
        command.arg("--envoy").arg(envoy);
        command.arg("--programs").arg(programs);
    }
    let error = command.args(arguments).exec();
    Err(format!("start shardway-gateways: {error}"))
}

/// The flag with Envoy's program. Without Envoy, the other proxies are still compared.
pub(crate) fn envoy_flag() -> Vec<OsString> {
    match setup::envoy(&cache::tools(), &setup::ENVOY) {
        Ok(envoy) => vec!["--envoy".into(), envoy.into()],
        Err(error) => {
            perf_testing::skip_part(&format!("the comparison with Envoy: {error}"));
            Vec::new()
        }
    }
}

/// Builds the proxy with Pingora, and returns its program. It has its own workspace and lock file.
fn pingora() -> Result<PathBuf, String> {
    // One of its dependencies builds zlib-ng.
    setup::packages(&[("cmake", "/usr/bin/cmake")])?;
    let folder = target().join("pingora");
    let mut command = cargo();
    command
        .args(["build", "--locked", "--release"])
        .args(["--manifest-path", "perf/bench/pingora/Cargo.toml"])
        .arg("--target-dir")
        .arg(&folder);
    run(command)?;
    Ok(folder.join("release/perf-bench-pingora"))
}

/// A folder with the programs in `bin`, and the shard as it is in the image. Its cost is compared with that of other proxies' packages.
fn with_image_shard(bin: &Path) -> Result<PathBuf, String> {
    let shipped = target().join("shipped");
    let mut compile =
        Command::new(build_packages(&["perf-release"], "up")?.join("shardway-release"));
    compile.arg("--root").arg(root()).envs(build_variables());
    compile.arg("--target").arg(target());
    compile.arg("--compile-to").arg(&shipped);
    compile.arg("--shard-trained-by").arg(bin);
    run(compile)?;
    let programs = [
        shipped.join("shard-proxy"),
        bin.join("operator"),
        bin.join("shardway-bench"),
    ];
    link_programs("bench", &programs)
}

/// Builds an optimised shard, and returns the command that counts its instructions for each request. It needs [`build::programs`].
pub(crate) fn instructions(arguments: &[OsString]) -> Result<Command, String> {
    let shard = build::shard()?;
    let mut command = Command::new(debug_programs().join("shardway-bench"));
    command
        .current_dir(root())
        .arg("instructions")
        .args(arguments)
        .arg("--shard")
        .arg(shard)
        .args(["--accepted", "perf/results/instructions.md"])
        .arg("--profiles")
        .arg(target().join("instructions"));
    Ok(command)
}
