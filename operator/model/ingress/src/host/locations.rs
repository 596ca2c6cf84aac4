//! The locations that ingress-nginx writes for a host.

use std::collections::BTreeMap;

use serde_json::json;

use super::Host;
use crate::annotations::lose;
use crate::catalogue::Scope;
use crate::config::Config;
use crate::finding::{Findings, Verdict};
use crate::ingress::{Path, PathType};
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::rewrite::Rewrite;
use crate::services::Backend;
use crate::settings::Annotated;
use crate::snippet::{Block, Snippet, Upstream};
use crate::values::Parsed;

pub(crate) struct Location<'a> {
    pub(crate) source: &'a Annotated<'a>,
    /// `None` if an annotation or nginx itself adds the location.
    pub(crate) path: Option<&'a Path>,
    pub(crate) pattern: Pattern,
    pub(crate) target: Target<'a>,
    /// The block of a snippet that defines it.
    pub(crate) block: Option<&'a Snippet>,
    /// `rewrite-target` if it needs an action, or a redirect with the groups of the path.
    pub(crate) rewrite_snippet: Option<Box<Snippet>>,
    /// Whether a GRPCRoute serves it, if it forwards.
    pub(crate) has_grpc_route: bool,
}

pub(crate) enum Target<'a> {
    Forward(Forward<'a>),
    /// A location of a `server-snippet`. The annotations for paths do not apply to it.
    Upstream(&'a Upstream),
    Reply(Reply),
    /// A restriction is lost, so the location answers with this status.
    Refusal(u32),
}

pub(crate) struct Forward<'a> {
    pub(crate) backend: &'a Backend,
    pub(crate) rewrite: Option<Rewrite>,
    pub(crate) canary: Option<(&'a Annotated<'a>, &'a Backend)>,
}

impl<'a> Location<'a> {
    pub(crate) fn refusing_all(source: &'a Annotated<'a>) -> Self {
        Self {
            source,
            path: None,
            pattern: Pattern::root(),
            target: Target::Refusal(500),
            block: None,
            rewrite_snippet: None,
            has_grpc_route: false,
        }
    }

    fn replying(source: &'a Annotated<'a>, pattern: Pattern, reply: Reply) -> Self {
        Self {
            source,
            path: None,
            pattern,
            target: Target::Reply(reply),
            block: None,
            rewrite_snippet: None,
            has_grpc_route: false,
        }
    }

    fn of_block(
        source: &'a Annotated<'a>,
        (pattern, block): &'a (Pattern, Snippet),
    ) -> Option<Self> {
        let reply = block.reply.clone().map(Target::Reply);
        Some(Self {
            block: Some(block),
            pattern: pattern.clone(),
            target: reply.or(block.upstream.as_ref().map(Target::Upstream))?,
            ..Self::refusing_all(source)
        })
    }

    /// The snippets of its block, in their order.
    pub(crate) fn snippets<'s>(&'s self, config: &'s Config) -> Vec<&'s Snippet> {
        match self.path {
            Some(_) => [&self.source.paths.snippet, &config.location]
                .into_iter()
                .chain(self.rewrite_snippet.as_deref())
                .collect(),
            None => Vec::from_iter(self.block),
        }
    }

    /// Whether its path redirects HTTP to HTTPS.
    pub(crate) fn requires_https(&self, host: &Host<'_>, config: &Config) -> bool {
        let settings = &self.source.paths;
        let is_exempt = |path: &Path| {
            let mut starts = config.without_redirect.iter();
            starts.any(|start| path.text.starts_with(start))
        };
        (settings.force_ssl_redirect || settings.ssl_redirect && host.wants_tls)
            && self.path.is_some_and(|path| !is_exempt(path))
    }

    pub(crate) fn is_challenge(&self) -> bool {
        self.path
            .is_some_and(|path| path.text.starts_with(crate::config::ACME))
    }

    pub(crate) fn forward(&self) -> Option<&Forward<'a>> {
        match &self.target {
            Target::Forward(forward) => Some(forward),
            _ => None,
        }
    }
}

