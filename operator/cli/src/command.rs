//! The commands and their arguments.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Subcommand;

use crate::consent::{Writing, Yes};
use crate::namespace::Namespace;
use crate::translate::Output;
use crate::{
    apply, check, console, diff, explain, get, logs, manifest, migrate, moves, output, plan,
    rollback, selection, survey, switch, up, usage, wait,
};

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run Shardway on this machine with a folder of manifests
    Up(up::Up),
    /// Serve the web console: with your kubeconfig, for a running `up`, or for several users with a login
    Console(Box<console::Console>),
    /// Show the health of the operator and its shards, and problems in manifests. Exits with 1 if there is a problem
    Status {
        #[command(flatten)]
        namespace: Namespace,
        #[command(flatten)]
        output: output::Output,
    },
    /// Check a cluster before or after the installation, and name each fix. Exits with 1 if there is an error
    Doctor(output::Output),
    /// Show objects with their status
    Get(get::Get),
    /// Show the problems, conditions, routes, backends, policies, Events and spec of objects
    Describe {
        #[command(flatten)]
        selection: selection::Selection,
        #[command(flatten)]
        output: output::Output,
    },
    /// Wait until the current version of objects has a condition, or until they are created or deleted
    Wait(wait::Wait),
    /// Show the logs of the operator and its shards, or the requests of one tenant, namespace or route
    Logs(logs::Logs),
    /// Find configuration errors in manifests, without an operator. Exits with 1 if there is an error
    Check(check::Check),
    /// Examine the installations of ingress-nginx, and print the Helm values that replace them. Exits with 1 if there is a problem
    Survey(survey::Survey),
    /// Convert Ingresses with the annotations of ingress-nginx, or policies of Envoy Gateway. Exits with 1 if a setting is lost
    Migrate(Box<migrate::Migrate>),
    /// Let external-dns send hosts of Ingresses to Shardway, or back to their old controller
    Switch(switch::Switch),
    /// Print a script that completes commands and flags; in bash, zsh and fish also kinds, names and namespaces
    Completion { shell: clap_complete::Shell },
    /// Show the versions of this program and of the operator
    Version {
        /// Do not ask the operator
        #[arg(long)]
        client: bool,
        #[command(flatten)]
        output: output::Output,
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
    /// Show the history of changes, newest last
    Revisions {
        /// Number of revisions
        #[arg(long, value_name = "N", default_value_t = 20)]
        last: usize,
        /// Also list the revisions that change only endpoints, shares of rate limits, or shard assignments
        #[arg(long)]
        all: bool,
        #[command(flatten)]
        namespace: Namespace,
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
        #[command(flatten)]
        namespace: Namespace,
        #[command(flatten)]
        output: output::Output,
    },
    /// Validate all manifests, apply them, and wait until they are served
    Apply(apply::Apply),
    /// Show the shards of all pools (the data plane), or the Gateways that one of them serves
    Shards {
        /// Ask this shard itself: 2, shard-2, or the name of its pod
        #[arg(value_parser = moves::shard_number)]
        shard: Option<u32>,
        #[command(flatten)]
        output: output::Output,
    },
    /// Show the shards and the blast radius of each tenant, or the shards of some Gateways
    Placement {
        /// A tenant (NAME, tenant/NAME or namespace/NAME) or a Gateway (NAMESPACE/NAME; with -n, NAME)
        #[arg(value_name = "TENANT|GATEWAY")]
        name: Option<String>,
        #[command(flatten)]
        namespace: Namespace,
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
        #[command(flatten)]
        output: output::Output,
        #[command(flatten)]
        yes: Yes,
    },
    /// Distribute the tenants evenly over the shards of each pool, by their load
    Rebalance {
        /// Only this ShardPool [default: all]
        #[arg(long, value_name = "NAME")]
        pool: Option<String>,
        /// Only show the moves
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        output: output::Output,
        #[command(flatten)]
        yes: Yes,
    },
    /// Save the list of revisions, the error budgets and the last valid version of each object. A backup contains no private key
    Backup {
        /// The file to write; - is standard output
        file: PathBuf,
        #[command(flatten)]
        output: output::Output,
    },
    /// Add the content of a backup to the running operator. Valid objects and current addresses take precedence
    Restore {
        /// The backup; - is standard input
        file: PathBuf,
        /// Only check that the file is intact; needs no operator
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        output: output::Output,
        #[command(flatten)]
        yes: Yes,
    },
    /// Continue with the remaining replicas of the operator when most of them cannot come back
    Recover {
        /// Only show the replica that would continue
        #[arg(long)]
        dry_run: bool,
        /// Timeout, for example 30s or 2m
        #[arg(long, value_name = "DURATION", default_value = "3m", value_parser = wait::duration)]
        timeout: Duration,
        #[command(flatten)]
        output: output::Output,
        #[command(flatten)]
        yes: Yes,
    },
    /// Show the SLOs and error budgets of the last 30 days for each tenant, or for some Gateways; the worst first
    Slo {
        /// A tenant (NAME, tenant/NAME or namespace/NAME) or a Gateway (NAMESPACE/NAME; with -n, NAME)
        #[arg(value_name = "TENANT|GATEWAY")]
        name: Option<String>,
        #[command(flatten)]
        namespace: Namespace,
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
        #[command(flatten)]
        namespace: Namespace,
        #[command(flatten)]
        output: output::Output,
    },
}

