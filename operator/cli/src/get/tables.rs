//! The columns of each kind. The last one shows a problem, if the object has one.

use std::collections::BTreeSet;

use api::Kind;
use api::condition::{Reason, types};
use jiff::Timestamp;
use operator_objects::spec::Ingress;
use operator_objects::spec::LabelSelector;
use serde_json::Value;

use super::context::Context;
use crate::events;
use crate::links::{Link, LinkType, links_of};
use crate::objects::{accepted, conditions, is_policy, list, own_entries, plain, text};
use crate::placement::shard_list;
use crate::query::{Id, Resource};
use crate::services::port_text;
use crate::table::{Table, or_none};

/// Endpoints in the row of a Service, as in kubectl.
const ENDPOINTS_MAX: usize = 3;

/// The cells of a row, each with its heading.
type Cells = Vec<(&'static str, String)>;

/// The table of objects of one kind.
pub(super) fn table(objects: &[(&Id, &Value)], context: &Context, wide: bool) -> Table {
    let now = Timestamp::now();
    Table::of_rows(objects.iter().map(|&(id, object)| {
        let mut cells = Cells::new();
        cells.extend(
            id.resource
                .is_namespaced()
                .then(|| ("NAMESPACE", id.namespace.clone())),
        );
        let Resource::Kind(kind) = id.resource else {
            cells.extend(event(object, now));
            return cells;
        };
        let row = Row {
            id,
            object,
            context,
            wide,
        };
        cells.push(("NAME", id.name.clone()));
        cells.extend(match kind {
            Kind::GatewayClass => row.class(),
            Kind::Gateway => row.gateway(),
            Kind::ListenerSet => row.listener_set(),
            Kind::Ingress => row.ingress(),
            Kind::Tenant => row.tenant(),
            Kind::Rollback => row.rollback(),
            Kind::Service => row.service(),
            Kind::ShardPool => row.pool(),
            kind if kind.route().is_some() => row.route(),
            kind if is_policy(kind) => row.policy(),
            _ => vec![row.message(None)],
        });
        cells
    }))
}

/// `httproute/shop`.
pub(super) fn short_name(id: &Id) -> String {
    format!("{}/{}", id.resource.info().kind.to_lowercase(), id.name)
}

fn event(event: &Value, now: Timestamp) -> Cells {
    let [kind, _, name] = events::subject(event);
    vec![
        ("LAST SEEN", events::age(event, now)),
        ("TYPE", text(&event["type"])),
        ("REASON", text(&event["reason"])),
        ("OBJECT", format!("{}/{name}", kind.to_lowercase())),
        ("MESSAGE", text(&event["message"])),
    ]
}

struct Row<'a> {
    id: &'a Id,
    object: &'a Value,
    context: &'a Context,
    wide: bool,
}

