//! Finds the objects that a problem of the traffic or of the shards affects. A route is affected by
//! its own requests, by its listeners, and by the shards of its parents.

use std::collections::{BTreeMap, BTreeSet};

use api::{
    BackendKey, GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, RouteKey,
};
use api_admin::{Finding, ObjectProblem, ProblemCause, Runbook, Scope};
use api_snapshot::responses::{SlotLimits, Slots};
use operator_index::Parent;
use operator_slo::Subject;

use crate::advice::{ERRORS_MIN, ErrorKind, FAILURE_RATIO_MIN, REFUSAL_RATIO_MIN};
use crate::causes::{cut_off_cause, is_cut_off};
use crate::findings::{self, Found};
use crate::frequent::SLOW_RATIO_MIN;
use crate::inspector::{Busy, Inspector, Objects};
use crate::{attachments, references, refused_certificates, stops};

/// For the routes that a list examines for the problems of their parents, by namespace. A list of
/// failing routes lacks further ones, although their own rows and pages show the problem.
const EXAMINED_ROUTES: SlotLimits = SlotLimits {
    reserved: 4,
    per_owner_max: 1024,
    total_max: 4096,
};

/// The health of a Gateway examines only routes with at least this part of its requests: at most 50 routes.
const EXAMINED_SHARE_MIN: f64 = 0.02;

/// What the texts of a list of problems may name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// All that the reader of the list can see.
    Reader,
    /// Only the namespace of each problem, so that each of its readers may get the text later.
    Owners,
}

/// The objects of a scope with a finding.
#[derive(Default)]
pub(crate) struct Affected {
    /// Routes, Ingresses, Gateways and ListenerSets.
    pub(crate) objects: BTreeSet<ObjectKey>,
    pub(crate) failing_backends: BTreeSet<BackendKey>,
}

/// A finding that is not an object's own.
struct Inherited {
    /// The namespace of the listener or the parent.
    namespace: api::Name,
    finding: Finding,
}

impl Inspector {
    /// A problem for each finding. A route repeats a finding of its parent only if that is in another
    /// namespace, which its owner may not see.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn traffic_problems(
        &self,
        scope: &Scope,
        audience: Audience,
    ) -> Result<Vec<ObjectProblem>, Busy> {
        let own = scope.clone();
        let affected = self.inspect(move |objects| {
            let repeats = |parent: &str, route: &RouteKey| route.namespace != *parent;
            Affected::with_routes(objects, &own, repeats).objects
        })?;
        let scope = scope.clone();
        let problems = self.rows(affected.into_iter().collect(), move |objects, key| {
            let scope = match audience {
                Audience::Reader => scope.clone(),
                Audience::Owners => scope.only(&key.namespace),
            };
            let inherited = inherited(objects, &scope, &key).into_iter();
            let foreign = inherited.filter(|inherited| inherited.namespace != key.namespace);
            let findings = own_findings(objects, &scope, &key).into_iter();
            let findings = findings.chain(foreign.map(|inherited| inherited.finding));
            let problems = findings.map(|finding| {
                let problem = ObjectProblem {
                    object: Some((&key).into()),
                    message: finding.to_string(),
                    error: true,
                    is_traffic: true,
                    is_warning: finding.is_warning,
                    group: finding.group,
                    ..ObjectProblem::default()
                };
                (finding.is_warning, problem)
            });
            Some(problems.collect::<Vec<_>>())
        })?;
        let mut problems = problems.concat();
        problems.sort_by_key(|(is_warning, _)| *is_warning);
        Ok(problems.into_iter().map(|(_, problem)| problem).collect())
    }
}

/// The findings of an object, the worst first. Cost: O(outcomes of the object and of its Gateways' listeners),
/// and for a Gateway O([`EXAMINED_ROUTES`]).
pub(crate) fn findings(objects: &Objects<'_>, scope: &Scope, key: &ObjectKey) -> Vec<Finding> {
    let mut all = own_findings(objects, scope, key);
    let inherited = inherited(objects, scope, key).into_iter();
    all.extend(inherited.map(|inherited| inherited.finding));
    if all.iter().all(|finding| finding.is_warning) && Kind::of(key) == Some(Kind::Gateway) {
        let gateway = GatewayKey::new(&key.namespace, &key.name);
        all.extend(of_all_routes(objects, &gateway).or_else(|| of_own_routes(objects, &gateway)));
    }
    all.sort_by_key(|finding| finding.is_warning);
    all
}

