//! ClientTrafficPolicy. Most fields become a ClientPolicy, and those for responses a TrafficPolicy.

use api::Kind;
use operator_ingress::Verdict::{Changed, Ignored, Omitted, Refused};
use operator_ingress::cipher_suite;
use serde_json::{Value, json};

use crate::backend_traffic::bytes;
use crate::spec::{Remainder, Spec};

const OWN_CONNECTIONS: &str = "shards manage their connections and buffers";
const ALL_PEERS: [&str; 2] = ["0.0.0.0/0", "::/0"];
const TRUSTS_ALL: &str =
    "each peer is trusted, as in Envoy Gateway; list your load balancers in trustedCIDRs";

#[rustfmt::skip] // a table
const REMAINDERS: &[Remainder] = &[
    ("tls.clientValidation", Refused, "set spec.tls.frontend of the Gateway"),
    ("headers.earlyRequestHeaders", Refused, "a client could send these headers; add a RequestHeaderModifier to the routes"),
    ("clientIPDetection.customHeader.failClosed", Changed, "without the header, the peer counts as the client"),
    ("clientIPDetection.directSourceIP", Ignored, "it is the default"),
    ("headers.xForwardedClientCert", Omitted, "with clientCertificate of a ClientPolicy, backends get Client-Cert (RFC 9440)"),
    ("headers.enableEnvoyHeaders", Changed, "shards send no headers x-envoy-*"),
    ("headers.disableRateLimitHeaders", Changed, "a refusal has the headers RateLimit-*"),
    ("headers.host", Ignored, "a final dot of a host is ignored for the match"),
    ("connection.connectionLimit.value", Omitted, "set the budget of the Tenant"),
    ("connection", Ignored, OWN_CONNECTIONS),
    ("timeout.http.requestReceivedTimeout", Changed, "shards end an upload that stalls, not one that only takes long"),
    ("timeout.tcp.idleTimeout", Changed, "only TCP and TLS listeners use it; all of them have `clientLimits.maxTunnelIdleSeconds` of the ShardPool"),
    ("tcpKeepalive", Ignored, OWN_CONNECTIONS),
    ("http2", Ignored, OWN_CONNECTIONS),
    ("http1", Ignored, "shards always accept HTTP/1.0 and trailers"),
    ("tls.session", Ignored, "shards resume sessions with tickets"),
    ("healthCheck", Omitted, "add a rule with a directResponse of a RouteFilter"),
    ("", Omitted, "it is not translated"),
];

pub(crate) fn convert(spec: &mut Spec) -> &'static [Remainder] {
    let has_http3 = http3(spec);
    client_address(spec);
    tls(spec, has_http3);
    paths(spec);
    request_headers(spec);
    response_headers(spec);
    let mut idle = spec.text("timeout.http.idleTimeout");
    let seconds = idle
        .as_ref()
        .and_then(|text| text.parse::<jiff::SignedDuration>().ok());
    if seconds.is_some_and(|time| time.is_zero() || time.as_secs() > 3600) {
        spec.remark(
            "timeout.http.idleTimeout",
            Changed,
            "the longest time is 1h",
        );
        idle = Some("1h".into());
    }
    let timeouts = json!({
        "idle": idle,
        "header": spec.take("timeout.http.requestHeadersReceivedTimeout"),
        "handshake": spec.take("timeout.tcp.tlsHandshakeTimeout"),
        "connection": spec.take("connection.connectionLimit.maxConnectionDuration"),
    });
    spec.put("timeout", Kind::ClientPolicy, "timeouts", timeouts);
    if spec.peek("timeout.http.requestReceivedTimeout") == "0s" {
        spec.take("timeout.http.requestReceivedTimeout");
    }
    if let Some(time) = spec.text("timeout.http.streamIdleTimeout") {
        spec.remark("timeout.http.streamIdleTimeout", Changed, "it is timeouts.idle of a TrafficPolicy, so the timeouts of a route's policy replace it");
        spec.put(
            "timeout",
            Kind::TrafficPolicy,
            "timeouts",
            json!({"idle": time}),
        );
    }
    let limits = json!({"streams": spec.take("http2.maxConcurrentStreams"), "headerSize": bytes(spec, "headers.maxRequestHeaderLimit")});
    spec.put("http2", Kind::ClientPolicy, "limits", limits);
    let case = spec
        .flag("http1.preserveHeaderCase")
        .filter(|preserves| *preserves);
    spec.put(
        "http1",
        Kind::ClientPolicy,
        "headerCase",
        json!(case.map(|_| "Preserve")),
    );
    REMAINDERS
}

