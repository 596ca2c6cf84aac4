//! What a table says about an object, but the object does not contain.

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api::condition::types;
use api_admin::Finding;
use api_admin::version::VersionRecord;
use operator_status::defect;
use operator_status::verdict::own_conditions;
use serde_json::Value;

use crate::client::{Client, selecting};
use crate::objects::{is_true, list, parent_key, text};
use crate::query::{Id, Objects, Resource};
use crate::services::Endpoints;
use crate::store::Store;
use crate::targets;
use crate::terminal::{line, report};
use crate::versions::{self, Records};

#[derive(Debug, Default)]
pub(crate) struct Context {
    /// The operator's problems, if an object has no status.
    problems: Vec<String>,
    /// Of policies without a status.
    missing_targets: BTreeMap<Id, String>,
    /// Accepted routes by their parent, if an object has several listeners with routes.
    routes: BTreeMap<ObjectKey, usize>,
    pub(crate) endpoints: Endpoints,
    /// Of the objects whose statuses do not show that their newest version is served.
    versions: Records,
    /// The worst problem of the traffic or the shards of each object that has one.
    findings: BTreeMap<ObjectKey, Finding>,
}

impl Context {
    /// Asks only for what these objects need.
    pub(crate) async fn read(store: &Store<'_>, objects: &Objects) -> anyhow::Result<Self> {
        let (problems, missing_targets, endpoints) = tokio::join!(
            problems(store.client, objects),
            targets::missing(store, objects),
            Endpoints::read(store, objects)
        );
        let endpoints = endpoints?;
        for refusal in &endpoints.refusals {
            report(&line("note:", refusal));
        }
        Ok(Self {
            problems: or_note(problems, "some problems"),
            missing_targets: missing_targets?,
            routes: BTreeMap::new(),
            endpoints,
            versions: Records::new(),
            findings: BTreeMap::new(),
        })
    }

    /// Prepares [`Context::attached_routes`].
    pub(super) async fn count_routes(&mut self, client: &Client, objects: &Objects) {
        let is_ambiguous = |object: &Value| attached(object).filter(|count| *count > 0).count() > 1;
        let parents = Vec::from_iter(
            objects
                .iter()
                .filter_map(|(id, of)| is_ambiguous(of).then_some(id)),
        );
        if !parents.is_empty() {
            self.routes = or_note(routes(client, parents).await, "some attached routes");
        }
    }

    /// Prepares [`Context::earlier_version`]. Without access to the operator, the conditions remain.
    pub(super) async fn read_versions(&mut self, client: &Client, objects: &Objects) {
        let may_be_earlier = |(id, object): &(&Id, &Value)| {
            let mut conditions = own_conditions(&object["status"]);
            self.problem(id, object).is_some()
                || conditions.any(|one| one["type"] == types::PROPAGATED && one["status"] != "True")
                || id.is(api::Kind::RouteFilter)
        };
        let keys = objects
            .iter()
            .filter(may_be_earlier)
            .map(|(id, _)| id.key());
        self.versions = versions::read(client, keys.collect())
            .await
            .unwrap_or_default();
    }

    /// Prepares [`Context::finding`].
    pub(super) async fn read_findings(&mut self, client: &Client, objects: &Objects) {
        let keys: Vec<_> = objects.keys().map(Id::key).collect();
        self.findings = crate::health::worst_findings(client, &keys).await;
    }

    /// Why the clients of an object fail.
    pub(super) fn finding(&self, id: &Id) -> Option<String> {
        Some(self.findings.get(&id.key())?.cause.clone())
    }

    /// The record of an object that is served in an earlier version.
    pub(super) fn earlier_version(&self, id: &Id) -> Option<&VersionRecord> {
        let record = self.versions.get(&id.key());
        record.filter(|record| !record.causes.is_empty())
    }

    /// The first problem of an object. Kinds without a status, such as RouteFilter, are named in the problems of files and routes.
    pub(crate) fn problem(&self, id: &Id, object: &Value) -> Option<String> {
        let own = defect(&object["status"]).or_else(|| {
            let name = format!("{id}: ");
            let mut problems = self.problems.iter();
            problems.find_map(|problem| Some(problem.split_once(&name)?.1.to_owned()))
        });
        own.or_else(|| self.missing_targets.get(id).cloned())
    }

    /// The number of routes of a Gateway or ListenerSet. Its status counts a route once for each listener.
    pub(super) fn attached_routes(&self, id: &Id, object: &Value) -> usize {
        let counted = self.routes.get(&id.key()).copied();
        attached(object).chain(counted).max().unwrap_or_default()
    }
}

/// A user who can read objects may not be able to reach the operator.
fn or_note<T: Default>(answer: anyhow::Result<T>, missing: &str) -> T {
    answer.unwrap_or_else(|error| {
        report(&line(
            "note:",
            &format!("{missing} may be missing: {error:#}"),
        ));
        T::default()
    })
}

async fn problems(client: &Client, objects: &Objects) -> anyhow::Result<Vec<String>> {
    let has_status = |object: &Value| {
        let mut parts = ["conditions", "parents", "ancestors"].iter();
        parts.any(|part| object["status"].get(part).is_some())
    };
    if objects
        .iter()
        .all(|(id, object)| id.resource == Resource::Event || has_status(object))
    {
        return Ok(Vec::new());
    }
    let problems: Vec<Value> = client.json("/api/v1/problems").await?;
    let errors = problems.iter().filter(|problem| problem["error"] == true);
    Ok(errors.map(|problem| text(&problem["message"])).collect())
}

async fn routes(client: &Client, parents: Vec<&Id>) -> anyhow::Result<BTreeMap<ObjectKey, usize>> {
    let path = selecting("/api/v1/attached", parents);
    if let Some(counts) = client.json_if_any::<Vec<Value>>(&path).await? {
        let count = |item: &Value| {
            Some((
                Id::of_key(&item["object"])?.key(),
                item["routes"].as_u64()? as usize,
            ))
        };
        return Ok(counts.iter().filter_map(count).collect());
    }
    // The operator is older.
    let mut counts = BTreeMap::new();
    for route in client.json::<Vec<Value>>("/api/v1/statuses").await? {
        for parent in accepting_parents(&route) {
            *counts.entry(parent).or_default() += 1;
        }
    }
    Ok(counts)
}

fn attached(object: &Value) -> impl Iterator<Item = usize> {
    let listeners = list(&object["status"]["listeners"]);
    listeners.filter_map(|listener| usize::try_from(listener["attachedRoutes"].as_u64()?).ok())
}

fn accepting_parents(route: &Value) -> BTreeSet<ObjectKey> {
    let is_accepted = |parent: &&Value| is_true(parent, types::ACCEPTED);
    let parents = list(&route["status"]["parents"]).filter(is_accepted);
    let keys =
        parents.filter_map(|parent| parent_key(&parent["parentRef"], route["namespace"].as_str()?));
    keys.collect()
}
