//! Runs policies and filters with the driver of the shard, which has their order and their decisions.
//!
//! A shard performs the needs of steps. `explain` has no secrets, counters or connections, so it assumes that a need is met, and says so.

use std::sync::Arc;

use api::RouteKey;
use api_snapshot::config::{KeySource, ProcessedBody};
use api_snapshot::policy_facts::PolicyDataKey;
use shard_proxy_table::message::Cause;
use shard_proxy_table::step::{
    Flow, Identity, Login, LoginPath, Need, Password, Reply, RequestHead, Run, Step, Steps, Token,
    claim_values, names_issuer,
};
use shard_proxy_table::{Policies, Rule, is_grpc};

use super::Request;
use crate::answer::{Answer, Outcome};
use crate::credentials;
use crate::target::Target;

/// The steps of a listener or a rule.
#[derive(Clone, Copy)]
pub(super) struct Chain<'s> {
    pub(super) steps: Steps<'s, Target>,
    /// The source of the inherited steps.
    pub(super) policies: Option<&'s Policies<Target>>,
    pub(super) route: Option<&'s RouteKey>,
}

impl<'s> Chain<'s> {
    pub(super) fn new(
        policies: Option<&'s Policies<Target>>,
        rule: Option<&'s Rule<Target>>,
        is_tls: bool,
    ) -> Self {
        Self {
            steps: Steps {
                inherited: policies.map_or(&[], |policies| {
                    rule.map_or(&policies.steps, |rule| {
                        rule.inherited_steps(policies, is_tls)
                    })
                }),
                own: rule.map_or(&[], |rule| &rule.steps),
            },
            policies,
            route: rule.map(|rule| &*rule.route),
        }
    }

    /// `basicAuth of SecurityPolicy a/b`. Empty for a filter.
    fn source(&self, step: &Step<Target>) -> String {
        let mut fields = self.policies.into_iter().flat_map(|of| &of.fields);
        match (fields.find(|field| field.is_source_of(step)), step) {
            (Some(field), Step::Fail) => field.policy.to_string(),
            (Some(field), _) => format!("{} of {}", field.name, field.policy),
            (None, _) => String::new(),
        }
    }
}

/// Returns the outcome as an error if a step answers or refuses the request.
pub(super) fn run(
    request: &mut Request<'_>,
    chain: Chain<'_>,
    answer: &mut Answer,
) -> Result<(), Outcome> {
    let Steps { inherited, own } = chain.steps;
    let mut passage = Passage {
        request,
        answer,
        route: chain.route,
        run: Run::default(),
        is_identity_unknown: false,
    };
    // The driver gets one more step each time, because it does not say which step has decided.
    for (at, step) in inherited.iter().chain(own).enumerate() {
        let step = step.without_group();
        let (inherited, own, source) = match at.checked_sub(inherited.len()) {
            None => (&inherited[..=at], &[][..], chain.source(step)),
            Some(at) => (inherited, &own[..=at], String::new()),
        };
        passage.take(Steps { inherited, own }, step, &source)?;
    }
    Ok(())
}

/// The response to the callback or the logout path of a login. `None` for other paths.
pub(super) fn answer_of_login(
    login: &Login<Target>,
    head: &RequestHead<'_>,
    answer: &mut Answer,
) -> Option<Outcome> {
    let issuer = &login.spec.issuer;
    let (assumption, reason) = match login.own_path(head)? {
        LoginPath::Callback if head.parameter("state").is_none() => {
            return Some(Outcome::refuse(
                Cause::LoginFailed,
                "the parameter state is missing",
            ));
        }
        LoginPath::Callback => (
            format!("the browser returns from a successful login at {issuer}"),
            "the login ends with a redirect to the page where it began",
        ),
        LoginPath::Logout if login.spec.logout_url.is_some() => {
            return Some(Outcome::respond(
                302,
                "the session ends with a redirect to logoutURL",
                login.spec.logout_url.clone(),
            ));
        }
        LoginPath::Logout => (
            format!("{issuer} has a page for the logout; without one, the status is 200"),
            "the session ends with a redirect to the issuer",
        ),
    };
    answer.assume(assumption);
    Some(Outcome::respond(302, reason, None))
}

/// A request in the steps of one chain.
struct Passage<'p, 'a> {
    request: &'p mut Request<'a>,
    answer: &'p mut Answer,
    route: Option<&'p RouteKey>,
    run: Run,
    /// Whether only a Secret or a sealed cookie tells who has passed the last authentication.
    is_identity_unknown: bool,
}

