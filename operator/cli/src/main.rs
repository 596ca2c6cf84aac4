//! `shardway`: runs Shardway on this machine, inspects a running operator, and checks manifests without one.
//!
//! Under a name that contains `operator`, this program is the operator. The two share most of their code.

mod apply;
mod backup;
mod chart_flags;
mod check;
mod client;
mod cluster;
mod command;
mod compatibility;
mod completion;
mod consent;
mod console;
mod contexts;
mod describe;
mod diff;
mod doctor;
mod events;
mod explain;
mod foreign;
mod get;
mod habits;
mod health;
mod helm_values;
mod help;
mod input;
mod jsonpath;
mod links;
mod location;
mod logs;
mod loopback;
mod manifest;
mod migrate;
mod moves;
mod name;
mod namespace;
mod nginx;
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
mod survey;
mod switch;
mod table;
mod targets;
mod tenancy;
mod terminal;
mod top;
mod translate;
mod unverified_tls;
mod up;
mod usage;
mod version;
mod versions;
mod wait;
mod write;

use std::process::{ExitCode, Termination};

use clap::{CommandFactory, FromArgMatches, Parser};

use crate::client::{Client, Finder};
use crate::command::Command;
use crate::consent::Consent;
use crate::location::Location;
use crate::terminal::print;

/// Run Shardway on this machine, check manifests, and inspect a running Shardway: its objects, routes, revisions and shards.
#[derive(Debug, Parser)]
#[command(name = "shardway", version)]
struct Flags {
    #[command(flatten)]
    location: Location,

    /// Accepted by every command, as a habit from kubectl. For a writing command, it confirms that all tenants are meant
    #[arg(short = 'A', long, global = true, hide = true)]
    all_namespaces: bool,

    #[command(subcommand)]
    command: Command,

    /// The value of `-n`, if the command has that flag.
    #[arg(skip)]
    namespace: Option<String>,
}

fn main() -> ExitCode {
    if name::is_operator() {
        return operator::main().report();
    }
    command_line()
}

