//! BackendTrafficPolicy. Its fields for requests become a TrafficPolicy, and those for endpoints a BackendPolicy.

use std::collections::BTreeSet;

use api::Kind;
use operator_ingress::Verdict::{Changed, Ignored, Omitted, Refused};
use serde_json::{Value, json};

use crate::spec::{Remainder, Spec};

const OWN_CONNECTIONS: &str = "shards manage their connections and buffers";
/// The statuses of one of our pages.
const STATUSES_MAX: usize = 32;

#[rustfmt::skip] // a table
const REMAINDERS: &[Remainder] = &[
    ("rateLimit.local.rules.xRateLimitHeaders", Changed, "only a refusal has the headers RateLimit-*"),
    ("rateLimit.global.rules.xRateLimitHeaders", Changed, "only a refusal has the headers RateLimit-*"),
    ("rateLimit", Refused, "it is not translated"),
    ("tcpKeepalive", Ignored, OWN_CONNECTIONS),
    ("connection", Ignored, OWN_CONNECTIONS),
    ("http2", Ignored, OWN_CONNECTIONS),
    ("dns", Ignored, OWN_CONNECTIONS),
    ("timeout.http.maxConnectionDuration", Ignored, OWN_CONNECTIONS),
    ("routingType", Ignored, "shards choose among the endpoints of a Service"),
    ("telemetry", Ignored, "the pool and an XTelemetryPolicy control metrics and traces"),
    ("retry.perRetry.backOff.maxInterval", Ignored, "shards limit the wait themselves"),
    ("circuitBreaker.maxParallelRetries", Ignored, "shards have their own limit for concurrent retries"),
    ("loadBalancer.consistentHash.tableSize", Ignored, "shards hash without a table of a fixed size"),
    ("loadBalancer.consistentHash.cookie", Omitted, "shards set no cookie for a hash; use sessionPersistence"),
    ("healthCheck.active.healthyThreshold", Changed, "one good check ends an ejection"),
    ("healthCheck.active.http.expectedStatuses", Changed, "each status from 200 to 399 is healthy"),
    ("healthCheck.active.initialJitter", Ignored, "each shard has its own times"),
    ("healthCheck.passive", Changed, "only requests without an answer count"),
    ("healthCheck.panicThreshold", Changed, "ejection.maxPercent limits the ejected endpoints instead"),
    ("useClientProtocol", Omitted, "set appProtocol on the port of the Service"),
    ("", Omitted, "it is not translated"),
];

pub(crate) fn convert(spec: &mut Spec) -> &'static [Remainder] {
    // The limit of a stream ends a request too.
    let [request, stream] = ["requestTimeout", "maxStreamDuration"]
        .map(|name| spec.text(&format!("timeout.http.{name}")));
    let timeouts = json!({
        "request": request.clone().filter(|time| time != "0s").or(stream).or(request),
        "backendRequest": spec.take("retry.perRetry.timeout"),
        "idle": spec.take("timeout.http.streamIdleTimeout"),
    });
    spec.put("timeout", Kind::TrafficPolicy, "timeouts", timeouts);
    retry(spec);
    compression(spec);
    rate_limits(spec);
    error_pages(spec);
    if let Some(bytes) = bytes(spec, "requestBuffer.limit") {
        spec.remark(
            "requestBuffer",
            Changed,
            "the limit applies, but the body is not buffered",
        );
        spec.put(
            "requestBuffer",
            Kind::TrafficPolicy,
            "requestBody",
            json!({"maxSize": bytes}),
        );
    }
    let upgrades = spec.each("httpUpgrade", |item| {
        item.text("type")
            .is_some_and(|name| name.eq_ignore_ascii_case("websocket"))
    });
    if upgrades.contains(&false) {
        spec.remark("httpUpgrade", Omitted, "shards pass on only WebSockets");
    }
    for (path, name) in [
        ("timeout.tcp.connectTimeout", "connectTimeout"),
        ("timeout.http.connectionIdleTimeout", "idleTimeout"),
        ("loadBalancer.slowStart.window", "slowStart"),
        ("proxyProtocol.version", "proxyProtocol"),
    ] {
        let value = spec.take(path);
        spec.put(path, Kind::BackendPolicy, name, value);
    }
    load_balancing(spec);
    health(spec);
    circuit_breaker(spec);
    REMAINDERS
}

fn retry(spec: &mut Spec) {
    if !spec.has("retry") {
        return;
    }
    let (triggers, listed) = (
        spec.texts("retry.retryOn.triggers"),
        spec.take("retry.retryOn.httpStatusCodes"),
    );
    let has = |name: &str| triggers.iter().any(|trigger| trigger == name);
    let mut codes = BTreeSet::new();
    if triggers.is_empty() || has("retriable-status-codes") {
        codes = serde_json::from_value(listed).unwrap_or_else(|_| BTreeSet::from([503_u16]));
    }
    for (trigger, statuses) in [
        ("5xx", 500..=507),
        ("gateway-error", 502..=504),
        ("retriable-4xx", 409..=409),
    ] {
        codes.extend(statuses.filter(|_| has(trigger)));
    }
    spec.remark(
        "retry",
        Changed,
        "a POST without a response is never sent again",
    );
    let attempts = Some(spec.take("retry.numRetries")).filter(|count| !count.is_null());
    let value = json!({"attempts": attempts.unwrap_or_else(|| json!(2)), "codes": codes, "backoff": spec.take("retry.perRetry.backOff.baseInterval")});
    spec.put("retry", Kind::TrafficPolicy, "retry", value);
}