/// Source: ingress-nginx 1.15, `getBackendServers`, `updateServerLocations` and `buildLocation`.
pub(super) fn of_host<'a>(
    host: &Host<'a>,
    config: &'a Config,
    findings: &mut Findings,
) -> Vec<Location<'a>> {
    let snippets = [(host.owner(), &config.server)]
        .into_iter()
        .chain(host.snippet);
    if let Some((source, snippet)) = host.snippet
        && let Some(reply) = &snippet.reply
    {
        return vec![Location::replying(source, Pattern::root(), reply.clone())];
    }
    let mut locations = Vec::new();
    let app_root = super::oldest_setting(
        &host.ingresses,
        "app-root",
        |one| one.host.app_root.clone(),
        findings,
    );
    locations.extend(
        app_root
            .map(|(source, reply)| Location::replying(source, Pattern::Exact("/".into()), reply)),
    );
    locations.extend(snippets.flat_map(|(source, snippet)| {
        snippet
            .locations
            .iter()
            .filter_map(move |block| Location::of_block(source, block))
    }));
    let paths = paths_of(host);
    let is_regex_host = paths.iter().any(|(source, path)| {
        source.host.uses_regex || source.paths.rewrite_target(path).is_some()
    });
    locations.extend(
        paths
            .into_iter()
            .filter_map(|(source, path)| of_path(host, (source, path), is_regex_host, findings)),
    );
    remove_duplicates(&mut locations, findings);
    locations.extend(implicit_root(host, config, &locations));
    locations.extend(slash_redirects(&locations));
    locations
}

/// The solver of cert-manager still answers, so that the certificate does not expire while the owner corrects the host.
pub(super) fn of_refused_host<'a>(host: &Host<'a>) -> Vec<Location<'a>> {
    let is_token = |text: &str| {
        !text.is_empty()
            && text
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let mut locations = Vec::from_iter(paths_of(host).into_iter().filter_map(|(source, path)| {
        let token = path
            .text
            .strip_prefix(crate::config::ACME)?
            .strip_prefix('/')?;
        let location = of_path(host, (source, path), false, &mut Findings::new())
            .filter(|_| is_token(token) && !source.restricts())?;
        Some(Location {
            pattern: Pattern::Exact(path.text.clone()),
            ..location
        })
    }));
    remove_duplicates(&mut locations, &mut Findings::new());
    locations.push(Location::refusing_all(host.owner()));
    locations
}

/// A default backend serves the root, unless a path does. For a named host, only that of the oldest Ingress counts.
fn paths_of<'a>(host: &Host<'a>) -> Vec<(&'a Annotated<'a>, &'a Path)> {
    let of_ingress = |source: &'a Annotated<'a>| {
        source.ingress.hosts[host.name]
            .iter()
            .map(move |path| (source, path))
    };
    let mut paths = Vec::from_iter(host.ingresses.iter().copied().flat_map(of_ingress));
    if !paths
        .iter()
        .any(|(_, path)| path.text == "/" && path.type_ != PathType::Exact)
    {
        let may_default = if host.name.is_empty() {
            &host.ingresses[..]
        } else {
            &host.ingresses[..1]
        };
        paths.extend(
            may_default
                .iter()
                .find_map(|source| Some((*source, source.ingress.default_backend.as_ref()?))),
        );
    }
    paths
}

/// ingress-nginx applies the redirect of the oldest Ingress to the paths that no Ingress has.
fn implicit_root<'a>(
    host: &Host<'a>,
    config: &'a Config,
    locations: &[Location<'a>],
) -> Option<Location<'a>> {
    let oldest = host.owner();
    // The conditions of the server apply to these paths too.
    let has_answers = host
        .server_snippets(config)
        .any(|snippet| !snippet.answers.is_empty());
    let not_found = (has_answers && host.can_have_actions()).then(|| Reply::text(404, None));
    let is_free = locations.iter().all(|one| one.pattern != Pattern::root());
    let reply = oldest
        .paths
        .reply
        .clone()
        .filter(|reply| *reply != Reply::ByAction)
        .or_else(|| crate::rewrite::redirect("/", oldest.paths.rewrite_target.as_deref()?))
        .or(not_found)
        .filter(|_| is_free && oldest.refused == Scope::Nothing)?;
    Some(Location::replying(oldest, Pattern::root(), reply))
}

