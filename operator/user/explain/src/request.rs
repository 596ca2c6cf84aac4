//! An HTTP/1.1 request, from the check of its head to its backend, with the functions of the shard. `steps.rs` runs its policies and filters.

mod steps;

use std::net::IpAddr;

use api::RouteKey;
use api_snapshot::config::ClientIp;
use api_snapshot::facts::Backend;
use http::HeaderValue;
use http::header::{HOST, UPGRADE};
use shard_proxy_table::head::AsValue;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::filters::{RedirectFrom, location};
use shard_proxy_table::message::headers::{self, ForwardedHeaders};
use shard_proxy_table::message::target::{FilterAnswer, FilteredPath, normal_path, with_path};
use shard_proxy_table::message::{Cause, host};
use shard_proxy_table::step::{RequestHead, Steps};
use shard_proxy_table::{
    BodyView, Match, Policies, RequestView, Rule, UnreadableBody, preflight_method,
};

use self::steps::Chain;
use crate::answer::{Answer, Outcome, SimilarRule};
use crate::fields;
use crate::gateways::Port;
use crate::lookup::Lookup;
use crate::question::Question;
use crate::target::Target;
use crate::text;

/// Stands for the random `X-Request-ID`, so that rules that need this header match.
const REQUEST_ID: HeaderValue = HeaderValue::from_static("00000000000000000000000000000000");

/// Rules for other hosts in an answer without a rule for the host. They reveal a mistyped host.
const OTHER_HOSTS_MAX: usize = 3;

/// A request on its way. Each phase returns the outcome as an error if the request ends there.
#[derive(Clone)]
pub(crate) struct Request<'a> {
    port: &'a Port,
    pub(crate) question: &'a Question,
    /// After the ClientPolicy.
    pub(crate) client: IpAddr,
    parts: Parts,
    host: String,
    path: FilteredPath,
}

pub(crate) async fn explain(
    lookup: Lookup<'_>,
    port: &Port,
    question: &Question,
    answer: &mut Answer,
) -> anyhow::Result<()> {
    let routed = Request::check(port, question).and_then(|mut request| {
        request.enter_listener(answer)?;
        Ok((request.find_rule(answer)?, request))
    });
    let (found, mut request) = match routed {
        Ok(routed) => routed,
        Err(outcome) => {
            answer.set_outcomes(vec![(1, outcome)]);
            return Ok(());
        }
    };
    let mut facts = Vec::new();
    for backend in &found.rule.backends {
        facts.push(match &backend.target {
            Some(target) => lookup.backend(&target.key).await?,
            None => None,
        });
    }
    let policies = port.table.policies(&found.listener.key, Some(found.rule));
    let policies = policies.map(AsRef::as_ref);
    answer.rule = Some(text::rule(&found, policies, &facts));
    let outcomes = match request.enter_rule(found.rule, policies, answer) {
        Err(outcome) => vec![(1, outcome)],
        Ok(()) => Vec::from_iter(facts.iter().enumerate().map(|(at, fact)| {
            let (Ok(outcome) | Err(outcome)) = request.clone().send(found.rule, at, fact.as_ref());
            (found.rule.backends[at].weight.into(), outcome)
        })),
    };
    answer.set_outcomes(outcomes);
    Ok(())
}

