//! Valid policies that probably restrict less than their author expects. [pure]

use std::net::IpAddr;

use api::condition::{reasons, types};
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
    empty.chain(ranges).collect()
}

/// Warnings about the fields of a SecurityPolicy that have no effect. The status does not count them as problems.
pub(super) fn of_status(key: &ObjectKey, status: &Value) -> Vec<Problem> {
    let ancestors =
        list(&status["ancestors"]).filter(|_| Kind::of(key) == Some(Kind::SecurityPolicy));
    let conditions = ancestors.flat_map(|ancestor| list(&ancestor["conditions"]));
    let lost = conditions.filter(|condition| {
        condition["type"] == types::PROGRAMMED
            && [reasons::OVERRIDDEN, reasons::PARTIALLY_PROGRAMMED]
                .contains(&text(&condition["reason"]).as_str())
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
