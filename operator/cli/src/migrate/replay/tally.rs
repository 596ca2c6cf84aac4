//! Counts the verdicts, and groups them by their causes. [pure]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use api::{ObjectKey, RouteKey};
use operator_objects::abridge;
use serde::Serialize;

use super::format::{Line, Parsed};
use super::judge::{Difference, DifferenceKind, Doubt, Judge, Verdict};
use crate::terminal::line;

/// For each kind of difference. The requests of further groups are only counted.
const GROUPS_MAX: usize = 200;
const EXAMPLES_MAX: usize = 3;
const TEXT_BYTES_MAX: usize = 200;
/// The text names this many Ingresses without a request.
const UNSEEN_MAX: usize = 10;

/// The name of a log, and the number of a line.
type Place<'p> = (&'p str, u64);

pub(super) struct Tally<'a> {
    summary: Summary,
    differences: BTreeMap<DifferenceKind, BTreeMap<Cause, Group>>,
    doubts: BTreeMap<Doubt, Group>,
    unseen: BTreeSet<&'a ObjectKey>,
}

/// `requests` is the sum of `equal`, `different` and `undecided`.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Summary {
    pub(super) requests: u64,
    pub(super) equal: u64,
    pub(super) different: u64,
    undecided: u64,
    pub(super) unreadable: u64,
    messages: u64,
    /// The equal requests that pass a check of credentials.
    assumed: u64,
    /// The different requests above [`GROUPS_MAX`].
    ungrouped: u64,
    without_scheme: u64,
    without_upstream: u64,
    differences: Vec<Row<Cause>>,
    doubts: Vec<Row<Reason>>,
    /// The first ones, as `FILE:LINE`.
    unreadable_lines: Vec<String>,
    unseen_ingresses: Vec<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Cause {
    kind: DifferenceKind,
    host: Option<String>,
    /// The Ingress or the route that gets the request in Shardway.
    object: Option<String>,
    old: String,
    new: String,
}

#[derive(Serialize)]
struct Reason {
    reason: Doubt,
}

#[derive(Serialize)]
struct Row<C> {
    #[serde(flatten)]
    cause: C,
    #[serde(flatten)]
    group: Group,
}

#[derive(Default, Serialize)]
struct Group {
    requests: u64,
    examples: Vec<Example>,
}

#[derive(Serialize)]
struct Example {
    /// `FILE:LINE`.
    line: String,
    /// The method and the path.
    request: String,
}

impl<'a> Tally<'a> {
    pub(super) fn new(ingresses: BTreeSet<&'a ObjectKey>) -> Self {
        Self {
            summary: Summary::default(),
            differences: BTreeMap::new(),
            doubts: BTreeMap::new(),
            unseen: ingresses,
        }
    }

    /// `None` is a line that is too long.
    pub(super) fn add(&mut self, place: Place<'_>, parsed: Option<Parsed>, judge: &Judge<'_>) {
        let summary = &mut self.summary;
        match parsed.unwrap_or(Parsed::Unreadable) {
            Parsed::Request(line) => self.add_request(place, &line, judge),
            Parsed::Message => summary.messages += 1,
            Parsed::Unreadable => {
                summary.unreadable += 1;
                if summary.unreadable_lines.len() < EXAMPLES_MAX {
                    summary
                        .unreadable_lines
                        .push(format!("{}:{}", place.0, place.1));
                }
            }
        }
    }

    fn add_request(&mut self, place: Place<'_>, line: &Line, judge: &Judge<'_>) {
        let Self {
            summary, unseen, ..
        } = self;
        summary.requests += 1;
        summary.without_scheme += u64::from(line.is_tls.is_none());
        summary.without_upstream += u64::from(line.upstream.is_none());
        let mut visit = |route: Option<&RouteKey>| {
            let ingress = judge.shard.ingress_of(route?)?;
            unseen.remove(ingress);
            Some(ingress)
        };
        match judge.judge(line) {
            Verdict::Equal { route, is_assumed } => {
                summary.equal += 1;
                summary.assumed += u64::from(is_assumed);
                visit(route);
            }
            Verdict::Undecided(doubt) => {
                summary.undecided += 1;
                self.doubts.entry(doubt).or_default().add(place, line);
            }
            Verdict::Different(Difference {
                kind,
                host,
                route,
                old,
                new,
            }) => {
                summary.different += 1;
                let object = visit(route)
                    .cloned()
                    .or_else(|| route.map(RouteKey::object));
                let cause = Cause {
                    kind,
                    host: host.as_deref().map(short),
                    object: object.map(|key| key.to_string()),
                    old: short(&old),
                    new,
                };
                let groups = self.differences.entry(kind).or_default();
                if groups.len() < GROUPS_MAX || groups.contains_key(&cause) {
                    groups.entry(cause).or_default().add(place, line);
                } else {
                    summary.ungrouped += 1;
                }
            }
        }
    }