impl<'a> Request<'a> {
    /// Validates the head, and removes the headers that a client must not set.
    fn check(port: &'a Port, question: &'a Question) -> Result<Self, Outcome> {
        let malformed = |details| Outcome::refuse(Cause::BadRequest, details);
        let mut parts = question.head().ok_or_else(|| {
            malformed("the path or the query has a character that must be percent-encoded")
        })?;
        let lines_max = port
            .table
            .port_policy(port.own)
            .and_then(|policy| policy.limits.headers);
        let found = headers::check_request(
            &parts,
            lines_max.map_or(headers::LINES_MAX, |max| max as usize),
        )?;
        let authority =
            host::authority(&parts).ok_or_else(|| malformed("the Host header is repeated"))?;
        let host = host::matched(authority.as_value())
            .ok_or_else(|| malformed("the Host header is not a valid host"))?;
        let listener = port.table.listener_extensions(port.own, &host);
        let policy = listener.map(|listener| &*listener.client_policy);
        policy.map_or(Ok(()), |policy| policy.check_as_nginx(&parts))?;
        let named = policy.and_then(|of| of.forwarded_client(question.peer(), &parts.headers));
        let client = named.unwrap_or(question.peer());
        let mut forwarded = ForwardedHeaders {
            client: HeaderValue::try_from(client.to_string()).map_err(|_| Cause::BadRequest)?,
            port: port.public,
            is_https: question.is_tls,
        };
        if let Some(ClientIp::Header(name, _)) = policy.map(|policy| &policy.client_ip) {
            headers::remove_with_aliases(&mut parts.headers, name);
            if let (Some(_), Ok(name)) = (named, http::HeaderName::try_from(name)) {
                parts.headers.insert(name, forwarded.client.clone());
            }
        }
        let is_trusted = named.is_some() || policy.is_some_and(|of| of.lists_as_trusted(client));
        let request_id = parts
            .headers
            .get("x-request-id")
            .filter(|_| is_trusted)
            .map(|id| id.to_owned());
        policy.inspect(|policy| policy.keep_original_headers(&mut parts.headers));
        let trusts_origin = is_trusted && policy.is_some_and(|policy| policy.trusts_origin());
        let of_proxy = trusts_origin.then(|| headers::of_trusted_proxy(&parts.headers));
        if trusts_origin {
            forwarded.take_scheme(&parts.headers);
        }
        headers::sanitize_request(&mut parts, found, &forwarded, &authority);
        if let Some(of_proxy) = of_proxy {
            parts.headers.replace_from(&of_proxy);
        }
        policy.inspect(|policy| {
            policy.add_nginx_headers(&mut parts.headers, forwarded.is_https, None);
        });
        let added = policy.map(|policy| policy.headers).unwrap_or_default();
        if added.request_id {
            parts
                .headers
                .insert("x-request-id", request_id.unwrap_or(REQUEST_ID));
        }
        if added.real_ip || is_trusted {
            parts.headers.insert("x-real-ip", forwarded.client);
        }
        Ok(Self {
            port,
            question,
            client,
            parts,
            host: host.into_owned(),
            path: FilteredPath::default(),
        })
    }

    /// Applies the ClientPolicy and the filters of the listener, and answers for the paths of logins.
    fn enter_listener(&mut self, answer: &mut Answer) -> Result<(), Outcome> {
        let Port { table, own, .. } = self.port;
        let Some(listener) = table.listener_for(*own, &self.host) else {
            return Ok(());
        };
        answer.listener = Some(listener.key.to_string());
        answer.policies = fields::of_clients(listener);
        if listener.spec.is_closed {
            self.check_server_name()?;
            return Err(Cause::ListenerClosed.into());
        }
        let extensions = table.listener_extensions(*own, &self.host);
        let filters = extensions.map_or(&[][..], |extensions| &extensions.steps);
        answer.listener_filters = text::filters(filters);
        if let Some(extensions) = extensions {
            extensions.client_policy.change_path(&mut self.parts)?;
        }
        let logins = table.logins();
        if filters.is_empty() && logins.is_none_or(|of| !of.has_path(self.parts.uri.path())) {
            return Ok(());
        }
        self.check_server_name()?;
        self.path.normalised = Some(normal_path(&self.parts)?.text.into_owned());
        let is_for_login =
            logins.is_some_and(|logins| logins.answering(&self.head(None)).is_some());
        let policies = table
            .policies(&listener.key, None)
            .filter(|_| is_for_login || !filters.is_empty());
        let request = RequestView {
            host: &self.host,
            path: self.path.normalised.as_deref().unwrap_or_default(),
            query: self.parts.uri.query(),
            method: &self.parts.method,
            headers: &self.parts.headers,
            body: None,
        };
        let lists = policies.map(|policies| table.early_addresses(*own, &request, policies));
        let chain = Chain {
            steps: Steps {
                inherited: lists.unwrap_or_default(),
                own: filters,
            },
            policies: policies.map(AsRef::as_ref),
            route: None,
        };
        steps::run(self, chain, answer)?;
        if let Some(path) = self.path.rewritten.take() {
            self.parts.uri = with_path(&self.parts.uri, &path)?;
            self.path.normalised = Some(path);
        }
        let head = self.head(None);
        let login = logins.and_then(|logins| logins.answering(&head));
        let outcome = login.and_then(|login| steps::answer_of_login(login, &head, answer));
        outcome.map_or(Ok(()), Err)
    }