impl Command {
    /// Whether `-n` must name a namespace that exists. Manifests can bring a new one, and `wait` and
    /// `get --watch` can begin before it is created or after it is deleted.
    pub(crate) fn needs_existing_namespace(&self) -> bool {
        match self {
            Self::Apply(_) | Self::Plan(_) | Self::Migrate(_) | Self::Wait(_) => false,
            Self::Get(get) => !get.watch,
            _ => true,
        }
    }

    /// `None` for a command that changes nothing in an installation, whatever its flags are.
    pub(crate) fn writing(&self) -> Option<Writing> {
        let is_input = |path: &PathBuf| path == Path::new("-");
        let (yes, reads_input) = match self {
            Self::Apply(apply) => (apply.yes, apply.filename.iter().any(is_input)),
            Self::Restore { file, yes, .. } => (*yes, is_input(file)),
            Self::Rollback(rollback) => (rollback.yes, false),
            Self::Switch(switch) => (switch.yes, false),
            Self::Drain { yes, .. } | Self::Rebalance { yes, .. } | Self::Recover { yes, .. } => {
                (*yes, false)
            }
            _ => return None,
        };
        Some(Writing { yes, reads_input })
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use crate::Flags;

    #[test]
    fn each_command_with_a_result_prints_json() {
        let program = Flags::command();
        let has_json = |command: &clap::Command| {
            let mut flags = command.get_arguments();
            let output = flags.find(|flag| flag.get_short() == Some('o'));
            output.is_some_and(|flag| {
                let alone = clap::Command::new("test").arg(flag.clone());
                alone
                    .try_get_matches_from(["test", "--output", "json"])
                    .is_ok()
            })
        };
        let without = program
            .get_subcommands()
            .filter(|command| !has_json(command));
        let names: Vec<&str> = without.map(clap::Command::get_name).collect();
        // Two servers, and a script for a shell.
        assert_eq!(names, ["up", "console", "completion"]);
    }

    #[test]
    fn the_check_of_namespaces_finds_the_flag_of_each_command() {
        let mut count = 0;
        for command in Flags::command().get_subcommands() {
            let mut flags = command.get_arguments();
            let Some(flag) = flags.find(|flag| flag.get_short() == Some('n')) else {
                continue;
            };
            let name = command.get_name();
            let alone = clap::Command::new("test").arg(flag.clone());
            let program = clap::Command::new("shardway").subcommand(alone);
            let matches = program.get_matches_from(["shardway", "test", "-n", "shop"]);
            let found = crate::namespace::named_in(&matches);
            assert_eq!(found.as_deref(), Some("shop"), "{name}");
            count += 1;
        }
        assert!(count > 10, "{count}");
    }
}
