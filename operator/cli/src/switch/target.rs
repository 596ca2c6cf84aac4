//! Whether one Ingress can move, and the annotations that move it. [pure]

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use api::condition::{Reason, types};
use api::ingress::{EXTERNAL_DNS_PREFIXES, SWITCHED_ANNOTATION};
use operator_status::verdict::{Condition, Verdict, verdict};
use serde_json::{Value, json};

use super::hosts::published_by;
use crate::objects::{list, text};
use crate::query::Id;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Readiness {
    /// Another controller has the Ingress alone.
    OtherClass,
    Pending(String),
    /// `addresses` are separated by commas.
    Served {
        addresses: String,
        problems: Vec<String>,
    },
    /// Not even `--force` moves it.
    Impossible(String),
}

/// Where the clients of a switched Ingress would go without its target.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Destination {
    Shardway,
    Elsewhere,
    Nowhere,
}

/// A patch of one Ingress.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) ingress: Id,
    /// As in a merge patch, null removes an annotation.
    annotations: Value,
    /// The version of the Ingress that the command has judged.
    resource_version: Option<String>,
    hosts: Vec<String>,
    /// What external-dns publishes after the patch.
    addresses: String,
}

/// Judges an Ingress that has the operator's status.
pub(super) fn readiness(ingress: &Value) -> Readiness {
    let status = &ingress["status"];
    let first = &status["conditions"][0];
    if first["reason"] == Reason::OtherClass {
        return Readiness::OtherClass;
    }
    let addresses: Vec<String> = list(&status["addresses"])
        .map(|address| text(&address["value"]))
        .collect();
    let addresses = addresses.join(",");
    let judged = |is_strict| {
        let goal = Condition {
            condition: types::PROPAGATED,
            is_strict,
        };
        verdict(status, &ingress["metadata"]["generation"], goal)
    };
    match (judged(false), judged(true)) {
        (Verdict::Met(..), _) if addresses.is_empty() => {
            Readiness::Pending("Shardway has no address yet".into())
        }
        (Verdict::Met(_, problems), _) => match user_target(ingress) {
            Some((name, target)) => Readiness::Impossible(format!(
                "{name} sends its clients to {target}; point that at {addresses}, or remove the annotation"
            )),
            None => Readiness::Served {
                addresses,
                problems,
            },
        },
        (_, Verdict::Refused(reason)) => Readiness::Impossible(reason),
        (_, Verdict::Pending(reason) | Verdict::Blocked(reason) | Verdict::Met(reason, _)) => {
            Readiness::Pending(reason)
        }
    }
}

pub(super) fn is_switched(ingress: &Value) -> bool {
    ingress["metadata"]["annotations"][SWITCHED_ANNOTATION].is_string()
}

pub(super) fn without_target(ingress: &Value) -> Destination {
    let addresses = published_without_target(ingress);
    let of_shardway = text(&ingress["metadata"]["annotations"][SWITCHED_ANNOTATION]);
    if addresses.is_empty() {
        Destination::Nowhere
    } else if address_set(&of_shardway) == address_set(&addresses) {
        Destination::Shardway
    } else {
        Destination::Elsewhere
    }
}

impl Change {
    pub(super) fn to_shardway(id: &Id, ingress: &Value, addresses: String) -> Self {
        let names = target_names().chain([SWITCHED_ANNOTATION.to_owned()]);
        let annotations = names.map(|name| (name, json!(addresses))).collect();
        Self::new(id, ingress, annotations, addresses)
    }

    /// A target that the user has edited since the switch stays.
    pub(super) fn back(id: &Id, ingress: &Value) -> Self {
        let present = &ingress["metadata"]["annotations"];
        let names = target_names().filter(|name| present[name] == present[SWITCHED_ANNOTATION]);
        let names = names.chain([SWITCHED_ANNOTATION.to_owned()]);
        let annotations = names.map(|name| (name, Value::Null)).collect();
        Self::new(id, ingress, annotations, published_without_target(ingress))
    }

    /// The merge patch. The API server refuses it if the Ingress has changed, because it could
    /// replace or remove a target that a user has just set.
    pub(super) fn patch(&self) -> Value {
        let mut metadata = json!({"annotations": self.annotations});
        if let Some(version) = &self.resource_version {
            metadata["resourceVersion"] = json!(version);
        }
        json!({"metadata": metadata})
    }

    fn new(id: &Id, ingress: &Value, annotations: Value, addresses: String) -> Self {
        Self {
            ingress: id.clone(),
            annotations,
            resource_version: ingress["metadata"]["resourceVersion"]
                .as_str()
                .map(str::to_owned),
            hosts: published_by(ingress).into_iter().collect(),
            addresses,
        }
    }
}

impl Change {
    /// Its element in the output of `-o json`.
    pub(super) fn json(&self) -> Value {
        let addresses: Vec<&str> = self.addresses.split_terminator(',').collect();
        let ingress = api_admin::ObjectRef::from(&self.ingress.key());
        json!({"ingress": ingress, "hosts": self.hosts, "addresses": addresses})
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let addresses = if self.addresses.is_empty() {
            "no address"
        } else {
            &self.addresses
        };
        write!(
            f,
            "{}: {} -> {addresses}",
            self.ingress,
            self.hosts.join(", ")
        )
    }
}

