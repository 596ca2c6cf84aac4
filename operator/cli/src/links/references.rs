//! The references in an object. [pure]

use api::condition::types;
use api::{Kind, ObjectKey};
use operator_status::defect;
use serde_json::{Value, json};

use crate::objects::{is_policy, is_true, list, own_entries, plain};
use crate::query::Id;

/// A reference from one object to another, which may not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Link {
    pub(crate) from: ObjectKey,
    pub(crate) to: ObjectKey,
    pub(crate) type_: LinkType,
    /// The `sectionName`, or the port of a backend.
    pub(crate) section: Option<String>,
    /// For a parent or a target; `None` without a status.
    pub(crate) is_accepted: Option<bool>,
    /// For a parent or a target, the first problem of `from`.
    pub(crate) problem: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum LinkType {
    Class,
    Parent,
    Backend,
    Certificate,
    Filter,
    Target,
}

impl Link {
    /// `Service a/b:80`, or `Gateway a/web/https`.
    pub(crate) fn destination(&self) -> String {
        match (&self.section, self.type_) {
            (Some(port), LinkType::Backend) => format!("{}:{port}", self.to),
            (Some(section), _) => format!("{}/{section}", self.to),
            (None, _) => self.to.to_string(),
        }
    }
}

pub(crate) fn links_of(id: &Id, object: &Value) -> Vec<Link> {
    let Some(kind) = id.resource.kind() else {
        return Vec::new();
    };
    let (spec, status) = (&object["spec"], &object["status"]);
    let link = |type_, reference: &Value| link(id, type_, reference);
    let with_status = |link: Link, entries: Vec<&Value>| Link {
        is_accepted: entries.iter().map(|of| is_true(of, types::ACCEPTED)).min(),
        problem: defect(status),
        ..link
    };
    let mut links = Vec::new();
    if kind == Kind::Gateway {
        links.extend(link(
            LinkType::Class,
            &json!({"name": spec["gatewayClassName"]}),
        ));
    }
    if kind == Kind::ListenerSet {
        let entries = Vec::from_iter(status.get("conditions").map(|_| status));
        links.extend(link(LinkType::Parent, &spec["parentRef"]).map(|of| with_status(of, entries)));
    }
    for parent in list(&spec["parentRefs"]).filter_map(|of| link(LinkType::Parent, of)) {
        let is_its =
            |entry: &&Value| link(LinkType::Parent, &entry["parentRef"]).as_ref() == Some(&parent);
        let entries = Vec::from_iter(own_entries(status).filter(is_its));
        links.push(with_status(parent, entries));
    }
    if is_policy(kind) {
        for target in list(&spec["targetRefs"]).filter_map(|of| link(LinkType::Target, of)) {
            let is_its = |entry: &&Value| {
                link(LinkType::Target, &entry["ancestorRef"]).as_ref() == Some(&target)
            };
            links.push(match Vec::from_iter(own_entries(status).filter(is_its)) {
                // The ancestors of a policy on a Service are Gateways.
                entries if entries.is_empty() => with_status(target, own_entries(status).collect()),
                entries => Link {
                    problem: defect(&json!({"ancestors": entries})),
                    ..with_status(target, entries)
                },
            });
        }
    }
    let certificates = list(&spec["listeners"]).flat_map(|of| list(&of["tls"]["certificateRefs"]));
    links.extend(certificates.filter_map(|of| link(LinkType::Certificate, of)));
    let backends = || list(&spec["rules"]).flat_map(|rule| list(&rule["backendRefs"]));
    links.extend(backends().filter_map(|of| link(LinkType::Backend, of)));
    for filter in list(&spec["rules"])
        .chain(backends())
        .flat_map(|of| list(&of["filters"]))
    {
        links.extend(link(LinkType::Filter, &filter["extensionRef"]));
        let others = ["requestMirror", "externalAuth"].map(|name| &filter[name]["backendRef"]);
        links.extend(
            others
                .into_iter()
                .filter_map(|of| link(LinkType::Backend, of)),
        );
    }
    links
}

/// Applies the defaults of the Gateway API for the type of reference.
fn link(from: &Id, type_: LinkType, reference: &Value) -> Option<Link> {
    let kind = match type_ {
        LinkType::Class => Kind::GatewayClass,
        LinkType::Parent | LinkType::Target => Kind::Gateway,
        LinkType::Backend => Kind::Service,
        LinkType::Certificate => Kind::Secret,
        LinkType::Filter => Kind::RouteFilter,
    };
    let field = |name: &str| reference[name].as_str();
    let namespace = field("namespace").unwrap_or(&from.namespace);
    let section = if type_ == LinkType::Backend {
        "port"
    } else {
        "sectionName"
    };
    let (group, kind) = (
        field("group").unwrap_or(kind.info().group),
        field("kind").unwrap_or(kind.name()),
    );
    let is_namespaced = Kind::named(group, kind).is_none_or(Kind::is_namespaced);
    Some(Link {
        from: from.key(),
        to: ObjectKey::new(
            group,
            kind,
            if is_namespaced { namespace } else { "" },
            field("name")?,
        ),
        type_,
        section: Some(plain(&reference[section])).filter(|text| !text.is_empty()),
        is_accepted: None,
        problem: None,
    })
}
