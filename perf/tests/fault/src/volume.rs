//! Gives each operator a file system of its own, which can be frozen or filled. The cluster's volumes are only folders.

use std::io::Read;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, ensure};
use perf_cluster::install::{NAMESPACE, RELEASE};

use crate::cluster::{Installation, name, wait};

/// Copies the folder `$0` into an image, and mounts that over it. The mount ends with the cluster.
const MOUNT: &str = r#"mountpoint -q "$0" || { truncate -s 256M "$0.ext4"; mkfs.ext4 -q -m 0 -d "$0" "$0.ext4"; mount -o loop "$0.ext4" "$0"; chmod 777 "$0"; }"#;

/// Restarts the operators with their own file systems.
pub(crate) fn mount_all(installation: &Installation) -> anyhow::Result<()> {
    let pods = installation.operators()?;
    let set = format!("statefulset/{RELEASE}-operator");
    let scale = |count: usize| {
        installation.cluster.kubectl(&[
            "scale",
            "-n",
            NAMESPACE,
            &set,
            &format!("--replicas={count}"),
        ])
    };
    scale(0)?;
    wait("the end of all operator pods", || {
        Ok(installation.operators()?.is_empty())
    })?;
    let mounted = pods.iter().try_for_each(|pod| {
        ensure!(
            shell(installation, &name(pod), MOUNT)?.status()?.success(),
            "cannot mount a volume; this needs mkfs.ext4 and loop devices"
        );
        Ok(())
    });
    scale(pods.len())?;
    mounted.and(installation.wait_operators_ready())
}

/// A fault of a volume. It ends when this is dropped, or when this process is killed.
pub(crate) struct VolumeFault(Child);

impl VolumeFault {
    pub(crate) fn freeze(installation: &Installation, pod: &str) -> anyhow::Result<Self> {
        Self::start(
            installation,
            pod,
            r#"fsfreeze -f "$0""#,
            r#"fsfreeze -u "$0""#,
        )
    }

    pub(crate) fn fill(installation: &Installation, pod: &str) -> anyhow::Result<Self> {
        Self::start(
            installation,
            pod,
            r#"fallocate -l 256M "$0/filler" 2>/dev/null || true"#,
            r#"rm "$0/filler""#,
        )
    }

    fn start(
        installation: &Installation,
        pod: &str,
        begin: &str,
        end: &str,
    ) -> anyhow::Result<Self> {
        // Without its own mount, the fault would hit the machine's file system.
        let script =
            format!(r#"mountpoint -q "$0"; {begin}; set +e; trap '' PIPE; echo; read _; {end}"#);
        let mut fault = Self(
            shell(installation, pod, &script)?
                .process_group(0)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()?,
        );
        fault
            .0
            .stdout
            .take()
            .context("open a pipe")?
            .read_exact(&mut [0])
            .with_context(|| format!("run {begin}"))?;
        Ok(fault)
    }
}

impl Drop for VolumeFault {
    fn drop(&mut self) {
        // This closes the input of the shell.
        let _ = self.0.wait();
    }
}

/// A script on the node. `$0` is the folder of the pod's volume.
fn shell(installation: &Installation, pod: &str, script: &str) -> anyhow::Result<Command> {
    let claim = installation.object("pvc", NAMESPACE, &format!("data-{pod}"))?;
    let volume = installation.object(
        "pv",
        NAMESPACE,
        claim["spec"]["volumeName"]
            .as_str()
            .context("the claim has no volume")?,
    )?;
    let mut command = installation.cluster.node_command("sh")?;
    command.args([
        "-ec",
        script,
        volume["spec"]["hostPath"]["path"]
            .as_str()
            .context("the volume is not a folder")?,
    ]);
    Ok(command)
}
