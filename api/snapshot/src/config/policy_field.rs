//! One field of a SecurityPolicy or a TrafficPolicy: its name, its references and its summary.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

use std::fmt;

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{
    ApiKeyAuth, Authorization, BackendTarget, BasicAuth, ClientAddresses, Compression, Concurrency,
    Cors, ErrorPage, HeaderChanges, JwtAuth, KeySource, LimitKey, NameValue, OidcLogin, PageBody,
    PolicyAuthorizer, PolicyTimeouts, Processor, RateLimit, Retry,
};
use crate::policy_facts::PolicyDataKey;
use crate::units::Units;

/// One field of a policy.
///
/// These are variants, not optional members of a struct, so that a shard that does not support a field rejects the
/// entry. It would ignore an unknown member, and with it possibly a restriction.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum PolicyField {
    /// Which client addresses may send requests and open connections.
    #[n(0)]
    ClientAddresses(#[n(0)] ClientAddresses),
    /// A SecurityPolicy that cannot be served. It refuses all clients, and no other policy can replace or disable it.
    #[n(1)]
    Failed,
    /// `cors`.
    #[n(2)]
    Cors(#[n(0)] Cors),
    /// `csrf`, with the further origins whose pages can send any request.
    #[n(3)]
    Csrf(#[n(0)] Vec<String>),
    /// `apiKey`.
    #[n(4)]
    ApiKey(#[n(0)] ApiKeyAuth),
    /// `basicAuth`.
    #[n(5)]
    BasicAuth(#[n(0)] BasicAuth),
    /// `jwt`.
    #[n(6)]
    Jwt(#[n(0)] JwtAuth),
    /// `oidc`.
    #[n(7)]
    Oidc(#[n(0)] Box<OidcLogin>),
    /// `authorization`.
    #[n(8)]
    Authorization(#[n(0)] Authorization),
    /// `extAuth`.
    #[n(9)]
    ExtAuth(#[n(0)] Box<PolicyAuthorizer>),
    /// `timeouts`.
    #[n(10)]
    Timeouts(#[n(0)] PolicyTimeouts),
    /// `retry`.
    #[n(11)]
    Retry(#[n(0)] Retry),
    /// `requestBody.maxSize`, bytes.
    #[n(12)]
    BodyLimit(#[n(0)] u64),
    /// `rateLimits`.
    #[n(13)]
    RateLimits(#[n(0)] Vec<RateLimit>),
    /// `compression`.
    #[n(14)]
    Compression(#[n(0)] Compression),
    /// `errorPages`.
    #[n(15)]
    ErrorPages(#[n(0)] Vec<ErrorPage>),
    /// `concurrency`.
    #[n(16)]
    Concurrency(#[n(0)] Concurrency),
    /// `responseHeaders`. Needs format level 4.
    #[n(17)]
    ResponseHeaders(#[n(0)] HeaderChanges),
    /// `defaultResponseHeaders`. Needs format level 4.
    #[n(18)]
    DefaultHeaders(#[n(0)] Vec<NameValue>),
    /// `removeHeaders`, lower-case. Needs format level 4.
    #[n(19)]
    RemovedHeaders(#[n(0)] Vec<String>),
    /// `processors`, in the order in which they get a request. Needs format level 4.
    #[n(20)]
    Processors(#[n(0)] Vec<Processor>),
}

impl PolicyField {
    /// Its name in the spec. The two kinds have no name in common.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::ClientAddresses(_) => "clientIPs",
            Self::Failed => "spec",
            Self::Cors(_) => "cors",
            Self::Csrf(_) => "csrf",
            Self::ApiKey(_) => "apiKey",
            Self::BasicAuth(_) => "basicAuth",
            Self::Jwt(_) => "jwt",
            Self::Oidc(_) => "oidc",
            Self::Authorization(_) => "authorization",
            Self::ExtAuth(_) => "extAuth",
            Self::Timeouts(_) => "timeouts",
            Self::Retry(_) => "retry",
            Self::BodyLimit(_) => "requestBody",
            Self::RateLimits(_) => "rateLimits",
            Self::Compression(_) => "compression",
            Self::ErrorPages(_) => "errorPages",
            Self::Concurrency(_) => "concurrency",
            Self::ResponseHeaders(_) => "responseHeaders",
            Self::DefaultHeaders(_) => "defaultResponseHeaders",
            Self::RemovedHeaders(_) => "removeHeaders",
            Self::Processors(_) => "processors",
        }
    }

    /// The backends that it calls.
    pub fn targets(&self) -> Vec<&BackendTarget> {
        match self {
            Self::Jwt(jwt) => {
                Vec::from_iter(
                    jwt.providers
                        .iter()
                        .filter_map(|provider| match &provider.keys {
                            KeySource::Remote { backend, .. } => backend.as_ref(),
                            KeySource::Data(_) => None,
                        }),
                )
            }
            Self::Oidc(login) => Vec::from_iter(&login.backend),
            Self::ExtAuth(authorizer) => vec![&authorizer.filter.target],
            Self::Processors(all) => Vec::from_iter(all.iter().map(|one| &one.target)),
            Self::ErrorPages(pages) => {
                Vec::from_iter(pages.iter().filter_map(|page| match &page.body {
                    PageBody::Backend(target) => Some(target),
                    PageBody::Inline(_) | PageBody::Data(_) => None,
                }))
            }
            Self::ClientAddresses(_)
            | Self::Failed
            | Self::Cors(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Authorization(_)
            | Self::Timeouts(_)
            | Self::Retry(_)
            | Self::BodyLimit(_)
            | Self::RateLimits(_)
            | Self::Compression(_)
            | Self::Concurrency(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemovedHeaders(_) => Vec::new(),
        }
    }

    /// As [`PolicyField::targets`], in the same order.
    pub fn targets_mut(&mut self) -> Vec<&mut BackendTarget> {
        match self {
            Self::Jwt(jwt) => Vec::from_iter(jwt.providers.iter_mut().filter_map(|provider| {
                match &mut provider.keys {
                    KeySource::Remote { backend, .. } => backend.as_mut(),
                    KeySource::Data(_) => None,
                }
            })),
            Self::Oidc(login) => Vec::from_iter(&mut login.backend),
            Self::ExtAuth(authorizer) => vec![&mut authorizer.filter.target],
            Self::Processors(all) => Vec::from_iter(all.iter_mut().map(|one| &mut one.target)),
            Self::ErrorPages(pages) => {
                Vec::from_iter(pages.iter_mut().filter_map(|page| match &mut page.body {
                    PageBody::Backend(target) => Some(target),
                    PageBody::Inline(_) | PageBody::Data(_) => None,
                }))
            }
            Self::ClientAddresses(_)
            | Self::Failed
            | Self::Cors(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Authorization(_)
            | Self::Timeouts(_)
            | Self::Retry(_)
            | Self::BodyLimit(_)
            | Self::RateLimits(_)
            | Self::Compression(_)
            | Self::Concurrency(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemovedHeaders(_) => Vec::new(),
        }
    }

    /// The Secrets and ConfigMaps that it uses.
    pub fn data(&self) -> Vec<&PolicyDataKey> {
        match self {
            Self::ApiKey(auth) => vec![&auth.keys],
            Self::BasicAuth(auth) => vec![&auth.users],
            Self::Oidc(login) => Vec::from_iter(&login.client),
            Self::Jwt(jwt) => {
                Vec::from_iter(
                    jwt.providers
                        .iter()
                        .filter_map(|provider| match &provider.keys {
                            KeySource::Data(key) => Some(key),
                            KeySource::Remote { .. } => None,
                        }),
                )
            }
            Self::ErrorPages(pages) => {
                Vec::from_iter(pages.iter().filter_map(|page| match &page.body {
                    PageBody::Data(key) => Some(key),
                    PageBody::Inline(_) | PageBody::Backend(_) => None,
                }))
            }
            Self::ClientAddresses(_)
            | Self::Failed
            | Self::Cors(_)
            | Self::Csrf(_)
            | Self::Authorization(_)
            | Self::ExtAuth(_)
            | Self::Timeouts(_)
            | Self::Retry(_)
            | Self::BodyLimit(_)
            | Self::RateLimits(_)
            | Self::Compression(_)
            | Self::Concurrency(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemovedHeaders(_)
            | Self::Processors(_) => Vec::new(),
        }
    }

    /// Whether shards call a host that no backendRef names.
    pub fn calls_any_host(&self) -> bool {
        match self {
            Self::Oidc(login) => login.backend.is_none(),
            Self::Jwt(jwt) => {
                let mut sources = jwt.providers.iter().map(|provider| &provider.keys);
                sources.any(|keys| match keys {
                    KeySource::Remote { backend, .. } => backend.is_none(),
                    KeySource::Data(_) => false,
                })
            }
            Self::ClientAddresses(_)
            | Self::Failed
            | Self::Cors(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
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

    /// Whether it needs the [`GatewaySecret`](crate::policy_facts::GatewaySecret).
    pub const fn needs_gateway_secret(&self) -> bool {
        match self {
            Self::Oidc(_) | Self::RateLimits(_) => true,
            Self::ClientAddresses(_)
            | Self::Failed
            | Self::Cors(_)
            | Self::Csrf(_)
            | Self::ApiKey(_)
            | Self::BasicAuth(_)
            | Self::Jwt(_)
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
            | Self::RemovedHeaders(_)
            | Self::Processors(_) => false,
        }
    }
}

/// One line, for `shardway explain`. With `{:#}`, it has [`Units::Written`].
impl fmt::Display for PolicyField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = Units::of(f);
        match self {
            Self::ClientAddresses(ClientAddresses { allow, deny }) if allow.is_empty() => {
                write!(f, "denies {}", list(deny))
            }
            Self::ClientAddresses(ClientAddresses { allow, deny }) => {
                write!(f, "allows {}; denies {}", list(allow), list(deny))
            }
            Self::Failed => f.write_str("cannot be served, so it refuses all clients"),
            Self::Cors(cors) => write!(f, "allows {}", list(&cors.allow_origins)),
            Self::Csrf(origins) => write!(f, "other trusted origins: {}", list(origins)),
            Self::ApiKey(auth) => write!(f, "keys in {}", auth.keys.object),
            Self::BasicAuth(auth) => write!(f, "users in {}", auth.users.object),
            Self::Jwt(jwt) => {
                let need = if jwt.is_optional { "accepts" } else { "needs" };
                let issuers = list(jwt.providers.iter().map(|provider| &provider.issuer));
                write!(f, "{need} a token of {issuers}")
            }
            Self::Oidc(login) if login.forwards_access_token => write!(
                f,
                "login at {}; the backend gets the access token",
                login.issuer
            ),
            Self::Oidc(login) => write!(f, "login at {}", login.issuer),
            Self::Authorization(authorization) => {
                let others = match authorization.allows_others {
                    true => "Allow",
                    false => "Deny",
                };
                write!(f, "rules: {}; default {others}", authorization.rules.len())
            }
            Self::ExtAuth(authorizer) => match authorizer.filter.target.key() {
                Some(backend) => match &authorizer.options.cache {
                    Some(cache) => {
                        let ttl = match units {
                            Units::Base => format!("{} s", cache.ttl_secs),
                            Units::Written => units.duration(u64::from(cache.ttl_secs) * 1000),
                        };
                        write!(f, "asks {backend}; reuses a decision for {ttl}")
                    }
                    None => write!(f, "asks {backend}"),
                },
                None => f.write_str("invalid reference to an authorizer"),
            },
            Self::Timeouts(PolicyTimeouts { total, idle_ms }) => {
                let all = [
                    ("request", total.request_ms),
                    ("backendRequest", total.backend_request_ms),
                    ("idle", *idle_ms),
                ];
                let set = all.iter();
                f.write_str(&list(set.filter_map(|(name, ms)| {
                    Some(format!("{name} {}", units.duration((*ms)?)))
                })))
            }
            Self::Retry(retry) => {
                write!(
                    f,
                    "attempts {}; codes {}",
                    retry.attempts,
                    list(&retry.codes)
                )
            }
            Self::Concurrency(limit) => {
                write!(f, "{} requests of a client on each shard", limit.per_client)
            }
            Self::ResponseHeaders(HeaderChanges { set, add, remove }) => {
                let names = set.iter().chain(add).map(|header| &header.name);
                write!(f, "sets {}; removes {}", list(names), list(remove))
            }
            Self::DefaultHeaders(headers) => {
                f.write_str(&list(headers.iter().map(|header| &header.name)))
            }
            Self::RemovedHeaders(names) => f.write_str(&list(names)),
            Self::Processors(processors) => f.write_str(&list(
                processors.iter().map(|processor| units.display(processor)),
            )),
            Self::BodyLimit(bytes) => write!(f, "at most {}", units.size(*bytes)),
            Self::RateLimits(limits) => {
                f.write_str(&list(limits.iter().map(|limit| units.display(limit))))
            }
            Self::Compression(compression) => f.write_str(&list(
                compression.codings.iter().map(|coding| coding.name()),
            )),
            Self::ErrorPages(pages) => {
                let statuses = pages.iter().flat_map(|page| &page.statuses);
                write!(f, "for {}", list(statuses))
            }
        }
    }
}

impl fmt::Display for RateLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = Units::of(f);
        let (preposition, client) = match units {
            Units::Base => (" by ", "address"),
            Units::Written => (" per ", "client IP"),
        };
        write!(
            f,
            "{} ({}",
            self.name,
            units.rate(self.count, self.interval_ms)
        )?;
        for (position, key) in self.by.iter().enumerate() {
            f.write_str(if position == 0 { preposition } else { " and " })?;
            match key {
                LimitKey::ClientIp => f.write_str(client),
                LimitKey::Header(name) => write!(f, "header {name}"),
                LimitKey::Claim(name) => write!(f, "claim {name}"),
                LimitKey::User => f.write_str("user"),
                LimitKey::Route => f.write_str("route"),
            }?;
        }
        f.write_str(match self.only_observes {
            true => ", only observed)",
            false => ")",
        })
    }
}

/// The first elements, and the number of the others.
fn list(elements: impl IntoIterator<Item = impl fmt::Display>) -> String {
    const SHOWN_MAX: usize = 8;
    let mut elements = elements.into_iter();
    let shown = elements.by_ref().take(SHOWN_MAX);
    let shown = Vec::from_iter(shown.map(|element| element.to_string())).join(", ");
    match elements.count() {
        0 if shown.is_empty() => "none".into(),
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
