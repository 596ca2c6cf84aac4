//! Finds the objects that have another effect than in 0.1.0, for `check` and `doctor`. [pure]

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