fn published_without_target(ingress: &Value) -> String {
    let of_status: Vec<&str> = list(&ingress["status"]["loadBalancer"]["ingress"])
        .filter_map(|entry| entry["ip"].as_str().or(entry["hostname"].as_str()))
        .collect();
    user_target(ingress).map_or_else(|| of_status.join(","), |(_, target)| target)
}

/// Neither the order of addresses nor their spelling changes a record.
fn address_set(addresses: &str) -> BTreeSet<String> {
    let canonical = |address: &str| match address.parse::<IpAddr>() {
        Ok(ip) => ip.to_string(),
        Err(_) => address.trim_end_matches('.').to_ascii_lowercase(),
    };
    addresses.split(',').map(str::trim).map(canonical).collect()
}

fn target_names() -> impl Iterator<Item = String> {
    EXTERNAL_DNS_PREFIXES
        .iter()
        .map(|prefix| format!("{prefix}target"))
}

/// The name and the value of a target annotation that `switch` has not set. A target would hide
/// `target-from`, so that counts too.
fn user_target(ingress: &Value) -> Option<(String, String)> {
    let annotations = &ingress["metadata"]["annotations"];
    let names = target_names().chain(target_names().map(|name| name + "-from"));
    let mut targets = names.filter_map(|name| Some((annotations.get(&name)?, name)));
    let (target, name) =
        targets.find(|(target, _)| **target != annotations[SWITCHED_ANNOTATION])?;
    Some((name, text(target)))
}

#[cfg(test)]
mod tests {
    use api::Kind;

    use super::*;

    const TARGET: &str = "external-dns.alpha.kubernetes.io/target";

    fn served(annotations: &Value) -> Value {
        let propagated = json!({"type": types::PROPAGATED, "status": "True", "reason": "Propagated", "observedGeneration": 1});
        json!({
            "metadata": {"generation": 1, "annotations": annotations},
            "spec": {"rules": [{"host": "shop.test"}]},
            "status": {
                "conditions": [propagated],
                "addresses": [{"value": "192.0.2.2"}, {"value": "2001:db8::2"}],
                "loadBalancer": {"ingress": [{"hostname": "old.test"}]},
            },
        })
    }

    #[test]
    fn an_ingress_waits_for_its_current_version_and_for_an_address() {
        let mut ingress = served(&json!({}));
        let addresses = "192.0.2.2,2001:db8::2".into();
        assert_eq!(
            readiness(&ingress),
            Readiness::Served {
                addresses,
                problems: Vec::new()
            }
        );
        ingress["metadata"]["generation"] = json!(2);
        assert!(matches!(readiness(&ingress), Readiness::Pending(_)));
        ingress["metadata"]["generation"] = json!(1);
        ingress["status"]["addresses"] = json!([]);
        assert!(matches!(readiness(&ingress), Readiness::Pending(_)));
    }

    #[test]
    fn the_order_and_the_spelling_of_addresses_do_not_matter() {
        let mut ingress = served(&json!({SWITCHED_ANNOTATION: "192.0.2.2,2001:db8::2"}));
        for (ips, expected) in [
            (&["2001:DB8:0::2", "192.0.2.2"][..], Destination::Shardway),
            (&["192.0.2.2"], Destination::Elsewhere),
            (&["192.0.2.2", "2001:db8::3"], Destination::Elsewhere),
        ] {
            ingress["status"]["loadBalancer"]["ingress"] =
                ips.iter().map(|ip| json!({"ip": ip})).collect();
            assert_eq!(without_target(&ingress), expected, "{ips:?}");
        }
    }

    #[test]
    fn a_patch_applies_only_to_the_version_that_was_judged() {
        let id = Id::new(Kind::Ingress.into(), "shop", "web");
        let mut ingress = served(&json!({}));
        ingress["metadata"]["resourceVersion"] = json!("41");
        for change in [
            Change::to_shardway(&id, &ingress, "192.0.2.9".into()),
            Change::back(&id, &ingress),
        ] {
            assert_eq!(change.patch()["metadata"]["resourceVersion"], "41");
        }
    }

    #[test]
    fn a_target_of_the_user_is_neither_replaced_nor_removed() {
        let id = Id::new(Kind::Ingress.into(), "shop", "web");
        let own = served(&json!({TARGET: "tunnel.test"}));
        assert!(matches!(readiness(&own), Readiness::Impossible(_)));
        let indirect = served(&json!({"external-dns.kubernetes.io/target-from": "services/cdn#"}));
        assert!(matches!(readiness(&indirect), Readiness::Impossible(_)));

        let mut annotations = Change::to_shardway(&id, &own, "192.0.2.9".into()).annotations;
        assert!(matches!(
            readiness(&served(&annotations)),
            Readiness::Served { .. }
        ));
        let back = Change::back(&id, &served(&annotations));
        assert_eq!(back.annotations.get(TARGET), Some(&Value::Null));
        assert_eq!(back.to_string(), "Ingress shop/web: shop.test -> old.test");

        annotations[TARGET] = json!("tunnel.test");
        let back = Change::back(&id, &served(&annotations));
        assert_eq!(back.annotations.get(TARGET), None);
        assert_eq!(
            back.to_string(),
            "Ingress shop/web: shop.test -> tunnel.test"
        );
    }
}
