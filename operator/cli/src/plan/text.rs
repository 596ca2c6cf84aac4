//! A plan as text, for a terminal or a pull request. [pure]

use api_admin::ObjectRef;
use api_admin::plan::{Destination, LossEffect, LostRestriction, Plan, RequestChange, Requests};

use crate::terminal::one_line;

/// Items of each section. A comment on a pull request can have 65,536 characters.
const ITEMS_MAX: usize = 50;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    Plain,
    Markdown,
}

/// A line, with further lines below it.
type Item = Vec<String>;

pub(super) fn render(plan: &Plan, style: Style) -> String {
    let problems = plan.errors.iter().chain(&plan.problems);
    let shadowed = plan.shadowed.iter().map(|one| {
        let (route, by) = (style.object(&one.route), style.object(&one.by));
        vec![format!(
            "spec.rules[{}].matches[{}] of {route}: for {}, {by} gets its requests",
            one.rule,
            one.position,
            style.host(&one.host)
        )]
    });
    let sections: [(&str, Vec<Item>); 6] = [
        (
            "Lost protection",
            plan.lost_restrictions
                .iter()
                .map(|lost| style.lost(lost))
                .collect(),
        ),
        (
            "Not known",
            plan.unknown
                .iter()
                .map(|unknown| vec![style.code(&unknown.message)])
                .collect(),
        ),
        (
            "Requests that change",
            plan.request_changes
                .iter()
                .map(|change| style.change(change))
                .collect(),
        ),
        ("Rules that get no request", shadowed.collect()),
        (
            "Problems",
            problems
                .map(|one| {
                    vec![format!(
                        "{}: {}{}",
                        style.object(&one.object),
                        style.code(
                            &api::Problem::invalid(&one.message)
                                .at(&one.field)
                                .to_string()
                        ),
                        if one.is_old { " (not new)" } else { "" }
                    )]
                })
                .collect(),
        ),
        (
            "Notes",
            plan.notes
                .iter()
                .map(|note| vec![style.code(note)])
                .collect(),
        ),
    ];
    let sections = sections.iter().filter(|(_, items)| !items.is_empty());
    let mut parts = Vec::from_iter(sections.map(|(title, items)| style.section(title, items)));
    parts.push(summary(plan));
    parts.join("\n")
}

fn summary(plan: &Plan) -> String {
    let verdict = match plan.request_changes.is_empty() {
        _ if plan.loses_protection() => "Requests lose a restriction.",
        true if !plan.errors.is_empty() => "Correct the problems to see what the manifests change.",
        _ if !plan.lost_restrictions.is_empty() => {
            "It is not known whether requests lose a restriction."
        }
        _ if plan.may_lose_protection() => {
            "The compared objects keep their restrictions. It is not known whether requests lose a restriction through the other parts."
        }
        // A new problem, such as a missing Secret, can close a route that keeps its settings.
        true if plan.unknown.is_empty() && plan.problems.iter().all(|problem| problem.is_old) => {
            "No request changes its route, its backend or its restrictions."
        }
        _ => "No request loses a restriction.",
    };
    let omitted = if plan.omitted > 0 {
        format!(" Items that are not listed: {}.", plan.omitted)
    } else {
        String::new()
    };
    let unrouted = match plan
        .request_changes
        .iter()
        .filter(|change| change.loses_route())
        .count()
    {
        0 => String::new(),
        count => format!(" Matches that lose their route: {count}."),
    };
    format!(
        "Changed objects: {}. {verdict}{unrouted}{omitted}\n",
        plan.changed.len()
    )
}

impl Style {
    fn section(self, title: &str, items: &[Item]) -> String {
        let (mut text, [first, further]) = match self {
            Self::Plain => (format!("{title}:\n"), ["  ", "      "]),
            Self::Markdown => (format!("### {title}\n"), ["- ", "  - "]),
        };
        for item in items.iter().take(ITEMS_MAX) {
            let indents = [first].into_iter().chain(std::iter::repeat(further));
            text.extend(
                indents
                    .zip(item)
                    .map(|(indent, line)| format!("{indent}{line}\n")),
            );
        }
        if let more @ 1.. = items.len().saturating_sub(ITEMS_MAX) {
            text += &format!("{first}and {more} more; see {}\n", self.code("-o json"));
        }
        text
    }

