//! The ConfigMap of the ingress-nginx controller.

mod compression;
mod connections;

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::{Value, json};

pub(crate) use self::compression::Compression;
pub use self::connections::cipher_suite;
use crate::catalogue::{Scope, Support};
use crate::finding::{Finding, Findings, Verdict, finding_for_loss};
use crate::firewall::{self, Effect, Firewall, ModSecurity};
use crate::snippet::{Block, Cases, Content, HeaderLine, Snippet, Source, Split, Variables};
use crate::values::{self, Parsed, boolean, number};

/// For the name of an annotation: the key of the ConfigMap that has its default, and the value.
pub(crate) type Defaults = BTreeMap<&'static str, (&'static str, String)>;

/// Keys that are the default of the annotation with the same name, without `global-`.
const DEFAULTS: &str = "proxy-body-size proxy-read-timeout proxy-connect-timeout ssl-redirect force-ssl-redirect upstream-hash-by \
    whitelist-source-range denylist-source-range global-auth-url global-auth-method global-auth-signin global-auth-signin-redirect-param \
    global-auth-response-headers global-auth-cache-key global-auth-cache-duration global-auth-request-redirect \
    proxy-cookie-domain proxy-cookie-path proxy-redirect-from proxy-redirect-to";
/// Keys without a translation that can restrict access.
const RESTRICTIONS: &str = "global-auth-snippet plugins";
/// Other keys without a translation that clients or backends notice.
const VISIBLE: &str = "custom-http-errors limit-rate proxy-next-upstream \
    retry-non-idempotent service-upstream gzip-disable stream-snippet main-snippet enable-ocsp bind-address";
/// Keys without a translation that change which requests or headers pass. Each has the values
/// that mean what shards do, and the difference for any other value.
const DIFFERENCES: [(&str, &[&str], &str); 3] = [
    (
        "ssl-reject-handshake",
        &["false"],
        "with ingress.exact or a rule without a host, shards accept a handshake for any name, and then route by the header Host",
    ),
    (
        "limit-conn-zone-variable",
        &["$binary_remote_addr", "$remote_addr"],
        "limits count for each client IP; for another key, write a TrafficPolicy",
    ),
    (
        "ignore-invalid-headers",
        &["true"],
        "backends get only headers whose names have letters, digits and -; for _, set enable-underscores-in-headers",
    ),
];
pub(crate) const ACME: &str = "/.well-known/acme-challenge";
/// The label that the chart of ingress-nginx puts on its objects.
pub const CONTROLLER_LABEL: (&str, &str) = ("app.kubernetes.io/name", "ingress-nginx");

/// Whether a ConfigMap looks like that of ingress-nginx. `label` is its value for the key of [`CONTROLLER_LABEL`].
pub fn is_config_of_controller(name: &str, label: Option<&str>) -> bool {
    name == "nginx-configuration"
        || name.ends_with("ingress-nginx-controller")
        || (label == Some(CONTROLLER_LABEL.1) && name.ends_with("-controller"))
}

/// `proxyProtocol` of a ClientPolicy for the ConfigMap of ingress-nginx, or null.
pub fn proxy_protocol(config_map: &Document) -> Value {
    let mut config = Config::read(Some(config_map), &[], None, &mut Findings::new());
    config.client_policy["proxyProtocol"].take()
}

/// The ConfigMaps with headers that the ConfigMap of ingress-nginx names.
pub fn header_maps(config_map: &Document) -> Vec<ObjectKey> {
    let names =
        ["add-headers", "proxy-set-headers"].map(|key| config_map.object["data"][key].as_str());
    names
        .into_iter()
        .filter_map(|name| header_map(name?).ok())
        .collect()
}

fn header_map(text: &str) -> Parsed<ObjectKey> {
    let (namespace, name) = text
        .trim()
        .split_once('/')
        .ok_or_else(|| values::invalid(text, "NAMESPACE/NAME"))?;
    Ok(Kind::ConfigMap.object(
        &values::object_name(namespace)?,
        &values::object_name(name)?,
    ))
}

