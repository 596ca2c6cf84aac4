//! TrafficPolicy.

use api::{Kind, RouteKind};
use api::{Problem, problem};
use api_pool::traffic_policy::{self as crd, TrafficPolicySpec};
use api_snapshot::config::{
    BackendTarget, Coding, Compression, Concurrency, ErrorPage, LimitKey, PageBody, PolicyField,
    PolicyTimeouts, RateLimit, Retry, Timeouts,
};
use api_snapshot::policy_facts::DataContent;
use serde_json::Value;

use super::duration::milliseconds;
use super::fields::spec;
use super::policy::{config_map_key, duplicate, duration, policy_backend, ranges, request_policy};
use super::route_filter::{header_changes, headers};
use crate::spec::{Meta, Object};

type Result<T = PolicyField> = std::result::Result<T, Problem>;

const COMPRESSED_TYPES: [&str; 7] = [
    "text/*",
    "application/json",
    "application/*+json",
    "application/javascript",
    "application/*xml",
    "application/wasm",
    "image/svg+xml",
];

pub(super) fn policy(object: &Value, meta: Meta) -> Result<Object> {
    let spec: TrafficPolicySpec = spec(object)?;
    let backends = Vec::from_iter(
        spec.error_pages
            .iter()
            .enumerate()
            .filter_map(|(at, page)| {
                let (at, reference) = (
                    format!("errorPages[{at}].body"),
                    page.body.backend_ref.clone()?,
                );
                Some(policy_backend(&at, reference, RouteKind::HttpRoute))
            }),
    );
    let pages = Vec::from_iter(
        spec.error_pages
            .into_iter()
            .map(|page| error_page(&meta.namespace, page)),
    );
    let fields = [
        spec.timeouts.map(timeouts),
        spec.retry.map(retry),
        spec.request_body.map(|body| body_limit(&body)),
        (!spec.rate_limits.is_empty()).then(|| rate_limits(spec.rate_limits)),
        spec.concurrency.as_ref().map(concurrency),
        spec.compression.map(|spec| Ok(compression(spec))),
        (!pages.is_empty()).then_some(Ok(PolicyField::ErrorPages(pages))),
        (!spec.default_response_headers.is_empty()).then(|| {
            Ok(PolicyField::DefaultHeaders(headers(
                spec.default_response_headers,
            )))
        }),
        spec.response_headers
            .map(|spec| Ok(PolicyField::ResponseHeaders(header_changes(spec)))),
    ];
    let fields = fields.into_iter().flatten().collect::<Result<_>>()?;
    request_policy(object, meta, Kind::TrafficPolicy, fields, backends)
}

fn timeouts(spec: crd::Timeouts) -> Result {
    let [request_ms, backend_request_ms, idle_ms] =
        [spec.request, spec.backend_request, spec.idle].map(|text| milliseconds(&text?));
    if request_ms > Some(0) && backend_request_ms > request_ms {
        return Err(problem!(
            "spec.timeouts.backendRequest",
            "is longer than request; shorten it"
        ));
    }
    let total = Timeouts {
        request_ms,
        backend_request_ms,
    };
    Ok(PolicyField::Timeouts(PolicyTimeouts { total, idle_ms }))
}

fn retry(spec: crd::Retry) -> Result {
    let backoff = spec
        .backoff
        .map(|text| duration("retry.backoff", &text, ["0s", "1m"]));
    Ok(PolicyField::Retry(Retry {
        attempts: spec.attempts.unwrap_or(1) as u8,
        codes: statuses(&spec.codes),
        backoff_ms: backoff.transpose()?.map(u64::from),
    }))
}

/// In ascending order. The schema limits them to 400..=599.
fn statuses(codes: &[i32]) -> Vec<u16> {
    let codes = std::collections::BTreeSet::from_iter(codes.iter().map(|code| *code as u16));
    Vec::from_iter(codes)
}

