//! `survey`: from the installations of ingress-nginx to the values of Shardway's chart.
//!
//! ```text
//!   cluster or files --> controllers --classes--> one entry each: flags, address, hosts --> values
//!                                                                  \--> decisions
//! ```
//!
//! **Invariants**
//! - No Ingress gets an address with other clients than its controller has, unless a decision says so.
//! - A flag, a mounted file or a setting of a Service that the survey does not know is a decision.
//! - Missing input is an error, and then no values are printed.

mod address;
mod classes;
mod deployed;
mod flags;
mod hosts;
mod input;
mod removal;
mod secrets;
mod snippets;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use anyhow::{Context, ensure};
use api::Kind;
use operator_ingress::prune;
use operator_objects::Document;
use serde::Serialize;
use serde_json::{Value, json};

use self::classes::Class;
use self::hosts::Needs;
use self::input::Input;
use self::secrets::SharedSecrets;
use crate::cluster::Cluster;
use crate::foreign::warnings_for_conversion;
use crate::input::Repository;
use crate::nginx::Controller;
use crate::output::{Output, yaml};
use crate::terminal::{line, print, report};

#[derive(Debug, clap::Args)]
pub(crate) struct Survey {
    /// The manifests or Helm values of ingress-nginx, and the Ingresses; - reads standard input. Default: the cluster
    #[arg(value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// Manifests, as with kubectl -f
    #[arg(short, long, value_name = "FILE|FOLDER|-")]
    filename: Vec<PathBuf>,
    #[command(flatten)]
    rendering: crate::input::Rendering,
    #[command(flatten)]
    output: Output,
}

/// What the values cannot express.
#[derive(Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Decision {
    /// Whether requests would fail, or would lose a restriction.
    is_problem: bool,
    message: String,
}

#[derive(Default)]
struct Decisions(Vec<Decision>);

impl Survey {
    /// `cluster` is awaited only without files.
    pub(crate) async fn run(
        &self,
        cluster: impl Future<Output = anyhow::Result<Cluster>>,
    ) -> anyhow::Result<()> {
        let paths = [&self.paths[..], &self.filename].concat();
        let mut decisions = Decisions::default();
        let input = if paths.is_empty() {
            Box::pin(Input::from_cluster(&cluster.await?, &mut decisions)).await?
        } else {
            Input::from_files(&Repository::from(&self.rendering), &paths, &mut decisions)?
        };
        let (mut values, found) = examine(&input, &mut decisions)?;
        input.stand_ins.restore_all(&mut values);
        if let Some(name) = crate::input::variables::names(&values).first() {
            decisions.ask(format!(
                "the values have variables such as ${{{name}}}; replace them, unless your deployer does"
            ));
        }
        let mut decisions = decisions.0;
        for decision in &mut decisions {
            input.stand_ins.restore(&mut decision.message);
        }
        decisions.sort_by_key(|decision| !decision.is_problem);
        decisions.dedup();
        let text = yaml(&values)?;
        let view = json!({"values": values, "controllers": found, "decisions": decisions});
        print(&self.output.render(&view, || text)?);
        let lines = found.iter().map(|text| line("found:", text));
        report(
            &lines
                .chain(decisions.iter().map(Decision::line))
                .collect::<String>(),
        );
        let problems = decisions
            .iter()
            .filter(|decision| decision.is_problem)
            .count();
        ensure!(
            problems == 0,
            "problems to solve before the move: {problems}"
        );
        Ok(())
    }
}

