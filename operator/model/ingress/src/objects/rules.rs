//! The rules for a location, and their RouteFilters.

use std::collections::BTreeMap;

use api::Kind;
use operator_objects::spec::RouteFilter;
use serde_json::{Value, json};

use super::actions::{Actions, Place};
use super::blocks::Blocks;
use super::output::Output;
use crate::config::Config;
use crate::host::{Forward, Host, Location, Target};
use crate::names::Naming;
use crate::reply::Reply;
use crate::settings::Annotated;
use crate::snippet::{HeaderLine, Source};
use crate::values::Parsed;

/// ingress-nginx sets these headers, so backends trust them. From level 4 on, the ClientPolicy replaces them.
const CERTIFICATE_HEADERS: [&str; 4] = [
    "ssl-client-cert",
    "ssl-client-verify",
    "ssl-client-subject-dn",
    "ssl-client-issuer-dn",
];

/// Writes the rules of one Ingress for one host.
pub(super) struct Rules<'a> {
    host: &'a Host<'a>,
    config: &'a Config,
    source: &'a Annotated<'a>,
    /// The start of the names of RouteFilters.
    name: String,
    /// The names of the RouteFilters so far, by their suffixes and specs.
    route_filters: BTreeMap<String, String>,
    /// Whether the next rules are only for port 80.
    pub(super) is_for_clear_text: bool,
}

/// What a rule does with the requests that no snippet answers.
#[derive(Clone, Copy)]
pub(super) enum Purpose<'l, 'a> {
    Forward(&'l Location<'a>),
    Reply(&'l Location<'a>),
    HttpsRedirect(&'l Location<'a>),
    /// `from-to-www-redirect`, which has a server of its own.
    HostRedirect,
}

pub(super) fn redirect_filter(redirect: &Value) -> Value {
    json!({"type": "RequestRedirect", "requestRedirect": redirect})
}

fn host_filter(host: &str) -> Value {
    json!({"type": "URLRewrite", "urlRewrite": {"hostname": host}})
}

impl<'a> Rules<'a> {
    pub(super) fn new(
        host: &'a Host<'a>,
        config: &'a Config,
        source: &'a Annotated<'a>,
        name: String,
    ) -> Self {
        Self {
            host,
            config,
            source,
            name,
            route_filters: BTreeMap::new(),
            is_for_clear_text: false,
        }
    }

    pub(super) fn of_location(
        &mut self,
        location: &Location<'a>,
        path_match: &Value,
        output: &mut Output<'_>,
    ) -> Parsed<Vec<Value>> {
        let mut rules = match &location.target {
            Target::Refusal(status) => vec![self.refusal(*status, path_match, output)],
            Target::Reply(reply) => {
                let filters = self.filters(Purpose::Reply(location), output)?;
                let filters = Vec::from_iter(
                    filters
                        .into_iter()
                        .chain([self.reply_filter(reply, output)]),
                );
                vec![json!({"matches": [{"path": path_match}], "filters": filters})]
            }
            Target::Upstream(upstream) => {
                let filters = self.filters(Purpose::Forward(location), output)?;
                let host = upstream.host.as_deref().map(host_filter);
                let filters = Vec::from_iter(filters.into_iter().chain([host]));
                let backend = upstream.reference(self.source.namespace());
                vec![
                    json!({"matches": [{"path": path_match}], "filters": filters, "backendRefs": [backend]}),
                ]
            }
            Target::Forward(forward) => {
                let filters = self.filters(Purpose::Forward(location), output)?;
                self.forwarding(
                    (location, forward),
                    Some(path_match).filter(|_| !location.has_grpc_route),
                    filters,
                    output,
                )
            }
        };
        if let (Some(path), Naming::Derived { .. }) = (location.path, output.naming) {
            for (number, rule) in rules.iter_mut().enumerate() {
                rule["name"] = json!(api::ingress::rule_name(&path.field, number));
            }
        }
        Ok(rules)
    }

    pub(super) fn refusal(
        &mut self,
        status: u32,
        path_match: &Value,
        output: &mut Output<'_>,
    ) -> Value {
        json!({"matches": [{"path": path_match}], "filters": [self.reply_filter(&Reply::refusal(status), output)]})
    }

