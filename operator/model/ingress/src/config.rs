//! The ConfigMap of the ingress-nginx controller.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use api_snapshot::Level;
use operator_objects::Document;
use serde_json::{Value, json};

use crate::annotations::{Defaults, finding_for_loss};
use crate::catalogue::Scope;
use crate::finding::{Finding, Findings, Verdict};
use crate::reply::Reply;
use crate::snippet::{Block, Condition, Snippet};
use crate::values::{self, Parsed, boolean, number};

/// Keys that are the default of the annotation with the same name, without `global-`.
const DEFAULTS: &str = "proxy-body-size proxy-read-timeout proxy-connect-timeout ssl-redirect force-ssl-redirect upstream-hash-by \
    whitelist-source-range denylist-source-range global-auth-url global-auth-method global-auth-signin global-auth-signin-redirect-param \
    global-auth-response-headers";
/// Keys without a translation that can restrict access.
const RESTRICTIONS: &str = "enable-modsecurity enable-owasp-modsecurity-crs modsecurity-snippet global-auth-snippet plugins";
/// Other keys without a translation that clients or backends notice.
const VISIBLE: &str = "custom-http-errors brotli-types compute-full-forwarded-for ssl-ciphers limit-rate proxy-add-original-uri-header \
    proxy-next-upstream retry-non-idempotent service-upstream gzip-types limit-req-status-code";
pub(crate) const ACME: &str = "/.well-known/acme-challenge";
/// The label that the chart of ingress-nginx puts on its objects.
pub const CONTROLLER_LABEL: (&str, &str) = ("app.kubernetes.io/name", "ingress-nginx");

/// Whether a ConfigMap looks like that of ingress-nginx. `label` is its value for the key of [`CONTROLLER_LABEL`].
pub fn is_config_of_controller(name: &str, label: Option<&str>) -> bool {
    name == "nginx-configuration"
        || name.ends_with("ingress-nginx-controller")
        || (label == Some(CONTROLLER_LABEL.1) && name.ends_with("-controller"))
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
    pub(crate) without_authentication: Vec<String>,
    pub(crate) hidden_headers: Vec<String>,
    /// Whether `X-Forwarded-Proto` tells the scheme.
    pub(crate) trusts_scheme: bool,
    has_gzip: bool,
    has_brotli: bool,
    compressed_bytes_min: u32,
    /// The fields of each ClientPolicy.
    pub(crate) client_policy: Value,
    /// `ingressNginx` of each ClientPolicy.
    pub(crate) request_headers: Value,
    /// `block-cidrs`.
    pub(crate) blocked: Vec<String>,
    /// What the blocks `http`, `server` and `location` of each host get.
    pub(crate) http: Snippet,
    pub(crate) server: Snippet,
    pub(crate) location: Snippet,
}

impl Config {
    /// `compression` of each TrafficPolicy. A policy above the level would lose its limits too.
    pub(crate) fn compression(&self, level: Level) -> Value {
        let has_brotli = self.has_brotli && level >= Level::POLICY_OPTIONS;
        let types = [
            has_brotli.then_some("Brotli"),
            self.has_gzip.then_some("Gzip"),
        ];
        json!(
            (has_brotli || self.has_gzip)
                .then(|| json!({"types": types, "minSize": self.compressed_bytes_min}))
        )
    }

    /// Without a ConfigMap, the defaults of ingress-nginx apply. `others` contain its [`header_maps`].
    pub(crate) fn read(
        config_map: Option<&Document>,
        others: &[Document],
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
        };
        let trusts_scheme = keys.restriction("use-forwarded-headers", boolean) == Some(true);
        let min_size = keys.setting("gzip-min-length", number).unwrap_or(256);
        let has_gzip = keys.setting("use-gzip", boolean) == Some(true);
        let has_real_ip = keys.restriction("enable-real-ip", boolean) == Some(true);
        let allows_underscores =
            keys.setting("enable-underscores-in-headers", boolean) == Some(true);
        let (mut http, mut location) = (
            keys.http_block(),
            keys.snippet("location-snippet", Block::Location),
        );
        keys.headers("add-headers", others, |name, value| {
            http.set_response_header(name, value)
        });
        keys.headers("proxy-set-headers", others, |name, value| {
            location.set_request_header(name, value)
        });
        Self {
            request_headers: json!({"allowUnderscores": allows_underscores, "trustOnlyIP": (has_real_ip && !trusts_scheme).then_some(true)}),
            blocked: keys
                .restriction("block-cidrs", values::ranges)
                .unwrap_or_default(),
            server: keys.snippet("server-snippet", Block::Server),
            http,
            location,
            defaults: keys.defaults(),
            hsts: keys.hsts(),
            redirect_status: keys
                .setting("http-redirect-code", values::redirect_status)
                .unwrap_or(308),
            without_redirect: keys.paths("no-tls-redirect-locations"),
            without_authentication: keys.paths("no-auth-locations"),
            hidden_headers: keys
                .setting("hide-headers", |text| values::list(text, values::token))
                .unwrap_or_default(),
            trusts_scheme,
            has_gzip,
            has_brotli: keys.setting("enable-brotli", boolean) == Some(true),
            compressed_bytes_min: min_size,
            client_policy: keys.client_policy(trusts_scheme, has_real_ip),
            is_refused: keys.report_unread(),
        }
    }
}