/// Returns the values, and a line for each controller.
fn examine(input: &Input, decisions: &mut Decisions) -> anyhow::Result<(Value, Vec<String>)> {
    let controllers = Controller::all_in(&input.documents);
    ensure!(
        !controllers.is_empty(),
        "the input has no Deployment, DaemonSet or Helm values of ingress-nginx; add them, follow Flux or Argo CD with --render, or survey the cluster. A file of values may need nginx in its name"
    );
    let (mut entries, mut found, mut needs) = (Vec::new(), Vec::new(), Needs::default());
    let mut secrets = SharedSecrets::default();
    let classes = classes::assign(&controllers, input, decisions);
    for class in &classes {
        let controller = class.controller;
        for name in [
            "configmap",
            "default-ssl-certificate",
            "ingress-class",
            "controller-class",
        ] {
            ensure!(
                !controller
                    .flag(name)
                    .is_some_and(|value| value.contains("$(")),
                "{}: --{name} has a variable whose value is not known; write the value",
                controller.workload.key()
            );
        }
        let config_map = config_map(controller, input)?;
        flags::examine(class, decisions);
        let service = address::service(class, input, decisions)?;
        let proxy_protocol = needs.add(class, config_map, &input.documents, decisions);
        secrets.add(class, config_map, decisions);
        snippets::examine(class, config_map, decisions);
        removal::examine(class, config_map, &input.documents, decisions);
        let map = config_map.map(|map| format!("{}/{}", map.namespace, map.name));
        entries.push(json!({
            "name": class.name,
            "aliases": class.aliases,
            "withoutClass": class.takes_classless.then_some(true),
            "configMap": map.as_deref().unwrap_or("none"),
            "defaultCertificate": controller.flag("default-ssl-certificate"),
            "ignorePassthrough": !controller.is_on("enable-ssl-passthrough"),
            "service": service,
            "proxyProtocol": proxy_protocol,
        }));
        found.push(format!(
            "{} serves the class {}; its Ingresses: {}",
            controller.workload.key(),
            class.name,
            class.ingresses.len()
        ));
    }
    for warning in foreign_warnings(&classes, &input.documents) {
        decisions.problem(warning);
    }
    let mut values = json!({
        "sharedAddress": {"sharded": true},
        "operator": {"externalNames": needs.has_external_names.then_some(true)},
        "ingress": {
            // Both are what ingress-nginx does.
            "exact": true,
            "sharedHosts": true,
            "authorizers": needs.authorizers,
            "passwordSecrets": secrets.passwords,
            "clientAuthorities": secrets.client_authorities,
            "classes": entries,
        },
    });
    prune(&mut values);
    Ok((values, found))
}

fn config_map<'a>(
    controller: &Controller<'_>,
    input: &'a Input,
) -> anyhow::Result<Option<&'a Document>> {
    let Some(text) = controller.flag("configmap") else {
        return Ok(None);
    };
    let workload = controller.workload.key();
    let key = controller
        .config_map()
        .with_context(|| format!("{workload}: --configmap={text} is not NAMESPACE/NAME"))?;
    input.ensure_readable(&key)?;
    let found = input.documents.iter().find(|map| map.key() == key);
    // In a cluster, the controller has used its defaults.
    ensure!(
        found.is_some() || input.is_complete,
        "{workload} uses {key}, which can contain restrictions; add it to the input, or survey the cluster"
    );
    Ok(found)
}

/// Network policies, and the objects of other projects that concern the adopted Ingresses.
fn foreign_warnings(classes: &[Class<'_>], documents: &[Document]) -> Vec<String> {
    let others = documents
        .iter()
        .filter(|other| !operator_ingress::is_ingress(other));
    let adopted = classes
        .iter()
        .flat_map(|class| class.ingresses.iter().copied());
    warnings_for_conversion(others.chain(adopted).cloned().collect(), |kind| {
        kind == Kind::Ingress
    })
}

impl Decision {
    fn line(&self) -> String {
        line(
            if self.is_problem {
                "problem:"
            } else {
                "decide:"
            },
            &self.message,
        )
    }
}

impl Decisions {
    fn add(&mut self, is_problem: bool, message: String) {
        self.0.push(Decision {
            is_problem,
            message,
        });
    }

    fn ask(&mut self, message: String) {
        self.add(false, message);
    }

    fn problem(&mut self, message: String) {
        self.add(true, message);
    }
}
