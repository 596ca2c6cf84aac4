//! The listeners and rules of objects as shards serve them, each with the fields of policies that are in effect there. [pure]
//!
//! They come from the entries, and not from the policies themselves. So they include the fields of a Tenant, and the last valid version
//! of a policy with a mistake.

use std::collections::{BTreeMap, BTreeSet};

use api::{
    BackendKey, GatewayKey, Kind, ListenerKey, ListenerOwner, ObjectKey, Revision, RouteKey,
};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::units::Units;
use api_snapshot::{FactKey, GatewayEntry, GatewayEntryKey, Op, decode};
use shard_proxy_table::{Listener, Policies, Rule};

use crate::fields::{self, Field};
use crate::target::Target;
use crate::{gateways, text};

/// Listeners or rules in one text. A Gateway can have thousands of listeners.
const POINTS_MAX: usize = 8;

/// What one or more Gateways serve for an object.
#[derive(Default)]
pub struct EffectiveConfig {
    /// The rules of a route or an Ingress, once for each Gateway.
    pub rules: Vec<ServedRule>,
    points: Vec<PolicyPoint>,
}

/// A rule in one Gateway.
pub struct ServedRule {
    /// Its route. That of an Ingress is derived.
    pub route: RouteKey,
    /// Its position in the rules of that route.
    pub position: u16,
    /// `rules[0]`; for an Ingress, the field with the path.
    pub field: String,
    /// Its entry.
    pub entry: GatewayEntry,
    /// Its own filters, timeouts and retries, and those of its backends.
    pub steps: Vec<String>,
    /// These steps with the units that users write.
    pub step_texts: Vec<String>,
}

/// A listener, or a rule on one of its listeners.
struct PolicyPoint {
    /// As [`ServedRule::field`].
    rule: Option<String>,
    /// As users name it.
    listener: String,
    fields: Vec<Field>,
}

impl EffectiveConfig {
    /// Each field and source once, with the rules or listeners to which it applies. Fields with the same name are in the order in which they run.
    pub fn fields(&self) -> Vec<(&Field, String)> {
        let mut by_field: BTreeMap<&Field, (usize, Vec<&PolicyPoint>)> = BTreeMap::new();
        for point in &self.points {
            for same_name in point.fields.chunk_by(|a, b| a.name == b.name) {
                for (at, field) in same_name.iter().enumerate() {
                    let (position, points) = by_field.entry(field).or_default();
                    *position = at.max(*position);
                    points.push(point);
                }
            }
        }
        let mut all = Vec::from_iter(by_field);
        all.sort_by_key(|(field, (position, _))| (field.name, *position));
        let all = all.into_iter();
        Vec::from_iter(all.map(|(field, (_, own))| (field, applies_to_text(&own, &self.points))))
    }

    /// The backends of its rules.
    pub fn backends(&self) -> BTreeSet<BackendKey> {
        let facts = self.rules.iter().flat_map(|of| of.entry.shared_facts());
        let keys = facts.filter_map(|fact| match fact {
            FactKey::Backend(key) => Some(key),
            _ => None,
        });
        keys.collect()
    }
}