fn compression(spec: &mut Spec) {
    // The older field has no settings for a type. In the newer one, a type without them is off.
    let (path, needs_settings) = if spec.has("compressor") {
        ("compressor", true)
    } else {
        ("compression", false)
    };
    let mut size = None;
    let types = spec.each(path, |item| {
        size = size.max(bytes(item, "minContentLength"));
        let name = item.text("type")?;
        let is_on = !item.take(&name.to_lowercase()).is_null() || !needs_settings;
        is_on.then_some(name)
    });
    if types.iter().any(Option::is_some) {
        spec.put(
            path,
            Kind::TrafficPolicy,
            "compression",
            json!({"types": types, "minSize": size}),
        );
    }
}

fn rate_limits(spec: &mut Spec) {
    spec.take("rateLimit.type");
    let mut limits = Vec::new();
    for scope in ["local", "global"] {
        let rules = spec.each(&format!("rateLimit.{scope}.rules"), rate_limit);
        for (number, limit) in (1..).zip(rules) {
            let Some(mut limit) = limit else { continue };
            limit["name"] = json!(format!("{scope}-{number}"));
            limits.push(limit);
        }
        if scope == "local" && !limits.is_empty() {
            spec.remark(
                "rateLimit.local",
                Changed,
                "a limit counts on all shards together, not on each proxy",
            );
        }
    }
    spec.put(
        "rateLimit",
        Kind::TrafficPolicy,
        "rateLimits",
        json!(limits),
    );
}

/// `None` for a rule with conditions. Without them, it would limit all clients.
fn rate_limit(rule: &mut Spec) -> Option<Value> {
    let mut by = Vec::new();
    let only_observes = rule.flag("shadowMode") == Some(true);
    let conditions = rule.each("clientSelectors", |selector| {
        let source = selector.peek("sourceCIDR");
        if source["type"] == "Distinct"
            && ["0.0.0.0/0", "::/0"]
                .iter()
                .any(|all| source["value"] == *all)
        {
            selector.take("sourceCIDR.type");
            selector.take("sourceCIDR.value");
            by.push(json!({"type": "ClientIP"}));
        }
        selector.each("headers", |header| {
            if header.peek("type") == "Distinct" {
                header.take("type");
                header.remark(
                    "",
                    Changed,
                    "the requests without this header share one bucket",
                );
                by.push(json!({"type": "Header", "name": header.take("name")}));
            }
        });
        selector.discard_remainder()
    });
    if conditions.contains(&true) {
        rule.discard_remainder();
        let message = "a limit can count by the client IP and by headers, but has no conditions; move it to a rule with these matches";
        rule.remark(
            "clientSelectors",
            if only_observes { Omitted } else { Refused },
            message,
        );
        return None;
    }
    match rule.flag("shared") {
        Some(true) => rule.remark(
            "shared",
            Changed,
            "the routes of one target share a bucket, but each target has its own",
        ),
        _ => by.push(json!({"type": "Route"})),
    }
    let intervals = [
        ("Second", "1s"),
        ("Minute", "1m"),
        ("Hour", "1h"),
        ("Day", "24h"),
    ];
    let interval = intervals
        .into_iter()
        .find(|(unit, _)| rule.peek("limit.unit") == unit);
    let interval = interval.inspect(|_| drop(rule.take("limit.unit")));
    Some(json!({
        "rate": {"count": rule.take("limit.requests"), "interval": interval.map(|(_, time)| time)},
        "by": by,
        "mode": only_observes.then_some("Observe"),
    }))
}

fn error_pages(spec: &mut Spec) {
    let pages = spec.each("responseOverride", |item| {
        let source = item.text("source");
        let body = item.peek("response.body").clone();
        let has_variables = body["inline"]
            .as_str()
            .is_some_and(|text| text.contains("%RE") || text.contains("%LOCAL"));
        if body.is_null()
            || has_variables
            || item
                .peek("response.statusCode")
                .as_u64()
                .is_some_and(|status| status < 400)
            || item.has("match.responseHeaders")
            || source.as_deref() == Some("Backend")
        {
            for name in ["match", "response", "redirect"] {
                item.take(name);
            }
            item.remark(
                "",
                Omitted,
                "an error page is a constant body with the status of an error",
            );
            return Vec::new();
        }
        item.take("response.body");
        let map = body["valueRef"]
            .get("name")
            .map(|name| json!({"name": name, "key": "response.body"}));
        let page = json!({
            "from": if source.as_deref() == Some("Local") { "Gateway" } else { "Any" },
            "contentType": item.take("response.contentType"),
            "statusCode": item.take("response.statusCode"),
            "body": {"inline": body["inline"], "configMapRef": map},
        });
        let statuses = item.each("match.statusCodes", |code| {
            code.take("type");
            let [value, start, end] =
                ["value", "range.start", "range.end"].map(|path| code.take(path).as_u64());
            Vec::from_iter(
                start.or(value).unwrap_or_default()..=end.or(value).unwrap_or_default().min(599),
            )
        });
        let with_statuses = |part: &[u64]| {
            let mut page = page.clone();
            page["statuses"] = json!(part);
            page
        };
        statuses
            .concat()
            .chunks(STATUSES_MAX)
            .map(with_statuses)
            .collect()
    });
    spec.put(
        "responseOverride",
        Kind::TrafficPolicy,
        "errorPages",
        json!(pages.concat()),
    );
}

