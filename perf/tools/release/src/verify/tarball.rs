//! Unpacks the tarball and runs `shardway up` as a new user does: without root, environment variables and a checkout.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use perf_cluster::run::{output, wait};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;

use super::{Emulator, console, strict_curl};
use crate::arch::Arch;
use crate::files;
use crate::release::{Release, top_folder};

/// Time to start and to stop. An emulator on a busy machine needs much of it.
const TIMEOUT: Duration = Duration::from_secs(180);

pub(super) fn test(
    release: &Release,
    arch: Arch,
    emulator: Option<&Emulator>,
) -> anyhow::Result<()> {
    let scratch = public_folder()?;
    let (home, log) = (scratch.path().join("home"), scratch.path().join("up.log"));
    fs::create_dir(&home)?;
    fs::set_permissions(&home, Permissions::from_mode(0o777))?;
    let mut words = as_new_user(release);

    let began = Instant::now();
    files::unpack(&release.tarball(arch), scratch.path())?;
    let top = scratch.path().join(top_folder(arch));
    if let Some(emulator) = emulator {
        emulate(&top.join(crate::tarball::LIBEXEC), emulator)?;
        words.extend(emulator.words());
    }
    words.push(top.join("bin/shardway").display().to_string());
    let shardway = |argument: &str| {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).arg(argument).current_dir(&home);
        command
    };
    let file = File::create(&log)?;
    let mut up = shardway("up");
    up.stdin(Stdio::null())
        .stdout(file.try_clone()?)
        .stderr(file);
    let mut up = Up(up.spawn().context("start shardway up")?);
    let session = up.wait_ready(&log).and_then(|lines| {
        let first = request(&lines, &home)?;
        let seconds = (first - began).as_secs_f64();
        let how = if emulator.is_some() { " in qemu" } else { "" };
        println!("release: {arch}: {seconds:.2} s from unpacking to the first response{how}");
        output(&mut shardway("status"))?;
        let mut printed = lines.lines();
        let url = printed.find_map(|line| line.strip_prefix("up: console: ")?.split(' ').next());
        let url = url.context("there is no line that begins with `up: console: `")?;
        console::serves_page(url.trim_end_matches('/'), || Command::new("curl"))?;
        up.stop()
    });
    if let Err(error) = session {
        bail!(
            "{error:#}\nshardway up printed:\n{}",
            files::read_text(&log)?
        );
    }
    let readme = files::read_text(&top.join("README.md"))?;
    for link in crate::tarball::links("README.md", &readme) {
        ensure!(
            top.join(&link).exists(),
            "README.md links to {link}, which the tarball does not have; fix the link"
        );
    }
    Ok(())
}

/// A temporary folder that other users can enter.
pub(super) fn public_folder() -> anyhow::Result<TempDir> {
    let folder = tempfile::Builder::new()
        .prefix("shardway-release-")
        .tempdir()?;
    fs::set_permissions(folder.path(), Permissions::from_mode(0o755))?;
    Ok(folder)
}

/// The words of a command line before the program. Each of these commands replaces itself with the next one, so signals arrive.
fn as_new_user(release: &Release) -> Vec<String> {
    let mut words = Vec::new();
    let hide =
        r#"mount -t tmpfs hidden "$1" && mount -t tmpfs hidden "$2" && shift 2 && exec "$@""#;
    let (target, root) = (
        release.target.to_string_lossy(),
        release.root.to_string_lossy(),
    );
    let unshare = ["unshare", "--mount", "sh", "-c", hide, "sh", &target, &root];
    if output(Command::new(unshare[0]).args(&unshare[1..]).arg("true")).is_ok() {
        words.extend(unshare);
    } else {
        perf_testing::skip_part(
            "hiding the checkout from the test: it needs root, for a mount namespace",
        );
    }
    if geteuid().is_root() {
        words.extend([
            "setpriv",
            "--reuid=65534",
            "--regid=65534",
            "--clear-groups",
        ]);
    }
    words.extend(["env", "--ignore-environment"]);
    words.into_iter().map(str::to_owned).collect()
}

/// Replaces each program with a script that runs it in qemu. The alternative, binfmt_misc, would change the machine.
fn emulate(folder: &Path, emulator: &Emulator) -> anyhow::Result<()> {
    let qemu = emulator.words().map(|word| format!("'{word}'")).join(" ");
    for name in files::below(folder)? {
        let (file, real) = (folder.join(&name), folder.join(format!("{name}.real")));
        fs::rename(&file, real)?;
        // `-0` keeps the name, which makes `shardway` the operator.
        files::write(
            &file,
            format!("#!/bin/sh\nexec {qemu} -0 \"$0\" \"$0.real\" \"$@\"\n"),
        )?;
        fs::set_permissions(&file, Permissions::from_mode(0o755))?;
    }
    Ok(())
}

/// Runs each curl command that `up` printed. Returns the time of the first response.
fn request(lines: &str, home: &Path) -> anyhow::Result<Instant> {
    let mut first = None;
    for line in lines.lines().filter_map(strict_curl) {
        output(Command::new("sh").current_dir(home).args(["-c", &line]))?;
        first.get_or_insert_with(Instant::now);
    }
    first.context("there is no line that begins with `curl `")
}

/// A running `shardway up`. When it is killed, its programs end too.
struct Up(Child);

impl Up {
    /// Returns the output up to the line `up: ready`.
    fn wait_ready(&mut self, log: &Path) -> anyhow::Result<String> {
        let mut text = String::new();
        wait("wait for the line `up: ready`", TIMEOUT, || {
            if let Some(status) = self.0.try_wait()? {
                bail!("shardway up ended with {status}");
            }
            text = files::read_text(log)?;
            Ok(text.lines().any(|line| line.starts_with("up: ready")))
        })?;
        Ok(text)
    }

    fn stop(&mut self) -> anyhow::Result<()> {
        kill_process(Pid::from_child(&self.0), Signal::TERM)?;
        wait("stop shardway up", TIMEOUT, || {
            Ok(self.0.try_wait()?.is_some())
        })?;
        let status = self.0.wait()?;
        ensure!(
            status.success(),
            "after SIGTERM, shardway up ended with {status}"
        );
        Ok(())
    }
}

impl Drop for Up {
    fn drop(&mut self) {
        // Fails if the process has ended.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