#[derive(Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a key
pub(crate) struct Config {
    pub(crate) defaults: Defaults,
    /// Whether a lost restriction makes all hosts answer 500.
    pub(crate) is_refused: bool,
    /// The value of `Strict-Transport-Security`.
    pub(crate) hsts: Option<String>,
    pub(crate) redirect_status: u32,
    /// The starts of paths that are not redirected to HTTPS.
    pub(crate) without_redirect: Vec<String>,
    /// The starts of paths without authentication.
    without_authentication: Vec<String>,
    /// A key whose restriction is lost below format level 4.
    pub(crate) key_with_actions: Option<&'static str>,
    /// Whether `X-Forwarded-Proto` tells the scheme.
    pub(crate) trusts_scheme: bool,
    /// Whether the destination port 443 in a PROXY header means HTTPS.
    pub(crate) has_proxy_protocol: bool,
    pub(crate) compression: Compression,
    pub(crate) mod_security: ModSecurity,
    /// An Ingress with one of them in an annotation is refused.
    pub(crate) forbidden_words: Vec<String>,
    pub(crate) forbids_snippets: bool,
    /// Whether a forbidden snippet is only dropped. Otherwise, ingress-nginx skips its Ingress.
    pub(crate) accepts_critical_risk: bool,
    /// The names that `custom-headers` can set.
    pub(crate) allowed_headers: Vec<String>,
    /// The status of a request above a limit, if the ConfigMap sets one.
    pub(crate) limit_status: Option<u32>,
    /// The fields of each ClientPolicy.
    pub(crate) client_policy: Value,
    /// `ingressNginx` of each ClientPolicy.
    pub(crate) request_headers: Value,
    /// `fullForwardedFor`, which needs a higher format level than the other fields.
    pub(crate) has_full_forwarded_for: bool,
    /// `block-cidrs`.
    pub(crate) blocked: Vec<String>,
    /// What the blocks `http`, `server` and `location` of each host get.
    pub(crate) http: Snippet,
    pub(crate) server: Snippet,
    pub(crate) location: Snippet,
}

impl Config {
    pub(crate) fn skips_authentication(&self, path: &str) -> bool {
        self.without_authentication
            .iter()
            .any(|start| path.starts_with(start))
    }

