//! The rules for a location, and their RouteFilters.

use std::collections::BTreeMap;

use api::Kind;
use serde_json::{Value, json};

use super::output::Output;
use crate::config::Config;
use crate::headers::HeaderChanges;
use crate::host::{Forward, Host, Location, Target};
use crate::names::Naming;
use crate::reply::Reply;
use crate::settings::Annotated;
use crate::snippet::{Condition, ResponseHeaders, Snippet};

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
    /// The names of the RouteFilters so far, by their specs.
    route_filters: BTreeMap<String, String>,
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
        location: &Location<'a>,
        path_match: &Value,
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let allows_underscores = self.config.request_headers["allowUnderscores"] == true;
        // They stay in one route with the rules of a canary, so that their order decides.
        let of_header = |condition: &Condition| match condition {
            Condition::Header { name, expression } => {
                // In nginx, both spellings are one variable.
                let other = Some(name.replace('-', "_"))
                    .filter(|other| allows_underscores && other != name);
                Vec::from_iter([name].into_iter().chain(&other).map(|name| json!({"path": path_match, "headers": [{"type": "RegularExpression", "name": name, "value": expression}]})))
            }
            Condition::Methods(_) => Vec::new(),
        };
        let mut rules = self.of_conditions(location, of_header, output);
        match &location.target {
            Target::Refusal => rules.push(self.refusal(path_match, output)),
            Target::Reply(reply) => {
                let matches = json!([{"path": path_match}]);
                rules.push(self.replying(location, None, reply, &matches, output));
            }
            Target::Forward(forward) => {
                let response_filters = self.response_filters(location, None, output);
                rules.extend(self.forwarding(
                    forward,
                    Some(path_match).filter(|_| !location.has_grpc_route),
                    response_filters,
                    output,
                ));
            }
        }
        if let (Some(path), Naming::Derived { .. }) = (location.path, output.naming) {
            for (number, rule) in rules.iter_mut().enumerate() {
                rule["name"] = json!(api::ingress::rule_name(&path.field, number));
            }
        }
        rules
    }

    /// The rules for conditions on the method. They win over all other rules of their path, so they need no policies, as in nginx.
    pub(super) fn of_methods(
        &mut self,
        location: &Location<'a>,
        path_match: &Value,
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let matches = |condition: &Condition| match condition {
            Condition::Methods(names) => Vec::from_iter(
                names
                    .iter()
                    .map(|name| json!({"path": path_match, "method": name})),
            ),
            Condition::Header { .. } => Vec::new(),
        };
        self.of_conditions(location, matches, output)
    }

    /// A rule for each condition that has `matches`.
    fn of_conditions(
        &mut self,
        location: &Location<'a>,
        matches: impl Fn(&Condition) -> Vec<Value>,
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let conditions = self
            .host
            .conditions(self.config, location)
            .filter(|_| !matches!(location.target, Target::Refusal));
        let rules = conditions.filter_map(|(condition, block)| {
            let matches = Some(matches(condition)).filter(|all| !all.is_empty())?;
            Some(self.replying(
                location,
                Some(block),
                block.reply.as_ref()?,
                &json!(matches),
                output,
            ))
        });
        rules.collect()
    }

    fn replying(
        &mut self,
        location: &Location<'_>,
        condition: Option<&Snippet>,
        reply: &Reply,
        matches: &Value,
        output: &mut Output<'_>,
    ) -> Value {
        let [always, on_success] = self.response_filters(location, condition, output);
        json!({"matches": matches, "filters": [always, on_success, self.reply_filter(reply, output)]})
    }

    pub(super) fn refusal(&mut self, path_match: &Value, output: &mut Output<'_>) -> Value {
        json!({"matches": [{"path": path_match}], "filters": [self.reply_filter(&Reply::refusal(), output)]})
    }

    /// The rules of a GRPCRoute have no `path_match`.
    fn forwarding(
        &mut self,
        forward: &Forward<'_>,
        path_match: Option<&Value>,
        [always, on_success]: [Option<Value>; 2],
        output: &mut Output<'_>,
    ) -> Vec<Value> {
        let settings = &self.source.paths;
        let filters = [
            self.request_filter(forward),
            always,
            on_success,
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
            rule(Some(header), if *is_canary { &to_canary } else { &to_main })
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
        ));
        rules
    }

    fn request_filter(&self, forward: &Forward<'_>) -> Option<Value> {
        let settings = &self.source.paths;
        let mut changes = settings.snippet.input.clone();
        if settings.security.basic_auth.is_some() {
            changes.remove("authorization");
        }
        if self.host.client_authority.is_some() && !self.host.has_nginx_headers() {
            CERTIFICATE_HEADERS
                .iter()
                .for_each(|name| changes.remove(name));
        }
        if let (Some(prefix), Some(_)) = (&settings.forwarded_prefix, &forward.rewrite) {
            changes.set("x-forwarded-prefix", prefix);
        }
        changes.extend(&self.config.location.request);
        changes.extend(&settings.snippet.request);
        Some(json!({"type": "RequestHeaderModifier", "requestHeaderModifier": changes.modifier()?}))
    }

    /// The filter for all responses, and the one for those that are not errors. `condition` is the block `if` that answers.
    fn response_filters(
        &mut self,
        location: &Location<'_>,
        condition: Option<&Snippet>,
        output: &mut Output<'_>,
    ) -> [Option<Value>; 2] {
        const HSTS: &str = "strict-transport-security";
        let (config, mut hidden) = (self.config, HeaderChanges::default());
        for name in &config.hidden_headers {
            hidden.remove(name);
        }
        let server = Vec::from_iter(
            [&config.server]
                .into_iter()
                .chain(self.host.snippet.map(|(_, snippet)| snippet)),
        );
        let own = match location.path {
            Some(_) => vec![&self.source.paths.snippet, &config.location],
            None => Vec::from_iter(location.block),
        };
        let headers = ResponseHeaders::of(
            hidden,
            &[&[&config.http], &server, &own, condition.as_slice()],
        );
        let hsts = config
            .hsts
            .as_ref()
            .filter(|_| self.host.certificate.is_some() && !headers.of_successes.contains(HSTS));
        let (mut always, on_success) = match self.host.has_nginx_headers() {
            true => (headers.of_errors, headers.difference.modifier()),
            false => (headers.of_successes, None),
        };
        if let Some(value) = hsts {
            always.set(HSTS, value);
        }
        [
            always.modifier().map(|changes| json!({"type": "ResponseHeaderModifier", "responseHeaderModifier": changes})),
            on_success.map(|changes| self.route_filter("headers", json!({"successHeaders": changes}), output)),
        ]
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
