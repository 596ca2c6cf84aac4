//! Collects everything that `shardway status` and `shardway up` report as a problem or a note.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::ObjectKey;
use api::condition::types;
use serde::Serialize;

use super::AdminApi;
use crate::handover;

/// Age of the state from which a replica counts as cut off.
const BEHIND_AFTER: Duration = Duration::from_secs(10);
/// Largest number of problems of objects that are listed.
const DEFECTS_MAX: usize = 100;

#[derive(Debug, Serialize)]
pub(super) struct Problem {
    message: String,
    /// False for a note.
    error: bool,
}

impl AdminApi {
    /// Problems of the installation first, then those of manifests and objects. Cost: O(size of the statuses).
    pub(super) fn problems(&self) -> Vec<Problem> {
        let error = |message| Problem {
            message,
            error: true,
        };
        let installation = self
            .replica_problems()
            .into_iter()
            .chain(self.shard_problems());
        let mut problems: Vec<Problem> = installation.map(error).collect();

        let overview = self.overview.read();
        problems.extend(overview.problems.iter().map(|problem| Problem {
            message: problem.to_string(),
            error: problem.is_error,
        }));
        let errors = overview.problems.iter().filter(|problem| problem.is_error);
        let reported: BTreeSet<&ObjectKey> = errors
            .filter_map(|problem| problem.object.as_ref())
            .collect();
        let statuses = self.statuses.read();
        let defects = statuses.failing().flat_map(|(object, defects)| {
            // The problem of the manifest says why the object is rejected.
            let is_reported = reported.contains(object);
            let defects = defects
                .iter()
                .filter(move |defect| !is_reported || defect.condition != types::ACCEPTED);
            defects.map(move |defect| (object, defect.message.clone()))
        });
        problems.extend(some_of_each_namespace(defects).into_iter().map(error));
        problems.extend(overview.namespaces_at_endpoints_limit.iter().map(|namespace| Problem {
            message: format!("namespace {namespace}: its backends have too many endpoints, so some get no requests"),
            error: false,
        }));
        let omitted = overview.omitted_specs;
        problems.extend((omitted > 0).then(|| Problem {
            message: format!("the last valid versions of {omitted} objects are not stored, because those of their namespace exceed 16 MiB"),
            error: false,
        }));
        problems
    }

    /// Why changes do not reach the shards, or will not after one more failure.
    fn replica_problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if self.node.leadership().borrow().leader.is_none() {
            problems.push(
                "the operator has no leader, so changes wait; check its pods and its store. If most members of a Raft group cannot come back, run `shardway recover`"
                    .to_owned(),
            );
        } else if self.node.state_age().is_some_and(|age| age > BEHIND_AFTER) {
            problems.push("this replica has not received changes for more than 10 s; check its volume and its network".to_owned());
        }
        problems.extend(self.node.problem());
        problems.extend(self.state.replicas.comparison().diverged.iter().map(|id| {
            format!("member {id} of the operator has another state than the leader; it joins again when a majority agrees, otherwise delete its volume")
        }));
        let status = self.node.status();
        let is_leader = self.role() == "leader";
        for member in status
            .members
            .iter()
            .filter(|member| is_leader && member.active == Some(false))
        {
            problems.push(format!(
                "member {} of the operator's Raft group does not answer; check its pod",
                member.id
            ));
        }
        let overview = self.overview.read();
        problems.extend(
            handover::problem(&overview, self.health.as_deref())
                .map(|problem| format!("changes are not read: {problem}")),
        );
        problems.extend(overview.delivery_problems());
        problems
    }
}

/// At most [`DEFECTS_MAX`] lines, round-robin by namespace, so that the mistakes of one tenant do not hide those of another.
fn some_of_each_namespace<'a>(
    defects: impl Iterator<Item = (&'a ObjectKey, String)>,
) -> Vec<String> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    let mut listed = BTreeMap::new();
    for (object, message) in defects {
        let position = counts.entry(&object.namespace).or_default();
        listed.insert((*position, object), message);
        *position += 1;
        if listed.len() > DEFECTS_MAX {
            listed.pop_last();
        }
    }
    let omitted = counts.values().sum::<usize>() - listed.len();
    let lines = listed
        .into_iter()
        .map(|((_, object), message)| format!("{object}: {message}"));
    lines
        .chain(
            (omitted > 0).then(|| {
                format!("{omitted} more problems; shardway get all -A lists their objects")
            }),
        )
        .collect()
}

#[cfg(test)]
mod tests {
    use api::Kind;

    use super::*;

    #[test]
    fn many_mistakes_of_one_namespace_hide_none_of_another() {
        let noisy = (0..500).map(|number| Kind::HttpRoute.object("a", &format!("r{number}")));
        let objects: Vec<ObjectKey> = noisy.chain([Kind::HttpRoute.object("z", "app")]).collect();
        let lines =
            some_of_each_namespace(objects.iter().map(|object| (object, "typo".to_owned())));
        assert_eq!(lines[1], "HTTPRoute z/app: typo");
        assert!(lines[DEFECTS_MAX].starts_with("401 more problems"));
    }
}