/// The subjects with the listeners of a Gateway and of its ListenerSets, in a scope.
pub(crate) fn listeners(objects: &Objects<'_>, scope: &Scope, key: &GatewayKey) -> Vec<Subject> {
    let sets = objects.index().listener_sets_of(key);
    let parts = sets.filter(|set| scope.contains(&set.namespace));
    let parts: BTreeSet<_> = parts.map(|set| key.part(&set.namespace)).collect();
    let recent = objects.planner.recent_responses();
    let tables = [key].into_iter().chain(&parts);
    let subjects = tables.flat_map(|table| recent.listeners_of(table));
    let visible = subjects.filter(|subject| scope.contains(subject.namespace()));
    visible.cloned().collect()
}

impl Affected {
    /// Cost: O(outcomes, and routes of Gateways that fail as a whole or have TLS clients).
    pub(crate) fn of(objects: &Objects<'_>, scope: &Scope) -> Self {
        Self::with_routes(objects, scope, |_, _| true)
    }

    /// `inherits` gets the namespace of a failing parent or listener, and one of its routes.
    fn with_routes(
        objects: &Objects<'_>,
        scope: &Scope,
        inherits: impl Fn(&str, &RouteKey) -> bool,
    ) -> Self {
        let (index, mut affected) = (objects.index(), Self::default());
        // The namespaces of the failing parents and listeners of each Gateway.
        let mut failing_parents = BTreeMap::<_, BTreeSet<_>>::new();
        let mut add_parent = |gateway: GatewayKey, object: &ObjectKey| {
            let namespaces = failing_parents.entry(gateway).or_default();
            namespaces.insert(object.namespace.clone());
        };
        for subject in objects.planner.recent_responses().suspects() {
            let is_visible = scope.contains(subject.namespace());
            let is_route = matches!(subject, Subject::Route(_));
            let Some(owner) = owner(objects, subject).filter(|_| is_visible || !is_route) else {
                continue;
            };
            let found = findings::of(objects, scope, subject);
            if let Subject::Listener(gateway, _) = subject
                && found.iter().any(|found| found.kind.blocks_routes())
            {
                add_parent(gateway.whole(), &owner);
            }
            if is_visible && !found.is_empty() {
                affected.objects.insert(owner);
                let backends = found.into_iter().filter_map(|found| found.failing_backend);
                affected.failing_backends.extend(backends);
            }
        }
        let suspects = refused_certificates::suspects(objects, scope, EXAMINED_ROUTES).into_iter();
        let refused = suspects
            .filter(|route| refused_certificates::of_idle_route(objects, scope, route).is_some());
        affected
            .objects
            .extend(refused.map(|route| route.object().source()));
        let stopped = objects.planner.recent_requests().stopped_routes();
        let stopped = stopped.filter(|route| {
            scope.contains(&route.namespace)
                && index.has_listed_route(route)
                && stops::finding(objects, route).is_some()
        });
        affected
            .objects
            .extend(stopped.map(|route| route.object().source()));
        let statuses = objects.statuses.failing();
        for (key, _) in statuses.filter(|(_, defects)| defects.iter().any(is_cut_off)) {
            if let Some(gateway) = parent(key).and_then(|parent| index.gateway_of(&parent)) {
                add_parent(gateway, key);
            }
        }
        let mut examined = Slots::new(EXAMINED_ROUTES);
        for (gateway, namespaces) in &failing_parents {
            let routes = index.routes_of_gateway(gateway).filter(|route| {
                scope.contains(&route.namespace)
                    && namespaces.iter().any(|parent| inherits(parent, route))
                    && examined.take(&route.namespace)
            });
            let keys = routes.map(|route| route.object().source());
            let inheriting = keys.filter(|key| !inherited(objects, scope, key).is_empty());
            affected.objects.extend(inheriting);
        }
        affected
    }
}

fn parent(key: &ObjectKey) -> Option<Parent> {
    let (namespace, name) = (&key.namespace, &key.name);
    match Kind::of(key)? {
        Kind::Gateway => Some(Parent::Gateway(GatewayKey::new(namespace, name))),
        Kind::ListenerSet => Some(Parent::ListenerSet(ListenerSetKey::new(namespace, name))),
        _ => None,
    }
}

