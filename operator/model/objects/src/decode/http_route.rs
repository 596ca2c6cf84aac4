//! HTTPRoute.

use api::{Problem, problem};
use api_gateway_types::httproutes::{
    HttpRouteRules, HttpRouteRulesBackendRefs, HttpRouteRulesFilters,
    HttpRouteRulesFiltersRequestRedirectScheme as Scheme, HttpRouteRulesFiltersType as FilterType,
    HttpRouteRulesMatches, HttpRouteRulesMatchesHeaders,
    HttpRouteRulesMatchesHeadersType as HeaderType, HttpRouteRulesMatchesPathType as PathType,
    HttpRouteRulesMatchesQueryParamsType as QueryType, HttpRouteRulesRetry, HttpRouteSpec,
};
use serde_json::Value;

use super::cors::cors;
use super::duration::milliseconds;
use super::external_auth::external_auth;
use super::fields::{convert, list, port, spec, text, try_list};
use super::mirror::request_mirror;
use super::route::{backend_ref, hostnames, parent_refs, rules, unsupported};
use super::session::{session, unsupported_fields};
use crate::spec::{
    GroupKind, HeaderModifier, HttpBackendRef, HttpFilter, HttpMatch, HttpPathMatch, HttpRetry,
    HttpRouteRule, HttpValueMatch, Meta, Object, PathMatchType, PathModifier, RequestRedirect,
    Route, RouteRules, UrlRewrite, ValueMatchType,
};

pub(super) fn http_route(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec: HttpRouteSpec = spec(object)?;
    Ok(Object::Route(Route {
        meta,
        parent_refs: parent_refs(object),
        hostnames: hostnames(spec.hostnames),
        rules: RouteRules::Http(rules(object, spec.rules, rule)?),
        unsupported: unsupported(spec.use_default_gateways),
    }))
}

fn rule(rule: HttpRouteRules, json: &Value) -> Result<HttpRouteRule, Problem> {
    let (request, backend_request) = rule
        .timeouts
        .map_or((None, None), |t| (t.request, t.backend_request));
    Ok(HttpRouteRule {
        name: rule.name,
        matches: list(rule.matches, route_match),
        filters: try_list(rule.filters, filter)?,
        backend_refs: try_list(rule.backend_refs, http_backend_ref)?,
        request_timeout_ms: duration("timeouts.request", request)?,
        backend_request_timeout_ms: duration("timeouts.backendRequest", backend_request)?,
        retry: rule.retry.map(retry).transpose()?,
        session: session(json),
        unsupported: unsupported_fields(json),
    })
}

/// Values outside the ranges of the CRD cannot occur: the schema was checked before.
fn retry(of: HttpRouteRulesRetry) -> Result<HttpRetry, Problem> {
    Ok(HttpRetry {
        codes: list(of.codes, |code| u16::try_from(code).unwrap_or_default()),
        attempts: of.attempts.map(|count| u64::try_from(count).unwrap_or(0)),
        backoff_ms: duration("retry.backoff", of.backoff)?,
    })
}

fn duration(field: &str, text: Option<String>) -> Result<Option<u64>, Problem> {
    let Some(text) = text else { return Ok(None) };
    match milliseconds(&text) {
        Some(duration) => Ok(Some(duration)),
        None => Err(problem!(
            "{field}",
            "{text:?} is not a duration; use for example 10s"
        )),
    }
}

fn route_match(of: HttpRouteRulesMatches) -> HttpMatch {
    let (kind, value) = of
        .path
        .map_or((None, None), |path| (path.r#type, path.value));
    HttpMatch {
        path: HttpPathMatch {
            kind: match kind {
                Some(PathType::Exact) => PathMatchType::Exact,
                Some(PathType::PathPrefix) | None => PathMatchType::PathPrefix,
                Some(PathType::RegularExpression) => PathMatchType::RegularExpression,
            },
            value: value.unwrap_or_else(|| "/".into()),
        },
        method: of.method.as_ref().map(text),
        headers: list(of.headers, header_match),
        query: list(of.query_params, |parameter| HttpValueMatch {
            kind: match parameter.r#type {
                Some(QueryType::Exact) | None => ValueMatchType::Exact,
                Some(QueryType::RegularExpression) => ValueMatchType::RegularExpression,
            },
            name: parameter.name,
            value: parameter.value,
        }),
    }
}

pub(super) fn header_match(header: HttpRouteRulesMatchesHeaders) -> HttpValueMatch {
    HttpValueMatch {
        kind: match header.r#type {
            Some(HeaderType::Exact) | None => ValueMatchType::Exact,
            Some(HeaderType::RegularExpression) => ValueMatchType::RegularExpression,
        },
        name: header.name.to_ascii_lowercase(),
        value: header.value,
    }
}

