//! `cargo xtask cluster`: manages a real Kubernetes cluster on this machine.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::{Parser, Subcommand};
use perf_cluster::install::{self, Package};
use perf_cluster::layout::{Balancer, IpFamily, Layout, NODES_MAX};
use perf_cluster::node::Node;
use perf_cluster::process::StopMode;
use perf_cluster::suite::{Channel, Suite};
use perf_cluster::{
    Cluster, conformance, containerd, down, images, outage, process, status, tools, up,
};

/// Manages a real Kubernetes cluster on this machine.
#[derive(Debug, Parser)]
#[command(name = "shardway-cluster", version)]
struct Flags {
    /// Name of the cluster; several clusters can run at the same time
    #[arg(long, default_value = "shardway", global = true)]
    name: String,

    /// Folder for tools and state [default: `cluster` in cargo's target folder]
    #[arg(long, value_name = "DIR", global = true)]
    home: Option<PathBuf>,

    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Start the cluster, if it is not up
    Up {
        #[command(flatten)]
        layout: LayoutFlags,
    },
    /// Take a node out of the cluster, or bring it back
    Node {
        /// What happens to the node
        #[arg(value_enum)]
        action: NodeAction,
        /// Its name, such as node-1
        node: String,
    },
    /// Download or build the programs of a cluster and the conformance suites; does not need root
    Tools {
        /// Root of the repository
        #[arg(long, value_name = "DIR", default_value = ".")]
        root: PathBuf,
        /// Only Helm
        #[arg(long)]
        helm: bool,
        /// Only what one node and the official suite need; this needs no second Go toolchain
        #[arg(long, conflicts_with = "helm")]
        one_node: bool,
    },
    /// Stop the cluster and remove everything except its tools
    Down,
    /// Print processes, nodes and pods; exits with 1 if a process does not run
    Status,
    /// Build an image of programs and import it; the first program is the entrypoint
    LoadImage {
        /// Name of the image, with a tag
        #[arg(value_name = "NAME:TAG")]
        image: String,
        /// Programs to add
        #[arg(required = true, value_name = "BINARY")]
        programs: Vec<PathBuf>,
    },
    /// Build an image of programs and write it to a file, for `docker load` and kind; does not need root
    SaveImage {
        /// File to write
        file: PathBuf,
        /// Name of the image, with a tag
        #[arg(value_name = "NAME:TAG")]
        image: String,
        /// Programs to add
        #[arg(required = true, value_name = "BINARY")]
        programs: Vec<PathBuf>,
    },
    /// Print the names of the imported images
    Images,
    /// Build images of operator and shard-proxy, shardway/NAME:dev, and import them
    LoadOwn {
        /// Folder that contains operator and shard-proxy [default: the folder of this program]
        #[arg(long, value_name = "DIR")]
        programs: Option<PathBuf>,
    },
    /// Install or upgrade Shardway: CRDs, images, chart
    Install {
        #[command(flatten)]
        package: PackageFlags,
    },
    /// Uninstall Shardway, without its CRDs
    Uninstall,
    /// Install Shardway and run the Gateway API's conformance suite; exits with 1 if a test fails
    Conformance {
        #[command(flatten)]
        package: PackageFlags,
        /// Version of the suite and the CRDs
        #[arg(
            long,
            value_enum,
            default_value_t,
            default_value_if("ours", "true", "v1.7.1")
        )]
        suite: Suite,
        /// Run our own tests of the features that the suite does not test; by default with the CRDs of v1.7.1
        #[arg(long, conflicts_with = "channel")]
        ours: bool,
        /// Release channel of the CRDs. The cluster must be new, or have the same one
        #[arg(long, value_enum, default_value_t)]
        channel: Channel,
        /// Run only this test, and write no report
        #[arg(long = "run", value_name = "TEST")]
        only: Option<String>,
        /// Leave the report in the repository as it is
        #[arg(long)]
        no_report: bool,
        /// Test the current installation; do not install or upgrade
        #[arg(long)]
        installed: bool,
    },
    /// Run a command in the cluster's network, with kubectl and helm in PATH
    Exec {
        /// The command with its arguments
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<OsString>,
    },
    /// Stop a process of the cluster
    Stop {
        /// Name of the process in the output of `status`
        process: String,
        /// Send SIGKILL instead of SIGTERM
        #[arg(long)]
        kill: bool,
    },
    /// Kill the process of a pod's container; kubelet restarts the container
    KillContainer {
        /// Namespace of the pod
        namespace: String,
        /// Name of the pod
        pod: String,
        /// Name of the container
        container: String,
    },
    /// Start a stopped process again
    Start {
        /// Name of the process
        process: String,
    },
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum NodeAction {
    /// Evict its pods
    Drain,
    /// Drop its packets
    CutOff,
    /// Drop its packets, and kill its processes
    Kill,
    /// Undo the other actions
    Restore,
}

/// Flags of a new cluster.
#[derive(Debug, clap::Args)]
struct LayoutFlags {
    /// Number of nodes. Several have their own networks, are in three zones, and enforce NetworkPolicies [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=i64::from(NODES_MAX)))]
    nodes: Option<u8>,
    /// What serves the Services of type LoadBalancer [default: instant with one node, otherwise haproxy]
    #[arg(long, value_enum)]
    load_balancer: Option<Balancer>,
    /// IP families of pods and Services [default: dual]
    #[arg(long, value_enum)]
    ip_family: Option<IpFamily>,
}

