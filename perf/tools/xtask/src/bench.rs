//! `cargo xtask bench`: builds and starts the benchmarks.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{
    build_optimised, build_packages, build_variables, cargo, debug_programs, link_programs, root,
    run, target,
};
use crate::{ALL_PROGRAMS, ONE_PACKAGE, build, cache, node, setup};

/// The flag that selects the shard of `cargo xtask release`.
const PROFILE_GUIDED: &str = "--profile-guided";
/// The benchmarks that then measure it beside the installed shard. The others measure it instead.
const WITH_SECOND_SHARD: [&str; 4] = ["grpc", "pool", "proxy", "tls"];

/// Runs the benchmark that the first argument names.
pub(crate) fn start(mut arguments: Vec<OsString>) -> Result<(), String> {
    let name = arguments.first().cloned().unwrap_or_default();
    let is_profile_guided = arguments.iter().any(|argument| argument == PROFILE_GUIDED);
    arguments.retain(|argument| argument != PROFILE_GUIDED);
    setup::build_tools()?;
    if name == "cluster" {
        let flags = ["--propagation".into(), "--release".into()];
        return crate::cluster::fault([&flags, &arguments[1..]].concat());
    }
    if name == "gateways" {
        return gateways(&arguments[1..], is_profile_guided);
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
    if name == "hot-functions" {
        return hot_functions();
    }
    if name == "check" || name == "console" || name == "domains" {
        if name == "console" {
            node::require()?;
        }
        let error = Command::new(installed_programs()?.join("shardway-bench"))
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
    let mut bin = installed_programs()?;
    let mut second_shard = None;
    if is_profile_guided && WITH_SECOND_SHARD.iter().any(|known| name == *known) {
        second_shard = Some(profile_guided_shard(&bin)?);
    } else if is_profile_guided {
        bin = with_profile_guided_shard(&bin)?;
    }
    let with_envoy = matches!(name.to_str(), Some("grpc" | "policy-cpu" | "proxy" | "tls"));
    let has_peers = arguments
        .iter()
        .any(|argument| argument.to_string_lossy().starts_with("--peers"));
    let mut command = Command::new(bin.join("shardway-bench"));
    command.args(arguments);
    if with_envoy {
        command.args(envoy_flag());
    }
    if let Some(shard) = second_shard {
        command.arg("--release-shard").arg(shard);
    }
    if (name == "http3" || name == "pool") && !has_peers {
        command.arg("--peers");
        command.arg(setup::debian_13_proxies(&cache::tools())?);
    }
    if matches!(name.to_str(), Some("grpc" | "proxy" | "tls")) {
        // These start their peers by name, and must get the versions of `pool`.
        let mut path = setup::debian_13_proxies(&cache::tools())?.into_os_string();
        path.push(":");
        path.push(std::env::var_os("PATH").unwrap_or_default());
        command.env("PATH", path);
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

/// Writes the linker script that orders the functions of the shard.
fn hot_functions() -> Result<(), String> {
    setup::packages(&[("linux-perf", "/usr/bin/perf")])?;
    let bin = installed_programs()?;
    // The installed shard has no symbols, so it is linked again.
    let mut link = cargo();
    link.args(["rustc", "--locked", "--release", "--bin", "shard-proxy"]);
    link.args(["--package", ONE_PACKAGE, "--features", ALL_PROGRAMS]);
    link.args(["--", "-Cstrip=debuginfo"]);
    run(link)?;
    let mut train = Command::new(bin.join("shardway-bench"));
    train.args(["train", "--hot-functions"]);
    train.arg(root().join("shard-proxy/hot-functions.ld"));
    train.arg("--shard").arg(bin.join("shard-proxy"));
    run(train)
}

/// Compares Shardway with other gateways in a cluster. Returns only on failure.
fn gateways(arguments: &[OsString], is_profile_guided: bool) -> Result<(), String> {
    let mut command = crate::cluster::harness_in(&build::programs()?, "shardway-gateways");
    if !arguments
        .iter()
        .any(|flag| flag == "--help" || flag == "-h")
    {
        crate::cluster::install_node_packages()?;
        setup::packages(&[("wrk", "/usr/bin/wrk")])?;
        let envoy = setup::envoy(&cache::tools(), &setup::ENVOY_OF_ENVOY_GATEWAY)?;
        // The image of the operator needs its complete program, instead of the launcher of `cargo install`.
        let mut programs =
            build_optimised(&["operator", "shard-proxy", "operator-cli", "perf-bench"])?;
        if is_profile_guided {
            programs = with_profile_guided_shard(&programs)?;
        }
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

/// Builds the programs as the README's install command does, and the harness beside them. Returns their folder.
fn installed_programs() -> Result<PathBuf, String> {
    eprintln!("xtask: building Shardway (release; the first build takes minutes)");
    run(crate::one_build("release"))?;
    // In one build, the harness would add features to the dependencies of the programs.
    build_optimised(&["perf-bench"])
}

/// A folder with the programs in `bin`, but with the shard of a release.
fn with_profile_guided_shard(bin: &Path) -> Result<PathBuf, String> {
    let mut programs = vec![profile_guided_shard(bin)?];
    programs.extend(["operator", "shardway", "shardway-bench"].map(|name| bin.join(name)));
    link_programs("bench", &programs)
}

/// Builds the shard of a release, with the training by the programs in `bin`.
fn profile_guided_shard(bin: &Path) -> Result<PathBuf, String> {
    let shipped = target().join("shipped");
    let mut compile =
        Command::new(build_packages(&["perf-release"], "up")?.join("shardway-release"));
    compile.arg("--root").arg(root()).envs(build_variables());
    compile.arg("--target").arg(target());
    compile.arg("--compile-to").arg(&shipped);
    compile.arg("--shard-trained-by").arg(bin);
    run(compile)?;
    Ok(shipped.join("shard-proxy"))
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
