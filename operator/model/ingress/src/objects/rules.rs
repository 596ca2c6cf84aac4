//! The rules for a location, and their RouteFilters.

use std::collections::BTreeMap;

use api::Kind;
use serde_json::{Value, json};

use super::output::Output;
use crate::config::Config;
use crate::headers::HeaderChanges;
use crate::host::{Forward, Host, Location, Target};
use crate::names::Naming;
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::settings::Annotated;
use crate::snippet::Snippet;

/// ingress-nginx sets these headers, so backends trust them.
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
    /// The names of the RouteFilters so far, by their specs.
    route_filters: BTreeMap<String, String>,
}

/// Whether a GRPCRoute serves a location. It takes all calls, so the restrictions of another location would not apply to them.
pub(super) fn has_grpc_route(host: &Host<'_>, location: &Location<'_>) -> bool {
    let Some(only) = host.only_location().filter(|_| !location.is_challenge()) else {
        return false;
    };
    let settings = &only.source.paths;
    let is_unchanged = only
        .forward()
        .is_some_and(|forward| forward.rewrite.is_none())
        && settings.upstream_host.is_none();
    settings.is_grpc && only.pattern == Pattern::root() && is_unchanged
}

pub(super) fn redirect_filter(redirect: &Value) -> Value {
    json!({"type": "RequestRedirect", "requestRedirect": redirect})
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
        }
    }

    pub(super) fn of_location(
        &mut self,
        location: &Location<'_>,
        path_match: &Value,
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let response_filter = self.response_filter(location);
        let mut rules = match &location.target {
            Target::Refusal => vec![self.refusal(path_match, output)],
            Target::Reply(reply) => {
                vec![
                    json!({"matches": [{"path": path_match}], "filters": [response_filter, self.reply_filter(reply, output)]}),
                ]
            }
            Target::Forward(forward) => {
                let path_match = Some(path_match).filter(|_| !has_grpc_route(self.host, location));
                self.forwarding(forward, path_match, response_filter, output)
            }
        };
        if let (Some(path), Naming::Derived { .. }) = (location.path, output.naming) {
            for (number, rule) in rules.iter_mut().enumerate() {
                rule["name"] = json!(api::ingress::rule_name(&path.field, number));
            }
        }
        rules
    }

    pub(super) fn refusal(&mut self, path_match: &Value, output: &mut Output<'_>) -> Value {
        json!({"matches": [{"path": path_match}], "filters": [self.reply_filter(&Reply::refusal(), output)]})
    }

    /// The rules of a GRPCRoute have no `path_match`.
    fn forwarding(
        &mut self,
        forward: &Forward<'_>,
        path_match: Option<&Value>,
        response_filter: Option<Value>,
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let settings = &self.source.paths;
        let filters = [
            self.request_filter(forward),
            response_filter,
            settings
                .upstream_host
                .as_ref()
                .map(|host| json!({"type": "URLRewrite", "urlRewrite": {"hostname": host}})),
            forward.rewrite.as_ref().map(|rewrite| {
                self.route_filter("rewrite", json!({"pathRewrite": rewrite}), output)
            }),
        ];
        let kind = path_match.map_or(Kind::GrpcRoute, |_| Kind::HttpRoute);
        let rule = |header: Option<&Value>, backend_refs: &[&Value]| {
            json!({
                "matches": [{"path": path_match, "headers": [header]}],
                "filters": filters,
                "backendRefs": backend_refs,
                "sessionPersistence": settings.session_persistence,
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
            return vec![rule(None, &[&main_ref])];
        };
        let mut canary_ref = backend.reference();
        let service = Kind::Service.object(owner.namespace(), &backend.service);
        canary_ref["namespace"] = json!(output.refer(&self.source.ingress.key, kind, service));
        let conditions = canary.conditions.iter();
        let mut rules = Vec::from_iter(conditions.map(|(header, is_canary)| {
            rule(
                Some(header),
                &[if *is_canary { &canary_ref } else { &main_ref }],
            )
        }));
        main_ref["weight"] = json!(canary.main_weight);
        canary_ref["weight"] = json!(canary.weight);
        rules.push(rule(None, &[&main_ref, &canary_ref]));
        rules
    }

    fn request_filter(&self, forward: &Forward<'_>) -> Option<Value> {
        let settings = &self.source.paths;
        let mut changes = settings.snippet.input.clone();
        if settings.security.basic_auth.is_some() {
            changes.remove("authorization");
        }
        if self.host.client_authority.is_some() {
            CERTIFICATE_HEADERS
                .iter()
                .for_each(|name| changes.remove(name));
        }
        if let (Some(prefix), Some(_)) = (&settings.forwarded_prefix, &forward.rewrite) {
            changes.set("x-forwarded-prefix", prefix);
        }
        changes.extend(&settings.snippet.request);
        Some(json!({"type": "RequestHeaderModifier", "requestHeaderModifier": changes.modifier()?}))
    }

    fn response_filter(&self, location: &Location<'_>) -> Option<Value> {
        const HSTS: &str = "strict-transport-security";
        let mut changes = HeaderChanges::default();
        self.config
            .hidden_headers
            .iter()
            .for_each(|name| changes.remove(name));
        let none = Snippet::default();
        let own = location.path.map_or(&none, |_| &self.source.paths.snippet);
        changes
            .extend(&own.response_headers(self.host.snippet.map_or(&none, |(_, snippet)| snippet)));
        if let Some(value) = self
            .config
            .hsts
            .as_ref()
            .filter(|_| self.host.certificate.is_some() && !changes.contains(HSTS))
        {
            changes.set(HSTS, value);
        }
        Some(
            json!({"type": "ResponseHeaderModifier", "responseHeaderModifier": changes.modifier()?}),
        )
    }

    fn reply_filter(&mut self, reply: &Reply, output: &mut Output<'_>) -> Value {
        match reply {
            Reply::Redirect(redirect) => redirect_filter(redirect),
            Reply::Direct(response) => self.route_filter(
                &response["statusCode"].to_string(),
                json!({"directResponse": response}),
                output,
            ),
        }
    }

    /// A filter that refers to a RouteFilter with this spec.
    fn route_filter(&mut self, suffix: &str, spec: Value, output: &mut Output<'_>) -> Value {
        let kind = Kind::RouteFilter;
        let known = self.route_filters.entry(spec.to_string());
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
