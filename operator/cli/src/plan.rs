//! `plan`: what manifests would do to requests, compared with a running installation or with other manifests.

mod folders;
mod running;
mod text;

use std::fmt;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::ensure;
use api::ObjectKey;
use api_admin::Scope;
use api_admin::plan::PlanProblem;

use crate::client::Client;
use crate::terminal::print;

#[derive(Debug, clap::Args)]
pub(crate) struct Plan {
    /// The new manifests; - reads standard input. Can be repeated
    #[arg(short, long, value_name = "FILE|FOLDER|-", required = true)]
    filename: Vec<PathBuf>,
    /// Compare with these manifests instead of a running installation. Can be repeated
    #[arg(long, value_name = "FILE|FOLDER|-")]
    from: Vec<PathBuf>,
    /// Also delete the routes, Ingresses, Gateways and policies that are served in the namespaces of the manifests, but are not in them
    #[arg(long, conflicts_with = "from")]
    prune: bool,
    /// Show only the routes and objects of this namespace. Can be repeated [default: all]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Vec<String>,
    /// Output format
    #[arg(short, long, value_enum, value_name = "FORMAT", default_value_t = Format::Text)]
    output: Format,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Format {
    Text,
    Json,
    Yaml,
    /// For a comment on a pull request
    Markdown,
}

/// Ends the program with its own code, and without a message.
#[derive(Debug)]
pub(crate) enum Protection {
    Lost,
    NotKnown,
}

impl Plan {
    pub(crate) fn needs_operator(&self) -> bool {
        self.from.is_empty()
    }

    pub(crate) fn run_offline(&self) -> anyhow::Result<()> {
        self.print(&folders::compare(
            &self.from,
            &self.filename,
            &self.scope(),
        )?)
    }

    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<()> {
        self.print(&running::compare(client, &self.filename, self.prune, &self.scope()).await?)
    }

    fn scope(&self) -> Scope {
        match self.namespace.is_empty() {
            true => Scope::All,
            false => Scope::Namespaces(self.namespace.iter().cloned().collect()),
        }
    }

    fn print(&self, plan: &api_admin::plan::Plan) -> anyhow::Result<()> {
        print(&match self.output {
            Format::Text => text::render(plan, text::Style::Plain),
            Format::Markdown => text::render(plan, text::Style::Markdown),
            Format::Json => serde_json::to_string_pretty(plan)? + "\n",
            Format::Yaml => crate::output::yaml(&serde_json::to_value(plan)?)?,
        });
        ensure!(
            plan.errors.is_empty(),
            "the operator would reject objects: {}",
            plan.errors.len()
        );
        ensure!(!plan.loses_protection(), Protection::Lost);
        ensure!(!plan.may_lose_protection(), Protection::NotKnown);
        Ok(())
    }
}

/// The plan for manifests with errors. It has only those, because the other objects alone would show a wrong change.
fn refused(problems: &[operator_objects::Problem]) -> Option<api_admin::plan::Plan> {
    let errors = problems.iter().filter(|problem| problem.is_error);
    let errors = Vec::from_iter(errors.map(|error| {
        PlanProblem {
            object: (&error
                .object
                .clone()
                .unwrap_or_else(|| ObjectKey::new("", "File", "", "")))
                .into(),
            field: String::new(),
            message: operator_objects::Problem {
                object: None,
                ..error.clone()
            }
            .to_string(),
        }
    }));
    (!errors.is_empty()).then(|| api_admin::plan::Plan {
        errors,
        ..Default::default()
    })
}

impl Protection {
    /// 2 is the code of an error.
    pub(crate) fn exit_code(&self) -> ExitCode {
        match self {
            Self::Lost => ExitCode::FAILURE,
            Self::NotKnown => ExitCode::from(3),
        }
    }
}

impl fmt::Display for Protection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Lost => "requests would lose a restriction",
            Self::NotKnown => "requests may lose a restriction",
        })
    }
}

impl std::error::Error for Protection {}