impl Row<'_> {
    fn class(&self) -> Cells {
        let accepted = condition(&self.object["status"], types::ACCEPTED);
        vec![
            ("CONTROLLER", text(&self.object["spec"]["controllerName"])),
            (
                "ACCEPTED",
                accepted.map_or_else(|| "Unknown".into(), |of| text(&of["status"])),
            ),
            self.message(None),
        ]
    }

    fn gateway(&self) -> Cells {
        let (spec, status) = (&self.object["spec"], &self.object["status"]);
        let addresses = list(&status["addresses"]).map(|address| text(&address["value"]));
        let mut cells = vec![
            ("CLASS", text(&spec["gatewayClassName"])),
            ("ADDRESS", or_none(joined(addresses))),
        ];
        cells.extend(self.of_listeners());
        if self.wide {
            let ports =
                list(&spec["listeners"]).map(|of| format!("{}:{}", text(&of["name"]), of["port"]));
            cells.push(("LISTENERS", joined(ports)));
        }
        let progress = condition(status, types::PROGRAMMED)
            .filter(|_| self.wide || self.programmed() != "True");
        cells.push(self.message(progress.map(|of| text(&of["message"]))));
        cells
    }

    fn listener_set(&self) -> Cells {
        let mut cells = vec![("GATEWAY", text(&self.object["spec"]["parentRef"]["name"]))];
        cells.extend(self.of_listeners());
        cells.push(self.message(None));
        cells
    }

    fn of_listeners(&self) -> Cells {
        let listeners = list(&self.object["spec"]["listeners"]);
        // On a shared address, a listener without a hostname gets one.
        let generated = condition(&self.object["status"], types::PROGRAMMED)
            .and_then(|of| api::condition::messages::shared_name(of["message"].as_str()?));
        let mut hosts = Vec::from_iter(listeners.map(|of| {
            or_any(
                of["hostname"]
                    .as_str()
                    .or(generated)
                    .unwrap_or_default()
                    .into(),
            )
        }));
        let mut seen = BTreeSet::new();
        hosts.retain(|host| seen.insert(host.clone()));
        vec![
            ("PROGRAMMED", self.programmed()),
            (
                "ATTACHED",
                self.context
                    .attached_routes(self.id, self.object)
                    .to_string(),
            ),
            ("HOSTNAMES", hosts.join(",")),
        ]
    }

    /// The status of the condition `Programmed`, or `Partial`.
    fn programmed(&self) -> String {
        match condition(&self.object["status"], types::PROGRAMMED) {
            None => "Unknown".into(),
            Some(found) if found["reason"] == Reason::Partial => text(&found["reason"]),
            Some(found) => text(&found["status"]),
        }
    }

    fn route(&self) -> Cells {
        let spec = &self.object["spec"];
        let parents = list(&spec["parentRefs"]).map(|parent| match text(&parent["sectionName"]) {
            section if section.is_empty() => text(&parent["name"]),
            section => format!("{}/{section}", text(&parent["name"])),
        });
        let of_all_parents = |name: &str| {
            let parents = list(&self.object["status"]["parents"]);
            let found = Vec::from_iter(parents.filter_map(|parent| condition(parent, name)));
            match found
                .iter()
                .find(|of| of["status"] != "True")
                .or(found.first())
            {
                Some(of) => (text(&of["status"]), text(&of["message"])),
                None => ("Unknown".to_owned(), String::new()),
            }
        };
        let (propagated, progress) = of_all_parents(types::PROPAGATED);
        let progress = (self.wide || propagated != "True").then_some(progress);
        vec![
            (
                "HOSTNAMES",
                or_any(joined(list(&spec["hostnames"]).map(text))),
            ),
            ("PARENTS", or_none(joined(parents))),
            ("ACCEPTED", of_all_parents(types::ACCEPTED).0),
            ("PROPAGATED", propagated),
            self.message(progress),
        ]
    }

    /// The address is that of Shardway, also while the status in the API server has that of another controller.
    fn ingress(&self) -> Cells {
        let status = &self.object["status"];
        let hosts = BTreeSet::from_iter(
            list(&self.object["spec"]["rules"]).map(|rule| or_any(text(&rule["host"]))),
        );
        let propagated = condition(status, types::PROPAGATED);
        let progress = propagated.filter(|of| self.wide || of["status"] != "True");
        vec![
            (
                "CLASS",
                or_none(Ingress::class_of(self.object).unwrap_or_default().into()),
            ),
            ("HOSTS", or_any(joined(hosts.into_iter()))),
            (
                "ADDRESS",
                or_none(joined(
                    list(&status["addresses"]).map(|address| text(&address["value"])),
                )),
            ),
            (
                "PROPAGATED",
                propagated.map_or_else(|| "Unknown".into(), |of| text(&of["status"])),
            ),
            self.message(progress.map(|of| text(&of["message"]))),
        ]
    }

    fn policy(&self) -> Cells {
        let links = links_of(self.id, self.object).into_iter();
        let targets = links.filter(|link| link.type_ == LinkType::Target).map(
            |Link { to, section, .. }| {
                let section = section.map(|name| format!("/{name}")).unwrap_or_default();
                format!("{}/{}{section}", to.kind.to_lowercase(), to.name)
            },
        );
        let selectors = list(&self.object["spec"]["targetSelectors"]).map(|one| {
            let selector: LabelSelector = serde_json::from_value(one.clone()).unwrap_or_default();
            format!("{}[{selector}]", text(&one["kind"]).to_lowercase())
        });
        vec![
            ("TARGETS", or_none(joined(targets.chain(selectors)))),
            (
                "ACCEPTED",
                accepted(own_entries(&self.object["status"])).into(),
            ),
            self.message(None),
        ]
    }

    fn service(&self) -> Cells {
        let spec = &self.object["spec"];
        let mut cells = vec![
            ("TYPE", spec["type"].as_str().unwrap_or("ClusterIP").into()),
            ("CLUSTER-IP", or_none(text(&spec["clusterIP"]))),
            (
                "PORTS",
                or_none(joined(list(&spec["ports"]).map(port_text))),
            ),
            (
                "ENDPOINTS",
                self.context.endpoints.text(self.id, None, ENDPOINTS_MAX),
            ),
        ];
        if self.wide {
            let labels = spec["selector"].as_object().into_iter().flatten();
            cells.push((
                "SELECTOR",
                or_none(joined(
                    labels.map(|(key, value)| format!("{key}={}", plain(value))),
                )),
            ));
        }
        cells.push(self.message(None));
        cells
    }

    /// The columns of kubectl.
    fn pool(&self) -> Cells {
        let field = |name: &str| {
            self.object["status"]
                .get(name)
                .map(plain)
                .unwrap_or_default()
        };
        vec![
            ("SHARDS", field("target")),
            ("READY", field("readyReplicas")),
            ("GATEWAYS", field("gateways")),
            ("LOAD", field("loadPercent")),
            ("REASON", field("reason")),
            self.message(None),
        ]
    }

    fn rollback(&self) -> Cells {
        let (spec, status) = (&self.object["spec"], &self.object["status"]);
        let field = |type_, name: &str| condition(status, type_).map(|of| text(&of[name]));
        let or_unknown = |cell: Option<String>| cell.unwrap_or_else(|| "Unknown".into());
        vec![
            ("REVISION", plain(&spec["revision"])),
            ("STATE", or_unknown(field(types::ACCEPTED, "reason"))),
            ("PROPAGATED", or_unknown(field(types::PROPAGATED, "status"))),
            ("UNTIL", or_none(text(&spec["until"]))),
            self.message(field(types::ACCEPTED, "message")),
        ]
    }

    fn tenant(&self) -> Cells {
        let status = &self.object["status"];
        let used = |name: &str| {
            let used = status["used"].get(name);
            used.map(|used| format!("{used}/{}", status["quota"][name]))
                .unwrap_or_default()
        };
        let unread = status
            .is_null()
            .then(|| "no status; see `shardway status`".to_owned());
        let problem = conditions(status).find(|condition| condition["status"] == "False");
        vec![
            ("TIER", text(&status["tier"])),
            ("GATEWAYS", used("gateways")),
            ("ROUTES", used("routes")),
            ("SHARDS", shard_list(list(&status["shards"]))),
            problem.map_or_else(
                || self.message(unread),
                |of| ("MESSAGE", text(&of["message"])),
            ),
        ]
    }

    /// The first problem, or else `other`. It names the served generation if that is an earlier one.
    fn message(&self, other: Option<String>) -> (&'static str, String) {
        let problem = self.context.problem(self.id, self.object);
        let message = problem.or_else(|| self.context.finding(self.id)).or(other);
        let Some(record) = self.context.earlier_version(self.id) else {
            return ("MESSAGE", message.unwrap_or_default());
        };
        let message = message.or_else(|| Some(record.causes.first()?.message.clone()));
        let (message, generations) = (message.unwrap_or_default(), record.generations());
        ("MESSAGE", format!("{message} ({generations})"))
    }
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    Vec::from_iter(parts).join(",")
}

fn or_any(hosts: String) -> String {
    if hosts.is_empty() { "*".into() } else { hosts }
}

fn condition<'a>(status: &'a Value, name: &str) -> Option<&'a Value> {
    conditions(status).find(|condition| condition["type"] == name)
}