/// `None` if no request can match the path.
fn of_path<'a>(
    host: &Host<'a>,
    (source, path): (&'a Annotated<'a>, &'a Path),
    is_regex_host: bool,
    findings: &mut Findings,
) -> Option<Location<'a>> {
    let regex = format!("^{}", path.text);
    let pattern = match path.type_ {
        _ if is_regex_host && path.text == "/" => Ok(Pattern::root()),
        _ if is_regex_host => Pattern::regex(&regex, true),
        PathType::Exact => Pattern::exact(&path.text),
        PathType::Prefix => Pattern::segments(&path.text),
        PathType::ImplementationSpecific => Pattern::start(&path.text),
    };
    let mut report = |verdict, message: &str| {
        findings.insert(source.ingress.finding(&path.field, verdict, message))
    };
    if !is_regex_host && path.text.contains(['*', '(']) {
        report(
            Verdict::Ignored,
            "as in ingress-nginx, * and ( match only themselves; for an expression, set use-regex",
        );
    }
    if source
        .paths
        .rewrite_target(path)
        .is_some_and(|target| target.contains('$'))
        && !path.text.contains('(')
    {
        report(
            Verdict::Ignored,
            "the path has no group, so the variables of rewrite-target are empty, as in ingress-nginx",
        );
    }
    let mut rewrite = None;
    let is_missing = |backend: &Backend| host.options.has_all_services && !backend.is_known;
    let (pattern, target) = match (pattern, &path.backend) {
        (Err(error), _) if is_regex_host => {
            let covering = Pattern::covering(&regex);
            report(
                Verdict::Refused,
                &format!(
                    "{error}. Paths that begin with {:?} answer 500",
                    covering.literal()
                ),
            );
            (covering, Target::Refusal(500))
        }
        (Err(error), _) => {
            report(Verdict::Omitted, &error);
            return None;
        }
        (Ok(pattern), _) if source.refused != Scope::Nothing => {
            (pattern, Target::Refusal(source.refusal_status))
        }
        (Ok(pattern), backend) => match (&source.paths.reply, backend) {
            (Some(reply), _) => match redirect_with_groups(source, &regex) {
                Ok(snippet) => {
                    rewrite = snippet;
                    (pattern, Target::Reply(reply.clone()))
                }
                Err(error) => {
                    report(Verdict::Refused, &format!("{error}. The path answers 500"));
                    (pattern, Target::Refusal(500))
                }
            },
            (None, Ok(backend))
                if host.options.mimics_nginx()
                    && is_missing(backend)
                    && source.paths.default_backend.is_none() =>
            {
                let message = format!(
                    "there is no Service {} with the port {}; add it. The path answers 503",
                    backend.service, backend.port
                );
                report(Verdict::Omitted, &message);
                (pattern, Target::Reply(Reply::NoBackend(503)))
            }
            (None, Err(error)) if host.options.mimics_nginx() && path.has_resource => {
                report(Verdict::Omitted, &format!("{error}. The path answers 404"));
                (pattern, Target::Reply(Reply::NoBackend(404)))
            }
            (None, Ok(backend)) => {
                let backend = source
                    .paths
                    .default_backend
                    .as_ref()
                    .filter(|_| is_missing(backend))
                    .unwrap_or(backend);
                let target;
                (target, rewrite) = forward(host, (source, path), backend, findings);
                (pattern, target)
            }
            (None, Err(error)) => {
                report(Verdict::Refused, &format!("{error}. The path answers 500"));
                (pattern, Target::Refusal(500))
            }
        },
    };
    Some(Location {
        source,
        path: Some(path),
        pattern,
        target,
        block: None,
        rewrite_snippet: rewrite,
        has_grpc_route: false,
    })
}

