//! The meaning of the annotations of one Ingress. Parts of manifests are JSON, in which null stands for an absent field.

mod canary;
mod security;
mod traffic;

use api::Kind;
use serde_json::Value;

pub(crate) use self::canary::Canary;
pub(crate) use self::security::{Authorizer, Security};
use crate::Options;
use crate::annotations::Annotations;
use crate::catalogue::Scope;
use crate::config::Config;
use crate::finding::{Findings, Verdict};
use crate::ingress::{Ingress, Path};
use crate::reply::Reply;
use crate::services::Services;
use crate::snippet::{Block, Snippet};
use crate::values::{self, Parsed, boolean, one_of};

/// With its host, a route can have 16 names.
const ALIASES_MAX: usize = 15;

/// An Ingress with its settings.
pub(crate) struct Annotated<'a> {
    pub(crate) ingress: Ingress<'a>,
    pub(crate) paths: PathSettings,
    pub(crate) host: HostSettings,
    pub(crate) canary: Option<Canary>,
    /// What answers 500, because a restriction is lost.
    pub(crate) refused: Scope,
}

/// Settings for the paths of the Ingress.
pub(crate) struct PathSettings {
    pub(crate) ssl_redirect: bool,
    pub(crate) force_ssl_redirect: bool,
    /// It replaces the backends.
    pub(crate) reply: Option<Reply>,
    pub(crate) rewrite_target: Option<String>,
    pub(crate) forwarded_prefix: Option<String>,
    pub(crate) upstream_host: Option<String>,
    pub(crate) snippet: Snippet,
    pub(crate) is_grpc: bool,
    pub(crate) security: Security,
    pub(crate) traffic_policy: Value,
    pub(crate) backend_policy: Value,
    pub(crate) session_persistence: Value,
}

/// Settings that also affect the other Ingresses of a host.
pub(crate) struct HostSettings {
    pub(crate) uses_regex: bool,
    pub(crate) app_root: Option<Reply>,
    pub(crate) aliases: Vec<String>,
    pub(crate) redirects_www: bool,
    pub(crate) is_passthrough: bool,
    pub(crate) snippet: Option<Snippet>,
    /// The namespace and the name of the Secret with the authorities of client certificates.
    pub(crate) client_authority: Option<(String, String)>,
    pub(crate) forwards_certificate: bool,
}

impl<'a> Annotated<'a> {
    pub(crate) fn read(
        ingress: Ingress<'a>,
        config: &Config,
        options: &Options,
        services: &Services<'_>,
        findings: &mut Findings,
    ) -> Self {
        let mut annotations = Annotations::new(&ingress, &config.defaults, findings);
        Self {
            paths: PathSettings::read(&mut annotations, config, options, services),
            host: HostSettings::read(&mut annotations, options),
            canary: Canary::read(&mut annotations),
            refused: annotations.refused,
            ingress,
        }
    }

    /// Whether it can deny requests that another Ingress of its host would serve.
    pub(crate) fn restricts(&self) -> bool {
        let Self { host, paths, .. } = self;
        self.refused != Scope::Nothing
            || paths.security.restricts()
            || paths.reply.is_some()
            || !paths.snippet.conditions.is_empty()
            || host.client_authority.is_some()
            || host.snippet.is_some()
    }

    pub(crate) fn namespace(&self) -> &str {
        &self.ingress.key.namespace
    }
}

impl PathSettings {
    fn read(
        annotations: &mut Annotations<'_>,
        config: &Config,
        options: &Options,
        services: &Services<'_>,
    ) -> Self {
        let snippet =
            snippet(annotations, "configuration-snippet", Block::Location).unwrap_or_default();
        let protocol = backend_protocol(annotations);
        let temporal = redirect(annotations, "temporal-redirect", 302);
        let permanent = redirect(annotations, "permanent-redirect", 301);
        Self {
            ssl_redirect: annotations.value("ssl-redirect", boolean).unwrap_or(true),
            force_ssl_redirect: annotations.is_true("force-ssl-redirect"),
            reply: snippet.reply.clone().or(temporal).or(permanent),
            rewrite_target: annotations.value("rewrite-target", |text| Ok(text.to_owned())),
            forwarded_prefix: annotations.value("x-forwarded-prefix", values::literal),
            upstream_host: annotations.value("upstream-vhost", upstream_host).flatten(),
            is_grpc: matches!(protocol, Some("GRPC" | "GRPCS")),
            security: Security::read(annotations, &snippet),
            traffic_policy: traffic::traffic_policy(
                annotations,
                &config.compression(options.level),
                services,
            ),
            backend_policy: traffic::backend_policy(
                annotations,
                matches!(protocol, Some("HTTPS" | "GRPCS")),
                snippet.server_name.as_deref(),
            ),
            snippet,
            session_persistence: traffic::session_persistence(annotations).unwrap_or_default(),
        }
    }

