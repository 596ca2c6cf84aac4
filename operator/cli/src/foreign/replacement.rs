//! Whether our policies do what a policy of another gateway does. During a migration, both gateways serve a target. [pure]

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::Value;

use super::CLIENT_CERTIFICATES;
use crate::objects::{list, text};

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

/// `of_namespace` has the objects of the namespace. `migrate` keeps the name of a policy, or adds a suffix.
pub(super) fn is_replaced(
    policy: &Document,
    (key, object): (&ObjectKey, &Value),
    of_namespace: &[(ObjectKey, &Value)],
) -> bool {
    if policy.object.pointer(CLIENT_CERTIFICATES).is_some() {
        return object.pointer("/spec/tls/frontend").is_some();
    }
    let namesakes = of_namespace.iter().filter(|(own, _)| {
        let suffix = own.name.strip_prefix(&policy.name);
        matches!(
            Kind::of(own),
            Some(Kind::SecurityPolicy | Kind::TrafficPolicy)
        ) && suffix.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    });
    let specs = Vec::from_iter(namesakes.map(|(_, own)| &own["spec"]));
    sections(&policy.object["spec"], key, object).all(|section| {
        let covers =
            |spec: &&&Value| sections(spec, key, object).any(|own| own.is_none() || own == section);
        let covering = || specs.iter().filter(covers);
        let given = BTreeSet::from_iter(covering().flat_map(|spec| protections(spec, &OWN)));
        covering().any(|spec| refuses_all(spec)) || suffices(policy, &given)
    })
}

/// The listeners or rules of the object that a policy targets; `None` is the whole object.
pub(super) fn sections<'v>(
    spec: &'v Value,
    key: &'v ObjectKey,
    object: &'v Value,
) -> impl Iterator<Item = Option<&'v str>> {
    let has_labels = |selector: &&Value| {
        let mut wanted = selector["matchLabels"].as_object().into_iter().flatten();
        let labels = &object["metadata"]["labels"];
        let meets = |expression: &Value| {
            let label = labels.get(text(&expression["key"]));
            let is_listed = list(&expression["values"]).any(|value| label == Some(value));
            match expression["operator"].as_str() {
                Some("In") => is_listed,
                Some("NotIn") => !is_listed,
                Some("DoesNotExist") => label.is_none(),
                _ => label.is_some(),
            }
        };
        wanted.all(|(name, value)| labels.get(name) == Some(value))
            && list(&selector["matchExpressions"]).all(meets)
    };
    let references = list(&spec["targetRefs"]).chain([&spec["targetRef"]]);
    references
        .filter(|reference| text(&reference["name"]) == *key.name)
        .chain(list(&spec["targetSelectors"]).filter(has_labels))
        .filter(|target| text(&target["kind"]) == *key.kind)
        .map(|target| target["sectionName"].as_str())
}

fn suffices(policy: &Document, given: &BTreeSet<Protection>) -> bool {
    let spec = &policy.object["spec"];
    let needed = BTreeSet::from_iter(protections(spec, &FOREIGN));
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_selector_targets_only_the_objects_that_meet_its_expressions() {
        let (key, route) = (
            Kind::HttpRoute.object("a", "shop"),
            json!({"metadata": {"labels": {"tier": "public"}}}),
        );
        for (operator, expected) in [("In", 0), ("NotIn", 1), ("Exists", 1), ("DoesNotExist", 0)] {
            let expressions = json!([{"key": "tier", "operator": operator, "values": ["staff"]}]);
            let spec = json!({"targetSelectors": [{"kind": "HTTPRoute", "matchExpressions": expressions}]});
            assert_eq!(
                sections(&spec, &key, &route).count(),
                expected,
                "{operator}"
            );
        }
    }
}
