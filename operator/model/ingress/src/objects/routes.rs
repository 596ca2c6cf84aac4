//! The routes of one Ingress for one host, and their policies.

use std::collections::{BTreeMap, BTreeSet};

use api::Kind;
use serde_json::{Value, json};

use super::output::Output;
use super::rules::{Purpose, Rules, redirect_filter};
use crate::config::Config;
use crate::host::{Host, Location, Target};
use crate::names::Naming;
use crate::settings::Annotated;
use crate::values::Parsed;

/// The limit of the Gateway API for one route.
const RULES_MAX: usize = 16;

#[derive(Clone, Copy)]
pub(super) struct Routes<'a> {
    pub(super) host: &'a Host<'a>,
    pub(super) config: &'a Config,
    pub(super) gateway: &'a str,
    pub(super) naming: Naming<'a>,
    pub(super) source: &'a Annotated<'a>,
}

/// Locations with the same treatment share a route.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Treatment {
    Forward {
        kind: Kind,
        skips_authentication: bool,
        permits_http: bool,
    },
    /// A location of a snippet has only the restrictions of its server.
    Upstream,
    /// nginx runs `return` before the redirect to HTTPS, and before all checks.
    Reply,
}

impl<'a> Routes<'a> {
    /// Adds the routes for locations of the Ingress, each of which comes with its match.
    pub(super) fn add(
        self,
        locations: &[(&Location<'a>, &Value)],
        output: &mut Output<'_>,
    ) -> Parsed<()> {
        let mut writer = self.rules();
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for member in locations {
            groups
                .entry(self.treatment(member.0))
                .or_default()
                .push(*member);
        }
        for (treatment, members) in groups {
            let (kind, suffix, requires_https) = match treatment {
                Treatment::Forward {
                    kind, permits_http, ..
                } => (kind, "", !permits_http),
                Treatment::Upstream => (Kind::HttpRoute, "-snippet", false),
                Treatment::Reply => (Kind::HttpRoute, "-direct", false),
            };
            let mut names = Vec::new();
            for &port in self.ports(requires_https) {
                writer.is_for_clear_text = port == Some(80);
                let rules = members
                    .iter()
                    .map(|(location, path)| writer.of_location(location, path, output));
                let mut rules = rules.collect::<Parsed<_>>()?;
                let mut suffix = suffix.to_owned();
                if port == Some(80) {
                    suffix += "-offloaded";
                    if requires_https {
                        rules = only_if_offloaded(rules);
                    }
                }
                names.extend(self.add_routes(kind, &suffix, port, rules, output));
            }
            if requires_https {
                let filters = writer.filters(Purpose::HttpsRedirect(members[0].0), output)?;
                self.add_https_redirect(
                    &Vec::from_iter(members.iter().map(|(_, path_match)| *path_match)),
                    &filters,
                    output,
                );
            }
            for name in names {
                match treatment {
                    Treatment::Forward {
                        skips_authentication,
                        ..
                    } => {
                        self.add_policies((kind, &name), skips_authentication, output);
                    }
                    Treatment::Upstream => {
                        let key = &self.source.ingress.key;
                        let refer = |service| output.refer(key, Kind::SecurityPolicy, service);
                        let processors = self.config.mod_security.processors(refer);
                        let security = json!({"clientIPs": {"deny": self.config.blocked}, "processors": processors});
                        output.add_policy(key, Kind::SecurityPolicy, (kind, &name), security);
                    }
                    Treatment::Reply => {}
                }
            }
        }
        Ok(())
    }

    pub(super) fn add_refusals<'v>(
        self,
        path_matches: impl IntoIterator<Item = &'v Value>,
        output: &mut Output<'_>,
    ) {
        let mut writer = self.rules();
        let rules = Vec::from_iter(
            path_matches
                .into_iter()
                .map(|path_match| vec![writer.refusal(500, path_match, output)]),
        );
        self.add_routes(Kind::HttpRoute, "-direct", None, rules, output);
    }

    /// Adds the routes for `from-to-www-redirect` and `ssl-passthrough`.
    pub(super) fn add_for_whole_host(self, output: &mut Output<'_>) -> Parsed<()> {
        if let Some(name) = &self.host.redirected_name {
            let redirect = redirect_filter(
                &json!({"hostname": self.host.name, "statusCode": self.config.redirect_status}),
            );
            let [actions, _, response] = self.rules().filters(Purpose::HostRedirect, output)?;
            let spec = json!({"parentRefs": [self.parent_ref(None)], "hostnames": [name], "rules": [{"filters": [actions, response, redirect]}]});
            output.add(
                &self.source.ingress.key,
                Kind::HttpRoute,
                &(self.name() + "-www"),
                spec,
            );
        }
        let mut locations = self.host.locations.iter();
        if self.host.is_passthrough
            && let Some(only) = locations.find(|one| one.forward().is_some() && !one.is_challenge())
        {
            let rule =
                json!({"backendRefs": [only.forward().map(|forward| forward.backend.reference())]});
            Routes {
                source: only.source,
                ..self
            }
            .add_routes(Kind::TlsRoute, "", Some(443), vec![vec![rule]], output);
        }
        Ok(())
    }

    /// The ports that need a route each; `None` for all.
    fn ports(self, requires_https: bool) -> &'static [Option<u16>] {
        let host = self.host;
        let has_https = host.certificate.is_some() && !host.is_passthrough;
        let is_offloaded = host.can_be_offloaded(self.config);
        if !requires_https {
            // Behind a load balancer that ends TLS, browsers would obey the HSTS of port 80, which ingress-nginx does not send.
            return match has_https && is_offloaded && self.config.hsts.is_some() {
                true => &[Some(443), Some(80)],
                false => &[None],
            };
        }
        // Any client can send the header, which must not replace its certificate.
        match (has_https, is_offloaded && host.client_validation.is_none()) {
            (true, true) => &[Some(443), Some(80)],
            (true, false) => &[Some(443)],
            (false, true) => &[Some(80)],
            (false, false) => &[],
        }
    }

