//! `shardway`: runs Shardway on this machine, inspects a running operator, and checks manifests without one.

mod apply;
mod backup;
mod check;
mod client;
mod cluster;
mod compatibility;
mod console;
mod describe;
mod diff;
mod doctor;
mod events;
mod explain;
mod foreign;
mod get;
mod jsonpath;
mod links;
mod logs;
mod loopback;
mod manifest;
mod migrate;
mod moves;
mod notes;
mod objects;
mod offline;
mod output;
mod placement;
mod plan;
mod query;
mod recover;
mod revisions;
mod rollback;
mod rollout;
mod secret;
mod selection;
mod served;
mod services;
mod shards;
mod slo;
mod status;
mod store;
mod table;
mod targets;
mod tenancy;
mod terminal;
mod top;
mod translate;
mod unverified_tls;
mod up;
mod usage;
mod wait;
mod write;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{CommandFactory, Parser, Subcommand};

use crate::client::{Client, Finder};
use crate::terminal::print;
use crate::translate::Output;

/// The heading of the flags that all commands accept, so that a help lists them after those of its command.
const OPERATOR_FLAGS: &str = "Finding the operator";

/// Run Shardway on this machine, check manifests, and inspect a running Shardway: its objects, routes, revisions and shards.
#[derive(Debug, Parser)]
#[command(name = "shardway", version)]
struct Flags {
    /// Data folder of the operator, which contains its address. By default, `up` has one below .shardway for each folder of manifests,
    /// and the other commands use that of the newest `up`
    #[arg(
        long,
        env = "SHARDWAY_DATA",
        value_name = "DIR",
        default_value = up::DEFAULT_DATA,
        global = true, help_heading = OPERATOR_FLAGS
    )]
    data: PathBuf,

    /// Admin address of the operator, instead of its data folder
    #[arg(
        long,
        env = "SHARDWAY_OPERATOR_ADMIN",
        value_name = "ADDR",
        global = true, help_heading = OPERATOR_FLAGS
    )]
    operator: Option<SocketAddr>,

    /// Use the operator in the kubeconfig's cluster, even if a data folder exists
    #[arg(long, global = true, help_heading = OPERATOR_FLAGS)]
    cluster: bool,

    /// The kubeconfig, instead of KUBECONFIG and ~/.kube/config
    #[arg(long, value_name = "FILE", global = true, help_heading = OPERATOR_FLAGS)]
    kubeconfig: Option<PathBuf>,

    /// Context of the kubeconfig
    #[arg(long, value_name = "NAME", global = true, help_heading = OPERATOR_FLAGS)]
    context: Option<String>,

    /// Namespace of the operator, if the cluster has several
    #[arg(long, value_name = "NAMESPACE", global = true, help_heading = OPERATOR_FLAGS)]
    system_namespace: Option<String>,

    /// Accepted by every command, as a habit from kubectl. Those without --namespace always show all namespaces
    #[arg(short = 'A', long, global = true, hide = true)]
    all_namespaces: bool,

    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run Shardway on this machine with a folder of manifests
    Up(up::Up),
    /// Serve the web console: with your kubeconfig, for a running `up`, or for several users with a login
    Console(Box<console::Console>),
    /// Show the health of the operator and its shards, and problems in manifests. Exits with 1 if there is a problem
    Status(output::Output),
    /// Check a cluster before or after the installation, and name each fix. Exits with 1 if there is an error
    Doctor(output::Output),
    /// Show objects with their status
    Get(get::Get),
    /// Show the problems, conditions, routes, backends, policies, Events and spec of objects
    Describe(selection::Selection),
    /// Wait until the current version of objects has a condition, or until they are created or deleted
    Wait(wait::Wait),
    /// Show the last lines in the logs of the operator and its shards
    Logs(logs::Logs),
    /// Find mistakes in manifests, without an operator. Exits with 1 if there is an error
    Check(check::Check),
    /// Convert Ingresses with the annotations of ingress-nginx, or policies of Envoy Gateway. Exits with 1 if a setting is lost
    Migrate(Box<migrate::Migrate>),
    /// Print a script that completes commands, for example: source <(shardway completion bash)
    Completion { shell: clap_complete::Shell },
    /// Show the versions of this program and of the operator
    Version {
        /// Do not ask the operator
        #[arg(long)]
        client: bool,
    },
    /// Translate manifests to a snapshot and conditions, without an operator. Exits with 1 if an object has a problem
    Translate {
        /// Manifests that are translated together; - reads standard input
        #[arg(required_unless_present = "folder", value_name = "FILE|FOLDER|-")]
        paths: Vec<PathBuf>,
        /// Manifests, as with kubectl -f. Can be repeated
        #[arg(
            short,
            long = "filename",
            alias = "folder",
            value_name = "FILE|FOLDER|-"
        )]
        folder: Vec<PathBuf>,
        /// Output format
        #[arg(short, long, value_enum, default_value_t = Output::Yaml)]
        output: Output,
    },
    /// Show the listener, route, rule and backend for a request, and why similar rules do not match
    Explain(explain::Explain),
    /// Show revisions, newest last
    Revisions {
        /// Number of revisions
        #[arg(long, value_name = "N", default_value_t = 20)]
        last: usize,
        #[command(flatten)]
        output: output::Output,
    },
    /// Show what has changed since a revision, or what manifests would change. Exits with 1 if manifests differ, and with 2 for an error
    Diff(diff::Diff),
    /// Print an object as it was served at a revision, to apply it again
    Manifest(manifest::Manifest),
    /// Show what manifests would do to requests. Exits with 1 if a restriction is lost, with 3 if that is not known, and with 2 for an error
    Plan(plan::Plan),
    /// Serve routes and their settings as they were at a revision, until the rollback is released
    Rollback(Box<rollback::Rollback>),
    /// Show staged changes, Rollbacks, and the objects whose newest version is held back
    Rollout {
        /// Namespace [default: all]
        #[arg(short, long, value_name = "NAMESPACE")]
        namespace: Option<String>,
        #[command(flatten)]
        output: output::Output,
    },
    /// Validate all manifests, apply them, and wait until they are served
    Apply(apply::Apply),
    /// Show the shards of the pool, or the Gateways that one of them serves
    Shards {
        /// Ask this shard itself: 2, shard-2, or the name of its pod
        #[arg(value_parser = moves::shard_number)]
        shard: Option<u32>,
        #[command(flatten)]
        output: output::Output,
    },
    /// Show the shards and the blast radius of each tenant, or the shards of some Gateways
    Placement {
        /// A tenant (NAME, tenant/NAME or namespace/NAME) or a Gateway (NAMESPACE/NAME)
        #[arg(value_name = "TENANT|GATEWAY")]
        name: Option<String>,
        #[command(flatten)]
        output: output::Output,
    },
    /// Move all Gateways of a shard to other shards, and wait until they have moved
    Drain {
        /// The shard: 2, shard-2, or the name of its pod
        #[arg(value_parser = moves::shard_number)]
        shard: u32,
        /// Let the shard serve Gateways again
        #[arg(long)]
        undo: bool,
        /// Timeout, for example 30s or 2m
        #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = wait::duration)]
        timeout: Duration,
    },
    /// Distribute the tenants evenly over the shards, by their load
    Rebalance {
        /// Only show the moves
        #[arg(long)]
        dry_run: bool,
    },
    /// Save the history, the error budgets and the last valid version of each object. A backup contains no private key
    Backup {
        /// The file to write; - is standard output
        file: PathBuf,
    },
    /// Add the content of a backup to the running operator. Valid objects and current addresses take precedence
    Restore {
        /// The backup; - is standard input
        file: PathBuf,
        /// Only check that the file is intact; needs no operator
        #[arg(long)]
        dry_run: bool,
    },
    /// Continue with the remaining replicas of the operator when most of them cannot come back
    Recover {
        /// Only show the replica that would continue
        #[arg(long)]
        dry_run: bool,
        /// Timeout, for example 30s or 2m
        #[arg(long, value_name = "DURATION", default_value = "3m", value_parser = wait::duration)]
        timeout: Duration,
    },
    /// Show the error budgets of the last 30 days for each tenant, or for some Gateways; the worst first
    Slo {
        /// A tenant (NAME, tenant/NAME or namespace/NAME) or a Gateway (NAMESPACE/NAME)
        #[arg(value_name = "TENANT|GATEWAY")]
        name: Option<String>,
        #[command(flatten)]
        output: output::Output,
    },
    /// Show the requests, bytes and CPU of each tenant in this month, or on other days
    Usage(usage::Arguments),
    /// Show CPU, requests and refusals of shards and tenants; in a terminal, every second
    Top {
        /// Show them once
        #[arg(long)]
        once: bool,
        /// Number of tenants, the busiest first
        #[arg(long, value_name = "N", default_value_t = 20)]
        tenants: usize,
    },
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let flags = Flags::parse_from(with_namespace_after_command(std::env::args_os().collect()));
    // As in `kubectl diff`, 1 means that there are differences.
    let failure = match flags.command {
        Command::Diff(_) | Command::Plan(_) => ExitCode::from(2),
        _ => ExitCode::FAILURE,
    };
    match run(flags).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if error.is::<diff::Differs>() => ExitCode::FAILURE,
        Err(ref error) if let Some(protection) = error.downcast_ref::<plan::Protection>() => {
            protection.exit_code()
        }
        // Not with `Debug`, which would print a backtrace for a mistyped name.
        Err(error) => {
            // A cause can have several lines, such as the end of a log. With an indent, none of them looks like other output.
            let message = format!("{error:#}").trim_end().replace('\n', "\n    ");
            terminal::report(&format!("error: {message}\n"));
            failure
        }
    }
}

