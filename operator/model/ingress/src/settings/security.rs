//! Annotations that become a SecurityPolicy.

use api::ObjectKey;
use api_snapshot::Level;
use serde_json::{Value, json};

use super::{Authorizer, Surroundings};
use crate::Options;
use crate::annotations::Annotations;
use crate::firewall::{self, Effect, ModSecurity};
use crate::snippet::{HeaderLine, Snippet, Source};
use crate::values::{self, Parsed, boolean, checked, list, one_of, ranges, token};

const CORS_METHODS: [&str; 6] = ["GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"];
const CORS_HEADERS: &str = "DNT Keep-Alive User-Agent X-Requested-With If-Modified-Since Cache-Control Content-Type Range Authorization";

pub(crate) struct Security {
    allow: Option<Vec<String>>,
    deny: Option<Vec<String>>,
    /// The clients that need no authentication with `satisfy: any`, if `allow` is not set.
    exempt: Option<Vec<String>>,
    cors: Option<Value>,
    /// Without its Secret.
    pub(crate) basic_auth: Option<Value>,
    pub(crate) password_secret: Option<ObjectKey>,
    pub(crate) authorizer: Option<Authorizer>,
    is_satisfied_by_any: bool,
    pub(crate) mod_security: ModSecurity,
    /// Whether the firewall refuses its requests, and not those of all Ingresses.
    has_own_firewall: bool,
}

