//! Compares one line with the way of its request through a shard. [pure]

use std::borrow::Cow;

use api::RouteKey;
use http::HeaderValue;
use percent_encoding::percent_decode_str;
use serde::Serialize;
use shard_proxy_table::head::AsValue;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::{Cause, host};

use super::format::Line;
use super::shard::{self, End, Scheme, Shard, Table, Way};
use super::upstreams::Upstreams;

/// The upstream of the paths and hosts that no Ingress has.
const DEFAULT_BACKEND: &str = "upstream-default-backend";
/// A part of the upstream of each Service that cert-manager creates for one HTTP-01 challenge.
const SOLVER: &str = "-cm-acme-http-solver-";
/// If this many of the possible hosts of a line agree with it, the others are not tried.
const AGREEING_HOSTS_MAX: usize = 16;
/// It stands for the `*` of a wildcard, and for the hosts without an Ingress.
const ANY_LABEL: &str = "shardway-replay";

pub(super) struct Judge<'a> {
    pub(super) shard: &'a Shard,
    pub(super) upstreams: &'a Upstreams,
    /// The only one that the input has.
    pub(super) namespace: Option<&'a str>,
    pub(super) can_be_offloaded: bool,
}

pub(super) enum Verdict<'a> {
    Equal {
        route: Option<&'a RouteKey>,
        /// Whether a check of credentials is assumed to decide as in ingress-nginx.
        is_assumed: bool,
    },
    Different(Difference<'a>),
    Undecided(Doubt),
}

pub(super) struct Difference<'a> {
    pub(super) kind: DifferenceKind,
    /// `None` if the request can be for several hosts.
    pub(super) host: Option<String>,
    pub(super) route: Option<&'a RouteKey>,
    pub(super) old: String,
    pub(super) new: String,
}

/// The most dangerous kind comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum DifferenceKind {
    /// Only Shardway lets the request reach a backend.
    Opened,
    Service,
    Rewrite,
    Https,
    /// Only ingress-nginx lets the request reach a backend.
    Closed,
    Status,
}

/// Why a line proves nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Doubt {
    Host,
    Origin,
    Rewritten,
    ErrorPage,
    Challenge,
    Failure,
    Malformed,
    OtherNamespace,
}