/// The key under which a route or an Ingress is listed.
fn listed_route(key: &ObjectKey) -> Option<RouteKey> {
    if Kind::of(key) == Some(Kind::Ingress) {
        Some(RouteKey::of_ingress(key))
    } else {
        RouteKey::of(key)
    }
}

/// The object that has the findings of a subject; `None` if it is deleted.
fn owner(objects: &Objects<'_>, subject: &Subject) -> Option<ObjectKey> {
    let index = objects.index();
    let parent = match subject {
        Subject::Route(route) => {
            return index
                .has_listed_route(route)
                .then(|| route.object().source());
        }
        Subject::Listener(table, Some(listener)) => {
            Parent::of_owner(&table.whole(), &listener.owner)
        }
        // A part has only ListenerSets.
        Subject::Listener(table, None) if table.is_part() => {
            let whole = table.whole();
            let mut sets = index.listener_sets_of(&whole);
            Parent::ListenerSet(sets.find(|set| set.namespace == table.namespace)?.clone())
        }
        Subject::Listener(gateway, None) => Parent::Gateway(gateway.clone()),
    };
    index.gateway(&index.gateway_of(&parent)?)?;
    Some(parent.object())
}

fn own_findings(objects: &Objects<'_>, scope: &Scope, key: &ObjectKey) -> Vec<Finding> {
    let gateway = parent(key).and_then(|parent| objects.index().gateway_of(&parent));
    let mut subjects = match gateway {
        Some(gateway) => listeners(objects, &scope.only(&key.namespace), &gateway),
        None => Vec::new(),
    };
    subjects.retain(|subject| owner(objects, subject).as_ref() == Some(key));
    subjects.extend(listed_route(key).as_ref().map(Subject::route));
    let found = subjects
        .iter()
        .flat_map(|subject| findings::of(objects, scope, subject));
    let parts = listed_route(key).map(|route| references::parts(objects.index(), &route));
    let mut parts = parts.iter().flatten();
    let of_certificate =
        parts.find_map(|part| refused_certificates::of_idle_route(objects, scope, part));
    let found = found.map(|found| found.finding);
    let stop = listed_route(key).and_then(|route| stops::finding(objects, &route));
    of_certificate
        .into_iter()
        .chain(found)
        .chain(stop)
        .collect()
}

/// The findings that a route or an Ingress has because of its parents, each cause once.
fn inherited(objects: &Objects<'_>, scope: &Scope, key: &ObjectKey) -> Vec<Inherited> {
    let parts = listed_route(key).map(|route| references::parts(objects.index(), &route));
    let mut all: Vec<Inherited> = Vec::new();
    for route in parts.iter().flatten() {
        let status = objects.translation().route_status(route);
        let parents = status.into_iter().flat_map(|status| &status.parents);
        for served in parents.filter(|parent| parent.served) {
            let Some(parent) = Parent::of(&served.parent_ref, &route.namespace) else {
                continue;
            };
            let object = parent.object();
            // The status of an Ingress reports its shards itself.
            let has_no_shard = Kind::of(key) != Some(Kind::Ingress)
                && objects.statuses.defects_of(&object).iter().any(is_cut_off);
            let of_shards = has_no_shard.then(|| Inherited {
                namespace: object.namespace.clone(),
                finding: cut_off_finding(),
            });
            let of_listeners = of_listeners(objects, scope, route, &served.gateway, &parent);
            for new in of_shards.into_iter().chain(of_listeners) {
                if all.iter().all(|old| old.finding.group != new.finding.group) {
                    all.push(new);
                }
            }
        }
    }
    all
}

fn cut_off_finding() -> Finding {
    Finding {
        cause:
            "no shard of its Gateway has contact with the operator, so all its requests can fail"
                .into(),
        fix: "ask the platform team to check these shards".into(),
        group: cut_off_cause(),
        ..Finding::default()
    }
}