/// Returns whether the policy turns HTTP/3 on.
fn http3(spec: &mut Spec) -> bool {
    if !spec.has("http3") {
        return false;
    }
    let value = json!({"advertisedPort": spec.take("http3.advertisedPort")});
    if *spec.peek("http3") == json!({}) {
        spec.take("http3");
    }
    if spec.has("proxyProtocol") || spec.peek("enableProxyProtocol") == true {
        let message = "a port with the PROXY protocol has no HTTP/3, so clients use HTTP/2";
        spec.remark("http3", Omitted, message);
        return false;
    }
    let message = "in a cluster, spec.http3 of the ShardPool must be Allowed";
    spec.remark("http3", Changed, message);
    spec.put_also_if_empty("http3", Kind::ClientPolicy, "http3", value);
    true
}

fn client_address(spec: &mut Spec) {
    let hops = spec.take("clientIPDetection.xForwardedFor.numTrustedHops");
    let ranges = spec.take("clientIPDetection.xForwardedFor.trustedCIDRs");
    let source = match spec.text("clientIPDetection.customHeader.name") {
        Some(name) => {
            spec.remark("clientIPDetection.customHeader", Changed, TRUSTS_ALL);
            json!({"from": "Header", "name": name, "trustedCIDRs": ALL_PEERS})
        }
        None if ranges.is_null() && (hops.is_null() || hops == 0) => Value::Null,
        None => json!({"from": "XForwardedFor", "trustedHops": hops, "trustedCIDRs": ranges}),
    };
    spec.put("clientIPDetection", Kind::ClientPolicy, "clientIP", source);
    let is_enabled = spec.flag("enableProxyProtocol") == Some(true);
    if is_enabled || spec.has("proxyProtocol") {
        let mode = if spec.take("proxyProtocol")["optional"] == true {
            "Optional"
        } else {
            "Required"
        };
        spec.remark("proxyProtocol", Changed, TRUSTS_ALL);
        spec.put(
            "proxyProtocol",
            Kind::ClientPolicy,
            "proxyProtocol",
            json!({"mode": mode, "trustedCIDRs": ALL_PEERS}),
        );
    }
}

fn tls(spec: &mut Spec, has_http3: bool) {
    let [least, most] = ["minVersion", "maxVersion"].map(|name| {
        spec.text(&format!("tls.{name}"))
            .filter(|version| version != "Auto")
    });
    let is_old = |version: &String| version == "1.0" || version == "1.1";
    if least.as_ref().is_some_and(is_old) {
        spec.remark("tls.minVersion", Changed, "shards offer TLS 1.2 and 1.3");
    }
    let value = json!({
        "minVersion": least.filter(|version| !is_old(version)),
        "maxVersion": most,
        "cipherSuites": supported_names(spec, "tls.ciphers", cipher_suite),
        "groups": supported_names(spec, "tls.ecdhCurves", group),
    });
    spec.put("tls", Kind::ClientPolicy, "tls", value);
    let mut protocols = spec.take("tls.alpnProtocols");
    // Envoy Gateway applies this list only to TCP.
    if let Some(names) = protocols.as_array_mut()
        && has_http3
        && !names.is_empty()
    {
        names.push("h3".into());
    }
    spec.put("tls", Kind::ClientPolicy, "alpn", protocols);
}

/// Removes a list of names of BoringSSL, and returns those at IANA.
fn supported_names(spec: &mut Spec, path: &str, rename: fn(&str) -> Option<String>) -> Vec<String> {
    let texts = spec.texts(path);
    let names = Vec::from_iter(
        texts
            .iter()
            .flat_map(|text| text.trim_matches(['[', ']']).split('|')),
    );
    let supported = Vec::from_iter(names.iter().filter_map(|name| rename(name)));
    if supported.len() < names.len() {
        spec.remark(
            path,
            if supported.is_empty() {
                Omitted
            } else {
                Changed
            },
            "shards do not support all of these names",
        );
    }
    supported
}

fn group(name: &str) -> Option<String> {
    let names = [
        ("X25519MLKEM768", "X25519MLKEM768"),
        ("X25519", "x25519"),
        ("P-256", "secp256r1"),
        ("P-384", "secp384r1"),
    ];
    names
        .into_iter()
        .find(|(theirs, _)| *theirs == name)
        .map(|(_, own)| own.to_owned())
}

