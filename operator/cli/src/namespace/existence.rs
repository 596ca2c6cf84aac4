//! Refuses a namespace that does not exist. An empty result for a mistyped name would look healthy.

use anyhow::bail;
use api::Kind;
use api_admin::installation::Usage;
use clap::ArgMatches;
use clap::parser::ValueSource;
use serde_json::Value;

use crate::client::{Client, with_query};
use crate::objects::list;
use crate::query::{Detail, Id, Query};
use crate::store::{self, Store};

/// The value of `-n`, of any command. So a new command with the flag gets the check too.
pub(crate) fn named_in(program: &ArgMatches) -> Option<String> {
    let (_, command) = program.subcommand()?;
    let name = command.try_get_one::<String>("namespace").ok()??;
    let is_typed = command.value_source("namespace") == Some(ValueSource::CommandLine);
    (is_typed && !name.is_empty()).then(|| name.clone())
}

/// Fails only if the namespace is known to be missing: the command itself reports other errors, and
/// must work during an outage. `may_ask_operator` is false if the API server is enough for it.
pub(crate) async fn ensure_exists(
    client: &Client,
    name: &str,
    may_ask_operator: bool,
) -> anyhow::Result<()> {
    // A folder has this one without a manifest, as a cluster does.
    if name == "default" {
        return Ok(());
    }
    if let Err(fix) = super::parse(name) {
        bail!("{name:?} is not the name of a namespace; {fix}");
    }
    let mut exists = in_api_server(client, name).await;
    if exists.is_none() && (may_ask_operator || client.cluster().is_none()) {
        exists = client
            .json(&format!("/api/v1/namespaces/{name}"))
            .await
            .ok();
    }
    if exists == Some(false) && !is_in_files(client, name).await && !has_past(client, name).await {
        bail!("the namespace {name} does not exist; check the name, or omit -n");
    }
    Ok(())
}

/// `None` without a cluster, and for a user who must not read Namespaces.
async fn in_api_server(client: &Client, name: &str) -> Option<bool> {
    client.cluster()?;
    let query = Query {
        detail: Detail::Metadata,
        ..Query::one(&Id::new(Kind::Namespace.into(), "", name))
    };
    let found = Box::pin(Store::new(client).find(vec![query])).await.ok()?;
    Some(!found.objects.is_empty())
}

/// The operator does not know the files that it has not read yet, nor the objects of other projects.
async fn is_in_files(client: &Client, name: &str) -> bool {
    let documents = store::documents(client).await.unwrap_or_default();
    let manifest = Kind::Namespace.object("", name);
    documents
        .iter()
        .any(|document| document.namespace == name || document.key() == manifest)
}

/// Users ask for the changes and the usage of a namespace also after its deletion.
async fn has_past(client: &Client, name: &str) -> bool {
    let revisions: Value = client.json("/api/v1/revisions").await.unwrap_or_default();
    let mut changed = list(&revisions)
        .flat_map(|record| list(&record["objects"]).chain(list(&record["gateways"])));
    if changed.any(|object| object["namespace"] == name) {
        return true;
    }
    let tenant = format!("namespace/{name}");
    let path = with_query("/api/v1/usage?from=1970-01-01", [("of", tenant.as_str())]);
    let usage = client.json::<Option<Usage>>(&path).await;
    usage
        .ok()
        .flatten()
        .is_some_and(|usage| !usage.rows.is_empty())
}