/// [`Location::rewrite_snippet`] for a path that has a reply.
fn redirect_with_groups(source: &Annotated<'_>, regex: &str) -> Parsed<Option<Box<Snippet>>> {
    let Some((status, target)) = &source.paths.redirect_with_groups else {
        return Ok(None);
    };
    let mut snippet = Box::new(source.paths.snippet.continued());
    snippet.add_return_with_groups(*status, target, regex)?;
    Ok(Some(snippet))
}

/// Also returns [`Location::rewrite_snippet`].
fn forward<'a>(
    host: &Host<'_>,
    (source, path): (&Annotated<'_>, &Path),
    backend: &'a Backend,
    findings: &mut Findings,
) -> (Target<'a>, Option<Box<Snippet>>) {
    let forward = |rewrite| {
        Target::Forward(Forward {
            backend,
            rewrite,
            canary: None,
        })
    };
    let (Some(target), before) = (source.paths.rewrite_target(path), &source.paths.snippet) else {
        return (forward(None), None);
    };
    // After a `break` of the snippet, nginx skips the annotation.
    let simple = Some(target).filter(|_| before.rewrites.is_empty());
    if let Some(reply) = simple.and_then(|target| crate::rewrite::redirect(&path.text, target)) {
        return (Target::Reply(reply), None);
    }
    let error = match Rewrite::new(&path.text, target) {
        Ok(rewrite) if simple.is_some() => return (forward(Some(rewrite)), None),
        Err(error) if !host.can_have_actions() => error,
        _ => {
            let mut snippet = Box::new(before.continued());
            match snippet.add_rewrite(
                [&format!("(?i)^{}", path.text), target],
                &["break"],
                Block::PathLocation,
                None,
            ) {
                Ok(()) if simple.is_some() && snippet.rewrites.is_empty() => {
                    return (Target::Reply(Reply::ByAction), Some(snippet));
                }
                Ok(()) => return (forward(None), Some(snippet)),
                Err(error) => error,
            }
        }
    };
    match lose(&source.ingress, "rewrite-target", &error, findings) {
        Scope::Nothing => (forward(None), None),
        _ => (Target::Refusal(500), None),
    }
}

/// Of equal patterns, the first one stays. A refusal for an invalid expression stands for other paths, so it is no duplicate.
fn remove_duplicates(locations: &mut Vec<Location<'_>>, findings: &mut Findings) {
    let mut owners = BTreeMap::new();
    locations.retain(|location| {
        let Location {
            source,
            path,
            pattern,
            ..
        } = location;
        let regex = path
            .filter(|_| matches!(pattern, Pattern::Expression { .. }))
            .map(|path| &path.text);
        let key = (pattern.clone(), regex);
        let Some(owner) = owners.get(&key) else {
            owners.insert(key, &source.ingress.key);
            return true;
        };
        let field = path.map_or("server-snippet", |path| &path.field);
        let message = format!("{owner} already serves this path; remove one of them");
        findings.insert(source.ingress.finding(field, Verdict::Omitted, &message));
        false
    });
}

/// nginx redirects `/a` to the location `/a/`, unless `/a` has its own location.
fn slash_redirects<'a>(locations: &[Location<'a>]) -> Vec<Location<'a>> {
    let mut redirects = BTreeMap::new();
    for location in locations.iter().filter(|location| location.path.is_some()) {
        if let Pattern::Start(path) | Pattern::Exact(path) = &location.pattern
            && let Some(bare) = path.strip_suffix('/').filter(|bare| !bare.is_empty())
            && !locations
                .iter()
                .any(|other| other.pattern.literal() == bare)
        {
            let redirect = json!({"statusCode": 301, "path": {"type": "ReplaceFullPath", "replaceFullPath": path}});
            redirects.insert(
                bare,
                Location::replying(
                    location.source,
                    Pattern::Exact(bare.into()),
                    Reply::Redirect(redirect),
                ),
            );
        }
    }
    redirects.into_values().collect()
}
