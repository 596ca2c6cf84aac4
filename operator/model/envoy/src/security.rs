//! SecurityPolicy. A field that remains is a lost restriction, unless [`REMAINDERS`] knows better.

mod authorization;
mod backends;
mod tokens;

use api::Kind;
use operator_ingress::Verdict::{Changed, Ignored, Omitted, Refused};
use operator_objects::Document;
use serde_json::{Value, json};

pub(crate) use self::backends::backend;
use crate::spec::{Remainder, Spec};

pub(crate) const OWN_CONNECTIONS: &str = "shards manage their connections; see the BackendPolicy";
const OWN_CACHE: &str =
    "shards fetch the keys every 5 minutes, and for a token that no known key has signed";

#[rustfmt::skip] // a table
const REMAINDERS: &[Remainder] = &[
    ("cors", Omitted, "it is not translated"),
    ("csrf.shadowFraction", Changed, "all requests are checked"),
    ("extAuth.http.backendSettings", Ignored, OWN_CONNECTIONS),
    ("extAuth.grpc.backendSettings", Ignored, OWN_CONNECTIONS),
    ("jwt.failOpen", Changed, "an invalid token gets 401"),
    ("jwt.providers.remoteJWKS.backendSettings", Ignored, OWN_CONNECTIONS),
    ("jwt.providers.remoteJWKS.cacheDuration", Ignored, OWN_CACHE),
    ("jwt.providers.remoteJWKS.failedRefetchDuration", Ignored, OWN_CACHE),
    ("oidc.provider.backendSettings", Ignored, OWN_CONNECTIONS),
    ("oidc.provider.authorizationEndpoint", Changed, "it comes from the discovery document; without one, set oidc.endpoints"),
    ("oidc.provider.tokenEndpoint", Changed, "it comes from the discovery document; without one, set oidc.endpoints"),
    ("oidc.cookieConfig", Changed, "the cookies have SameSite=Lax"),
    ("oidc.cookieDomain", Changed, "each host has its own session"),
    ("oidc.cookieNames", Changed, "backends get no cookies with tokens; use claimHeaders or forwardAccessToken"),
    ("oidc.disableTokenEncryption", Changed, "backends get no cookies with tokens; use claimHeaders or forwardAccessToken"),
    ("oidc.forwardIDToken", Omitted, "use claimHeaders or forwardAccessToken"),
    ("oidc.denyRedirect", Ignored, "only browsers that load a page are redirected"),
    ("oidc.csrfTokenTTL", Ignored, "a login can take 15 minutes"),
    ("oidc.defaultTokenTTL", Changed, "a session lasts at most for oidc.sessionLifetime"),
    ("oidc.defaultRefreshTokenTTL", Changed, "a session lasts at most for oidc.sessionLifetime"),
    ("", Refused, "it is not translated"),
];

/// A policy, and the input that has its Backends.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) policy: &'a Document,
    pub(crate) documents: &'a [Document],
}

pub(crate) fn convert(
    spec: &mut Spec,
    policy: &Document,
    documents: &[Document],
) -> &'static [Remainder] {
    let (namespace, context) = (&policy.namespace, Context { policy, documents });
    if spec.has("extAuth")
        && ["basicAuth", "apiKeyAuth", "jwt", "oidc"]
            .iter()
            .any(|name| spec.has(name))
    {
        spec.remark(
            "extAuth",
            Changed,
            "the authorizer is asked after the other authentications, not before them",
        );
    }
    cors(spec);
    if spec.has("csrf") {
        let origins = spec.take("csrf.additionalOrigins");
        take_if_empty(spec, "csrf");
        spec.remark(
            "csrf",
            Changed,
            "requests without Origin and Sec-Fetch-Site pass, because they are not from browsers",
        );
        spec.put_also_if_empty(
            "csrf",
            Kind::SecurityPolicy,
            "csrf",
            json!({"trustedOrigins": origins}),
        );
    }
    if spec.has("basicAuth") {
        let other = spec
            .text("basicAuth.users.namespace")
            .filter(|other| other != namespace);
        let mut secret_ref = secret(spec, "basicAuth.users", namespace);
        secret_ref["namespace"] = json!(other);
        let value = json!({"secretRef": secret_ref, "userHeader": spec.take("basicAuth.forwardUsernameHeader")});
        spec.put("basicAuth", Kind::SecurityPolicy, "basicAuth", value);
    }
    api_key(spec, namespace);
    ext_auth(spec, context);
    // It needs the names of the providers.
    authorization::convert(spec, context);
    tokens::convert(spec, context);
    REMAINDERS
}