impl Security {
    pub(super) fn read(
        annotations: &mut Annotations<'_>,
        snippet: &Snippet,
        around: Surroundings<'_>,
    ) -> Self {
        let (basic_auth, password_secret) =
            basic_auth(annotations, snippet.user_header.as_deref(), around.options).unzip();
        let of_all = &around.config.mod_security;
        let mod_security = mod_security(annotations, of_all);
        let mut security = Self {
            has_own_firewall: mod_security.blocks() && !of_all.blocks(),
            mod_security,
            allow: annotations
                .value("allowlist-source-range", ranges)
                .or_else(|| annotations.value("whitelist-source-range", ranges)),
            deny: annotations.value("denylist-source-range", ranges),
            exempt: snippet.access.allowed(),
            cors: annotations
                .is_true("enable-cors")
                .then(|| cors(annotations)),
            basic_auth,
            password_secret,
            authorizer: Authorizer::read(annotations, snippet, around),
            is_satisfied_by_any: annotations.value("satisfy", |text| one_of(text, &["any", "all"]))
                == Some("any"),
        };
        match snippet.access.lists() {
            (None, None) => {}
            _ if security.allow.is_some() || security.deny.is_some() => annotations.lose(
                "configuration-snippet",
                "an annotation or the ConfigMap has addresses too; move those of allow and deny to allowlist-source-range and denylist-source-range",
            ),
            lists => (security.allow, security.deny) = lists,
        }
        // Shards leave these headers in the request, so the variable would have the client's value.
        let mut borrowed = snippet.header_lines().flat_map(HeaderLine::of_authorizer);
        if security.is_satisfied_by_any
            && borrowed.any(|name| matches!(name, "authorization" | "cookie"))
        {
            annotations.lose(
                "configuration-snippet",
                "with satisfy: any, auth_request_set cannot read Authorization or Cookie; let the authorizer use another header",
            );
        }
        if snippet.user_header.is_some() && security.basic_auth.is_none() {
            annotations.lose("configuration-snippet", "$remote_user needs auth-type");
        }
        if snippet
            .request
            .iter()
            .any(|line| line.source == Source::Input)
            && security.authenticates()
        {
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
        self.authenticates() || self.allow.is_some() || self.deny.is_some() || self.has_own_firewall
    }

    /// The fields of a SecurityPolicy for paths without authentication.
    pub(crate) fn policy_without_authentication(&self) -> Value {
        json!({"clientIPs": {"allow": self.allow, "deny": self.deny}, "cors": self.cors})
    }

    /// The fields of a SecurityPolicy. `backend_ref` is that of the authorizer.
    pub(crate) fn policy(&self, backend_ref: Option<&Value>) -> Value {
        let ext_auth = self
            .authorizer
            .as_ref()
            .zip(backend_ref)
            .map(|(authorizer, backend_ref)| authorizer.spec(backend_ref));
        let can_exempt =
            self.is_satisfied_by_any && (self.basic_auth.is_some() || ext_auth.is_some());
        let exempt = self.exempt.as_ref().filter(|_| can_exempt);
        let allow = self.allow.as_ref().or(exempt);
        let checks = [
            allow.is_some(),
            self.basic_auth.is_some(),
            ext_auth.is_some(),
        ];
        let has_alternatives = checks.iter().filter(|is_set| **is_set).count() > 1;
        let mut policy = self.policy_without_authentication();
        policy["clientIPs"]["allow"] = json!(allow);
        policy["basicAuth"] = json!(self.basic_auth);
        policy["extAuth"] = json!(ext_auth);
        policy["satisfy"] = json!((self.is_satisfied_by_any && has_alternatives).then_some("Any"));
        policy
    }
}

/// `of_all` has the settings of the ConfigMap.
fn mod_security(annotations: &mut Annotations<'_>, of_all: &ModSecurity) -> ModSecurity {
    let Some(firewall) = &annotations.options.firewall else {
        report_without_firewall(annotations, of_all);
        return ModSecurity::default();
    };
    let mut own = of_all.clone();
    if let Some(is_enabled) = annotations.value(firewall::ENABLE, boolean) {
        let applies = is_enabled && annotations.require_actions(firewall::ENABLE);
        own.firewall = applies.then(|| firewall.clone());
    }
    own.has_core_rules |= annotations.is_true(firewall::CORE_RULES);
    let snippet = annotations.value(firewall::SNIPPET, |text| Ok(text.to_owned()));
    if let Err(cause) = own.apply_snippet(&snippet.unwrap_or_default()) {
        annotations.lose(firewall::SNIPPET, &cause);
    }
    own
}

fn report_without_firewall(annotations: &mut Annotations<'_>, of_all: &ModSecurity) {
    let mut own = of_all.clone();
    let switch = |text: &str| {
        if text == "off" {
            Ok(false)
        } else {
            boolean(text)
        }
    };
    if let Some(is_enabled) = annotations.value(firewall::ENABLE, switch) {
        own = own.enabled_if(is_enabled);
    }
    let snippet = annotations.value(firewall::SNIPPET, |text| Ok(text.to_owned()));
    // It fails only for a firewall.
    drop(own.apply_snippet(&snippet.unwrap_or_default()));
    for name in firewall::ANNOTATIONS {
        if !annotations.is_switched_on(name) {
            continue;
        }
        match own.effect() {
            Effect::None => annotations.report(name, crate::Verdict::Ignored, firewall::IS_OFF),
            Effect::Detects => annotations.omit(name, firewall::ONLY_DETECTS),
            Effect::MayRefuse => annotations.lose(name, firewall::NEEDS_FIREWALL),
        }
    }
}

fn basic_auth(
    annotations: &mut Annotations<'_>,
    user_header: Option<&str>,
    options: &Options,
) -> Option<(Value, ObjectKey)> {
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
    let secret = annotations.value("auth-secret", |text| {
        values::secret(
            text,
            namespace,
            options.password_secrets.as_deref(),
            "ingress.passwordSecrets",
        )
    })?;
    if secret.namespace != *namespace && !annotations.require_actions("auth-secret") {
        return None;
    }
    let realm = annotations.value("auth-realm", |text| {
        let is_plain = text.len() <= 128 && !text.contains(['"', '\\']);
        values::literal(&checked(
            text,
            is_plain,
            "at most 128 characters without quotes",
        )?)
    });
    Some((json!({"realm": realm, "userHeader": user_header}), secret))
}

fn cors(annotations: &mut Annotations<'_>) -> Value {
    let (origins, level) = (origins(annotations), annotations.options.level);
    let has_wildcard = origins.to_string().contains("*.");
    if has_wildcard && level < Level::POLICY_OPTIONS {
        annotations.report(
            "cors-allow-origin",
            crate::finding::Verdict::Changed,
            "below format level 4, a wildcard also matches several labels",
        );
    }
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
        "wildcardLabels": (has_wildcard && level >= Level::POLICY_OPTIONS).then_some("One"),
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