impl LayoutFlags {
    /// Without any flag, a running cluster can have any layout.
    fn apply(&self, cluster: Cluster) -> Cluster {
        if (self.nodes, self.load_balancer, self.ip_family) == (None, None, None) {
            return cluster;
        }
        let nodes = self.nodes.unwrap_or(1);
        let usual = if nodes == 1 {
            Balancer::Instant
        } else {
            Balancer::Haproxy
        };
        cluster.with_layout(Layout {
            nodes,
            load_balancer: self.load_balancer.unwrap_or(usual),
            ip_family: self.ip_family.unwrap_or(IpFamily::Dual),
        })
    }
}

/// Flags of an installation.
#[derive(Debug, clap::Args)]
struct PackageFlags {
    /// Root of the repository
    #[arg(long, value_name = "DIR", default_value = ".")]
    root: PathBuf,
    /// Folder that contains operator and shard-proxy [default: the folder of this program]
    #[arg(long, value_name = "DIR")]
    programs: Option<PathBuf>,
    /// A value for the chart; can be repeated
    #[arg(long = "set", value_name = "KEY=VALUE")]
    values: Vec<String>,
}

impl PackageFlags {
    fn package(&self, own: &Path) -> Package {
        Package {
            root: self.root.clone(),
            programs: self.programs.clone().unwrap_or_else(|| own.to_owned()),
            values: self.values.clone(),
        }
    }
}

fn main() -> ExitCode {
    match run(&Flags::parse()) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("cluster: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn run(flags: &Flags) -> anyhow::Result<ExitCode> {
    if let Task::SaveImage {
        file,
        image,
        programs,
    } = &flags.task
    {
        images::save(file, image, programs)?;
        return Ok(ExitCode::SUCCESS);
    }
    if !rustix::process::geteuid().is_root() && !matches!(flags.task, Task::Tools { .. }) {
        bail!("must run as root, because it creates namespaces, mounts and cgroups");
    }
    let program = std::env::current_exe().context("find this program")?;
    let programs = program.parent().context("find this program's folder")?;
    let home = match &flags.home {
        Some(home) => home.clone(),
        // This program is in TARGET/PROFILE.
        None => programs
            .parent()
            .context("find cargo's target folder")?
            .join("cluster"),
    };
    let cluster = Cluster::new(&flags.name, &home)?;
    match &flags.task {
        Task::Node { action, node } => {
            let act = match action {
                NodeAction::Drain => outage::drain,
                NodeAction::CutOff => outage::cut_off,
                NodeAction::Kill => outage::kill,
                NodeAction::Restore => outage::restore,
            };
            act(&cluster, Node::named(&cluster, node)?)?;
        }
        Task::Up { layout } => {
            let cluster = layout.apply(cluster);
            up::up(&cluster, programs)?;
            status::status(&cluster)?;
        }
        Task::Tools { helm: true, .. } => drop(tools::helm(&cluster)?),
        Task::Tools { one_node: true, .. } => tools::build_for_one_node(&cluster)?,
        Task::Tools { root, .. } => {
            tools::build_all(&cluster, &root.join("perf/tests/conformance/ours"))?;
        }
        Task::Down => down::down(&cluster)?,
        Task::Status => {
            if !status::status(&cluster)? {
                return Ok(ExitCode::from(1));
            }
        }
        Task::LoadImage { image, programs } => images::load(&cluster, image, programs)?,
        Task::SaveImage { .. } => {}
        Task::Images => print_lines(&images::list(&cluster)?),
        Task::LoadOwn { programs: from } => {
            let from = from.as_deref().unwrap_or(programs);
            install::load_images(&cluster, from, install::TAG)?;
        }
        Task::Install { package } => {
            up::up(&cluster, programs)?;
            install::install(&cluster, &package.package(programs))?;
        }
        Task::Uninstall => install::uninstall(&cluster)?,
        Task::Conformance {
            package,
            suite,
            ours,
            channel,
            only,
            no_report,
            installed,
        } => {
            up::up(&cluster, programs)?;
            let mut package = package.package(programs);
            package
                .values
                .extend(ours.then(|| "operator.externalNames=true".to_owned()));
            conformance::prepare(&cluster, &package, (*suite, *channel), *installed)?;
            let passed = match ours {
                true => conformance::run_ours(&cluster, &package, only.as_deref())?,
                false => conformance::run(
                    &cluster,
                    &package,
                    (*suite, *channel),
                    only.as_deref(),
                    !no_report,
                )?,
            };
            if !passed {
                return Ok(ExitCode::from(1));
            }
        }
        Task::Exec { command } => {
            let mut line = cluster.command(&command[0]);
            line.args(&command[1..]);
            return Err(line.exec()).context("enter the cluster's network");
        }
        Task::Stop { process, kill } => {
            let mode = if *kill {
                StopMode::Kill
            } else {
                StopMode::Terminate
            };
            process::stop(&cluster, process, mode)?;
        }
        Task::KillContainer {
            namespace,
            pod,
            container,
        } => containerd::kill(&cluster, namespace, pod, container)?,
        Task::Start { process } => process::restart(&cluster, process)?,
    }
    Ok(ExitCode::SUCCESS)
}

#[allow(clippy::print_stdout)] // the output of a command
fn print_lines(lines: &[String]) {
    for line in lines {
        println!("{line}");
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_flag_for_the_cluster_name_does_not_set_the_image() {
        let flags = Flags::try_parse_from(["x", "load-image", "a/b:1", "--name", "c", "/bin/ls"]);
        let flags = flags.unwrap();
        assert_eq!(flags.name, "c");
        assert!(matches!(flags.task, Task::LoadImage { image, .. } if image == "a/b:1"));
    }

    #[test]
    fn exec_passes_all_flags_to_the_command() {
        let flags =
            Flags::try_parse_from(["x", "exec", "kubectl", "get", "-n", "a", "--name", "b"]);
        let flags = flags.unwrap();
        assert_eq!(flags.name, "shardway");
        assert!(matches!(flags.task, Task::Exec { command } if command.len() == 6));
    }
}
