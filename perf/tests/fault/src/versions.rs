//! From release 0.1.0 to this checkout and back, through the first and the highest format level.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use anyhow::{Context, ensure};
use perf_cluster::containerd;
use perf_cluster::install::{self, NAMESPACE, POOL, Package};
use perf_cluster::run::output;

use crate::cluster::{Installation, wait};
use crate::runbook::{self, shell};
use crate::traffic;

/// Release 0.1.0, the newest one that reads only the first format level.
pub(crate) const RELEASED: &str = "fc0b116";
/// The highest format level of this checkout.
const HIGHEST_LEVEL: u64 = api_snapshot::Level::MAX.0 as u64;

/// The chart and the programs of a release. The first call builds them from the history, in cargo's folder `target`.
pub(crate) fn released_package(
    root: &Path,
    target: &Path,
    commit: &str,
) -> anyhow::Result<Package> {
    let checkout = target.join("released").join(commit);
    let programs = checkout.join("programs");
    if !programs.exists() {
        println!("fault: building {commit}");
        fs::create_dir_all(&checkout)?;
        let archive = checkout.with_extension("tar");
        output(
            Command::new("git")
                .arg("-C")
                .arg(root)
                .args(["archive", commit, "--output"])
                .arg(&archive),
        )
        .context("the clone needs its history")?;
        output(
            Command::new("tar")
                .arg("-xf")
                .arg(&archive)
                .arg("-C")
                .arg(&checkout),
        )?;
        let new = checkout.join("programs.new");
        fs::create_dir_all(&new)?;
        // Without optimisation, a shard sheds load while an operator restarts.
        for (program, profile, folder) in [
            ("operator", "dev", "debug"),
            ("shard-proxy", "release", "release"),
        ] {
            let mut cargo = Command::new("cargo");
            cargo.args([
                "build",
                "--locked",
                "--target-dir=target",
                "--profile",
                profile,
                "--package",
                program,
            ]);
            output(
                cargo
                    .env("CARGO_PROFILE_DEV_DEBUG", "0")
                    // Less optimisation shortens the build.
                    .env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "1")
                    .env("CARGO_PROFILE_RELEASE_DEBUG", "0")
                    .env("CARGO_INCREMENTAL", "0")
                    .current_dir(&checkout),
            )?;
            fs::copy(
                checkout.join("target").join(folder).join(program),
                new.join(program),
            )?;
        }
        fs::rename(new, &programs)?;
    }
    Ok(Package {
        root: checkout,
        programs,
        values: Vec::new(),
    })
}

/// The installation runs the release.
pub(crate) fn upgrade_versions(
    installation: &Installation,
    after: Duration,
) -> anyhow::Result<bool> {
    let addresses = || {
        installation
            .targets()
            .map(|targets| Vec::from_iter(targets.iter().map(|of| of.address)))
    };
    let (before, traffic, is_done) = (
        addresses()?,
        installation.traffic()?,
        AtomicBool::new(false),
    );
    let result = std::thread::scope(|scope| {
        scope.spawn(|| change_a_route(installation, &is_done));
        let result = steps(installation);
        is_done.store(true, Relaxed);
        result
    });
    std::thread::sleep(after);
    let has_passed = traffic::planned(&traffic.end()?);
    result?;
    ensure!(addresses()? == before, "an address has changed");
    Ok(has_passed)
}

fn steps(installation: &Installation) -> anyhow::Result<()> {
    let set_level = |level: u64| {
        runbook::run(
            installation,
            "rollback",
            "Set the level",
            &[("LEVEL", &level.to_string())],
        )
    };
    let shard_image = || {
        anyhow::Ok(installation.object("statefulset", NAMESPACE, &format!("{POOL}-shard"))?["spec"]["template"]["spec"]["containers"][0]["image"].take())
    };
    let replace_shards = |before: serde_json::Value| {
        wait("another image of the shards", || {
            Ok(shard_image()? != before)
        })?;
        kill_leader(installation)?;
        install::wait_shards_ready(&installation.cluster)
    };

    println!("fault: upgrading from {RELEASED}");
    let image = shard_image()?;
    install::upgrade(&installation.cluster, &installation.package, &[])?;
    replace_shards(image)?;
    wait_for_level(installation, 1)?;

    set_level(HIGHEST_LEVEL)?;
    kill_leader(installation)?;
    wait_for_level(installation, HIGHEST_LEVEL)?;

    set_level(1)?;
    kill_leader(installation)?;
    runbook::run(installation, "rollback", "Wait for all replicas", &[])?;

    let image = shard_image()?;
    runbook::run(installation, "rollback", "Roll back", &[("REVISION", "1")])?;
    replace_shards(image)?;
    installation.check_new_route()
}

fn wait_for_level(installation: &Installation, level: u64) -> anyhow::Result<()> {
    wait(&format!("format level {level}"), || {
        let status =
            shell(installation, "sleep 1; shardway status -o json", &[]).unwrap_or_default();
        let levels = &serde_json::from_str::<serde_json::Value>(&status).unwrap_or_default()["operator"]
            ["formatLevel"];
        Ok(levels["active"] == level && levels["supported"] == HIGHEST_LEVEL)
    })?;
    installation.check_new_route()
}

fn kill_leader(installation: &Installation) -> anyhow::Result<()> {
    let mut leader = None;
    wait("a leader", || {
        leader = installation.leader()?;
        Ok(leader.is_some())
    })?;
    let leader = leader.unwrap_or_default();
    containerd::kill(&installation.cluster, NAMESPACE, &leader, "operator")?;
    println!("fault: killed {leader}");
    installation.check_new_route()?;
    installation.wait_operators_ready()
}

fn change_a_route(installation: &Installation, is_done: &AtomicBool) {
    for number in (0..).take_while(|_| !is_done.load(Relaxed)) {
        let patch = format!(
            r#"{{"spec": {{"hostnames": ["shop.team-a.test", "v{number}.team-a.test"]}}}}"#
        );
        // Only the load of changes matters here. The steps check that changes arrive.
        let _ = installation.cluster.kubectl(&[
            "patch",
            "httproute",
            "shop",
            "-n",
            "team-a",
            "--type=merge",
            "-p",
            &patch,
        ]);
        std::thread::sleep(Duration::from_secs(1));
    }
}