/// The problems of the listeners that serve a route. Of another tenant's listener, the route has only
/// those that do not depend on the tenant.
fn of_listeners(
    objects: &Objects<'_>,
    scope: &Scope,
    route: &RouteKey,
    gateway: &GatewayKey,
    parent: &Parent,
) -> Vec<Inherited> {
    let (index, namespace) = (objects.index(), parent.namespace());
    let part =
        matches!(parent.owner(), ListenerOwner::ListenerSet(_)).then(|| gateway.part(namespace));
    let recent = objects.planner.recent_responses();
    let tables = [gateway].into_iter().chain(&part);
    let subjects = tables.flat_map(|table| recent.listeners_of(table));
    let mut all = Vec::new();
    for subject in subjects.filter(|subject| subject.namespace() == namespace) {
        let Subject::Listener(table, listener) = subject else {
            continue;
        };
        let serves = |listener: &ListenerKey| {
            attachments::serving_listeners(objects, table, route).contains(listener)
        };
        let mut found = findings::of_kinds(objects, scope, subject, ErrorKind::blocks_routes);
        // Without a listener, the port is not known.
        found.retain(|found| listener.is_some() || found.kind != ErrorKind::PortAdmission);
        if found.is_empty() || !listener.as_ref().is_none_or(serves) {
            continue;
        }
        let is_same_tenant = index.tenant_of(namespace) == index.tenant_of(&route.namespace);
        for Found { finding, kind, .. } in found {
            if is_same_tenant || kind == ErrorKind::Handshake {
                all.push(Inherited {
                    namespace: namespace.into(),
                    finding: if scope.contains(namespace) {
                        finding
                    } else {
                        without_details(finding, is_same_tenant)
                    },
                });
            }
        }
    }
    all
}

/// The numbers and the samples of a listener can be about the clients of other namespaces.
fn without_details(finding: Finding, is_same_tenant: bool) -> Finding {
    let mut group = finding.group;
    group.is_platform |= !is_same_tenant;
    Finding {
        cause: format!(
            "many clients fail at its listener in another namespace. {}",
            group.title
        ),
        fix: if is_same_tenant {
            finding.fix
        } else {
            "ask the owner of the Gateway to check this listener".into()
        },
        group,
        ..Finding::default()
    }
}

/// A Gateway is not healthy while much of its traffic fails or is slow. Its routes have the causes.
fn of_all_routes(objects: &Objects<'_>, gateway: &GatewayKey) -> Option<Finding> {
    let rates = objects.planner.recent_requests().of_gateway(gateway);
    let share = |rate: f64| (rate * 60.0 >= ERRORS_MIN as f64).then(|| rate / rates.total);
    let failed = share(rates.failed).filter(|share| *share >= FAILURE_RATIO_MIN);
    let slow = share(rates.slow).filter(|share| *share >= SLOW_RATIO_MIN);
    let (share, result) = failed
        .map(|share| (share, "failed"))
        .or(slow.map(|share| (share, "were slow")))?;
    Some(Finding {
        cause: format!(
            "{:.0}% of its requests in the last minute {result}",
            100.0 * share
        ),
        is_warning: failed.is_none_or(|share| share < REFUSAL_RATIO_MIN),
        ..caused_by_routes()
    })
}

/// A warning if most requests are for routes with a problem. That need not be a failure: it can be a
/// rate limit or a redirect loop. The owner of the Gateway may not see the problems of a guest.
fn of_own_routes(objects: &Objects<'_>, gateway: &GatewayKey) -> Option<Finding> {
    let recent = objects.planner.recent_requests();
    let total = Some(recent.of_gateway(gateway).total).filter(|total| *total > 0.0)?;
    let routes = objects
        .index()
        .routes_of_gateway(gateway)
        .take(EXAMINED_ROUTES.per_owner_max);
    let own = routes.filter(|route| route.namespace == gateway.namespace);
    let rates: BTreeMap<_, _> = own
        .map(|route| (route, recent.of_route(route, Some(gateway)).total))
        .filter(|(_, rate)| *rate >= EXAMINED_SHARE_MIN * total)
        // The problem of a route with clients on another Gateway can be only theirs.
        .filter(|(route, rate)| *rate >= recent.of_route(route, None).total)
        .map(|(route, rate)| (Subject::route(route), rate))
        .collect();
    let scope = Scope::All.only(&gateway.namespace);
    let with_problem = rates
        .iter()
        .filter(|(route, _)| !findings::of(objects, &scope, route).is_empty());
    let share = with_problem.map(|(_, rate)| rate).sum::<f64>() / total;
    (share >= REFUSAL_RATIO_MIN).then(|| Finding {
        cause: "most of its requests in the last minute were for routes with a problem".into(),
        is_warning: true,
        ..caused_by_routes()
    })
}

fn caused_by_routes() -> Finding {
    Finding {
        fix: "open its routes with problems".into(),
        group: ProblemCause::of_tenant("", "Its routes have problems", Runbook::FailingRequests),
        ..Finding::default()
    }
}