/// kubectl also accepts `-n NAME` before the command.
fn with_namespace_after_command(mut arguments: Vec<std::ffi::OsString>) -> Vec<std::ffi::OsString> {
    let flags = Flags::command();
    let command = arguments
        .iter()
        .position(|argument| flags.find_subcommand(argument).is_some());
    let namespace = arguments
        .iter()
        .position(|argument| argument == "-n" || argument == "--namespace");
    if let Some(at) = namespace.filter(|at| Some(*at) < command && at + 2 < arguments.len()) {
        arguments[at..].rotate_left(2);
    }
    arguments
}

async fn run(flags: Flags) -> anyhow::Result<()> {
    match &flags.command {
        Command::Up(up) => return Box::pin(up.run(&flags.data)).await,
        Command::Translate {
            paths,
            folder,
            output,
        } => return translate::run(&[&paths[..], folder].concat(), *output),
        Command::Check(check) => return check.run(),
        Command::Plan(plan) if !plan.needs_operator() => return plan.run_offline(),
        Command::Restore {
            file,
            dry_run: true,
        } => {
            print(&backup::verify(file)?);
            return Ok(());
        }
        Command::Completion { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Flags::command(), "shardway", &mut script);
            print(&String::from_utf8_lossy(&script));
            return Ok(());
        }
        Command::Version { client } => {
            print(concat!("client     ", env!("CARGO_PKG_VERSION"), "\n"));
            if *client {
                return Ok(());
            }
        }
        _ => {}
    }
    // rustls cannot choose a provider itself, because the dependency graph has two.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    if let Command::Doctor(output) = flags.command {
        let (context, namespace) = (flags.context.as_deref(), flags.system_namespace.as_deref());
        let cluster =
            cluster::Cluster::open(flags.kubeconfig.as_deref(), context, namespace).await?;
        return doctor::doctor(&cluster, output).await;
    }
    if let Command::Migrate(migrate) = &flags.command {
        let cluster =
            cluster::Cluster::open(flags.kubeconfig.as_deref(), flags.context.as_deref(), None);
        return Box::pin(migrate.run(Box::pin(cluster))).await;
    }
    let is_in_cluster = flags.cluster
        || flags.kubeconfig.is_some()
        || flags.context.is_some()
        || flags.system_namespace.is_some();
    // A drill with a mistyped folder must not reach production.
    let is_critical = matches!(
        flags.command,
        Command::Backup { .. }
            | Command::Restore { .. }
            | Command::Recover { .. }
            | Command::Rollback(_)
            | Command::Apply(_)
    );
    let finder = Finder {
        is_local: is_critical && flags.data != std::path::Path::new(up::DEFAULT_DATA),
        address: flags.operator,
        data: (!is_in_cluster)
            .then(|| up::running_data_folder(&flags.data))
            .flatten()
            .unwrap_or(flags.data),
        is_in_cluster,
        kubeconfig: flags.kubeconfig,
        context: flags.context,
        namespace: flags.system_namespace,
    };
    if let Command::Console(console) = &flags.command {
        return Box::pin(console.run(&finder)).await;
    }
    let client = Client::find(&finder).await?;
    let text = match flags.command {
        Command::Status(output) => return status::status(&client, output).await,
        Command::Get(get) => return Box::pin(get.run(&client)).await,
        Command::Wait(wait) => return Box::pin(wait.run(&client)).await,
        Command::Diff(diff) => return Box::pin(diff.run(&client)).await,
        Command::Manifest(manifest) => return Box::pin(manifest.run(&client)).await,
        Command::Plan(plan) => return Box::pin(plan.run(&client)).await,
        Command::Rollback(rollback) => return Box::pin(rollback.run(&client)).await,
        Command::Apply(apply) => return Box::pin(apply.run(&client)).await,
        Command::Rollout { namespace, output } => {
            rollout::rollout(&client, namespace.as_deref(), output).await?
        }
        Command::Logs(logs) => return Box::pin(logs.run(&client)).await,
        Command::Describe(selection) => describe::describe(&client, &selection).await?,
        Command::Version { .. } => {
            let info: serde_json::Value = client.json("/api/v1/info").await?;
            format!("operator   {}\n", objects::text(&info["version"]))
        }
        Command::Explain(explain) => {
            let site = async |name: &str, port| up::browser_site(&client, name, port).await;
            Box::pin(explain.run(&client, site)).await?
        }
        Command::Revisions { last, output } => revisions::revisions(&client, last, output).await?,
        Command::Shards {
            shard: None,
            output,
        } => shards::shards(&client, output).await?,
        Command::Shards {
            shard: Some(shard),
            output,
        } => served::served(&client, shard, output).await?,
        Command::Placement { name, output } => {
            placement::placement(&client, name.as_deref(), output).await?
        }
        Command::Drain {
            shard, undo: true, ..
        } => moves::undo_drain(&client, shard).await?,
        Command::Drain { shard, timeout, .. } => moves::drain(&client, shard, timeout).await?,
        Command::Rebalance { dry_run } => moves::rebalance(&client, dry_run).await?,
        Command::Backup { file } => return Box::pin(backup::backup(&client, &file)).await,
        Command::Restore { file, .. } => Box::pin(backup::restore(&client, &file)).await?,
        Command::Recover { dry_run, timeout } => {
            Box::pin(recover::recover(&client, &finder, dry_run, timeout)).await?
        }
        Command::Usage(arguments) => usage::usage(&client, &arguments).await?,
        Command::Slo { name, output } => slo::slo(&client, name.as_deref(), output).await?,
        Command::Top { once, tenants } => top::top(&client, once, tenants).await?,
        Command::Up(_)
        | Command::Translate { .. }
        | Command::Check(_)
        | Command::Migrate(_)
        | Command::Doctor(_)
        | Command::Console(_)
        | Command::Completion { .. } => String::new(), // handled above
    };
    print(&text);
    Ok(())
}
