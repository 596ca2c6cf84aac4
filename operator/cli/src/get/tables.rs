//! The columns of each kind. The last one shows a problem, if the object has one.

use api::Kind;
use serde_json::Value;

use super::Context;
use crate::objects::{conditions, list, text};
use crate::placement::shard_list;
use crate::table::{or_none, render};

pub(super) fn table(kind: Kind, found: &[&Value], context: &Context, wide: bool) -> String {
    match kind {
        Kind::GatewayClass => classes(found, context),
        Kind::Gateway => gateways(found, context, wide),
        Kind::ListenerSet => listener_sets(found, context),
        Kind::Tenant => tenants(found, context),
        kind if kind.route().is_some() => routes(found, context, wide),
        _ => others(found, context),
    }
}

/// The hostnames of an object's listeners, and the number of attached routes.
fn of_listeners(object: &Value, context: &Context) -> (String, String) {
    let hosts = list(&object["spec"]["listeners"]).map(|listener| text(&listener["hostname"]));
    let mut hosts: Vec<String> = hosts
        .map(|host| if host.is_empty() { "*".into() } else { host })
        .collect();
    let mut seen = std::collections::BTreeSet::new();
    hosts.retain(|host| seen.insert(host.clone()));
    (hosts.join(","), context.attached_routes(object).to_string())
}

/// The status of the condition `Programmed`, or `Partial`.
fn programmed(object: &Value) -> String {
    match condition(&object["status"], "Programmed") {
        None => "Unknown".into(),
        Some(found) if found["reason"] == api::condition::reasons::PARTIAL => {
            text(&found["reason"])
        }
        Some(found) => text(&found["status"]),
    }
}

fn listener_sets(found: &[&Value], context: &Context) -> String {
    let rows: Vec<Vec<String>> = found
        .iter()
        .map(|set| {
            let (hosts, attached) = of_listeners(set, context);
            vec![
                text(&set["metadata"]["namespace"]),
                text(&set["metadata"]["name"]),
                text(&set["spec"]["parentRef"]["name"]),
                programmed(set),
                attached,
                hosts,
                context.problem(set).unwrap_or_default(),
            ]
        })
        .collect();
    let headings = [
        "NAMESPACE",
        "NAME",
        "GATEWAY",
        "PROGRAMMED",
        "ATTACHED",
        "HOSTNAMES",
        "MESSAGE",
    ];
    render(&headings, &rows)
}

fn gateways(found: &[&Value], context: &Context, wide: bool) -> String {
    let mut headings = vec![
        "NAMESPACE",
        "NAME",
        "CLASS",
        "ADDRESS",
        "PROGRAMMED",
        "ATTACHED",
        "HOSTNAMES",
    ];
    if wide {
        headings.push("LISTENERS");
    }
    headings.push("MESSAGE");
    let rows: Vec<Vec<String>> = found
        .iter()
        .map(|gateway| {
            let listeners: Vec<&Value> = list(&gateway["spec"]["listeners"]).collect();
            let (hosts, attached) = of_listeners(gateway, context);
            let addresses: Vec<String> = list(&gateway["status"]["addresses"])
                .map(|address| text(&address["value"]))
                .collect();
            let mut row = vec![
                text(&gateway["metadata"]["namespace"]),
                text(&gateway["metadata"]["name"]),
                text(&gateway["spec"]["gatewayClassName"]),
                or_none(addresses.join(",")),
                programmed(gateway),
                attached,
                hosts,
            ];
            if wide {
                let ports: Vec<String> = listeners
                    .iter()
                    .map(|l| format!("{}:{}", text(&l["name"]), l["port"]))
                    .collect();
                row.push(ports.join(","));
            }
            let programmed = condition(&gateway["status"], "Programmed")
                .filter(|_| wide || programmed(gateway) != "True");
            let message = || programmed.map_or_else(String::new, |c| text(&c["message"]));
            row.push(context.problem(gateway).unwrap_or_else(message));
            row
        })
        .collect();
    render(&headings, &rows)
}