fn rate_limits(specs: Vec<crd::RateLimit>) -> Result {
    if let Some(name) = duplicate(specs.iter().map(|limit| &limit.name)) {
        return Err(problem!(
            "spec.rateLimits",
            "two have the name {name}; rename one"
        ));
    }
    let limits = specs.into_iter().enumerate().map(|(at, spec)| {
        let at = format!("rateLimits[{at}]");
        let interval_ms = duration(
            &format!("{at}.rate.interval"),
            &spec.rate.interval,
            ["1s", "24h"],
        )?;
        Ok(RateLimit {
            name: spec.name,
            count: spec.rate.count.unsigned_abs(),
            interval_ms: interval_ms.into(),
            burst: spec.burst.unwrap_or(spec.rate.count).unsigned_abs(),
            by: spec
                .by
                .into_iter()
                .map(|key| limit_key(&at, key))
                .collect::<Result<_>>()?,
            except: ranges(&format!("{at}.exceptClientIPs"), &spec.except_client_ips)?,
            only_observes: spec.mode.as_deref() == Some("Observe"),
        })
    });
    limits.collect::<Result<_>>().map(PolicyField::RateLimits)
}

fn limit_key(at: &str, spec: crd::LimitKey) -> Result<LimitKey> {
    let name = spec.name.unwrap_or_default();
    Ok(match spec.type_.as_str() {
        "Header" => match http::HeaderName::try_from(&name) {
            Ok(name) => LimitKey::Header(name.as_str().into()),
            Err(_) => {
                return Err(problem!(
                    "spec.{at}.by",
                    "{name:?} is not a valid header name; use for example X-Tenant"
                ));
            }
        },
        "Claim" => LimitKey::Claim(name),
        "User" => LimitKey::User,
        "Route" => LimitKey::Route,
        _ => LimitKey::ClientIp,
    })
}

fn concurrency(spec: &crd::Concurrency) -> Result {
    Ok(PolicyField::Concurrency(Concurrency {
        per_client: spec.per_client.unsigned_abs(),
        except: ranges("concurrency.exceptClientIPs", &spec.except_client_ips)?,
    }))
}

fn compression(spec: crd::Compression) -> PolicyField {
    let coding = |name: &String| match name.as_str() {
        "Zstd" => Coding::Zstd,
        "Brotli" => Coding::Brotli,
        _ => Coding::Gzip,
    };
    PolicyField::Compression(Compression {
        codings: match spec.types.is_empty() {
            true => vec![Coding::Zstd, Coding::Gzip],
            false => spec.types.iter().map(coding).collect(),
        },
        bytes_min: spec.min_size.map_or(1024, |size| size.bytes()),
        content_types: match spec.content_types.is_empty() {
            true => COMPRESSED_TYPES.map(str::to_owned).into(),
            false => Vec::from_iter(
                spec.content_types
                    .iter()
                    .map(|name| name.to_ascii_lowercase()),
            ),
        },
    })
}

fn error_page(namespace: &str, spec: crd::ErrorPage) -> ErrorPage {
    ErrorPage {
        statuses: statuses(&spec.statuses),
        new_status: spec.status_code.map(|status| status as u16),
        includes_backends: spec.from.as_deref() == Some("Any"),
        content_type: spec
            .content_type
            .unwrap_or_else(|| "text/html; charset=utf-8".into()),
        body: match spec.body.config_map_ref {
            Some(reference) => {
                PageBody::Data(config_map_key(namespace, reference, DataContent::Page))
            }
            // Translate resolves the reference.
            None if spec.body.backend_ref.is_some() => PageBody::Backend(BackendTarget::Invalid),
            None => PageBody::Inline(spec.body.inline.unwrap_or_default()),
        },
    }
}

/// In nginx, 0 means no limit. Taken literally, it would refuse each upload.
fn body_limit(spec: &crd::RequestBody) -> Result<PolicyField> {
    match spec.max_size.bytes() {
        0 => Err(problem!(
            "spec.requestBody.maxSize",
            "use at least 1; for no limit, replace the field by `disable: [requestBody]`"
        )),
        bytes => Ok(PolicyField::BodyLimit(bytes)),
    }
}
