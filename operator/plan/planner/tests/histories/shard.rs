//! The oracle: the shard's own table and steps answer a fixed list of requests, from a client without credentials.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};

use api::{BackendKey, GatewayKey, Revision};
use api_snapshot::config::Filter;
use api_snapshot::{EntrySet, SetHash};
use http::{HeaderName, HeaderValue};
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::Cause;
use shard_proxy_table::message::target::FilteredPath;
use shard_proxy_table::step::{Flow, Need, Reply, RequestHead, Run, Steps};
use shard_proxy_table::{Outcome, RequestView, SubTable};

use crate::manifests::{INGRESS_HOST, OWNED_HOST, WILDCARD_GATEWAY};

/// Above the limits of the manifests, and below the default of ingress-nginx.
const LARGE_BYTES: u64 = 2048;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Request {
    pub(crate) gateway: &'static str,
    pub(crate) port: u16,
    pub(crate) host: &'static str,
    pub(crate) path: &'static str,
    has_header: bool,
    is_large: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Answer {
    /// By the name of the Service.
    Backend(String),
    /// The shard answers it. With the Service behind its rule, if any.
    Refused(Option<String>),
    /// A filter cannot run.
    Failed,
    /// The request's rule has no valid backend.
    NoBackend,
    /// The request has no route.
    Unserved,
}

pub(crate) type Answers = BTreeMap<Request, Answer>;
type GatewayAnswers = Vec<(Request, Answer)>;

impl Answer {
    pub(crate) fn backend(&self) -> Option<&str> {
        match self {
            Self::Backend(name) => Some(name),
            _ => None,
        }
    }
}

const KNOWN_MAX: usize = 1000;

thread_local! {
    /// By Gateway and by the hash of its entries. Most steps change one Gateway at most.
    static KNOWN: RefCell<HashMap<(&'static str, SetHash), GatewayAnswers>> = RefCell::default();
}

/// `entries` returns those of a Gateway.
pub(crate) fn answers(entries: impl Fn(&GatewayKey) -> EntrySet) -> Answers {
    let hosts = &["shop.test", "wiki.test"][..];
    let mut answers = Vec::new();
    for (gateway, ports, hosts) in [
        (
            "public",
            &[80][..],
            &["shop.test", "wiki.test", OWNED_HOST][..],
        ),
        ("office", &[80, 81], hosts),
        (INGRESS_HOST, &[80], &[INGRESS_HOST]),
    ] {
        let entries = match entries(&GatewayKey::new("team", gateway)) {
            // The shared address passes a host without a Gateway to the wildcard.
            own if gateway == INGRESS_HOST && own.iter().next().is_none() => {
                entries(&GatewayKey::new("team", WILDCARD_GATEWAY))
            }
            own => own,
        };
        KNOWN.with_borrow_mut(|known| {
            if known.len() == KNOWN_MAX {
                known.clear();
            }
            let own = known
                .entry((gateway, entries.hash()))
                .or_insert_with(|| answers_of(gateway, ports, hosts, &entries));
            answers.extend(own.iter().cloned());
        });
    }
    Answers::from_iter(answers)
}

fn answers_of(
    gateway: &'static str,
    ports: &[u16],
    hosts: &[&'static str],
    entries: &EntrySet,
) -> GatewayAnswers {
    let table = SubTable::empty(GatewayKey::new("team", gateway))
        .apply(
            Revision(0),
            Revision(1),
            true,
            &entries.to_ops(),
            entries.hash(),
            &mut |key, _, _| key.clone(),
        )
        .unwrap();
    let mut answers = Vec::new();
    for (&port, &host) in ports
        .iter()
        .flat_map(|port| hosts.iter().map(move |host| (port, host)))
    {
        for path in ["/", "/admin", "/admin/x", "/admin/y", "/billing"] {
            for (has_header, is_large) in [(false, false), (true, false), (false, true)] {
                let request = Request {
                    gateway,
                    port,
                    host,
                    path,
                    has_header,
                    is_large,
                };
                answers.push((request, answer(&table, request)));
            }
        }
    }
    answers
}

fn answer(table: &SubTable<BackendKey>, request: Request) -> Answer {
    let mut parts = Parts {
        uri: request.path.parse().unwrap(),
        ..Parts::default()
    };
    if request.has_header {
        parts.headers.insert(
            HeaderName::from_static("x-variant"),
            HeaderValue::from_static("b"),
        );
    }
    let view = RequestView {
        host: request.host,
        path: request.path,
        query: None,
        method: &parts.method,
        headers: &parts.headers,
        body: None,
    };
    let (listener, rule) = match table.route(request.port, &view) {
        Outcome::NoListener => return Answer::Unserved,
        Outcome::NoRoute { listener } => (listener, None),
        Outcome::Matched(found) => (found.listener, Some(&**found.rule)),
    };
    let backend = rule.and_then(|rule| {
        let weighted = rule.backends.iter().find(|backend| backend.weight > 0)?;
        Some(weighted.target.as_ref()?.name.to_string())
    });
    // The table does not compile the filters of listeners. The generated ones have at most one.
    match listener.spec.filters.first() {
        Some(Filter::Fail(_)) => return Answer::Failed,
        Some(Filter::DirectResponse(_)) => return Answer::Refused(backend),
        Some(Filter::BodyLimit(_)) if request.is_large => return Answer::Refused(backend),
        _ => {}
    }
    let steps = Steps {
        inherited: table
            .policies(&listener.key, rule)
            .map_or(&[], |policies| &policies.steps),
        own: rule.map_or(&[], |rule| &rule.steps),
    };
    let policies = Steps { own: &[], ..steps };
    match run(steps, &mut parts.clone(), request) {
        // It stands for a dropped rule with a restriction.
        None if rule.is_some_and(|rule| rule.backends.is_empty()) => Answer::Refused(None),
        None if rule.is_none() => Answer::Unserved,
        None => backend.map_or(Answer::NoBackend, Answer::Backend),
        // A broken policy is a restriction like any other.
        Some(Stop::Fails) if run(policies, &mut parts, request) != Some(Stop::Fails) => {
            Answer::Failed
        }
        Some(Stop::Fails | Stop::Refuses) => Answer::Refused(backend),
    }
}

/// Why a request does not pass its steps.
#[derive(PartialEq, Eq)]
enum Stop {
    Fails,
    Refuses,
}

fn run(steps: Steps<'_, BackendKey>, parts: &mut Parts, request: Request) -> Option<Stop> {
    let (mut path, mut run, mut hooks) = (FilteredPath::default(), Run::default(), None);
    let mut head = RequestHead::new(parts, &mut path, [192, 0, 2, 1].into(), None);
    loop {
        match run.advance(steps, &mut head, &mut hooks) {
            Flow::Next => return None,
            Flow::Need(Need::Process(processor)) if !processor.spec.is_enforced() => {
                run.pass(steps);
            }
            Flow::Need(Need::BodyLimit(bytes)) if !request.is_large || bytes >= LARGE_BYTES => {
                run.pass(steps);
            }
            Flow::Need(Need::Session) => run.pass(steps),
            Flow::Respond(Reply::Refuse(Cause::FilterFailed, _)) => return Some(Stop::Fails),
            Flow::Need(_) | Flow::Respond(_) => return Some(Stop::Refuses),
        }
    }
}
