//! The fields of a BackendPolicy.

use api::{BackendKey, Kind};
use api_snapshot::backend_settings::{
    BackendSettings, Ejection, HashKey, HealthCheck, Probe, RequestLimit,
};
use api_snapshot::units::Units;

use super::Field;

/// The fields of the BackendPolicy of a backend.
pub fn of_backend(backend: &BackendKey, settings: &BackendSettings) -> Vec<Field> {
    let both = summaries(settings, Units::Base).zip(summaries(settings, Units::Written));
    let fields = both.map(|((name, value), (_, text))| Field {
        name,
        text: (text != value).then_some(text),
        value,
        from: Kind::BackendPolicy.object(&backend.namespace, &settings.policy),
        overrides: None,
    });
    fields.collect()
}

/// The name and the summary of each field that is set.
fn summaries(
    settings: &BackendSettings,
    units: Units,
) -> impl Iterator<Item = (&'static str, String)> {
    // Without `..`, so that a new setting cannot be forgotten here.
    let BackendSettings {
        policy: _,
        connect_timeout_ms,
        idle_timeout_ms,
        hash_by,
        connections_max,
        requests,
        slow_start_ms,
        ejection,
        health_check,
        sets_tls,
        hashes_backends,
        fails_over,
        uses_standby,
        proxy_protocol,
    } = settings;
    let time = |ms: &Option<u32>| ms.map(|ms| units.duration(ms));
    let connections = connections_max.map(|max| format!("{max} for each endpoint and shard"));
    let values = [
        ("connectTimeout", time(connect_timeout_ms)),
        ("idleTimeout", time(idle_timeout_ms)),
        (
            "tls",
            sets_tls.then(|| "without verification, unless a BackendTLSPolicy applies".into()),
        ),
        ("loadBalancing", hash_by.as_ref().map(hash_text)),
        (
            "loadBalancing.scope",
            hashes_backends.map(|_| "the hash also selects the backendRef".into()),
        ),
        (
            "failover",
            fails_over.map(|_| "to the other backendRefs of a rule".into()),
        ),
        (
            "failoverTo",
            uses_standby.map(|_| "also to those with the weight 0".into()),
        ),
        (
            "proxyProtocol",
            proxy_protocol.map(|version| format!("{version:?}")),
        ),
        ("limits.connections", connections),
        (
            "limits.requests",
            requests.map(|limit| limit_text(limit, units)),
        ),
        ("slowStart", time(slow_start_ms)),
        (
            "ejection",
            ejection.map(|ejection| ejection_text(ejection, units)),
        ),
        (
            "healthCheck",
            health_check.as_ref().map(|check| check_text(check, units)),
        ),
    ];
    values
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
}

fn hash_text(key: &HashKey) -> String {
    match key {
        HashKey::ClientIp => "hash of the client's address".into(),
        HashKey::Header(name) => format!("hash of the header {name}"),
        HashKey::Cookie(name) => format!("hash of the cookie {name}"),
        HashKey::Query(name) => format!("hash of the query parameter {name}"),
        HashKey::Path => "hash of the path".into(),
    }
}

fn limit_text(limit: RequestLimit, units: Units) -> String {
    format!(
        "{} for each endpoint and shard; {} more wait up to {}",
        limit.requests_max,
        limit.queue_max,
        units.duration(limit.queue_timeout_ms)
    )
}

fn ejection_text(ejection: Ejection, units: Units) -> String {
    let shortest = match units {
        Units::Base => ejection.time_ms.to_string(),
        Units::Written => units.duration(ejection.time_ms),
    };
    format!(
        "failures {}; for {shortest} to {}; at most {}% of the endpoints",
        ejection.failures,
        units.duration(ejection.time_ms_max),
        ejection.percent_max
    )
}

fn check_text(check: &HealthCheck, units: Units) -> String {
    let probe = match &check.probe {
        Probe::Tcp => "TCP".into(),
        Probe::Http { target, host } => {
            format!("GET {}{target}", host.as_deref().unwrap_or_default())
        }
        Probe::Grpc(service) if service.is_empty() => "gRPC".into(),
        Probe::Grpc(service) => format!("gRPC {service}"),
    };
    format!(
        "{probe} every {}; timeout {}; failures {}",
        units.duration(check.interval_ms),
        units.duration(check.timeout_ms),
        check.failures
    )
}