pub(super) fn http_backend_ref(
    mut of: HttpRouteRulesBackendRefs,
) -> Result<HttpBackendRef, Problem> {
    let filters = try_list(of.filters.take(), |of| filter(convert(of)?))?;
    Ok(HttpBackendRef {
        backend_ref: backend_ref!(of),
        filters,
    })
}

/// Converts a generated header modifier: those of requests and of responses have different types with the same fields.
macro_rules! header_modifier {
    ($of:expr) => {
        HeaderModifier {
            set: list($of.set, |header| {
                (header.name.to_ascii_lowercase(), header.value)
            }),
            add: list($of.add, |header| {
                (header.name.to_ascii_lowercase(), header.value)
            }),
            remove: list($of.remove, |name| name.to_ascii_lowercase()),
        }
    };
}

pub(super) fn filter(of: HttpRouteRulesFilters) -> Result<HttpFilter, Problem> {
    let kind = of.r#type;
    let missing = |field: &str| problem!("filters", "type {} requires {field}", text(&kind));
    Ok(match kind {
        FilterType::RequestHeaderModifier => {
            let of = of.request_header_modifier;
            let of = of.ok_or_else(|| missing("requestHeaderModifier"))?;
            HttpFilter::RequestHeaderModifier(header_modifier!(of))
        }
        FilterType::ResponseHeaderModifier => {
            let of = of.response_header_modifier;
            let of = of.ok_or_else(|| missing("responseHeaderModifier"))?;
            HttpFilter::ResponseHeaderModifier(header_modifier!(of))
        }
        FilterType::RequestRedirect => {
            let of = of.request_redirect;
            let of = of.ok_or_else(|| missing("requestRedirect"))?;
            let status_code = of.status_code.and_then(|code| u16::try_from(code).ok());
            HttpFilter::RequestRedirect(RequestRedirect {
                scheme: of.scheme.map(|scheme| match scheme {
                    Scheme::Http => "http".into(),
                    Scheme::Https => "https".into(),
                }),
                hostname: of.hostname,
                path: of.path.and_then(|path| {
                    path_modifier(path.replace_full_path, path.replace_prefix_match)
                }),
                port: of.port.map(port),
                status_code: status_code.unwrap_or(302),
            })
        }
        FilterType::UrlRewrite => {
            let of = of.url_rewrite.ok_or_else(|| missing("urlRewrite"))?;
            HttpFilter::UrlRewrite(UrlRewrite {
                hostname: of.hostname,
                path: of.path.and_then(|path| {
                    path_modifier(path.replace_full_path, path.replace_prefix_match)
                }),
            })
        }
        FilterType::ExtensionRef => {
            let of = of.extension_ref.ok_or_else(|| missing("extensionRef"))?;
            HttpFilter::ExtensionRef {
                kind: GroupKind::new(&of.group, &of.kind),
                name: of.name,
            }
        }
        FilterType::RequestMirror => {
            let of = of.request_mirror;
            HttpFilter::RequestMirror(request_mirror(of.ok_or_else(|| missing("requestMirror"))?)?)
        }
        FilterType::Cors => HttpFilter::Cors(cors(of.cors.ok_or_else(|| missing("cors"))?)),
        FilterType::ExternalAuth => HttpFilter::ExternalAuth(Box::new(external_auth(
            of.external_auth.ok_or_else(|| missing("externalAuth"))?,
        ))),
    })
}

fn path_modifier(full: Option<String>, prefix: Option<String>) -> Option<PathModifier> {
    full.map(PathModifier::Full)
        .or(prefix.map(PathModifier::Prefix))
}