    /// The rules of a GRPCRoute have no `path_match`.
    fn forwarding(
        &mut self,
        (location, forward): (&Location<'_>, &Forward<'_>),
        path_match: Option<&Value>,
        [actions, request, response]: [Option<Value>; 3],
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let settings = &self.source.paths;
        let filters = [
            actions,
            request,
            response,
            settings.upstream_host.as_deref().map(host_filter),
            forward.rewrite.as_ref().map(|rewrite| {
                self.route_filter("rewrite", json!({"pathRewrite": rewrite}), output)
            }),
        ];
        let kind = path_match.map_or(Kind::GrpcRoute, |_| Kind::HttpRoute);
        let mut session = settings.session_persistence.clone();
        if self.host.options.mimics_nginx()
            && !session.is_null()
            && session["cookie"]["path"].is_null()
        {
            // No browser would return a cookie whose path is an expression.
            let is_literal =
                !matches!(location.pattern, crate::pattern::Pattern::Expression { .. });
            session["cookie"]["path"] = json!(
                Some(location.pattern.literal()).filter(|path| is_literal && !path.contains(';'))
            );
        }
        // `migrate` writes a RouteFilter, because the standard CRDs lack the field. A derived route keeps the field, which also works below level 4.
        let mut session_filter = None;
        if !session.is_null() && !matches!(output.naming, Naming::Derived { .. }) {
            let field = session.take();
            let cookie = json!({"name": field["cookie"]["name"], "path": field["cookie"]["path"], "maxAge": field["absoluteTimeout"]});
            session_filter =
                Some(self.route_filter("session", json!({"sessionCookie": cookie}), output));
        }
        let rule = |header: Option<&Value>, backend_refs: &[&Value], has_sessions: bool| {
            let session_filter = session_filter.as_ref().filter(|_| has_sessions);
            json!({
                "matches": [{"path": path_match, "headers": [header]}],
                "filters": Vec::from_iter(filters.iter().flatten().chain(session_filter)),
                "backendRefs": backend_refs,
                "sessionPersistence": has_sessions.then_some(&session),
            })
        };
        let mut main_ref = forward.backend.reference();
        let Some((
            owner @ Annotated {
                canary: Some(canary),
                ..
            },
            backend,
        )) = forward.canary
        else {
            return vec![rule(None, &[&main_ref], true)];
        };
        let mut canary_ref = backend.reference();
        let service = Kind::Service.object(owner.namespace(), &backend.service);
        canary_ref["namespace"] = json!(output.refer(&self.source.ingress.key, kind, service));
        // The main Service takes over while the canary has no endpoints. As the first backendRef, it also names the sessions of all rules.
        let mut standby = main_ref.clone();
        standby["weight"] = json!(0);
        let to_canary = Vec::from_iter(
            self.host
                .can_fail_over()
                .then_some(&standby)
                .into_iter()
                .chain([&canary_ref]),
        );
        let to_main = [&main_ref];
        let conditions = canary.conditions.iter();
        let mut rules = Vec::from_iter(conditions.map(|(header, is_canary)| {
            let backends = if *is_canary { &to_canary[..] } else { &to_main };
            rule(Some(header), backends, !is_canary || canary.has_sessions)
        }));
        main_ref["weight"] = json!(canary.main_weight);
        canary_ref["weight"] = json!(canary.weight);
        // The main Service can be the canary of another host, and would then fail over to a backendRef with the weight 0.
        let both = [&main_ref, &canary_ref];
        rules.push(rule(
            None,
            if canary.weight == 0 {
                &both[..1]
            } else {
                &both
            },
            true,
        ));
        rules
    }

    /// The actions, and the filters for the constant headers of requests and of responses.
    pub(super) fn filters(
        &mut self,
        purpose: Purpose<'_, 'a>,
        output: &mut Output<'_>,
    ) -> Parsed<[Option<Value>; 3]> {
        const HSTS: &str = "strict-transport-security";
        let (config, host) = (self.config, self.host);
        let mut blocks = Blocks {
            http: &config.http,
            server: Vec::new(),
            server_rewrites: &[],
            location: Vec::new(),
            can_have_actions: host.can_have_actions(),
        };
        let mut place = Place::default();
        if let Purpose::Forward(location)
        | Purpose::Reply(location)
        | Purpose::HttpsRedirect(location) = purpose
        {
            blocks.server = host.server_snippets(config).collect();
            blocks.location = location.snippets(config);
            // A challenge needs no login, so it must not reach the target of a rewrite.
            if !location.is_challenge() {
                blocks.server_rewrites = host.server_rewrites;
            }
            place = self.place(location);
        }
        let mut actions = Actions::new(&place);
        let mut response =
            blocks.add_responses(&mut actions, !matches!(purpose, Purpose::Forward(_)))?;
        if config.trusts_scheme && host.can_have_actions() {
            match purpose {
                // A load balancer can also use TLS for a request that it has got in clear text.
                Purpose::Forward(location)
                    if !self.is_for_clear_text && location.requires_https(host, config) =>
                {
                    actions.redirect_by_scheme("http", "${host}", config.redirect_status);
                }
                Purpose::HostRedirect => {
                    actions.redirect_by_scheme("https", host.name, config.redirect_status);
                }
                _ => {}
            }
        }
        let request = match purpose {
            Purpose::Forward(location) => blocks
                .add_requests(&mut actions, &self.built_in_headers(location))
                .modifier(),
            _ => None,
        };
        if host.options.mimics_nginx() && config.trusts_scheme {
            match purpose {
                Purpose::HttpsRedirect(_) => {
                    actions.redirect_to_forwarded_host(config.redirect_status);
                }
                Purpose::Forward(Location { path: Some(_), .. })
                    if self.source.paths.upstream_host.is_none()
                        && self.source.paths.snippet.host.is_none() =>
                {
                    actions.set_forwarded_host();
                }
                _ => {}
            }
        }
        let can_have_tls = matches!(purpose, Purpose::Forward(_) | Purpose::Reply(_))
            && host.certificate.is_some()
            && !self.is_for_clear_text;
        if let Some(value) = config
            .hsts
            .as_ref()
            .filter(|_| can_have_tls && !blocks.changes(HSTS))
        {
            response.set(HSTS, value);
        }
        Ok([
            actions.finish().map(|spec| self.route_filter("actions", spec, output)),
            request.map(|changes| json!({"type": "RequestHeaderModifier", "requestHeaderModifier": changes})),
            response.modifier().map(|changes| json!({"type": "ResponseHeaderModifier", "responseHeaderModifier": changes})),
        ])
    }

