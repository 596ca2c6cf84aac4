//! The values of an argument: from the parser, the kubeconfig, the API server or the operator.

use std::path::PathBuf;

use api::Kind;
use api_admin::installation::Placement;
use clap::{Args, FromArgMatches};
use serde_json::Value;

use super::place::Place;
use crate::client::Client;
use crate::contexts;
use crate::location::Location;
use crate::placement::rows_of;
use crate::query::{Detail, Id, Query, Resource};
use crate::selection::Kinds;
use crate::store;

/// Those of `get`, whose parser does not list them.
const FORMATS: [&str; 7] = [
    "wide",
    "name",
    "yaml",
    "json",
    "graph",
    "jsonpath=",
    "custom-columns=",
];
const GOALS: [&str; 7] = [
    "create",
    "delete",
    "jsonpath=",
    "condition=Accepted",
    "condition=Programmed",
    "condition=Propagated",
    "condition=ResolvedRefs",
];

/// The values for a place. They need not begin with what is typed.
pub(super) async fn at(place: &Place<'_>) -> anyhow::Result<Vec<String>> {
    let Some(argument) = place.argument else {
        return Ok(Vec::new());
    };
    let listed = argument.get_possible_values();
    if !listed.is_empty() {
        return Ok(listed
            .iter()
            .map(|value| value.get_name().to_owned())
            .collect());
    }
    Ok(match argument.get_id().as_str() {
        "output" => FORMATS.map(str::to_owned).into(),
        "goals" => GOALS.map(str::to_owned).into(),
        "context" => contexts::all(location(place)?.kubeconfig.as_deref()),
        "namespace" | "namespaces" | "system_namespace" => {
            namespaces(&client(place).await?).await?
        }
        "words" => selection(place).await?,
        "object" if !place.typed.contains('/') => Vec::from_iter(
            Kinds::names(&place.typed)
                .into_iter()
                .map(|kind| kind + "/"),
        ),
        "object" => selection(place).await?,
        "gateway" => paths(place, Kind::Gateway).await?,
        "route" => paths(place, Kind::HttpRoute).await?,
        "tenant" => tenants(place).await?,
        "name" if place.flag("namespace").is_some() => {
            let ids = ids(place, vec![Kind::Gateway.into()]).await?;
            ids.into_iter().map(|id| id.name).collect()
        }
        "name" if place.typed.contains('/') => {
            [tenants(place).await?, paths(place, Kind::Gateway).await?].concat()
        }
        "name" => tenants(place).await?,
        "pool" => {
            let pools = crate::placement::read(&client(place).await?, None)
                .await?
                .pools;
            pools
                .into_iter()
                .map(|pool| pool.name)
                .filter(|name| !name.is_empty())
                .collect()
        }
        "shard" => shards(place).await?,
        "program" => [
            vec!["operator".to_owned()],
            shards(place).await.unwrap_or_default(),
        ]
        .concat(),
        _ => Vec::new(),
    })
}

/// The words of `get`: `KIND[,KIND]` and then `[NAMESPACE/]NAME`, or `KIND/NAME` for each object.
async fn selection(place: &Place<'_>) -> anyhow::Result<Vec<String>> {
    let typed = place.typed.as_str();
    let first = place
        .positionals
        .first()
        .filter(|first| !first.contains('/'));
    let (kinds, prefix) = match (first, typed.split_once('/')) {
        (Some(kinds), _) => (kinds.as_str(), String::new()),
        (None, Some((kind, _))) => (kind, format!("{kind}/")),
        (None, None) => {
            let (earlier, last) = typed.split_at(typed.rfind(',').map_or(0, |at| at + 1));
            let end = if place.positionals.is_empty() {
                ""
            } else {
                "/"
            };
            return Ok(Vec::from_iter(
                Kinds::names(last)
                    .iter()
                    .map(|kind| format!("{earlier}{kind}{end}")),
            ));
        }
    };
    let mut resources = Vec::new();
    for kind in kinds.split(',') {
        resources.extend(Kinds::named(kind)?.resources);
    }
    let has_namespace = typed[prefix.len()..].contains('/');
    let words = ids(place, resources)
        .await?
        .into_iter()
        .map(|id| match has_namespace {
            true => format!("{prefix}{}/{}", id.namespace, id.name),
            false => format!("{prefix}{}", id.name),
        });
    Ok(words
        .filter(|word| !place.positionals.contains(word))
        .collect())
}