/// The assumed result of a need.
enum Met {
    Passed,
    /// With the identity, if the request states it.
    Authenticated(Option<Identity>),
    /// An alternative can still admit the request.
    Refused(Outcome),
    Answered(Outcome),
}

impl Passage<'_, '_> {
    /// Runs `step`, which is the last one of `steps`.
    fn take(
        &mut self,
        steps: Steps<'_, Target>,
        step: &Step<Target>,
        source: &str,
    ) -> Result<(), Outcome> {
        match step {
            Step::Addresses(_) | Step::DeniedAddresses(_) => {
                if let Some(text) = self.request.question.assumed_peer() {
                    self.answer.assume(text);
                }
            }
            Step::Authorization(rules) if self.is_identity_unknown && rules.needs_identity() => {
                self.answer.assume(format!(
                    "{source} allows this request for the authenticated client"
                ));
                self.run.pass(steps);
            }
            Step::Actions(actions) if actions.reads_certificate() => {
                self.answer
                    .assume("no action answers because of the client's certificate".to_owned());
            }
            _ => {}
        }
        let mut head = self.request.head(self.route);
        head.peer = shard_proxy_table::step::Peer::Unknown;
        if let (Step::Actions(actions), Some(rule)) = (step, &mut self.answer.rule) {
            let applied = actions.applied(&head).into_iter();
            let steps = applied.map(|one| crate::text::action(&one, actions.count()));
            rule.steps.extend(steps);
        }
        let need = match self.run.advance(steps, &mut head, &mut None) {
            Flow::Next => return Ok(()),
            Flow::Respond(reply) => return Err(self.reply(&reply, source)),
            Flow::Need(need) => need,
        };
        match self.meet(&need, source) {
            Met::Passed => self.run.pass(steps),
            Met::Authenticated(identity) => {
                self.is_identity_unknown = identity.is_none();
                let identity = Arc::new(identity.unwrap_or_default());
                self.run
                    .pass_as(steps, identity, &mut self.request.head(self.route));
            }
            Met::Refused(_) if self.run.try_next_alternative(steps) => {}
            Met::Refused(outcome) | Met::Answered(outcome) => return Err(outcome),
        }
        Ok(())
    }

    fn reply(&self, reply: &Reply<'_>, source: &str) -> Outcome {
        match reply {
            Reply::Refuse(Cause::AddressDenied, _) => {
                let details = format!("{source} does not allow {}", self.request.client);
                Outcome::refuse(Cause::AddressDenied, &details)
            }
            Reply::Refuse(cause, _) => Outcome::refuse(*cause, source),
            Reply::Redirect(status, to) => Outcome::redirect(*status, crate::text::value(to)),
            Reply::Preflight => {
                let source = if source.is_empty() {
                    "the filter CORS"
                } else {
                    source
                };
                Outcome::respond(
                    200,
                    &format!("{source} answers the preflight request"),
                    None,
                )
            }
            Reply::Filter(answer) => self.request.answer_of_filter(*answer),
        }
    }

