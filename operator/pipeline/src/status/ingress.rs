//! The status of an Ingress. The API has only `loadBalancer`; the other fields stay in the operator, and cause Events.
//!
//! Each problem is a condition of its own, so a type can occur several times.

use std::collections::BTreeSet;

use api::condition::{Reason, types};
use api::ingress::is_derived_name;
use api::{GatewayKey, Kind, ObjectKey, RouteKey};
use operator_ingress::{Report, version};
use operator_status::{
    Defect, GatewayFacts, ParentFacts, cut_off_defect, defects, ingress_defects, rollout_condition,
    shared_address_defect,
};
use operator_translate::status::Condition;
use serde_json::{Value, json};

use super::{StatusProjector, View};
use crate::progress::waiting_reason;

impl StatusProjector {
    /// Adds the Ingresses that depend on these objects, and removes the derived ones that have no status of their own.
    pub(super) fn with_ingresses(
        &mut self,
        view: View<'_>,
        mut objects: BTreeSet<ObjectKey>,
    ) -> BTreeSet<ObjectKey> {
        let ingresses = Vec::from_iter(
            objects
                .iter()
                .flat_map(|object| view.planner.versions().ingresses().ingresses_of(object)),
        );
        let is_hidden = |object: &ObjectKey| {
            is_derived_name(&object.name) && object.kind != Kind::Gateway.name()
        };
        for route in objects
            .extract_if(.., is_hidden)
            .filter_map(|object| RouteKey::of(&object))
        {
            if !view.planner.index().has_route(&route) {
                self.progress.route_removed(&route);
            }
        }
        objects.extend(ingresses);
        objects
    }

    pub(super) fn render_ingress(&self, view: View<'_>, key: &ObjectKey) -> Option<Value> {
        let index = view.planner.index();
        index.host_rights()?;
        let report = view.planner.versions().ingresses().report(index, key);
        if let Some(rejected) = index.rejected(key).filter(|_| {
            view.planner
                .versions()
                .ingresses()
                .serves_class_of(index, key)
        }) {
            let suffix = report.map_or(
                "; it has no valid version, so its paths can answer 500",
                |_| "; the last valid version is served",
            );
            let message = format!("{}{suffix}", rejected.message());
            return Some(
                json!({"conditions": [Condition::no(types::ACCEPTED, Reason::Invalid, message, rejected.generation)]}),
            );
        }
        let ingress = index.ingress_or_its_parts(key)?;
        let (version, generation) = (version(&ingress.content), ingress.meta.generation);
        let Some(report) = report else {
            let message = format!(
                "Shardway does not serve the class {}",
                ingress
                    .class
                    .as_deref()
                    .unwrap_or("of Ingresses that name none")
            );
            return Some(
                json!({"version": version, "conditions": [Condition::no(types::PROPAGATED, Reason::OtherClass, message, generation)]}),
            );
        };
        let mut problems =
            ingress_defects(
                index,
                view.planner.translation(),
                &report,
                |object| match RouteKey::of(object) {
                    Some(_) => self.render(view, object),
                    None => Some(json!(view.planner.translation().status(object)?)),
                },
            );
        problems.extend(missing_input(view, &report));
        let addresses = self.addresses(view, &report);
        problems.extend(shared_address_defect(&addresses));
        let mut hosts = report.gateways.iter();
        let is_cut_off = hosts.any(|gateway| self.progress.contact(gateway).is_cut_off);
        problems.extend(is_cut_off.then(cut_off_defect));
        let mut conditions =
            Vec::from_iter(problems.iter().map(|one| one.to_condition(generation)));
        let mut propagated = json!(self.propagated(view, key, &report, generation));
        if propagated["reason"] == Reason::Waiting || propagated["reason"] == Reason::Propagated {
            propagated = self
                .acknowledged(key, (&version, generation), &problems)
                .unwrap_or(propagated);
        }
        let is_served = propagated["status"] == "True" || propagated["reason"] == Reason::Partial;
        conditions.insert(0, propagated);
        let replaced = operator_status::ingress_replacements(view.planner.translation(), &report);
        conditions.extend(replaced.into_iter().map(|message| {
            json!(Condition::yes(
                types::RESTRICTION_REPLACED,
                Reason::Replaced,
                message,
                generation
            ))
        }));
        let settings = report.findings.iter().map(
            |one| json!({"name": one.place(), "verdict": one.verdict, "message": one.message}),
        );
        let mut status = json!({"version": version, "conditions": conditions, "addresses": Value::from_iter(addresses.addresses.iter().map(|one| json!({"type": one.kind, "value": one.value}))), "settings": Value::from_iter(settings)});
        // external-dns sends the clients to this address at once, and the other controller may still serve what we refuse.
        let stays_with_other = report.is_adopted
            && problems.iter().any(|one| {
                one.reason == Reason::SettingRefused || one.condition == types::ACCEPTED
            });
        if report.is_status_writable
            && !stays_with_other
            && is_served
            && !addresses.addresses.is_empty()
        {
            let entries = addresses.addresses.iter().map(
                |one| json!({if one.kind == "Hostname" { "hostname" } else { "ip" }: one.value}),
            );
            status["loadBalancer"] = json!({"ingress": Value::from_iter(entries)});
        }
        Some(status)
    }