fn take_if_empty(spec: &mut Spec, path: &str) {
    if *spec.peek(path) == json!({}) {
        spec.take(path);
    }
}

fn cors(spec: &mut Spec) {
    let same = [
        "allowOrigins",
        "allowMethods",
        "allowHeaders",
        "exposeHeaders",
        "allowCredentials",
    ];
    let mut value = Value::from_iter(same.map(|name| (name, spec.take(&format!("cors.{name}")))));
    let age = spec
        .peek("cors.maxAge")
        .as_str()
        .and_then(|text| text.parse::<jiff::SignedDuration>().ok());
    if let Some(age) = age {
        spec.take("cors.maxAge");
        value["maxAge"] = json!(age.as_secs().max(1));
    }
    spec.put("cors", Kind::SecurityPolicy, "cors", value);
}

fn api_key(spec: &mut Spec, namespace: &str) {
    if !spec.has("apiKeyAuth") {
        return;
    }
    let from = spec.each("apiKeyAuth.extractFrom", |item| {
        let mut places = Vec::new();
        for name in item.texts("headers") {
            // Envoy removes this prefix.
            if name.eq_ignore_ascii_case("authorization") {
                places.push(json!({"type": "Header", "name": name, "prefix": "Bearer "}));
            }
            places.push(json!({"type": "Header", "name": name}));
        }
        places.extend(other_places(item, ""));
        places
    });
    if spec.flag("apiKeyAuth.sanitize") != Some(true) {
        spec.remark("apiKeyAuth", Changed, "the backend does not get the key");
    }
    let value = json!({
        "secretRef": secret(spec, "apiKeyAuth.credentialRefs", namespace),
        "from": from.concat(),
        "userHeader": spec.take("apiKeyAuth.forwardClientIDHeader"),
    });
    spec.put("apiKeyAuth", Kind::SecurityPolicy, "apiKey", value);
}

/// The places in the lists `params` and `cookies` after `prefix`.
fn other_places(spec: &mut Spec, prefix: &str) -> Vec<Value> {
    let mut places = Vec::new();
    for (list, kind) in [("params", "Query"), ("cookies", "Cookie")] {
        let names = spec.texts(&format!("{prefix}{list}"));
        places.extend(names.iter().map(|name| json!({"type": kind, "name": name})));
    }
    places
}

fn ext_auth(spec: &mut Spec, context: Context<'_>) {
    if !spec.has("extAuth") {
        return;
    }
    let is_grpc = spec.has("extAuth.grpc");
    let (patterns, names): (Vec<_>, Vec<_>) = spec
        .texts("extAuth.http.headersToBackend")
        .into_iter()
        .partition(|name| name.contains('*'));
    if !patterns.is_empty() {
        spec.remark(
            "extAuth.http.headersToBackend",
            Ignored,
            "a name with * matches no header in Envoy Gateway either",
        );
    }
    let exact_path = spec.text("extAuth.http.pathOverride");
    if exact_path.is_some() {
        spec.remark(
            "extAuth.http.pathOverride",
            Changed,
            "the call is always a GET, with the request in X-Original-URL and X-Original-Method",
        );
    }
    let value = json!({
        "backendRef": backend(spec, if is_grpc { "extAuth.grpc" } else { "extAuth.http" }, context),
        "protocol": is_grpc.then_some("GRPC"),
        "pathPrefix": spec.take("extAuth.http.path"),
        "allowStatuses": exact_path.as_ref().map(|_| "Only200"),
        "path": exact_path,
        "allowedHeaders": spec.take("extAuth.headersToExtAuth"),
        "allowedResponseHeaders": names,
        "forwardBody": {"maxSize": spec.take("extAuth.bodyToExtAuth.maxRequestBytes")},
        "onFailure": (spec.flag("extAuth.failOpen") == Some(true)).then_some("Allow"),
        "timeout": spec.take("extAuth.timeout"),
        "failureStatus": spec.take("extAuth.statusOnError"),
    });
    spec.put_also_if_empty("extAuth", Kind::SecurityPolicy, "extAuth", value);
}

/// Our form of the one reference to a Secret at a path.
fn secret(spec: &mut Spec, path: &str, namespace: &str) -> Value {
    let names = spec.each(path, |item| {
        item.take("group");
        item.take("kind");
        if item
            .text("namespace")
            .is_some_and(|other| other != namespace)
        {
            item.remark(
                "namespace",
                Refused,
                "copy the Secret into the namespace of the policy",
            );
        }
        item.take("name")
    });
    if names.len() != 1 {
        spec.remark(path, Refused, "name exactly one Secret");
    }
    json!({"name": names.first()})
}
