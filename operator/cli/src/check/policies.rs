//! Valid policies that probably restrict less than their author expects. [pure]

use std::net::IpAddr;

use api::condition::{Reason, types};
use api::{Kind, ObjectKey};
use api::{Problem, problem};
use operator_objects::Document;
use serde_json::Value;

use crate::objects::{list, text};

/// Warnings about the fields of a policy.
pub(super) fn of_spec(document: &Document) -> Vec<Problem> {
    if !Kind::REQUEST_POLICIES
        .iter()
        .any(|kind| kind.is(&document.group, &document.kind))
    {
        return Vec::new();
    }
    let spec = &document.object["spec"];
    let empty = spec
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(_, value)| value.is_null());
    let empty = empty.map(|(name, _)| {
        problem!(
            "spec.{name}",
            "has no value, so it has no effect; indent its settings, or write {{}} for its defaults"
        )
    });
    let ranges = list(&spec["clientIPs"]["allow"])
        .map(text)
        .filter(|range| has_host_bits(range) == Some(true));
    let ranges = ranges.map(|range| problem!("spec.clientIPs.allow", "{range} allows the whole network around this address; correct the length, or write the first address of the network"));
    empty
        .chain(ranges)
        .chain(wildcards(spec))
        .chain(envoy_path(spec))
        .collect()
}

/// A Deny rule with such a value lets everyone pass.
fn wildcards(spec: &Value) -> impl Iterator<Item = Problem> {
    list(&spec["authorization"]["rules"]).enumerate().filter_map(|(position, rule)| {
        let claims = list(&rule["claims"]).filter(|claim| claim["type"] != "Wildcard").flat_map(|claim| list(&claim["values"]));
        let value = list(&rule["users"]).chain(claims).map(text).find(|value| value.contains('*'))?;
        Some(problem!(
            "spec.authorization.rules[{position}]",
            "{value:?} matches only this exact text; for a wildcard, use a claim with type: Wildcard"
        ))
    })
}

/// The field `path` of Envoy Gateway is our `pathPrefix`. With `path`, these endpoints of Authelia and Authentik judge `/` for each request.
fn envoy_path(spec: &Value) -> Option<Problem> {
    let path = spec["extAuth"]["path"].as_str()?;
    let is_for_envoy = ["/ext-authz", "/auth/envoy"]
        .iter()
        .any(|end| path.trim_end_matches('/').ends_with(end));
    is_for_envoy.then(|| {
        problem!(
            "spec.extAuth.path",
            "this endpoint expects the path of the request after its own, so it judges / for each request; rename the field to pathPrefix"
        )
    })
}

/// Warnings about the fields of a SecurityPolicy that have no effect. The status does not count them as problems.
pub(super) fn of_status(key: &ObjectKey, status: &Value) -> Vec<Problem> {
    let ancestors =
        list(&status["ancestors"]).filter(|_| Kind::of(key) == Some(Kind::SecurityPolicy));
    let conditions = ancestors.flat_map(|ancestor| list(&ancestor["conditions"]));
    let lost = conditions.filter(|condition| {
        condition["type"] == types::PROGRAMMED
            && matches!(
                Reason::of(condition),
                Some(Reason::Overridden | Reason::PartiallyProgrammed)
            )
    });
    lost.map(|condition| Problem::invalid(text(&condition["message"])))
        .collect()
}

fn has_host_bits(range: &str) -> Option<bool> {
    let (address, length) = range.split_once('/')?;
    let bits = match address.parse().ok()? {
        IpAddr::V4(address) => u128::from(address.to_bits()) << 96,
        IpAddr::V6(address) => address.to_bits(),
    };
    Some(bits.checked_shl(length.parse().ok()?)? != 0)
}
