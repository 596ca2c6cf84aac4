//! The tables of a description. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use jiff::Timestamp;
use serde_json::Value;

use crate::links::{Link, LinkType};
use crate::objects::{self, list, plain, text};
use crate::query::Id;
use crate::services::{Endpoints, port_text};
use crate::table::{or_none, render};
use crate::terminal::NEGATIVE_CONDITIONS;

/// Endpoints in a row. A Service may have thousands.
const ENDPOINTS_MAX: usize = 16;

/// The conditions of all parts of a status, the failed ones first.
pub(super) fn conditions(key: &ObjectKey, status: &Value) -> Option<String> {
    let mut scopes = vec![(key.kind.to_string(), status)];
    scopes.extend(
        list(&status["listeners"]).map(|of| (format!("listener {}", text(&of["name"])), of)),
    );
    scopes.extend(list(&status["parents"]).map(|of| (reference(&of["parentRef"]), of)));
    scopes.extend(list(&status["ancestors"]).map(|of| (reference(&of["ancestorRef"]), of)));
    let rows = scopes.iter().flat_map(|(scope, status)| {
        objects::conditions(status).map(|condition| {
            let fields =
                ["type", "status", "reason", "message"].map(|field| text(&condition[field]));
            Vec::from_iter([scope.clone()].into_iter().chain(fields))
        })
    });
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_key(|row| (row[2] == "True") != NEGATIVE_CONDITIONS.contains(&&*row[1]));
    (!rows.is_empty()).then(|| render(&["FOR", "CONDITION", "STATUS", "REASON", "MESSAGE"], &rows))
}

/// What happens to each annotation of an Ingress.
pub(super) fn settings(status: &Value) -> String {
    let rows = list(&status["settings"]).map(|one| {
        ["name", "verdict", "message"]
            .map(|field| text(&one[field]))
            .into()
    });
    section("settings", &["SETTING", "VERDICT", "RESULT"], rows)
}

pub(super) fn ports(id: &Id, service: &Value, endpoints: &Endpoints) -> String {
    let rows = list(&service["spec"]["ports"])
        .enumerate()
        .map(|(at, port)| {
            vec![
                port_text(port),
                or_none(text(&port["name"])),
                plain(port.get("targetPort").unwrap_or(&port["port"])),
                endpoints.text(id, Some(at), ENDPOINTS_MAX),
            ]
        });
    section("ports", &["PORT", "NAME", "TARGET PORT", "ENDPOINTS"], rows)
}

/// The sections that the kind has, from the links around the object.
pub(super) fn related(key: &ObjectKey, links: &[&Link]) -> Vec<String> {
    let of_type = |type_| {
        links
            .iter()
            .copied()
            .filter(move |link| link.type_ == type_)
    };
    let children = |is_set: bool| {
        let parents = of_type(LinkType::Parent).filter(move |link| link.from != *key);
        parents.filter(move |link| (Kind::of(&link.from) == Some(Kind::ListenerSet)) == is_set)
    };
    let routes = |title| attachments(title, ["ROUTE", "PARENT"], children(false));
    let policies = || attachments("policies", ["POLICY", "TARGET"], of_type(LinkType::Target));
    let backends = || backends(of_type(LinkType::Backend));
    match Kind::of(key) {
        Some(Kind::Gateway | Kind::ListenerSet) => {
            let sets = children(true)
                .next()
                .map(|_| attachments("listener sets", ["LISTENERSET", "PARENT"], children(true)));
            sets.into_iter()
                .chain([routes("attached routes"), backends(), policies()])
                .collect()
        }
        Some(Kind::Service | Kind::XBackend) => vec![routes("routes"), policies()],
        Some(Kind::GatewayClass | Kind::Tenant) => vec![policies()],
        Some(Kind::RouteFilter) => vec![routes("routes")],
        Some(kind) if kind.route().is_some() => vec![backends(), policies()],
        _ => Vec::new(),
    }
}

pub(super) fn events<'v>(events: impl Iterator<Item = &'v Value>, now: Timestamp) -> String {
    let rows = events.map(|event| {
        let source = event["reportingComponent"]
            .as_str()
            .filter(|name| !name.is_empty());
        vec![
            crate::events::age(event, now),
            text(&event["type"]),
            text(&event["reason"]),
            source.map_or_else(|| text(&event["source"]["component"]), str::to_owned),
            text(&event["message"]),
        ]
    });
    section(
        "events",
        &["LAST SEEN", "TYPE", "REASON", "FROM", "MESSAGE"],
        rows,
    )
}

fn attachments<'l>(
    title: &str,
    [from, to]: [&str; 2],
    links: impl Iterator<Item = &'l Link>,
) -> String {
    let rows = links.map(|link| {
        let accepted = link
            .is_accepted
            .map_or("Unknown", |is| if is { "True" } else { "False" });
        let problem = link.problem.clone().unwrap_or_default();
        vec![
            link.from.to_string(),
            link.destination(),
            accepted.into(),
            problem,
        ]
    });
    section(title, &[from, to, "ACCEPTED", "MESSAGE"], rows)
}

fn backends<'l>(links: impl Iterator<Item = &'l Link>) -> String {
    let mut routes: BTreeMap<String, BTreeSet<&ObjectKey>> = BTreeMap::new();
    for link in links {
        routes
            .entry(link.destination())
            .or_default()
            .insert(&link.from);
    }
    let rows = routes.into_iter().map(|(backend, routes)| {
        let first = routes.first().map(ToString::to_string).unwrap_or_default();
        match routes.len() {
            1 => vec![backend, first],
            count => vec![backend, format!("{first} and {} more", count - 1)],
        }
    });
    section("backends", &["BACKEND", "ROUTES"], rows)
}

pub(super) fn section(
    title: &str,
    headings: &[&str],
    rows: impl Iterator<Item = Vec<String>>,
) -> String {
    match &Vec::from_iter(rows)[..] {
        [] => format!("{title}: <none>\n"),
        rows => format!("{title}:\n{}", render(headings, rows)),
    }
}

fn reference(value: &Value) -> String {
    let names = ["namespace", "name", "sectionName"]
        .into_iter()
        .filter_map(|field| value[field].as_str());
    format!(
        "{} {}",
        value["kind"].as_str().unwrap_or("Gateway"),
        Vec::from_iter(names).join("/")
    )
}
