//! The meaning of the annotations of one Ingress. Parts of manifests are JSON, in which null stands for an absent field.

mod authorizer;
mod canary;
mod certificates;
mod edits;
mod security;
mod traffic;

use api::template::Variable;
use api_snapshot::Level;
use serde_json::Value;

pub(crate) use self::authorizer::Authorizer;
pub(crate) use self::canary::Canary;
pub(crate) use self::certificates::ClientValidation;
pub(crate) use self::security::Security;
use crate::Options;
use crate::annotations::Annotations;
use crate::catalogue::Scope;
use crate::config::Config;
use crate::finding::{Findings, Verdict};
use crate::ingress::{Ingress, Path};
use crate::reply::Reply;
use crate::services::{Backend, Services};
use crate::snippet::{Block, Cases, Content, Snippet, Variables};
use crate::stores::{Stores, config_map_key};
use crate::values::{self, Parsed, boolean, one_of};

/// With its host, a route can have 16 names.
const ALIASES_MAX: usize = 15;

/// What the settings of an Ingress depend on, beside its annotations.
#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'s> {
    pub(crate) config: &'s Config,
    pub(crate) options: &'s Options,
    pub(crate) services: &'s Services<'s>,
    pub(crate) stores: &'s dyn Stores,
}

/// An Ingress with its settings.
pub(crate) struct Annotated<'a> {
    pub(crate) ingress: Ingress<'a>,
    pub(crate) paths: PathSettings,
    pub(crate) host: HostSettings,
    pub(crate) canary: Option<Canary>,
    /// What answers 500, because a restriction is lost.
    pub(crate) refused: Scope,
    pub(crate) refusal_status: u32,
    /// The hosts whose listed Secret cannot serve them, if there is a default certificate.
    pub(crate) hosts_without_certificate: Vec<String>,
}

/// Settings for the paths of the Ingress.
pub(crate) struct PathSettings {
    pub(crate) ssl_redirect: bool,
    pub(crate) force_ssl_redirect: bool,
    /// It replaces the backends.
    pub(crate) reply: Option<Reply>,
    /// The status and the target of a `reply` that depends on the expression of each path.
    pub(crate) redirect_with_groups: Option<(u32, String)>,
    pub(crate) rewrite_target: Option<String>,
    pub(crate) forwarded_prefix: Option<String>,
    pub(crate) upstream_host: Option<String>,
    pub(crate) snippet: Snippet,
    pub(crate) is_grpc: bool,
    /// `default-backend`. It replaces a Service that does not exist.
    pub(crate) default_backend: Option<Backend>,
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
    pub(crate) has_client_authority: bool,
    pub(crate) client_validation: Option<ClientValidation>,
    pub(crate) forwards_certificate: bool,
}

impl<'a> Annotated<'a> {
    pub(crate) fn read(
        ingress: Ingress<'a>,
        around: Surroundings<'_>,
        findings: &mut Findings,
    ) -> Self {
        let Surroundings {
            config,
            options,
            stores,
            ..
        } = around;
        let lacks_certificate = |host: &&String| {
            let secret = ingress
                .listed_secret(host)
                .filter(|_| options.default_certificate.is_some() && !host.is_empty());
            secret.is_some_and(|name| {
                stores.lacks_certificate(
                    &api::Kind::Secret.object(&ingress.key.namespace, name),
                    host,
                )
            })
        };
        let hosts_without_certificate = ingress
            .hosts
            .keys()
            .filter(lacks_certificate)
            .cloned()
            .collect();
        let mut annotations = Annotations::new(&ingress, config, options, findings);
        let host = HostSettings::read(&mut annotations, config, options);
        let variables = &host.snippet.as_ref().unwrap_or(&config.server).variables;
        Self {
            paths: PathSettings::read(&mut annotations, variables, around),
            host,
            canary: Canary::read(&mut annotations),
            refused: annotations.refused,
            refusal_status: annotations.refusal_status,
            hosts_without_certificate,
            ingress,
        }
    }