    /// Without a ConfigMap, the defaults of ingress-nginx apply. `others` contain its [`header_maps`].
    pub(crate) fn read(
        config_map: Option<&Document>,
        others: &[Document],
        firewall: Option<&Firewall>,
        findings: &mut Findings,
    ) -> Self {
        let data = config_map.and_then(|map| map.object["data"].as_object());
        let text = |value: &Value| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), |text| text.trim().to_owned())
        };
        let data = data
            .into_iter()
            .flatten()
            .filter(|(_, value)| !value.is_null());
        let mut keys = Keys {
            unread: data
                .map(|(key, value)| (key.as_str(), text(value)))
                .collect(),
            config_map,
            findings,
            is_refused: false,
            key_with_actions: None,
        };
        let trusts_scheme = keys.restriction("use-forwarded-headers", boolean) == Some(true);
        let has_proxy_protocol = keys.restriction("use-proxy-protocol", boolean) == Some(true);
        let has_real_ip = keys.restriction("enable-real-ip", boolean) == Some(true);
        let allows_underscores =
            keys.setting("enable-underscores-in-headers", boolean) == Some(true);
        let mut http = keys.http_block(trusts_scheme);
        let mut server = keys.snippet("server-snippet", Block::Server, &http.variables);
        let location_text = keys.unread.get("location-snippet").cloned();
        let mut location = keys.snippet("location-snippet", Block::PathLocation, &server.variables);
        server.variables.reserve(&location_text.unwrap_or_default());
        let hidden = keys.setting("hide-headers", |text| values::list(text, values::token));
        http.response.extend(
            hidden
                .iter()
                .flatten()
                .map(|name| HeaderLine::constant(Source::Hide, name, "")),
        );
        keys.headers("add-headers", Scope::Nothing, others, |name, value| {
            http.set_response_header(name, value)
        });
        keys.headers("proxy-set-headers", Scope::Host, others, |name, value| {
            location.set_request_header(name, value)
        });
        if keys.setting("proxy-add-original-uri-header", boolean) == Some(true) {
            drop(location.set_request_header("X-Original-URI", "$request_uri"));
        }
        // As in the template of ingress-nginx, it has no effect alone.
        let has_full_forwarded_for =
            keys.setting("compute-full-forwarded-for", boolean) == Some(true) && trusts_scheme;
        Self {
            has_full_forwarded_for,
            request_headers: json!({"allowUnderscores": allows_underscores, "trustOnlyIP": (has_real_ip && !trusts_scheme).then_some(true)}),
            blocked: keys
                .restriction("block-cidrs", values::ranges)
                .unwrap_or_default(),
            server,
            http,
            location,
            defaults: keys.defaults(),
            hsts: keys.hsts(),
            redirect_status: keys
                .setting("http-redirect-code", values::redirect_status)
                .unwrap_or(308),
            without_redirect: keys.paths("no-tls-redirect-locations"),
            without_authentication: keys.paths("no-auth-locations"),
            mod_security: keys.mod_security(firewall),
            key_with_actions: keys.key_with_actions,
            trusts_scheme,
            has_proxy_protocol,
            compression: Compression::read(&mut keys),
            forbidden_words: keys.list("annotation-value-word-blocklist"),
            forbids_snippets: keys.forbids_snippets(),
            accepts_critical_risk: keys
                .unread
                .get("annotations-risk-level")
                .is_some_and(|level| level.eq_ignore_ascii_case("critical")),
            allowed_headers: keys.list("global-allowed-response-headers"),
            limit_status: keys.limit_status(),
            client_policy: keys.client_policy(trusts_scheme, has_real_ip, has_proxy_protocol),
            is_refused: keys.report_unread(),
        }
    }

    /// Whether `key` is a setting of the ConfigMap that has a translation.
    pub(crate) fn reads(key: &str) -> bool {
        let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "probe"}, "data": {key: ""}});
        let Some(Ok(map)) = operator_objects::manifest::parse(&object.to_string()).pop() else {
            return false;
        };
        // An empty value has no finding, unless its key stays unread.
        let mut findings = Findings::new();
        Self::read(Some(&map), &[], None, &mut findings);
        findings.iter().all(|finding| finding.field != key)
    }
}

struct Keys<'a> {
    unread: BTreeMap<&'a str, String>,
    config_map: Option<&'a Document>,
    findings: &'a mut Findings,
    is_refused: bool,
    key_with_actions: Option<&'static str>,
}