#[tokio::main(flavor = "current_thread")]
async fn command_line() -> ExitCode {
    // rustls cannot choose a provider itself, because the dependency graph has two.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let arguments = Vec::from_iter(std::env::args_os());
    if let [_, request, line] = &arguments[..]
        && request == completion::REQUEST
    {
        return Box::pin(completion::answer(
            Flags::command(),
            &line.to_string_lossy(),
        ))
        .await;
    }
    let flags = parse(arguments).unwrap_or_else(|error| error.exit());
    // As in `kubectl diff`, 1 means that there are differences.
    let failure = match flags.command {
        Command::Diff(_) | Command::Plan(_) => ExitCode::from(2),
        _ => ExitCode::FAILURE,
    };
    match Box::pin(run(flags)).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if error.is::<diff::Differs>() => ExitCode::FAILURE,
        Err(ref error) if let Some(verdict) = error.downcast_ref::<plan::Verdict>() => {
            verdict.exit_code()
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

fn parse(arguments: Vec<std::ffi::OsString>) -> Result<Flags, clap::Error> {
    let mut program = help::complete(Flags::command());
    let arguments = habits::with_namespace_after_command(&program, arguments);
    let matches = program.try_get_matches_from_mut(&arguments);
    let matches = matches.map_err(|error| habits::with_equivalent(&program, &arguments, error))?;
    Ok(Flags {
        namespace: namespace::named_in(&matches),
        ..Flags::from_arg_matches(&matches)?
    })
}

async fn run(flags: Flags) -> anyhow::Result<()> {
    let location = &flags.location;
    match &flags.command {
        Command::Up(up) => return Box::pin(up.run(&location.data)).await,
        Command::Translate {
            paths,
            folder,
            output,
        } => return translate::run(&[&paths[..], folder].concat(), *output),
        Command::Check(check) => return check.run(),
        Command::Explain(explain) => explain.refuse_field_path()?,
        Command::Plan(plan) if !plan.needs_operator() => return plan.run_offline(),
        Command::Restore {
            file,
            dry_run: true,
            output,
            ..
        } => {
            print(&backup::verify(file, *output)?);
            return Ok(());
        }
        Command::Completion { shell } => {
            print(&completion::script(*shell, Flags::command()));
            return Ok(());
        }
        _ => {}
    }
    if let Command::Doctor(output) = flags.command {
        let (context, namespace) = (
            location.context.as_deref(),
            location.system_namespace.as_deref(),
        );
        let cluster =
            cluster::Cluster::open(location.kubeconfig.as_deref(), context, namespace).await?;
        return doctor::doctor(&cluster, output).await;
    }
    let cluster = || {
        let (kubeconfig, context) = (location.kubeconfig.as_deref(), location.context.as_deref());
        Box::pin(cluster::Cluster::open(kubeconfig, context, None))
    };
    match &flags.command {
        Command::Migrate(migrate) => return Box::pin(migrate.run(cluster())).await,
        Command::Survey(survey) => return Box::pin(survey.run(cluster())).await,
        _ => {}
    }
    // A drill with a mistyped folder must not reach production.
    let forbids_cluster_fallback =
        flags.command.writing().is_some() || matches!(flags.command, Command::Backup { .. });
    let finder = flags.location.finder(forbids_cluster_fallback);
    if let Command::Console(console) = &flags.command {
        return Box::pin(console.run(&finder)).await;
    }
    if let Command::Version { client, output } = flags.command {
        return Box::pin(version::version((!client).then(|| find(&finder)), output)).await;
    }
    let client = find(&finder).await?;
    // Beside a writing command, `-A` is a confirmation, and does not override `-n`.
    let is_overridden = flags.all_namespaces && flags.command.writing().is_none();
    if let Some(name) = &flags.namespace
        && flags.command.needs_existing_namespace()
        && !is_overridden
    {
        let may_ask_operator = !matches!(flags.command, Command::Get(_));
        Box::pin(namespace::ensure_exists(&client, name, may_ask_operator)).await?;
    }
    match flags.command.writing() {
        Some(writing) => {
            let consent = Consent::announce(&client, &finder, writing, flags.all_namespaces).await;
            Box::pin(change(flags.command, &client, &finder, &consent)).await?;
            consent.record_success();
            Ok(())
        }
        None => Box::pin(inspect(flags.command, &client)).await,
    }
}

async fn find(finder: &Finder) -> anyhow::Result<Client> {
    Client::find(finder).await.inspect_err(|_| {
        if !up::stopped_runs().is_empty() {
            terminal::report(&terminal::line(
                "note:",
                "the `shardway up` of this directory has stopped",
            ));
        }
    })
}

/// Runs the commands of [`Command::writing`].
async fn change(
    command: Command,
    client: &Client,
    finder: &Finder,
    consent: &Consent,
) -> anyhow::Result<()> {
    let text = match command {
        Command::Rollback(rollback) => return Box::pin(rollback.run(client, consent)).await,
        Command::Apply(apply) => return Box::pin(apply.run(client, consent)).await,
        Command::Switch(switch) => return Box::pin(switch.run(client, consent)).await,
        Command::Drain {
            shard,
            undo: true,
            output,
            ..
        } => moves::undo_drain(client, consent, shard, output).await?,
        Command::Drain {
            shard,
            timeout,
            output,
            ..
        } => moves::drain(client, consent, shard, timeout, output).await?,
        Command::Rebalance {
            pool,
            dry_run,
            output,
            ..
        } => moves::rebalance(client, consent, pool.as_deref(), dry_run, output).await?,
        Command::Restore { file, output, .. } => {
            Box::pin(backup::restore(client, consent, &file, output)).await?
        }
        Command::Recover {
            dry_run,
            timeout,
            output,
            ..
        } => {
            Box::pin(recover::recover(
                client, finder, consent, dry_run, timeout, output,
            ))
            .await?
        }
        other => unreachable!("{other:?} does not write"),
    };
    print(&text);
    Ok(())
}

/// Runs the commands that only read from an operator.
async fn inspect(command: Command, client: &Client) -> anyhow::Result<()> {
    let legend = match &command {
        Command::Revisions { output, .. } if output.is_text() => help::REVISIONS_COLUMNS,
        Command::Slo { output, .. } if output.is_text() => help::SLO_COLUMNS,
        _ => "",
    };
    let text = match command {
        Command::Status { namespace, output } => {
            return Box::pin(status::status(client, namespace.name(), output)).await;
        }
        Command::Get(get) => return Box::pin(get.run(client)).await,
        Command::Wait(wait) => return Box::pin(wait.run(client)).await,
        Command::Diff(diff) => return Box::pin(diff.run(client)).await,
        Command::Manifest(manifest) => return Box::pin(manifest.run(client)).await,
        Command::Plan(plan) => return Box::pin(plan.run(client)).await,
        Command::Rollout { namespace, output } => {
            rollout::rollout(client, namespace.name(), output).await?
        }
        Command::Logs(logs) => return Box::pin(logs.run(client)).await,
        Command::Describe { selection, output } => {
            Box::pin(describe::describe(client, &selection, output)).await?
        }
        Command::Explain(explain) => {
            let site = async |name: &str, port| up::browser_site(client, name, port).await;
            Box::pin(explain.run(client, site)).await?
        }
        Command::Revisions {
            last,
            all,
            namespace,
            output,
        } => revisions::revisions(client, last, all, namespace.name(), output).await?,
        Command::Shards {
            shard: None,
            output,
        } => shards::shards(client, output).await?,
        Command::Shards {
            shard: Some(shard),
            output,
        } => served::served(client, shard, output).await?,
        Command::Placement {
            name,
            namespace,
            output,
        } => {
            let name = namespace.select(client, name).await?;
            placement::placement(client, name.as_deref(), output).await?
        }
        Command::Backup { file, output } => {
            return Box::pin(backup::backup(client, &file, output)).await;
        }
        Command::Usage(arguments) => usage::usage(client, arguments).await?,
        Command::Slo {
            name,
            namespace,
            output,
        } => {
            let name = namespace.select(client, name).await?;
            slo::slo(client, name.as_deref(), output).await?
        }
        Command::Top {
            once,
            tenants,
            namespace,
            output,
        } => {
            let tenant = namespace.tenant(client).await?;
            top::top(client, once, tenants, tenant.as_deref(), output).await?
        }
        other => unreachable!("{other:?} writes, or needs no operator"),
    };
    print(&text);
    terminal::legend(legend);
    Ok(())
}
