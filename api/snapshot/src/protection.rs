//! The one definition of what protects a request. [pure]
//!
//! The matches over [`Filter`] and [`PolicyField`] have no wildcard, so a new variant does not compile until it states what it restricts.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

mod addresses;

use std::net::IpAddr;

use api::{BackendKey, CertificateKey};
use minicbor::Encode;

use self::addresses::newly_admitted;
use crate::GatewayEntry;
use crate::config::{
    Action, ActionAnswer, ActionCondition, AddressRange, BackendTarget, BackendTls,
    ClientAddresses, ClientValidation, Concurrency, Cors, ExternalAuth, Filter, LimitKey,
    ListenerSpec, PolicyField, Processor, RateLimit,
};

/// A setting that refuses some requests, or keeps them secret.
///
/// Pins store digests of this encoding, so the numbers must stay.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode)]
#[allow(missing_docs)] // the names of the settings
pub enum Restriction {
    /// All requests are refused: on purpose, or because a restriction cannot be served.
    #[n(0)]
    Refusal,
    #[n(1)]
    Addresses(#[n(0)] ClientAddresses),
    /// A field that checks credentials, permissions or the origin.
    #[n(2)]
    Check(#[n(0)] PolicyField),
    #[n(3)]
    Authorizer(#[n(0)] ExternalAuth),
    #[n(4)]
    Cors(#[n(0)] Cors),
    #[n(5)]
    BodyLimit(#[n(0)] u64),
    #[n(6)]
    RateLimit(#[n(0)] RateLimit),
    #[n(7)]
    Concurrency(#[n(0)] Concurrency),
    #[n(8)]
    HttpsRedirect,
    /// The certificates of a listener.
    #[n(9)]
    Tls(#[n(0)] Vec<CertificateKey>),
    #[n(10)]
    ClientCertificate(#[n(0)] ClientValidation),
    #[n(11)]
    BackendTls(#[n(0)] BackendKey, #[n(1)] BackendTls),
    /// The conditions of each action that answers with an error.
    #[n(12)]
    Actions(#[n(0)] Vec<Vec<ActionCondition>>),
    /// The shard answers all requests itself, with any other status or redirect. So no backend gets
    /// them.
    #[n(13)]
    Answer,
    /// The conditions of each action that answers, if one of them does so without an error.
    #[n(14)]
    AnsweringActions(#[n(0)] Vec<Vec<ActionCondition>>),
}

/// What becomes of a restriction, from the best result to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// Each request that it refused is still refused.
    Kept,
    /// It has other settings, whose effect is not known.
    Changed,
    /// It admits more requests.
    Weakened,
    /// Nothing of its kind replaces it.
    Removed,
}

impl Filter {
    /// Follows a filter that answers only because of a mistake which restricts nothing, such as a
    /// typo in a response header. Only states that are compared have it; it is never stored.
    pub const HARMLESS_MISTAKE: Self = Self::Fail(599);

    /// Precedes a filter that stands for a missing RouteFilter. Like [`Self::HARMLESS_MISTAKE`], it is never
    /// stored.
    pub const STAND_IN: Self = Self::Fail(598);

    /// The restrictions of this filter.
    pub fn restrictions(&self) -> Vec<Restriction> {
        let restriction = match self {
            Self::Fail(_) if *self == Self::HARMLESS_MISTAKE || *self == Self::STAND_IN => {
                return Vec::new();
            }
            Self::Fail(_) => Restriction::Refusal,
            // Pins have digests of `Refusal` for these statuses, and of `HttpsRedirect`.
            Self::DirectResponse(response) if matches!(response.status, 401 | 403 | 451) => {
                Restriction::Refusal
            }
            Self::Redirect(redirect) if redirect.scheme.as_deref() == Some("https") => {
                Restriction::HttpsRedirect
            }
            Self::DirectResponse(_) | Self::Redirect(_) => Restriction::Answer,
            Self::ExternalAuth(authorizer) => Restriction::Authorizer(ExternalAuth {
                // The installation sets it for all versions of an object alike.
                copies_only_listed: false,
                ..(**authorizer).clone()
            }),
            Self::Cors(cors) => Restriction::Cors(cors.clone()),
            Self::BodyLimit(bytes) => Restriction::BodyLimit(*bytes),
            Self::Actions(actions) => return restrictions_of_actions(actions),
            Self::RequestHeaders(_)
            | Self::ResponseHeaders(_)
            | Self::Rewrite(_)
            | Self::PathRewrite { .. }
            | Self::Mirror(_)
            | Self::SessionPersistence(_)
            | Self::WhileAsleep { .. }
            | Self::BodyMatch(_) => return Vec::new(),
        };
        vec![restriction]
    }

    /// Whether later filters can see another host, path or header than the client has sent.
    pub fn changes_request(&self) -> bool {
        match self {
            Self::RequestHeaders(_) | Self::Rewrite(_) | Self::PathRewrite { .. } => true,
            Self::Actions(actions) => actions.iter().any(|action| {
                let target = [&action.host, &action.path, &action.query];
                action.request_headers != Default::default()
                    || target.into_iter().any(Option::is_some)
            }),
            Self::Fail(_)
            | Self::DirectResponse(_)
            | Self::Redirect(_)
            | Self::ExternalAuth(_)
            | Self::Cors(_)
            | Self::BodyLimit(_)
            | Self::ResponseHeaders(_)
            | Self::Mirror(_)
            | Self::SessionPersistence(_)
            | Self::WhileAsleep { .. }
            | Self::BodyMatch(_) => false,
        }
    }
}

fn restrictions_of_actions(actions: &[Action]) -> Vec<Restriction> {
    let (mut refusing, mut answering) = (Vec::new(), Vec::new());
    for action in actions {
        match &action.answer {
            Some(ActionAnswer::Direct(response)) if response.status >= 400 => {
                refusing.push(action.conditions.clone());
            }
            Some(ActionAnswer::Direct(_) | ActionAnswer::Redirect(..)) => {}
            None => continue,
        }
        answering.push(action.conditions.clone());
    }
    let others =
        (answering.len() > refusing.len()).then_some(Restriction::AnsweringActions(answering));
    let refusals = (!refusing.is_empty()).then_some(Restriction::Actions(refusing));
    refusals.into_iter().chain(others).collect()
}

/// The restrictions of a list of filters, without the answers that [`Filter::HARMLESS_MISTAKE`] follows.
fn restrictions_of(filters: &[Filter]) -> impl Iterator<Item = Restriction> {
    (1..)
        .zip(filters)
        .filter(|(next, _)| filters.get(*next) != Some(&Filter::HARMLESS_MISTAKE))
        .flat_map(|(_, filter)| filter.restrictions())
}

impl PolicyField {
    /// Whether a request can get this field from several policies. A response has only one time limit, encoding or set of CORS headers.
    pub const fn adds_up(&self) -> bool {
        match self {
            Self::ClientAddresses(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Jwt(_)
            | Self::Oidc(_)
            | Self::Authorization(_)
            | Self::RemovedHeaders(_)
            | Self::ExtAuth(_)
            | Self::Processors(_)
            | Self::BodyLimit(_)
            | Self::RateLimits(_)
            | Self::Concurrency(_) => true,
            Self::Failed
            | Self::Cors(_)
            | Self::Timeouts(_)
            | Self::Retry(_)
            | Self::Compression(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::ErrorPages(_) => false,
        }
    }

    /// Whether the Overrides of all levels apply together. Otherwise, the least specific one wins.
    pub const fn is_enforced_by_each_level(&self) -> bool {
        match self {
            Self::ClientAddresses(_) | Self::RateLimits(_) | Self::Processors(_) => true,
            Self::Failed
            | Self::Cors(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Jwt(_)
            | Self::Oidc(_)
            | Self::Authorization(_)
            | Self::ExtAuth(_)
            | Self::Timeouts(_)
            | Self::Retry(_)
            | Self::BodyLimit(_)
            | Self::Compression(_)
            | Self::ErrorPages(_)
            | Self::Concurrency(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemovedHeaders(_) => false,
        }
    }

    /// Whether it also applies to connections that do not carry HTTP.
    pub const fn applies_to_connections(&self) -> bool {
        match self {
            Self::ClientAddresses(_) | Self::Failed => true,
            Self::Cors(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Jwt(_)
            | Self::Oidc(_)
            | Self::Authorization(_)
            | Self::ExtAuth(_)
            | Self::Timeouts(_)
            | Self::Retry(_)
            | Self::BodyLimit(_)
            | Self::RateLimits(_)
            | Self::Compression(_)
            | Self::ErrorPages(_)
            | Self::Concurrency(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemovedHeaders(_)
            | Self::Processors(_) => false,
        }
    }

    /// What it restricts.
    pub fn restrictions(&self) -> Vec<Restriction> {
        match self {
            Self::Failed => vec![Restriction::Refusal],
            Self::ClientAddresses(list) if *list == ClientAddresses::deny_all() => {
                vec![Restriction::Refusal]
            }
            Self::ClientAddresses(list) => vec![Restriction::Addresses(list.clone())],
            Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Jwt(_)
            | Self::Oidc(_)
            | Self::Authorization(_)
            | Self::RemovedHeaders(_)
            | Self::ExtAuth(_) => vec![Restriction::Check(self.clone())],
            Self::Processors(processors) => {
                let enforced = processors.iter().filter(|one| one.is_enforced());
                let each =
                    enforced.map(|one| Restriction::Check(Self::Processors(vec![one.clone()])));
                each.collect()
            }
            Self::Cors(cors) => vec![Restriction::Cors(cors.clone())],
            Self::BodyLimit(bytes) => vec![Restriction::BodyLimit(*bytes)],
            Self::RateLimits(limits) => {
                let enforced = limits.iter().filter(|limit| !limit.only_observes);
                enforced.cloned().map(Restriction::RateLimit).collect()
            }
            Self::Concurrency(limit) => vec![Restriction::Concurrency(limit.clone())],
            Self::Timeouts(_)
            | Self::Retry(_)
            | Self::Compression(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::ErrorPages(_) => Vec::new(),
        }
    }
}

impl BackendTarget {
    /// What protects the connections to it.
    pub fn restriction(&self) -> Option<Restriction> {
        match self {
            Self::Tls(key, tls) => {
                // The certificate of the Gateway protects the backend only if the backend demands it.
                let tls = BackendTls {
                    client_certificate: None,
                    ..(**tls).clone()
                };
                Some(Restriction::BackendTls(key.clone(), tls))
            }
            Self::Backend(_) | Self::Invalid => None,
        }
    }
}

impl ListenerSpec {
    /// What it restricts, with its filters.
    pub fn restrictions(&self) -> Vec<Restriction> {
        let tls = self
            .protocol
            .terminates_tls()
            .then(|| Restriction::Tls(self.certificates.clone()));
        let validation = self
            .client_validation
            .clone()
            .filter(|validation| validation.required);
        restrictions_of(&self.filters)
            .chain(tls)
            .chain(validation.map(Restriction::ClientCertificate))
            .collect()
    }
}

impl GatewayEntry {
    /// What it restricts by itself. The policies above a rule are entries of their own.
    pub fn restrictions(&self) -> Vec<Restriction> {
        let of_backends = self.targets().filter_map(BackendTarget::restriction);
        match self {
            Self::Gateway(_) => Vec::new(),
            Self::Listener(listener) => listener.restrictions(),
            Self::Rule(rule) => rule
                .backends
                .iter()
                .flat_map(|backend| restrictions_of(&backend.filters))
                .chain(restrictions_of(&rule.filters))
                .chain(of_backends)
                .collect(),
            Self::StreamRule(_) => of_backends.collect(),
            Self::Policy(policy) => policy
                .fields
                .iter()
                .flat_map(PolicyField::restrictions)
                .collect(),
        }
    }
}

impl Restriction {
    /// Its field or filter, as users write it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Refusal => "the refusal of all requests",
            Self::Addresses(_) => "clientIPs",
            Self::Check(field) => field.name(),
            Self::Authorizer(_) => "the filter ExternalAuth",
            Self::Actions(_) => "the actions that refuse requests",
            Self::Answer => "the direct response or redirect",
            Self::AnsweringActions(_) => "the actions that answer requests",
            Self::Cors(_) => "CORS",
            Self::BodyLimit(_) => "the limit of the body",
            Self::RateLimit(_) => "rateLimits",
            Self::Concurrency(_) => "concurrency",
            Self::HttpsRedirect => "the filter RequestRedirect to HTTPS",
            Self::Tls(_) => "TLS",
            Self::ClientCertificate(_) => "the client certificate",
            Self::BackendTls(..) => "TLS to the backend",
        }
    }

    /// Whether it decides who may send a request. The others answer each client alike, limit the size
    /// or the number of requests, or encrypt them.
    pub const fn controls_access(&self) -> bool {
        match self {
            Self::Refusal
            | Self::Addresses(_)
            | Self::Check(_)
            | Self::Authorizer(_)
            | Self::Actions(_)
            | Self::ClientCertificate(_) => true,
            Self::Cors(_)
            | Self::Answer
            | Self::AnsweringActions(_)
            | Self::BodyLimit(_)
            | Self::RateLimit(_)
            | Self::Concurrency(_)
            | Self::HttpsRedirect
            | Self::Tls(_)
            | Self::BackendTls(..) => false,
        }
    }

    /// Whether its decision can depend on the address of the client.
    pub fn reads_client_address(&self) -> bool {
        match self {
            Self::Addresses(_) | Self::Concurrency(_) | Self::Authorizer(_) => true,
            Self::RateLimit(limit) => {
                limit.by.contains(&LimitKey::ClientIp) || !limit.except.is_empty()
            }
            Self::Actions(actions) | Self::AnsweringActions(actions) => {
                let mut conditions = actions.iter().flatten();
                conditions.any(|condition| condition.value.contains("${clientIP}"))
            }
            Self::Check(PolicyField::Authorization(authorization)) => authorization
                .rules
                .iter()
                .any(|rule| rule.clients.is_some()),
            Self::Check(field) => !matches!(
                field,
                PolicyField::Csrf(_)
                    | PolicyField::ApiKey(_)
                    | PolicyField::BasicAuth(_)
                    | PolicyField::Jwt(_)
                    | PolicyField::Oidc(_)
                    | PolicyField::RemovedHeaders(_)
            ),
            Self::Refusal
            | Self::Answer
            | Self::Cors(_)
            | Self::BodyLimit(_)
            | Self::HttpsRedirect
            | Self::Tls(_)
            | Self::ClientCertificate(_)
            | Self::BackendTls(..) => false,
        }
    }

    /// Whether its decision can depend on a host, path or header that an earlier filter changes.
    pub const fn reads_request(&self) -> bool {
        match self {
            Self::Check(_) | Self::Authorizer(_) | Self::Actions(_) | Self::AnsweringActions(_) => {
                true
            }
            Self::Refusal
            | Self::Answer
            | Self::Addresses(_)
            | Self::Cors(_)
            | Self::BodyLimit(_)
            | Self::RateLimit(_)
            | Self::Concurrency(_)
            | Self::HttpsRedirect
            | Self::Tls(_)
            | Self::ClientCertificate(_)
            | Self::BackendTls(..) => false,
        }
    }

    /// What becomes of it if `new` replaces it.
    pub fn fate(&self, new: &Self) -> Fate {
        let kept_if = |is_kept, otherwise| if is_kept { Fate::Kept } else { otherwise };
        match (self, new) {
            _ if self == new => Fate::Kept,
            (_, Self::Refusal) => Fate::Kept,
            (Self::Addresses(old), Self::Addresses(new)) => fate_of_addresses(old, &[new]).0,
            (Self::Check(old), Self::Check(new)) => fate_of_check(old, new),
            (Self::Actions(old), Self::Actions(new))
            | (Self::AnsweringActions(old), Self::Actions(new) | Self::AnsweringActions(new)) => {
                kept_if(is_subset(old, new), Fate::Changed)
            }
            (Self::BodyLimit(old), Self::BodyLimit(new)) => kept_if(new <= old, Fate::Weakened),
            (Self::RateLimit(old), Self::RateLimit(new)) if old.by == new.by => {
                let rate = |limit: &RateLimit, other: &RateLimit| {
                    u128::from(limit.count) * u128::from(other.interval_ms)
                };
                let is_lower = rate(new, old) <= rate(old, new) && new.burst <= old.burst;
                kept_if(
                    is_lower && is_within(&new.except, &old.except),
                    Fate::Weakened,
                )
            }
            (Self::Concurrency(old), Self::Concurrency(new)) => kept_if(
                new.per_client <= old.per_client && is_within(&new.except, &old.except),
                Fate::Weakened,
            ),
            (Self::ClientCertificate(old), Self::ClientCertificate(new)) => {
                kept_if(is_subset(&new.trust, &old.trust), Fate::Changed)
            }
            (Self::BackendTls(old, _), Self::BackendTls(new, _)) if old != new => Fate::Removed,
            _ if self.name() == new.name() => Fate::Changed,
            _ => Fate::Removed,
        }
    }
}

/// What becomes of a list if a client must pass all `new` ones instead, with a client that gains access.
pub fn fate_of_addresses(
    old: &ClientAddresses,
    new: &[&ClientAddresses],
) -> (Fate, Option<IpAddr>) {
    if new.contains(&old) {
        return (Fate::Kept, None);
    }
    match newly_admitted(old, new) {
        Ok(None) => (Fate::Kept, None),
        Ok(client) if new.is_empty() => (Fate::Removed, client),
        Ok(client) => (Fate::Weakened, client),
        Err(addresses::TooLong) if new.is_empty() => (Fate::Removed, None),
        Err(addresses::TooLong) => (Fate::Changed, None),
    }
}

/// Settings that do not decide who passes, such as a realm, can differ.
fn fate_of_check(old: &PolicyField, new: &PolicyField) -> Fate {
    let is_kept = match (old, new) {
        (PolicyField::Jwt(old), PolicyField::Jwt(new)) if new.is_optional && !old.is_optional => {
            return Fate::Weakened;
        }
        (PolicyField::Csrf(old), PolicyField::Csrf(new)) if !is_subset(new, old) => {
            return Fate::Weakened;
        }
        (PolicyField::RemovedHeaders(old), PolicyField::RemovedHeaders(new))
            if !is_subset(old, new) =>
        {
            return Fate::Weakened;
        }
        (PolicyField::Processors(old), PolicyField::Processors(new)) => {
            let fate = |old: &Processor| new.iter().map(|new| fate_of_processor(old, new)).min();
            return old.iter().filter_map(fate).max().unwrap_or(Fate::Removed);
        }
        (PolicyField::Csrf(_), PolicyField::Csrf(_))
        | (PolicyField::RemovedHeaders(_), PolicyField::RemovedHeaders(_)) => true,
        (PolicyField::Jwt(old), PolicyField::Jwt(new)) => is_subset(&new.providers, &old.providers),
        (PolicyField::BasicAuth(old), PolicyField::BasicAuth(new)) => old.users == new.users,
        (PolicyField::ApiKey(old), PolicyField::ApiKey(new)) => old.keys == new.keys,
        (PolicyField::Oidc(old), PolicyField::Oidc(new)) => {
            // A parameter can demand a second factor or an organisation.
            (&old.issuer, &old.client, &old.backend, &old.options)
                == (&new.issuer, &new.client, &new.backend, &new.options)
        }
        _ if old.name() == new.name() => false,
        _ => return Fate::Removed,
    };
    if is_kept { Fate::Kept } else { Fate::Changed }
}

fn fate_of_processor(old: &Processor, new: &Processor) -> Fate {
    match (&old.target, &old.metadata) == (&new.target, &new.metadata) {
        true if new.covers(old) => Fate::Kept,
        true => Fate::Weakened,
        // The firewall of a list does not become its other entry.
        false if old.name == new.name => Fate::Changed,
        false => Fate::Removed,
    }
}

fn is_subset<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
    part.iter().all(|one| whole.contains(one))
}

fn is_within(inner: &[AddressRange], outer: &[AddressRange]) -> bool {
    let contains = |wide: &AddressRange, narrow: &AddressRange| {
        wide.prefix_bits <= narrow.prefix_bits && wide.contains(narrow.address)
    };
    inner == outer
        || inner
            .iter()
            .all(|narrow| outer.iter().any(|wide| contains(wide, narrow)))
}
