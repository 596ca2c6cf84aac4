//! From a comparison to the [`Plan`] that users see. It has no name, match or address from outside their namespaces.

use std::collections::{BTreeMap, BTreeSet};

use api::Problem;
use api::{Kind, ObjectKey, RouteKey};
use api_admin::plan::{
    Destination, LossEffect, LostRestriction, NotCompared, Plan, PlanProblem, RequestChange,
    Requests,
};
use api_admin::{ObjectRef, Scope, ShadowedMatch};
use api_snapshot::protection::Fate;

use crate::{Action, Difference, Guard, Loss, Outcome, State, Subject, describe};

/// The problems in the statuses of some objects.
pub type Problems = BTreeMap<ObjectKey, Vec<Problem>>;

/// A change, with the state before it and the one after it.
pub struct Change<'a> {
    /// The objects that differ.
    pub objects: &'a BTreeSet<ObjectKey>,
    /// Their entries, and the other ones near them.
    pub states: [&'a State; 2],
    /// The problems of all objects that the change can affect.
    pub problems: [&'a Problems; 2],
    /// The changed Tenants that give up a hostname, or share it with other namespaces.
    pub released_names: &'a [ObjectKey],
}

impl Change<'_> {
    /// The effects on the routes and objects in a scope.
    pub fn plan(&self, scope: &Scope) -> Plan {
        let is_visible = |namespace: &str| scope.contains(namespace);
        let comparison = Subject {
            is_visible: &is_visible,
            ..Subject::new(self.states[0], self.states[1])
        }
        .compare_edit();
        let (mut plan, view) = (Plan::default(), View(scope));
        let concerns_user = |difference: &&Difference| {
            difference
                .routes()
                .into_iter()
                .flatten()
                .any(|route| view.shows(route))
        };
        // Several pairs of matches can have the same description.
        let mut seen = BTreeSet::new();
        for difference in comparison.differences.iter().filter(concerns_user) {
            let requests = view.requests(difference);
            let (place, [from, to]) = (
                format!(
                    "{:?}",
                    (
                        &requests.gateway,
                        &requests.host,
                        requests.port,
                        &requests.matches
                    )
                ),
                [&difference.before, &difference.after].map(|side| view.destination(side)),
            );
            for loss in difference.losses.iter().filter(|loss| {
                seen.insert(format!(
                    "{place} {} {}",
                    loss.guard.source,
                    loss.guard.name()
                ))
            }) {
                plan.lost_restrictions
                    .push(view.lost(requests.clone(), difference, loss));
            }
            let (mut fields, mut other_fields) = (Vec::new(), Vec::new());
            let [before, after] = [&difference.before.settings, &difference.after.settings];
            let differing = before.differing(after).map(str::to_owned);
            if from == to {
                fields.extend(differing);
            } else if from.route.is_some() && to.route.is_some() {
                other_fields.extend(differing);
            }
            if seen.insert(format!("{place} {from:?} {to:?} {fields:?}")) {
                plan.request_changes.push(RequestChange {
                    requests,
                    from,
                    to,
                    fields,
                    other_fields,
                    edits: Vec::new(),
                });
            }
        }
        plan.lost_restrictions.sort_by_key(|lost| lost.effect);
        plan.request_changes.sort_by_key(|change| {
            (
                change.to.route.is_some(),
                change.from == change.to,
                change.from.route.is_none(),
            )
        });
        for shadowed in comparison.shadowed {
            let (by, by_rule) = shadowed.by;
            let one = ShadowedMatch {
                route: view.route(&shadowed.rule.0),
                rule: shadowed.rule.1,
                position: shadowed.position,
                host: shadowed.hostname,
                by: view.route(&by),
                by_rule: view.shows(&by).then_some(by_rule),
            };
            plan.shadowed
                .extend(seen.insert(format!("{one:?}")).then_some(one));
        }
        plan.unknown
            .extend(comparison.unknown.into_iter().map(|unknown| NotCompared {
                message: match scope.contains(&unknown.gateway.namespace) {
                    true => format!("Gateway {}: {}", unknown.gateway, unknown.cause.text()),
                    false => format!("a Gateway of another namespace: {}", unknown.cause.text()),
                },
                can_hide_loss: unknown.can_hide_loss,
            }));
        plan.unknown.dedup();
        plan.unknown.extend(self.released_names.iter().map(|tenant| NotCompared {
            message: format!("{tenant} gives up a hostname or selects other namespaces, so other routes can get the requests for its names"),
            can_hide_loss: true,
        }));
        self.add_objects(&mut plan, scope);
        plan.omitted = [
            cut(&mut plan.lost_restrictions),
            cut(&mut plan.request_changes),
            cut(&mut plan.shadowed),
            cut(&mut plan.problems),
            cut(&mut plan.unknown),
        ]
        .iter()
        .sum();
        plan
    }

    fn add_objects(&self, plan: &mut Plan, scope: &Scope) {
        plan.changed
            .extend(self.objects.iter().map(ObjectRef::from));
        let [before, after] = self.problems;
        for (key, problems) in after
            .iter()
            .filter(|(key, _)| self.objects.contains(key) || scope.contains(&key.namespace))
        {
            let known = before.get(key).filter(|_| !self.objects.contains(key));
            let new = problems
                .iter()
                .filter(|problem| !known.is_some_and(|known| known.contains(problem)));
            // A rule that is inserted above a mistake changes only the field.
            let is_old = |problem: &Problem| {
                let mut earlier = before.get(key).into_iter().flatten();
                earlier.any(|old| (old.reason, &old.text) == (problem.reason, &problem.text))
            };
            plan.problems.extend(new.map(|problem| PlanProblem {
                is_old: is_old(problem),
                ..PlanProblem::of(key, problem)
            }));
        }
        // The exit code can depend on the new ones, so they must survive the cut.
        plan.problems.sort_by_key(|problem| problem.is_old);
        let kinds = BTreeSet::from_iter(self.objects.iter().filter_map(Kind::of));
        let notes = kinds.into_iter().filter_map(|kind| {
            Some(format!(
                "{}: the comparison does not cover {}",
                kind.name(),
                uncompared_part(kind)?
            ))
        });
        plan.notes.extend(notes);
    }
}