impl<'a> Judge<'a> {
    pub(super) fn judge(&self, line: &Line) -> Verdict<'a> {
        let upstream = line.upstream.as_deref().unwrap_or_default();
        let Some(parts) = shard::head(line) else {
            // Only a shard finds this target malformed.
            if line.is_forwarded == Some(true) {
                return Verdict::Different(Difference {
                    kind: DifferenceKind::Closed,
                    host: None,
                    route: None,
                    old: old_result(line),
                    new: new_result(&End::Refusal(Cause::BadRequest)),
                });
            }
            return Verdict::Undecided(Doubt::Malformed);
        };
        let is_error_page = line.is_redirected
            || upstream.starts_with("custom-default-backend")
            || upstream == DEFAULT_BACKEND && line.is_forwarded == Some(true) && line.status != 404;
        if is_error_page {
            return Verdict::Undecided(Doubt::ErrorPage);
        }
        let hosts = self.upstreams.hosts(upstream);
        if hosts.is_none() && upstream.contains(SOLVER) {
            return Verdict::Undecided(Doubt::Challenge);
        }
        if let Some(name) = &line.host {
            let name = HeaderValue::from_str(name).ok();
            let Some(name) = name
                .as_ref()
                .and_then(|name| host::matched(name.as_value()))
            else {
                return Verdict::Undecided(Doubt::Malformed);
            };
            let is_known =
                self.shard.table(&name).is_some() && (hosts.is_some() || !names_service(upstream));
            if self.namespace.is_some() && !is_known && !self.is_of_namespace(upstream) {
                return Verdict::Undecided(Doubt::OtherNamespace);
            }
            return self.on_host(line, &parts, &name);
        }
        match hosts {
            Some(hosts) => self.on_any_host(line, &parts, hosts.iter()),
            None if self.namespace.is_some() && !self.is_of_namespace(upstream) => {
                Verdict::Undecided(Doubt::OtherNamespace)
            }
            None if upstream == DEFAULT_BACKEND => Verdict::Undecided(Doubt::Host),
            None if upstream.is_empty() => {
                self.on_any_host(line, &parts, self.shard.names().iter())
            }
            None => Verdict::Different(Difference {
                kind: DifferenceKind::Service,
                host: None,
                route: None,
                old: format!("has the upstream {upstream}"),
                new: "has no Ingress with it".into(),
            }),
        }
    }

    fn is_of_namespace(&self, upstream: &str) -> bool {
        let rest = self.namespace.and_then(|name| upstream.strip_prefix(name));
        rest.is_some_and(|rest| rest.starts_with('-'))
    }

    /// A line without a host is decided only if all its possible hosts have the same verdict.
    fn on_any_host<'h>(
        &self,
        line: &Line,
        parts: &Parts,
        names: impl Iterator<Item = &'h String>,
    ) -> Verdict<'a> {
        let mut verdicts = names.map(|name| {
            let host = match name.as_str() {
                "" => Cow::Owned(format!("{ANY_LABEL}.invalid")),
                name if name.starts_with('*') => Cow::Owned(name.replace('*', ANY_LABEL)),
                name => Cow::Borrowed(name),
            };
            self.on_host(line, parts, &host)
        });
        let Some(mut all) = verdicts.next() else {
            return Verdict::Undecided(Doubt::Host);
        };
        for (count, next) in (1..).zip(verdicts) {
            all = match (all, next) {
                (
                    Verdict::Equal {
                        is_assumed: first, ..
                    },
                    Verdict::Equal { is_assumed, .. },
                ) if count < AGREEING_HOSTS_MAX => Verdict::Equal {
                    route: None,
                    is_assumed: is_assumed || first,
                },
                (Verdict::Different(first), Verdict::Different(next)) => {
                    let worst = if next.kind < first.kind { next } else { first };
                    Verdict::Different(Difference {
                        host: None,
                        route: None,
                        ..worst
                    })
                }
                (Verdict::Undecided(doubt), _) | (_, Verdict::Undecided(doubt)) => {
                    return Verdict::Undecided(doubt);
                }
                _ => return Verdict::Undecided(Doubt::Host),
            };
        }
        all
    }

    /// A line without a scheme is equal if one scheme gives its result.
    fn on_host(&self, line: &Line, parts: &Parts, host: &str) -> Verdict<'a> {
        let Some((name, table)) = self.shard.table(host) else {
            let way = Way {
                end: End::Refusal(Cause::NoListener),
                route: None,
                possible_refusals: Vec::new(),
            };
            return self.compare(line, host, None, &way);
        };
        let is_redirect = (300..400).contains(&line.status) && line.is_forwarded != Some(true);
        let schemes: &[Scheme] = match line.is_tls {
            Some(true) => &[Scheme::Https],
            Some(false) => &[Scheme::Offloaded, Scheme::Http],
            None if is_redirect => &[Scheme::Http, Scheme::Https, Scheme::Offloaded],
            None => &[Scheme::Https, Scheme::Offloaded, Scheme::Http],
        };
        let mut first = None;
        for scheme in schemes
            .iter()
            .filter(|scheme| **scheme != Scheme::Offloaded || self.can_be_offloaded)
        {
            let way = shard::way(table, line, parts.clone(), host, *scheme);
            if matches!(way.end, End::NoHttps) && line.is_tls.is_none() {
                continue;
            }
            match self.compare(line, name, Some(table), &way) {
                equal @ Verdict::Equal { .. } => return equal,
                other => drop(first.get_or_insert(other)),
            }
        }
        match first {
            Some(Verdict::Different(Difference { kind, .. }))
                if line.may_be_rewritten
                    && kind != DifferenceKind::Https
                    && self.upstreams.has_rewrite(name) =>
            {
                Verdict::Undecided(Doubt::Rewritten)
            }
            first => first.unwrap_or(Verdict::Undecided(Doubt::Host)),
        }
    }

    fn compare(
        &self,
        line: &Line,
        host: &str,
        table: Option<&Table>,
        way: &Way<'a>,
    ) -> Verdict<'a> {
        let equal = Verdict::Equal {
            route: way.route,
            is_assumed: !way.possible_refusals.is_empty(),
        };
        let different = |kind, old: String, new: String| {
            Verdict::Different(Difference {
                kind,
                host: Some(if host.is_empty() { "*" } else { host }.to_owned()),
                route: way.route,
                old,
                new,
            })
        };
        let in_result = |kind| different(kind, old_result(line), new_result(&way.end));
        let upstream = line.upstream.as_deref();
        let is_forwarded = if upstream == Some(DEFAULT_BACKEND) {
            Some(false)
        } else {
            line.is_forwarded
        };
        // A snippet has answered, or nginx itself. The policies of paths do not stand for that.
        let is_outside_paths = upstream == Some("");
        let is_checked = !is_outside_paths && way.possible_refusals.contains(&line.status);
        let is_failure = matches!(line.status, 400 | 408 | 413 | 414 | 429 | 494..=504);
        let (rule, path) = match &way.end {
            // Neither gateway serves this host.
            End::NoHttps if host.is_empty() && upstream == Some(DEFAULT_BACKEND) => return equal,
            End::NoHttps => return in_result(DifferenceKind::Https),
            End::Forward(rule, path) => (rule, path),
            _ if is_forwarded == Some(true) => return in_result(DifferenceKind::Closed),
            End::Answer(status) if *status == line.status => return equal,
            End::Refusal(cause)
                if cause.status() == line.status
                    && !(is_outside_paths && *cause == Cause::AddressDenied) =>
            {
                return equal;
            }
            _ if is_checked => return equal,
            _ if is_failure => return Verdict::Undecided(Doubt::Failure),
            _ if is_forwarded.is_none() && line.status < 300 => {
                return in_result(DifferenceKind::Closed);
            }
            End::Answer(_) | End::Refusal(_) => return in_result(DifferenceKind::Status),
        };
        match is_forwarded {
            Some(false) if is_checked => return equal,
            Some(false) if is_failure => return Verdict::Undecided(Doubt::Failure),
            Some(false) => return in_result(DifferenceKind::Opened),
            Some(true) | None => {}
        }
        let has = |rule: &shard_proxy_table::Rule<String>, upstream: &str| {
            let mut own = rule
                .backends
                .iter()
                .filter_map(|backend| backend.target.as_deref());
            own.any(|own| self.upstreams.is_same(upstream, own))
        };
        // A header or a cookie that the log lacks can select another rule of the route.
        let has_service = match (&line.canary, upstream.filter(|name| names_service(name))) {
            (Some(canary), main) => {
                let mut rules = table.into_iter().flat_map(Table::rules);
                has(rule, canary)
                    || main.is_none_or(|main| has(rule, main))
                        && rules.any(|other| other.route == rule.route && has(other, canary))
            }
            (None, main) => main.is_none_or(|main| has(rule, main)),
        };
        if !has_service {
            return in_result(DifferenceKind::Service);
        }
        if is_forwarded.is_none() && line.status >= 300 && line.status != 304 && !is_checked {
            return Verdict::Undecided(Doubt::Origin);
        }
        if line
            .final_path
            .as_ref()
            .is_some_and(|old| !is_same_path(old, path))
        {
            let new = format!("{} with another path", new_result(&way.end));
            return different(DifferenceKind::Rewrite, old_result(line), new);
        }
        equal
    }
}

