//! The page with condition types, their reasons, and the reasons of Events. [pure]
//!
//! The comment of a type in `api/src/condition.rs` is its meaning. The table in `cases` lists each
//! case in which Shardway writes a reason; a new reason does not compile without its row.

mod cases;
mod catalogue;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use api::condition::Reason;

use self::cases::Case;
pub(crate) use self::catalogue::condition_types;
use self::catalogue::{Catalogue, ConditionType, KINDS};
use crate::markdown::{code, head, link, list, table};
use crate::source::Source;

/// The command that rewrites this page.
pub const COMMAND: &str = "REWRITE=1 cargo test --package perf-reference conditions";

const INTRODUCTION: &str = "
`kubectl describe` and `shardway describe` show the conditions of an object. The message of a condition usually names the cause and \
the fix. A condition whose `observedGeneration` is below `metadata.generation` describes an older version of the object.

Look up a condition [by kind](#conditions-by-kind) or [by reason](#reasons), or go to the [Events](#events).

## Conditions by kind

A route is an HTTPRoute, GRPCRoute, TLSRoute, TCPRoute or UDPRoute; its conditions are in `status.parents`, once for each parent. The \
conditions of a listener are in `status.listeners` of its Gateway or ListenerSet. A policy or an XBackend has its conditions in \
`status.ancestors`. `shardway describe` shows the conditions of an Ingress, which also has those of a listener and a route. All other conditions are in `status.conditions`.
";

const EVENTS: &str = "
## Events

In a cluster, most changes of a condition also give an Event with the reason and the message of the condition. The Event is a Warning if \
the condition reports a problem. These Events are rate-limited and are not repeated within ten minutes, so rely on the status. The \
following reasons occur only in Events.
";

/// Renders the page.
///
/// # Errors
/// If the table, the comments and the code disagree.
pub fn page(sources: &[Source]) -> anyhow::Result<String> {
    let table = Reason::ALL
        .iter()
        .map(|&reason| (reason, cases::cases(reason)));
    Ok(render(&Catalogue::new(sources, table)?))
}

fn render(catalogue: &Catalogue) -> String {
    let origin = "the comments in `api/src/condition.rs` and the table in `perf/tools/reference/src/conditions/cases.rs`";
    let mut page = head("Conditions and Events", origin, COMMAND) + INTRODUCTION;
    page += &by_kind(catalogue);
    page += "\n## Condition types\n";
    for ConditionType { name, meaning, .. } in &catalogue.types {
        page += &format!("\n### {name}\n\n{meaning}\n");
        page += &cases(catalogue, Some(name), "status");
    }
    page += EVENTS;
    page += &cases(catalogue, None, "type");
    page += "\n## Reasons\n";
    page + &by_reason(catalogue)
}

fn by_kind(catalogue: &Catalogue) -> String {
    let rows = KINDS.iter().filter_map(|kind| {
        let has_kind = |(_, case): &(Reason, Case)| case.kinds().any(|other| other == *kind);
        let types = catalogue.types.iter().map(|type_| &type_.name);
        let types = types.filter(|name| catalogue.cases_of(Some(name)).any(has_kind));
        let types = list(types.map(|name| link(name, name)));
        (!types.is_empty()).then(|| [(*kind).to_owned(), types])
    });
    table(["kind", "conditions"], &Vec::from_iter(rows))
}

/// The cases of a type, or of Events. Those that need no action come first.
fn cases(catalogue: &Catalogue, type_: Option<&str>, status_title: &str) -> String {
    let mut cases = Vec::from_iter(catalogue.cases_of(type_));
    cases.sort_by_key(|(reason, case)| (!case.fix.is_empty(), *reason));
    let rows = cases.iter().map(|(reason, case)| {
        [
            code(reason.as_str()),
            case.status.to_owned(),
            case.kinds.to_owned(),
            case.meaning.to_owned(),
            case.fix.to_owned(),
        ]
    });
    table(
        ["reason", status_title, "on", "meaning", "what to do"],
        &Vec::from_iter(rows),
    )
}

fn by_reason(catalogue: &Catalogue) -> String {
    let mut links: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (reason, case) in &catalogue.cases {
        let heading = case.type_.unwrap_or("Events");
        links
            .entry(reason.as_str())
            .or_default()
            .push(link(heading, heading));
    }
    let rows = links
        .into_iter()
        .map(|(reason, links)| [code(reason), list(links)]);
    table(["reason", "occurs in"], &Vec::from_iter(rows))
}