fn paths(spec: &mut Spec) {
    let slash = match spec.text("path.escapedSlashesAction").as_deref() {
        None => None,
        Some("KeepUnchanged") => Some("Keep"),
        Some("RejectRequest") => Some("Reject"),
        Some("UnescapeAndForward") => Some("Decode"),
        Some(_) => {
            spec.remark(
                "path.escapedSlashesAction",
                Changed,
                "the path is decoded without a redirect",
            );
            Some("Decode")
        }
    };
    let merges = spec.flag("path.disableMergeSlashes") != Some(true);
    spec.put(
        "path",
        Kind::ClientPolicy,
        "paths",
        json!({"mergeSlashes": merges, "encodedSlash": slash}),
    );
}

fn request_headers(spec: &mut Spec) {
    let mut has_real_ip = None;
    spec.each("headers.earlyRequestHeaders.set", |header| {
        let [name, value] = ["name", "value"].map(|path| {
            header
                .peek(path)
                .as_str()
                .unwrap_or_default()
                .to_lowercase()
        });
        match (name.as_str(), value.as_str()) {
            ("x-real-ip", "%downstream_remote_address_without_port%") => has_real_ip = Some(true),
            // Shards always send it.
            ("x-forwarded-host", "%req(:authority)%") => {}
            _ => return,
        }
        header.take("name");
        header.take("value");
    });
    let removed = spec.take("headers.earlyRequestHeaders.remove");
    spec.put(
        "headers.earlyRequestHeaders",
        Kind::SecurityPolicy,
        "removeHeaders",
        removed,
    );
    let mode = spec.text("headers.requestID");
    if spec.flag("headers.preserveXRequestID") == Some(true)
        || mode.as_deref() == Some("PreserveOrGenerate")
    {
        spec.remark(
            "headers.requestID",
            Changed,
            "only the ID of a trusted proxy is kept",
        );
    }
    let generates = !matches!(mode.as_deref(), Some("Preserve" | "Disable"));
    spec.put(
        "headers",
        Kind::ClientPolicy,
        "headers",
        json!({"realIP": has_real_ip, "requestID": generates}),
    );
    if spec
        .text("headers.withUnderscoresAction")
        .is_some_and(|action| action != "Allow")
    {
        spec.remark(
            "headers.withUnderscoresAction",
            Changed,
            "the field ingressNginx drops such headers, and adds those of ingress-nginx",
        );
        spec.put_also_if_empty("headers", Kind::ClientPolicy, "ingressNginx", json!({}));
    }
}

fn response_headers(spec: &mut Spec) {
    let constant = |header: &mut Spec| {
        let (name, value) = (header.take("name"), header.text("value"));
        if value.as_ref().is_none_or(|text| text.contains('%')) {
            header.remark("", Omitted, "only a constant value is supported");
            return Value::Null;
        }
        json!({"name": name, "value": value})
    };
    let defaults = json!(spec.each("headers.lateResponseHeaders.addIfAbsent", constant));
    spec.put(
        "headers.lateResponseHeaders",
        Kind::TrafficPolicy,
        "defaultResponseHeaders",
        defaults,
    );
    let value = json!({
        "set": spec.each("headers.lateResponseHeaders.set", constant),
        "add": spec.each("headers.lateResponseHeaders.add", constant),
        "remove": spec.take("headers.lateResponseHeaders.remove"),
    });
    spec.put(
        "headers.lateResponseHeaders",
        Kind::TrafficPolicy,
        "responseHeaders",
        value,
    );
}

/// Envoy removes these headers before it matches a rule, and shards after that. `rules` are those of the targets.
pub(crate) fn report_early_removal(
    spec: &mut Spec,
    rules: &[(&operator_objects::Document, &serde_json::Value)],
) {
    use crate::targets::items;
    const PATH: &str = "headers.earlyRequestHeaders.remove";
    let Some(removed) = spec
        .fields
        .iter()
        .find(|field| field.name == "removeHeaders")
    else {
        return;
    };
    let is_removed = |header: &serde_json::Value| {
        let name = header["name"].as_str().unwrap_or_default();
        items(&removed.value)
            .filter_map(|one| one.as_str())
            .any(|one| one.eq_ignore_ascii_case(name))
    };
    let selecting = rules.iter().find(|(_, rule)| {
        items(&rule["matches"])
            .flat_map(|one| items(&one["headers"]))
            .any(is_removed)
    });
    match selecting {
        Some((route, _)) => {
            let message = format!(
                "a client could select a rule of {} with such a header; remove that rule",
                route.key()
            );
            spec.remark(PATH, Refused, &message);
        }
        None => spec.remark(
            PATH,
            Changed,
            "rules are matched before the headers are removed, so no rule may match on them",
        ),
    }
}