    fn place(&self, location: &Location<'a>) -> Place<'a> {
        let (key, backend) = (
            &self.source.ingress.key,
            location.path.and_then(|path| path.backend.as_ref().ok()),
        );
        let path = location.path.map_or("", |path| &path.text);
        Place {
            namespace: &key.namespace,
            ingress: &key.name,
            service: backend.map_or("", |backend| &backend.service),
            port: backend
                .map(|backend| backend.port.to_string())
                .unwrap_or_default(),
            path,
            server_name: Some(self.host.name)
                .filter(|name| !name.is_empty() && !name.starts_with('*')),
            has_authorizer: location.path.is_some()
                && self.host.authorizers.contains_key(key)
                && !self.config.skips_authentication(path),
        }
    }

    /// The request headers that ingress-nginx changes because of annotations.
    fn built_in_headers(&self, location: &Location<'_>) -> Vec<HeaderLine> {
        let settings = &self.source.paths;
        let mut removed = Vec::from_iter(
            settings
                .security
                .basic_auth
                .as_ref()
                .and(location.path)
                .map(|_| "authorization"),
        );
        if self.host.has_certificate_headers() && !self.host.has_nginx_headers() {
            removed.extend(CERTIFICATE_HEADERS);
        }
        let authorizer = settings.security.authorizer.iter();
        removed.extend(
            authorizer
                .flat_map(|authorizer| &authorizer.borrowed_headers)
                .map(String::as_str),
        );
        let is_rewritten = location.rewrite_snippet.is_some()
            || location
                .forward()
                .is_some_and(|forward| forward.rewrite.is_some());
        let prefix = settings
            .forwarded_prefix
            .iter()
            .filter(|_| is_rewritten)
            .map(|prefix| ("x-forwarded-prefix", prefix.as_str()));
        // The headers that `errorPages` would send, for a `default-backend` in place of a missing Service.
        let (key, wanted) = (
            &self.source.ingress.key,
            location.path.and_then(|path| path.backend.as_ref().ok()),
        );
        let replaced = wanted.filter(|wanted| {
            location
                .forward()
                .is_some_and(|forward| forward.backend != *wanted)
        });
        let of_error = replaced.into_iter().flat_map(|missing| {
            [
                ("x-code", "503"),
                ("x-namespace", key.namespace.as_str()),
                ("x-ingress-name", key.name.as_str()),
                ("x-service-name", missing.service.as_str()),
            ]
        });
        let lines = removed
            .into_iter()
            .map(|name| (name, ""))
            .chain(prefix)
            .chain(of_error);
        lines
            .map(|(name, value)| HeaderLine::constant(Source::Proxy, name, value))
            .collect()
    }

    fn reply_filter(&mut self, reply: &Reply, output: &mut Output<'_>) -> Option<Value> {
        match reply {
            Reply::Redirect(redirect) => Some(redirect_filter(redirect)),
            Reply::Direct(response) => Some(self.route_filter(
                &response["statusCode"].to_string(),
                json!({"directResponse": response}),
                output,
            )),
            Reply::NoBackend(status) if matches!(output.naming, Naming::Derived { .. }) => {
                let suffix = format!("{status}{}", RouteFilter::NO_BACKEND_SUFFIX);
                let spec = json!({"directResponse": {"statusCode": status}});
                Some(self.route_filter(&suffix, spec, output))
            }
            Reply::NoBackend(status) => self.reply_filter(&Reply::text(*status, None), output),
            Reply::ByAction => None,
        }
    }

    /// A filter that refers to a RouteFilter with this spec.
    fn route_filter(&mut self, suffix: &str, spec: Value, output: &mut Output<'_>) -> Value {
        let kind = Kind::RouteFilter;
        let known = self.route_filters.entry(format!("{suffix} {spec}"));
        let name = known.or_insert_with(|| {
            output.add(
                &self.source.ingress.key,
                kind,
                &format!("{}-{suffix}", self.name),
                spec,
            )
        });
        json!({"type": "ExtensionRef", "extensionRef": {"group": kind.info().group, "kind": kind.name(), "name": name}})
    }
}
