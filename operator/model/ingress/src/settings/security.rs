//! Annotations that become a SecurityPolicy.

use serde_json::{Value, json};

use crate::annotations::Annotations;
use crate::snippet::Snippet;
use crate::values::{self, Parsed, Url, boolean, checked, list, one_of, ranges, token};

const CORS_METHODS: [&str; 6] = ["GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"];
const CORS_HEADERS: &str = "DNT Keep-Alive User-Agent X-Requested-With If-Modified-Since Cache-Control Content-Type Range Authorization";

pub(crate) struct Security {
    allow: Option<Vec<String>>,
    deny: Option<Vec<String>>,
    cors: Option<Value>,
    pub(crate) basic_auth: Option<Value>,
    pub(crate) authorizer: Option<Authorizer>,
    is_satisfied_by_any: bool,
}

/// `auth-url`, before its host is resolved to a Service.
pub(crate) struct Authorizer {
    /// `None` for the host of the request.
    pub(crate) host: Option<String>,
    pub(crate) port: Option<u16>,
    pub(crate) is_clear_text: bool,
    /// With the query.
    pub(crate) path: String,
    sign_in: Option<String>,
    response_headers: Option<Vec<String>>,
}

impl Security {
    pub(super) fn read(annotations: &mut Annotations<'_>, snippet: &Snippet) -> Self {
        let security = Self {
            allow: annotations
                .value("allowlist-source-range", ranges)
                .or_else(|| annotations.value("whitelist-source-range", ranges)),
            deny: annotations.value("denylist-source-range", ranges),
            cors: annotations
                .is_true("enable-cors")
                .then(|| cors(annotations)),
            basic_auth: basic_auth(annotations, snippet.user_header.as_deref()),
            authorizer: Authorizer::read(annotations),
            is_satisfied_by_any: annotations.value("satisfy", |text| one_of(text, &["any", "all"]))
                == Some("any"),
        };
        if snippet.user_header.is_some() && security.basic_auth.is_none() {
            annotations.lose("configuration-snippet", "$remote_user needs auth-type");
        }
        if !snippet.input.is_empty() && security.authenticates() {
            annotations.lose(
                "configuration-snippet",
                "shards change input headers only after the authentication",
            );
        }
        security
    }

    pub(crate) fn authenticates(&self) -> bool {
        self.basic_auth.is_some() || self.authorizer.is_some()
    }

    pub(crate) fn restricts(&self) -> bool {
        self.authenticates() || self.allow.is_some() || self.deny.is_some()
    }

    /// The fields of a SecurityPolicy for paths without authentication.
    pub(crate) fn policy_without_authentication(&self) -> Value {
        json!({"clientIPs": {"allow": self.allow, "deny": self.deny}, "cors": self.cors})
    }

    /// The fields of a SecurityPolicy. `backend_ref` is that of the authorizer.
    pub(crate) fn policy(&self, backend_ref: Option<&Value>) -> Value {
        let ext_auth =
            self.authorizer
                .as_ref()
                .zip(backend_ref)
                .map(|(authorizer, backend_ref)| {
                    json!({
                        "backendRef": backend_ref,
                        "host": authorizer.host,
                        "path": authorizer.path,
                        "signInURL": authorizer.sign_in,
                        "allowedResponseHeaders": authorizer.response_headers,
                    })
                });
        let checks = [
            self.allow.is_some(),
            self.basic_auth.is_some(),
            ext_auth.is_some(),
        ];
        let has_alternatives = checks.iter().filter(|is_set| **is_set).count() > 1;
        let mut policy = self.policy_without_authentication();
        policy["basicAuth"] = json!(self.basic_auth);
        policy["extAuth"] = json!(ext_auth);
        policy["satisfy"] = json!((self.is_satisfied_by_any && has_alternatives).then_some("Any"));
        policy
    }
}

impl Authorizer {
    /// All settings are those of the Ingress, or all are those of `global-auth-url`.
    fn read(annotations: &mut Annotations<'_>) -> Option<Self> {
        fn setting<T>(
            annotations: &mut Annotations<'_>,
            name: &str,
            parse: impl Fn(&str) -> Parsed<T>,
        ) -> Option<T> {
            match annotations.has("auth-url") {
                true => annotations.own_value(name, parse),
                false => annotations.default_value(name, parse),
            }
        }
        if annotations.value("enable-global-auth", boolean) == Some(false)
            && !annotations.has("auth-url")
        {
            return None;
        }
        let authorizer = setting(annotations, "auth-url", Self::parse)?;
        setting(annotations, "auth-method", |text| one_of(text, &["GET"]));
        let parameter =
            setting(annotations, "auth-signin-redirect-param", token).unwrap_or("rd".into());
        Some(Self {
            sign_in: setting(annotations, "auth-signin", |text| {
                sign_in_url(text, &parameter)
            }),
            response_headers: setting(annotations, "auth-response-headers", |text| {
                list(text, token)
            }),
            ..authorizer
        })
    }

