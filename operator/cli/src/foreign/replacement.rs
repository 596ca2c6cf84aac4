//! Whether our policies do what a policy of another gateway does. During a migration, both gateways serve a target. [pure]

use std::collections::BTreeSet;

use api::Kind;
use operator_objects::Document;
use serde_json::Value;

use super::inventory::{Entry, Inventory};
use super::reach::references;
use crate::objects::list;

const CLIENT_CERTIFICATES: &str = "/spec/tls/clientValidation";

/// Fields of one class can replace each other, as a login replaces passwords. Their values are not compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Protection {
    Authentication,
    Authorization,
    Csrf,
    Cors,
    RateLimit,
    Processor,
}

use Protection::{Authentication, Authorization, Cors, Csrf, Processor, RateLimit};

/// The fields of our SecurityPolicy and TrafficPolicy.
const OWN: [(&str, Protection); 12] = [
    ("processors", Processor),
    ("basicAuth", Authentication),
    ("apiKey", Authentication),
    ("jwt", Authentication),
    ("oidc", Authentication),
    ("extAuth", Authentication),
    ("extAuth", Authorization),
    ("authorization", Authorization),
    ("clientIPs", Authorization),
    ("csrf", Csrf),
    ("cors", Cors),
    ("rateLimits", RateLimit),
];

/// The fields of Envoy Gateway and kgateway that refuse requests.
const FOREIGN: [(&str, Protection); 11] = [
    ("basicAuth", Authentication),
    ("apiKeyAuth", Authentication),
    ("jwt", Authentication),
    ("jwtAuth", Authentication),
    ("oidc", Authentication),
    ("oauth2", Authentication),
    ("extAuth", Authentication),
    ("authorization", Authorization),
    ("rbac", Authorization),
    ("csrf", Csrf),
    ("rateLimit", RateLimit),
];

/// Whether it is known not to refuse requests.
pub(super) fn only_tunes(policy: &Document) -> bool {
    let lacks =
        |field| policy.group == operator_envoy::GROUP && policy.object.pointer(field).is_none();
    match policy.kind.as_str() {
        "BackendTrafficPolicy" => lacks("/spec/rateLimit"),
        "ClientTrafficPolicy" => lacks(CLIENT_CERTIFICATES),
        _ => false,
    }
}

/// `sections` are the listeners or rules of the target; `None` is all of it. `migrate` keeps the
/// name of a policy, or adds a suffix.
pub(super) fn is_replaced(
    policy: &Document,
    target: &Entry<'_>,
    sections: &[Option<&str>],
    inventory: &Inventory<'_>,
) -> bool {
    if policy.object.pointer(CLIENT_CERTIFICATES).is_some() {
        return target.object.pointer("/spec/tls/frontend").is_some();
    }
    let near = inventory.within(Some(&target.key.namespace));
    let mut namesakes = near
        .flat_map(|namespace| &namespace.policies)
        .filter(|own| {
            let suffix = own.key.name.strip_prefix(&policy.name);
            suffix.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
        });
    if only_tunes(policy) {
        return namesakes.next().is_some();
    }
    let namesakes: Vec<_> = namesakes
        .filter(|own| own.is(Kind::SecurityPolicy) || own.is(Kind::TrafficPolicy))
        .collect();
    sections.iter().all(|section| {
        let covering = namesakes.iter().filter(|own| {
            let mut targets = references(own).into_iter().filter(|one| one.names(target));
            targets.any(|own| own.section.is_none() || own.section == *section)
        });
        let specs: Vec<_> = covering.map(|own| &own.object["spec"]).collect();
        let given = specs
            .iter()
            .flat_map(|spec| protections(spec, &OWN))
            .collect();
        specs.iter().any(|spec| refuses_all(spec)) || suffices(policy, &given)
    })
}

fn suffices(policy: &Document, given: &BTreeSet<Protection>) -> bool {
    let spec = &policy.object["spec"];
    // Other gateways group these fields, for example below `traffic`.
    let groups = spec
        .as_object()
        .into_iter()
        .flat_map(|fields| fields.values());
    let groups = groups
        .filter(|_| policy.group != operator_envoy::GROUP)
        .chain([spec]);
    let needed: BTreeSet<_> = groups
        .flat_map(|group| protections(group, &FOREIGN))
        .collect();
    let one_of: &[Protection] = match policy.kind.as_str() {
        "RequestAuthentication" => &[Authentication],
        "RateLimitPolicy" => &[RateLimit],
        "AuthorizationPolicy" | "AuthPolicy" => &[Authentication, Authorization],
        _ if !needed.is_empty() => return needed.is_subset(given),
        _ if !spec["cors"].is_null() => &[Cors],
        // What an extension or an unknown field does is not known.
        "SecurityPolicy" => &[Authentication, Authorization, Csrf],
        _ => &[Authentication, Authorization, Csrf, RateLimit, Processor],
    };
    one_of.iter().any(|protection| given.contains(protection))
}

fn protections<'v>(
    spec: &'v Value,
    fields: &'static [(&str, Protection)],
) -> impl Iterator<Item = Protection> + 'v {
    let set = fields.iter().filter(|(field, _)| !spec[field].is_null());
    set.map(|(_, protection)| *protection)
}

/// `migrate` writes such a policy for a restriction that it cannot convert.
fn refuses_all(spec: &Value) -> bool {
    let is_denied = |range: &&str| list(&spec["clientIPs"]["deny"]).any(|one| one == range);
    ["0.0.0.0/0", "::/0"].iter().all(is_denied)
}