fn routes(found: &[&Value], context: &Context, wide: bool) -> String {
    let headings = [
        "NAMESPACE",
        "NAME",
        "HOSTNAMES",
        "PARENTS",
        "ACCEPTED",
        "PROPAGATED",
        "MESSAGE",
    ];
    let rows: Vec<Vec<String>> = found
        .iter()
        .map(|route| {
            let hosts: Vec<String> = list(&route["spec"]["hostnames"]).map(text).collect();
            let parents: Vec<String> = list(&route["spec"]["parentRefs"])
                .map(|parent| match text(&parent["sectionName"]) {
                    section if section.is_empty() => text(&parent["name"]),
                    section => format!("{}/{section}", text(&parent["name"])),
                })
                .collect();
            let all = |name: &str| {
                let found: Vec<&Value> = list(&route["status"]["parents"])
                    .filter_map(|parent| condition(parent, name))
                    .collect();
                match found
                    .iter()
                    .find(|c| c["status"] != "True")
                    .or(found.first())
                {
                    Some(c) => (text(&c["status"]), text(&c["message"])),
                    None => ("Unknown".to_owned(), String::new()),
                }
            };
            let (accepted, _) = all("Accepted");
            let (propagated, progress) = all("shardway.dev/Propagated");
            let progress = (wide || propagated != "True").then_some(progress);
            vec![
                text(&route["metadata"]["namespace"]),
                text(&route["metadata"]["name"]),
                if hosts.is_empty() {
                    "*".into()
                } else {
                    hosts.join(",")
                },
                or_none(parents.join(",")),
                accepted,
                propagated,
                context.problem(route).or(progress).unwrap_or_default(),
            ]
        })
        .collect();
    render(&headings, &rows)
}

fn classes(found: &[&Value], context: &Context) -> String {
    let rows: Vec<Vec<String>> = found
        .iter()
        .map(|class| {
            vec![
                text(&class["metadata"]["name"]),
                text(&class["spec"]["controllerName"]),
                condition(&class["status"], "Accepted")
                    .map_or_else(|| "Unknown".into(), |c| text(&c["status"])),
                context.problem(class).unwrap_or_default(),
            ]
        })
        .collect();
    render(&["NAME", "CONTROLLER", "ACCEPTED", "MESSAGE"], &rows)
}

fn tenants(found: &[&Value], context: &Context) -> String {
    let rows = found.iter().map(|tenant| {
        let status = &tenant["status"];
        let used = |name: &str| {
            status["used"]
                .get(name)
                .map(|used| format!("{used}/{}", status["quota"][name]))
                .unwrap_or_default()
        };
        let unread = status
            .is_null()
            .then(|| "no status; see `shardway status`".to_owned());
        let problem = conditions(status).find(|condition| condition["status"] == "False");
        vec![
            text(&tenant["metadata"]["name"]),
            text(&status["tier"]),
            used("gateways"),
            used("routes"),
            shard_list(list(&status["shards"])),
            problem
                .map(|condition| text(&condition["message"]))
                .or_else(|| context.problem(tenant))
                .or(unread)
                .unwrap_or_default(),
        ]
    });
    render(
        &["NAME", "TIER", "GATEWAYS", "ROUTES", "SHARDS", "MESSAGE"],
        &Vec::from_iter(rows),
    )
}

fn others(found: &[&Value], context: &Context) -> String {
    let rows: Vec<Vec<String>> = found
        .iter()
        .map(|object| {
            vec![
                text(&object["metadata"]["namespace"]),
                text(&object["metadata"]["name"]),
                context.problem(object).unwrap_or_default(),
            ]
        })
        .collect();
    render(&["NAMESPACE", "NAME", "MESSAGE"], &rows)
}

fn condition<'a>(status: &'a Value, name: &str) -> Option<&'a Value> {
    conditions(status).find(|condition| condition["type"] == name)
}