    /// The true condition Propagated of this version. The changes of other Ingresses of its host do not revoke it.
    fn acknowledged(
        &self,
        key: &ObjectKey,
        (version, generation): (&str, i64),
        problems: &[Defect],
    ) -> Option<Value> {
        let statuses = self.statuses.read();
        let old = statuses
            .get(key)
            .filter(|old| old["version"] == version && defects(old) == problems)?;
        let propagated = &old["conditions"][0];
        (propagated["status"] == "True" && propagated["observedGeneration"] == generation)
            .then(|| propagated.clone())
    }

    /// The rollout of the host that is furthest behind. Hosts that are not served have their own conditions.
    fn propagated(
        &self,
        view: View<'_>,
        key: &ObjectKey,
        report: &Report<'_>,
        generation: i64,
    ) -> Condition {
        let of_host = |gateway| {
            let progress = self.progress.gateway(gateway).cloned().unwrap_or_default();
            let front = front(view, gateway).and_then(|front| self.progress.gateway(front));
            let waiting = self.reason_to_wait(key);
            let facts = ParentFacts {
                propagated: progress.serves(progress.committed)
                    && front.is_some_and(|front| front.propagated.0 > 0)
                    && waiting.is_none(),
                took_ms: Some(progress.took.as_millis() as u64),
                waiting: waiting.or_else(|| waiting_reason(&progress)),
                shards: progress.shards,
                ..ParentFacts::default()
            };
            rollout_condition(progress.committed, &facts, generation)
        };
        let served = report.gateways.iter().copied().filter(|gateway| {
            !report.is_waiting && !view.planner.translation().ports(gateway).is_empty()
        });
        let slowest = served
            .map(of_host)
            .min_by_key(|condition| condition.reason == Reason::Propagated);
        slowest.unwrap_or_else(|| {
            Condition::no(
                types::PROPAGATED,
                Reason::Invalid,
                "this version is not served",
                generation,
            )
        })
    }

    fn addresses(&self, view: View<'_>, report: &Report<'_>) -> GatewayFacts {
        let mut facts = GatewayFacts::default();
        if let Some(front) = report
            .gateways
            .iter()
            .filter(|gateway| !view.planner.translation().ports(gateway).is_empty())
            .find_map(|gateway| front(view, gateway))
        {
            self.add_addresses(view, front, &mut facts);
        }
        facts
    }
}

fn front<'a>(view: View<'a>, gateway: &GatewayKey) -> Option<&'a GatewayKey> {
    let present = || view.planner.translation().sharing(gateway)?.front();
    view.planner.front_in_status(gateway).or_else(present)
}

fn missing_input(view: View<'_>, report: &Report<'_>) -> Option<Defect> {
    let index = view.planner.index();
    let map = report
        .config_map
        .filter(|map| index.config_map(map).is_none());
    let cause = match map {
        Some(map) if !index.is_unread(map) => format!(
            "{map} of ingress-nginx is missing, or outside the watched namespaces; restore it, or correct the value ingress.configMap of the chart, or the configMap of its entry in ingress.classes"
        ),
        _ if view
            .planner
            .versions()
            .ingresses()
            .ingress_above(index.level())
            .is_some() =>
        {
            "Ingresses need a higher format level; see `shardway status`".to_owned()
        }
        _ if report.is_waiting => {
            "the operator cannot read all objects that the Ingress needs; see `shardway status`"
                .to_owned()
        }
        _ => return None,
    };
    let (condition, effect) = match report.is_waiting {
        true => (types::RESOLVED_REFS, "changes are not served"),
        false => (
            types::DEGRADED,
            "changes are served only until the operator restarts",
        ),
    };
    let message = format!("{cause}. Meanwhile, {effect}");
    Some(Defect::new(condition, Reason::InvalidParameters, message))
}