    /// The policies of a listener also apply to requests without a rule.
    fn find_rule(&mut self, answer: &mut Answer) -> Result<Match<'a, Target>, Outcome> {
        if let Some(found) = self.match_rule(answer)? {
            return Ok(found);
        }
        let Port { table, own, .. } = self.port;
        let listener = table.listener_for(*own, &self.host);
        if let Some(policies) = listener.and_then(|of| table.policies(&of.key, None)) {
            answer.request_policies = fields::of_requests(policies, None);
            let chain = Chain::new(Some(policies), None, self.question.is_tls);
            steps::run(self, chain, answer)?;
        }
        Err(Cause::NoRoute.into())
    }

    /// Matches the request, and again with its body if the rule compares it.
    fn match_rule(&mut self, answer: &mut Answer) -> Result<Option<Match<'a, Target>>, Outcome> {
        let Some(found) = self.route(None, answer)? else {
            return Ok(None);
        };
        let is_preflight = self.port.table.answers_preflight(&found)
            && preflight_method(&self.parts.method, &self.parts.headers).is_some();
        let Some(conditions) = found.rule.body_conditions().filter(|_| !is_preflight) else {
            return Ok(Some(found));
        };
        if self.question.body.len() > conditions.bytes_max {
            return Err(Cause::BodyTooLarge.into());
        }
        let body = BodyView::new(self.question.body.as_bytes());
        let found = self.route(Some(&body), answer);
        Err(Outcome::from(match body.error() {
            None => return found,
            Some(UnreadableBody::Malformed) => Cause::BodyMalformed,
            Some(UnreadableBody::Encoded) => Cause::BodyEncoded,
            Some(UnreadableBody::TooLarge) => Cause::BodyTooLarge,
        }))
    }

    fn route(
        &mut self,
        body: Option<&BodyView<'_>>,
        answer: &mut Answer,
    ) -> Result<Option<Match<'a, Target>>, Outcome> {
        let Port { table, own, .. } = self.port;
        let path = normal_path(&self.parts)?;
        let is_changed = self
            .question
            .head()
            .is_some_and(|head| head.uri.path() != path.text);
        answer.matched_path = is_changed.then(|| path.text.to_string());
        let mut view = RequestView {
            host: &self.host,
            path: &path.text,
            query: self.parts.uri.query(),
            method: &self.parts.method,
            headers: &self.parts.headers,
            body,
        };
        let asked = table.preflight(*own, &view);
        view.method = asked.as_ref().unwrap_or(view.method);
        let found = match table.route(*own, &view) {
            shard_proxy_table::Outcome::NoListener
                if self.question.is_tls && self.port.front().is_some() =>
            {
                return Err(Cause::Misdirected.into());
            }
            shard_proxy_table::Outcome::NoListener => return Err(Cause::NoListener.into()),
            shard_proxy_table::Outcome::NoRoute { .. } => None,
            shard_proxy_table::Outcome::Matched(found) => Some(found),
        };
        let form = table
            .path_form(*own, &view, &self.parts.uri, &path, found.as_ref())
            .map_err(|reading| {
                let details = format!("a backend may read it as {reading}");
                Outcome::refuse(Cause::AmbiguousPath, &details)
            })?;
        self.check_server_name()?;
        self.add_similar_rules(&view, answer);
        self.path = FilteredPath {
            normalised: Some(path.text.into_owned()),
            prefix: found.as_ref().and_then(Match::prefix).map(str::len),
            rewritten: None,
            form,
        };
        Ok(found)
    }

    fn add_similar_rules(&self, view: &RequestView<'_>, answer: &mut Answer) {
        let mut explained = self.port.table.explain(self.port.own, view);
        let for_host = explained.considered - explained.for_other_hosts;
        let others = if for_host == 0 {
            explained.for_other_hosts.min(OTHER_HOSTS_MAX)
        } else {
            0
        };
        explained
            .near_misses
            .truncate(for_host - usize::from(explained.matched.is_some()) + others);
        let similar = explained.near_misses.into_iter().map(|miss| SimilarRule {
            candidate: miss.candidate,
            reason: miss.reason,
        });
        answer.similar_rules = similar.collect();
        answer.matches_for_other_hosts =
            explained.for_other_hosts - others + self.port.omitted_matches;
    }

    fn check_server_name(&self) -> Result<(), Outcome> {
        let (Port { table, own, .. }, name) = (self.port, self.question.server_name());
        let listener = table
            .listener_for(*own, &self.host)
            .filter(|_| self.question.is_tls);
        match listener
            .is_some_and(|listener| table.is_misdirected(*own, name, &self.host, listener))
        {
            true => Err(Outcome::refuse(
                Cause::Misdirected,
                "the host of the URL selects another listener than the Host header",
            )),
            false => Ok(()),
        }
    }

    /// Applies everything of a rule that does not depend on the backend.
    fn enter_rule(
        &mut self,
        rule: &Rule<Target>,
        policies: Option<&Policies<Target>>,
        answer: &mut Answer,
    ) -> Result<(), Outcome> {
        answer.request_policies = policies.map_or_else(Vec::new, |policies| {
            fields::of_requests(policies, Some(rule))
        });
        let chain = Chain::new(policies, Some(rule), self.question.is_tls);
        steps::run(self, chain, answer)?;
        rule.pick_index(0).ok_or(Cause::NoBackend)?;
        Ok(())
    }

    fn send(
        mut self,
        rule: &Rule<Target>,
        at: usize,
        fact: Option<&Backend>,
    ) -> Result<Outcome, Outcome> {
        let backend = &rule.backends[at];
        let target = backend.target.as_ref().ok_or(Cause::InvalidBackend)?;
        if let Some(answer) = self.path.apply(&backend.filters, &mut self.parts)? {
            return Err(self.answer_of_filter(answer));
        }
        let uri = with_path(
            &self.parts.uri,
            self.path.forwarded().unwrap_or(self.parts.uri.path()),
        )?;
        if !fact.is_some_and(text::can_serve) {
            return Err(Outcome::refuse(Cause::NoEndpoint, &target.key.to_string()));
        }
        if let Some(filter) = rule.while_asleep()
            && fact.is_some_and(|fact| fact.endpoints.is_empty())
        {
            return Err(Outcome::asleep(filter.status.as_u16()));
        }
        if rule.is_grpc() && self.parts.headers.contains_key(UPGRADE) {
            return Err(Cause::NoUpgrade.into());
        }
        Ok(Outcome::Forward {
            backend: target.key.to_string(),
            host: self.parts.headers.get(HOST).map(text::value),
            target: Some(uri.to_string()),
        })
    }

    /// The request as steps see it.
    pub(crate) fn head<'h>(&'h mut self, route: Option<&'h RouteKey>) -> RequestHead<'h> {
        RequestHead::new(&mut self.parts, &mut self.path, self.client, route)
    }

    pub(crate) fn answer_of_filter(&self, answer: FilterAnswer<'_>) -> Outcome {
        match answer {
            FilterAnswer::Direct(status, ..) | FilterAnswer::Status(status) => {
                Outcome::respond(status.as_u16(), "a filter answers", None)
            }
            FilterAnswer::Redirect(redirect) => {
                let from = RedirectFrom {
                    tls: self.question.is_tls,
                    host: &self.host,
                    public_port: self.port.public,
                    bound: &|port, host| self.port.public_port(port, host),
                    path: self.path.matched(&self.parts),
                    query: self.parts.uri.query(),
                    prefix: self.path.matched_prefix(&self.parts),
                };
                match location(redirect, &from) {
                    Some(to) => Outcome::redirect(redirect.status, text::value(&to)),
                    None => Cause::FilterFailed.into(),
                }
            }
        }
    }
}