    fn parse(text: &str) -> Parsed<Self> {
        let url = Url::parse(text).ok_or_else(|| {
            values::invalid(text, "a URL such as http://NAME.NAMESPACE.svc:4180/auth")
        })?;
        Ok(Self {
            host: (!values::is_own_host(url.host)).then(|| url.host.to_owned()),
            port: url.port,
            is_clear_text: url.scheme == "http",
            path: values::literal(if url.rest.is_empty() { "/" } else { url.rest })?,
            sign_in: None,
            response_headers: None,
        })
    }
}

/// Replaces the variables for the client's page by `{url}`, or adds `parameter` with that value.
fn sign_in_url(text: &str, parameter: &str) -> Parsed<String> {
    let own = Url::parse(text).filter(|url| values::is_own_host(url.host) && url.port.is_none());
    let target = own.map_or(text, |url| url.rest);
    let (page, query) = target.split_once('?').unwrap_or((target, ""));
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let mut pairs = Vec::from_iter(pairs.map(|pair| match pair.split_once('=') {
        Some((name, value))
            if value.ends_with("$request_uri") || value.ends_with("$escaped_request_uri") =>
        {
            format!("{name}={{url}}")
        }
        // Only a browser that loads a page is redirected.
        _ => pair.replace("$request_method", "GET"),
    }));
    if !pairs
        .iter()
        .any(|pair| pair.starts_with(&format!("{parameter}=")))
    {
        pairs.push(format!("{parameter}={{url}}"));
    }
    values::literal(&format!("{page}?{}", pairs.join("&")))
}

fn basic_auth(annotations: &mut Annotations<'_>, user_header: Option<&str>) -> Option<Value> {
    if annotations.has("auth-secret") && !annotations.has("auth-type") {
        annotations.report(
            "auth-secret",
            crate::finding::Verdict::Omitted,
            "it has no effect, as in ingress-nginx; add `auth-type: basic`",
        );
    }
    annotations.value("auth-type", |text| one_of(text, &["basic"]))?;
    if !annotations.has("auth-secret") {
        annotations.lose("auth-type", "it needs auth-secret");
    }
    // The policy recognises both types by their keys.
    annotations.value("auth-secret-type", |text| {
        one_of(text, &["auth-file", "auth-map"])
    });
    let namespace = annotations.namespace();
    let secret = annotations.value("auth-secret", |text| values::local_secret(text, namespace))?;
    let realm = annotations.value("auth-realm", |text| {
        let is_plain = text.len() <= 128 && !text.contains(['"', '\\']);
        values::literal(&checked(
            text,
            is_plain,
            "at most 128 characters without quotes",
        )?)
    });
    Some(json!({"secretRef": {"name": secret}, "realm": realm, "userHeader": user_header}))
}

fn cors(annotations: &mut Annotations<'_>) -> Value {
    let origins = origins(annotations);
    let mut names = |name: &str, parse: fn(&str) -> Parsed<String>| {
        let items = annotations.value(name, |text| {
            list(text, |item| {
                if item == "*" {
                    Ok(item.into())
                } else {
                    parse(item)
                }
            })
        });
        match items {
            Some(items) if items.iter().any(|item| item == "*") => Some(json!(["*"])),
            Some(items) => Some(json!(items)),
            // The default can be wider than a value whose loss is accepted.
            None => annotations.has(name).then(|| json!([])),
        }
    };
    // nginx answers with a literal `*`, for which browsers refuse credentials. A shard would answer with the origin.
    let can_have_credentials = origins != json!(["*"]);
    json!({
        "allowOrigins": origins,
        "allowMethods": names("cors-allow-methods", |name| token(&name.to_ascii_uppercase())).unwrap_or(json!(CORS_METHODS)),
        "allowHeaders": names("cors-allow-headers", token).unwrap_or(json!(Vec::from_iter(CORS_HEADERS.split(' ')))),
        "exposeHeaders": names("cors-expose-headers", token),
        "allowCredentials": annotations.value("cors-allow-credentials", boolean).unwrap_or(true) && can_have_credentials,
        "maxAge": annotations.value("cors-max-age", values::number).unwrap_or(1_728_000).max(1),
    })
}

/// As ingress-nginx, it skips invalid items.
fn origins(annotations: &mut Annotations<'_>) -> Value {
    const NAME: &str = "cors-allow-origin";
    let items = annotations.value(NAME, |text| list(text, |item| Ok(item.to_owned())));
    match items {
        None if annotations.has(NAME) => json!([]),
        Some(items) if items.iter().all(|item| item != "*") => {
            let mut skip =
                |error: &String| annotations.report(NAME, crate::finding::Verdict::Omitted, error);
            Value::from_iter(
                items
                    .iter()
                    .filter_map(|item| origin(item).inspect_err(&mut skip).ok()),
            )
        }
        _ => json!(["*"]),
    }
}

fn origin(text: &str) -> Parsed<String> {
    let is_origin = text
        .split_once("://")
        .is_some_and(|(_, host)| !host.contains('/'));
    values::literal(&checked(
        text,
        is_origin,
        "an origin such as https://app.example.com",
    )?)
}