    fn treatment(self, location: &Location<'_>) -> Treatment {
        if matches!(location.target, Target::Upstream(_)) {
            return Treatment::Upstream;
        }
        let Some(path) = location.path.filter(|_| location.forward().is_some()) else {
            return Treatment::Reply;
        };
        Treatment::Forward {
            kind: if location.has_grpc_route {
                Kind::GrpcRoute
            } else {
                Kind::HttpRoute
            },
            skips_authentication: self.config.skips_authentication(&path.text),
            permits_http: !location.requires_https(self.host, self.config),
        }
    }

    fn add_https_redirect(
        self,
        path_matches: &[&Value],
        [actions, _, response]: &[Option<Value>; 3],
        output: &mut Output<'_>,
    ) {
        let redirect =
            redirect_filter(&json!({"scheme": "https", "statusCode": self.config.redirect_status}));
        // A route can have 128 matches.
        let rules = path_matches.chunks(128 / RULES_MAX).map(|paths| {
            let matches = Vec::from_iter(paths.iter().map(|path| json!({"path": path})));
            vec![json!({"matches": matches, "filters": [actions, response, redirect]})]
        });
        self.add_routes(
            Kind::HttpRoute,
            "-to-https",
            Some(80),
            rules.collect(),
            output,
        );
    }

