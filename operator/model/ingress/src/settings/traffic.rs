//! Annotations for limits, timeouts and the choice of an endpoint.

use serde_json::{Value, json};

use crate::annotations::Annotations;
use crate::config::Config;
use crate::services::Backend;
use crate::values::{self, Parsed, duration, number, one_of};

/// The fields of a TrafficPolicy.
pub(super) fn traffic_policy(
    annotations: &mut Annotations<'_>,
    config: &Config,
    default_backend: Option<&Backend>,
) -> Value {
    let body_size = annotations
        .value("proxy-body-size", values::size)
        .unwrap_or(Some("1Mi".into()));
    let idle_seconds = annotations.value("proxy-read-timeout", number);
    let exempt = annotations
        .value("limit-allowlist", values::ranges)
        .or_else(|| annotations.value("limit-whitelist", values::ranges));
    let per_client = annotations
        .value("limit-connections", number)
        .filter(|count| *count > 0);
    let (rate_limits, mut pages) = (
        rate_limits(annotations, exempt.as_deref()),
        error_pages(annotations, default_backend),
    );
    let status = Some(config.limit_status.unwrap_or(503))
        .filter(|status| *status != 429 && annotations.options.mimics_nginx());
    if let Some(status) = status.filter(|_| per_client.is_some() || !rate_limits.is_empty()) {
        pages.push(json!({"statuses": [429], "statusCode": status, "contentType": "text/plain", "body": {"inline": "too many requests\n"}}));
    }
    json!({
        "requestBody": body_size.map(|size| json!({"maxSize": size})),
        "timeouts": idle_seconds.map(|seconds| json!({"idle": duration(seconds)})),
        "rateLimits": rate_limits,
        "concurrency": per_client.map(|count| json!({"perClient": count, "exceptClientIPs": exempt})),
        "errorPages": pages,
        "compression": config.compression.spec(annotations.options.level),
    })
}

fn error_pages(annotations: &mut Annotations<'_>, default_backend: Option<&Backend>) -> Vec<Value> {
    const STATUSES_MAX: usize = 32;
    let statuses = annotations.value("custom-http-errors", |text| {
        let statuses = values::list(text, |item| {
            values::checked(
                item,
                (400..600).contains(&number(item)?),
                "a status from 400 to 599",
            )
        })?;
        statuses
            .iter()
            .map(|status| number(status))
            .collect::<Parsed<Vec<_>>>()
    });
    let Some(backend) = default_backend.map(Backend::reference) else {
        if statuses.is_some() && !annotations.has("default-backend") {
            annotations.lose(
                "custom-http-errors",
                "name the Service with the pages in default-backend",
            );
        }
        return Vec::new();
    };
    let of_listed = match annotations.is_true("disable-proxy-intercept-errors") {
        true => "Gateway",
        false => "Any",
    };
    let page = |statuses: &[u32], from| json!({"statuses": statuses, "from": from, "body": {"backendRef": backend}});
    let listed = statuses.as_deref().unwrap_or_default().chunks(STATUSES_MAX);
    // A shard answers 503 for a Service without endpoints.
    listed
        .map(|some| page(some, of_listed))
        .chain([page(&[503], "Gateway")])
        .collect()
}

fn rate_limits(annotations: &mut Annotations<'_>, exempt: Option<&[String]>) -> Vec<Value> {
    let multiplier = annotations
        .value("limit-burst-multiplier", number)
        .unwrap_or(5);
    let limits = [("limit-rps", "1s"), ("limit-rpm", "1m")].map(|(name, interval)| {
        let count = annotations.value(name, number).filter(|count| *count > 0)?;
        Some(json!({
            "name": name,
            "rate": {"count": count, "interval": interval},
            // The burst of nginx does not include the first request.
            "burst": u64::from(count) * u64::from(multiplier) + 1,
            "by": [{"type": "ClientIP"}],
            "exceptClientIPs": exempt,
        }))
    });
    limits.into_iter().flatten().collect()
}

/// The fields of a BackendPolicy.
pub(super) fn backend_policy(
    annotations: &mut Annotations<'_>,
    has_tls: bool,
    server_name: Option<&str>,
) -> Value {
    let connect_seconds = annotations.value("proxy-connect-timeout", number);
    let key = annotations.value("upstream-hash-by", hash_key);
    json!({
        "connectTimeout": connect_seconds.map(|seconds| duration(seconds.clamp(1, 60))),
        "loadBalancing": key.map(|key| json!({"type": "Hash", "by": key})),
        "tls": has_tls.then(|| json!({"verify": "None", "serverName": server_name})),
    })
}

fn hash_key(text: &str) -> Parsed<Value> {
    let invalid = || {
        values::invalid(
            text,
            "one of $remote_addr, $uri, $host, $http_NAME, $cookie_NAME and $arg_NAME",
        )
    };
    let (type_, name) = match (text, text.split_once('_')) {
        ("$remote_addr" | "$binary_remote_addr", _) => return Ok(json!({"type": "ClientIP"})),
        ("$uri" | "$request_uri", _) => return Ok(json!({"type": "Path"})),
        ("$host", _) => ("Header", "host".to_owned()),
        (_, Some(("$http", name))) => ("Header", name.replace('_', "-")),
        (_, Some(("$cookie", name))) => ("Cookie", name.to_owned()),
        (_, Some(("$arg", name))) => ("Query", name.to_owned()),
        _ => return Err(invalid()),
    };
    Ok(json!({"type": type_, "name": values::token(&name).map_err(|_| invalid())?}))
}

pub(super) fn session_persistence(annotations: &mut Annotations<'_>) -> Option<Value> {
    annotations.value("affinity", |text| one_of(text, &["cookie"]))?;
    let name = annotations.value("session-cookie-name", values::token);
    let path = annotations.value("session-cookie-path", |text| {
        let is_path = text.starts_with('/') && !text.contains([';', ' ']);
        values::literal(&values::checked(text, is_path, "a path")?)
    });
    let seconds = annotations
        .value("session-cookie-max-age", number)
        .or_else(|| annotations.value("session-cookie-expires", number));
    let seconds = seconds.filter(|seconds| *seconds > 0);
    Some(json!({
        "absoluteTimeout": seconds.map(duration),
        "cookie": {
            "name": name.as_deref().unwrap_or("INGRESSCOOKIE"),
            "path": path,
            "lifetimeType": seconds.map(|_| "Permanent"),
        },
    }))
}