fn load_balancing(spec: &mut Spec) {
    match spec.text("loadBalancer.type").as_deref() {
        None => return,
        Some("ConsistentHash") => {}
        Some("LeastRequest") => {
            return spec.remark("loadBalancer.type", Ignored, "it is the default");
        }
        Some(_) => {
            return spec.remark(
                "loadBalancer.type",
                Changed,
                "a request goes to an endpoint with few requests",
            );
        }
    }
    let (kind, field) = match spec.text("loadBalancer.consistentHash.type").as_deref() {
        Some("Header") => ("Header", "header"),
        Some("Headers") => ("Header", "headers"),
        Some("QueryParams") => ("Query", "queryParams"),
        Some("Cookie") => ("Cookie", "cookie"),
        _ => ("ClientIP", "sourceIP"),
    };
    let names = spec.each(&format!("loadBalancer.consistentHash.{field}"), |item| {
        item.take("name")
    });
    if names.len() > 1 {
        spec.remark(
            "loadBalancer.consistentHash",
            Changed,
            "only the first name is hashed",
        );
    }
    let value = json!({"type": "Hash", "by": {"type": kind, "name": names.first()}});
    spec.put("loadBalancer", Kind::BackendPolicy, "loadBalancing", value);
}

fn health(spec: &mut Spec) {
    let check = [
        ("type", "type"),
        ("interval", "interval"),
        ("timeout", "timeout"),
        ("failures", "unhealthyThreshold"),
        ("path", "http.path"),
        ("host", "http.hostname"),
        ("service", "grpc.service"),
    ];
    let check = Value::from_iter(
        check.map(|(own, theirs)| (own, spec.take(&format!("healthCheck.active.{theirs}")))),
    );
    if spec.peek("healthCheck.active.http.method") == "GET" {
        spec.take("healthCheck.active.http.method");
    }
    spec.put(
        "healthCheck.active",
        Kind::BackendPolicy,
        "healthCheck",
        check,
    );
    let mut passive = |name: &str| spec.take(&format!("healthCheck.passive.{name}"));
    let (time, failures, percent) = (
        passive("baseEjectionTime"),
        passive("consecutiveLocalOriginFailures"),
        passive("maxEjectionPercent"),
    );
    let ejection = json!({"maxTime": time.is_string().then_some("5m"), "time": time, "failures": failures, "maxPercent": percent});
    spec.put(
        "healthCheck.passive",
        Kind::BackendPolicy,
        "ejection",
        ejection,
    );
}

fn circuit_breaker(spec: &mut Spec) {
    let mut at_most = |name: &str, most: u64| {
        Some(
            spec.take(&format!("circuitBreaker.{name}"))
                .as_u64()?
                .min(most),
        )
    };
    let (all, each) = (
        at_most("maxConnections", 65_536),
        at_most("perEndpoint.maxConnections", 65_536),
    );
    let (requests, queue) = (
        at_most("maxParallelRequests", 65_536),
        at_most("maxPendingRequests", 10_000),
    );
    if all.or(requests).or(queue).is_some() {
        spec.remark(
            "circuitBreaker",
            Changed,
            "the limits apply to each endpoint, not to the whole backend",
        );
    }
    // A queue needs a limit for requests. This one is the default of Envoy Gateway.
    let limits = json!({"connections": each.or(all), "requests": requests.or(queue.map(|_| 1024)), "queue": queue});
    spec.put("circuitBreaker", Kind::BackendPolicy, "limits", limits);
}

/// Removes a quantity of Kubernetes, if it is a whole number with a unit up to Gi.
pub(crate) fn bytes(spec: &mut Spec, path: &str) -> Option<u64> {
    let units = [
        ("", 1),
        ("k", 1_000),
        ("M", 1_000_000),
        ("G", 1_000_000_000),
        ("Ki", 1 << 10),
        ("Mi", 1 << 20),
        ("Gi", 1 << 30),
    ];
    let of_text = |text: &str| {
        let with_unit = |(unit, factor): (&str, u64)| {
            text.strip_suffix(unit)?
                .parse::<u64>()
                .ok()?
                .checked_mul(factor)
        };
        units.into_iter().find_map(with_unit)
    };
    let value = spec.peek(path);
    let bytes = value.as_u64().or_else(|| of_text(value.as_str()?))?;
    spec.take(path);
    Some(bytes)
}