    fn lost(self, lost: &LostRestriction) -> Item {
        let (requests, restriction) = (
            self.requests(&lost.requests),
            format!("{} of {}", lost.restriction, self.object(&lost.source)),
        );
        let mut lines = match lost.effect {
            LossEffect::Opened => vec![
                format!("opens {requests} to all clients"),
                format!("loses {restriction}"),
            ],
            LossEffect::Removed => vec![format!("{requests} loses {restriction}")],
            LossEffect::Weakened => vec![format!(
                "{requests} admits more than {restriction} does now"
            )],
            LossEffect::Changed => vec![format!(
                "{requests} gets other settings for {restriction}; their effect is not known"
            )],
        };
        lines[0].insert_str(0, &self.gateway(&lost.requests));
        let Requests {
            method,
            url,
            headers,
            ..
        } = &lost.requests;
        let mut example = format!(
            "example: {}",
            self.code(format!("{method} {url}").trim_start())
        );
        example.extend(
            headers
                .iter()
                .map(|header| format!(" with {}", self.code(header))),
        );
        example.extend(
            lost.client
                .iter()
                .map(|client| format!(" from {}", self.code(client))),
        );
        lines.push(example);
        lines
    }

    fn change(self, change: &RequestChange) -> Item {
        let RequestChange {
            requests,
            from,
            to,
            fields,
            other_fields,
            edits,
        } = change;
        let mut effect = match (&from.route, &to.route) {
            _ if !fields.is_empty() => {
                format!("gets other settings: {}", self.code(&fields.join(", ")))
            }
            _ if from == to => "gets other filters, limits or policies".to_owned(),
            (_, None) => format!("loses its route, {}", self.destination(from)),
            (None, _) => format!("is new: {}", self.destination(to)),
            _ => format!(
                "moves from {} to {}",
                self.destination(from),
                self.destination(to)
            ),
        };
        if !other_fields.is_empty() {
            let names = self.code(&other_fields.join(", "));
            effect += &format!(", with other settings: {names}");
        }
        let (gateway, requests) = (self.gateway(requests), self.requests(requests));
        let mut lines = vec![format!("{gateway}{requests} {effect}")];
        lines.extend(edits.iter().map(|edit| self.code(edit)));
        lines
    }

    fn destination(
        self,
        Destination {
            route,
            backends,
            status,
        }: &Destination,
    ) -> String {
        let route = route
            .as_ref()
            .map(|route| self.object(route))
            .unwrap_or_default();
        match status {
            Some(status) => format!("{route} (status {status})"),
            None if backends.is_empty() => route,
            None => format!("{route} ({})", self.code(&backends.join(", "))),
        }
    }

    /// The start of a line. Without a host, [`Self::requests`] names the Gateway.
    fn gateway(self, requests: &Requests) -> String {
        if requests.host == "*" {
            String::new()
        } else {
            format!("{}: ", self.object(&requests.gateway))
        }
    }

    fn requests(self, requests: &Requests) -> String {
        let place = match requests.host.as_str() {
            "*" => format!(
                "port {} of {}",
                requests.port,
                self.object(&requests.gateway)
            ),
            host => self.code(&format!("{host}:{}", requests.port)),
        };
        match requests.matches.is_empty() {
            true => place,
            false => format!("{} of {place}", self.code(&requests.matches)),
        }
    }

    fn host(self, host: &str) -> String {
        if host == "*" {
            "all hosts".to_owned()
        } else {
            self.code(host)
        }
    }

    fn object(self, object: &ObjectRef) -> String {
        match object.name.is_empty() {
            true if object.kind == super::verdict::FILE => "a file".to_owned(),
            true => format!(
                "a {} of another namespace",
                object.kind.replace("HTTPRoute", "route")
            ),
            false => self.code(&object.to_string()),
        }
    }

    /// Text from a manifest. In Markdown, it must not become a link, a mention or HTML.
    fn code(self, text: &str) -> String {
        let text = one_line(text);
        if self == Self::Plain {
            return text.into_owned();
        }
        let longest_run = text
            .split(|c| c != '`')
            .map(str::len)
            .max()
            .unwrap_or_default();
        let (fence, space) = (
            "`".repeat(longest_run + 1),
            if longest_run > 0 { " " } else { "" },
        );
        format!("{fence}{space}{text}{space}{fence}")
    }
}