fn names_service(upstream: &str) -> bool {
    !upstream.is_empty() && upstream != DEFAULT_BACKEND
}

/// `$uri` is decoded, and its slashes are merged.
fn is_same_path(old: &[u8], new: &str) -> bool {
    let new = new.split('?').next().unwrap_or_default();
    let [old, new] = [old.to_vec(), percent_decode_str(new).collect()].map(|mut path| {
        path.dedup_by(|next, last| (*last, *next) == (b'/', b'/'));
        path
    });
    old == new
}

fn old_result(line: &Line) -> String {
    let upstream = line.canary.as_ref().or(line.upstream.as_ref());
    match (
        line.is_forwarded,
        upstream.filter(|name| names_service(name)),
    ) {
        (Some(true), Some(name)) => format!("forwards to {name}"),
        (Some(true), None) if line.upstream.as_deref() != Some(DEFAULT_BACKEND) => {
            "forwards".into()
        }
        (None, Some(name)) => format!("answers {} for {name}", line.status),
        _ => format!("answers {}", line.status),
    }
}

fn new_result(end: &End<'_>) -> String {
    match end {
        End::Forward(rule, _) => {
            let names: Vec<_> = rule
                .backends
                .iter()
                .filter_map(|backend| backend.target.as_deref())
                .collect();
            format!("forwards to {}", names.join(" or "))
        }
        End::Answer(status) => format!("answers {status}"),
        End::Refusal(cause) => format!(
            "answers {} ({})",
            cause.status().as_u16(),
            cause.text().trim_end()
        ),
        End::NoHttps => {
            "has no HTTPS; list the host in spec.tls, or set a default certificate".into()
        }
    }
}
