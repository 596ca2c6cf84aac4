//! Runs the steps of a request, and performs their needs. The order and the decisions are in `shard_proxy_table::step`.
//!
//! [`Passage::run_ready`] performs all needs that do not wait, such as a counter or a cached token. Only for the others, a request
//! moves to the heap and calls [`Passage::run`].

mod alternatives;
mod authenticate;
mod external_auth;
mod issuer;
mod login;
mod processor;
mod rate_limit;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::header::WWW_AUTHENTICATE;
use http::{HeaderName, HeaderValue};
use shard_proxy_table::head::Response;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::step::{Flow, Identity, Need, Peer, Reply, RequestHead, Run, Steps};
use shard_proxy_table::{Policies, Rule};

use super::filter::{FilteredPath, filter_response};
use super::pick::{Choice, choose};
use super::send::continue_upload;
use crate::GatewayTable;
use crate::base::cause::Cause;
use crate::protocol::request_body::CheckedBody;
use crate::request::record::RequestRecord;
use crate::request::respond;
use crate::request::response_body::ResponseBody;
use crate::state::context::Connection;
use crate::upstream::BackendHandle;

/// Why a request does not reach a backend.
pub(super) enum Stop {
    Failed(Cause),
    /// With the cause, if the response is a refusal.
    Answered(Box<Response<ResponseBody>>, Option<Cause>),
}

impl From<Cause> for Stop {
    fn from(cause: Cause) -> Self {
        Self::Failed(cause)
    }
}

impl Stop {
    /// The usual response for a cause, with one more header.
    fn with_header(cause: Cause, name: HeaderName, value: HeaderValue) -> Self {
        let mut response = respond::failed(cause);
        response.headers_mut().insert(name, value);
        Self::Answered(Box::new(response), Some(cause))
    }
}

/// The steps of a listener or a rule.
#[derive(Clone, Copy)]
pub(super) struct Chain<'s> {
    pub(super) steps: Steps<'s, BackendHandle>,
    pub(super) rule: Option<&'s Rule<BackendHandle>>,
    /// The memory of the request counts for it.
    pub(super) namespace: &'s str,
    /// See [`Policies::claim_namespaces`].
    pub(super) claim_namespaces: &'s [String],
    /// The source of the inherited steps.
    pub(super) policies: Option<&'s Policies<BackendHandle>>,
}

impl<'s> Chain<'s> {
    pub(super) fn of_rule(
        rule: &'s Rule<BackendHandle>,
        policies: Option<&'s Policies<BackendHandle>>,
        is_tls: bool,
    ) -> Self {
        Self {
            steps: Steps {
                inherited: policies.map_or(&[], |policies| rule.inherited_steps(policies, is_tls)),
                own: &rule.steps,
            },
            rule: Some(rule),
            policies,
            namespace: &rule.route.namespace,
            claim_namespaces: policies.map_or(&[], |policies| &policies.claim_namespaces),
        }
    }

    fn route(&self) -> Option<&'s api::RouteKey> {
        self.rule.map(|rule| &*rule.route)
    }

    /// The end of `timeouts.request`.
    pub(super) fn deadline(&self, started: Instant) -> Option<Instant> {
        let own = self.rule?.timeouts();
        let timeouts = self
            .policies
            .map_or(own, |policies| policies.timeouts(own).0);
        let limit_ms = timeouts.request_ms.filter(|ms| *ms > 0)?;
        Some(started + Duration::from_millis(limit_ms))
    }
}

/// What the steps of a chain have done so far.
#[derive(Default)]
pub(super) struct Progress {
    run: Run,
    /// The redirect to the issuer. The browser gets it if the later alternatives refuse the request.
    login_redirect: Option<Stop>,
    /// Set if a session has chosen the backend.
    pub(super) choice: Option<Choice>,
}

/// A sanitized request in its steps.
pub(super) struct Passage<'a> {
    pub(super) connection: &'a Connection,
    pub(super) record: &'a mut RequestRecord,
    pub(super) table: &'a GatewayTable,
    pub(super) parts: &'a mut Parts,
    pub(super) body: &'a mut CheckedBody,
    pub(super) path: &'a mut FilteredPath,
    /// Lower-case, without port.
    pub(super) host: &'a str,
    /// The port is 0 if the address is from a header.
    pub(super) client: SocketAddr,
}

/// The result of a need.
enum Met {
    Passed,
    Authenticated(Arc<Identity>),
    /// It must wait for something. Nothing has changed.
    NotYet,
}