    fn add_policies(
        self,
        route: (Kind, &str),
        skips_authentication: bool,
        output: &mut Output<'_>,
    ) {
        let (key, settings) = (&self.source.ingress.key, &self.source.paths);
        let mut security = if skips_authentication {
            settings.security.policy_without_authentication()
        } else {
            let authorizer = self.host.authorizers.get(key);
            let backend_ref =
                authorizer.map(|backend| super::authorizer::backend_ref(key, backend, output));
            let mut policy = settings.security.policy(backend_ref.as_ref());
            if let Some(secret) = settings.security.password_secret.clone() {
                policy["basicAuth"]["secretRef"] = json!({"name": secret.name, "namespace": output.refer(key, Kind::SecurityPolicy, secret.clone())});
            }
            policy
        };
        let refer = |service| output.refer(key, Kind::SecurityPolicy, service);
        security["processors"] = settings.security.mod_security.processors(refer);
        if !self.config.blocked.is_empty() {
            let own = crate::services::items(&security["clientIPs"]["deny"])
                .iter()
                .filter_map(Value::as_str);
            let all =
                BTreeSet::from_iter(own.chain(self.config.blocked.iter().map(String::as_str)));
            security["clientIPs"]["deny"] = json!(all);
        }
        output.add_policy(key, Kind::SecurityPolicy, route, security);
        output.add_policy(
            key,
            Kind::TrafficPolicy,
            route,
            settings.traffic_policy.clone(),
        );
    }

    /// Adds as many routes as the rules need, and returns their names. The rules of one location stay together, because their order matters.
    fn add_routes(
        self,
        kind: Kind,
        suffix: &str,
        port: Option<u16>,
        rules_by_location: Vec<Vec<Value>>,
        output: &mut Output<'_>,
    ) -> Vec<String> {
        let mut routes: Vec<Vec<Value>> = Vec::new();
        for rules in rules_by_location {
            match routes
                .last_mut()
                .filter(|last| last.len() + rules.len() <= RULES_MAX)
            {
                Some(last) => last.extend(rules),
                None => routes.push(rules),
            }
        }
        let parent = self.parent_ref(port);
        let hostnames = Vec::from_iter(self.host.served_names().filter(|name| !name.is_empty()));
        let add = |mut rules: Vec<Value>| {
            only_for_one_label(&hostnames, &mut rules);
            let spec = json!({"parentRefs": [parent], "hostnames": hostnames, "rules": rules});
            output.add(
                &self.source.ingress.key,
                kind,
                &(self.name() + suffix),
                spec,
            )
        };
        routes.into_iter().map(add).collect()
    }

    fn parent_ref(self, port: Option<u16>) -> Value {
        let namespace = Some(self.host.namespace).filter(|other| *other != self.source.namespace());
        json!({"name": self.gateway, "namespace": namespace, "port": port})
    }

    fn rules(self) -> Rules<'a> {
        Rules::new(self.host, self.config, self.source, self.name())
    }

    fn name(self) -> String {
        match self.source.ingress.hosts.len() {
            // The whole name has the Ingress and the host already.
            _ if matches!(self.naming, Naming::Derived { .. }) => "paths".into(),
            1 => self.source.ingress.key.name.to_string(),
            _ => format!("{}-{}", self.source.ingress.key.name, self.gateway),
        }
    }
}

/// Restricts rules to the requests whose TLS a load balancer has terminated. A redirect would send those into a loop.
fn only_if_offloaded(mut rules: Vec<Vec<Value>>) -> Vec<Vec<Value>> {
    let headers = rules
        .iter_mut()
        .flatten()
        .filter_map(|rule| rule["matches"][0]["headers"].as_array_mut());
    for headers in headers {
        headers.push(json!({"name": "X-Forwarded-Proto", "value": "https"}));
    }
    rules
}

/// The wildcard of an Ingress matches one label, and that of a route any number.
fn only_for_one_label(hostnames: &[&str], rules: &mut [Value]) {
    if !hostnames.iter().any(|name| name.starts_with('*')) {
        return;
    }
    let names = Vec::from_iter(
        hostnames
            .iter()
            .map(|name| name.replace('.', r"\.").replace('*', "[^.]+")),
    );
    let condition = json!({"name": "Host", "type": "RegularExpression", "value": format!(r"(?i)({})\.?(:[0-9]*)?", names.join("|"))});
    for one in rules
        .iter_mut()
        .filter_map(|rule| rule.get_mut("matches")?.as_array_mut())
        .flatten()
    {
        one["headers"] = crate::services::items(&one["headers"])
            .iter()
            .chain([&condition])
            .cloned()
            .collect();
    }
}
