//! Collects everything that `shardway status` and `shardway up` report as a problem or a note.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::ObjectKey;
use api::condition::types;
use api_admin::installation::Problem;
use api_admin::{ListQuery, ObjectProblem, ObjectRef, Page, ProblemCause, Runbook, Scope};
use api_snapshot::responses::{SlotLimits, Slots};
use api_snapshot::usage::{IgnoredAnswer, IssuerFailure};
use operator_pipeline::Overview;
use operator_pipeline::handover;
use operator_status::{Defect, Statuses};
use operator_views::{
    Audience, Busy, Orphans, Search, cut_off_cause, defect_cause, issuer_finding, manifest_cause,
};

use super::AdminApi;

/// Age of the state from which a replica counts as cut off.
const BEHIND_AFTER: Duration = Duration::from_secs(10);
/// Largest number of problems of objects that are listed.
const DEFECTS_MAX: usize = 100;
/// For the defects from which a page of problems is taken, by namespace, so that the mistakes of one
/// hide no other completely. A line at the end counts the rest.
const LISTED: SlotLimits = SlotLimits {
    reserved: 4,
    per_owner_max: 10_000,
    total_max: 10_000,
};

/// The result of [`AdminApi::inspected_problems`].
#[derive(Default)]
pub(super) struct Inspected {
    /// Routes without a parent.
    orphans: Vec<ObjectProblem>,
    others: Vec<ObjectProblem>,
}

impl AdminApi {
    /// Problems of the installation first, then those of manifests and objects. Cost: O(size of the statuses).
    pub(super) fn problems(&self) -> Vec<Problem> {
        let error = |message| Problem {
            message,
            error: true,
            identity: None,
        };
        let mut problems: Vec<_> = self
            .installation_problems()
            .map(|(_, message)| error(message))
            .collect();
        let of_api_server = self.api_server_problems();
        let overview = self.overview.read();
        problems.extend(
            overview
                .problems
                .iter()
                .chain(&of_api_server)
                .map(|problem| Problem {
                    message: problem.to_string(),
                    error: problem.is_error,
                    identity: problem.identity(),
                }),
        );
        let statuses = self.statuses.read();
        let now = super::views::now();
        let lines = |is_expected: bool| {
            let selected = defects(&overview, &statuses)
                .filter(|(_, defect)| defect.is_expected_at(now) == is_expected);
            some_of_each_namespace(
                selected.map(|(object, defect)| (object, defect.message.clone())),
            )
        };
        problems.extend(lines(false).into_iter().map(error));
        let ignored = self.ignored_answers();
        let ignored = ignored
            .iter()
            .map(|answer| (&answer.policy, answer.message.clone()));
        let replaced = some_of_each_namespace(
            statuses
                .replaced()
                .map(|(object, message)| (object, message.clone())),
        );
        problems.extend(
            limit_notes(&overview, &Scope::All)
                .chain(self.issuer_failures().iter().map(|failure| {
                    format!(
                        "namespace {}: {}",
                        failure.namespace,
                        issuer_finding(failure)
                    )
                }))
                .chain(some_of_each_namespace(ignored))
                .chain(replaced)
                .chain(lines(true))
                .map(|message| Problem {
                    message,
                    error: false,
                    identity: None,
                }),
        );
        problems
    }

    /// The same problems with their objects, for one reader. Cluster-scoped objects belong to the installation.
    pub(super) fn object_problems(
        &self,
        scope: &Scope,
        has_installation: bool,
        query: &ListQuery,
    ) -> Page<ObjectProblem> {
        let scope = query.narrow(scope);
        // The other problems matter most when the pipeline is busy.
        let inspected = self.inspector.orphans(&scope).and_then(|orphans| {
            let mut inspected = self.inspected_problems(&scope, Audience::Reader, orphans)?;
            let now = super::views::now();
            let notes = self.inspector.expiring_certificates(&scope, now)?;
            inspected.others.extend(notes);
            Ok(inspected)
        });
        let inspected = inspected.unwrap_or_else(|_| Inspected {
            orphans: Vec::new(),
            others: vec![note(
                "the operator is busy, so failing requests and routes without a Gateway are not listed",
            )],
        });
        let search = Search::new(query.q.as_deref());
        let (mut all, omitted) = self.listed_problems(&scope, has_installation, &search, inspected);
        all.extend((omitted > 0).then(|| ObjectProblem {
            error: true,
            ..note(&format!(
                "{omitted} more problems; search, or select a namespace"
            ))
        }));
        all.retain(|problem| {
            query
                .notes
                .is_none_or(|wants_notes| wants_notes != problem.error)
        });
        query.page(all)
    }

