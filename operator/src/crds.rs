//! `operator crds apply` and `operator crds delete`. Hooks of the chart run them, because Helm only creates the CRDs of a chart.
//!
//! See `operator/design/0015-crds-in-the-chart.md`.

use std::time::Duration;

use anyhow::Context;
use clap::Parser;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, Patch, PatchParams};
use kube::runtime::wait::{await_condition, conditions};
use kube::{Api, ResourceExt};
use tokio::time::timeout;

/// Time for one CRD: a write, a list and a watch. The Job of the hook repeats a failed run.
const TIMEOUT: Duration = operator_kubernetes::REQUEST_TIMEOUT.saturating_mul(3);

/// Changes the CRDs of the group shardway.dev in the cluster.
#[derive(Debug, Clone, Copy, Parser)]
#[command(bin_name = "operator crds")]
enum Command {
    /// Creates or updates the CRDs to those of this version.
    Apply,
    /// Deletes the CRDs, and with them all ShardPools, Tenants, RouteFilters and policies of Shardway.
    Delete,
}

pub(crate) fn main() -> anyhow::Result<()> {
    // The word `crds` takes the place of the name of the program.
    let command = Command::parse_from(std::env::args_os().skip(1));
    let runtime = api_progress::runtime(None).context("start the runtime")?;
    runtime.block_on(run(command))
}

#[allow(clippy::print_stdout)] // the output of the command
async fn run(command: Command) -> anyhow::Result<()> {
    let api = Api::all(operator_kubernetes::client().await?);
    for crd in api_pool::crds() {
        let name = crd.name_any();
        let (result, verb, done) = match command {
            Command::Apply => (
                timeout(TIMEOUT, apply(&api, &crd)).await,
                "apply",
                "applied",
            ),
            Command::Delete => (
                timeout(TIMEOUT, delete(&api, &name)).await,
                "delete",
                "deleted",
            ),
        };
        let result = result.context("wait for the API server").flatten();
        result.with_context(|| format!("{verb} CustomResourceDefinition {name}"))?;
        println!("CustomResourceDefinition {name} {done}");
    }
    Ok(())
}

async fn apply(
    api: &Api<CustomResourceDefinition>,
    crd: &CustomResourceDefinition,
) -> anyhow::Result<()> {
    let name = crd.name_any();
    // Helm 4 applies the CRDs at each installation, and would conflict with any other manager.
    let params = PatchParams::apply("helm").force();
    api.patch(&name, &params, &Patch::Apply(crd)).await?;
    await_condition(api.clone(), &name, conditions::is_crd_established()).await?;
    Ok(())
}

async fn delete(api: &Api<CustomResourceDefinition>, name: &str) -> anyhow::Result<()> {
    match api.delete(name, &DeleteParams::default()).await {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        result => Ok(result.map(drop)?),
    }
}