/// Adds what one Gateway serves for some Gateways, ListenerSets, routes and Ingresses.
///
/// # Errors
/// If a shard would refuse an entry.
pub fn collect_from_gateway(
    gateway: &GatewayKey,
    entries: &[Op],
    objects: &BTreeSet<ObjectKey>,
    all: &mut BTreeMap<ObjectKey, EffectiveConfig>,
) -> anyhow::Result<()> {
    let table = gateways::table(gateway, Revision(1), entries)?;
    let owner = |listener: &ListenerKey| match &listener.owner {
        ListenerOwner::Gateway => Kind::Gateway.object(&gateway.namespace, &gateway.name),
        ListenerOwner::ListenerSet(set) => Kind::ListenerSet.object(&set.namespace, &set.name),
    };
    let mut listeners = Vec::from_iter(table.listeners());
    listeners.retain(|listener| objects.contains(&owner(&listener.key)));
    for listener in listeners {
        let point = PolicyPoint {
            rule: None,
            listener: listener.key.name.clone(),
            fields: in_effect(
                listener,
                table.policies(&listener.key, None).map(AsRef::as_ref),
                None,
            ),
        };
        let own = all.entry(owner(&listener.key)).or_default();
        own.points.push(point);
    }
    let rules = BTreeMap::from_iter(table.rules().map(|of| ((&*of.route, of.index), &**of)));
    let stream_rules = table.stream_rules();
    let stream_rules = BTreeMap::from_iter(stream_rules.map(|of| ((&of.route, of.index), &**of)));
    for op in entries {
        let (GatewayEntryKey::Rule(route, index), Some(value)) =
            (decode("entry key", &op.key)?, &op.value)
        else {
            continue;
        };
        let object = route.object().source();
        if !objects.contains(&object) {
            continue;
        }
        let entry: GatewayEntry = decode("entry", value)?;
        let rule = rules.get(&(&route, index)).copied();
        let field = match rule.and_then(Rule::name) {
            Some(name) if Kind::of(&object) == Some(Kind::Ingress) => name.to_owned(),
            _ => format!("rules[{index}]"),
        };
        let own = all.entry(object).or_default();
        let attached = BTreeSet::from_iter(entry.attachments().iter().flat_map(|of| &of.listeners));
        for listener in attached.into_iter().filter_map(|key| table.listener(key)) {
            let policies = match stream_rules.get(&(&route, index)) {
                Some(rule) => table.stream_policies(&listener.key, rule),
                None => table.policies(&listener.key, rule),
            };
            let parent = owner(&listener.key);
            own.points.push(PolicyPoint {
                rule: Some(field.clone()),
                listener: format!("{}/{}/{}", parent.namespace, parent.name, listener.key.name),
                fields: in_effect(listener, policies.map(AsRef::as_ref), rule),
            });
        }
        let steps = |units| rule.map_or_else(Vec::new, |rule| own_steps(rule, units));
        own.rules.push(ServedRule {
            steps: steps(Units::Base),
            step_texts: steps(Units::Written),
            route,
            position: index,
            field,
            entry,
        });
    }
    Ok(())
}

fn in_effect(
    listener: &Listener,
    policies: Option<&Policies<Target>>,
    rule: Option<&Rule<Target>>,
) -> Vec<Field> {
    let mut all = fields::of_clients(listener);
    if let Some(policies) = policies {
        all.extend(match listener.spec.protocol {
            ListenerProtocol::Http | ListenerProtocol::Https => fields::of_requests(policies, rule),
            _ => fields::of_connections(policies),
        });
    }
    all
}

fn own_steps(rule: &Rule<Target>, units: Units) -> Vec<String> {
    let steps = text::rule_steps(rule, None).into_iter();
    let mut texts = Vec::from_iter(steps.map(|step| match step.type_ {
        "filter" => step.described(units).to_owned(),
        other => format!("{other}: {}", step.described(units)),
    }));
    for (at, backend) in rule.backends.iter().enumerate() {
        let Some(target) = &backend.target else {
            continue;
        };
        let steps = text::backend_steps(rule, at).into_iter();
        texts.extend(
            steps.map(|step| format!("for {}: {}", target.key.name, step.described(units))),
        );
    }
    texts
}

/// Names some of the points of an object as briefly as possible.
fn applies_to_text(own: &[&PolicyPoint], all: &[PolicyPoint]) -> String {
    if own.len() == all.len() {
        let is_route = all.iter().any(|point| point.rule.is_some());
        return if is_route {
            "all rules"
        } else {
            "all listeners"
        }
        .into();
    }
    let own_keys = BTreeSet::from_iter(
        own.iter()
            .map(|point| (point.rule.as_ref(), &point.listener)),
    );
    let others = all
        .iter()
        .map(|point| (point.rule.as_ref(), &point.listener));
    let (other_rules, other_listeners): (BTreeSet<_>, BTreeSet<_>) =
        others.filter(|key| !own_keys.contains(key)).unzip();
    let names = own_keys.iter().map(|(rule, listener)| match rule {
        Some(field) if !other_rules.contains(rule) => (*field).clone(),
        Some(field) if other_listeners.contains(listener) => {
            format!("{field} on {listener}")
        }
        _ => format!("listener {listener}"),
    });
    let names = Vec::from_iter(BTreeSet::from_iter(names));
    match names.split_at_checked(POINTS_MAX) {
        Some((shown, others @ [_, ..])) => {
            format!("{} and {} more", shown.join(", "), others.len())
        }
        _ => names.join(", "),
    }
}