struct Keys<'a> {
    unread: BTreeMap<&'a str, String>,
    config_map: Option<&'a Document>,
    findings: &'a mut Findings,
    is_refused: bool,
}

impl Keys<'_> {
    fn defaults(&mut self) -> Defaults {
        let defaults = DEFAULTS.split(' ').filter_map(|key| {
            let value = self.setting(key, |text| Ok(text.to_owned()))?;
            Some((key.trim_start_matches("global-"), (key, value)))
        });
        defaults.collect()
    }

    fn http_block(&mut self) -> Snippet {
        self.restriction("http-snippet", Snippet::check_definitions);
        let mut block = Snippet::default();
        for (key, header) in [
            ("block-user-agents", "user-agent"),
            ("block-referers", "referer"),
        ] {
            let condition = self.restriction(key, |text| Condition::of_map(header, text));
            block.conditions.extend(
                condition.map(|condition| (condition, Snippet::replying(Reply::text(403, None)))),
            );
        }
        block
    }

    fn snippet(&mut self, key: &str, within: Block) -> Snippet {
        let snippet = self
            .restriction(key, |text| Snippet::parse(text, within))
            .unwrap_or_default();
        for cause in &snippet.losses {
            self.lose(key, Scope::Host, cause);
        }
        if snippet.reply.is_some()
            || snippet.user_header.is_some()
            || snippet.server_name.is_some()
            || !snippet.input.is_empty()
        {
            self.lose(key, Scope::Host, "only an annotation can have a return for all paths, $remote_user, proxy_ssl_name or input headers");
        }
        snippet
    }

    /// Passes on each header in the ConfigMap that a key names.
    fn headers(
        &mut self,
        key: &str,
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
        let map = self.restriction(key, find);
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

    fn client_policy(&mut self, trusts_scheme: bool, has_real_ip: bool) -> Value {
        let mut policy = json!({"headers": {"realIP": true, "requestID": true}});
        let proxies = self.restriction("proxy-real-ip-cidr", values::ranges);
        let has_proxies = proxies.is_some();
        let proxies = proxies.unwrap_or_else(|| vec!["0.0.0.0/0".into()]);
        let header = self.restriction("forwarded-for-header", values::token);
        let has_proxy_protocol = self.restriction("use-proxy-protocol", boolean) == Some(true);
        if has_proxy_protocol {
            policy["proxyProtocol"] = json!({"mode": "Required", "trustedCIDRs": proxies});
            let message = "on a shared address, move proxyProtocol to a ClientPolicy for the Gateway `shared`";
            self.report("use-proxy-protocol", Verdict::Changed, message);
        }
        if trusts_scheme || (has_real_ip && !has_proxy_protocol) {
            policy["clientIP"] =
                match header.filter(|name| !name.eq_ignore_ascii_case("x-forwarded-for")) {
                    Some(name) => json!({"from": "Header", "name": name, "trustedCIDRs": proxies}),
                    None => json!({"from": "XForwardedFor", "trustedCIDRs": proxies}),
                };
            if !has_proxies {
                let message = "it is not set, so each client can choose its address, as with ingress-nginx; list your load balancers";
                self.report("proxy-real-ip-cidr", Verdict::Changed, message);
            }
        }
        let versions = self.setting("ssl-protocols", values::literal);
        if versions.is_some_and(|versions| versions == "TLSv1.3") {
            policy["tls"] = json!({"minVersion": "1.3"});
        }
        policy
    }

    /// Returns whether any restriction is lost.
    fn report_unread(mut self) -> bool {
        for (key, text) in std::mem::take(&mut self.unread) {
            let is_on = !text.is_empty() && boolean(&text) != Ok(false);
            let is_in = |keys: &str| is_on && keys.split(' ').any(|one| one == key);
            if is_in(RESTRICTIONS) {
                self.lose(key, Scope::Host, "it is not translated");
            } else if is_in(VISIBLE) {
                self.lose(key, Scope::Nothing, "it is not translated");
            } else if key == "allow-snippet-annotations" && !is_on {
                self.report(key, Verdict::Changed, "snippets are converted nevertheless");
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
            let (finding, refused) =
                finding_for_loss(&map.key(), &map.object["metadata"], key, scope, cause);
            self.findings.insert(finding);
            self.is_refused |= refused != Scope::Nothing;
        }
    }

    fn report(&mut self, key: &str, verdict: Verdict, message: &str) {
        let finding = |map: &Document| Finding::new(&map.key(), key, verdict, message);
        self.findings.extend(self.config_map.map(finding));
    }
}