    /// ingress-nginx does not rewrite a path that is equal to the target.
    pub(crate) fn rewrite_target(&self, path: &Path) -> Option<&str> {
        self.rewrite_target
            .as_deref()
            .filter(|target| *target != path.text)
    }
}

impl HostSettings {
    fn read(annotations: &mut Annotations<'_>, options: &Options) -> Self {
        let namespace = annotations.namespace();
        let verification = annotations.value("auth-tls-verify-client", |text| {
            one_of(text, &["on", "off"])
        });
        let authority = annotations.value("auth-tls-secret", |text| {
            client_authority(text, namespace, options)
        });
        let wants_passthrough = annotations.is_true("ssl-passthrough");
        if wants_passthrough && options.ignores_passthrough {
            annotations.report(
                "ssl-passthrough",
                Verdict::Ignored,
                "the platform has switched it off",
            );
        }
        Self {
            uses_regex: annotations.is_true("use-regex"),
            app_root: annotations.value("app-root", app_root),
            aliases: annotations
                .value("server-alias", aliases)
                .unwrap_or_default(),
            redirects_www: annotations.is_true("from-to-www-redirect"),
            is_passthrough: wants_passthrough && !options.ignores_passthrough,
            snippet: snippet(annotations, "server-snippet", Block::Server),
            client_authority: authority.filter(|_| verification != Some("off")),
            forwards_certificate: annotations.is_true("auth-tls-pass-certificate-to-upstream"),
        }
    }
}

fn backend_protocol(annotations: &mut Annotations<'_>) -> Option<&'static str> {
    const NAME: &str = "backend-protocol";
    let text = annotations.value(NAME, |text| Ok(text.to_ascii_uppercase()))?;
    let known = one_of(&text, &["HTTP", "HTTPS", "GRPC", "GRPCS"]);
    match (&known, &*text) {
        (Ok(_), _) => {}
        (Err(error), "AUTO_HTTP" | "FCGI") => annotations.lose(NAME, error),
        (Err(error), _) => annotations.report(
            NAME,
            Verdict::Omitted,
            &format!("{error}. Backends get HTTP, as from ingress-nginx"),
        ),
    }
    known.ok()
}

fn client_authority(text: &str, own: &str, options: &Options) -> Parsed<(String, String)> {
    let (namespace, name) = text.split_once('/').unwrap_or((own, text));
    let (namespace, name) = (values::object_name(namespace)?, values::object_name(name)?);
    let is_listed = |listed: &Vec<_>| listed.contains(&Kind::Secret.object(&namespace, &name));
    match namespace == own || options.client_authorities.as_ref().is_none_or(is_listed) {
        true => Ok((namespace, name)),
        false => Err(values::invalid(
            text,
            "a Secret in the namespace of the Ingress, or one in the value ingress.clientAuthorities of the chart",
        )),
    }
}

fn snippet(annotations: &mut Annotations<'_>, name: &str, within: Block) -> Option<Snippet> {
    let snippet = annotations.value(name, |text| Snippet::parse(text, within))?;
    for cause in &snippet.losses {
        annotations.lose(name, cause);
    }
    Some(snippet)
}

fn redirect(annotations: &mut Annotations<'_>, name: &str, default_status: u32) -> Option<Reply> {
    let status = annotations.value(&format!("{name}-code"), values::redirect_status);
    annotations.value(name, |target| {
        Reply::redirect(status.unwrap_or(default_status), target)
    })
}

fn app_root(path: &str) -> Parsed<Reply> {
    // A browser reads what follows `//` or `/\` as a host.
    let is_local = path
        .strip_prefix('/')
        .is_some_and(|rest| !rest.starts_with(['/', '\\']));
    Reply::redirect(
        302,
        &values::checked(path, is_local, "a path that begins with one /")?,
    )
}

fn upstream_host(text: &str) -> Parsed<Option<String>> {
    (!values::is_own_host(text))
        .then(|| values::object_name(text))
        .transpose()
}

fn aliases(text: &str) -> Parsed<Vec<String>> {
    let names = values::list(&text.replace(' ', ","), values::hostname)?;
    values::checked(text, names.len() <= ALIASES_MAX, "at most 15 names")?;
    Ok(names)
}