/// What an object can change without a change of routing or of a restriction's settings.
const fn uncompared_part(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::Secret | Kind::ConfigMap | Kind::ClusterTrustBundle => {
            Some("users, keys, certificates and other content")
        }
        Kind::Service | Kind::EndpointSlice | Kind::XBackend => Some("endpoints and protocols"),
        Kind::BackendPolicy | Kind::BackendTrafficPolicy => {
            Some("balancing, health checks and limits of backends")
        }
        Kind::ClientPolicy => {
            Some("trusted proxies, limits of connections, and versions of TLS and HTTP")
        }
        Kind::Tenant => {
            Some("budgets, placement, rollouts, and the names that wildcards of other tenants get")
        }
        Kind::ShardPool => Some("budgets, placement and rollouts"),
        Kind::TelemetryPolicy => Some("tracing"),
        Kind::Rollback => Some("the versions that it pins; see `shardway rollback --dry-run`"),
        Kind::GatewayClass
        | Kind::Gateway
        | Kind::ListenerSet
        | Kind::HttpRoute
        | Kind::GrpcRoute
        | Kind::TlsRoute
        | Kind::TcpRoute
        | Kind::UdpRoute
        | Kind::ReferenceGrant
        | Kind::Namespace
        | Kind::CustomResourceDefinition
        | Kind::Ingress
        | Kind::IngressClass
        | Kind::BackendTlsPolicy
        | Kind::SecurityPolicy
        | Kind::TrafficPolicy
        | Kind::RouteFilter => None,
    }
}

/// Returns the number of removed items.
fn cut<T>(items: &mut Vec<T>) -> usize {
    items.drain(items.len().min(Plan::ITEMS_MAX)..).count()
}

struct View<'a>(&'a Scope);

impl View<'_> {
    fn shows(&self, route: &RouteKey) -> bool {
        self.0.contains(&route.namespace)
    }

    fn route(&self, route: &RouteKey) -> ObjectRef {
        match self.shows(route) {
            true => route.into(),
            false => (&Kind::HttpRoute.object("", "")).into(),
        }
    }

    fn requests(&self, difference: &Difference) -> Requests {
        let request = &difference.request;
        let own = [&difference.before, &difference.after]
            .into_iter()
            .filter(|side| side.route().is_some_and(|route| self.shows(route)));
        Requests {
            gateway: (&request.gateway).into(),
            host: request.hostname.clone(),
            port: request.port.port,
            matches: describe(&Vec::from_iter(
                own.filter_map(|side| Some(&side.matched.as_ref()?.1)),
            )),
            method: if request.is_http() {
                request.method.clone()
            } else {
                String::new()
            },
            url: request.url(),
            headers: request
                .headers
                .iter()
                .map(|(name, value)| format!("{name}: {value}"))
                .collect(),
        }
    }

    fn destination(&self, outcome: &Outcome) -> Destination {
        let mut destination = Destination {
            route: outcome.route().map(|route| self.route(route)),
            ..Destination::default()
        };
        match &outcome.action {
            _ if !outcome.route().is_some_and(|route| self.shows(route)) => {}
            Action::NoRoute => {}
            Action::Respond(status) => destination.status = Some(*status),
            Action::Forward(_) if outcome.guards.iter().any(Guard::refuses_all) => {
                destination.status = Some(500);
            }
            Action::Forward(backends) => {
                destination
                    .backends
                    .extend(backends.iter().map(|(backend, weight)| {
                        let name = backend
                            .as_ref()
                            .map_or("invalid".to_owned(), ToString::to_string);
                        if backends.len() == 1 {
                            name
                        } else {
                            format!("{name} (weight {weight})")
                        }
                    }));
            }
        }
        destination
    }

    fn lost(&self, requests: Requests, difference: &Difference, loss: &Loss) -> LostRestriction {
        let source = loss.guard.source.source();
        let is_visible = self.0.contains(&source.namespace);
        let is_open = loss.guard.controls_access()
            && !difference.after.guards.iter().any(Guard::controls_access);
        LostRestriction {
            requests,
            restriction: loss.guard.name(),
            source: match is_visible {
                true => (&source).into(),
                false => (&ObjectKey::new(&source.group, &source.kind, "", "")).into(),
            },
            effect: match loss.fate {
                Fate::Removed if is_open => LossEffect::Opened,
                Fate::Removed => LossEffect::Removed,
                Fate::Weakened => LossEffect::Weakened,
                Fate::Changed | Fate::Kept => LossEffect::Changed,
            },
            client: loss
                .client
                .filter(|_| is_visible)
                .map(|client| client.to_string()),
        }
    }
}