impl Passage<'_> {
    /// Runs steps until all have passed, or until one must wait. Returns the need of that step.
    pub(super) fn run_ready<'s>(
        &mut self,
        chain: Chain<'s>,
        progress: &mut Progress,
    ) -> Result<Option<Need<'s, BackendHandle>>, Stop> {
        loop {
            let route = chain.route();
            let mut head = RequestHead::new(self.parts, self.path, self.client.ip(), route);
            head.peer = peer(self.connection);
            let need = match progress
                .run
                .advance(chain.steps, &mut head, &mut self.record.hooks)
            {
                Flow::Next => return Ok(None),
                Flow::Respond(reply) => {
                    self.log_policy(chain, progress);
                    if matches!(reply, Reply::Refuse(Cause::Forbidden, _))
                        && self.lacks_claims(chain, progress)
                    {
                        return Err(Cause::Unauthenticated.into());
                    }
                    if matches!(reply, Reply::Refuse(Cause::Unauthenticated, _)) {
                        self.note_missing_credentials();
                    }
                    return Err(self.refusal_of_group(self.reply(reply), chain, progress));
                }
                Flow::Need(need) => need,
            };
            match self.meet_at_once(&need, chain, progress) {
                Ok(Met::NotYet) => return Ok(Some(need)),
                met => self.settle(met, chain, progress)?,
            }
        }
    }

    /// Whether a new login could give the session a value that an Allow rule names.
    #[cold]
    fn lacks_claims(&self, chain: Chain<'_>, progress: &Progress) -> bool {
        let coverage = progress
            .run
            .identity
            .as_ref()
            .and_then(|identity| identity.coverage.as_deref());
        coverage
            .zip(self.table.logins())
            .is_some_and(|(coverage, logins)| !logins.is_covered(chain.claim_namespaces, coverage))
    }

    /// Runs the remaining steps.
    pub(super) async fn run(
        &mut self,
        chain: Chain<'_>,
        progress: &mut Progress,
    ) -> Result<(), Stop> {
        while let Some(need) = self.run_ready(chain, progress)? {
            // Processors and the authorizer of a rule come after the login, and are trusted no more than its backend.
            #[deny(
                clippy::wildcard_enum_match_arm,
                clippy::match_wildcard_for_single_variants
            )]
            let is_untrusted = match need {
                Need::Process(_) => true,
                Need::Call(_) => chain.rule.is_some(),
                Need::BodyLimit(_)
                | Need::Session
                | Need::Counter(_)
                | Need::ApiKey(_)
                | Need::Password(_)
                | Need::Token(_)
                | Need::Login(_) => false,
            };
            if is_untrusted {
                self.remove_login_cookies();
            }
            let identity = progress.run.identity.as_deref();
            let met = Box::pin(self.meet_later(need, chain, identity)).await;
            self.settle(met, chain, progress)?;
        }
        Ok(())
    }

    /// Some servers merge trailers into the headers that they trust.
    pub(super) fn drop_untrusted_trailers(&mut self, policies: Option<&Policies<BackendHandle>>) {
        if policies.is_some_and(|policies| policies.has_identity_headers) {
            self.body.drop_trailers();
        }
    }

    /// Removes what no backend must get.
    pub(super) fn remove_login_cookies(&mut self) {
        if let Some(logins) = self.table.logins() {
            logins.remove_cookies(&mut self.head());
        }
    }

    pub(super) fn head(&mut self) -> RequestHead<'_> {
        let mut head = RequestHead::new(self.parts, self.path, self.client.ip(), None);
        head.peer = peer(self.connection);
        head
    }

    fn reply(&self, reply: Reply<'_>) -> Stop {
        let response = match reply {
            Reply::Refuse(cause, None) => return cause.into(),
            Reply::Refuse(cause, Some(challenge)) => {
                return Stop::with_header(cause, WWW_AUTHENTICATE, challenge.clone());
            }
            Reply::Redirect(status, location) => Ok(respond::redirect(status, location)),
            Reply::Preflight => Ok(respond::preflight()),
            Reply::Filter(answer) => {
                filter_response(self.connection, answer, self.path, self.host, self.parts)
            }
        };
        response.map_or_else(Stop::Failed, |response| {
            Stop::Answered(Box::new(response), None)
        })
    }

    /// Moves on after a need. A refusal ends the request, unless its step has an alternative.
    #[inline]
    fn settle(
        &mut self,
        met: Result<Met, Stop>,
        chain: Chain<'_>,
        progress: &mut Progress,
    ) -> Result<(), Stop> {
        let run = &mut progress.run;
        match met {
            Ok(Met::Passed) => run.pass(chain.steps),
            Ok(Met::Authenticated(identity)) => {
                // An earlier alternative can have noted why it refused.
                self.record.error = None;
                if let (Some(line), Some(user)) = (&mut self.record.line, &identity.user) {
                    line.set_user(user);
                }
                run.pass_as(chain.steps, identity, &mut self.head());
            }
            Ok(Met::NotYet) => return Err(Cause::PolicyFailed.into()),
            Err(answer @ Stop::Answered(_, None)) => return Err(answer),
            Err(refusal) => {
                return self
                    .after_refusal(refusal, chain, progress)
                    .inspect_err(|_| self.log_policy(chain, progress));
            }
        }
        Ok(())
    }

    /// Notes the policy whose step ends the request.
    #[cold]
    fn log_policy(&mut self, chain: Chain<'_>, progress: &Progress) {
        if let (Some(policies), Some(step)) =
            (chain.policies, progress.run.inherited_step(chain.steps))
        {
            let field = policies
                .fields
                .iter()
                .find(|field| field.is_source_of(step));
            self.record.policy = field.map(|field| Box::new(field.policy.clone()));
        }
    }

    fn meet_at_once(
        &mut self,
        need: &Need<'_, BackendHandle>,
        chain: Chain<'_>,
        progress: &mut Progress,
    ) -> Result<Met, Stop> {
        let identity = match need {
            Need::BodyLimit(bytes_max) => {
                return Ok(self.body.limit(*bytes_max).map(|()| Met::Passed)?);
            }
            Need::Session => {
                progress.choice = chain
                    .rule
                    .map(|rule| choose(self.connection, rule, self.parts));
                return Ok(Met::Passed);
            }
            Need::Counter(limit) => {
                return self.count(limit, chain, progress.run.identity.as_deref());
            }
            Need::ApiKey(step) => Some(self.check_api_key(step, chain.namespace)?),
            Need::Password(step) => self.known_password(step),
            Need::Token(step) => self.known_token(step),
            Need::Login(step) => self.current_session(step, chain)?,
            Need::Process(processor) if !processor.spec.is_enforced() => {
                // An observer is trusted no more than the backend.
                self.remove_login_cookies();
                self.observe(processor, chain);
                return Ok(Met::Passed);
            }
            Need::Call(_) | Need::Process(_) => None,
        };
        Ok(identity.map_or(Met::NotYet, Met::Authenticated))
    }

    async fn meet_later(
        &mut self,
        need: Need<'_, BackendHandle>,
        chain: Chain<'_>,
        identity: Option<&Identity>,
    ) -> Result<Met, Stop> {
        let namespace = chain.namespace;
        match need {
            Need::Password(step) => self
                .check_password(step, namespace)
                .await
                .map(Met::Authenticated),
            Need::Token(step) => self
                .check_token(step, namespace)
                .await
                .map(Met::Authenticated),
            Need::Login(step) => self.log_in(step, chain).await.map(Met::Authenticated),
            Need::Call(authorizer) => self
                .authorize(authorizer, namespace, identity)
                .await
                .map(|()| Met::Passed),
            Need::Process(processor) => self.process(processor, chain).await.map(|()| Met::Passed),
            Need::BodyLimit(_) | Need::Session | Need::Counter(_) | Need::ApiKey(_) => {
                Ok(Met::NotYet)
            }
        }
    }

    /// Receives the whole body, which the backend gets later.
    pub(super) async fn buffer_body(
        &mut self,
        bytes_max: u64,
        namespace: &str,
    ) -> Result<Bytes, Cause> {
        self.body.limit(bytes_max)?;
        self.buffer_prefix(bytes_max, namespace).await
    }

    /// Receives the start of the body. The backend gets all of it later.
    async fn buffer_prefix(&mut self, bytes_max: u64, namespace: &str) -> Result<Bytes, Cause> {
        continue_upload(self.connection, self.parts, self.body.progress().as_deref());
        let memory = self
            .connection
            .part_of(&self.connection.worker.buffered_bytes, namespace);
        self.body.buffer(bytes_max, memory).await
    }
}

#[inline]
fn peer(connection: &Connection) -> Peer<'_> {
    if !connection.tls {
        return Peer::ClearText;
    }
    let certificates = connection.state.certificates.get();
    let leaf = certificates.and_then(|all| all.for_nginx.as_ref());
    leaf.map_or(Peer::Anonymous, Peer::Certified)
}