    /// The problems that only the pipeline's task can find.
    pub(super) fn inspected_problems(
        &self,
        scope: &Scope,
        audience: Audience,
        orphans: Orphans,
    ) -> Result<Inspected, Busy> {
        let orphans = orphans.problems;
        let mut others = self.inspector.traffic_problems(scope, audience)?;
        others.extend(
            self.inspector
                .issuer_problems(scope, self.issuer_failures())?,
        );
        let ignored = self.ignored_answers().into_iter();
        let visible = ignored.filter(|answer| scope.contains(&answer.policy.namespace));
        others.extend(visible.map(|answer| ObjectProblem {
            object: Some((&answer.policy).into()),
            is_traffic: true,
            ..note(&answer.message)
        }));
        Ok(Inspected { orphans, others })
    }

    /// The problems of a scope that match a search, and the number of further ones.
    pub(super) fn listed_problems(
        &self,
        scope: &Scope,
        has_installation: bool,
        search: &Search,
        inspected: Inspected,
    ) -> (Vec<ObjectProblem>, usize) {
        let has_installation = has_installation && *scope == Scope::All;
        let error = |object: Option<&ObjectKey>, message: &str, group| ObjectProblem {
            object: object.map(ObjectRef::from),
            error: true,
            group,
            ..note(message)
        };
        let installation = self.installation_problems().filter(|_| has_installation);
        let installation = installation.map(|(group, message)| error(None, &message, group));
        let mut all: Vec<_> = installation.chain(inspected.others).collect();
        let of_api_server = self.api_server_problems();
        let (overview, statuses) = (self.overview.read(), self.statuses.read());
        let is_visible = |object: Option<&ObjectKey>| {
            let namespaced = object.filter(|of| !of.namespace.is_empty());
            namespaced.map_or(has_installation, |of| scope.contains(&of.namespace))
        };
        let manifests = overview
            .problems
            .iter()
            .chain(&of_api_server)
            .filter(|problem| is_visible(problem.object.as_ref()));
        all.extend(manifests.map(|problem| {
            let object = problem.object.as_ref();
            let group = manifest_cause(object.map_or("", |object| &object.namespace));
            ObjectProblem {
                location: problem.origin.as_ref().map(ToString::to_string),
                error: problem.is_error,
                ..error(object, &problem.message, group)
            }
        }));
        // A folder reports them itself, with their lines.
        let reported = BTreeSet::from_iter(all.iter().filter_map(|problem| problem.object.clone()));
        let orphans = inspected.orphans.into_iter().filter(|orphan| {
            let object = orphan.object.as_ref();
            object.is_none_or(|object| !reported.contains(object))
        });
        let defects = defects(&overview, &statuses).filter(|(object, defect)| {
            is_visible(Some(object))
                && search.matches_text(|| format!("{object} {}", defect.message))
        });
        let (mut slots, mut omitted, now) = (Slots::new(LISTED), 0, super::views::now());
        for (object, defect) in defects {
            if slots.take(&object.namespace) {
                let group = defect_cause(&object.namespace, defect);
                all.push(ObjectProblem {
                    error: !defect.is_expected_at(now),
                    ..error(Some(object), &defect.message, group)
                });
            } else {
                omitted += 1;
            }
        }
        all.extend(orphans.chain(limit_notes(&overview, scope).map(|text| note(&text))));
        drop((overview, statuses));
        all.retain(|problem| matches(search, problem));
        // An outage must not push a configuration error off the page, on which the exit code of `status -n` depends.
        all.sort_by_key(|problem| (!problem.error, problem.is_traffic));
        (all, omitted)
    }