impl Keys<'_> {
    fn defaults(&mut self) -> Defaults {
        let defaults = DEFAULTS.split(' ').filter_map(|key| {
            let value = self.setting(key, |text| Ok(text.to_owned()))?;
            let annotation = key.trim_start_matches("global-");
            if let Some((Support::Changed, _, difference)) = crate::catalogue::find(annotation) {
                self.report(key, Verdict::Changed, difference);
            }
            Some((annotation, (key, value)))
        });
        defaults.collect()
    }

    fn http_block(&mut self, trusts_scheme: bool) -> Snippet {
        let mut block = self.snippet("http-snippet", Block::Http, &Variables::new(trusts_scheme));
        for (key, header) in [
            ("block-user-agents", "user-agent"),
            ("block-referers", "referer"),
        ] {
            let blocked = |text: &str| {
                Cases::always(Content::Body(None)).within(&Split::by_any_key(header, text)?.yes)
            };
            if let Some(requests) = self.restriction(key, blocked) {
                block.answer(403, &requests, false);
                self.needs_actions(key);
            }
        }
        block
    }

    fn snippet(&mut self, key: &'static str, within: Block, variables: &Variables) -> Snippet {
        let snippet = self.restriction(key, |text| {
            let snippet = Snippet::parse(text, within, variables)?;
            // The namespace of each host would need a ReferenceGrant.
            if snippet.upstreams().next().is_some() {
                return Err("location: proxy_pass needs the server-snippet of an Ingress".into());
            }
            Ok(snippet)
        });
        let snippet = snippet.unwrap_or_else(|| Snippet::new(variables));
        for cause in &snippet.losses {
            self.lose(key, Scope::Host, cause);
        }
        if let Some(message) = snippet.omitted() {
            self.lose(key, Scope::Nothing, &message);
        }
        if snippet.reply.is_some()
            || snippet.user_header.is_some()
            || snippet.server_name.is_some()
            || snippet.access.lists() != (None, None)
            || !snippet.rewrites.is_empty()
            || snippet
                .request
                .iter()
                .any(|line| line.source == Source::Input)
            || snippet
                .request
                .iter()
                .chain(&snippet.response)
                .any(|line| line.of_authorizer().next().is_some())
        {
            self.lose(key, Scope::Host, "only an annotation can have a return for all paths, a rewrite that is no redirect, $remote_user, auth_request_set, proxy_ssl_name, allow, deny or input headers");
        }
        if snippet.needs_actions() {
            self.needs_actions(key);
        }
        snippet
    }

    fn needs_actions(&mut self, key: &'static str) {
        let scope = self.config_map.map(|map| {
            finding_for_loss(
                &map.key(),
                &map.object["metadata"],
                key,
                (Scope::Host, 500),
                "",
            )
            .1
        });
        if scope == Some(Scope::Host) {
            self.key_with_actions = Some(key);
        }
    }

    /// Passes on each header in the ConfigMap that a key names.
    fn headers(
        &mut self,
        key: &str,
        if_missing: Scope,
        others: &[Document],
        mut set: impl FnMut(&str, &str) -> Parsed<()>,
    ) {
        let find = |text: &str| {
            let wanted = header_map(text)?;
            let found = others
                .iter()
                .find(|other| other.name == *wanted.name && other.key() == wanted);
            found.ok_or_else(|| format!("{wanted} is missing; add it"))
        };
        let map = self.take(key, if_missing, find);
        for (name, value) in map
            .and_then(|map| map.object["data"].as_object())
            .into_iter()
            .flatten()
        {
            if let Err(error) = set(name, value.as_str().unwrap_or_default().trim()) {
                self.lose(key, Scope::Nothing, &format!("{name}: {error}"));
            }
        }
    }

    fn list(&mut self, key: &str) -> Vec<String> {
        self.setting(key, |text| values::list(text, |item| Ok(item.to_owned())))
            .unwrap_or_default()
    }

    fn forbids_snippets(&mut self) -> bool {
        const KEY: &str = "allow-snippet-annotations";
        let is_off = self
            .unread
            .get(KEY)
            .is_some_and(|text| boolean(text) == Ok(false));
        if is_off {
            self.unread.remove(KEY);
            self.report(
                KEY,
                Verdict::Changed,
                "snippets are converted nevertheless, unless ingress.exact is set",
            );
        }
        is_off
    }

    fn mod_security(&mut self, firewall: Option<&Firewall>) -> ModSecurity {
        const CORE_RULES: &str = "enable-owasp-modsecurity-crs";
        let is_enabled = self.restriction(firewall::ENABLE, boolean) == Some(true);
        let has_core_rules = self.restriction(CORE_RULES, boolean) == Some(true);
        let mut settings = ModSecurity::new(firewall, has_core_rules);
        // An Ingress can enable ModSecurity, and would then rely on the rules in this snippet.
        let snippet = self.restriction(firewall::SNIPPET, |text| Ok(text.to_owned()));
        if let Err(cause) = settings.apply_snippet(snippet.as_deref().unwrap_or_default()) {
            self.lose(firewall::SNIPPET, Scope::Host, &cause);
        }
        let settings = settings.enabled_if(is_enabled);
        if firewall.is_some() {
            if is_enabled {
                self.report(firewall::ENABLE, Verdict::Changed, firewall::NOTE);
                self.needs_actions(firewall::ENABLE);
            }
            return settings;
        }
        let keys = [
            (firewall::ENABLE, is_enabled),
            (CORE_RULES, has_core_rules),
            (firewall::SNIPPET, snippet.is_some()),
        ];
        for (key, _) in keys.into_iter().filter(|(_, is_set)| *is_set) {
            match settings.effect() {
                Effect::None => self.report(key, Verdict::Ignored, firewall::IS_OFF),
                Effect::Detects => self.lose(key, Scope::Nothing, firewall::ONLY_DETECTS),
                Effect::MayRefuse => self.lose(key, Scope::Host, firewall::NEEDS_FIREWALL),
            }
        }
        settings
    }

    fn limit_status(&mut self) -> Option<u32> {
        let statuses = ["limit-req-status-code", "limit-conn-status-code"].map(|key| {
            let status = self.setting(key, |text| number(&values::checked(text, (400..600).contains(&number(text)?), "a status from 400 to 599")?))?;
            self.report(key, Verdict::Changed, "both kinds of limits get one status, and only with ingress.exact; otherwise it is 429");
            Some(status)
        });
        statuses.into_iter().flatten().next()
    }

    fn hsts(&mut self) -> Option<String> {
        let seconds = self.setting("hsts-max-age", number).unwrap_or(31_536_000);
        let mut value = format!("max-age={seconds}");
        if self.setting("hsts-include-subdomains", boolean) != Some(false) {
            value += "; includeSubDomains";
        }
        if self.setting("hsts-preload", boolean) == Some(true) {
            value += "; preload";
        }
        (self.setting("hsts", boolean) != Some(false)).then_some(value)
    }

    fn paths(&mut self, key: &str) -> Vec<String> {
        match self.unread.contains_key(key) {
            true => self
                .setting(key, |text| values::list(text, values::literal))
                .unwrap_or_default(),
            false => vec![ACME.to_owned()],
        }
    }

    /// Returns whether any restriction is lost.
    fn report_unread(mut self) -> bool {
        for (key, text) in std::mem::take(&mut self.unread) {
            let is_on = !text.is_empty() && boolean(&text) != Ok(false);
            let is_in = |keys: &str| is_on && keys.split(' ').any(|one| one == key);
            let value = boolean(&text).map_or_else(|_| text.clone(), |flag| flag.to_string());
            let difference = DIFFERENCES.iter().find(|(name, equal, _)| {
                *name == key && !value.is_empty() && !equal.contains(&value.as_str())
            });
            if let Some((.., cause)) = difference {
                self.lose(key, Scope::Nothing, cause);
            } else if is_in(RESTRICTIONS) {
                self.lose(key, Scope::Host, "it is not translated");
            } else if is_in(VISIBLE) {
                self.lose(key, Scope::Nothing, "it is not translated");
            } else {
                self.report(key, Verdict::Ignored, "it is not read");
            }
        }
        self.is_refused
    }

    fn setting<T>(&mut self, key: &str, parse: impl Fn(&str) -> Parsed<T>) -> Option<T> {
        self.take(key, Scope::Nothing, parse)
    }

    fn restriction<T>(&mut self, key: &str, parse: impl Fn(&str) -> Parsed<T>) -> Option<T> {
        self.take(key, Scope::Host, parse)
    }

    fn take<T>(&mut self, key: &str, scope: Scope, parse: impl Fn(&str) -> Parsed<T>) -> Option<T> {
        let text = self.unread.remove(key).filter(|text| !text.is_empty())?;
        self.report(key, Verdict::Equal, "it applies to all Ingresses");
        parse(&text)
            .inspect_err(|error| self.lose(key, scope, error))
            .ok()
    }

    fn lose(&mut self, key: &str, scope: Scope, cause: &str) {
        if let Some(map) = self.config_map {
            let (finding, refused) = finding_for_loss(
                &map.key(),
                &map.object["metadata"],
                key,
                (scope, 500),
                cause,
            );
            self.findings.insert(finding);
            self.is_refused |= refused != Scope::Nothing;
        }
    }

    fn report(&mut self, key: &str, verdict: Verdict, message: &str) {
        let finding = |map: &Document| Finding::new(&map.key(), key, verdict, message);
        self.findings.extend(self.config_map.map(finding));
    }
}