/// `NAMESPACE/NAME` of each object.
async fn paths(place: &Place<'_>, kind: Kind) -> anyhow::Result<Vec<String>> {
    let ids = ids(place, vec![kind.into()]).await?;
    Ok(Vec::from_iter(
        ids.iter().map(|id| format!("{}/{}", id.namespace, id.name)),
    ))
}

async fn ids(place: &Place<'_>, resources: Vec<Resource>) -> anyhow::Result<Vec<Id>> {
    let namespace = place
        .flag("namespace")
        .filter(|_| place.flag("all_namespaces").is_none());
    let queries = resources
        .into_iter()
        .map(|resource| query(resource, namespace));
    store::ids(&client(place).await?, queries.collect()).await
}

async fn namespaces(client: &Client) -> anyhow::Result<Vec<String>> {
    let Some(cluster) = client.cluster() else {
        // A folder need not define its Namespaces.
        return client.json("/api/v1/namespaces").await;
    };
    let ids = store::ids(client, vec![query(Kind::Namespace.into(), None)]).await?;
    // A tenant may not list them.
    Ok(ids
        .into_iter()
        .map(|id| id.name)
        .chain([cluster.context_namespace().to_owned()])
        .collect())
}

/// With the prefix `tenant/` or `namespace/` only if the user has typed one.
async fn tenants(place: &Place<'_>) -> anyhow::Result<Vec<String>> {
    let placement: Placement = client(place)
        .await?
        .json(&rows_of("/api/v1/placement", None))
        .await?;
    let names = placement
        .tenants
        .iter()
        .map(|tenant| match tenant.id.split_once('/') {
            Some((_, name)) if !place.typed.contains('/') => name.to_owned(),
            _ => tenant.id.clone(),
        });
    Ok(names.collect())
}

async fn shards(place: &Place<'_>) -> anyhow::Result<Vec<String>> {
    let reports: Vec<Value> = client(place).await?.json("/api/v1/shards").await?;
    Ok(Vec::from_iter(
        reports
            .iter()
            .map(|report| format!("shard-{}", report["shard"])),
    ))
}

fn query(resource: Resource, namespace: Option<&str>) -> Query {
    Query {
        detail: Detail::Metadata,
        ..Query::new(resource, namespace).optional()
    }
}

async fn client(place: &Place<'_>) -> anyhow::Result<Client> {
    Box::pin(Client::find(&location(place)?.finder(false))).await
}

/// Parses the earlier flags that select the operator, so that the variables and defaults apply as in the command.
fn location(place: &Place<'_>) -> anyhow::Result<Location> {
    let parser = Location::augment_args(clap::Command::new("").no_binary_name(true));
    let mut words: Vec<PathBuf> = Vec::new();
    for (flag, value) in &place.flags {
        if parser
            .get_arguments()
            .any(|own| own.get_id() == flag.get_id())
        {
            words.push(format!("--{}", flag.get_long().unwrap_or_default()).into());
            words.extend(value.as_deref().map(with_home));
        }
    }
    Ok(Location::from_arg_matches(
        &parser.try_get_matches_from(words)?,
    )?)
}

/// The shell has not expanded the line.
fn with_home(word: &str) -> PathBuf {
    let rest = ["~/", "$HOME/"]
        .iter()
        .find_map(|home| word.strip_prefix(home));
    let path = rest.and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    path.unwrap_or_else(|| word.into())
}