    /// Whether it can deny requests that another Ingress of its host would serve.
    pub(crate) fn restricts(&self) -> bool {
        let Self { host, paths, .. } = self;
        self.refused != Scope::Nothing
            || paths.security.restricts()
            || paths.reply.is_some()
            || !paths.snippet.answers.is_empty()
            || host.client_validation.is_some()
            || host.snippet.is_some()
    }

    pub(crate) fn namespace(&self) -> &str {
        &self.ingress.key.namespace
    }
}

impl PathSettings {
    fn read(
        annotations: &mut Annotations<'_>,
        variables: &Variables,
        around: Surroundings<'_>,
    ) -> Self {
        let Surroundings {
            config,
            options,
            services,
            stores,
        } = around;
        let snippet = snippet(
            annotations,
            "configuration-snippet",
            Block::PathLocation,
            variables,
        );
        let mut snippet = snippet.unwrap_or_else(|| Snippet::new(variables));
        let is_rewritten = !snippet.rewrites.is_empty() || annotations.has("rewrite-target");
        if is_rewritten
            && [Variable::Path, Variable::Query, Variable::Search]
                .iter()
                .any(|one| snippet.has_header_with(one))
        {
            let message = "in headers, $uri and $args have their values from before the rewrite";
            annotations.report("configuration-snippet", Verdict::Changed, message);
        }
        let protocol = backend_protocol(annotations);
        let temporal = redirect(annotations, "temporal-redirect", 302, &mut snippet);
        let permanent = redirect(annotations, "permanent-redirect", 301, &mut snippet);
        let session_persistence = traffic::session_persistence(annotations).unwrap_or_default();
        edits::of_backends(annotations, &mut snippet);
        edits::of_session(annotations, &session_persistence, &mut snippet);
        edits::custom_headers(annotations, around, &mut snippet);
        let security = Security::read(annotations, &snippet, around);
        if options.mimics_nginx()
            && security
                .password_secret
                .as_ref()
                .is_some_and(|secret| stores.lacks_secret(secret))
        {
            snippet.answer(503, &Cases::always(Content::Body(None)), false);
        }
        let namespace = annotations.namespace();
        let default_backend = annotations.value("default-backend", |name| {
            services.first_port(namespace, name)
        });
        Self {
            ssl_redirect: annotations.value("ssl-redirect", boolean).unwrap_or(true),
            force_ssl_redirect: annotations.is_true("force-ssl-redirect"),
            reply: snippet
                .reply
                .clone()
                .filter(|reply| *reply != Reply::ByAction || options.level >= Level::ACTIONS),
            redirect_with_groups: temporal.or(permanent),
            rewrite_target: annotations.value("rewrite-target", |text| Ok(text.to_owned())),
            forwarded_prefix: annotations.value("x-forwarded-prefix", values::literal),
            upstream_host: upstream_host(annotations, &mut snippet),
            is_grpc: matches!(protocol, Some("GRPC" | "GRPCS")),
            security,
            traffic_policy: traffic::traffic_policy(annotations, config, default_backend.as_ref()),
            default_backend,
            backend_policy: traffic::backend_policy(
                annotations,
                matches!(protocol, Some("HTTPS" | "GRPCS")),
                snippet.server_name.as_deref(),
            ),
            snippet,
            session_persistence,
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
    fn read(annotations: &mut Annotations<'_>, config: &Config, options: &Options) -> Self {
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
            snippet: snippet(
                annotations,
                "server-snippet",
                Block::Server,
                &config.server.variables,
            ),
            has_client_authority: annotations.has("auth-tls-secret"),
            client_validation: ClientValidation::read(annotations, options),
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

fn snippet(
    annotations: &mut Annotations<'_>,
    name: &str,
    within: Block,
    variables: &Variables,
) -> Option<Snippet> {
    let snippet = annotations.value(name, |text| Snippet::parse(text, within, variables))?;
    for cause in &snippet.losses {
        annotations.lose(name, cause);
    }
    if let Some(message) = snippet.omitted() {
        annotations.report(name, Verdict::Omitted, &message);
    }
    for upstream in snippet.upstreams() {
        let mut message = "a location with proxy_pass has the default timeouts, and no limit for bodies. As in nginx, the other annotations do not restrict it".to_owned();
        if upstream.namespace != annotations.namespace() {
            message += &format!(
                ". It needs a ReferenceGrant for HTTPRoutes in the namespace {}",
                upstream.namespace
            );
        }
        annotations.report(name, Verdict::Changed, &message);
    }
    if snippet.needs_actions() {
        annotations.require_actions(name);
    }
    Some(snippet)
}

/// ingress-nginx writes a `return` after the snippet. Returns [`PathSettings::redirect_with_groups`].
fn redirect(
    annotations: &mut Annotations<'_>,
    name: &str,
    default_status: u32,
    snippet: &mut Snippet,
) -> Option<(u32, String)> {
    let status = annotations.value(&format!("{name}-code"), values::redirect_status);
    // ingress-nginx accepts 308 only for a permanent redirect.
    let status = status.filter(|status| *status != 308 || default_status == 301);
    let status = status.unwrap_or(default_status);
    let is_absolute =
        annotations.options.mimics_nginx() && !annotations.is_true("relative-redirects");
    let parse = |target: &str| match Reply::redirect(status, target) {
        Ok(_) if is_absolute && target.starts_with('/') => {
            Ok((format!("${{scheme}}://${{http_host}}{target}"), true))
        }
        Ok(_) => Ok((target.to_owned(), false)),
        Err(_) if target.contains('$') => Ok((target.to_owned(), true)),
        Err(error) => Err(error),
    };
    let (target, needs_action) = annotations.value(name, parse)?;
    if needs_action && !annotations.require_actions(name) {
        return None;
    }
    let error = snippet
        .add_return(&[&status.to_string(), &target], None)
        .err()?;
    // nginx has the groups of the last expression that it has tried, also in the snippet.
    let has_groups_of_path = annotations.is_true("use-regex")
        && snippet.reply.is_none()
        && snippet.branches.is_empty()
        && snippet.answers.is_empty()
        && snippet.rewrites.is_empty();
    let mut trial = snippet.continued();
    if has_groups_of_path && trial.add_return_with_groups(status, &target, "^/").is_ok() {
        snippet.reply = Some(Reply::ByAction);
        return Some((status, target));
    }
    annotations.lose(name, &error);
    None
}

/// The data of the ConfigMap that an annotation names.
fn header_map(
    annotations: &mut Annotations<'_>,
    name: &str,
    stores: &dyn Stores,
) -> Vec<(String, String)> {
    let namespace = annotations.namespace();
    let data = annotations.value(name, |text| {
        let key = config_map_key(text, namespace)?;
        stores
            .config_map(&key)
            .ok_or_else(|| format!("{key} does not exist; add it"))
    });
    data.into_iter().flatten().collect()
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

/// The hostname for a URLRewrite. Another value goes into the snippet.
fn upstream_host(annotations: &mut Annotations<'_>, snippet: &mut Snippet) -> Option<String> {
    const NAME: &str = "upstream-vhost";
    let text = annotations
        .value(NAME, |text| Ok(text.to_owned()))
        .filter(|text| !values::is_own_host(text))?;
    let hostname = values::object_name(&text).ok();
    if hostname.is_none() {
        snippet.host = annotations.value_with_actions(NAME, |text| {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._:$[]{}".contains(&byte);
            snippet.variables.expand_to_one(&values::checked(
                text,
                text.bytes().all(is_plain),
                "a host, which can have a port",
            )?)
        });
    }
    hostname
}

fn aliases(text: &str) -> Parsed<Vec<String>> {
    let names = values::list(&text.replace(' ', ","), values::hostname)?;
    values::checked(text, names.len() <= ALIASES_MAX, "at most 15 names")?;
    Ok(names)
}
