//! The levels of the entries of rules, and of filters.

use super::needs::struct_levels;
use super::{Level, NeedsLevel};
use crate::config::{
    Action, ActionAnswer, ActionCondition, AttachedHost, Attachment, AuthProtocol, BodyMatch,
    BodyPart, Cors, DirectResponse, ExternalAuth, Filter, GrpcCondition, HeaderChanges,
    HeaderReplacement, Mirror, NameValue, PathChange, PathMatch, Redirect, Retry, Rewrite,
    RouteMatch, RuleSpec, SessionCookie, SessionPersistence, StreamBackend, StreamRuleSpec,
    Timeouts, ValueMatch, ValuePattern, WeightedBackend,
};

struct_levels! {
    RuleSpec {
        name, created_at, attachments, matches, filters, backends, timeouts, retry, grpc, widened,
        stand_in
    }
    AttachedHost { host, route_host }
    Attachment { listeners, hosts }
    GrpcCondition { match_index, service, method }
    Retry { attempts, codes, backoff_ms }
    RouteMatch { path, method, headers, query }
    Timeouts { request_ms, backend_request_ms }
    ValueMatch { name, value }
    WeightedBackend { target, weight, filters }

    StreamRuleSpec { name, created_at, attachments, backends }
    StreamBackend { target, weight }

    Action {
        is_early, conditions, request_headers, response_headers, success_headers, replacements,
        host, path, query, answer
    }
    ActionCondition { value, pattern, is_negated }
    BodyMatch { content_types, bytes_max, conditions }
    // Only a policy sets `matches_one_label`, so `PolicyField` has its level.
    Cors {
        allow_origins, allow_credentials, allow_methods, allow_headers, expose_headers,
        max_age_secs, matches_one_label
    }
    DirectResponse { status, headers, body }
    ExternalAuth {
        target, protocol, request_headers, body_bytes_max;
        copies_only_listed => LISTED_HEADERS,
    }
    HeaderChanges { set, add, remove }
    HeaderReplacement { name, pattern, value }
    Mirror { target, numerator, denominator }
    NameValue { name, value }
    Redirect { scheme, hostname, path, port, status }
    Rewrite { hostname, path }
    SessionCookie { path, is_permanent }
    SessionPersistence { name, cookie, timeout_secs, key }
}

impl NeedsLevel for Filter {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::RequestHeaders(changes) | Self::ResponseHeaders(changes) => changes.level(),
            Self::Redirect(redirect) => redirect.level(),
            Self::Rewrite(rewrite) => rewrite.level(),
            Self::Cors(cors) => cors.level(),
            Self::Mirror(mirror) => mirror.level(),
            Self::ExternalAuth(authorizer) => authorizer.level(),
            Self::SessionPersistence(session) => session.level(),
            Self::BodyMatch(body) => body.level(),
            Self::DirectResponse(response) => response.level(),
            Self::Fail(_)
            | Self::BodyLimit(_)
            | Self::PathRewrite {
                pattern: _,
                substitution: _,
            } => Level::FIRST,
            Self::WhileAsleep { wakes: _, response } => Level::WHILE_ASLEEP.max(response.level()),
            Self::Actions(actions) => Level::ACTIONS.max(actions.level()),
        }
    }
}

impl NeedsLevel for ActionAnswer {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Direct(response) => response.level(),
            Self::Redirect(_, _) => Level::FIRST,
        }
    }
}

impl NeedsLevel for AuthProtocol {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Http {
                path_prefix: _,
                response_headers: _,
            }
            | Self::Grpc => Level::FIRST,
        }
    }
}

impl NeedsLevel for BodyPart {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Json(_) | Self::Form(_) | Self::Text => Level::FIRST,
        }
    }
}

impl NeedsLevel for PathChange {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Full(_) | Self::Prefix(_) => Level::FIRST,
        }
    }
}

impl NeedsLevel for PathMatch {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Exact(_) | Self::Prefix(_) | Self::Regex(_) => Level::FIRST,
        }
    }
}

impl NeedsLevel for ValuePattern {
    #[inline]
    fn level(&self) -> Level {
        match self {
            Self::Exact(_) | Self::Regex(_) => Level::FIRST,
        }
    }
}