    pub(super) fn finish(self) -> Summary {
        let groups = self.differences.into_values().flatten();
        let mut differences: Vec<_> = groups.map(|(cause, group)| Row { cause, group }).collect();
        differences.sort_by_key(|row| (row.cause.kind, Reverse(row.group.requests)));
        let doubts = self.doubts.into_iter();
        Summary {
            differences,
            doubts: doubts
                .map(|(reason, group)| Row {
                    cause: Reason { reason },
                    group,
                })
                .collect(),
            unseen_ingresses: self
                .unseen
                .iter()
                .map(|key| format!("{}/{}", key.namespace, key.name))
                .collect(),
            ..self.summary
        }
    }
}

impl Group {
    fn add(&mut self, (file, number): Place<'_>, line: &Line) {
        self.requests += 1;
        if self.examples.len() == EXAMPLES_MAX {
            return;
        }
        let path = line
            .target
            .split(|byte| *byte == b'?')
            .next()
            .unwrap_or_default();
        let request = short(&format!(
            "{} {}",
            line.method,
            String::from_utf8_lossy(path)
        ));
        if self.examples.iter().all(|known| known.request != request) {
            let line = format!("{file}:{number}");
            self.examples.push(Example { line, request });
        }
    }

    fn text(&self, label: &str, cause: &str) -> String {
        let examples = self.examples.iter();
        let examples =
            examples.map(|example| line("   ", &format!("{}: {}", example.line, example.request)));
        let head = line(
            label,
            &format!("{}: {cause}", counted(self.requests, "request")),
        );
        head + &examples.collect::<String>()
    }
}

impl Summary {
    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        for Row { cause, group } in &self.differences {
            let Cause {
                kind,
                host,
                object,
                old,
                new,
            } = cause;
            let label = format!("{kind:?}:").to_lowercase();
            let host = host.as_deref().unwrap_or("unknown host");
            let object = object
                .as_ref()
                .map(|key| format!(", {key}"))
                .unwrap_or_default();
            text += &group.text(
                &label,
                &format!("{host}{object}: ingress-nginx {old}; Shardway {new}"),
            );
        }
        for Row { cause, group } in &self.doubts {
            text += &group.text("undecided:", describe(cause.reason));
        }
        let unseen = &self.unseen_ingresses;
        let more = if unseen.len() > UNSEEN_MAX {
            ", and more"
        } else {
            ""
        };
        let notes = [
            (self.ungrouped, "different requests in further groups".to_owned()),
            (self.assumed, "equal requests for which a password, an authorizer or a missing address is assumed to decide as before".into()),
            (self.without_scheme, "requests without $scheme, for which HTTPS was not examined".into()),
            (self.without_upstream, "requests without $proxy_upstream_name, for which the Service was not compared".into()),
            (unseen.len() as u64, format!("Ingresses without a request that is surely theirs ({}{more})", unseen[..unseen.len().min(UNSEEN_MAX)].join(", "))),
            (self.messages, "messages of the controller".into()),
            (self.unreadable, format!("unreadable lines ({})", self.unreadable_lines.join(", "))),
        ];
        let notes = notes.iter().filter(|(count, _)| *count > 0);
        text.extend(notes.map(|(count, note)| line("note:", &format!("{note}: {count}"))));
        text + &format!(
            "{}: {} equal, {} different, {} undecided\n",
            counted(self.requests, "request"),
            self.equal,
            self.different,
            self.undecided
        )
    }
}

fn describe(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::Host => "the result depends on the host; add $host to log-format-upstream",
        Doubt::Origin => {
            "nginx or the backend has answered; add $upstream_addr to log-format-upstream"
        }
        Doubt::Rewritten => {
            "the path can be the result of a rewrite; add $request_uri to log-format-upstream"
        }
        Doubt::ErrorPage => "an error page has replaced the upstream in the log",
        Doubt::Challenge => "cert-manager has deleted the Ingress of this challenge",
        Doubt::Failure => {
            "nginx has answered because of a limit, a timeout, an invalid request or a failed backend"
        }
        Doubt::Malformed => "the request is malformed",
        Doubt::OtherNamespace => "the request can be for another namespace",
    }
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn short(text: &str) -> String {
    abridge(text, TEXT_BYTES_MAX).into_owned()
}
