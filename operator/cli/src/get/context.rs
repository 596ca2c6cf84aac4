//! What a table says about an object, but its status does not contain.

use std::collections::{BTreeMap, BTreeSet};

use api::condition::types;
use api::{Kind, ObjectKey};
use operator_status::defect;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{Id, is_true, list, parent_key, text};

#[derive(Debug, Default)]
pub(crate) struct Context {
    /// The operator's problems, if an object has no status.
    problems: Vec<String>,
    /// Accepted routes by their parent, if an object has several listeners with routes.
    routes: BTreeMap<ObjectKey, usize>,
}

impl Context {
    /// Asks the operator only for what these objects need.
    pub(crate) async fn read(client: &Client, found: &[(Id, Value)]) -> anyhow::Result<Self> {
        let mut context = Self::default();
        if found.iter().any(|(_, object)| {
            object["status"].get("conditions").is_none()
                && object["status"].get("parents").is_none()
        }) {
            let problems: Vec<Value> = client.json("/api/v1/problems").await?;
            let errors = problems.iter().filter(|problem| problem["error"] == true);
            context.problems = errors.map(|problem| text(&problem["message"])).collect();
        }
        if found
            .iter()
            .any(|(_, object)| attached(object).filter(|count| *count > 0).count() > 1)
        {
            for route in client.json::<Vec<Value>>("/api/v1/statuses").await? {
                for parent in accepting_parents(&route) {
                    *context.routes.entry(parent).or_default() += 1;
                }
            }
        }
        Ok(context)
    }

    /// The first problem of an object. Kinds without a status, such as RouteFilter, are named in the problems of files and routes.
    pub(crate) fn problem(&self, object: &Value) -> Option<String> {
        defect(&object["status"]).or_else(|| {
            let name = format!("{}: ", key(object)?);
            let mut problems = self.problems.iter();
            problems.find_map(|problem| Some(problem.split_once(&name)?.1.to_owned()))
        })
    }

    /// The number of routes of a Gateway or ListenerSet. Its status counts a route once for each listener.
    pub(super) fn attached_routes(&self, object: &Value) -> usize {
        let counted = key(object).and_then(|key| self.routes.get(&key).copied());
        attached(object).chain(counted).max().unwrap_or_default()
    }
}

fn key(object: &Value) -> Option<ObjectKey> {
    let name = |field: &str| text(&object["metadata"][field]);
    Some(Kind::by_any_name(object["kind"].as_str()?)?.object(&name("namespace"), &name("name")))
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