    /// For each namespace, one recent call to an issuer that has failed.
    pub(super) fn issuer_failures(&self) -> Vec<IssuerFailure> {
        let shards = self.distributor.shards().into_iter();
        let connected = shards.filter(|shard| shard.connected);
        let failures = connected.flat_map(|shard| shard.load.usage.issuer_failures.clone());
        let by_namespace = BTreeMap::from_iter(failures.map(|one| (one.namespace.clone(), one)));
        by_namespace.into_values().collect()
    }

    /// What processors have recently asked any shard for in vain.
    fn ignored_answers(&self) -> BTreeSet<IgnoredAnswer> {
        let shards = self.distributor.shards().into_iter();
        let connected = shards.filter(|shard| shard.connected);
        connected
            .flat_map(|shard| shard.load.usage.ignored_answers.clone())
            .collect()
    }

    /// Returns the failed writes of statuses and Events, and a note if the API server is overloaded.
    fn api_server_problems(&self) -> Vec<operator_objects::Problem> {
        let overload = self.health.as_ref().and_then(|health| health.overload());
        let note = overload.map(|message| operator_objects::Problem {
            origin: None,
            object: None,
            message,
            is_error: false,
        });
        note.into_iter().chain(self.sink.problems()).collect()
    }

    fn installation_problems(&self) -> impl Iterator<Item = (ProblemCause, String)> + use<> {
        let pools = self.pools();
        let shortages = pools
            .iter()
            .flat_map(operator_pipeline::PoolOverview::shortages);
        let platform = |title, runbook| ProblemCause::of_platform(title, title, runbook);
        let groups = [
            (
                platform(
                    "Changes are at risk, or do not reach the shards",
                    Runbook::RolloutStuck,
                ),
                self.replica_problems(),
            ),
            (cut_off_cause(), self.shard_problems()),
            (
                platform("Tenants lack capacity", Runbook::LackOfCapacity),
                shortages.collect(),
            ),
        ];
        groups
            .into_iter()
            .flat_map(|(cause, messages)| std::iter::repeat(cause).zip(messages))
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

fn note(message: &str) -> ObjectProblem {
    ObjectProblem {
        message: message.to_owned(),
        ..ObjectProblem::default()
    }
}

pub(super) fn matches(search: &Search, problem: &ObjectProblem) -> bool {
    search.matches_text(|| {
        let object = problem.object.as_ref().map(ToString::to_string);
        format!("{} {}", object.unwrap_or_default(), problem.message)
    })
}

/// The problems in the statuses, without those that the problem of a manifest reports.
fn defects<'a>(
    overview: &'a Overview,
    statuses: &'a Statuses,
) -> impl Iterator<Item = (&'a ObjectKey, &'a Defect)> {
    let errors = overview.problems.iter().filter(|problem| problem.is_error);
    let reported = BTreeSet::from_iter(errors.filter_map(|problem| problem.object.as_ref()));
    statuses.failing().flat_map(move |(object, defects)| {
        // The problem of the manifest says why the object is rejected.
        let is_reported = reported.contains(object);
        let defects = defects
            .iter()
            .filter(move |defect| !is_reported || defect.condition != types::ACCEPTED);
        defects.map(move |defect| (object, defect))
    })
}

/// The limits that namespaces and tenants have reached.
fn limit_notes(overview: &Overview, scope: &Scope) -> impl Iterator<Item = String> {
    let limited = overview
        .namespaces_at_endpoints_limit
        .iter()
        .filter(|of| scope.contains(of));
    let endpoints = limited.map(|of| {
        format!("namespace {of}: its backends have too many endpoints, so some get no requests")
    });
    let omitted = overview.omitted_specs;
    let specs = (omitted > 0 && *scope == Scope::All)
        .then(|| format!("the last valid versions of {omitted} objects are not stored, because those of their namespace exceed 16 MiB"));
    let sizes = overview.size_warnings.iter().filter(|warning| {
        let mut namespaces = warning.namespaces.iter();
        namespaces.any(|namespace| scope.contains(namespace))
    });
    let sizes = sizes.map(|warning| format!("{}: {}", warning.tenant, warning.message));
    endpoints.chain(sizes).chain(specs)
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
