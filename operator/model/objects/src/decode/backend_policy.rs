//! BackendPolicy.

use api::{Problem, problem};
use api_pool::backend_policy::{self as crd, BackendPolicySpec};
use api_snapshot::backend_settings::{
    BackendSettings, Ejection, HashKey, HealthCheck, Probe, ProxyVersion, RequestLimit,
};
use serde_json::Value;

use super::fields::spec;
use super::policy::duration;
use super::tls::target_refs;
use crate::spec::{BackendPolicy, Meta, Object, UnverifiedTls};

pub(super) fn policy(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec: BackendPolicySpec = spec(object)?;
    let settings = BackendSettings {
        sets_tls: spec.tls.is_some(),
        hashes_backends: (spec
            .load_balancing
            .as_ref()
            .and_then(|balancing| balancing.scope.as_deref())
            == Some("Backends"))
        .then_some(true),
        uses_standby: spec
            .failover
            .filter(|is_on| *is_on && spec.failover_to.as_deref() == Some("Any")),
        fails_over: spec.failover.filter(|is_on| *is_on),
        proxy_protocol: spec.proxy_protocol.map(|version| match version.as_str() {
            "V1" => ProxyVersion::V1,
            _ => ProxyVersion::V2,
        }),
        policy: meta.name.clone(),
        connect_timeout_ms: time(
            "connectTimeout",
            spec.connect_timeout.as_deref(),
            ["100ms", "1m"],
        )?,
        idle_timeout_ms: time("idleTimeout", spec.idle_timeout.as_deref(), ["1s", "1h"])?,
        hash_by: spec
            .load_balancing
            .and_then(|balancing| balancing.by)
            .map(hash_key),
        connections_max: spec
            .limits
            .as_ref()
            .and_then(|limits| limits.connections)
            .map(i32::unsigned_abs),
        requests: spec.limits.map(request_limit).transpose()?.flatten(),
        slow_start_ms: time("slowStart", spec.slow_start.as_deref(), ["1s", "1h"])?,
        ejection: spec.ejection.map(ejection).transpose()?,
        health_check: spec.health_check.map(health_check).transpose()?,
    };
    Ok(Object::BackendPolicy(Box::new(BackendPolicy {
        meta,
        targets: target_refs(object),
        tls: spec.tls.map(|tls| UnverifiedTls {
            server_name: tls.server_name,
        }),
        settings,
    })))
}

fn time(field: &str, text: Option<&str>, range: [&str; 2]) -> Result<Option<u32>, Problem> {
    text.map(|text| duration(field, text, range)).transpose()
}

fn hash_key(spec: crd::HashKey) -> HashKey {
    let name = spec.name.unwrap_or_default();
    match spec.type_.as_str() {
        "Header" => HashKey::Header(name.to_ascii_lowercase()),
        "Cookie" => HashKey::Cookie(name),
        "Query" => HashKey::Query(name),
        "Path" => HashKey::Path,
        _ => HashKey::ClientIp,
    }
}

fn request_limit(spec: crd::Limits) -> Result<Option<RequestLimit>, Problem> {
    let timeout = time(
        "limits.queueTimeout",
        spec.queue_timeout.as_deref(),
        ["10ms", "1m"],
    )?;
    Ok(spec.requests.map(|requests| RequestLimit {
        requests_max: requests.unsigned_abs(),
        queue_max: spec.queue.map_or(100, i32::unsigned_abs),
        queue_timeout_ms: timeout.unwrap_or(10_000),
    }))
}

fn ejection(spec: crd::Ejection) -> Result<Ejection, Problem> {
    let default = Ejection::DEFAULT;
    let first = time("ejection.time", spec.time.as_deref(), ["100ms", "1h"])?;
    let longest = time(
        "ejection.maxTime",
        spec.max_time.as_deref(),
        ["100ms", "1h"],
    )?;
    if longest.is_some() && first > longest {
        return Err(problem!(
            "spec.ejection.maxTime",
            "is shorter than time; lengthen it"
        ));
    }
    let time_ms = first.unwrap_or(default.time_ms.min(longest.unwrap_or(u32::MAX)));
    Ok(Ejection {
        failures: spec.failures.map_or(default.failures, i32::unsigned_abs),
        time_ms,
        time_ms_max: longest.unwrap_or(default.time_ms_max.max(time_ms)),
        percent_max: spec
            .max_percent
            .map_or(default.percent_max, |percent| percent as u8),
    })
}

fn health_check(spec: crd::HealthCheck) -> Result<HealthCheck, Problem> {
    Ok(HealthCheck {
        probe: match spec.type_.as_str() {
            "HTTP" => Probe::Http {
                target: spec.path.unwrap_or_else(|| "/".into()),
                host: spec.host,
            },
            "GRPC" => Probe::Grpc(spec.service.unwrap_or_default()),
            _ => Probe::Tcp,
        },
        interval_ms: time(
            "healthCheck.interval",
            spec.interval.as_deref(),
            ["1s", "1h"],
        )?
        .unwrap_or(5_000),
        timeout_ms: time(
            "healthCheck.timeout",
            spec.timeout.as_deref(),
            ["100ms", "1m"],
        )?
        .unwrap_or(1_000),
        failures: spec.failures.map_or(3, i32::unsigned_abs),
    })
}
