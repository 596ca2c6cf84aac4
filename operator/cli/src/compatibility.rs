//! Finds the objects and defaults that have another effect than in an earlier release, for `check`,
//! `status` and `doctor`. [pure]

use std::net::IpAddr;

use api::Kind;
use serde_json::Value;

use crate::objects::list;

/// A field whose effect has changed.
pub(crate) struct Notice {
    pub(crate) field: &'static str,
    pub(crate) message: String,
    pub(crate) fix: String,
}

/// The old default of ExternalAuth, if the leader with this `/api/v1/info` has it.
fn old_auth_headers(info: &Value) -> Option<Notice> {
    let state = &info["externalAuth"];
    if state["headers"] != "AllByDefault" {
        return None;
    }
    let examples: Vec<&str> = list(&state["examples"]).filter_map(Value::as_str).collect();
    let count = state["relyingObjects"].as_u64().unwrap_or_default();
    let more = match count.saturating_sub(examples.len() as u64) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let set =
        "set externalAuthHeaders: Listed in the ShardPool (Helm value pool.externalAuthHeaders)";
    Some(Notice {
        field: "spec.externalAuthHeaders",
        message: "an ExternalAuth filter without allowedResponseHeaders copies all headers of its authorizer, which Gateway API v1.7.1 forbids".into(),
        fix: if examples.is_empty() {
            format!("no object relies on that, so {set}")
        } else {
            format!(
                "list the trusted headers, and no control header, in {}{more}; then {set}",
                examples.join(", ")
            )
        },
    })
}

/// The adopted IngressClasses on one address, if the leader with this `/api/v1/info` has several.
fn merged_classes(info: &Value) -> Option<Notice> {
    let names: Vec<&str> = list(&info["mergedIngressClasses"])
        .filter_map(Value::as_str)
        .collect();
    (!names.is_empty()).then(|| Notice {
        field: "ingress.adopt",
        message: format!(
            "the IngressClasses {} have one address, so each client can reach the hosts of all",
            names.join(", ")
        ),
        fix: "give each its own with the Helm value ingress.classes, which `shardway survey` writes, or set ingress.oneAddress=true".into(),
    })
}

/// The notices for the leader with this `/api/v1/info`.
pub(crate) fn of_installation(info: &Value) -> impl Iterator<Item = Notice> {
    old_auth_headers(info)
        .into_iter()
        .chain(merged_classes(info))
}

/// A backend whose name only the search path of a pod resolves. `is_service` gets a namespace and a name.
pub(crate) fn short_name(
    kind: Kind,
    object: &Value,
    is_service: &dyn Fn(&str, &str) -> bool,
) -> Option<Notice> {
    let spec = &object["spec"];
    let complete = "write a Service as NAME.NAMESPACE.svc";
    let (field, names, fix) = match kind {
        Kind::Service if spec["type"] == "ExternalName" => {
            ("spec.externalName", vec![&spec["externalName"]], complete)
        }
        Kind::EndpointSlice if object["addressType"] == "FQDN" => {
            let names = list(&object["endpoints"]).flat_map(|of| list(&of["addresses"]));
            ("endpoints", names.collect(), complete)
        }
        Kind::XBackend => (
            "spec.externalHostname.hostname",
            vec![&spec["externalHostname"]["hostname"]],
            "refer to a Service directly",
        ),
        _ => return None,
    };
    let mut names = names.into_iter().filter_map(Value::as_str);
    let name = names.find(|name| is_short(&name.to_ascii_lowercase(), is_service))?;
    Some(Notice {
        field,
        message: format!("since 0.2.0, shards resolve {name} without a search path"),
        fix: format!("{fix}, and give another host its full name"),
    })
}

fn is_short(name: &str, is_service: &dyn Fn(&str, &str) -> bool) -> bool {
    let mut labels = name.rsplit('.');
    match (labels.next(), labels.next()) {
        _ if name.parse::<IpAddr>().is_ok() => false,
        (None | Some("" | "svc" | "localhost"), _) => false,
        (Some(_), None) => true,
        (Some(last), Some(service)) => {
            let can_be_top_level =
                last.starts_with("xn--") || last.bytes().all(|byte| byte.is_ascii_alphabetic());
            !can_be_top_level || is_service(last, service)
        }
    }
}

/// A ClientPolicy that trusts a proxy.
pub(crate) fn trusted_proxy(kind: Kind, object: &Value) -> Option<Notice> {
    let from = object["spec"]["clientIP"]["from"].as_str()?;
    (kind == Kind::ClientPolicy && from != "Connection").then(|| Notice {
        field: "spec.clientIP",
        message: "since 0.2.0, backends get X-Forwarded-Host and the other X-Forwarded-* headers of the trusted proxy".into(),
        fix: "if the proxy passes on the values of clients, remove them with a RequestHeaderModifier".into(),
    })
}