    fn meet(&mut self, need: &Need<'_, Target>, source: &str) -> Met {
        let refuse = |cause| Met::Refused(Outcome::refuse(cause, source));
        let body_bytes = self.request.question.body.len() as u64;
        let unusable = &self.request.port.unusable_data;
        let is_grpc_call = is_grpc(&self.request.parts.method, &self.request.parts.headers);
        let mut head = self.request.head(self.route);
        if let Some(key) = data_of(need, &head).filter(|key| unusable.contains(key)) {
            self.run.note_failure(Cause::PolicyFailed);
            let details = format!("{source} cannot use {}", key.object);
            return Met::Refused(Outcome::refuse(Cause::PolicyFailed, &details));
        }
        let (assumption, met) = match need {
            Need::BodyLimit(max) if body_bytes > *max => return refuse(Cause::BodyTooLarge),
            Need::BodyLimit(_) | Need::Session => return Met::Passed,
            Need::Counter(limit) if limit.only_observes => return Met::Passed,
            Need::Counter(limit) => (
                format!(
                    "the rate limit `{}` still admits requests; otherwise, the status is 429",
                    limit.name
                ),
                Met::Passed,
            ),
            // A request with several keys or tokens has an empty one.
            Need::ApiKey(step) if step.find(&head).is_none_or(|key| key.is_empty()) => {
                return refuse(Cause::Unauthenticated);
            }
            Need::ApiKey(step) => {
                step.remove(&mut head);
                (
                    format!("the API key is in {}", step.keys.object),
                    Met::Authenticated(None),
                )
            }
            Need::Password(step) => {
                let user = Password::find(&head).and_then(credentials::user);
                let identity = user.map(|user| Identity::of_user(&user, step.user_header.as_ref()));
                (
                    format!("the user and the password are in {}", step.users.object),
                    Met::Authenticated(identity),
                )
            }
            Need::Token(step) => match identity_of_token(step, &head, source) {
                Ok(identity) => (
                    "the signature, the audience and the times of the token are valid".into(),
                    Met::Authenticated(identity),
                ),
                Err(refusal) => return Met::Refused(refusal),
            },
            Need::Login(login) if login.spec.backend.is_some() && login.backend.is_none() => {
                return refuse(Cause::PolicyFailed);
            }
            Need::Login(login) => match answer_of_login(login, &head, self.answer) {
                Some(outcome) => return Met::Answered(outcome),
                None if head.cookie(login.session_cookie_name(&head)).is_some() => (
                    "the cookie has a valid session".into(),
                    Met::Authenticated(None),
                ),
                None => (
                    format!("the issuer {} is available", login.spec.issuer),
                    refuse(Cause::LoginRequired),
                ),
            },
            Need::Call(authorizer) => {
                // With 0, the authorizer does not get the body.
                if (1..body_bytes).contains(&authorizer.spec.body_bytes_max.into()) {
                    return refuse(Cause::BodyTooLarge);
                }
                let Some(backend) = &authorizer.backend else {
                    return refuse(Cause::FilterFailed);
                };
                (
                    format!("the authorizer {} allows the request", backend.key),
                    Met::Passed,
                )
            }
            Need::Process(processor) if !processor.spec.is_enforced() => return Met::Passed,
            Need::Process(processor) => {
                if matches!(processor.body(self.route, is_grpc_call), Some(ProcessedBody::Whole(max)) if body_bytes > max.into())
                {
                    return refuse(Cause::BodyTooLarge);
                }
                (
                    format!(
                        "the processor {} lets the request pass; it can change headers",
                        processor.spec.name
                    ),
                    Met::Passed,
                )
            }
        };
        self.answer.assume(assumption);
        met
    }
}

/// The Secret or ConfigMap with which a shard checks the credentials of a request.
fn data_of<'s>(need: &Need<'s, Target>, head: &RequestHead<'_>) -> Option<&'s PolicyDataKey> {
    match need {
        Need::ApiKey(step) => step
            .find(head)
            .filter(|key| !key.is_empty())
            .map(|_| &step.keys),
        Need::Password(step) => Some(&step.users),
        Need::Login(login) => login.spec.client.as_ref(),
        Need::Token(step) => {
            let claims = credentials::claims(&step.find(head)?)?;
            let mut providers = step.spec.providers.iter();
            match &providers
                .find(|provider| {
                    names_issuer(&claims, &provider.issuer, provider.tenants.as_deref())
                })?
                .keys
            {
                KeySource::Data(key) => Some(key),
                KeySource::Remote { .. } => None,
            }
        }
        Need::BodyLimit(_)
        | Need::Session
        | Need::Counter(_)
        | Need::Call(_)
        | Need::Process(_) => None,
    }
}

/// `None` for a text without claims, which a user has written in place of a real token.
fn identity_of_token(
    step: &Token<Target>,
    head: &RequestHead<'_>,
    source: &str,
) -> Result<Option<Identity>, Outcome> {
    let token = step.find(head).filter(|token| !token.is_empty());
    let token = token.ok_or_else(|| Outcome::refuse(Cause::Unauthenticated, source))?;
    let Some(claims) = credentials::claims(&token) else {
        return Ok(None);
    };
    let mut providers = step.spec.providers.iter().zip(&step.providers);
    let Some((provider, (backend, headers))) =
        providers.find(|(of, _)| names_issuer(&claims, &of.issuer, of.tenants.as_deref()))
    else {
        let details = format!("{source} does not list the issuer of the token");
        return Err(Outcome::refuse(Cause::Unauthenticated, &details));
    };
    let mut audiences = claim_values(&claims, "aud").peekable();
    // A user can leave `aud` out of a sample token.
    if !provider.audiences.is_empty()
        && audiences.peek().is_some()
        && !audiences.any(|own| provider.audiences.iter().any(|listed| *listed == own))
    {
        return Err(Outcome::refuse(
            Cause::Unauthenticated,
            &format!("{source} does not list the audience of the token"),
        ));
    }
    drop(audiences);
    if matches!(
        provider.keys,
        KeySource::Remote {
            backend: Some(_),
            ..
        }
    ) && backend.is_none()
    {
        return Err(Outcome::refuse(Cause::PolicyFailed, source));
    }
    Ok(Some(Identity::of_claims(claims, headers)))
}
