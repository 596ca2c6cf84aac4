//! Filters and endpoints as text.

use api::BackendKey;
use api_snapshot::config::{BackendTls, PathChange, Retry, Trust};
use api_snapshot::facts::{Backend, Endpoint, EndpointAddress};
use http::{HeaderName, HeaderValue};
use shard_proxy_table::{CompiledFilter, Cors, HeaderOps, RuleMirror};

/// Endpoints in the output. A Service may have thousands.
const ENDPOINTS_MAX: usize = 8;

/// A backend in a table.
#[derive(Debug, Clone)]
pub(super) struct Target {
    pub(super) key: BackendKey,
    pub(super) tls: Option<BackendTls>,
}

/// What the certificate of a backend must satisfy.
pub(super) fn tls_line(tls: &BackendTls) -> String {
    let bundles: Vec<String> = tls
        .trust
        .bundles()
        .iter()
        .map(ToString::to_string)
        .collect();
    let trusted = match &tls.trust {
        Trust::System => "the authorities of the system".to_owned(),
        _ if bundles.is_empty() => "no authority".to_owned(),
        _ => bundles.join(", "),
    };
    let name = match tls.names.is_empty() {
        true => "this name",
        false => "one of the policy's subjectAltNames",
    };
    format!(
        "  tls      server name {}; the certificate must have {name}; trusts {trusted}\n",
        tls.server_name
    )
}

/// `set x-env: canary; remove x-debug`.
fn header_text(ops: &HeaderOps) -> String {
    let pairs = |verb: &'static str, pairs: &[(HeaderName, HeaderValue)]| {
        let text = |(name, value): &(HeaderName, HeaderValue)| {
            format!(
                "{verb} {name}: {}",
                String::from_utf8_lossy(value.as_bytes())
            )
        };
        pairs.iter().map(text).collect::<Vec<_>>()
    };
    let mut parts = pairs("set", &ops.set);
    parts.extend(pairs("add", &ops.add));
    parts.extend(ops.remove.iter().map(|name| format!("remove {name}")));
    parts.join("; ")
}

fn path_text(change: &PathChange) -> String {
    match change {
        PathChange::Full(path) => format!("path {path}"),
        PathChange::Prefix(prefix) => format!("matched prefix replaced by {prefix:?}"),
        other => format!("{other:?}"),
    }
}

/// One filter.
pub(super) fn filter_text(filter: &CompiledFilter) -> String {
    match filter {
        CompiledFilter::RequestHeaders(ops) => format!("request headers: {}", header_text(ops)),
        CompiledFilter::ResponseHeaders(ops) => format!("response headers: {}", header_text(ops)),
        CompiledFilter::Redirect(to) => {
            let parts = [
                to.scheme.as_ref().map(|scheme| format!("scheme {scheme}")),
                to.hostname.as_ref().map(|host| format!("host {host}")),
                to.port.map(|port| format!("port {port}")),
                to.path.as_ref().map(path_text),
            ];
            let parts: Vec<String> = parts.into_iter().flatten().collect();
            format!("redirect {} to {}", to.status, parts.join(", "))
        }
        CompiledFilter::Rewrite(to) => {
            let parts = [
                to.hostname.as_ref().map(|host| format!("host {host}")),
                to.path.as_ref().map(path_text),
            ];
            let parts: Vec<String> = parts.into_iter().flatten().collect();
            format!("rewrite to {}", parts.join(", "))
        }
        CompiledFilter::PathRewrite(rewrite) => format!(
            "path: {} replaced by {}",
            rewrite.pattern, rewrite.substitution
        ),
        CompiledFilter::DirectResponse(status, _, body) => {
            format!("answers {status} with {} bytes", body.len())
        }
        CompiledFilter::Fail(status) => format!("always answers {status}"),
    }
}

/// `answers preflight requests; allows https://a.com`.
pub(super) fn cors_text(cors: &Cors) -> String {
    let origins = match &*cors.allow_origins {
        [] => "no origin".to_owned(),
        origins => origins.join(", "),
    };
    let credentials = match cors.allow_credentials {
        true => " with credentials",
        false => "",
    };
    format!("answers preflight requests; allows {origins}{credentials}")
}

/// `a/copy:80 gets 20 of 100 requests`.
pub(super) fn mirror_text(mirror: &RuleMirror<Target>) -> String {
    let RuleMirror {
        target: Target { key: target, .. },
        numerator,
        denominator,
        ..
    } = mirror;
    match numerator == denominator {
        true => format!("{target} gets copies of all requests"),
        false => format!("{target} gets copies of {numerator} of {denominator} requests"),
    }
}

/// `at most 2 times, also after status 500, 503`.
pub(super) fn retry_text(retry: &Retry) -> String {
    if retry.attempts == 0 {
        return "never".to_owned();
    }
    let times = if retry.attempts == 1 { "time" } else { "times" };
    let mut text = format!("at most {} {times}", retry.attempts);
    let codes: Vec<String> = retry.codes.iter().map(u16::to_string).collect();
    if !codes.is_empty() {
        text.push_str(&format!(", also after status {}", codes.join(", ")));
    }
    if let Some(backoff) = retry.backoff_ms {
        text.push_str(&format!(", after {backoff} ms or more"));
    }
    text
}

/// Endpoints of a backend.
pub(super) fn backend_text(backend: &Backend) -> String {
    if backend.endpoints.is_empty() {
        return match backend.wake_timeout_ms {
            Some(ms) => format!("scaled to zero: the request waits up to {ms} ms for an endpoint"),
            None => "no endpoints: 503".to_owned(),
        };
    }
    let mut parts: Vec<String> = backend
        .endpoints
        .iter()
        .take(ENDPOINTS_MAX)
        .map(endpoint_text)
        .collect();
    if backend.endpoints.len() > ENDPOINTS_MAX {
        parts.push(format!(
            "and {} more",
            backend.endpoints.len() - ENDPOINTS_MAX
        ));
    }
    parts.extend(backend.retry_constraint.map(|constraint| {
        format!(
            "retries are at most {}% of its requests",
            constraint.percent
        )
    }));
    parts.join(", ")
}

fn endpoint_text(endpoint: &Endpoint) -> String {
    let port = endpoint.port;
    let address = match &endpoint.address {
        EndpointAddress::Ip(ip) => std::net::SocketAddr::new(*ip, port).to_string(),
        EndpointAddress::Host(host) => format!("{host}:{port}"),
        other => format!("{other:?}:{port}"),
    };
    match endpoint.ready {
        true => address,
        false => format!("{address} (not ready)"),
    }
}
